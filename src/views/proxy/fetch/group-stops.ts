/**
 * Tracks the faults at which a group has stopped. It also tracks which faults the group may skip. The catalog stores
 * both, so they survive a restart and reach every replica. What the group waits for and which records it leaves out is
 * known only to this replica.
 *
 * Other replicas don't know that a view's reader keeps retrying a record here. So their readers at later offsets can
 * clear that stop from the catalog for about 2 s in each minute.
 */
import type { ProxyStops, NotedReader } from '../../../server/catalog/catalog.js';
import type { Problem } from '../../../core/error-codes.js';
import { PAUSE_MS, STOPS_AGE_MS_MAX, VIEW_STOP_HELD_MS } from '../../../core/limits/fetch-limits.js';
import { faultText, type NamedFault, schemaMembers } from '../../../core/record/fault-advice.js';
import { isViewKey } from '../../../core/view-key.js';
import { STOPPED } from '../../../server/status/reader-waits.js';
import type { PartitionWait } from '../../../api/group-status.js';
import type { FilteredRecords } from '../passes/filter-request.js';
import type { FilteringOptions } from '../fetch-options.js';
import type { SchemaLookup } from '../passes/schema-lookup.js';

export interface Stop extends NamedFault {
  readonly offset: number;
  /** Why the batch at `offset` can't be read. */
  readonly damage?: string;
}

export function stopOf({ fault, damage, lastOffset }: FilteredRecords): Stop | undefined {
  return fault ?? (damage === undefined ? undefined : { offset: lastOffset + 1, reason: 'source_corrupt', damage });
}

export function schemaWait(partition_id: number, { offset, names }: SchemaLookup, { detail }: Problem): PartitionWait {
  return { partition_id, offset, reason: 'schema_pending', ...schemaMembers(names[0]), detail };
}

export function problemWait(partition_id: number, offset: number, { code, detail }: Problem): PartitionWait {
  return { partition_id, offset, reason: code, detail };
}

export function stopWait(partition_id: number, stop: Stop): PartitionWait {
  const detail = `The filter stops at this record (${faultText(stop)}).`;
  return { partition_id, offset: stop.offset, reason: STOPPED, detail };
}

export class GroupStops {
  readonly reader: NotedReader;
  readonly #options: FilteringOptions;
  /**
   * Pending schema lookups, by partition. Only for share groups, which can't reread a record to see if it works now.
   */
  readonly #schemaLookups = new Map<number, SchemaLookup>();
  /** By partition: the stops seen by this replica, which the catalog may lack so far. `#saved` has the catalog's. */
  readonly #met = new Map<number, Stop>();
  #saved = new Map<number, Stop>();
  /** By partition: until when a reader of a view counts as waiting at the fault in `#met`. */
  readonly #heldUntilMs = new Map<number, number>();
  #skips: ProxyStops['skips'] = new Map();
  #readAtMs = -Infinity;

  constructor(reader: NotedReader, options: FilteringOptions) {
    this.reader = reader;
    this.#options = options;
  }

  /** Reloads the stops and skips from the catalog if they are stale. Throws a `Refusal` if the catalog fails. */
  async refresh(): Promise<void> {
    const { clock, policies } = this.#options;
    const nowMs = clock.nowMs();
    if (nowMs - this.#readAtMs < (this.#met.size + this.#saved.size > 0 ? PAUSE_MS : STOPS_AGE_MS_MAX)) return;
    const { stuck, skips } = await policies.proxyStops(this.reader.group);
    this.#readAtMs = nowMs;
    this.#skips = skips;
    this.#saved = new Map(stuck.map(({ partition_id, offset, reason }) => [partition_id, { offset, reason }]));
    for (const [partition, { offset }] of this.#met) {
      if (!this.skipsIn(partition).includes(offset)) continue;
      this.#met.delete(partition);
      this.#schemaLookups.delete(partition);
    }
  }

  skipsIn(partition: number): readonly number[] {
    return this.#skips.get(partition) ?? [];
  }

  stopIn(partition: number): Stop | undefined {
    return this.#met.get(partition) ?? this.#saved.get(partition);
  }

  hasMet(partition: number): boolean {
    return this.#met.has(partition);
  }

  /** Counts what a client has got. */
  noteServed({ counts }: FilteredRecords): void {
    this.#options.proxyState.countServed(this.reader, counts);
  }

  /** Notes why a share group waits. Without `wait`, it no longer does. */
  noteWait(partition: number, wait: PartitionWait | undefined): void {
    const { waits } = this.#options.groupMonitor.tallies;
    if (wait === undefined) waits.end(this.reader.group, partition);
    else waits.note(this.reader.group, wait);
  }

  noteSchemaLookup(partition: number, lookup: SchemaLookup): void {
    this.#schemaLookups.set(partition, lookup);
  }

  /**
   * Returns the schema lookup that blocks a partition, and retries it. Any answer of the registry ends a mere wait, but
   * a stop ends only when the schema is found.
   */
  retrySchemaLookup(partition: number): SchemaLookup | undefined {
    const lookup = this.#schemaLookups.get(partition);
    if (lookup === undefined) return undefined;
    if (lookup.problem === undefined) this.noteWait(partition, undefined);
    const isStop = this.#met.get(partition)?.offset === lookup.offset;
    if (isStop ? lookup.isOpen : lookup.problem !== undefined) {
      void lookup.ask();
      return lookup;
    }
    this.#schemaLookups.delete(partition);
    if (isStop) this.noteProgress(partition, lookup.offset);
    return undefined;
  }

  noteStop(partition_id: number, stop: Stop): void {
    if (this.#isHeldBefore(partition_id, stop.offset)) return;
    if (isViewKey(this.reader.group))
      this.#heldUntilMs.set(partition_id, this.#options.clock.nowMs() + VIEW_STOP_HELD_MS);
    this.#met.set(partition_id, stop);
    this.#options.groupMonitor.reportFault({ ...this.reader, fault: { partition_id, ...stop, byProxy: true } });
  }

  /** Clears a stop at or before `lastOffset`: the group is past it, for example after an offset reset in Kafka. */
  noteProgress(partition_id: number, lastOffset: number, from = 0): void {
    if (this.#isHeldBefore(partition_id, from)) return;
    for (const stops of [this.#met, this.#saved]) {
      const stop = stops.get(partition_id);
      if (stop === undefined || stop.offset > lastOffset) continue;
      stops.delete(partition_id);
      this.#options.groupMonitor.reportFault({ ...this.reader, passed: { partition_id, offset: stop.offset } });
    }
  }

  /** True if another reader of the view still waits at a fault before `offset`. That stop must then be kept. */
  #isHeldBefore(partition: number, offset: number): boolean {
    const isHeld = this.#options.clock.nowMs() < (this.#heldUntilMs.get(partition) ?? -Infinity);
    return isHeld && (this.#met.get(partition)?.offset ?? Infinity) < offset;
  }
}
