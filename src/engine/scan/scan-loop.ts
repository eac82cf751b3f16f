/**
 * Moves a scan through its segments for the length of one slice. `record-loop.ts` reads the records of each segment.
 * All filters share this one pass, which begins at the lowest start.
 *
 * - A broker's log is a single segment that arrives in chunks. When a chunk is used up, the slice ends, and `wanted`
 *   tells the main thread which one to fetch next.
 * - If a filter starts at the last record, the pass has two phases. `locate` reads to the end without judging, to find
 *   that record. `scan` then goes back and judges.
 *
 * Stops are checked in this order (docs/contract/scan-protocol.md §1 "Stops"): cancellation and deadline (every N
 * records), the end of the visible records, budgets, then the record itself. Damage ends the scan on the spot; later
 * segments aren't read.
 */
import { type Problem, Refusal } from '../../core/error-codes.js';
import { OFFSET_MAX } from '../../core/limits/limits.js';
import { type CursorMark, startMark } from '../source/cursor-place.js';
import { CURSOR_DAMAGED, CURSOR_SKIPPED, CURSOR_TORN } from '../source/cursor-status.js';
import type { ChunkWanted, LogChunk } from '../source/log-chunk.js';
import type { SegmentSource } from '../source/segment-source.js';
import type { ActiveFilters } from './active-filters.js';
import { type CheckResult, CHECK_CANCELLED, CHECK_DEADLINE, CHECK_GO_ON } from './control.js';
import { type DamageLocation, damageProblem } from './damage-problem.js';
import { openCursor } from './open-segment.js';
import { NONE, RecordLoop } from './record-loop.js';
import { SegmentBlocks } from './columns/segment-blocks.js';
import type { ScanSpec } from './plan/spec.js';
import type { Slice } from './slice-state.js';
import { firstMark, isBelow } from './start.js';
import type { OpenedSegment, ScanCursorState } from './task.js';
import { type OpenTransaction, openTransactionProblem, TransactionOutcomes } from './transaction-outcomes.js';

const SPARSE_SCAN_CANCELLED: Problem = {
  code: 'unavailable',
  detail: 'The scan was cancelled because the service is shutting down. Send it again.',
  retry_after_s: 1,
};

const SPARSE_SCAN_LATE: Problem = {
  code: 'unavailable',
  detail: 'The scan reached its deadline before its first record. Send it again.',
  retry_after_s: 1,
};

/** The `CursorMark.ordinal` for resuming inside a batch whose first records were read already. */
const INSIDE_A_BATCH = 1;

export class ScanLoop {
  /** Set if damage, or a transaction of unknown outcome, was found after some filter had examined a record. */
  damage: Problem | undefined;
  private readonly slice: Slice;
  private readonly activeFilters: ActiveFilters;
  private readonly records: RecordLoop;
  private readonly transactions: TransactionOutcomes;
  private phase: ScanCursorState['phase'];

  /** Each segment as the first slice found it, or null if it isn't needed. */
  private readonly opened: ScanCursorState['opened'];
  /** The index of the current segment. */
  private segment: number;
  /** The bytes of the current segment, or null while no segment is open. */
  private source: SegmentSource | null = null;
  /** Where the next record is read. While a segment is open, the cursor is ahead of this. */
  private mark: CursorMark;

  /** True if the only segment is a broker's log, which arrives in chunks. */
  private readonly isInChunks: boolean;
  /** The chunk being read. Undefined once it is used up and the next one must be fetched. */
  private chunk: LogChunk | undefined;
  /** How many stored bytes the filters' budgets still allow. Infinity until a chunk has been read. */
  private nextChunkBytesMax = Infinity;
  private readonly findOpenSource: Slice['findOpenSource'] = (index) => (index === this.segment ? this.source : null);

  constructor(slice: Slice, activeFilters: ActiveFilters) {
    const state = slice.state.cursor;
    this.slice = slice;
    this.activeFilters = activeFilters;
    slice.findOpenSource = this.findOpenSource;
    this.isInChunks = isInChunks(slice.spec);
    this.chunk = slice.task.chunk;
    this.opened = state.opened;
    this.phase = state.phase;
    this.segment = state.segment;
    this.mark = { ...state.mark };
    // The cursor is shared by all scans of a worker, so it still describes a batch of another scan.
    slice.cursor.origin.leaderEpoch = slice.leaderEpoch;
    slice.cursor.origin.isLogAppendTime = false;
    this.records = new RecordLoop(slice, activeFilters);
    this.transactions = new TransactionOutcomes(slice.spec.segments, (index) =>
      this.opened[index] ? slice.sources.take(index, this.opened[index]) : undefined,
    );
    // No filter is active while the last record is being located.
    if (this.phase === 'scan') activeFilters.gather(this.mark.previousOffset);
  }

  /**
   * Runs until the slice is over or every filter has stopped. Throws a `Refusal` if the store fails, and
   * `source_corrupt` if damage comes before any filter has examined a record.
   */
  run(): void {
    try {
      let goesOn = true;
      while (goesOn && this.isRunning) {
        const hasSegment = this.source !== null || this.openNextSegment();
        goesOn = hasSegment ? this.readSegment() : this.handleNoSegment();
      }
      if (this.source !== null) this.markWhereToResume();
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
      frontier: this.slice.frontier,
      leaderEpoch: this.slice.leaderEpoch,
    };
  }

  /** The chunk to fetch for the next slice, if this slice has used up its chunk. Valid only after `run`. */
  get wanted(): ChunkWanted | undefined {
    if (!this.needsChunk || !this.isRunning) return undefined;
    const from = this.mark.previousOffset + 1;
    // A broker can tell where its log ends, so the search for the last record begins there.
    if (this.phase === 'locate' && from === 0) return { offset: Infinity, isLast: true, bytesMax: Infinity };
    return { ...this.activeFilters.wantedFrom(from), bytesMax: this.nextChunkBytesMax };
  }

  /** True if the slice ended at a record whose schema has to be fetched. */
  get awaitsSchema(): boolean {
    return this.records.awaitsSchema;
  }

  /** True while some filter has not stopped. */
  get isRunning(): boolean {
    return this.activeFilters.isRunning;
  }

  private get needsChunk(): boolean {
    return this.isInChunks && this.chunk === undefined;
  }

  /**
   * Reads records of the open segment until something else comes up (a gap, damage, the end), and handles that too.
   * Returns false when the slice is over.
   */
  private readSegment(): boolean {
    const { cursor } = this.slice;
    const skippedBefore = cursor.skippedBytes;
    const check = this.records.run(this.phase === 'locate');
    if (check !== CHECK_GO_ON) {
      this.stopFiltersOn(check);
      return false;
    }
    if (!this.isRunning) return false;
    if (this.phase === 'scan' && !this.isBeforeLogStart) this.records.reach();
    switch (this.records.cursorStatus) {
      case CURSOR_SKIPPED:
        this.handleGap(cursor.skippedBytes - skippedBefore);
        break;
      case CURSOR_DAMAGED:
        this.handleDamage();
        break;
      case CURSOR_TORN:
        this.leaveSegment();
        this.handleEndOfLog(cursor.tornBytes);
        break;
      default:
        this.leaveSegment();
        if (this.transactions.open !== undefined) this.handleOpenTransaction(this.transactions.open);
    }
    return true;
  }

  /** No segment can be opened: a chunk must be fetched, or the log has ended. Returns false when the slice is over. */
  private handleNoSegment(): boolean {
    const check = this.slice.control.check();
    if (check !== CHECK_GO_ON) {
      this.stopFiltersOn(check);
      return false;
    }
    if (this.needsChunk || this.hasLogStartMoved) return false;
    this.handleEndOfLog(0);
    return true;
  }

  /**
   * Stops all filters if the scan was cancelled or is past its deadline. The end of a slice stops no filter. A sparse
   * scan fails instead where its caller should repeat it as a whole, which saves a page for each of its many filters.
   */
  private stopFiltersOn(check: CheckResult): void {
    const { activeFilters, slice } = this;
    const isSparse = slice.sparse !== undefined;
    if (check === CHECK_CANCELLED) {
      if (isSparse) throw new Refusal(SPARSE_SCAN_CANCELLED);
      activeFilters.stopAll({ stop: 'cancelled' });
    } else if (check === CHECK_DEADLINE) {
      if (isSparse && !activeFilters.someHasExamined) throw new Refusal(SPARSE_SCAN_LATE);
      activeFilters.stopAll({ stop: 'deadline' });
    }
  }

  /** The next slice reads the current record again if some filter has yet to judge it. */
  private markWhereToResume(): void {
    if (this.records.isMidRecord) this.slice.cursor.saveFrame(this.mark);
    else this.slice.cursor.saveNext(this.mark);
  }

  /**
   * True while the cursor is below the log's start, among deleted records. Filters must not advance to such an offset.
   * Otherwise the next slice would tell a filter that starts at `first` that it missed the remaining deleted offsets.
   */
  private get isBeforeLogStart(): boolean {
    return this.slice.cursor.reachedOffset + 1 < this.slice.logStart;
  }

  /**
   * True if the current segment reports a later log start than this slice began with, because retention deleted records
   * while the caller read its segments. The slice then ends, and the next slice counts the missed offsets.
   */
  private get hasLogStartMoved(): boolean {
    const { slice } = this;
    const { logStart } = slice;
    return this.phase === 'scan' && (slice.spec.segments[this.segment]?.logStart ?? 0) > logStart;
  }

  /** Opens the next segment that may contain wanted records. Returns false if there is none. */
  private openNextSegment(): boolean {
    if (this.needsChunk) return false;
    const { slice } = this;
    const { cursor, program } = slice;
    const lowestWanted = this.findLowestWantedOffset();
    this.skipUnwantedSegments(lowestWanted);
    const opened = this.opened[this.segment] ?? null;
    if (opened === null || this.hasLogStartMoved) return false;

    const source = slice.sources.take(this.segment, opened);
    this.source = source;
    this.records.begin(this.segment, source, this.isInChunks);
    const isCommitted = this.transactions.judgeOf(this.segment, source);
    openCursor(cursor, slice.spec, this.segment, source, opened, this.mark, lowestWanted, isCommitted);
    cursor.prefilter = program.prefilterFor();
    this.records.blocks = this.createColumnBlocks(source, opened);
    slice.frontier = Math.max(slice.frontier, cursor.announcedOffset);
    return true;
  }

  private skipUnwantedSegments(lowestWanted: number): void {
    const { segments } = this.slice.spec;
    while (this.segment < segments.length && this.maySkipSegment(lowestWanted)) {
      // If the skipped segment's end is known, advance the offset to it, so that the skip isn't mistaken for a gap.
      const lastOffset = (segments[this.segment]!.endsBefore ?? 0) - 1;
      this.moveToNextSegment(Math.max(this.mark.previousOffset, lastOffset));
    }
  }

  /**
   * True if no filter wants a record of the current segment. Exception: if the previous slice ended right after the
   * segment's last record, the remaining bytes are still read, because they may be damaged or torn by a crash.
   */
  private maySkipSegment(lowestWanted: number): boolean {
    if (!this.opened[this.segment]) return true;
    const { slice, activeFilters } = this;
    const segment = slice.spec.segments[this.segment]!;
    const isAfterLastRecord = this.mark.previousOffset + 1 === segment.endsBefore && activeFilters.someHasExamined;
    return !isAfterLastRecord && isBelow(segment, lowestWanted);
  }

  /** Returns the column blocks of the segment just opened. Null if it can't have columns, and in the `locate` phase. */
  private createColumnBlocks(source: SegmentSource, opened: OpenedSegment): SegmentBlocks | null {
    const { slice } = this;
    const { columns, cursor } = slice;
    if (columns === undefined || this.phase === 'locate') return null;
    const keyed = columns.keyed(slice.spec, this.segment, source, opened);
    return keyed ? new SegmentBlocks(columns, keyed, cursor, this.mark, source.length) : null;
  }

  /** Closes a fully read segment or chunk. The next one continues after its last offset. */
  private leaveSegment(): void {
    const { activeFilters } = this;
    const { cursor } = this.slice;
    const { chunk, mark } = this;
    cursor.saveNext(mark);
    this.closeSegment();
    if (chunk !== undefined) {
      this.nextChunkBytesMax = activeFilters.estimateBytesToRead(cursor.averageFrameBytes);
      if (chunk.nextOffset < chunk.end) {
        this.requestChunkAfter(mark.previousOffset);
        return;
      }
      // That was the last chunk. The log may end in offsets without records, so move the filters past those too.
      mark.previousOffset = Math.max(mark.previousOffset, chunk.end - 1);
      if (this.phase === 'scan') activeFilters.reach(chunk.end - 1, this.records.place);
    }
    this.moveToNextSegment(mark.previousOffset);
  }

  private moveToNextSegment(previousOffset: number): void {
    this.segment += 1;
    this.mark = { ...startMark(), previousOffset };
  }

  /** Brokers send whole batches, so the next chunk may begin with records that were read already. */
  private requestChunkAfter(previousOffset: number): void {
    this.chunk = undefined;
    this.segment = 0;
    this.mark = { position: 0, ordinal: INSIDE_A_BATCH, previousOffset };
  }

  private closeSegment(): void {
    if (this.source === null) return;
    this.source.close();
    this.source = null;
  }

  /** The cursor stepped over bytes without records. `tornBytes` of them were left by a crash, and pages report those. */
  private handleGap(tornBytes: number): void {
    const { activeFilters } = this;
    const { control, cursor } = this.slice;
    control.noteSkip();
    if (this.phase === 'locate' || tornBytes <= 0) return;
    const nextOffset = Math.max(cursor.reachedOffset + 1, cursor.options.firstOffset ?? 0);
    activeFilters.passTorn(tornBytes, nextOffset);
  }

  /** No visible record is left. The log ends in `tornBytes` of an unfinished record. */
  private handleEndOfLog(tornBytes: number): void {
    const { slice, activeFilters } = this;
    slice.frontier = Math.max(slice.frontier, this.mark.previousOffset);
    if (this.phase === 'locate') this.beginScanPhase();
    else activeFilters.stopAll({ stop: 'end_of_visible', torn_bytes: tornBytes });
  }

  /**
   * The outcome of the next batch is unknown. If the log is still being written, its visible records end here, as at the
   * last stable offset. Otherwise the scan fails, because it would hide the remaining records for ever.
   */
  private handleOpenTransaction(open: OpenTransaction): void {
    const { slice, activeFilters } = this;
    const { segments, search } = slice.spec;
    if (this.phase === 'locate' || (!segments.at(-1)!.sealed && search === undefined && !open.seen.isDamaged)) {
      if (this.phase === 'scan') slice.heldBack = open.seen.lastOffset + 1 - open.offset;
      return this.handleEndOfLog(0);
    }
    this.damage = openTransactionProblem(open);
    if (!activeFilters.someHasExamined) throw new Refusal(this.damage);
    activeFilters.breakOff({ stop: 'flushed' });
  }

  /** Ends the `locate` phase. Moves back to the last record, or further back if another filter starts earlier. */
  private beginScanPhase(): void {
    const { activeFilters, slice } = this;
    const { last } = this.records;
    const hasFoundLast = last.offset !== NONE;
    this.phase = 'scan';
    if (this.chunk === undefined) {
      activeFilters.startAtLast(hasFoundLast ? last.offset : 0);
      const allStartAtLast = hasFoundLast && this.findLowestWantedOffset() >= last.offset;
      this.segment = allStartAtLast ? last.segment : 0;
      this.mark = allStartAtLast ? { ...last.mark } : firstMark(slice.spec);
    } else {
      activeFilters.startAtLast(hasFoundLast ? last.offset : Math.max(this.chunk.end - 1, 0));
      this.requestChunkAfter(this.findLowestWantedOffset() - 1);
    }
    activeFilters.gather(this.mark.previousOffset);
  }

  private handleDamage(): void {
    const { activeFilters, slice } = this;
    const { cursor } = slice;
    cursor.saveNext(this.mark);
    // Ignore the damage if all filters that wanted this segment have stopped. A new slice would skip the segment, and
    // the reply must not depend on where slices end.
    if (this.maySkipSegment(this.findLowestWantedOffset())) {
      this.closeSegment();
      return;
    }
    const place: DamageLocation = {
      segment: this.segment,
      position: cursor.damagePosition,
      ...(this.mark.previousOffset < 0 ? {} : { offset_before: this.mark.previousOffset }),
    };
    const problem = damageProblem(slice.spec.segments[this.segment]!, cursor.fault, this.source!, place);
    if (!activeFilters.someHasExamined) throw new Refusal(problem);
    activeFilters.breakOff({ stop: 'corrupt', fault: { reason: problem.code, ...place } });
    this.damage = problem;
  }

  private findLowestWantedOffset(): number {
    return this.activeFilters.lowestWanted(OFFSET_MAX);
  }
}

/** True for a scan of a broker's log, which is its only segment. */
export function isInChunks({ segments }: ScanSpec): boolean {
  return segments.length === 1 && 'broker' in segments[0]!.place;
}
