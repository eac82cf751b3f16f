/**
 * The pass: reads frames and hands outcomes to the filters, for the length of one slice (docs/architecture.md).
 *
 * All filters share one pass, which begins at the lowest start. The cheap steps come first: frame header, offset,
 * budgets. Only then does the program pick the filters that could match, and read as much of the headers and payload as
 * they need. A record that no filter delivers allocates nothing, and costs nothing for filters that can't match it.
 *
 * Stops are checked in this order (docs/contract/scan-protocol.md §1 "Stops"): cancellation and deadline (every N
 * records), the end of the visible records, budgets, then the record itself. Damage ends the scan on the spot; later
 * segments aren't read.
 */
import { type Problem, Refusal } from '../core/error-codes.js';
import { OFFSET_MAX } from '../core/limits.js';
import { REJECTED, verdictOf } from '../core/verdict.js';
import type { Program } from '../filter/engine/program.js';
import { type CursorMark, startMark } from '../source/cursor-place.js';
import {
  CURSOR_DAMAGED,
  CURSOR_FRAME,
  CURSOR_SKIPPED,
  CURSOR_TORN,
  type CursorStatus,
  type FrameCursor,
} from '../source/frame-cursor.js';
import type { LogPiece, PieceWanted } from '../source/log-piece.js';
import { fingerprintOf } from '../source/record-stamps.js';
import type { SegmentSource } from '../source/segment-source.js';
import { type CheckResult, CHECK_CANCELLED, CHECK_DEADLINE, CHECK_GO_ON, type SliceControl } from './control.js';
import { damageProblem } from './damage.js';
import type { SliceContext } from './filter-pager.js';
import { openCursor } from './open-segment.js';
import type { Roster } from './roster.js';
import { firstMark, isBelow } from './start.js';
import type { ScanCursorState, ScanSpec } from './task.js';

export interface PassDeps {
  readonly program: Program;
  readonly roster: Roster;
  readonly context: SliceContext;
  readonly control: SliceControl;
  readonly cursor: FrameCursor;
  /** Opens the segment at an index of the request; the pass closes it. */
  openSegment(index: number): SegmentSource;
  /** The current piece of the log, if the scan reads from a broker. */
  readonly piece: LogPiece | undefined;
}

export class ScanPass {
  /** Set if damage was found after some filter had examined a record. */
  damage: Problem | undefined;
  private readonly deps: PassDeps;
  private readonly opened: ScanCursorState['opened'];
  private phase: ScanCursorState['phase'];
  private segment: number;
  /** Where the next frame is read; kept up to date only between segments and at the end of the slice. */
  private mark: CursorMark;
  /** The last visible record so far, while it is being located. */
  private lastSegment: number;
  private lastOffset: number;
  private readonly lastMark: CursorMark;
  private source: SegmentSource | null = null;
  /** Bytes left by a crash that were skipped in the segments closed so far. */
  private skippedBytes: number;
  private cursorStatus: CursorStatus = CURSOR_FRAME;
  /** True if the slice ended before all filters had evaluated a record. The next slice reads it again. */
  private isMidRecord = false;
  /** True while no filter is a candidate for the records being read. */
  private isQuiet = false;
  /** True if the only segment is a broker's log, which arrives in pieces. */
  private readonly isInPieces: boolean;
  /** The piece being read. Undefined once it is used up and the next one must be fetched. */
  private piece: LogPiece | undefined;
  /** Stored bytes that the filters may still examine, as far as that is known. */
  private worthFetching = Infinity;
  /** Place of the current frame, reused for every record. */
  private readonly place = { segment: 0, position: 0, fingerprint: 0 };
  /** True if the log is identified by the stamps of its records. */
  private readonly isStamped: boolean;

  constructor(deps: PassDeps, state: ScanCursorState) {
    this.deps = deps;
    this.isInPieces = isInPieces(deps.context.spec);
    this.isStamped = deps.context.spec.log?.stamps !== undefined;
    this.piece = deps.piece;
    this.opened = state.opened;
    this.phase = state.phase;
    this.skippedBytes = state.skippedBytes;
    this.segment = state.segment;
    this.mark = { ...state.mark };
    this.lastSegment = state.last?.segment ?? 0;
    this.lastOffset = state.last?.offset ?? NONE;
    this.lastMark = { ...(state.last?.mark ?? startMark()) };
    // No filter is active while the last record is being located.
    if (this.phase === 'scan') deps.roster.gather(this.mark.previousOffset);
  }

  /**
   * Runs until the slice is over or every filter has stopped. Throws a `Refusal` if the store fails, and
   * `source_corrupt` if damage comes before any filter has examined a record.
   */
  run(): void {
    try {
      while (this.isRunning && this.step());
      if (this.source === null) return;
      if (this.isMidRecord) this.deps.cursor.saveFrame(this.mark);
      else this.deps.cursor.saveNext(this.mark);
    } finally {
      this.closeSegment();
    }
  }

  /** Returns where the next slice resumes. Call it after `run`. */
  save(): ScanCursorState {
    const { phase, segment, mark, opened, skippedBytes } = this;
    const last = { segment: this.lastSegment, offset: this.lastOffset, mark: this.lastMark };
    return {
      phase,
      segment,
      mark,
      opened,
      skippedBytes,
      last: this.lastOffset === NONE ? null : last,
      frontier: this.deps.context.frontier,
    };
  }

  /** The piece to fetch for the next slice, if this one used up its piece of a broker's log. Read it after `run`. */
  get wanted(): PieceWanted | undefined {
    if (!this.isInPieces || this.piece !== undefined || !this.isRunning) return undefined;
    const from = this.mark.previousOffset + 1;
    if (this.phase === 'locate' && from === 0) return { offset: Infinity, isLast: true, bytesMax: Infinity };
    return { ...this.deps.roster.wantedFrom(from), bytesMax: this.worthFetching };
  }

  /** True while some filter has not stopped. */
  get isRunning(): boolean {
    return this.deps.roster.isRunning;
  }

  /**
   * Reads frames until something else comes up (a gap, damage, the end), and handles that too. Returns false when the
   * slice is over.
   */
  private step(): boolean {
    const { control, cursor } = this.deps;
    if (this.source === null && !this.openNext()) {
      const check = control.check();
      if (check !== CHECK_GO_ON) return this.halt(check);
      if (this.isInPieces && this.piece === undefined) return false;
      this.reachEnd(0);
      return true;
    }
    const check = this.passFrames();
    if (check !== CHECK_GO_ON) return this.halt(check);
    if (!this.isRunning) return false;
    if (this.phase === 'scan') this.reach();
    switch (this.cursorStatus) {
      case CURSOR_SKIPPED:
        control.skipped();
        break;
      case CURSOR_DAMAGED:
        this.meetDamage();
        break;
      case CURSOR_TORN:
        this.leaveSegment();
        this.reachEnd(cursor.tornBytes);
        break;
      default:
        this.leaveSegment();
    }
    return true;
  }

  /** The segment for continuation hints. Pieces get none, because the next request fetches different ones. */
  private get hintedSegment(): number {
    return this.isInPieces ? NONE : this.segment;
  }

  /** Moves the filters up to the cursor, even across offsets that have no record. */
  private reach(): void {
    const { cursor, roster } = this.deps;
    this.place.segment = this.hintedSegment;
    this.place.position = cursor.framePosition;
    roster.reach(cursor.reachedOffset, this.place);
  }

  /**
   * The hot loop. It ends when a check says so, when the cursor returns anything but a frame (`cursorStatus`), or when
   * the last filter stops. It is a separate function so that the per-segment code isn't compiled into it.
   */
  private passFrames(): CheckResult {
    const { control, cursor } = this.deps;
    const { frame } = cursor;
    const isLocating = this.phase === 'locate';
    for (;;) {
      const check = control.check();
      if (check !== CHECK_GO_ON) return check;
      if (this.isQuiet && this.skipRejected()) continue;
      this.cursorStatus = cursor.next();
      if (this.cursorStatus !== CURSOR_FRAME) return CHECK_GO_ON;
      control.passed(frame.frameEnd - frame.frameStart);
      if (isLocating) {
        this.noteLast();
      } else {
        this.examine();
        if (!this.isRunning) return CHECK_GO_ON;
      }
    }
  }

  /** Ends the slice, and stops all filters on cancellation or at the deadline. Always returns false. */
  private halt(check: CheckResult): boolean {
    if (check === CHECK_CANCELLED) this.deps.roster.stopAll({ stop: 'cancelled' });
    else if (check === CHECK_DEADLINE) this.deps.roster.stopAll({ stop: 'deadline' });
    return false;
  }

  /** Offers the current record to every active filter. If there is none, the program doesn't read it. */
  private examine(): void {
    const { roster, program, cursor, control, context } = this.deps;
    const { frame, bytes } = cursor;
    roster.admit(frame);
    const taking = roster.activeCount;
    if (taking > 0) {
      this.noteFrame();
      const { payloadStart, payloadEnd, headersStart, headersEnd, marks } = frame;
      program.begin(bytes, payloadStart, payloadEnd, headersStart, headersEnd, marks);
      const { candidates } = program;
      const count = program.select();
      context.counters.skippedByIndex += taking - count;
      this.isQuiet = count === 0;
      for (let at = 0; at < count; at += 1) {
        if (control.isEnded) {
          this.isMidRecord = true;
          roster.leaveUnjudged(candidates[at]!);
          continue;
        }
        const filter = candidates[at]!;
        const outcome = program.evaluate(filter);
        if (verdictOf(outcome) !== REJECTED) roster.take(filter, outcome, bytes, frame, this.place);
        control.evaluated();
      }
      roster.passed(frame, this.place, 1, frame.frameEnd - frame.frameStart);
    }
    if (control.isCheckDue) this.setReadAhead();
  }

  /**
   * Skips records of the current batch that every filter rejects on headers alone, with the same effect as calling
   * `examine` on each. Returns false if it skipped none. It is tried after a record without candidates, because similar
   * records tend to come together.
   */
  private skipRejected(): boolean {
    const { roster, program, cursor, control, context } = this.deps;
    const { table } = cursor;
    const ahead = cursor.rowsAhead;
    if (table === null || ahead === 0) return false;
    const from = cursor.nextRow;
    const end = roster.rowsUntilChange(table, from, control.rowsUntilCheck(table, from, from + ahead));
    const count = end > from ? program.skipRejected(table, cursor.bytes, from, end) : 0;
    // If skipping stopped early, the next record needs a full evaluation.
    this.isQuiet = count > 0 && from + count === end;
    if (count === 0) return false;
    const bytes = table.frameEnds[from + count - 1]! - table.frameStarts[from]!;
    cursor.takeRows(count);
    control.passed(bytes, count);
    const evaluated = program.evaluatedInSkipping;
    context.counters.skippedByIndex += roster.activeCount * count - evaluated;
    this.noteFrame();
    roster.passed(cursor.frame, this.place, count, bytes);
    if (evaluated > 0) control.evaluated(evaluated);
    if (control.isCheckDue) this.setReadAhead();
    return true;
  }

  /** Points `place` at the current frame. */
  private noteFrame(): void {
    const { cursor } = this.deps;
    this.place.segment = this.hintedSegment;
    this.place.position = cursor.framePosition;
    if (this.isStamped) this.place.fingerprint = fingerprintOf(cursor.bytes, cursor.frame);
  }

  private noteLast(): void {
    const { cursor } = this.deps;
    this.lastSegment = this.segment;
    this.lastOffset = cursor.frame.offset;
    cursor.saveFrame(this.lastMark);
  }

  /** Opens the next segment that may contain wanted records. Returns false if there is none. */
  private openNext(): boolean {
    const { cursor, context } = this.deps;
    const { segments } = context.spec;
    if (this.isInPieces && this.piece === undefined) return false;
    const lowest = this.lowestWanted();
    let opened = this.opened[this.segment] ?? null;
    while (this.segment < segments.length && (opened === null || isBelow(segments[this.segment]!, lowest))) {
      // Move the offset past a skipped segment of a listing, so that skipping it isn't mistaken for a gap.
      const passed = (segments[this.segment]!.endsBefore ?? 0) - 1;
      this.segment += 1;
      this.mark = { ...startMark(), previousOffset: Math.max(this.mark.previousOffset, passed) };
      opened = this.opened[this.segment] ?? null;
    }
    if (opened === null) return false;
    this.source = this.deps.openSegment(this.segment);
    this.setReadAhead();
    openCursor(cursor, context.spec, this.segment, this.source, opened, this.mark, lowest);
    context.frontier = Math.max(context.frontier, cursor.announcedOffset);
    return true;
  }

  /** Closes a fully read segment. The next one continues after its last offset. */
  private leaveSegment(): void {
    this.deps.cursor.saveNext(this.mark);
    this.closeSegment();
    const { piece } = this;
    if (piece !== undefined && !this.isLastPiece(piece)) {
      this.awaitPiece(this.mark.previousOffset);
      return;
    }
    this.segment += 1;
    this.mark = { ...startMark(), previousOffset: this.mark.previousOffset };
  }

  /** Returns true if this is the last piece of a broker's log, and then moves the filters to the log's end. */
  private isLastPiece({ nextOffset, end }: LogPiece): boolean {
    const { cursor, roster } = this.deps;
    this.worthFetching = roster.worthReading(cursor.averageFrameBytes);
    if (nextOffset < end) return false;
    this.mark.previousOffset = Math.max(this.mark.previousOffset, end - 1);
    if (this.phase === 'scan') roster.reach(end - 1, this.place);
    return true;
  }

  /** The next piece may begin in the middle of a batch whose first records were read already. */
  private awaitPiece(previousOffset: number): void {
    this.piece = undefined;
    this.segment = 0;
    this.mark = { position: 0, ordinal: 1, previousOffset };
  }

  private closeSegment(): void {
    if (this.source === null) return;
    this.skippedBytes += this.deps.cursor.skippedBytes;
    this.source.close();
    this.source = null;
  }

  /** Handles the end of the visible records. */
  private reachEnd(unfinishedBytes: number): void {
    const { context } = this.deps;
    const tornBytes = unfinishedBytes + this.skippedBytes;
    context.frontier = Math.max(context.frontier, this.mark.previousOffset);
    if (this.phase === 'locate') this.goToLast();
    else this.deps.roster.stopAll({ stop: 'end_of_visible', ...(tornBytes === 0 ? {} : { torn_bytes: tornBytes }) });
  }

  /** Starts the real scan once the last visible record is known: there, or earlier if another filter starts earlier. */
  private goToLast(): void {
    this.phase = 'scan';
    this.skippedBytes = 0;
    if (this.piece !== undefined) {
      const { end } = this.piece;
      this.deps.roster.startAtLast(Math.max(this.lastOffset === NONE ? end - 1 : this.lastOffset, 0));
      this.awaitPiece(this.lowestWanted() - 1);
      this.deps.roster.gather(this.mark.previousOffset);
      return;
    }
    this.deps.roster.startAtLast(Math.max(this.lastOffset, 0));
    const isBeyondOthers = this.lastOffset !== NONE && this.lowestWanted() >= this.lastOffset;
    this.segment = isBeyondOthers ? this.lastSegment : 0;
    this.mark = isBeyondOthers ? { ...this.lastMark } : firstMark(this.deps.context.spec);
    this.deps.roster.gather(this.mark.previousOffset);
  }

  private meetDamage(): void {
    const { cursor, roster, context } = this.deps;
    cursor.saveNext(this.mark);
    const place = {
      segment: this.segment,
      position: cursor.damagePosition,
      ...(this.mark.previousOffset < 0 ? {} : { offset_before: this.mark.previousOffset }),
    };
    const problem = damageProblem(context.spec.segments[this.segment]!, cursor.fault, this.source!, place);
    if (!roster.someHasExamined) throw new Refusal(problem);
    roster.stopAtDamage({ stop: 'corrupt', fault: { reason: problem.code, ...place } });
    this.damage = problem;
  }

  private lowestWanted(): number {
    return this.deps.roster.lowestWanted(OFFSET_MAX);
  }

  /**
   * Limits read-ahead to what the slice's bounds and the filters' budgets can use (docs/contract/scan-protocol.md §4).
   */
  private setReadAhead(): void {
    const { cursor, control, roster } = this.deps;
    if (this.source?.resident !== null) return;
    const worth = roster.worthReading(cursor.averageFrameBytes);
    cursor.readAheadBytes = Math.max(0, Math.min(control.bytesLeft, worth));
  }
}

const NONE = -1;

/** True for a scan of a broker's log, which is its only segment. */
export function isInPieces({ segments }: ScanSpec): boolean {
  return segments.length === 1 && 'broker' in segments[0]!.place;
}
