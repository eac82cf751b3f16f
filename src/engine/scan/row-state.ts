/** What a slice knows about a row of the progress table, beside the row's cells. Only `active-filters.ts` uses it. */
import type { FilterPager } from './pages/filter-pager.js';
import type { Row } from './progress-table.js';
import type { OpenPageState } from './task.js';

export class RowState {
  readonly row: Row;
  isActive = false;
  /** The totals up to which the row is settled, and the totals at which its budgets run out. */
  settledRecords = 0;
  settledBytes = 0;
  settledUnvalidated = 0;
  lastRecords = 0;
  lastBytes = 0;
  /** The records that it examined in earlier slices. */
  readonly examinedBefore: number;
  pager: FilterPager | undefined;
  /** The page that the previous slice left open, until a pager takes it over. */
  page: OpenPageState | undefined;

  constructor(row: Row, examinedBefore: number) {
    this.row = row;
    this.examinedBefore = examinedBefore;
  }

  /** Returns the state of a row that was copied from this one, which is shared and so has no page. */
  copyFor(row: Row): RowState {
    const copy = new RowState(row, this.examinedBefore);
    copy.isActive = this.isActive;
    copy.settledRecords = this.settledRecords;
    copy.settledBytes = this.settledBytes;
    copy.settledUnvalidated = this.settledUnvalidated;
    copy.lastRecords = this.lastRecords;
    copy.lastBytes = this.lastBytes;
    return copy;
  }
}
