/**
 * Tracks at which offsets, and for how long, the consumers of groups and views wait in this replica's Kafka proxy
 * (docs/contract/kafka-progress.md "When a partition waits"). It needs no catalog, so it works during an outage too.
 *
 * Invariants:
 * - A wait belongs to an offset, not to a connection. So it continues when a client reconnects.
 * - Only time spent fetching counts. A consumer that is busy elsewhere for a minute hasn't waited for a minute.
 */
import type { GroupKey } from '../catalog/catalog.js';
import { type Clock, WALL_CLOCK } from '../../core/clock.js';
import { PROXY_GROUPS_KEPT, VIEW_STOP_HELD_MS } from '../../core/limits/fetch-limits.js';
import {
  WAIT_AGE_MS_MAX,
  WAIT_GAP_MS_MAX,
  WAIT_OFFSETS_MAX,
  WAIT_PARTITIONS_MAX,
  WAIT_STUCK_MS,
} from '../../core/limits/status-limits.js';
import { isViewKey } from '../../core/view-key.js';
import type { GroupFault, PartitionWait } from '../../api/group-status.js';

/** The reason of a wait whose cause isn't known, and of the fault that any long wait becomes. */
export const STALLED = 'stalled';

/** The reason of a wait at a record that stops the filter. The catalog has that fault, unless it can't be written. */
export const STOPPED = 'stuck';

export interface SeenWait {
  wait: PartitionWait;
  /** False while it isn't known that the log has records there. */
  hasRecords: boolean;
  waitedMs: number;
  readonly sinceMs: number;
  readonly sinceUnixMs: number;
  seenAtMs: number;
  /** When a request last ran into the cause that `wait` names. */
  causeAtMs: number;
}

/** The longest wait of a partition. `stall` is set once the wait is long enough for the partition to count as stuck. */
export interface ShownWait {
  readonly wait: PartitionWait;
  readonly stall: GroupFault | undefined;
}

interface GroupWaits {
  readonly group: GroupKey;
  /** The readers of a view can wait at several offsets of a partition. */
  readonly partitions: Map<number, SeenWait[]>;
}

export function isStuck({ hasRecords, waitedMs }: SeenWait): boolean {
  return hasRecords && waitedMs >= WAIT_STUCK_MS;
}

export class ReaderWaits {
  readonly #clock: Clock;
  readonly #groups = new Map<string, GroupWaits>();
  #sweptAtMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isEmpty(): boolean {
    return this.#groups.size === 0;
  }

  has(group: GroupKey): boolean {
    return this.#groups.has(keyOf(group));
  }

  /** Notes that a reader waits. Its request began at `askedAtMs`. Returns undefined if too many wait already. */
  note(group: GroupKey, wait: PartitionWait, hasRecords = true, askedAtMs = this.#clock.nowMs()): SeenWait | undefined {
    const nowMs = this.#clock.nowMs();
    const waits = this.#waitsIn(group, wait.partition_id);
    const seen = waits?.find((one) => one.wait.offset === wait.offset && askedAtMs - one.seenAtMs < WAIT_AGE_MS_MAX);
    if (seen === undefined) {
      if (waits === undefined) return undefined;
      const sinceUnixMs = WALL_CLOCK.unixMs();
      const added = { wait, hasRecords, waitedMs: 0, sinceMs: nowMs, sinceUnixMs, seenAtMs: nowMs, causeAtMs: nowMs };
      const others = isViewKey(group) ? longestFirst(waits, nowMs).slice(0, WAIT_OFFSETS_MAX - 1) : [];
      waits.splice(0, Infinity, ...others, added);
      return added;
    }
    seen.waitedMs += Math.min(nowMs - seen.seenAtMs, nowMs - askedAtMs + WAIT_GAP_MS_MAX);
    seen.seenAtMs = nowMs;
    seen.hasRecords ||= hasRecords;
    // Don't replace a recently known cause by the generic STALLED: a request still in progress hasn't hit the cause
    // yet.
    if (wait.reason !== STALLED || seen.wait.reason === STALLED || nowMs - seen.causeAtMs >= WAIT_STUCK_MS) {
      seen.wait = wait;
      seen.causeAtMs = nowMs;
    }
    return seen;
  }

  /**
   * Notes that the reader at `offset` no longer waits. A view has many readers, so its recent waits at other offsets
   * are kept. Without `offset`, ends all waits in the partition.
   */
  end(group: GroupKey, partition: number, offset?: number): void {
    const key = keyOf(group);
    const partitions = this.#groups.get(key)?.partitions;
    if (partitions === undefined) return;
    const heldFromMs = offset !== undefined && isViewKey(group) ? this.#clock.nowMs() - VIEW_STOP_HELD_MS : Infinity;
    const left = partitions.get(partition)?.filter((one) => one.wait.offset !== offset && one.seenAtMs > heldFromMs);
    if (left?.length) partitions.set(partition, left);
    else partitions.delete(partition);
    if (partitions.size === 0) this.#groups.delete(key);
  }

  /** Returns the waits by ascending partition. Omits short ones without a known cause, which are normal. */
  of(group: GroupKey): ShownWait[] {
    const shown: ShownWait[] = [];
    for (const waits of this.#groups.get(keyOf(group))?.partitions.values() ?? []) {
      const seen = longestFirst(waits, this.#clock.nowMs()).find(
        (one) => isStuck(one) || (one.hasRecords && one.wait.reason !== STALLED),
      );
      if (seen !== undefined) shown.push({ wait: seen.wait, stall: isStuck(seen) ? stallOf(seen) : undefined });
    }
    return shown.toSorted((a, b) => a.wait.partition_id - b.wait.partition_id);
  }

  /** The groups and views for which {@link of} may return something. */
  groups(): GroupKey[] {
    return Array.from(this.#groups.values(), ({ group }) => group);
  }

  #waitsIn(group: GroupKey, partition: number): SeenWait[] | undefined {
    this.#sweep();
    const key = keyOf(group);
    if (!this.#groups.has(key) && this.#groups.size < PROXY_GROUPS_KEPT)
      this.#groups.set(key, { group, partitions: new Map() });
    const partitions = this.#groups.get(key)?.partitions;
    if (partitions?.has(partition) === false && partitions.size < WAIT_PARTITIONS_MAX) partitions.set(partition, []);
    return partitions?.get(partition);
  }

  /** Forgets the readers that have left. They get twice the usual time, since a long poll isn't seen until it ends. */
  #sweep(): void {
    const nowMs = this.#clock.nowMs();
    if (nowMs - this.#sweptAtMs < WAIT_AGE_MS_MAX) return;
    this.#sweptAtMs = nowMs;
    for (const [key, { partitions }] of this.#groups) {
      for (const [partition, waits] of partitions)
        if (waits.every(({ seenAtMs }) => nowMs - seenAtMs >= 2 * WAIT_AGE_MS_MAX)) partitions.delete(partition);
      if (partitions.size === 0) this.#groups.delete(key);
    }
  }
}

/** Sorts waits by duration, and leaves out those that no request has seen recently. */
function longestFirst(waits: readonly SeenWait[], nowMs: number): SeenWait[] {
  return waits.filter(({ seenAtMs }) => nowMs - seenAtMs < WAIT_AGE_MS_MAX).toSorted((a, b) => b.waitedMs - a.waitedMs);
}

function stallOf({ wait, waitedMs, sinceUnixMs }: SeenWait): GroupFault {
  const detail = `A reader has waited here for ${Math.floor(waitedMs / 1000)} s. ${wait.detail}`;
  const { partition_id, offset } = wait;
  return { partition_id, offset, reason: STALLED, at_micros: sinceUnixMs * 1000, detail };
}

function keyOf({ stream, topic, group }: GroupKey): string {
  return JSON.stringify([stream, topic, group]);
}
