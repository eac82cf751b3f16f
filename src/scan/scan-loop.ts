/**
 * The pass: reads frames and hands outcomes to the filters, for the length of one slice
 * (docs/internals/architecture.md).
 *
 * All filters share one pass, which begins at the lowest start. This file moves from segment to segment, and
 * `record-loop.ts` reads the records of each.
 *
 * Stops are checked in this order (docs/contract/scan-protocol.md §1 "Stops"): cancellation and deadline (every N
 * records), the end of the visible records, budgets, then the record itself. Damage ends the scan on the spot; later
 * segments aren't read.
 */
import { type ErrorCode, type Problem, Refusal } from '../core/error-codes.js';
import { OFFSET_MAX } from '../core/limits/limits.js';
import { recogniseFormat } from '../segment/formats.js';
import { describeFrameFault } from '../segment/frame-fault.js';
import type { FrameFault } from '../segment/frame.js';
import { describeUnknown } from '../segment/unknown-file.js';
import { type CursorMark, startMark } from '../source/cursor-place.js';
import { CURSOR_DAMAGED, CURSOR_SKIPPED, CURSOR_TORN } from '../source/cursor-status.js';
import type { ChunkWanted, LogChunk } from '../source/remote/log-chunk.js';
import { headOf } from '../source/segment-head.js';
import type { SegmentSource } from '../source/segment-source.js';
import { type CheckResult, CHECK_CANCELLED, CHECK_DEADLINE, CHECK_GO_ON } from './control.js';
import { openCursor } from './open-segment.js';
import { NONE, RecordLoop, type RecordLoopDeps } from './record-loop.js';
import { SegmentBlocks, type SliceColumns } from './columns/segment-blocks.js';
import type { ScanSpec, SegmentSpec } from './plan/spec.js';
import { firstMark, isBelow } from './start.js';
import type { ScanCursorState } from './task.js';

export interface PassDeps extends RecordLoopDeps {
  /** Opens the segment at an index of the request; the pass closes it. */
  openSegment(index: number): SegmentSource;
  /** The current chunk of the log, if the scan reads from a broker. */
  readonly chunk: LogChunk | undefined;
  readonly columns: SliceColumns | undefined;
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
  private readonly records: RecordLoop;
  private source: SegmentSource | null = null;
  /** True if the only segment is a broker's log, which arrives in chunks. */
  private readonly isInChunks: boolean;
  /** The chunk being read. Undefined once it is used up and the next one must be fetched. */
  private chunk: LogChunk | undefined;
  /** Stored bytes that the filters may still examine, as far as that is known. */
  private worthFetching = Infinity;

  constructor(deps: PassDeps, state: ScanCursorState) {
    this.deps = deps;
    this.isInChunks = isInChunks(deps.context.spec);
    this.chunk = deps.chunk;
    this.opened = state.opened;
    this.phase = state.phase;
    this.segment = state.segment;
    this.mark = { ...state.mark };
    this.records = new RecordLoop(deps, state.last);
    // No filter is active while the last record is being located.
    if (this.phase === 'scan') deps.activeFilters.gather(this.mark.previousOffset);
  }

  /**
   * Runs until the slice is over or every filter has stopped. Throws a `Refusal` if the store fails, and
   * `source_corrupt` if damage comes before any filter has examined a record.
   */
  run(): void {
    try {
      while (this.isRunning && this.step());
      if (this.source === null) return;
      if (this.records.isMidRecord) this.deps.cursor.saveFrame(this.mark);
      else this.deps.cursor.saveNext(this.mark);
    } finally {
      this.closeSegment();
    }
  }

  /** Returns where the next slice resumes. Call it after `run`. */
  save(): ScanCursorState {
    const { phase, segment, mark, opened } = this;
    const { last } = this.records;
    return {
      phase,
      segment,
      mark,
      opened,
      last: last.offset === NONE ? null : last,
      frontier: this.deps.context.frontier,
    };
  }

  /** The chunk to fetch for the next slice, if this one used up its chunk of a broker's log. Read it after `run`. */
  get wanted(): ChunkWanted | undefined {
    if (!this.isInChunks || this.chunk !== undefined || !this.isRunning) return undefined;
    const from = this.mark.previousOffset + 1;
    if (this.phase === 'locate' && from === 0) return { offset: Infinity, isLast: true, bytesMax: Infinity };
    return { ...this.deps.activeFilters.wantedFrom(from), bytesMax: this.worthFetching };
  }

  /** True if the slice ended at a record whose schema has to be fetched. */
  get awaitsSchema(): boolean {
    return this.records.awaitsSchema;
  }

  /** True while some filter has not stopped. */
  get isRunning(): boolean {
    return this.deps.activeFilters.isRunning;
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
      if (this.isInChunks && this.chunk === undefined) return false;
      this.reachEnd(0);
      return true;
    }
    const { skippedBytes } = cursor;
    const check = this.records.run(this.phase === 'locate');
    if (check !== CHECK_GO_ON) return this.halt(check);
    if (!this.isRunning) return false;
    if (this.phase === 'scan' && !this.isAmongDeleted) this.records.reach();
    switch (this.records.cursorStatus) {
      case CURSOR_SKIPPED:
        control.skipped();
        if (this.phase === 'scan' && cursor.skippedBytes > skippedBytes) {
          const offset = Math.max(cursor.reachedOffset + 1, cursor.options.firstOffset ?? 0);
          this.deps.activeFilters.passTorn(cursor.skippedBytes - skippedBytes, offset);
        }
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

  /**
   * True while the cursor is before the log's start. A filter that starts at `first` must not follow it there, or the
   * next slice would report the remaining deleted offsets as missed.
   */
  private get isAmongDeleted(): boolean {
    const { cursor, context } = this.deps;
    return cursor.reachedOffset + 1 < (this.chunk?.logStart ?? context.spec.log?.start ?? 0);
  }

  /** Ends the slice, and stops all filters on cancellation or at the deadline. Always returns false. */
  private halt(check: CheckResult): boolean {
    if (check === CHECK_CANCELLED) this.deps.activeFilters.stopAll({ stop: 'cancelled' });
    else if (check === CHECK_DEADLINE) this.deps.activeFilters.stopAll({ stop: 'deadline' });
    return false;
  }

  /** Opens the next segment that may contain wanted records. Returns false if there is none. */
  private openNext(): boolean {
    const { cursor, context, columns } = this.deps;
    const { segments } = context.spec;
    if (this.isInChunks && this.chunk === undefined) return false;
    const lowest = this.lowestWanted();
    let opened = this.opened[this.segment] ?? null;
    while (this.segment < segments.length && (opened === null || this.maySkipSegment(lowest))) {
      // Move the offset past a skipped segment of a listing, so that skipping it isn't mistaken for a gap.
      const passed = (segments[this.segment]!.endsBefore ?? 0) - 1;
      this.segment += 1;
      this.mark = { ...startMark(), previousOffset: Math.max(this.mark.previousOffset, passed) };
      opened = this.opened[this.segment] ?? null;
    }
    if (opened === null) return false;
    this.source = this.deps.openSegment(this.segment);
    this.records.begin(this.segment, this.source, this.isInChunks);
    openCursor(cursor, context.spec, this.segment, this.source, opened, this.mark, lowest);
    cursor.prefilter = this.deps.program.prefilterFor();
    const keyed = this.phase === 'scan' ? columns?.keyed(context.spec, this.segment, this.source, opened) : undefined;
    this.records.blocks = keyed ? new SegmentBlocks(columns!, keyed, cursor, this.mark, this.source.length) : null;
    context.frontier = Math.max(context.frontier, cursor.announcedOffset);
    return true;
  }

  /**
   * True if no filter wants a record of the current segment. But if the slice before ended right after its last record,
   * the rest is still read, because damage or the remains of a crash may follow.
   */
  private maySkipSegment(lowest: number): boolean {
    const { context, activeFilters } = this.deps;
    const segment = context.spec.segments[this.segment]!;
    const isAtTail = this.mark.previousOffset + 1 === segment.endsBefore && activeFilters.someHasExamined;
    return !isAtTail && isBelow(segment, lowest);
  }

  /** Closes a fully read segment. The next one continues after its last offset. */
  private leaveSegment(): void {
    this.deps.cursor.saveNext(this.mark);
    this.closeSegment();
    const { chunk } = this;
    if (chunk !== undefined && !this.isLastChunk(chunk)) {
      this.awaitChunk(this.mark.previousOffset);
      return;
    }
    this.segment += 1;
    this.mark = { ...startMark(), previousOffset: this.mark.previousOffset };
  }

  /** Returns true if this is the last chunk of a broker's log, and then moves the filters to the log's end. */
  private isLastChunk({ nextOffset, end }: LogChunk): boolean {
    const { cursor, activeFilters } = this.deps;
    this.worthFetching = activeFilters.worthReading(cursor.averageFrameBytes);
    if (nextOffset < end) return false;
    this.mark.previousOffset = Math.max(this.mark.previousOffset, end - 1);
    if (this.phase === 'scan') activeFilters.reach(end - 1, this.records.place);
    return true;
  }

  /** The next chunk may begin in the middle of a batch whose first records were read already. */
  private awaitChunk(previousOffset: number): void {
    this.chunk = undefined;
    this.segment = 0;
    this.mark = { position: 0, ordinal: 1, previousOffset };
  }

  private closeSegment(): void {
    if (this.source === null) return;
    this.source.close();
    this.source = null;
  }

  /** Handles the end of the visible records. */
  private reachEnd(unfinishedBytes: number): void {
    const { context } = this.deps;
    context.frontier = Math.max(context.frontier, this.mark.previousOffset);
    if (this.phase === 'locate') this.goToLast();
    else this.deps.activeFilters.stopAll({ stop: 'end_of_visible', torn_bytes: unfinishedBytes });
  }

  /** Starts the real scan once the last visible record is known: there, or earlier if another filter starts earlier. */
  private goToLast(): void {
    const { last } = this.records;
    this.phase = 'scan';
    if (this.chunk !== undefined) {
      const { end } = this.chunk;
      this.deps.activeFilters.startAtLast(Math.max(last.offset === NONE ? end - 1 : last.offset, 0));
      this.awaitChunk(this.lowestWanted() - 1);
      this.deps.activeFilters.gather(this.mark.previousOffset);
      return;
    }
    this.deps.activeFilters.startAtLast(Math.max(last.offset, 0));
    const isBeyondOthers = last.offset !== NONE && this.lowestWanted() >= last.offset;
    this.segment = isBeyondOthers ? last.segment : 0;
    this.mark = isBeyondOthers ? { ...last.mark } : firstMark(this.deps.context.spec);
    this.deps.activeFilters.gather(this.mark.previousOffset);
  }

  private meetDamage(): void {
    const { cursor, activeFilters, context } = this.deps;
    cursor.saveNext(this.mark);
    const place = {
      segment: this.segment,
      position: cursor.damagePosition,
      ...(this.mark.previousOffset < 0 ? {} : { offset_before: this.mark.previousOffset }),
    };
    const problem = damageProblem(context.spec.segments[this.segment]!, cursor.fault, this.source!, place);
    if (!activeFilters.someHasExamined) throw new Refusal(problem);
    activeFilters.breakOff({ stop: 'corrupt', fault: { reason: problem.code, ...place } });
    this.damage = problem;
  }

  private lowestWanted(): number {
    return this.deps.activeFilters.lowestWanted(OFFSET_MAX);
  }
}

/** True for a scan of a broker's log, which is its only segment. */
export function isInChunks({ segments }: ScanSpec): boolean {
  return segments.length === 1 && 'broker' in segments[0]!.place;
}

/** Faults that aren't damage. The bytes may be valid, but this service can't read them. */
const CODES: Partial<Record<FrameFault, ErrorCode>> = {
  unpacked_size: 'too_large',
  version: 'unsupported',
  codec: 'unsupported',
};

/** The location of the damage, as problems and pages report it. */
interface DamagePlace {
  readonly segment: number;
  readonly position: number;
  readonly offset_before?: number;
}

/** Builds the problem for a segment that has `fault` at `place`. `source` is the open segment. */
function damageProblem(
  { place: stored }: SegmentSpec,
  fault: FrameFault,
  source: SegmentSource,
  place: DamagePlace,
): Problem {
  const code = CODES[fault] ?? 'source_corrupt';
  if ('broker' in stored) {
    // A byte position within a fetched chunk would mean nothing to the user.
    const where = place.offset_before === undefined ? 'at its start' : `after offset ${place.offset_before}`;
    const detail = `The log from broker ${stored.broker} cannot be read ${where}: ${describeFrameFault(fault)}`;
    return { code, detail, field: '/broker', ...place };
  }
  const name = 'path' in stored ? `File ${stored.path}` : `Segment ${place.segment}`;
  const after = place.offset_before === undefined ? '' : `, after offset ${place.offset_before}`;
  return {
    code,
    detail: `${name} cannot be read at byte ${place.position}${after}: ${describeFrameFault(fault)}${hint(source, place)}`,
    field: `/segments/${place.segment}`,
    ...place,
  };
}

/** If the very first bytes are wrong, the file may not be a log at all. Says what it looks like instead. */
function hint(source: SegmentSource, { position }: DamagePlace): string {
  if (position > 0) return '';
  const head = headOf(source);
  return recogniseFormat(head) === undefined ? ` It may not be a log: ${describeUnknown(head)}` : '';
}
