/**
 * Finds records on which a filter crashes or hangs its worker thread, and makes them faults, to which fault policies
 * and skips apply. Kafka's users call such a record a poison pill.
 *
 * A lost worker can't say where it was. So after a failure, the filter's passes over those batches carry a probe: they
 * write each record's offset to shared memory while they evaluate it. For example, a pass over 40 to 59 fails, and then
 * two passes with a probe fail at 52. From then on, 52 is a `too_large` fault of that filter, and isn't evaluated.
 *
 * Each replica finds such a record anew, also after a restart, at a cost of three to five workers for each filter.
 *
 * Invariants:
 * - One failure proves nothing, because a worker can be lost for other reasons.
 * - A record is identified by offset and batch checksum. A new record at that offset, as after a truncation, is
 *   evaluated.
 */
import { domainDigest } from '../../../core/digest.js';
import { FETCH_FILTERS_MAX } from '../../../core/limits/fetch-filter-limits.js';
import { onceForEach } from '../../../core/once-for-each.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import { type CostlyRecordProbe, NO_RECORD, type OffsetRange } from '../../tasks/fetch/fetch-task.js';
import type { PlannedFilter } from './planned-filters.js';
import { PendingBatches } from './pending-batches.js';

/** For one filter and partition. A reader needs only those at its position, and a forgotten record is found again. */
const FAILURES_KEPT = 64;

/** A filter, and what it has yet to evaluate. */
export interface FilterPosition {
  readonly filter: PlannedFilter;
  readonly topic: string;
  readonly partition: number;
  readonly pending: PendingBatches;
}

/** The offsets of a pass that failed, or with `checksum`, the one record at which it did. */
interface Failure extends OffsetRange {
  readonly checksum?: number | undefined;
  readonly isRepeated?: boolean;
}

export class CostlyRecords {
  readonly #failures = new RecentlyUsed<readonly Failure[]>(FETCH_FILTERS_MAX, Infinity);
  /** The filters that treat some record as a fault here. PERF: a quick check, as it is made for every view. */
  readonly #affected = new RecentlyUsed<true>(FETCH_FILTERS_MAX, Infinity);

  /** True if a pass without a probe would lose its worker here. */
  hasGivenUp(filter: PlannedFilter, where: Omit<FilterPosition, 'filter'>): boolean {
    if (this.#affected.size === 0 || !this.#affected.get(digestOf(filter))) return false;
    return this.#failuresAt({ filter, ...where }).some(({ isRepeated }) => isRepeated);
  }

  /** Returns undefined unless the filter has failed in these batches. */
  probeAt(position: FilterPosition): CostlyRecordProbe | undefined {
    if (this.#failures.size === 0) return undefined;
    const failures = this.#failuresAt(position);
    if (failures.length === 0) return undefined;
    return {
      currentOffset: new Float64Array(new SharedArrayBuffer(Float64Array.BYTES_PER_ELEMENT)).fill(NO_RECORD),
      givenUp: failures.filter(({ isRepeated }) => isRepeated).map(({ first }) => first),
    };
  }

  /** Records a failed pass. Returns true if this makes a record a fault, so that the next pass gets further. */
  noteFailure(position: FilterPosition, probe: CostlyRecordProbe | undefined): boolean {
    const { pending } = position;
    if (probe === undefined) this.#add(position, { first: pending.next, last: pending.batches.lastOffset });
    const offset = probe?.currentOffset[0] ?? NO_RECORD;
    if (offset === NO_RECORD) return false;
    const checksum = checksumAt(pending, offset);
    const isRepeated = this.#failuresAt(position).some((one) => one.first === offset && one.checksum === checksum);
    this.#add(position, { first: offset, last: offset, checksum, isRepeated });
    if (isRepeated) this.#affected.set(digestOf(position.filter), true, 0);
    return isRepeated;
  }

  #add(position: FilterPosition, failure: Failure): void {
    const key = keyOf(position);
    this.#failures.set(key, [...(this.#failures.get(key) ?? []), failure].slice(-FAILURES_KEPT), 0);
  }

  #failuresAt(position: FilterPosition): Failure[] {
    const { pending } = position;
    return (this.#failures.get(keyOf(position)) ?? [])
      .filter(({ first, last }) => last >= pending.next && first <= pending.batches.lastOffset)
      .filter(({ first, checksum }) => checksum === undefined || checksum === checksumAt(pending, first));
  }
}

/** Identifies a filter. It is unchanged when the filter is planned again, and equal for a view and its faults view. */
const digestOf = onceForEach(({ entry: { dialect, text, savedOptions, validate, filterOptions } }: PlannedFilter) =>
  domainDigest('winnow.costly-records', JSON.stringify([dialect, text, savedOptions, validate, filterOptions])),
);

function keyOf({ filter, topic, partition }: FilterPosition): string {
  return `${partition} ${topic} ${digestOf(filter)}`;
}

function checksumAt({ batches }: PendingBatches, offset: number): number {
  return batches.checksumOf(new PendingBatches(batches, offset).at);
}
