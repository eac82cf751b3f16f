/**
 * The main thread's view of how far each filter has got. It feeds the `progress`, `end` and `error` frames
 * (docs/contract/scan-protocol.md §1 "Reply").
 *
 * A slice reports only the filters that it changed. The counts are read from the progress table on demand, because a
 * scan may have thousands of filters and most slices produce no frame.
 */
import { FIRST_ROW, MATCHED, ProgressTable } from './progress-table.js';
import type { FilterProgress, ScanState } from './task.js';

export class ScanProgress {
  private readonly ids: readonly string[];
  /** By the index of the filter. In a sparse scan, only the filters that have had a page or a stop get an entry. */
  private readonly entries = new Map<number, FilterProgress>();
  /** A copy, because the table itself is handed on to the next slice. */
  private cells = new Float64Array(0);

  /** `ids` are those of the request's filters, in its order. */
  constructor(ids: readonly string[], isSparse = false) {
    this.ids = ids;
    if (!isSparse) for (let filter = 0; filter < ids.length; filter++) this.entryOf(filter);
  }

  /** Applies the state that a slice returned. The table of the last slice isn't handed on, so it needs no copy. */
  apply({ changes, table }: Pick<ScanState, 'changes' | 'table'>, isLast = false): void {
    if (isLast) this.cells = table;
    else if (this.cells.length === table.length) this.cells.set(table);
    else this.cells = table.slice();
    for (const { filter, ...change } of changes) Object.assign(this.entryOf(filter), change);
  }

  /** The filters that have an entry, in the request's order, as of the last slice that was applied. */
  all(): readonly FilterProgress[] {
    const table = new ProgressTable(this.cells);
    return [...this.entries.keys()]
      .toSorted((a, b) => a - b)
      .map((filter) => withCounts(table, filter, this.entryOf(filter)));
  }

  /** The filters that have a match so far, with or without an entry. */
  withMatches(): readonly FilterProgress[] {
    const table = new ProgressTable(this.cells);
    const filters: number[] = [];
    for (let row = FIRST_ROW; row < table.count; row++) {
      if (table.responseCount(row, MATCHED) > 0) filters.push(table.filterOf(row));
    }
    return filters.sort((a, b) => a - b).map((filter) => withCounts(table, filter, newEntry(this.ids[filter]!)));
  }

  /** The filters that have not stopped, each with the offset that it has reached. */
  running(): readonly FilterProgress[] {
    const table = new ProgressTable(this.cells);
    return this.ids.flatMap((id, filter) =>
      table.count === 0 || table.isRunning(table.rowOf(filter))
        ? withCounts(table, filter, this.entries.get(filter) ?? newEntry(id))
        : [],
    );
  }

  private entryOf(filter: number): FilterProgress {
    let entry = this.entries.get(filter);
    if (entry === undefined) this.entries.set(filter, (entry = newEntry(this.ids[filter]!)));
    return entry;
  }
}

function withCounts(table: ProgressTable, filter: number, entry: FilterProgress): FilterProgress {
  if (table.count === 0) return entry;
  const row = table.rowOf(filter);
  entry.totals = table.totals(row);
  const reached = table.reached(row);
  if (reached >= 0) entry.reached_offset = reached;
  return entry;
}

function newEntry(id: string): FilterProgress {
  return { id, totals: NO_TOTALS, continuation: '' };
}

const NO_TOTALS = {
  pages: 0,
  examined: 0,
  matched: 0,
  rejected: 0,
  unevaluated_count: 0,
  dropped: 0,
  examined_bytes: 0,
} as const;
