/** What a slice needs to know about its whole list of filters. It is computed once for each compiled list. */
import type { CompiledScan } from './compile/compile.js';
import { isStartOfRequest } from './plan/plan-entries.js';
import type { FilterEntrySpec } from './plan/spec.js';
import type { RowFilters } from './progress-table.js';

export interface ListSummary {
  /** The rows that the progress table begins with, in the order of their filters. */
  readonly rows: readonly RowFilters[];
  /** The filters that didn't compile. */
  readonly refused: readonly number[];
  /** The number of filters by their codec. */
  readonly codecCounts: ReadonlyMap<string, number>;
}

const summaries = new WeakMap<CompiledScan['entries'], ListSummary>();

export function summaryOf(scan: CompiledScan): ListSummary {
  return summaries.getOrInsertComputed(scan.entries, () => summarize(scan));
}

/** The filters with the most common start share a row. */
function summarize({ spec, entries }: CompiledScan): ListSummary {
  const filters = [...entries.keys()];
  const byStart = Map.groupBy(filters, (filter) => !entries[filter]!.refusal && startKeyOf(spec.filters[filter]!));
  byStart.delete(false);
  const shared = byStart.values().reduce((most, group) => (group.length > most.length ? group : most), []);
  const rows: RowFilters[] = [];
  const codecCounts = new Map<string, number>();
  let next = 0;
  for (const filter of filters) {
    const { codec } = entries[filter]!.lowered;
    codecCounts.set(codec, (codecCounts.get(codec) ?? 0) + 1);
    if (filter !== shared[next]) rows.push({ filter, filterCount: 1 });
    else if (next++ === 0) rows.push({ filter, filterCount: shared.length });
  }
  return { rows, refused: filters.filter((filter) => entries[filter]!.refusal !== undefined), codecCounts };
}

/**
 * Returns equal keys for equal starts, or false if the filter can't share a row. A group always gets a page, and a
 * continuation or an entry's own start time may be refused for that entry alone.
 */
function startKeyOf({ start, resolved }: FilterEntrySpec): string | false {
  if (resolved?.group !== undefined || start.at === 'continue') return false;
  if (start.at === 'timestamp' && !isStartOfRequest(start)) return false;
  const key =
    start.at === 'offset' ? String(start.offset) : start.at === 'timestamp' ? `${start.timestamp} µs` : start.at;
  // A scan of a cached list replaces the request's start, so an entry's own start may only look the same.
  return isStartOfRequest(start) ? key : `own ${key}`;
}
