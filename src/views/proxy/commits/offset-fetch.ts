/**
 * Adapts the reply to an OffsetFetch (docs/contract/kafka-progress.md). A consumer asks about some partitions of one
 * group. For each filtered partition among them, the catalog gets a note, and the consumer is told the first of these:
 *
 * 1. An offset that Winnow couldn't commit or renew for the group.
 * 2. The group's commit.
 * 3. The offset that a floor of an earlier release stands for.
 * 4. On a view, the group's offset on the source topic.
 *
 * Tools are told only 2 and 3. Nobody is told Winnow's own metadata, which a program might parse or commit again.
 */
import type { AskedPartition } from '../../../server/catalog/groups/start-steps.js';
import { NEW_PARTITIONS_MAX } from '../../../core/limits/start-limits.js';
import { commitOf, FLOOR_PREFIX, floorOf, nextOffsetOf, RESET_MARK } from '../../../connectors/kafka/floor.js';
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import type { ValueOf } from '../../../connectors/kafka/protocol/fields.js';
import { OFFSET_FETCH_FULL } from '../../../connectors/kafka/protocol/group-messages.js';
import { ifReadable } from '../../../connectors/kafka/protocol/message-reader.js';
import { keyOf } from '../fetch-messages.js';
import type { HandledCall } from '../handled-call.js';
import { mayCheckCommit } from '../libraries.js';
import { findBases } from '../views/bases.js';
import { Unanswered } from './group-commits.js';
import type { GroupSide } from './group-side.js';
import { findSourceCommits } from './source-commits.js';

type Reply = ValueOf<typeof OFFSET_FETCH_FULL.reply>;
type Topic = Reply['topics'][number];
type Stored = ReturnType<Topic['partitions']['decode']>[number];

/** The offsets that replace those of the broker's reply, by {@link keyOf}. */
type Answers = ReadonlyMap<string, number>;

/** Returns undefined if the reply stays as it is. A message that can't be parsed stays, so the broker's error shows. */
export async function answerOffsetFetch(call: HandledCall, body: Buffer): Promise<Uint8Array | undefined> {
  const { request, groups: side } = call;
  const asked = ifReadable(() => OFFSET_FETCH_FULL.request.read(request.body, request.version));
  if (side === undefined || asked === undefined) return undefined;
  const [one = asked, ...others] = asked.groups;
  const hasMetadata = body.includes(FLOOR_PREFIX);
  const mayBeConsumer = others.length === 0 && one.topics !== null && one.group !== '';
  if (!hasMetadata && !mayBeConsumer) return undefined;
  const reply = ifReadable(() => OFFSET_FETCH_FULL.reply.read(Buffer.from(body), request.version));
  if (reply === undefined) return undefined;
  const groups = reply.groups.length > 0 ? reply.groups : [{ ...reply, group: asked.group }];
  await call.learnTopics(groups.flatMap(({ topics }) => topics.map(({ id }) => id)));
  const nameOf = ({ name, id }: Topic): string => name || (call.topicNamed(id) ?? '');
  const write = (change: (stored: Stored, topic: string, group: string) => Stored, error?: number): Uint8Array => {
    const changed = groups.map((group) => ({
      ...group,
      error: error ?? group.error,
      topics: group.topics.map((topic) => {
        const commits = topic.partitions.decode().map((stored) => change(stored, nameOf(topic), group.group));
        return { ...topic, partitions: { decode: () => commits } };
      }),
    }));
    return OFFSET_FETCH_FULL.reply.write({ ...reply, ...changed[0], groups: changed }, request.version);
  };
  const { keeper } = side.options;
  try {
    const topics = new Map(groups[0]!.topics.map((topic) => [nameOf(topic), topic]));
    const isConsumer = mayBeConsumer && groups[0]!.error === KAFKA_ERRORS.none;
    const answers = isConsumer ? await answerConsumer(call, side, one.group, topics) : undefined;
    if (!hasMetadata && !answers?.size) return undefined;
    const began = hasMetadata ? await keeper.beginnings(groups.map(({ group }) => group)) : undefined;
    return write((stored, topic, group) => {
      const { index, metadata } = stored;
      const isFloor = floorOf(stored) !== undefined;
      const offset =
        answers?.get(keyOf({ topic, index })) ??
        (isFloor ? nextOffsetOf(stored, began?.(group, topic, index)) : undefined);
      const shown = isFloor || metadata === RESET_MARK ? { ...stored, metadata: '' } : stored;
      return offset === undefined ? shown : { ...shown, offset: BigInt(offset), leaderEpoch: -1 };
    });
  } catch (thrown) {
    if (!(thrown instanceof Unanswered)) throw thrown;
    keeper.options.warn('a group waits for its offsets', thrown.message, {
      group: one.group,
      client_id: request.clientId,
    });
    // Each partition gets the error too: some clients, and versions 0 and 1, see no other.
    const error = KAFKA_ERRORS.coordinatorLoading;
    return write((stored) => ({ ...stored, offset: -1n, leaderEpoch: -1, metadata: '', error }), error);
  }
}

async function answerConsumer(
  call: HandledCall,
  side: GroupSide,
  group: string,
  topics: ReadonlyMap<string, Topic>,
): Promise<Answers | undefined> {
  if ((await call.views?.recent()) === undefined)
    throw new Unanswered("the catalog hasn't said which topics are views");
  if (!side.noteTopics(group, [...topics.keys()])) return undefined;
  const { keeper, client } = side.options;
  // A client such as sarama resets if its commit is below the log's start, so the commit is raised to that start. If the
  // start is unknown, or retention moves it meanwhile, `fetch-side.ts` reports the commit as the start instead.
  const isRaised = mayCheckCommit(client.software);
  const asked: AskedPartition[] = [];
  for (const [topic, { partitions }] of topics) {
    if (!side.isFiltered(topic, group)) continue;
    const commits = partitions.decode().filter(({ error, index }) => error === KAFKA_ERRORS.none && index >= 0);
    const bare = commits.filter((stored) => commitOf(stored) === undefined && floorOf(stored) === undefined);
    const view = keeper.viewNamed(topic);
    // A group that asks for the source topic too reads both, and isn't switching.
    const maySwitch = view !== undefined && !topics.has(view.topic) && bare.length > 0;
    const [logs, sources] = await Promise.all([
      commits.length > 0 ? rangesOf(call, side, topic) : [],
      maySwitch ? findSourceCommits(side, group, view, bare) : undefined,
    ]);
    for (const stored of logs === undefined ? [] : commits) {
      if (logs!.length > 0 && stored.index >= logs!.length + NEW_PARTITIONS_MAX) continue;
      const found = sources?.commits.get(keyOf({ topic: view!.topic, index: stored.index }));
      const log = logs![stored.index];
      const logStart = { offset: BigInt(log?.start ?? 0), metadata: '' };
      const source = found && { topic: found.topic, stored: sources!.isSwitch ? found : logStart };
      asked.push({ topic, partition: stored.index, stored, log, source });
    }
  }
  if (asked.length === 0) return undefined;
  const noted = await keeper.unlessStalled(side.noteCommits(group, asked));
  const offsets = noted ?? asked.map(({ stored }) => commitOf(stored));
  // A member with a usable commit may read, because its next heartbeat makes the note. With `assign()` nothing would.
  const isUsable = ({ log }: AskedPartition, at: number): boolean =>
    (offsets[at] ?? -1) >= (log?.start ?? (isRaised ? Infinity : 0));
  if (noted === undefined && !(side.memberOf(group) && asked.every(isUsable)))
    throw new Unanswered("the catalog hasn't taken note of its start");
  const answers = new Map<string, number>();
  for (const [at, { topic, partition, stored, log }] of asked.entries()) {
    const offset = offsets[at];
    if (offset === undefined && floorOf(stored) !== undefined) answers.set(keyOf({ topic, index: partition }), -1);
    if (offset === undefined) continue;
    const raised = isRaised ? Math.max(offset, log?.start ?? 0) : offset;
    if (raised > offset) {
      const why = "retention has passed its commit. Any matches between the two that it hadn't read are gone";
      keeper.options.warn("a group goes on at the log's start", why, {
        group,
        topic,
        partition,
        committed: offset,
        log_start: raised,
      });
    }
    if (raised !== commitOf(stored)) answers.set(keyOf({ topic, index: partition }), raised);
  }
  return answers;
}

/** Returns undefined for a view whose offsets the client may not know. */
async function rangesOf(
  call: HandledCall,
  side: GroupSide,
  topic: string,
): Promise<AskedPartition['log'][] | undefined> {
  const { keeper } = side.options;
  const view = keeper.viewNamed(topic);
  const [bases, logs] = await Promise.all([findBases(call, view === undefined ? [] : [view]), keeper.rangesOf(topic)]);
  if (view !== undefined && (bases.get(topic)?.error ?? KAFKA_ERRORS.topicForbidden) === KAFKA_ERRORS.topicForbidden)
    return undefined;
  return logs.map((log) => log && { start: log.start, end: log.end });
}
