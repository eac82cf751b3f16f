/**
 * Validates the offset of a reader that starts, seeks or names another leader epoch. Winnow's own client sends the
 * reader's Fetch to the broker, with a limit of one byte. The reader then gets the broker's own error, or else joins a
 * fetch cache whose offsets are as new as its request.
 *
 * A broker answers even one byte with a whole batch. So if the offset is within a fetch cache's known log range, the
 * check first fetches at the log's end, which returns the current range without records.
 *
 * The checks at one broker run in cycles: Metadata, and then a few Fetches for all that wait. For example, 200 bases
 * that start while a cycle is under way share one Fetch in the next.
 *
 * Invariants:
 * - A check never uses the answer to a request that was sent before the check began.
 * - An answer without records or offsets decides nothing. The check is repeated with a longer wait.
 */
import type { Clock } from '../../../core/clock.js';
import { isBlank } from '../../../connectors/kafka/client/fetch-ends.js';
import { REMOTE_WAIT, STORAGE_WAIT } from '../../../connectors/kafka/client/fetch-pace.js';
import type { TopicOutline } from '../../../connectors/kafka/client/requests.js';
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import { FETCH_TOPIC_IDS_FROM } from '../../../connectors/kafka/protocol/messages.js';
import { type RequestedPartition, type FetchedPartition, keyOf } from '../fetch-messages.js';
import type { Base } from './base.js';
import type { FetchPosition } from './fetch-position.js';
import { CHECK_FETCHES_MAX, CHECK_PARTITIONS_MAX } from './limits.js';
import type { BrokerClient } from './broker-client.js';

/** The tagged field with which a broker says that the reader has records that its log has lost. */
const DIVERGING_EPOCH_TAG = 0;

/** Readers' tagged fields are dropped: a malformed one would make the broker close the connection that all share. */
const AS_CHECK = { bytesMax: 1, tags: [] };

interface Check {
  readonly position: FetchPosition;
  readonly version: number;
  /** True once the answer for the log's end has said nothing about the reader's offset. */
  needsOwnOffset: boolean;
  wasBlank: boolean;
  readonly onEnd: () => void;
}

/** One Fetch. A broker answers only one entry for a partition, so checks share it only if they ask the same there. */
interface JointCheck {
  readonly version: number;
  readonly isCommitted: boolean;
  readonly fetchEntries: Map<string, { readonly entry: RequestedPartition; readonly checks: Check[] }>;
}

/** The bases that the broker has, with their ids unchanged. */
type Outlines = ReadonlyMap<Base, TopicOutline>;

/** For each broker client that has a cycle under way: its unfinished checks, oldest first. */
const OPEN_CHECKS = new WeakMap<BrokerClient, Set<Check>>();

/** Checks positions that all have the same base. Resolves when the checks have ended, and never rejects. */
export async function checkPositions(
  { brokerClient }: Base,
  positions: readonly FetchPosition[],
  version: number,
  clock: Clock,
): Promise<void> {
  const open = OPEN_CHECKS.get(brokerClient) ?? new Set();
  const ends = positions.map(
    (position) =>
      new Promise<void>((onEnd) => open.add({ position, version, needsOwnOffset: false, wasBlank: false, onEnd })),
  );
  if (!OPEN_CHECKS.has(brokerClient)) void runCycles(brokerClient, open, clock);
  await Promise.all(ends);
}

async function runCycles(brokerClient: BrokerClient, open: Set<Check>, clock: Clock): Promise<void> {
  OPEN_CHECKS.set(brokerClient, open);
  // Yield once, so that the other bases of the same client Fetch can add their checks to the first cycle.
  await undefined;
  while (open.size > 0) {
    const checks = [...open];
    const before = await confirmBases(checks.filter(isOpen), clock);
    await Promise.all(
      groupIntoFetches(checks.filter(isOpen)).map((joint) => sendCheckFetch(brokerClient, joint, before, clock)),
    );
    for (const check of checks) {
      if (isOpen(check)) continue;
      open.delete(check);
      check.onEnd();
    }
  }
  OPEN_CHECKS.delete(brokerClient);
}

/** A reader that has left ends its check too. */
function isOpen({ position }: Check): boolean {
  return position.state.is === 'checking';
}

/** Fetches the metadata of the checks' bases, and ends the checks whose bases can't be used. */
async function confirmBases(checks: readonly Check[], clock: Clock): Promise<Outlines> {
  const outlines = new Map<Base, TopicOutline>();
  const confirmBase = async (base: Base): Promise<void> => {
    const outline = await base.confirm();
    if (outline !== undefined) outlines.set(base, outline);
  };
  await Promise.all(basesOf(checks).map(confirmBase));
  for (const { position } of checks) if (!outlines.has(position.base)) position.join(undefined, clock.nowMs());
  return outlines;
}

/** Groups the checks into Fetches. A check that fits in none waits, and is among the oldest of the next cycle. */
function groupIntoFetches(checks: readonly Check[]): JointCheck[] {
  const byKind = new Map<string, JointCheck[]>();
  for (const check of checks) {
    const { version, position } = check;
    const { isCommitted } = position;
    const kind = `${version} ${isCommitted}`;
    const joints = byKind.getOrInsert(kind, []);
    const entry = buildFetchEntry(check);
    const key = keyOf(entry);
    let joint = joints.find(({ fetchEntries }) =>
      fetchEntries.has(key) ? isSame(entry, fetchEntries.get(key)!.entry) : fetchEntries.size < CHECK_PARTITIONS_MAX,
    );
    if (joint === undefined && joints.length === CHECK_FETCHES_MAX) continue;
    if (joint === undefined) joints.push((joint = { version, isCommitted, fetchEntries: new Map() }));
    joint.fetchEntries.getOrInsertComputed(key, () => ({ entry, checks: [] })).checks.push(check);
  }
  return [...byKind.values()].flat();
}

function buildFetchEntry({ position: { base, asked }, version, needsOwnOffset }: Check): RequestedPartition {
  const [cache] = needsOwnOffset ? [] : base.cachesOf(asked.index);
  const isKnown = cache !== undefined && asked.lastFetchedEpoch < 0 && isWithin(asked, cache.offsets);
  const offset = isKnown ? cache.offsets.highWatermark : asked.offset;
  return {
    ...asked,
    topic: version >= FETCH_TOPIC_IDS_FROM ? base.id : base.topic,
    offset,
    ...AS_CHECK,
  };
}

/** Sends one Fetch, and ends the checks that the broker's answer decides. */
async function sendCheckFetch(
  brokerClient: BrokerClient,
  joint: JointCheck,
  before: Outlines,
  clock: Clock,
): Promise<void> {
  const entries = [...joint.fetchEntries.values()];
  const all = entries.flatMap(({ checks }) => checks);
  try {
    const partitions = entries.map(({ entry }) => entry);
    const wait = all.some(({ wasBlank }) => wasBlank) ? REMOTE_WAIT : STORAGE_WAIT;
    const request = { ...wait, bytesMax: 1, isCommitted: joint.isCommitted, partitions };
    const reply = await brokerClient.fetch(request, joint.version);
    const answers = new Map(reply.partitions.map((answer) => [keyOf(answer), answer]));
    const withoutEpoch = all.filter(({ position }) => position.asked.leaderEpoch < 0);
    const after = await confirmBases(withoutEpoch, clock);
    for (const [key, { entry, checks }] of joint.fetchEntries) {
      const answer = answers.get(key);
      if (answer === undefined && reply.throttleMs > 0) continue;
      checks[0]!.position.base.noteFetched(answer?.records.length ?? 0);
      for (const check of checks.filter(isOpen)) {
        const { position } = check;
        const { base, asked, isCommitted } = position;
        const leaderEpoch = epochOf(position, before, after);
        if (answer === undefined || answer.error === KAFKA_ERRORS.topicForbidden) {
          base.failWith(answer?.error ?? -1);
          position.join(undefined, clock.nowMs());
        } else if (isBlank(answer) && !isRefusal(answer)) check.wasBlank = true;
        else if (entry.offset !== asked.offset && (answer.error !== KAFKA_ERRORS.none || !isWithin(asked, answer)))
          check.needsOwnOffset = true;
        else if (leaderEpoch === undefined) continue;
        else if (isRefusal(answer)) position.refuse({ ...answer, records: new Uint8Array(0) }, reply.endpoints);
        else position.join(base.openCache(answer, leaderEpoch, isCommitted), clock.nowMs());
      }
    }
  } catch (thrown) {
    for (const base of basesOf(all)) base.fail(thrown);
    for (const { position } of all) position.join(undefined, clock.nowMs());
  }
}

/** Any leader answers a Fetch without an epoch. So the epoch is known only if Metadata had it before and after. */
function epochOf({ base, asked }: FetchPosition, before: Outlines, after: Outlines): number | undefined {
  if (asked.leaderEpoch >= 0) return asked.leaderEpoch;
  const [first, second] = [before, after].map((outlines) => outlines.get(base)!.leaderEpochs?.[asked.index] ?? -1);
  return first === second ? first : undefined;
}

function basesOf(checks: readonly Check[]): Base[] {
  return [...new Set(checks.map(({ position }) => position.base))];
}

/** Old versions of Fetch don't tell where a log starts. */
function isWithin({ offset }: RequestedPartition, { logStart, highWatermark }: FetchedPartition): boolean {
  return logStart >= 0n && logStart <= offset && offset <= highWatermark;
}

function isSame(one: RequestedPartition, other: RequestedPartition): boolean {
  return (
    one.offset === other.offset &&
    one.leaderEpoch === other.leaderEpoch &&
    one.lastFetchedEpoch === other.lastFetchedEpoch
  );
}

function isRefusal({ error, tags }: FetchedPartition): boolean {
  return error !== KAFKA_ERRORS.none || tags?.some(({ tag }) => tag === DIVERGING_EPOCH_TAG) === true;
}
