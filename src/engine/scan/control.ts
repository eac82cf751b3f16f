/**
 * Decides when a scan must give up its worker or stop. It checks the cancel flag, the deadline and the slice's bounds
 * (docs/contract/scan-protocol.md §1 "Stops").
 *
 * The cancel flag is in shared memory, because a busy loop reads no messages. A check costs more than a cheap record,
 * so it happens before the first record of a slice and then only every N records or M bytes. One record can be
 * expensive if many filters evaluate it, so the time is also checked every K evaluations, even within a record.
 */
import type { Clock } from '../../core/clock.js';
import { QUICK_WORK_MAX, UNPACKED_BYTE_WORK } from '../../core/limits/expression-limits.js';
import type { FrameTable } from '../../core/kernel.js';
import { reportRecordSize } from '../../core/large-record.js';
import { EVALUATIONS_BETWEEN_CHECKS } from '../../core/limits/limits.js';
import { MARK_RULED_OUT } from '../../core/record/record-marks.js';
import { unpackedSoFar } from '../segment/compressed-payload.js';
import { CONTROL_CANCEL, type SliceBounds } from './task.js';

/**
 * Records and bytes between two checks of the clock and the cancel flag. A check costs about 50 ns and a 600-byte
 * record 300–1,500 ns, so checks are under 1 % of the work. 256 KiB of large records take under a millisecond.
 */
const RECORDS_BETWEEN_CHECKS = 32;
const BYTES_BETWEEN_CHECKS = 256 * 1024;

/**
 * While no other task waits for the worker, a slice may last this many times its time bound. Returning to the main
 * thread costs up to a millisecond, and a task that arrives still gets the worker at the next check.
 */
export const SLICES_IN_A_ROW = 4;

/**
 * A slice takes about half of this to load and save one row of the progress table. A channel may have 100,000 rows, and
 * a slice of the usual length would then have no time left for its records.
 */
const WORK_PER_ROW_MS = 0.002;

/** The pass may continue. */
export const CHECK_GO_ON = 0;
/** The slice has used up its bounds, and must give the worker back. */
export const CHECK_SLICE_OVER = 1;
/** The caller disconnected, or the service is shutting down. */
export const CHECK_CANCELLED = 2;
/** The scan's deadline has passed. */
export const CHECK_DEADLINE = 3;

export type CheckResult = 0 | 1 | 2 | 3;

export interface ControlOptions {
  readonly control: SharedArrayBuffer;
  readonly clock: Clock;
  readonly deadlineAtMs: number;
  readonly bounds: SliceBounds;
  /** Defaults to RECORDS_BETWEEN_CHECKS. Tests check more often. */
  readonly recordsBetweenChecks?: number | undefined;
  /**
   * Called when a slice has used up one of its bounds. Returns true if the next slice may follow at once, because no
   * task needs the worker yet and there is nothing to send. `isInTime` is true if the time bound isn't used up.
   * Defaults to never.
   */
  readonly mayGoOn?: ((isInTime: boolean) => boolean) | undefined;
  /**
   * Called at every check once a slice has gone past its records or bytes. Returns true to end the slice there, rather
   * than at the next multiple of those bounds. Defaults to never.
   */
  readonly isCutShort?: (() => boolean) | undefined;
  /**
   * Returns true while the cursor is inside a batch. The slice may then exceed its time bound to finish the batch,
   * which the next slice would have to read and decompress again. Defaults to never.
   */
  readonly isInBatch?: (() => boolean) | undefined;
  /** The slice ends once its `work` has reached this. */
  readonly workMax?: number | undefined;
}

export class SliceControl {
  /** The number of frames read in this slice, including skipped ones, and their bytes. */
  records = 0;
  bytes = 0;
  /** The work spent on expressions and on decompression, in the units of `EXPRESSION_WORK_MAX`. */
  work = 0;
  /** True once the slice must end at the current record. */
  isEnded = false;
  private readonly startedAtMs: number;
  private readonly cells: Int32Array;
  private readonly clock: Clock;
  private readonly deadlineAtMs: number;
  private recordsMax: number;
  private bytesMax: number;
  private readonly bounds: SliceBounds;
  private readonly mayGoOn: (isInTime: boolean) => boolean;
  private readonly isCutShort: () => boolean;
  private readonly isInBatch: () => boolean;
  private readonly workMax: number;
  private unpackedBefore = unpackedSoFar();
  /** The value of `records` at the last record for which an evaluation decompressed something. */
  private unpackedAtRecords = -1;
  private timeMaxMs: number;
  /** The slice doesn't end in the middle of a record before this much of its time has passed. */
  private midRecordMs = 0;
  private readonly recordsBetweenChecks: number;
  private hasMoved = false;
  private isExtended = false;
  private checkAtRecords = 0;
  private checkAtBytes = 0;
  private evaluationsLeft = EVALUATIONS_BETWEEN_CHECKS;

  constructor(options: ControlOptions) {
    const { control, clock, deadlineAtMs, bounds, recordsBetweenChecks, mayGoOn, isInBatch, workMax } = options;
    this.cells = new Int32Array(control);
    this.clock = clock;
    this.deadlineAtMs = deadlineAtMs;
    this.bounds = bounds;
    this.mayGoOn = mayGoOn ?? never;
    this.isCutShort = options.isCutShort ?? never;
    this.isInBatch = isInBatch ?? never;
    this.workMax = workMax ?? Infinity;
    this.recordsMax = bounds.recordsMax;
    this.bytesMax = bounds.bytesMax;
    this.timeMaxMs = bounds.timeMaxMs;
    this.recordsBetweenChecks = recordsBetweenChecks ?? RECORDS_BETWEEN_CHECKS;
    this.startedAtMs = clock.nowMs();
  }

  /** Call it before the pass. Makes the time bound long enough to be worth the set-up of so many rows. */
  allowForRows(rows: number): void {
    const workMs = rows * WORK_PER_ROW_MS;
    if (workMs > this.timeMaxMs) this.timeMaxMs = this.clock.nowMs() - this.startedAtMs + workMs;
  }

  /** Ending in the middle of a record gives each remaining candidate a row, so a record with very many gets more time. */
  allowForCandidates(candidates: number): void {
    const workMs = candidates * WORK_PER_ROW_MS;
    if (workMs <= this.bounds.timeMaxMs) return;
    this.midRecordMs = this.clock.nowMs() - this.startedAtMs + workMs;
    this.checkSoon();
  }

  /** Counts frames that the pass stepped over or examined. */
  countFrames(frameBytes: number, frames = 1): void {
    this.hasMoved = true;
    this.records += frames;
    this.bytes += frameBytes;
    reportRecordSize(frameBytes);
  }

  /**
   * Returns the row, between `from` and `end`, up to which the pass may skip before the next check. Rows that the
   * prefilter has ruled out cost no more work, so a run of them may exceed the usual number of records between checks.
   */
  findNextCheckRow(frames: FrameTable, from: number, end: number): number {
    const { marks } = frames;
    let ruledOut = 0;
    while (from + ruledOut < end && (marks[from + ruledOut]! & MARK_RULED_OUT) !== 0) ruledOut += 1;
    const records = Math.min(Math.max(this.checkAtRecords - this.records, ruledOut), this.recordsMax - this.records);
    const bytes = Math.min(this.checkAtBytes, this.bytesMax) - this.bytes;
    let last = records < end - from ? from + Math.max(0, records) : end;
    const start = frames.frameStarts[from]!;
    while (last > from && frames.frameEnds[last - 1]! - start > bytes) last = from + ((last - from) >> 1);
    return last;
  }

  /** Counts filter evaluations, and ends the slice (`isEnded`) if its time is used up. */
  countEvaluations(evaluations = 1): void {
    this.evaluationsLeft -= evaluations;
    if (this.evaluationsLeft > 0) return;
    this.evaluationsLeft = EVALUATIONS_BETWEEN_CHECKS;
    if (this.clock.nowMs() - this.startedAtMs >= Math.max(this.timeMaxMs, this.midRecordMs)) this.endSlice();
  }

  /**
   * Counts one evaluation, and one more for each KiB of the record. Checks the time at once if the evaluation may have
   * been slow: expressions or regexes did much `work`, or a part of the record was decompressed.
   */
  countEvaluationOn(frameBytes: number, work = 0): void {
    if (unpackedSoFar() > this.unpackedBefore) this.unpackedAtRecords = this.records;
    const isSlow = work > QUICK_WORK_MAX || this.unpackedAtRecords === this.records;
    this.addWork(work);
    this.countEvaluations(isSlow ? EVALUATIONS_BETWEEN_CHECKS : 1 + (frameBytes >> 10));
  }

  /** Adds `work`, plus the work for the bytes decompressed since the last call. Ends the slice at `workMax`. */
  private addWork(work: number): void {
    this.work += work + (unpackedSoFar() - this.unpackedBefore) * UNPACKED_BYTE_WORK;
    this.unpackedBefore = unpackedSoFar();
    if (this.isOverworked) this.endSlice();
  }

  get isOverworked(): boolean {
    return this.work >= this.workMax;
  }

  /** Notes that the pass advanced without reading a record. The cost is unknown, so a full check follows. */
  noteSkip(): void {
    this.hasMoved = true;
    this.checkSoon();
  }

  /** Makes the next `check` read the clock and the cancel flag. */
  checkSoon(): void {
    this.checkAtRecords = 0;
  }

  /** Ends the slice at the current record, even if its bounds allow more. */
  endSlice(): void {
    this.isEnded = true;
    this.recordsMax = 0;
  }

  /** True if the clock will be checked before the next record. */
  get isCheckDue(): boolean {
    return this.records >= this.checkAtRecords || this.bytes >= this.checkAtBytes;
  }

  /** Bytes that this slice may still read. */
  get bytesLeft(): number {
    return Math.max(0, this.bytesMax - this.bytes);
  }

  /** Call this before every record. A slice always makes some progress, however small its bounds are. */
  check(): CheckResult {
    const isDue = this.records >= this.checkAtRecords || this.bytes >= this.checkAtBytes || this.isFull;
    return isDue ? this.checkNow() : CHECK_GO_ON;
  }

  private get isFull(): boolean {
    return this.records >= this.recordsMax || this.bytes >= this.bytesMax;
  }

  private checkNow(): CheckResult {
    if (Atomics.load(this.cells, CONTROL_CANCEL) !== 0) return CHECK_CANCELLED;
    const nowMs = this.clock.nowMs();
    if (nowMs >= this.deadlineAtMs) return CHECK_DEADLINE;
    // The index decompresses keys outside any evaluation, so count that work here.
    if (this.hasMoved) this.addWork(0);
    const elapsedMs = nowMs - this.startedAtMs;
    const isInTime = elapsedMs < this.timeMaxMs;
    const isUsedUp = this.isFull || !isInTime || (this.isExtended && this.isCutShort());
    const hasTime = isUsedUp && !this.isEnded && elapsedMs < SLICES_IN_A_ROW * this.bounds.timeMaxMs;
    const mayGoOn = hasTime && ((!this.isFull && this.isInBatch()) || this.mayGoOn(isInTime));
    if (isUsedUp && !mayGoOn && this.hasMoved) return CHECK_SLICE_OVER;
    const shouldExtend = mayGoOn && this.isFull;
    if (shouldExtend) this.extendBounds();
    // If the bounds were extended, check again after one record so that the read-ahead size is updated.
    this.checkAtRecords = this.records + (shouldExtend ? 1 : this.recordsBetweenChecks);
    this.checkAtBytes = this.bytes + BYTES_BETWEEN_CHECKS;
    this.evaluationsLeft = EVALUATIONS_BETWEEN_CHECKS;
    return CHECK_GO_ON;
  }

  /** Extends the record and byte bounds by another slice. The time bound stays. */
  private extendBounds(): void {
    this.isExtended = true;
    this.recordsMax = this.records + this.bounds.recordsMax;
    this.bytesMax = this.bytes + this.bounds.bytesMax;
  }
}

function never(): boolean {
  return false;
}
