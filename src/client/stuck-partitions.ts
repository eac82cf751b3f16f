/**
 * Decides what a consumer does when one of its partitions is stuck at an error (docs/contract/clients.md §4).
 * Invariant: the other partitions are read in the meantime, and the error is reported to the application.
 */
import type { Clock } from '../core/clock.js';
import type { WinnowError } from './errors.js';
import type { GroupAddress } from './group-address.js';
import type { PartitionReading } from './partition-reading.js';

export type PartitionErrorHandler = (error: WinnowError, partitionId: number) => Promise<void> | void;

/** How long throwing the error is deferred while other partitions have records. Busy ones may never run out. */
const DEFERRED_MS_MAX = 30_000;

/** The default handler for group members. Throwing would move the partition to the next member and crash it too. */
export function warningFor({ stream, topic, group }: GroupAddress): PartitionErrorHandler {
  const name = `${stream}/${topic}/${group}`;
  return ({ message }, partitionId) =>
    console.warn(`winnow: Partition ${partitionId} is stuck in group ${name}, and any others go on. ${message}`);
}

export class StuckPartitions {
  private readonly clock: Clock;
  private readonly handler: PartitionErrorHandler | undefined;
  /** The error that each partition is stuck at, with its progress and the time when it first came. */
  private readonly known = new WeakMap<PartitionReading, { readonly what: string; readonly sinceMs: number }>();

  constructor(clock: Clock, handler: PartitionErrorHandler | undefined) {
    this.clock = clock;
    this.handler = handler;
  }

  /**
   * Call this for each failed read of a stuck partition. The handler is called once per error. Without a handler, the
   * error is thrown once no other partition has more to read, or after DEFERRED_MS_MAX.
   */
  async note(stuck: PartitionReading, error: WinnowError, all: readonly PartitionReading[]): Promise<void> {
    const what = `${stuck.acks.done} ${error.message}`;
    if (this.known.get(stuck)?.what !== what) {
      await this.handler?.(error, stuck.partitionId);
      this.known.set(stuck, { what, sinceMs: this.clock.nowMs() });
    }
    if (this.handler !== undefined) return;
    const hasWork = all.some(({ isAtEnd, stuckAt }) => !isAtEnd && stuckAt === undefined);
    if (hasWork && this.clock.nowMs() < this.known.get(stuck)!.sinceMs + DEFERRED_MS_MAX) return;
    for (const partition of all) this.known.delete(partition);
    throw error;
  }
}
