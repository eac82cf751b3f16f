/** What a slice of a sparse scan reports to the main thread. `sparse-reply.ts` collects it. */
import type { Problem } from '../../core/error-codes.js';
import { LEFT_OUT_IDS_MAX } from '../../core/limits/page-limits.js';
import type { LeftOut } from '../../api/page.js';
import type { LeftOutFrame, OtherFilters } from '../../api/reply-frames.js';

export type LeftOutRecord = LeftOutFrame['records'][number];

/** Adds the filters of `more`, which have left out the same record for the same reason. */
export function addLeftOutFilters(record: LeftOutRecord, more: LeftOutRecord): void {
  record.filter_count += more.filter_count;
  if (record.filter_count <= LEFT_OUT_IDS_MAX) record.ids = record.ids!.concat(more.ids!);
  else delete record.ids;
}

/** A filter that doesn't run. `filter` is its index in the request. */
export interface RefusedFilter {
  readonly filter: number;
  readonly problem: Problem;
}

/** The filters that have ended without a page. */
export interface OtherFiltersEnd extends Omit<OtherFilters, 'matches'> {
  /** `filter` is the index in the request. */
  readonly matches: { readonly filter: number; readonly matched: number; readonly offsets?: number[] }[];
  /** The index of one of these filters. */
  readonly anyFilter: number;
  /** Summed over these filters, for the log and the metrics. */
  readonly counts: { examined: number; leftOut?: LeftOut };
}

/** The nth match is that of the filter with the index `filters[n]`, at `offsets[n]`. */
export interface MatchPairs {
  readonly filters: number[];
  readonly offsets: number[];
}

export interface SparseSlice {
  /** In the order of their offsets. */
  readonly leftOut: readonly LeftOutRecord[];
  /** Only with `listsMatches`. */
  readonly matches?: MatchPairs;
  /** Set only by the first slice. */
  readonly refused?: readonly RefusedFilter[];
  /** Set only by the slice that reaches the end of the records. */
  readonly others?: OtherFiltersEnd;
}
