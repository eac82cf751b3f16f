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
 * A slice costs nothing for such filters either. They share a row of the `ProgressTable`, and this class works on rows.
 *
 * Invariants:
 * - A filter leaves the shared row before it gets a pager, or when it treats a record unlike most of that row.
 * - Filters that stop together close their pages in the order of the request.
 * - A filter is waiting, active or stopped.
 * - A filter's row in the `ProgressTable` is settled (brought up to date) before any call to its `FilterPager`.
 * - Nothing is allocated for a record that no filter delivers.
 */
import { OVERHEAD_PER_RECORD } from '../../core/limits/page-limits.js';
import type { FrameTable } from '../../core/kernel.js';
import {
  FAULT,
  type Outcome,
  REASON_NAMES,
  reasonOf,
  SELECTED,
  TOO_LARGE,
  verdictOf,
} from '../../core/record/verdict.js';
import type { Frame } from '../segment/frame.js';
import type { ChunkWanted } from '../source/log-chunk.js';
import type { CompiledFilterEntry } from './compile/compile.js';
import { addTo } from './counters.js';
import { alwaysDrops } from './output.js';
import { countDropped, type Ending, FilterPager, type FrameLocation, type Taken } from './pages/filter-pager.js';
import { activityOf, type ProgramActivity } from './program-activity.js';
import { FIRST_ROW, type ProgressTable, REJECTED_COUNT } from './progress-table.js';
import { RowState } from './row-state.js';
import type { Slice } from './slice-state.js';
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
/** With its offset and position, these identify the last record in a continuation. */
const LAST_FINGERPRINT = 9;
const LAST_TIMESTAMP = 10;
/** Those of RECORDS that weren't validated. */
const UNVALIDATED = 11;

/** PERF: a thread runs one slice at a time, and a new array would take a twentieth of a small slice. */
const PASS = new Float64Array(UNVALIDATED + 1);

export class ActiveFilters {
  /** The number of active filters. */
  activeCount = 0;
  private runningCount = 0;
  private readonly entries: readonly CompiledFilterEntry[];
  private readonly slice: Slice;
  private readonly activity: ProgramActivity;
  /** True if the program has yet to learn which filters are active. It is told only before it gets a record. */
  private isProgramStale = true;
  private readonly table: ProgressTable;
  /** By row. */
  private readonly states: RowState[] = [];
  private readonly pass = PASS.fill(0);
  readonly waiting: WaitingFilters;
  /** Filters of the shared row that leave out the current record, all with one outcome. `passed` counts that. */
  private readonly leavingOut: number[] = [];
  private leavingOutcome: Outcome = 0;

  constructor(slice: Slice) {
    const { entries, table } = slice;
    this.entries = entries;
    this.slice = slice;
    this.activity = activityOf(slice.evaluator);
    this.table = table;
    for (let row = FIRST_ROW; row < table.count; row++) {
      this.states.push(new RowState(row, table.examined(row)));
      if (table.isRunning(row)) this.runningCount += table.filterCountOf(row);
    }
    for (const page of slice.state.pages) this.states[table.rowOf(page.filter)]!.page = page;
    this.waiting = new WaitingFilters(table, (row) => this.enter(this.states[row]!));
    this.pass[LAST_OFFSET] = -1;
    this.forgetBudgets();
  }

  /** True while some filter has not stopped. */
  get isRunning(): boolean {
    return this.runningCount > 0;
  }

  isActive(filter: number): boolean {
    return this.states[this.table.rowOf(filter)]!.isActive;
  }

  /** Sets the start of the filters with `start: last`, now that the last visible record is known. */
  startAtLast(offset: number): void {
    for (const { row } of this.states) if (this.table.seeksLast(row)) this.table.startAtLast(row, offset);
  }

  /** Returns the lowest offset that a running filter still needs, or `otherwise` if none is running. */
  lowestWanted(otherwise: number): number {
    let lowest = otherwise;
    for (const { row } of this.states) {
      if (this.table.isRunning(row)) lowest = Math.min(lowest, this.table.wantsFrom(row));
    }
    return lowest;
  }

  /** Returns the offset or time (µs) to fetch next, given that the log has been read up to `from`. */
  wantedFrom(from: number): Pick<ChunkWanted, 'offset' | 'timestamp'> {
    const { table } = this;
    let offset = Infinity;
    let timestamp = Infinity;
    for (const { row } of this.states) {
      if (!table.isRunning(row)) continue;
      if (from === 0 && table.waits(row)) timestamp = Math.min(timestamp, table.waitsUntilUs(row));
      else offset = Math.min(offset, table.wantsFrom(row));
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
    if (this.isProgramStale && this.activeCount > 0) this.updateProgram();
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
    if (this.isProgramStale) this.updateProgram();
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

  /** Hands a match or a fault on the current record to the filter's pager, or to the sparse reply if it needs no page. */
  take(filter: number, outcome: Outcome, bytes: Uint8Array, frame: Frame, location: FrameLocation): Taken {
    const { spec, sparse, counters } = this.slice;
    if (spec.listsMatches === true && verdictOf(outcome) === SELECTED) {
      // PERF: an own row and a page would cost more than finding the match. The filter's row will count this record as
      // rejected. A channel reports no row's counts, so only the metrics need correcting.
      sparse!.noteMatch(filter, frame.offset);
      counters.matched += 1;
      counters.rejected -= 1;
      return 'taken';
    }
    // A page names the records that were too large.
    const needsNoPage = reasonOf(outcome) !== TOO_LARGE && alwaysDrops(this.entries[filter]!, outcome);
    if (needsNoPage && this.leaveOutTogether(filter, outcome)) {
      sparse?.noteLeftOut(filter, frame.offset, reasonOf(outcome));
      return 'taken';
    }
    const state = this.ownState(filter);
    this.settle(state);
    const pager = this.pager(state);
    const taken = pager.take(outcome, bytes, frame, location);
    if (!pager.isRunning) this.leave(state);
    else if (taken === 'taken') this.noteCounted(state, frame);
    return taken;
  }

  /** Notes that a filter rejects the current record for a reason, such as another codec. `passed` still counts it. */
  leaveOut(filter: number, outcome: Outcome, offset: number): void {
    const reason = reasonOf(outcome);
    this.slice.sparse?.noteLeftOut(filter, offset, reason);
    if (!this.leaveOutTogether(filter, outcome)) this.table.leaveOut(this.ownState(filter).row, reason);
    addTo(this.slice.counters.leftOut, REASON_NAMES[reason], 1);
  }

  /**
   * Advances the totals by `records` and `bytes`, ending at `frame`. Every active filter rejected these records, unless
   * `take` was called for it on the last one. `unvalidated` of them weren't validated.
   */
  passed(frame: Frame, location: FrameLocation, records: number, bytes: number, unvalidated = 0): void {
    const { pass } = this;
    if (this.leavingOut.length > 0) this.countLeavingOut(frame, location);
    pass[RECORDS]! += records;
    pass[BYTES]! += bytes;
    pass[UNVALIDATED]! += unvalidated;
    pass[LAST_OFFSET] = frame.offset;
    pass[LAST_SEGMENT] = location.segment;
    pass[LAST_POSITION] = location.position;
    this.slice.leaderEpoch = location.origin.leaderEpoch;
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
    this.slice.leaderEpoch = location.origin.leaderEpoch;
  }

  /** Notes the bytes of a torn write just before `offset`. They are counted on the page that examines that record. */
  passTorn(bytes: number, offset: number): void {
    this.settleAll();
    this.table.passTorn(bytes, offset);
  }

  /** Deactivates a filter that has no verdict on the current record when the slice ends. */
  leaveUnjudged(filter: number): void {
    const state = this.ownState(filter);
    this.settle(state);
    this.remove(state);
  }

  /** Stops every running filter. */
  stopAll(ending: Ending): void {
    this.isProgramStale = true;
    if (ending.stop === 'end_of_visible' && !ending.torn_bytes && !this.slice.heldBack) this.stopWithoutPages();
    if (!this.isRunning) return;
    for (const state of this.ownStatesWhere(({ row }) => this.table.isRunning(row))) this.stop(state, ending);
  }

  /** Stops the filters that would examine the current record. Those that start later go on waiting. */
  stopActive(ending: Ending): void {
    for (const state of this.ownStatesWhere(({ isActive }) => isActive)) this.stop(state, ending);
  }

  /** Stops every running filter because the scan can't go on. One that examined nothing ends without a page. */
  breakOff(ending: Ending): void {
    for (const state of this.ownStatesWhere(({ row }) => this.table.isRunning(row))) {
      if (this.hasExamined(state)) {
        this.stop(state, ending);
      } else {
        this.pager(state).abandon(ending);
        this.leave(state);
      }
    }
  }

  /** True once some filter examined a record in this response. */
  get someHasExamined(): boolean {
    return this.states.some((state) => this.hasExamined(state));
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
    const { table } = this;
    this.settleAll();
    if (this.holdsFirstMatch) this.flushWhere(({ pager }) => pager?.holdsFirstMatch === true);
    if (this.bufferedBytes < bufferedBytesMax) return;
    this.flushWhere(({ row }) => table.isRunning(row) && table.pageDelivered(row) > 0);
  }

  /** For a counting scan: closes each open page that holds at least `runsMax` runs of counts. */
  flushRuns(runsMax: number): void {
    this.settleAll();
    this.flushWhere(({ pager }) => pager !== undefined && pager.openRuns >= runsMax);
  }

  /** True if a filter's first match is in a page that is still open. Sparse scans don't send such pages early. */
  get holdsFirstMatch(): boolean {
    return this.slice.sparse === undefined && this.states.some(({ pager }) => pager?.holdsFirstMatch === true);
  }

  /** The total size of the open pages, in bytes. */
  get bufferedBytes(): number {
    const { table } = this;
    let bytes = 0;
    for (const { row } of this.states) {
      if (table.isRunning(row)) bytes += table.pageReplyBytes(row) + OVERHEAD_PER_RECORD * table.pageDelivered(row);
    }
    return bytes;
  }

  /**
   * Call it at the end of a slice. Brings all rows up to date, and counts the pairs of a record and a filter that the
   * slice has examined. `codecCounts` is the number of the scan's filters by their codec.
   */
  finish(codecCounts: ReadonlyMap<string, number>): void {
    this.settleAll();
    const { table, states } = this;
    const { examined } = this.slice.counters;
    const examinedBy = ({ row, examinedBefore }: RowState): number => table.examined(row) - examinedBefore;
    // Count all filters like those of the shared row, and then add the difference of each row.
    const shared = table.sharedRow === undefined ? 0 : examinedBy(states[table.sharedRow]!);
    if (shared > 0) for (const [codec, count] of codecCounts) addTo(examined, codec, shared * count);
    for (const state of states) {
      const more = examinedBy(state) - shared;
      if (more === 0) continue;
      const { codec } = this.entries[table.filterOf(state.row)]!.lowered;
      addTo(examined, codec, more);
      if (examined[codec] === 0) delete examined[codec];
    }
  }

  /** Returns what the slice changed about the filters, apart from their rows. */
  changes(): FilterChange[] {
    const changes: FilterChange[] = [];
    for (const { pager } of this.states) {
      const change = pager?.changed();
      if (change) changes.push(change);
    }
    return changes;
  }

  /** The open pages for the next slice. This object must not be used afterwards. */
  savePages(): OpenPageState[] {
    return this.isRunning ? this.states.flatMap(({ pager, page }) => pager?.save() ?? page ?? []) : [];
  }

  /** Returns true if the filter may stay in the shared row for now. A broken record is left out by most filters alike. */
  private leaveOutTogether(filter: number, outcome: Outcome): boolean {
    const { table, leavingOut } = this;
    if (table.rowOf(filter) !== table.sharedRow || (leavingOut.length > 0 && outcome !== this.leavingOutcome))
      return false;
    this.leavingOutcome = outcome;
    leavingOut.push(filter);
    return true;
  }

  /** Counts the current record for `leavingOut`. If they are most of the shared row, the other filters leave that row. */
  private countLeavingOut(frame: Frame, location: FrameLocation): void {
    const { table, leavingOutcome: outcome } = this;
    const filters = this.leavingOut.splice(0);
    const areMost = table.sharedRow !== undefined && 2 * filters.length > table.filterCountOf(table.sharedRow);
    if (areMost) for (const other of table.findSharingExcept(filters)) this.ownState(other);
    for (const state of areMost ? [this.states[table.rowOf(filters[0]!)]!] : filters.map((one) => this.ownState(one))) {
      if (verdictOf(outcome) === FAULT) {
        this.settle(state);
        countDropped(this.slice, table, state.row, reasonOf(outcome), frame, location);
        this.noteCounted(state, frame);
      } else table.leaveOut(state.row, reasonOf(outcome));
    }
  }

  /** Notes that the row has counted the current record, which the totals don't include yet. */
  private noteCounted(state: RowState, frame: Frame): void {
    state.settledRecords = this.pass[RECORDS]! + 1;
    state.settledBytes = this.pass[BYTES]! + frame.frameEnd - frame.frameStart;
  }

  /** Returns the state of the filter's own row. A filter of the shared row gets one first. */
  private ownState(filter: number): RowState {
    const { table, states } = this;
    const state = states[table.rowOf(filter)]!;
    if (state.row !== table.sharedRow) return state;
    const own = state.copyFor(table.unshare(filter));
    states.push(own);
    return own;
  }

  /** Returns a state for each filter whose row passes the test, in the order of the filters. */
  private ownStatesWhere(test: (state: RowState) => boolean): RowState[] {
    const { table, states } = this;
    if (table.sharedRow !== undefined && test(states[table.sharedRow]!)) {
      while (table.sharedRow !== undefined) this.ownState(table.filterOf(table.sharedRow));
    }
    return this.statesWhere(test);
  }

  /** Returns the rows that pass the test, in the order of their filters. */
  private statesWhere(test: (state: RowState) => boolean): RowState[] {
    const { table } = this;
    return this.states.filter(test).sort((a, b) => table.filterOf(a.row) - table.filterOf(b.row));
  }

  private flushWhere(test: (state: RowState) => boolean): void {
    for (const state of this.ownStatesWhere(test)) this.pager(state).flush();
  }

  private pager(state: RowState): FilterPager {
    if (state.pager !== undefined) return state.pager;
    const { row, page = null } = state;
    state.page = undefined;
    return (state.pager = new FilterPager(row, this.entries[this.table.filterOf(row)]!, this.slice, this.table, page));
  }

  private hasExamined({ row, isActive, settledRecords }: RowState): boolean {
    const rejected = isActive ? this.pass[RECORDS]! - settledRecords : 0;
    return this.table.examined(row) + rejected > 0;
  }

  private settleAll(): void {
    for (const state of this.states) this.settle(state);
  }

  /** Adds what the row's filters rejected since it was settled last. */
  private settle(state: RowState): void {
    if (!state.isActive) return;
    const { pass, table, slice } = this;
    const { row } = state;
    const records = pass[RECORDS]! - state.settledRecords;
    if (records <= 0 && pass[LAST_OFFSET]! < table.wantsFrom(row)) return;
    const bytes = pass[BYTES]! - state.settledBytes;
    table.classify(row, REJECTED_COUNT, records, bytes, pass[LAST_OFFSET]!);
    table.setHint(row, pass[LAST_SEGMENT]!, pass[LAST_POSITION]!);
    if (records > 0) {
      table.setStamp(row, pass[LAST_OFFSET]!, pass[LAST_POSITION]!, pass[LAST_FINGERPRINT]!, pass[LAST_TIMESTAMP]!);
    }
    state.settledRecords = pass[RECORDS]!;
    state.settledBytes = pass[BYTES]!;
    const { counters } = slice;
    const filterCount = table.filterCountOf(row);
    counters.rejected += records * filterCount;
    counters.bytesExamined += bytes * filterCount;
    const unvalidated = pass[UNVALIDATED]! - state.settledUnvalidated;
    state.settledUnvalidated = pass[UNVALIDATED]!;
    table.countUnvalidated(row, unvalidated);
    counters.unvalidated += unvalidated * filterCount;
  }

  /** At the end of a sparse scan, stops the filters that are reported in the shared summary instead of in a page. */
  private stopWithoutPages(): void {
    const { table, slice } = this;
    const { sparse, spec, frontier, pageHints } = slice;
    if (sparse === undefined) return;
    for (const filter of pageHints?.keys() ?? []) this.ownState(filter);
    this.settleAll();
    const running = this.statesWhere(({ row }) => table.isRunning(row));
    const lastOffset = running.reduce((last, { row }) => Math.max(last, table.pageLast(row)), -1);
    for (const state of running) {
      const { row } = state;
      if (!sparse.mayJoinOthers(row, table, lastOffset) || pageHints?.has(table.filterOf(row)) === true) continue;
      const hasOffsets = spec.reply === 'offsets' && table.pageDelivered(row) > 0;
      sparse.joinOthers(row, table, frontier, hasOffsets ? this.pager(state).offsets() : undefined);
      state.pager = state.page = undefined;
      table.stop(row);
      this.leave(state);
    }
  }

  private stop(state: RowState, ending: Ending): void {
    this.settle(state);
    this.pager(state).stop(ending);
    this.leave(state);
  }

  /** Makes the row's filters active from the next record on. */
  private enter(state: RowState): void {
    const { pass, table } = this;
    const { row } = state;
    if (state.isActive || !table.isRunning(row)) return;
    const { budgets } = this.slice;
    this.setActive(state, true);
    state.settledRecords = pass[RECORDS]!;
    state.settledBytes = pass[BYTES]!;
    state.settledUnvalidated = pass[UNVALIDATED]!;
    state.lastRecords = pass[RECORDS]! + budgets.examined - table.examined(row);
    state.lastBytes = pass[BYTES]! + budgets.examinedBytes - table.examinedBytes(row);
    this.trackBudgets(state);
  }

  private remove(state: RowState): void {
    if (state.isActive) this.setActive(state, false);
  }

  /** Removes a row whose filters have stopped. */
  private leave(state: RowState): void {
    this.runningCount -= this.table.filterCountOf(state.row);
    this.remove(state);
  }

  private setActive(state: RowState, isActive: boolean): void {
    const { table } = this;
    state.isActive = isActive;
    this.activeCount += (isActive ? 1 : -1) * table.filterCountOf(state.row);
    if (state.row === table.sharedRow) this.isProgramStale = true;
    if (!this.isProgramStale) this.activity.set(table.filterOf(state.row), isActive);
  }

  /** Gives all filters the state of the shared row, and then sets those that differ from it. */
  private updateProgram(): void {
    const { table, states, activity } = this;
    const shared = states[table.sharedRow ?? FIRST_ROW]!;
    activity.setAll(shared.isActive);
    for (const { row, isActive } of states)
      if (isActive !== shared.isActive) activity.set(table.filterOf(row), isActive);
    this.isProgramStale = false;
  }

  private forgetBudgets(): void {
    const { pass } = this;
    pass[NEAREST_RECORDS] = Infinity;
    pass[NEAREST_BYTES] = Infinity;
    pass[FARTHEST_RECORDS] = -Infinity;
    pass[FARTHEST_BYTES] = -Infinity;
  }

  private trackBudgets({ lastRecords, lastBytes }: RowState): void {
    const { pass } = this;
    pass[NEAREST_RECORDS] = Math.min(pass[NEAREST_RECORDS]!, lastRecords);
    pass[NEAREST_BYTES] = Math.min(pass[NEAREST_BYTES]!, lastBytes);
    pass[FARTHEST_RECORDS] = Math.max(pass[FARTHEST_RECORDS]!, lastRecords);
    pass[FARTHEST_BYTES] = Math.max(pass[FARTHEST_BYTES]!, lastBytes);
  }

  /** Stops the filters that may not examine one more record of this size, and tracks the budgets of the others. */
  private stopAtBudgets(frame: Frame): void {
    const { pass } = this;
    const bytesAfter = pass[BYTES]! + frame.frameEnd - frame.frameStart;
    const hasNoRecordsLeft = ({ lastRecords }: RowState): boolean => pass[RECORDS]! >= lastRecords;
    // The first record of a response is always examined.
    const mustStop = (state: RowState): boolean =>
      state.isActive && this.hasExamined(state) && (hasNoRecordsLeft(state) || bytesAfter > state.lastBytes);
    for (const state of this.ownStatesWhere(mustStop)) {
      this.stop(state, { stop: 'budget', budget: hasNoRecordsLeft(state) ? 'examined' : 'examined_bytes' });
    }
    this.forgetBudgets();
    for (const state of this.states) if (state.isActive) this.trackBudgets(state);
  }
}
