/** The filters of a pass that haven't reached their start yet, as rows, in the order in which they will. */
import type { Frame } from '../segment/frame.js';
import { FIRST_ROW, type ProgressTable, type Row } from './progress-table.js';

export class WaitingFilters {
  /** The lowest offset that a filter waits for. */
  nextStart = Infinity;
  private readonly table: ProgressTable;
  private readonly enter: (row: Row) => void;
  /** The filters that wait for an offset or a time. Both lists are sorted so that the next filter to start is last. */
  private forOffset: Row[] = [];
  private forTime: Row[] = [];

  /** `enter` is called for each row when its wait ends. */
  constructor(table: ProgressTable, enter: (row: Row) => void) {
    this.table = table;
    this.enter = enter;
  }

  /** True if some filter waits for a timestamp. Any record may end that wait. */
  get waitsForTime(): boolean {
    return this.forTime.length > 0;
  }

  /** Rebuilds both lists from the running filters. Those that need the record after `previousOffset` start at once. */
  gather(previousOffset: number): void {
    const { table } = this;
    this.forOffset = [];
    this.forTime = [];
    for (let row = FIRST_ROW; row < table.count; row++) {
      if (!table.isRunning(row)) continue;
      if (table.waits(row)) this.forTime.push(row);
      else if (table.wantsFrom(row) > previousOffset + 1) this.forOffset.push(row);
      else this.enter(row);
    }
    this.forOffset.sort((a, b) => table.wantsFrom(b) - table.wantsFrom(a) || b - a);
    this.forTime.sort((a, b) => table.timeHigh(b) - table.timeHigh(a) || table.timeLow(b) - table.timeLow(a) || b - a);
    this.noteNextStart();
  }

  /** Activates the filters that start at or below `offset`. */
  enterUpTo(offset: number): void {
    while (this.nextStart <= offset) {
      this.enter(this.forOffset.pop()!);
      this.noteNextStart();
    }
  }

  /** Activates the filters that start at or before the time of `frame`. */
  enterUpToTime(frame: Frame): void {
    const { forTime, table } = this;
    while (forTime.length > 0) {
      const row = forTime.at(-1)!;
      const high = table.timeHigh(row);
      const isThere =
        frame.timestampHigh > high || (frame.timestampHigh === high && frame.timestampLow >= table.timeLow(row));
      if (!isThere) return;
      table.endTimeWait(row, frame.offset);
      this.enter(forTime.pop()!);
    }
  }

  private noteNextStart(): void {
    const next = this.forOffset.at(-1);
    this.nextStart = next === undefined ? Infinity : this.table.wantsFrom(next);
  }
}
