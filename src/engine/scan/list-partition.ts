/**
 * The `list` task: a worker lists the segment files of a partition in a store, for at most `timeMaxMs`.
 *
 * Continuations are decoded here, because the main thread doesn't read them. Whether they belong to this scan is
 * checked later, when it runs. A wrong one only wastes the listing.
 */
import type { Clock } from '../../core/clock.js';
import { stampOfIdentity } from '../../core/log-identity.js';
import type { FrameCursor } from '../source/frame-cursor.js';
import type { PartitionListing, WantedRecords, WantedStamp } from '../source/files/listed-partition.js';
import type { Stores } from '../source/files/store.js';
import { type Continuation, peekContinuation } from '../../api/continuation.js';
import type { StartInput } from '../../api/scan-request.js';
import type { ListTask } from './task.js';

/** Lists the partition until it is done or the task's time is up. Throws like `Stores.list`. */
export function listPartition(
  stores: Pick<Stores, 'list'>,
  task: ListTask,
  continuationKeys: readonly Uint8Array[],
  clock: Clock,
  cursor: FrameCursor,
): PartitionListing {
  const endsAtMs = clock.nowMs() + task.timeMaxMs;
  const request = {
    wanted: wantedRecords(task, continuationKeys),
    seen: task.seen,
    cursor,
    isOver: () => clock.nowMs() >= endsAtMs,
  };
  return stores.list(task.store, task.partition, request, '/store', task.grants);
}

/** Works out which records are needed, given where all the filters start. */
export function wantedRecords(
  { starts, stored, isolation }: Pick<ListTask, 'starts' | 'stored' | 'isolation'>,
  continuationKeys: readonly Uint8Array[],
): WantedRecords {
  const offsets: number[] = [];
  const timestamps: number[] = [];
  const before = new Set<number>();
  let isLast = false;
  let isContinued = false;
  // Keyed by offset, because many groups are often at the same record.
  const stamps = new Map<number, WantedStamp>(stored.map(({ offset }) => [offset, { offset }]));
  const want = (identity: string | null | undefined): void => {
    const stamp = stampOfIdentity(identity);
    if (stamp !== undefined) stamps.set(stamp.offset, stamp);
  };
  for (const { log_identity } of stored) want(log_identity);
  for (const start of starts) {
    const isToken = typeof start === 'object' && 'continue' in start;
    const continuation = isToken ? peekContinuation(continuationKeys, start.continue) : undefined;
    isContinued ||= isToken;
    want(continuation?.logIdentity);
    const real = isToken ? startIn(continuation) : start;
    if (real === 'last') isLast = true;
    else if (typeof real === 'string') offsets.push(0);
    else if ('offset' in real) offsets.push(Number(real.offset));
    else timestamps.push(millisecondsOf(real.timestamp));
    if (typeof start === 'object' && 'offset' in start) before.add(Number(start.offset) - 1);
  }
  for (const offset of [-1, ...stamps.keys()]) before.delete(offset);
  return {
    isolation,
    isLast,
    isContinued,
    stamps: [...stamps.values()],
    ...(before.size > 0 && { before: [...before] }),
    ...(offsets.length === 0 ? {} : { offset: Math.min(...offsets) }),
    ...(timestamps.length === 0 ? {} : { timestamp: Math.min(...timestamps) }),
  };
}

type RealStart = Exclude<StartInput, { continue: string }>;

/** Returns where a continuation resumes. A token with a bad signature is refused later, so any start will do for it. */
function startIn(continuation: Continuation | undefined): RealStart {
  const real = continuation?.start;
  if (real?.at === 'offset') return { offset: real.offset };
  if (real?.at === 'timestamp') return { timestamp: real.timestamp };
  return real?.at ?? 'first';
}

/** Converts microseconds to milliseconds, rounding up. */
function millisecondsOf(timestamp: number | string): number {
  return Number((BigInt(timestamp) + 999n) / 1000n);
}
