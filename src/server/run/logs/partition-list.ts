/**
 * Lists a partition of a store (a folder of log files) through short worker tasks. Only workers open stores.
 *
 * One task is enough, except for the first listing of a large Kafka log. What a listing learns about transactions is
 * cached, so polling the end of a partition reads only the newest batches.
 */
import type { Clock } from '../../../core/clock.js';
import { refuse } from '../../../core/error-codes.js';
import { PARTITIONS_SEEN } from '../../../core/limits/read-limits.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import type { ListReply, ListTask } from '../../../engine/scan/task.js';

type ListedPartition = NonNullable<ListReply['partition']>;

export class PartitionList {
  readonly #clock: Clock;
  /** What earlier listings have learned, by store and partition. */
  readonly #seen = new RecentlyUsed<ListTask['seen']>(PARTITIONS_SEEN, Infinity);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Returns the partition's current state. `ask` runs one task on a worker. Throws `unavailable` if the listing isn't
   * done by `endsAtMs`; the next call continues from there.
   */
  async list(
    wanted: Omit<ListTask, 'kind' | 'seen'>,
    endsAtMs: number,
    ask: (task: ListTask) => Promise<ListReply>,
  ): Promise<ListedPartition> {
    const name = JSON.stringify([wanted.store, wanted.partition]);
    let seen = this.#seen.get(name) ?? {};
    for (;;) {
      const reply = await ask({ kind: 'list', ...wanted, seen });
      seen = reply.seen;
      this.#keep(name, seen);
      if (reply.partition !== undefined) return reply.partition;
      if (this.#clock.nowMs() < endsAtMs) continue;
      refuse(
        'unavailable',
        'This partition is large, and finding its end takes longer than one request. Try again; the search continues where it stopped.',
        { field: '/store' },
      );
    }
  }

  /** Caches the end and the transactions, which are the same for every request. The position of a timestamp isn't. */
  #keep(name: string, { tail, transactions }: ListTask['seen']): void {
    if ((tail ?? transactions) === undefined) this.#seen.delete(name);
    else this.#seen.set(name, { ...(tail && { tail }), ...(transactions && { transactions }) }, 0);
  }
}
