/** Answers ListOffsets and OffsetForLeaderEpoch for views from their bases, and holds back those of lost views. */
import { isDeepStrictEqual } from 'node:util';
import type { StoredView } from '../../catalog/views/view.js';
import type { KafkaTopics } from '../../catalog/views/views.js';
import { speak } from '../../kafka/client/questions.js';
import { KAFKA_ERRORS } from '../../kafka/protocol/error-codes.js';
import type { ValueOf } from '../../kafka/protocol/fields.js';
import { BrokenMessage } from '../../kafka/protocol/message-reader.js';
import { CONSUMER_ID, LIST_OFFSETS, OFFSET_FOR_LEADER_EPOCH } from '../../kafka/protocol/messages.js';
import { isAuthorized } from '../../kafka/protocol/operations.js';
import type { GraceViews } from '../../run/groups/catalog-grace.js';
import type { NamedPartition } from '../pace.js';
import type { Request } from '../request.js';
import { findBases, forbiddenBase, TRY_AGAIN, type ViewCall } from './bases.js';
import { mayMislead } from './lost-views.js';

/** In place of a time, these ask for offsets that a broker knows without a search. So does OffsetForLeaderEpoch. */
export const [LOG_END, LOG_START] = [-1n, -2n];
const KNOWN: ReadonlySet<bigint> = new Set([LOG_END, LOG_START]);

/** A partition in the reply to either request. Version 0 of ListOffsets has a list. */
interface Answer {
  readonly error: number;
  readonly offset?: number;
  readonly offsets?: readonly bigint[];
  readonly endOffset?: bigint;
}

type OffsetRequest = ValueOf<typeof LIST_OFFSETS.request>;
type Asked = OffsetRequest['topics'][number]['partitions'][number];

/** A view whose base is asked, for the partitions below this number. */
interface AskedView {
  readonly view: StoredView;
  readonly partitions: number;
}

/** Sends the client's request with other topics, and returns those of the reply. */
type AskOffsets = (
  topics: readonly { readonly name: string; readonly partitions: readonly Asked[] }[],
) => Promise<ValueOf<typeof LIST_OFFSETS.reply>['topics']>;

/**
 * `body` is the broker's answer to the request as it came. Returns undefined if that names no view. Without `catalog`
 * any topic may be a new view, and its empty topic's answer would send a consumer to offset 0. Then only the views in
 * `graced` get answers.
 */
export async function askBases(
  call: ViewCall,
  body: Buffer,
  catalog?: KafkaTopics,
  graced?: GraceViews,
): Promise<Uint8Array | undefined> {
  const { version } = call.request;
  const messages = messagesOf(call.request);
  const reply = messages.reply.read(Buffer.from(body), version);
  const views = reply.topics.flatMap((topic) => (catalog ?? graced)?.viewNamed(topic.name) ?? []);
  const doubted = reply.topics.filter(({ partitions }) => mayBeEmpty(partitions)).map((topic) => topic.name);
  if (catalog !== undefined && views.length === 0 && doubted.length === 0) return undefined;
  const request = messages.request.read(call.request.body, version);
  const askClient: AskOffsets = async (topics) => {
    const sent = await call.forward(messages.request.write({ ...request, topics }, version));
    return messages.reply.read(Buffer.from(sent), version).topics;
  };
  const ordinary = views.filter((view) => !view.private).map((view) => ({ view, partitions: Infinity }));
  const answers = new Map([
    ...(await answersFor(ordinary, request, askClient)),
    ...(await answersFor(await allowedPrivate(call, views), request, ownAsker(call, messages, request))),
  ]);
  // This comes last, so that no answer can be from a topic that has replaced the base.
  const bases = await findBases(call, views);
  const others = catalog === undefined ? [] : doubted.filter((topic) => !bases.has(topic));
  const lost = await call.lostViews.withheld(others, call.request.clientId);
  const topics = reply.topics.map((topic) => {
    const isUnknown = catalog === undefined ? !bases.has(topic.name) : lost.has(topic.name);
    const base = isUnknown ? { error: TRY_AGAIN } : bases.get(topic.name);
    if (base === undefined) return topic;
    const answerTo = ({ index }: { index: number }): object =>
      base.error === KAFKA_ERRORS.none
        ? (answers.get(keyOf(topic.name, { index })) ?? { index, error: TRY_AGAIN })
        : { index, error: base.error };
    return { ...topic, partitions: topic.partitions.map(answerTo) };
  });
  return messages.reply.write({ ...reply, topics }, version);
}

/** A request that can't be read names none, and is left to the broker. */
export function offsetsAskedFor(request: Request): NamedPartition[] {
  try {
    const { topics } = messagesOf(request).request.read(request.body, request.version);
    return topics.flatMap(({ name, partitions }) => partitions.map(({ index }) => ({ topic: name, index })));
  } catch (thrown) {
    if (thrown instanceof BrokenMessage) return [];
    throw thrown;
  }
}

function messagesOf({ name }: Request): typeof LIST_OFFSETS {
  // SAFETY: the two messages have the same names for all that is read here, and the rest is written as it was read.
  return (name === 'ListOffsets' ? LIST_OFFSETS : OFFSET_FOR_LEADER_EPOCH) as typeof LIST_OFFSETS;
}

/**
 * Returns the private views that the client may describe, and whose bases Winnow's client may read. All readers share the
 * login's connection, so it isn't asked for partitions that don't exist.
 */
async function allowedPrivate(call: ViewCall, views: readonly StoredView[]): Promise<AskedView[]> {
  const asked = [...new Set(views)].filter((view) => view.private);
  const bases = await findBases(call, asked);
  const allowed: AskedView[] = [];
  for (const view of asked) {
    const base = bases.get(view.name);
    if (base?.error !== KAFKA_ERRORS.none) continue;
    if (isAuthorized(base.operations!, 'Read')) allowed.push({ view, partitions: base.partitions!.decode().length });
    else forbiddenBase(call, view);
  }
  return allowed;
}

/** Asks as a consumer, because a replica learns of records that aren't committed. No tagged field of the client's goes along. */
function ownAsker(call: ViewCall, messages: typeof LIST_OFFSETS, request: OffsetRequest): AskOffsets {
  const { version } = call.request;
  return async (bases) => {
    const topics = bases.map((base) => ({ ...base, partitions: base.partitions.map((one) => ({ ...one, tags: [] })) }));
    const asked = { ...request, replicaId: CONSUMER_ID, topics, tags: [] };
    const question = speak(messages, version, version).question(asked, (reply) => reply.topics);
    const isSearch = bases.some(({ partitions }) => partitions.some(({ timeMs = LOG_END }) => !KNOWN.has(timeMs)));
    const answered = (await call.privateBases.askOffsets(call.broker(), question, isSearch)) ?? [];
    return answered.filter(({ partitions }) => partitions.every(({ error }) => error !== KAFKA_ERRORS.topicForbidden));
  };
}

/** Returns the bases' answers, by the partitions of these views. */
async function answersFor(
  views: readonly AskedView[],
  request: OffsetRequest,
  ask: AskOffsets,
): Promise<Map<string, object | undefined>> {
  const byName = new Map(views.map((asked) => [asked.view.name, asked]));
  const answers = new Map<string, object | undefined>();
  const open = new Map<string, { readonly base: string; readonly one: Asked }>();
  for (const { name, partitions } of request.topics) {
    const asked = byName.get(name);
    if (asked === undefined) continue;
    for (const one of partitions) {
      const { index } = one;
      if (index >= 0 && index < asked.partitions) open.set(keyOf(name, one), { base: asked.view.topic, one });
      else answers.set(keyOf(name, one), { index, error: KAFKA_ERRORS.unknownTopic });
    }
  }
  // A broker refuses a request that has a partition twice. So views of one base share equal questions, and take turns.
  while (open.size > 0) {
    const round = new Map([...open.values()].map((entry) => [keyOf(entry.base, entry.one), entry]));
    const asked = new Map([...round.values()].map(({ base }) => [base, [] as Asked[]]));
    for (const { base, one } of round.values()) asked.get(base)!.push(one);
    const answered = await ask(Array.from(asked, ([name, partitions]) => ({ name, partitions })));
    const byBase = new Map(answered.flatMap((base) => base.partitions.map((one) => [keyOf(base.name, one), one])));
    for (const [key, { base, one }] of open) {
      if (!isDeepStrictEqual(one, round.get(keyOf(base, one))!.one)) continue;
      answers.set(key, byBase.get(keyOf(base, one)));
      open.delete(key);
    }
  }
  return answers;
}

/** True unless the answers show that the topic has held a record, or that the client can't use it. */
function mayBeEmpty(answers: readonly Answer[]): boolean {
  const isFilled = ({ offset = 0, offsets = [], endOffset = 0n }: Answer): boolean =>
    offset > 0 || endOffset > 0n || offsets.some((one) => one > 0n);
  return answers.some(mayMislead) && !answers.some(isFilled);
}

function keyOf(topic: string, { index }: { readonly index: number }): string {
  return `${index} ${topic}`;
}
