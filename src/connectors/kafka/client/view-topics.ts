/**
 * Each view has an empty placeholder topic on the brokers (docs/contract/views.md). This file recognises such a topic
 * from the brokers alone, without the catalog: it rejects every write, and has never held a record.
 */
import type { BrokerAddress } from '../../../config/broker-url.js';
import { commandText } from '../../../core/shell-word.js';
import { RECORDS_AT } from '../../../engine/segment/kafka/layout.js';
import { BrokerFault } from '../../remote/retries.js';
import { DESCRIBE_CONFIGS } from '../protocol/admin-messages.js';
import { KAFKA_ERRORS } from '../protocol/error-codes.js';
import type { Cluster } from './cluster.js';
import { isNoTopic, LIST_OFFSETS, LOG_END, withVersions, topicsNamed } from './requests.js';
import type { BrokerRequest, TopicOutline } from './requests.js';

/** The setting for the largest batch that a topic accepts. */
export const WRITE_LIMIT = 'max.message.bytes';

/** The `max.message.bytes` that makes a view's topic reject every write. Redpanda doesn't accept 0. */
export const WRITE_LOCK = '1';

/**
 * A made-up topic config. Winnow's proxy returns it for a view, if a DescribeConfigs request asks only for this key.
 */
export const VIEW_MARK = 'winnow.view';

/** Kafka's numbers for a type of resource, and for the source of a setting. */
export const TOPIC_RESOURCE = 2;
export const SET_ON_TOPIC = 1;

// Every broker that can have views speaks this version.
const DESCRIBE = withVersions(DESCRIBE_CONFIGS, 4, 4);

/**
 * | answer       | meaning                                                                                  |
 * |--------------|------------------------------------------------------------------------------------------|
 * | `yes`        | The topic refuses writes, and has never held a record.                                   |
 * | `no`         | It accepts writes, has held a record, or doesn't exist.                                  |
 * | `cannot_ask` | The login may not read its settings, or the broker is too old. Asking again won't help.  |
 * | `no_answer`  | A broker is down or not ready. Ask again later.                                          |
 */
export type ViewTopicAnswer = 'yes' | 'no' | 'cannot_ask' | 'no_answer';

/**
 * Says for each name whether it is the empty topic of a view. It tries once. That takes one request if no topic refuses
 * writes, and otherwise two and one for each leader.
 */
export async function areViewTopics(
  cluster: Pick<Cluster, 'send'>,
  names: readonly string[],
): Promise<ReadonlyMap<string, ViewTopicAnswer>> {
  const answers = new Map<string, ViewTopicAnswer>(names.map((name) => [name, 'no_answer']));
  if (answers.size === 0) return answers;
  try {
    const locked: string[] = [];
    for (const { name, error, limit } of await cluster.send(undefined, writeLimitsOf([...answers.keys()]))) {
      if (error === KAFKA_ERRORS.none && isWriteLock(limit)) locked.push(name);
      else if (error === KAFKA_ERRORS.none || isNoTopic(error)) answers.set(name, 'no');
      else if (error === KAFKA_ERRORS.topicForbidden || error === KAFKA_ERRORS.unsupportedVersion)
        answers.set(name, 'cannot_ask');
    }
    for (const [name, isWritten] of await writtenTopics(cluster, locked)) answers.set(name, isWritten ? 'no' : 'yes');
  } catch (thrown) {
    if (!(thrown instanceof BrokerFault)) throw thrown;
  }
  return answers;
}

/** Asks which of these names Winnow's proxy serves as views. A real broker answers with none. */
export function markedViews(names: readonly string[]): BrokerRequest<string[]> {
  const resources = names.map((name) => ({ type: TOPIC_RESOURCE, name, keys: [VIEW_MARK] }));
  const request = DESCRIBE.createRequest({ resources }, ({ results }) =>
    results.filter(({ settings }) => settings.some(({ name }) => name === VIEW_MARK)).map(({ name }) => name),
  );
  return { ...request, otherwise: () => [] };
}

/** True if not even a batch's header fits the limit. */
export function isWriteLock(limit: string | null): boolean {
  return limit !== null && Number(limit) < RECORDS_AT;
}

export interface WriteLimit {
  readonly name: string;
  readonly error: number;
  readonly errorMessage?: string | null;
  /** Null if the topic has none of its own. */
  readonly limit: string | null;
}

/** Answers in the order of `names`, which must differ. */
export function writeLimitsOf(names: readonly string[]): BrokerRequest<readonly WriteLimit[]> {
  const resources = names.map((name) => ({ type: TOPIC_RESOURCE, name, keys: [WRITE_LIMIT] }));
  const request = DESCRIBE.createRequest({ resources }, ({ results }) => {
    const found = new Map(results.map((result) => [result.name, result]));
    return names.map((name): WriteLimit => {
      const result = found.get(name);
      if (result === undefined) throw new BrokerFault("doesn't describe the topic");
      const own = result.settings.find((one) => one.name === WRITE_LIMIT && one.source === SET_ON_TOPIC);
      return { name, error: result.error, errorMessage: result.errorMessage, limit: own?.value ?? null };
    });
  });
  const otherwise = () => names.map((name) => ({ name, error: KAFKA_ERRORS.unsupportedVersion, limit: null }));
  return { ...request, otherwise };
}

/**
 * Says for each topic whether it has ever held a record. A topic is missing if it doesn't exist, or one of its leaders
 * doesn't answer. Throws a {@link BrokerFault} if no broker does.
 */
export async function writtenTopics(
  cluster: Pick<Cluster, 'send'>,
  names: readonly string[],
): Promise<ReadonlyMap<string, boolean>> {
  const written = new Map<string, boolean>();
  if (names.length === 0) return written;
  const topics = await cluster.send(undefined, topicsNamed(names));
  const leaders = new Set(topics.flatMap((topic) => topic.leaders).filter((leader) => leader !== undefined));
  const replies = await answersOf([...leaders].map((leader) => cluster.send(leader, endsAt(leader, names, topics))));
  const ends = new Map(names.map((name): [string, number[]] => [name, []]));
  for (const { name, partitions } of replies.flat())
    for (const { error, offset } of partitions) if (!error && offset >= 0) ends.get(name)?.push(offset);
  for (const [at, name] of names.entries()) {
    if (ends.get(name)!.some((end) => end > 0)) written.set(name, true);
    else if (!topics[at]!.error && ends.get(name)!.length === topics[at]!.leaders.length) written.set(name, false);
  }
  return written;
}

/** Leaves out the brokers that fail. */
export async function answersOf<Answer>(asked: readonly Promise<Answer>[]): Promise<Answer[]> {
  return (await Promise.allSettled(asked)).flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
}

/** Asks for the ends of the partitions that one broker leads. */
function endsAt(leader: BrokerAddress, names: readonly string[], outlines: readonly TopicOutline[]) {
  const topics = names.map((name, at) => ({
    name,
    partitions: outlines[at]!.leaders.flatMap((one, index) =>
      one === leader ? [{ index, timeMs: BigInt(LOG_END) }] : [],
    ),
  }));
  return LIST_OFFSETS.createRequest({ topics }, (reply) => reply.topics);
}

/** What to do about an empty topic whose view the catalog doesn't have. */
export function lostViewAdvice(view: string): string {
  const create = commandText('winnow view create', [view], '--topic BASE --where EXPRESSION');
  return (
    `Start with the catalog and kafka.stream that have the view, or create it again with the same base: ${create}. ` +
    `Its groups then go on from their offsets. If the topic is no view, remove its setting ${WRITE_LIMIT}.`
  );
}
