/** Makes up the state of a scan with one filter, for tests of the code that schedules slices. */
import { FIRST_ROW, MATCHED, REJECTED_COUNT, ProgressTable } from '../../../src/engine/scan/progress-table.js';
import type { FilterChange, ScanCursorState, ScanState } from '../../../src/engine/scan/task.js';

/** The filter has examined records 0…`examined` − 1 of one byte each, of which it rejected all but `matched`. */
export function sliceState(examined: number, matched: number, change: Omit<FilterChange, 'filter'>): ScanState {
  const table = ProgressTable.startingAt([{ filter: 0, filterCount: 1, start: { at: 'first' }, hint: undefined }]);
  const rejected = examined - matched;
  if (rejected > 0) table.classify(FIRST_ROW, REJECTED_COUNT, rejected, rejected, rejected - 1);
  if (matched > 0) table.classify(FIRST_ROW, MATCHED, matched, matched, examined - 1);
  table.closePage(FIRST_ROW, examined);
  return { changes: [{ filter: 0, ...change }], cursor: {} as ScanCursorState, table: table.save(), pages: [] };
}

/** Records that the filter has examined before the slice that gets this state. */
export function examinedBefore(state: ScanState | null): number {
  return state === null ? 0 : new ProgressTable(state.table).examined(FIRST_ROW);
}
