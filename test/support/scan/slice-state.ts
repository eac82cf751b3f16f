/** Makes up the state of a scan with one filter, for tests of the code that schedules slices. */
import { MATCHED, REJECTED_COUNT, ProgressTable } from '../../../src/engine/scan/progress-table.js';
import type { FilterChange, ScanCursorState, ScanState } from '../../../src/engine/scan/task.js';

/** The filter has examined records 0…`examined` − 1 of one byte each, of which it rejected all but `matched`. */
export function sliceState(examined: number, matched: number, change: Omit<FilterChange, 'filter'>): ScanState {
  const table = ProgressTable.startingAt([{ start: { at: 'first' }, hint: undefined }]);
  const rejected = examined - matched;
  if (rejected > 0) table.classify(0, REJECTED_COUNT, rejected, rejected, rejected - 1);
  if (matched > 0) table.classify(0, MATCHED, matched, matched, examined - 1);
  table.closePage(0, examined);
  return { changes: [{ filter: 0, ...change }], cursor: {} as ScanCursorState, table: table.cells, pages: [] };
}

/** Records that the filter has examined before the slice that gets this state. */
export function examinedBefore(state: ScanState | null): number {
  return state === null ? 0 : new ProgressTable(state.table).examined(0);
}
