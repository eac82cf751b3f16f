/**
 * Tracks which filters of a scan take part in its single pass over the records. Each one waits for its start, becomes
 * active, and leaves at its own stop (docs/contract/scan-protocol.md §1 "All filters run in one pass").
 *
 * A record should cost nothing for the filters that reject it, so rejections aren't counted one by one. The pass keeps
 * running totals instead. If a filter was last updated at 100 records and the total is now 350, it has rejected 250.
 * `settle` adds that difference before anything else happens to the filter, and at the end of the slice.
 *
 * Budgets work the same way. When a filter becomes active, its budget is converted to a value of the totals, and only
 * the nearest such value is checked per record.
 *
 * Invariants:
 * - A filter is waiting, active or stopped.
 * - A filter's row in the `ProgressTable` is settled (brought up to date) before any call to its `FilterPager`.
 * - Nothing is allocated for a record that no filter delivers.
 */
import { OVERHEAD_PER_RECORD } from '../../core/limits/page-limits.js';
import type { FrameTable } from '../../core/kernel.js';
import { type Outcome, type Reason, REASON_NAMES } from '../../core/record/verdict.js';
import type { Program } from '../filter/compiled/program.js';
import type { Frame } from '../segment/frame.js';
import type { ChunkWanted } from '../source/log-chunk.js';
import type { CompiledFilterEntry } from './compile/compile.js';
import { addTo } from './counters.js';
import { type Ending, FilterPager, type FrameLocation, type SliceContext, type Taken } from './pages/filter-pager.js';
import { REJECTED_COUNT, type ProgressTable } from './progress-table.js';
import type { FilterChange, OpenPageState } from './task.js';
import { WaitingFilters } from './waiting-filters.js';

// Indexes into `pass`. It is a typed array, so counting never allocates a number on the heap.
/** The records, and their bytes, that active filters have seen in this slice. */
const RECORDS = 0;
const BYTES = 1;
/** The offset of the last such record, or a higher one if no visible record lies in between. */
const LAST_OFFSET = 2;
const LAST_SEGMENT = 3;
const LAST_POSITION = 4;
/** The totals at which the first active filter runs out of budget, and at which the last one does. */
const NEAREST_RECORDS = 5;
const NEAREST_BYTES = 6;
const FARTHEST_RECORDS = 7;
const FARTHEST_BYTES = 8;
/** With its offset and position, these form the last record's *stamp*, by which a continuation recognizes it. */
const LAST_FINGERPRINT = 9;
const LAST_TIMESTAMP = 10;
/** Those of RECORDS that weren't validated. */
const UNVALIDATED = 11;
const CELLS = 12;

export class ActiveFilters {
  /** The number of active filters. */
  activeCount = 0;
  private runningCount = 0;
  private readonly entries: readonly CompiledFilterEntry[];
  private readonly context: SliceContext;
  private readonly program: Program;
  private readonly table: ProgressTable;
  private readonly pages: Map<number, OpenPageState>;
  private readonly pagers: (FilterPager | undefined)[];
  private readonly pass = new Float64Array(CELLS);
  /** 1 for each active filter, else 0. */
  readonly isActive: Uint8Array;
  /** Per filter: the totals up to which it is settled, and the totals at which its budgets run out. */
  private readonly settledRecords: Float64Array;
  private readonly settledBytes: Float64Array;
  private readonly settledUnvalidated: Float64Array;
  private readonly lastRecords: Float64Array;
  private readonly lastBytes: Float64Array;
  readonly waiting: WaitingFilters;

  /** `pages` are the reply pages that the previous slice left open. */
  constructor(
    entries: readonly CompiledFilterEntry[],
    context: SliceContext,
    program: Program,
    table: ProgressTable,
    pages: readonly OpenPageState[],
  ) {
    this.entries = entries;
    this.context = context;
    this.program = program;
    this.table = table;
    this.pages = new Map(pages.map((page) => [page.filter, page]));
    const { count } = table;
    this.pagers = entries.map(() => undefined);
    this.isActive = new Uint8Array(count);
    this.settledRecords = new Float64Array(count);
    this.settledBytes = new Float64Array(count);
    this.settledUnvalidated = new Float64Array(count);
    this.lastRecords = new Float64Array(count);
    this.lastBytes = new Float64Array(count);
    for (let filter = 0; filter < count; filter++) {
      // Programs are reused, so clear what the previous scan left active.
      program.setActive(filter, false);
      if (table.isRunning(filter)) this.runningCount += 1;
    }
    this.waiting = new WaitingFilters(table, (filter) => this.enter(filter));
    this.pass[LAST_OFFSET] = -1;
    this.forgetBudgets();
  }

  /** True while some filter has not stopped. */
  get isRunning(): boolean {
    return this.runningCount > 0;
  }

  /** Sets the start of the filters with `start: last`, now that the last visible record is known. */
  startAtLast(offset: number): void {
    for (let filter = 0; filter < this.table.count; filter++) {
      if (this.table.seeksLast(filter)) this.table.startAtLast(filter, offset);
    }
  }

  /** Returns the lowest offset that a running filter still needs, or `otherwise` if none is running. */
  lowestWanted(otherwise: number): number {
    let lowest = otherwise;
    for (let filter = 0; filter < this.table.count; filter++) {
      if (this.table.isRunning(filter)) lowest = Math.min(lowest, this.table.wantsFrom(filter));
    }
    return lowest;
  }

  /** Returns the offset or time (µs) to fetch next, given that the log has been read up to `from`. */
  wantedFrom(from: number): Pick<ChunkWanted, 'offset' | 'timestamp'> {
    const { table } = this;
    let offset = Infinity;
    let timestamp = Infinity;
    for (let filter = 0; filter < table.count; filter++) {
      if (!table.isRunning(filter)) continue;
      if (from === 0 && table.waits(filter)) timestamp = Math.min(timestamp, table.waitsUntilUs(filter));
      else offset = Math.min(offset, table.wantsFrom(filter));
    }
    return { offset: Math.max(from, offset), ...(timestamp === Infinity ? {} : { timestamp }) };
  }

  /** Sorts the running filters into active and waiting. The pass resumes after `previousOffset`. */
  gather(previousOffset: number): void {
    this.waiting.gather(previousOffset);
  }

  /** Activates the filters that start at this record, and stops those that have no budget left for it. */
  admit(frame: Frame): void {
    const { pass } = this;
    if (frame.offset >= this.waiting.nextStart) this.waiting.enterUpTo(frame.offset);
    if (this.waiting.waitsForTime) this.waiting.enterUpToTime(frame);
    const isNear =
      pass[RECORDS]! >= pass[NEAREST_RECORDS]! ||
      pass[BYTES]! + frame.frameEnd - frame.frameStart > pass[NEAREST_BYTES]!;
    if (isNear) this.stopAtBudgets(frame);
  }

  /**
   * Returns a row in `from`…`end` up to which the frames can be processed without calling `admit`, because no filter
   * starts or runs out of budget there. Returns `from` if no filter is active.
   */
  rowsUntilChange(
    frames: Pick<FrameTable, 'offsets' | 'frameStarts' | 'frameEnds'>,
    from: number,
    end: number,
  ): number {
    if (this.activeCount === 0 || this.waiting.waitsForTime) return from;
    const { pass } = this;
    const records = pass[NEAREST_RECORDS]! - pass[RECORDS]!;
    const bytes = pass[NEAREST_BYTES]! - pass[BYTES]!;
    let last = records < end - from ? from + Math.max(0, records) : end;
    const start = frames.frameStarts[from]!;
    while (
      last > from &&
      (frames.offsets[last - 1]! >= this.waiting.nextStart || frames.frameEnds[last - 1]! - start > bytes)
    ) {
      last = from + ((last - from) >> 1);
    }
    return last;
  }

  /** Hands a match or a fault on the current record to the filter's pager. */
  take(filter: number, outcome: Outcome, bytes: Uint8Array, frame: Frame, location: FrameLocation): Taken {
    this.settle(filter);
    const pager = this.pager(filter);
    const taken = pager.take(outcome, bytes, frame, location);
    if (!pager.isRunning) {
      this.leave(filter);
    } else if (taken === 'taken') {
      this.settledRecords[filter] = this.pass[RECORDS]! + 1;
      this.settledBytes[filter] = this.pass[BYTES]! + frame.frameEnd - frame.frameStart;
    }
    return taken;
  }

  /** Notes that a filter rejects the current record for a reason, such as another codec. `passed` still counts it. */
  leaveOut(filter: number, reason: Reason, offset: number): void {
    this.context.sparse?.noteLeftOut(filter, offset, reason);
    this.table.leaveOut(filter, reason);
    addTo(this.context.counters.leftOut, REASON_NAMES[reason], 1);
  }

  /**
   * Advances the totals by `records` and `bytes`, ending at `frame`. Every active filter rejected these records, unless
   * `take` was called for it on the last one. `unvalidated` of them weren't validated.
   */
  passed(frame: Frame, location: FrameLocation, records: number, bytes: number, unvalidated = 0): void {
    const { pass } = this;
    pass[RECORDS]! += records;
    pass[BYTES]! += bytes;
    pass[UNVALIDATED]! += unvalidated;
    pass[LAST_OFFSET] = frame.offset;
    pass[LAST_SEGMENT] = location.segment;
    pass[LAST_POSITION] = location.position;
    this.context.leaderEpoch = location.origin.leaderEpoch;
    pass[LAST_FINGERPRINT] = location.fingerprint;
    pass[LAST_TIMESTAMP] = frame.timestampHigh * 2 ** 32 + frame.timestampLow;
  }

  /**
   * Notes that no more visible records lie at or below `offset`, so filters that start there or earlier move past it.
   * This is how they get past an aborted transaction, for example.
   */
  reach(offset: number, location: FrameLocation): void {
    const { pass } = this;
    if (offset <= pass[LAST_OFFSET]!) return;
    this.waiting.enterUpTo(offset);
    pass[LAST_OFFSET] = offset;
    pass[LAST_SEGMENT] = location.segment;
    pass[LAST_POSITION] = location.position;
    this.context.leaderEpoch = location.origin.leaderEpoch;
  }

  /** Notes the bytes of a torn write just before `offset`. They are counted on the page that examines that record. */
  passTorn(bytes: number, offset: number): void {
    this.settleAll();
    this.table.passTorn(bytes, offset);
  }

  /** Deactivates a filter that has no verdict on the current record when the slice ends. */
  leaveUnjudged(filter: number): void {
    this.settle(filter);
    this.remove(filter);
  }

  /** Stops every running filter. */
  stopAll(ending: Ending): void {
    if (ending.stop === 'end_of_visible' && !ending.torn_bytes && !this.context.heldBack) this.stopWithoutPages();
    for (let filter = 0; filter < this.table.count; filter++) {
      if (this.table.isRunning(filter)) this.stop(filter, ending);
    }
  }

  /** Stops the filters that would examine the current record. Those that start later go on waiting. */
  stopActive(ending: Ending): void {
    for (let filter = 0; filter < this.table.count; filter++) if (this.isActive[filter]) this.stop(filter, ending);
  }

  /** Stops every running filter because the scan can't go on. One that examined nothing ends without a page. */
  breakOff(ending: Ending): void {
    for (let filter = 0; filter < this.table.count; filter++) {
      if (!this.table.isRunning(filter)) continue;
      if (this.hasExamined(filter)) {
        this.stop(filter, ending);
      } else {
        this.pager(filter).abandon(ending);
        this.leave(filter);
      }
    }
  }

  /** True once some filter examined a record in this response. */
  get someHasExamined(): boolean {
    return this.some((filter) => this.hasExamined(filter));
  }

  /** Estimates how many stored bytes the filters may still examine. Reading further ahead would be wasted. */
  estimateBytesToRead(averageFrameBytes: number): number {
    // Records before a filter's start don't count, so no budget limits the reading while a filter waits.
    const { pass } = this;
    const isSomeoneWaiting = this.waiting.nextStart < Infinity || this.waiting.waitsForTime;
    if (isSomeoneWaiting || this.activeCount === 0) return Infinity;
    const records = pass[FARTHEST_RECORDS]! - pass[RECORDS]!;
    return Math.min(pass[FARTHEST_BYTES]! - pass[BYTES]!, records * averageFrameBytes);
  }

  /** Closes the pages that should be sent early: those with a first match, and all of them if too much is buffered. */
  flush(bufferedBytesMax: number): void {
    this.settleAll();
    if (this.holdsFirstMatch) for (const pager of this.pagers) if (pager?.holdsFirstMatch === true) pager.flush();
    if (this.bufferedBytes < bufferedBytesMax) return;
    for (let filter = 0; filter < this.table.count; filter++) {
      if (this.table.isRunning(filter) && this.table.pageDelivered(filter) > 0) this.pager(filter).flush();
    }
  }

  /** For a counting scan: closes each open page that holds at least `runsMax` runs of counts. */
  flushRuns(runsMax: number): void {
    this.settleAll();
    for (const pager of this.pagers) if (pager !== undefined && pager.openRuns >= runsMax) pager.flush();
  }

  /** True if a filter's first match is in a page that is still open. Sparse scans don't send such pages early. */
  get holdsFirstMatch(): boolean {
    return this.context.sparse === undefined && this.pagers.some((pager) => pager?.holdsFirstMatch === true);
  }

  /** The total size of the open pages, in bytes. */
  get bufferedBytes(): number {
    let bytes = 0;
    for (let filter = 0; filter < this.table.count; filter++) {
      if (!this.table.isRunning(filter)) continue;
      bytes += this.table.pageReplyBytes(filter) + OVERHEAD_PER_RECORD * this.table.pageDelivered(filter);
    }
    return bytes;
  }

  /** Brings all rows up to date. Called at the end of a slice. */
  settleAll(): void {
    for (let filter = 0; filter < this.table.count; filter++) if (this.isActive[filter] === 1) this.settle(filter);
  }

  /** Returns what the slice changed about the filters, apart from their rows. */
  changes(): FilterChange[] {
    return this.pagers.flatMap((pager) => pager?.changed() ?? []);
  }

  /** The open pages for the next slice. This object must not be used afterwards. */
  savePages(): OpenPageState[] {
    const untouched = [...this.pages.values()].filter(({ filter }) => this.pagers[filter] === undefined);
    return [...untouched, ...this.pagers.flatMap((pager) => pager?.save() ?? [])];
  }

  private pager(filter: number): FilterPager {
    return (this.pagers[filter] ??= new FilterPager(
      filter,
      this.entries[filter]!,
      this.context,
      this.table,
      this.pages.get(filter) ?? null,
    ));
  }

  private some(test: (filter: number) => boolean): boolean {
    for (let filter = 0; filter < this.table.count; filter++) if (test(filter)) return true;
    return false;
  }

  private hasExamined(filter: number): boolean {
    const rejected = this.isActive[filter] === 1 ? this.pass[RECORDS]! - this.settledRecords[filter]! : 0;
    return this.table.examined(filter) + rejected > 0;
  }

  /** Adds what the filter rejected since it was settled last. */
  private settle(filter: number): void {
    if (this.isActive[filter] === 0) return;
    const { pass, table, context } = this;
    const records = pass[RECORDS]! - this.settledRecords[filter]!;
    if (records <= 0 && pass[LAST_OFFSET]! < table.wantsFrom(filter)) return;
    const bytes = pass[BYTES]! - this.settledBytes[filter]!;
    table.classify(filter, REJECTED_COUNT, records, bytes, pass[LAST_OFFSET]!);
    table.setHint(filter, pass[LAST_SEGMENT]!, pass[LAST_POSITION]!);
    if (records > 0) {
      table.setStamp(filter, pass[LAST_OFFSET]!, pass[LAST_POSITION]!, pass[LAST_FINGERPRINT]!, pass[LAST_TIMESTAMP]!);
    }
    this.settledRecords[filter] = pass[RECORDS]!;
    this.settledBytes[filter] = pass[BYTES]!;
    const { counters } = context;
    counters.rejected += records;
    counters.bytesExamined += bytes;
    const unvalidated = pass[UNVALIDATED]! - this.settledUnvalidated[filter]!;
    this.settledUnvalidated[filter] = pass[UNVALIDATED]!;
    table.countUnvalidated(filter, unvalidated);
    counters.unvalidated += unvalidated;
  }

  /** At the end of a sparse scan, stops the filters that are reported in the shared summary instead of in a page. */
  private stopWithoutPages(): void {
    const { table, context } = this;
    const { sparse, spec, frontier } = context;
    if (sparse === undefined) return;
    this.settleAll();
    let lastOffset = -1;
    for (let filter = 0; filter < table.count; filter++) {
      if (table.isRunning(filter)) lastOffset = Math.max(lastOffset, table.pageLast(filter));
    }
    for (let filter = 0; filter < table.count; filter++) {
      if (!table.isRunning(filter) || !sparse.mayJoinOthers(filter, table, lastOffset)) continue;
      if (context.hasPageWarnings(filter)) continue;
      const hasOffsets = spec.reply === 'offsets' && table.pageDelivered(filter) > 0;
      sparse.joinOthers(filter, table, frontier, hasOffsets ? this.pager(filter).offsets() : undefined);
      this.pagers[filter] = undefined;
      this.pages.delete(filter);
      table.stop(filter);
      this.leave(filter);
    }
  }

  private stop(filter: number, ending: Ending): void {
    this.settle(filter);
    this.pager(filter).stop(ending);
    this.leave(filter);
  }

  /** Makes the filter active from the next record on. */
  private enter(filter: number): void {
    if (this.isActive[filter] === 1 || !this.table.isRunning(filter)) return;
    const { pass, table } = this;
    const { budgets } = this.context;
    this.isActive[filter] = 1;
    this.activeCount += 1;
    this.program.setActive(filter, true);
    this.settledRecords[filter] = pass[RECORDS]!;
    this.settledBytes[filter] = pass[BYTES]!;
    this.settledUnvalidated[filter] = pass[UNVALIDATED]!;
    this.lastRecords[filter] = pass[RECORDS]! + budgets.examined - table.examined(filter);
    this.lastBytes[filter] = pass[BYTES]! + budgets.examinedBytes - table.examinedBytes(filter);
    this.trackBudgets(filter);
  }

  private remove(filter: number): void {
    if (this.isActive[filter] === 0) return;
    this.isActive[filter] = 0;
    this.activeCount -= 1;
    this.program.setActive(filter, false);
  }

  /** Removes a filter that has stopped. */
  private leave(filter: number): void {
    this.runningCount -= 1;
    this.remove(filter);
  }

  private forgetBudgets(): void {
    const { pass } = this;
    pass[NEAREST_RECORDS] = Infinity;
    pass[NEAREST_BYTES] = Infinity;
    pass[FARTHEST_RECORDS] = -Infinity;
    pass[FARTHEST_BYTES] = -Infinity;
  }

  private trackBudgets(filter: number): void {
    const { pass } = this;
    pass[NEAREST_RECORDS] = Math.min(pass[NEAREST_RECORDS]!, this.lastRecords[filter]!);
    pass[NEAREST_BYTES] = Math.min(pass[NEAREST_BYTES]!, this.lastBytes[filter]!);
    pass[FARTHEST_RECORDS] = Math.max(pass[FARTHEST_RECORDS]!, this.lastRecords[filter]!);
    pass[FARTHEST_BYTES] = Math.max(pass[FARTHEST_BYTES]!, this.lastBytes[filter]!);
  }

  /** Stops the filters that may not examine one more record of this size, and tracks the budgets of the others. */
  private stopAtBudgets(frame: Frame): void {
    const { pass } = this;
    const bytesAfter = pass[BYTES]! + frame.frameEnd - frame.frameStart;
    this.forgetBudgets();
    for (let filter = 0; filter < this.table.count; filter++) {
      if (this.isActive[filter] === 0) continue;
      // The first record of a response is always examined.
      if (!this.hasExamined(filter)) this.trackBudgets(filter);
      else if (pass[RECORDS]! >= this.lastRecords[filter]!) this.stop(filter, { stop: 'budget', budget: 'examined' });
      else if (bytesAfter > this.lastBytes[filter]!) this.stop(filter, { stop: 'budget', budget: 'examined_bytes' });
      else this.trackBudgets(filter);
    }
  }
}
