/**
 * Finds the offsets that a time range covers in each partition of a topic, on a broker or in a store.
 *
 * Invariant: every wanted partition is in the result. One that can't be measured has a problem, never an empty range.
 */
import { PROCESS_CLOCK } from '../core/clock.js';
import { asRefusal, type Problem, Refusal, refuse } from '../core/error-codes.js';
import { DEADLINE_MS_MAX } from '../core/limits/limits.js';
import { identityAt } from '../core/same-log.js';
import { nearestWord } from '../filter/dialect/nearest-word.js';
import { refuseClientGone } from '../run/acquire.js';
import { remoteTopicOf } from '../run/broker-log.js';
import type { Asker } from '../run/run-request.js';
import type { Runner } from '../run/runner.js';
import { scanPage } from '../run/scan-page.js';
import { type Probe, refuseHidden, storedRange, UNFILTERED } from '../run/stored-range.js';
import type { Range, WantedRanges } from '../source/remote/remote-log.js';
import type { ScanRequest } from '../wire/scan-request.js';

/** A topic in a `store` or on a `broker`, or the `segments` of one partition. Exactly one of them is given. */
export interface SearchedLog extends Pick<ScanRequest, 'source' | 'store' | 'broker' | 'segments' | 'isolation'> {
  /** Default: all. */
  readonly partitions?: readonly number[] | undefined;
}

/** Microseconds, half-open. Each stands for the first record at or after it, or for the end if there is none. */
export interface TimeRange {
  readonly sinceUs?: number | undefined;
  readonly untilUs?: number | undefined;
}

/** Half-open offsets, with `start <= end`. */
export interface PartitionRange extends Range {
  readonly partition: number;
}

export interface PartitionProblem {
  readonly partition: number;
  readonly problem: Problem;
}

export interface LogRanges {
  /** Of the whole topic (`core/log-identity.ts`). Without one, each partition has its own, which its range or its pages tell. */
  readonly identity: string | undefined;
  /** Ascending. */
  readonly partitions: readonly (PartitionRange | PartitionProblem)[];
}

/** Throws `not_found` for a missing topic or partition, and what a scan throws if the source as a whole fails. */
export async function rangesOf(
  runner: Runner,
  log: SearchedLog,
  times: TimeRange & Pick<WantedRanges, 'wantsIdentity'>,
  asker: Asker,
  signal: AbortSignal,
): Promise<LogRanges> {
  const { source, store, broker, segments } = log;
  if ([store, broker, segments].filter((given) => given !== undefined).length !== 1)
    refuse('invalid_request', 'Give either `store` or `broker`.', { field: '/broker' });
  if (broker === undefined) {
    const partitions: (PartitionRange | PartitionProblem)[] = [];
    const ids =
      store === undefined
        ? [log.partitions?.[0] ?? 0]
        : await runner.topics.list({ ...source, log: { store }, grants: asker.rights?.stores }, asker.shard);
    if (ids.length === 0) return refuseMissing(runner, log, asker, signal);
    for (const partition of wantedOf(log, ids)) {
      const range = await inStore(probeOf(runner, log, partition, asker, signal), times).catch(asRefusal);
      if (signal.aborted) refuseClientGone();
      partitions.push(entryOf(partition, range));
    }
    return { identity: undefined, partitions };
  }
  const remote = runner.topics.remoteOf(broker, source.stream);
  const found = await remote
    .offsetLookup(signal)
    .ranges(remoteTopicOf(log), { ...times, indexes: log.partitions })
    .then((ranges) => runner.emptyTopics.unlessView(ranges, { ...asker, remote, topic: source.topic, signal }))
    .catch(asRefusal);
  if (signal.aborted) refuseClientGone();
  if (found instanceof Refusal) {
    if (found.code !== 'not_found') throw found;
    return refuseMissing(runner, log, asker, signal);
  }
  return {
    identity: found.log && identityAt(found.log, -1),
    partitions: wantedOf(log, [...found.partitions.keys()]).map((id) => entryOf(id, found.partitions[id]!)),
  };
}

/** The partitions in which an open transaction hides the newest records. Null if any of them couldn't be checked. */
export type HeldBack = number[] | null;

export async function heldBack(runner: Runner, log: SearchedLog, asker: Asker, signal: AbortSignal): Promise<HeldBack> {
  const { broker, isolation } = log;
  if (broker === undefined || isolation === 'uncommitted' || !runner.topics.remoteOf(broker).hasTransactions) return [];
  const measure = async (as: 'committed' | 'uncommitted'): Promise<readonly PartitionRange[] | undefined> => {
    const found = await rangesOf(runner, { ...log, isolation: as }, {}, asker, signal).catch(asRefusal);
    return 'partitions' in found && found.partitions.every((one) => 'end' in one) ? found.partitions : undefined;
  };
  // In this order, records that arrive meanwhile don't seem hidden.
  const all = await measure('uncommitted');
  const visible = all && (await measure('committed'));
  if (all === undefined || visible === undefined) return null;
  return all.filter(({ end }, at) => (visible[at]?.end ?? end) < end).map(({ partition }) => partition);
}

export function probeOf(
  runner: Runner,
  { partitions: _partitions, ...log }: SearchedLog,
  partition_id: number,
  asker: Asker,
  signal: AbortSignal,
  reply: 'offsets' | 'headers' = 'offsets',
): Probe {
  const filters = [{ id: 'probe', group: 'probe' }];
  const budgets = { max_examined: 1, deadline_ms: DEADLINE_MS_MAX };
  return async (start) => {
    const request: ScanRequest = { v: 1, ...log, partition_id, filters, start, reply, ...budgets };
    const wanted = { request, resolved: new Map([[0, UNFILTERED]]), isCounted: false };
    const page = await scanPage(runner, wanted, { ...asker, arrivedAtMs: PROCESS_CLOCK.nowMs() }, signal);
    if (page.stop !== 'deadline' && page.stop !== 'cancelled') return page;
    return refuse('unavailable', 'The place in this partition was not found in time. Try again.');
  };
}

async function inStore(probe: Probe, { sinceUs, untilUs }: TimeRange): Promise<Range> {
  const whole = await storedRange(probe);
  const offsetAt = async (timestamp: number): Promise<number> => {
    const { stop, offsets: [offset] = [] } = await probe({ timestamp: Math.max(timestamp, 0) });
    if (offset === undefined && stop !== 'end_of_visible') refuseHidden('the place of that time');
    return Math.min(offset ?? Infinity, whole.end);
  };
  const start = sinceUs === undefined ? Math.min(whole.start, whole.end) : await offsetAt(sinceUs);
  return { start, end: untilUs === undefined ? whole.end : Math.max(start, await offsetAt(untilUs)) };
}

function wantedOf({ source, partitions }: SearchedLog, ids: readonly number[]): readonly number[] {
  if (partitions === undefined) return ids;
  const [known, wanted] = [new Set(ids), new Set(partitions)];
  const given = partitions.find((id) => !known.has(id));
  if (given === undefined) return ids.filter((id) => wanted.has(id));
  const has = `it has ${ids.length}, numbered from ${ids[0]}`;
  return refuse('not_found', `Topic ${source.topic} has no partition ${given}: ${has}.`, { given });
}

/** Throws `not_found` for a topic, and names a similar one. */
export async function refuseMissing(
  runner: Runner,
  log: SearchedLog,
  asker: Asker,
  signal: AbortSignal,
): Promise<never> {
  const { source, store, broker } = log;
  const name = store === undefined ? { broker: broker! } : { store };
  const all = asker.mayList?.() ? await runner.topics.all(name, {}, asker.shard, signal).catch(() => []) : [];
  const others = all.filter(({ stream }) => stream === source.stream);
  const isStreamMissing = broker !== undefined && all.length > 0 && others.length === 0;
  const names = isStreamMissing ? all.map(({ stream }) => stream) : others.map(({ topic }) => topic);
  const near = nearestWord(isStreamMissing ? source.stream : source.topic, names);
  const where = broker !== undefined && runner.topics.hasStreams(broker) ? ` in stream ${source.stream}` : '';
  const place = store === undefined ? `Broker ${broker}` : `Store ${store}`;
  const hint = near === undefined ? '' : ` Did you mean ${isStreamMissing ? 'the stream ' : ''}${near}?`;
  return refuse('not_found', `${place} has no topic ${source.topic}${where}.${hint}`, { field: '/source/topic' });
}

function entryOf(partition: number, range: Range | Refusal): PartitionRange | PartitionProblem {
  return range instanceof Refusal ? { partition, problem: range.problem } : { partition, ...range };
}
