/**
 * Collects what one slice adds to a sparse reply (docs/contract/scan-protocol.md §1 "Sparse replies").
 *
 * In a full reply, every filter gets a page, an entry in the `end` frame and a signed continuation. That costs about a
 * kilobyte for each filter. In a sparse reply, the filters that reach the end with nothing unusual to report share one
 * entry, which is called `others`.
 *
 * Invariant: a filter joins `others` only if that entry and the `left_out` frames say all that its page would have said
 * about its matches and its progress.
 */
import { type Reason, REASON_NAMES } from '../../core/record/verdict.js';
import { LEFT_OUT_IDS_MAX } from '../../core/limits/page-limits.js';
import type { ScanSpec } from './plan/spec.js';
import { MATCHED, type ProgressTable, type Row } from './progress-table.js';
import type { LeftOutRecord, MatchPairs, OtherFiltersEnd, RefusedFilter, SparseSlice } from './sparse-slice.js';

export class SparseReply {
  readonly #spec: ScanSpec;
  readonly #leftOut: LeftOutRecord[] = [];
  /** By reason: the newest entry of `#leftOut`. */
  readonly #newestLeftOut: (LeftOutRecord | undefined)[] = [];
  #others: OtherFiltersEnd | undefined;
  #matches: MatchPairs | undefined;

  constructor(spec: ScanSpec) {
    this.#spec = spec;
  }

  /** For a spec with `listsMatches`. */
  noteMatch(filter: number, offset: number): void {
    const { filters, offsets } = (this.#matches ??= { filters: [], offsets: [] });
    filters.push(filter);
    offsets.push(offset);
  }

  /** Notes that a filter has left out the record at `offset` for a reason other than not matching, such as a fault. */
  noteLeftOut(filter: number, offset: number, reason: Reason): void {
    if (this.#spec.isRemoved?.(filter) === true) return;
    let record = this.#newestLeftOut[reason];
    if (record?.offset !== offset) {
      record = this.#newestLeftOut[reason] = { offset, reason: REASON_NAMES[reason], filter_count: 0, ids: [] };
      this.#leftOut.push(record);
    }
    record.filter_count += 1;
    if (record.filter_count <= LEFT_OUT_IDS_MAX) record.ids!.push(this.#spec.filters[filter]!.id);
    else if (record.ids !== undefined) delete record.ids;
  }

  /**
   * True if a row's filters, which have reached the end of the records, need no page. `lastOffset` is the highest offset
   * that any running filter has passed, or −1. A group always gets its page, because its reader acknowledges that page.
   */
  mayJoinOthers(row: Row, table: ProgressTable, lastOffset: number): boolean {
    const { reply, filters } = this.#spec;
    if (filters[table.filterOf(row)]!.resolved?.group !== undefined) return false;
    if (table.pageLast(row) !== lastOffset || !table.hasOnlyVerdicts(row)) return false;
    return reply === 'offsets' || reply === 'count' || table.pageCount(row, MATCHED) === 0;
  }

  /**
   * Adds a row for which {@link mayJoinOthers} is true. `offsets` are its matches, if the reply lists them. Call it in the
   * order of the filters.
   */
  joinOthers(row: Row, table: ProgressTable, frontier: number, offsets: number[] | undefined): void {
    const [filter, lastOffset] = [table.filterOf(row), table.pageLast(row)];
    const others = (this.#others ??= {
      count: 0,
      ...(lastOffset >= 0 && { next_scan_offset: lastOffset + 1 }),
      ...(frontier >= 0 && { frontier }),
      matches: [],
      anyFilter: filter,
      counts: { examined: 0 },
    });
    others.count += table.filterCountOf(row);
    others.counts.examined += table.examined(row) * table.filterCountOf(row);
    table.addLeftOutTo(others.counts, row);
    const matched = table.pageCount(row, MATCHED);
    if (matched > 0) others.matches.push(offsets === undefined ? { filter, matched } : { filter, matched, offsets });
  }

  /** `refused` is given by the first slice. */
  result(refused: readonly RefusedFilter[] | undefined): SparseSlice {
    const [leftOut, matches, others] = [this.#leftOut, this.#matches, this.#others];
    return { leftOut, ...(matches && { matches }), ...(refused && { refused }), ...(others && { others }) };
  }
}
