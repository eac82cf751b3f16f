/**
 * The per-record part of a pass (`scan-loop.ts`): reads the frames of the open segment and hands outcomes to the filters.
 *
 * The cheap steps come first: frame header, offset, budgets. Only then does the program pick the filters that could
 * match, and read as much of the headers and payload as they need. A record that no filter delivers allocates nothing,
 * and costs nothing for filters that can't match it.
 */
import type { FrameTable } from '../../core/kernel.js';
import { NO_REASON, reasonOf, REJECTED, SCHEMA_PENDING, verdictOf } from '../../core/record/verdict.js';
import { Frame } from '../segment/frame.js';
import { type CursorMark, startMark } from '../source/cursor-place.js';
import { CURSOR_FRAME, type CursorStatus } from '../source/cursor-status.js';
import { ROWS_UNLIMITED } from '../source/frame-rows.js';
import { fingerprintOf } from '../source/files/record-stamps.js';
import type { SegmentSource } from '../source/segment-source.js';
import type { BlockJumps } from './columns/block-jumps.js';
import { ANY_FILTER } from './columns/block-pruner.js';
import { type CheckResult, CHECK_GO_ON } from './control.js';
import type { FrameLocation } from './pages/filter-pager.js';
import type { ActiveFilters } from './active-filters.js';
import type { SegmentBlocks } from './columns/segment-blocks.js';
import type { Slice } from './slice-state.js';

/** A slice's reads of a file begin with this size, at which a system call costs about as much as its copy. */
const FILE_READ_BYTES_MIN = 16 * 1024;

/** No segment, or no offset. */
export const NONE = -1;

export class RecordLoop {
  private readonly slice: Slice;
  private readonly activeFilters: ActiveFilters;
  /** The last visible record so far, while it is being located. Its offset is NONE before the first. */
  readonly last: { segment: number; offset: number; readonly mark: CursorMark };
  cursorStatus: CursorStatus = CURSOR_FRAME;
  /** True if the slice ended before all filters had evaluated a record. The next slice reads it again. */
  isMidRecord = false;
  /** True if the slice ended at a record because the record's schema has to be fetched. */
  awaitsSchema = false;
  /** True while no filter is a candidate for the records being read. */
  private isQuiet = false;
  /** Where the current frame is. The object is reused for every record. */
  readonly place: { -readonly [K in keyof FrameLocation]: FrameLocation[K] };
  /** True if the log is identified by stamps: a record's offset, position, fingerprint and time. */
  private readonly isStamped: boolean;
  /** The open segment's columns. Null if it can't have any. */
  blocks: SegmentBlocks | null = null;
  private readonly until: Until | null;
  /** Stands for the last record of a jump that didn't read it. Only its offset is known. */
  private readonly unread = new Frame();
  private segment = 0;
  private isFile = false;

  constructor(slice: Slice, activeFilters: ActiveFilters) {
    const { last } = slice.state.cursor;
    this.slice = slice;
    this.activeFilters = activeFilters;
    this.place = { segment: 0, position: 0, fingerprint: 0, origin: slice.cursor.origin };
    this.isStamped = slice.spec.log?.stamps !== undefined;
    const { until } = slice.spec;
    this.until = until === undefined ? null : new Until(until);
    this.last = { segment: 0, offset: NONE, ...last, mark: { ...(last?.mark ?? startMark()) } };
  }

  /**
   * Call it before the cursor opens a segment. Continuations get no position hint for a chunk fetched from a broker,
   * because the next request fetches different chunks. Nor do they for bytes sent inline by a restricted caller, who
   * could otherwise get any position signed, and then start at that position in a stored file.
   */
  begin(segment: number, source: SegmentSource, isChunk: boolean): void {
    this.segment = segment;
    const { isRestricted = false, segments } = this.slice.spec;
    this.place.segment = isChunk || (isRestricted && 'inline' in segments[segment]!.place) ? NONE : segment;
    this.isFile = source.resident === null;
    this.setReadAhead();
  }

  /** Moves the filters up to the cursor, even across offsets that have no record. */
  reach(): void {
    const { activeFilters } = this;
    const { cursor } = this.slice;
    this.place.position = cursor.framePosition;
    activeFilters.reach(cursor.reachedOffset, this.place);
  }

  /**
   * The hot loop. It ends when a check says so, when the cursor returns anything but a frame (`cursorStatus`), or when
   * the last filter stops.
   */
  run(isLocating: boolean): CheckResult {
    const { activeFilters } = this;
    const { control, cursor } = this.slice;
    const { frame } = cursor;
    for (;;) {
      const blocks = this.blocks !== null && cursor.nextPosition >= this.blocks.idleUntil ? this.blocks : null;
      if (blocks?.follow() === true) this.resetReadSize();
      const check = control.check();
      if (check !== CHECK_GO_ON) return check;
      const maySkip = this.isQuiet || cursor.rows.isNextRuledOut;
      if (blocks?.jumps ? this.jump(blocks, blocks.jumps) : maySkip && this.skipRejected()) {
        if (activeFilters.isRunning) continue;
        return CHECK_GO_ON;
      }
      this.cursorStatus = cursor.next();
      if (this.cursorStatus !== CURSOR_FRAME) return CHECK_GO_ON;
      control.countFrames(frame.frameEnd - frame.frameStart);
      if (isLocating) {
        this.noteLast();
        if (this.isFile && control.isCheckDue) this.setReadAhead();
      } else {
        this.examine(blocks === null ? ANY_FILTER : blocks.noteRecordRead());
        if (!activeFilters.isRunning) return CHECK_GO_ON;
        if (activeFilters.activeCount === 0) this.endBeforeUnwanted();
      }
    }
  }

  /**
   * Ends the slice if all remaining filters start at later offsets, because the next slice won't unpack the records in
   * between. Otherwise, whether a scan reports damage in those records would depend on where its slices end.
   */
  private endBeforeUnwanted(): void {
    const { activeFilters } = this;
    const { cursor, control } = this.slice;
    const { waiting } = activeFilters;
    if (cursor.unpacks && !waiting.waitsForTime && waiting.nextStart > cursor.firstReturnedOffset) control.endSlice();
  }

  /** Offers the current record to every active filter, or just to `only` if the columns rule out all the others. */
  private examine(only: number): void {
    const { activeFilters, slice } = this;
    const { program, cursor, control } = slice;
    const { frame, bytes } = cursor;
    activeFilters.admit(frame);
    if (this.until?.isReached(frame.timestampHigh, frame.timestampLow) === true && activeFilters.activeCount > 0) {
      activeFilters.stopActive({ stop: 'until' });
    }
    const taking = activeFilters.activeCount;
    if (taking > 0) {
      this.noteFrame();
      const { payloadStart, payloadEnd, headersStart, headersEnd, marks } = frame;
      program.begin(bytes, payloadStart, payloadEnd, headersStart, headersEnd, marks, frame);
      const { candidates } = program;
      const count = only === ANY_FILTER ? program.select() : Number(activeFilters.isActive(only));
      if (only === ANY_FILTER && program.ruledOut > 0) slice.counters.skippedByPrefilter += taking;
      else slice.counters.skippedByIndex += taking - count;
      this.isQuiet = count === 0;
      if (count > 1) control.allowForCandidates(count);
      for (let at = 0; at < count; at += 1) {
        const filter = only === ANY_FILTER ? candidates[at]! : only;
        if (control.isEnded) {
          this.leaveUnjudged(filter);
          continue;
        }
        const outcome = program.evaluate(filter);
        const reason = reasonOf(outcome);
        if (reason === SCHEMA_PENDING) {
          this.awaitSchema(filter);
        } else if (verdictOf(outcome) === REJECTED) {
          if (reason !== NO_REASON) activeFilters.leaveOut(filter, outcome, frame.offset);
        } else if (activeFilters.take(filter, outcome, bytes, frame, this.place) === 'pending') {
          this.awaitSchema(filter);
        }
        control.countEvaluationOn(frame.frameEnd - frame.frameStart, program.work);
      }
      const unvalidated = only === ANY_FILTER ? program.unvalidated : 0;
      activeFilters.passed(frame, this.place, 1, frame.frameEnd - frame.frameStart, unvalidated);
    }
    if (this.isFile && control.isCheckDue) this.setReadAhead();
  }

  /** The next slice offers the current record to this filter, and not to those that have judged it. */
  private leaveUnjudged(filter: number): void {
    this.isMidRecord = true;
    this.activeFilters.leaveUnjudged(filter);
  }

  private awaitSchema(filter: number): void {
    this.awaitsSchema = true;
    this.slice.control.endSlice();
    this.leaveUnjudged(filter);
  }

  /**
   * Skips the records that the columns reject, or that come before every filter's start, with the same effect as calling
   * `examine` on each. If the jump ends at a record that may match, it examines that record. Returns false if the next
   * record has to be read.
   */
  private jump(blocks: SegmentBlocks, jumps: BlockJumps): boolean {
    const { activeFilters } = this;
    const { cursor, control } = this.slice;
    const { waiting } = activeFilters;
    const { rows, row } = jumps;
    if (waiting.waitsForTime) return false;
    if (rows.offsets[row]! >= waiting.nextStart) waiting.enterUpTo(rows.offsets[row]!);
    const isExamined = activeFilters.activeCount > 0;
    const end = isExamined
      ? activeFilters.rowsUntilChange(rows, row, jumps.rejectedEnd(this.isStamped))
      : jumps.endBelow(waiting.nextStart);
    if (end <= row) return false;
    const isOnCandidate = isExamined && jumps.landsOnCandidate(end, this.isStamped);
    const read = isOnCandidate ? end : end - 1;
    if (!jumps.jumpTo(read + 1, this.isStamped)) {
      blocks.distrust();
      control.endSlice();
      return true;
    }
    // The bounds of a slice count what was read, which is only one row.
    control.countFrames(rows.frameEnds[read]! - rows.frameStarts[read]!);
    if (!isExamined) return true;
    const bytes = rows.frameEnds[end - 1]! - rows.frameStarts[row]!;
    this.noteFrame();
    if (isOnCandidate) {
      this.unread.offset = rows.offsets[end - 1]!;
      this.place.position = rows.positions[end - 1]!;
    }
    activeFilters.passed(isOnCandidate ? this.unread : cursor.frame, this.place, end - row, bytes);
    blocks.report.recordsSkipped += end - row;
    blocks.report.bytesSkipped += bytes;
    if (isOnCandidate) this.examine(jumps.filterOfLast);
    return true;
  }

  /** On entering a block, restores the read size that jumps had lowered. Pruning is slow, so check the clock soon. */
  private resetReadSize(): void {
    this.slice.cursor.rows.most = ROWS_UNLIMITED;
    this.setReadAhead();
    this.slice.control.checkSoon();
  }

  /**
   * Skips records of the current batch that every filter rejects on headers alone, with the same effect as calling
   * `examine` on each. Returns false if it skipped none. It is tried after a record without candidates, because similar
   * records tend to come together, and at a record that is ruled out.
   */
  private skipRejected(): boolean {
    const { activeFilters, slice } = this;
    const { program, cursor, control } = slice;
    const { table, next: from } = cursor.rows;
    const ahead = cursor.rowsAhead;
    if (table === null || ahead === 0) return false;
    const most = activeFilters.rowsUntilChange(table, from, control.findNextCheckRow(table, from, from + ahead));
    const end = this.until === null ? most : this.until.firstRow(table, from, most);
    const count = end > from ? program.skipRejected(table, cursor.bytes, from, end) : 0;
    // If skipping stopped early, the next record needs a full evaluation. So do most that the prefilter lets through.
    this.isQuiet = count > 0 && from + count === end && program.ruledOut === 0;
    if (count === 0) return false;
    const bytes = cursor.rows.bytesOf(from, from + count);
    cursor.takeRows(count);
    control.countFrames(bytes, count);
    const evaluated = program.evaluatedInSkipping;
    const skipped = activeFilters.activeCount * count - evaluated;
    if (program.ruledOut > 0) slice.counters.skippedByPrefilter += skipped;
    else slice.counters.skippedByIndex += skipped;
    this.noteFrame();
    activeFilters.passed(cursor.frame, this.place, count, bytes, program.unvalidated);
    if (evaluated > 0) control.countEvaluations(evaluated);
    if ((this.isFile || program.ruledOut > 0) && control.isCheckDue) this.setReadAhead();
    return true;
  }

  /** Points `place` at the current frame. */
  private noteFrame(): void {
    const { cursor } = this.slice;
    this.place.position = cursor.framePosition;
    if (this.isStamped) this.place.fingerprint = fingerprintOf(cursor.bytes, cursor.frame);
  }

  private noteLast(): void {
    const { cursor } = this.slice;
    this.last.segment = this.segment;
    this.last.offset = cursor.frame.offset;
    cursor.saveFrame(this.last.mark);
  }

  /**
   * Limits read-ahead to what the slice's bounds and the filters' budgets can use.
   * Only reads from a file and the prefilter heed it.
   */
  private setReadAhead(): void {
    const { activeFilters } = this;
    const { cursor, control } = this.slice;
    const worth = activeFilters.estimateBytesToRead(cursor.averageFrameBytes);
    // The time bound may end the slice at any record. The next slice then rereads the bytes that were read ahead.
    const likely = this.isFile ? Math.max(FILE_READ_BYTES_MIN, control.bytes >>> 1) : Infinity;
    cursor.readAheadBytes = Math.max(0, Math.min(control.bytesLeft, worth, likely));
  }
}

/**
 * The time at which a scan ends (docs/contract/scan-protocol.md §1 "Stops"), in two 32-bit halves as in a `Frame`.
 */
class Until {
  private readonly high: number;
  private readonly low: number;

  /** `micros` is decimal text. */
  constructor(micros: string) {
    this.high = Number(BigInt(micros) >> 32n);
    this.low = Number(BigInt.asUintN(32, BigInt(micros)));
  }

  isReached(high: number, low: number): boolean {
    return high > this.high || (high === this.high && low >= this.low);
  }

  /** Returns the first row in `from`…`end` that reaches the time, or `end`. Times need not ascend. */
  firstRow({ timestampHigh, timestampLow }: FrameTable, from: number, end: number): number {
    let row = from;
    while (row < end && !this.isReached(timestampHigh[row]!, timestampLow[row]!)) row += 1;
    return row;
  }
}
