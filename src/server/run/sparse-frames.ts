/**
 * Merges the workers' reports on the slices of a sparse scan (`scan/sparse-reply.ts`) into its `left_out` and `end`
 * frames. A sparse scan runs many filters, and its reply sums up those that have nothing unusual to report.
 *
 * Invariant: `left_out` lists a record once per reason, even if one slice ran some of the filters on that record and
 * the next slice ran the rest.
 */
import type { ScanSpec } from '../../engine/scan/plan/spec.js';
import { addLeftOutFilters, type RefusedFilter, type SparseSlice } from '../../engine/scan/sparse-slice.js';
import type { LeftOutFrame } from '../../api/reply-frames.js';
import type { ScanEnd } from './sink.js';

type LeftOutRecords = LeftOutFrame['records'];

export class SparseFrames {
  readonly #filters: ScanSpec['filters'];
  #refused: readonly RefusedFilter[] = [];
  #others: SparseSlice['others'];
  /** The entries for the newest record that was left out. The next slice may add filters to them. */
  #heldBack: LeftOutRecords = [];

  constructor(filters: ScanSpec['filters']) {
    this.#filters = filters;
  }

  /** Takes the report of a slice, and returns the records for a `left_out` frame. */
  takeSlice({ leftOut, refused, others }: SparseSlice, isLast: boolean): LeftOutRecords {
    this.#refused = refused ?? this.#refused;
    this.#others = others;
    const earlier = this.takeHeldBack();
    const records = [...earlier];
    for (const record of leftOut) {
      const same = earlier.find(({ offset, reason }) => offset === record.offset && reason === record.reason);
      if (same === undefined) records.push(record);
      else addLeftOutFilters(same, record);
    }
    if (isLast) return records;
    const newestOffset = records.at(-1)?.offset;
    this.#heldBack = records.filter(({ offset }) => offset === newestOffset);
    return records.filter(({ offset }) => offset !== newestOffset);
  }

  /** Returns the held-back records, which no frame has reported yet. Call it before an `error` frame. */
  takeHeldBack(): LeftOutRecords {
    return this.#heldBack.splice(0);
  }

  /** Returns the members that the `end` frame has beside `filters`. */
  endMembers(): Pick<ScanEnd, 'others' | 'refused'> {
    const idOf = (filter: number): string => this.#filters[filter]!.id;
    const refused = this.#refused.map(({ filter, problem }) => ({ id: idOf(filter), problem }));
    if (this.#others === undefined) return { others: { count: 0, matches: [] }, refused };
    const { anyFilter: _anyFilter, counts: _counts, matches, ...progress } = this.#others;
    const named = matches.map(({ filter, matched, offsets }) =>
      offsets === undefined ? { id: idOf(filter), matched } : { id: idOf(filter), matched, offsets },
    );
    return { others: { ...progress, matches: named }, refused };
  }
}
