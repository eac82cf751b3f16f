/**
 * Knows where one group is stuck under one policy, and which faults it may skip. The catalog has both, so they outlast
 * a restart and reach every replica.
 */
import type { ListenerStops, NotedReader } from '../../catalog/catalog.js';
import { PAUSE_MS, STOPS_AGE_MS_MAX } from '../../core/limits/fetch-limits.js';
import type { FilteredRecords } from './filter-request.js';
import type { FilteringOptions } from './options.js';

export interface Stop {
  readonly offset: number;
  readonly reason: string;
  /** Why the batch at `offset` can't be read. */
  readonly damage?: string;
}

export function stopOf({ fault, damage, lastOffset }: FilteredRecords): Stop | undefined {
  return fault ?? (damage === undefined ? undefined : { offset: lastOffset + 1, reason: 'source_corrupt', damage });
}

export class GroupStops {
  readonly reader: NotedReader;
  readonly #options: FilteringOptions;
  /** By partition. It includes faults that the catalog hasn't saved yet. */
  readonly #stuck = new Map<number, Stop>();
  #skips: ListenerStops['skips'] = new Map();
  #readAtMs = -Infinity;

  constructor(reader: NotedReader, options: FilteringOptions) {
    this.reader = reader;
    this.#options = options;
  }

  /** Reads the catalog if that is due, and throws its refusal. */
  async refresh(): Promise<void> {
    const { clock, policies } = this.#options;
    const nowMs = clock.nowMs();
    if (nowMs - this.#readAtMs < (this.#stuck.size > 0 ? PAUSE_MS : STOPS_AGE_MS_MAX)) return;
    const { stuck, skips } = await policies.listenerStops(this.reader.group);
    this.#readAtMs = nowMs;
    this.#skips = skips;
    for (const { partition_id, offset, reason } of stuck) this.#stuck.set(partition_id, { offset, reason });
    for (const [partition, { offset }] of this.#stuck) {
      if (this.skipsIn(partition).includes(offset)) this.#stuck.delete(partition);
    }
  }

  skipsIn(partition: number): readonly number[] {
    return this.#skips.get(partition) ?? [];
  }

  stopIn(partition: number): Stop | undefined {
    return this.#stuck.get(partition);
  }

  noteStop(partition_id: number, stop: Stop): void {
    this.#stuck.set(partition_id, stop);
    this.#options.groupMonitor.takeFault({ ...this.reader, fault: { partition_id, ...stop, byListener: true } });
  }

  /** Ends a fault at or before `lastOffset`. For example, the group's offsets were reset in Kafka. */
  noteProgress(partition_id: number, lastOffset: number): void {
    const stop = this.#stuck.get(partition_id);
    if (stop === undefined || stop.offset > lastOffset) return;
    this.#stuck.delete(partition_id);
    this.#options.groupMonitor.takeFault({ ...this.reader, passed: { partition_id, offset: stop.offset } });
  }
}
