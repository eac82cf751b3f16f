/** The filters of a pass that haven't reached their start yet, in the order in which they will. */
import type { Frame } from '../segment/frame.js';
import type { ProgressTable } from './progress-table.js';

export class WaitingFilters {
  /** The lowest offset that a filter waits for. */
  nextStart = Infinity;
  private readonly table: ProgressTable;
  private readonly enter: (filter: number) => void;
  /** The filters that wait for an offset or a time. Both lists are sorted so that the next filter to start is last. */
  private forOffset: number[] = [];
  private forTime: number[] = [];

  /** `enter` is called for each filter when its wait ends. */
  constructor(table: ProgressTable, enter: (filter: number) => void) {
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
    for (let filter = 0; filter < table.count; filter++) {
      if (!table.isRunning(filter)) continue;
      if (table.waits(filter)) this.forTime.push(filter);
      else if (table.wantsFrom(filter) > previousOffset + 1) this.forOffset.push(filter);
      else this.enter(filter);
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
      const filter = forTime.at(-1)!;
      const high = table.timeHigh(filter);
      const isThere =
        frame.timestampHigh > high || (frame.timestampHigh === high && frame.timestampLow >= table.timeLow(filter));
      if (!isThere) return;
      table.endTimeWait(filter, frame.offset);
      this.enter(forTime.pop()!);
    }
  }

  private noteNextStart(): void {
    const next = this.forOffset.at(-1);
    this.nextStart = next === undefined ? Infinity : this.table.wantsFrom(next);
  }
}
