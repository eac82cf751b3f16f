/**
 * Builds the output Kafka batches of one filter in a fetch, as `FilterPager` builds the pages of a scan. It keeps what
 * the filter's `Output` delivers, up to a byte limit. It also records the sections of that output, with the filter's
 * counters (fetch-task.ts). A section has these states:
 *
 *   none ──a record is kept or left out──► open ──a checkpoint──► ended
 *                                          ▲ │ a checkpoint, and its batch wants more
 *                   a record that can join │ ▼
 *                                         paused ──any other record, or the end of the pass──► ended at that checkpoint
 */
import { VIEW_FAULTS_MAX } from '../../../core/limits/broker-limits.js';
import { AUTO_PACKED_BYTES_MIN, JOINED_SPAN_BYTES_MAX } from '../../../core/limits/fetch-filter-limits.js';
import { ORDINARY_PAYLOAD_BYTES } from '../../../core/limits/limits.js';
import { OVERSIZED_BATCH } from '../../../core/record/fault-advice.js';
import {
  FAULT,
  NO_REASON,
  type Outcome,
  outcome as outcomeOf,
  type Reason,
  REASON_NAMES,
  reasonOf,
  REJECTED,
  SCHEMA_PENDING,
  TOO_LARGE,
  verdictOf,
} from '../../../core/record/verdict.js';
import { FilteredBatches, recordsFrom } from '../../../engine/segment/kafka/filtered-batches.js';
import type { RecordFault } from '../../../engine/source/log-chunk.js';
import type { Output } from '../../../engine/scan/output.js';
import {
  type FetchPassEnd,
  type OwnerTerms,
  CHECKPOINT_CELLS,
  CHECKPOINT_LAST_OFFSET,
  CHECKPOINT_STORED_BYTES,
} from './fetch-task.js';
import type { PassProgress } from './pass-progress.js';
import type { FilterResults } from './pass-reply.js';

const NONE = -1;

export class FilterBatcher implements FilterResults {
  /** Null while the filter runs. */
  end: FetchPassEnd | null = null;
  /** The time that its evaluations took. Only a shared pass measures it. */
  tookMs = 0;
  /** See `OwnerTerms.listsFaults`. */
  faults: RecordFault[] | undefined;
  readonly output: Output;
  readonly batches: FilteredBatches;
  readonly sections: number[] = [];
  readonly leftOut: number[] = [];
  private readonly progress: PassProgress;
  /** Undefined unless this filter is the pass's owner, whose reader waits for the result. */
  private readonly terms: OwnerTerms | undefined;
  /** Where the last section ended. */
  private lastOffset: number;
  private leftOutBefore = 0;
  /** SECTION_FROM of the section that is open or paused, and the checkpoint at which it is paused. */
  private from = NONE;
  private pausedAt = NONE;
  private lastKept = -1;
  private matched = 0;
  private unevaluated = 0;
  private dropped = 0;

  constructor(output: Output, progress: PassProgress, terms: OwnerTerms | undefined) {
    this.output = output;
    this.progress = progress;
    this.terms = terms;
    this.batches = new FilteredBatches(progress.fetched, progress.job.compression);
    this.lastOffset = progress.job.from - 1;
  }

  get bytes(): Uint8Array {
    return this.batches.bytes;
  }

  /**
   * True if the filter has rejected every record up to the last checkpoint, and none with a reason that must be
   * counted.
   */
  get hasRejectedAll(): boolean {
    return this.end === null && this.sections.length === 0 && this.from === NONE;
  }

  /** Handles the current record. */
  take(outcome: Outcome): void {
    if (verdictOf(outcome) === REJECTED) {
      if (reasonOf(outcome) !== NO_REASON) this.leaveOut(reasonOf(outcome));
      return;
    }
    const { bytes, frame } = this.progress.cursor;
    const fate = this.output.take(outcome, bytes, frame);
    if (fate === 'pass') return this.deliver();
    if (fate === 'reject') return;
    const { reason } = this.output;
    // Stop even if the offset may be skipped: once its schema is known, the record may task out to be a match.
    if (reason === SCHEMA_PENDING) return this.stop({ wanted: [] });
    if (this.terms?.listsFaults === true) {
      (this.faults ??= []).push({ offset: frame.offset, reason: REASON_NAMES[reason] });
    } else if (fate === 'stop' && !this.terms?.skips.includes(frame.offset)) {
      const size = frame.payloadEnd - frame.payloadStart;
      const facts = reason === TOO_LARGE &&
        size > ORDINARY_PAYLOAD_BYTES && { detail: `the payload has ${size} bytes` };
      return this.stop({ fault: { offset: frame.offset, reason: REASON_NAMES[reason], ...facts } });
    }
    this.drop(reason, 1);
  }

  /** Treats the current record as a fault, because evaluating it has repeatedly got workers killed. */
  giveUp(): void {
    this.take(outcomeOf(FAULT, TOO_LARGE));
    const detail = 'the filter keeps losing its worker at this record';
    if (this.end?.fault !== undefined) this.end = { fault: { ...this.end.fault, detail, cause: 'costly' } };
  }

  /**
   * Handles a batch that is too large to decompress, and returns the end of the pass. The fault policy `drop` applies
   * only to a batch of one record, because any other may hold matches of an ordinary size.
   */
  takeOversized(): FetchPassEnd | null {
    const { progress, terms } = this;
    const { first, last, count } = recordsFrom(
      progress.fetched,
      progress.cursor.framePosition,
      progress.cursor.reachedOffset + 1,
    );
    if (terms?.listsFaults === true) {
      const listed = Math.min(last + 1 - first, VIEW_FAULTS_MAX);
      for (let at = 0; at < listed; at++) (this.faults ??= []).push({ offset: first + at, reason: 'too_large' });
      this.section(first + listed - 1);
    } else if (terms?.skips.includes(first) || (count === 1 && this.output.dropsTooLarge)) {
      this.drop(TOO_LARGE, count);
      this.section(last, progress.examined + count);
    } else {
      const detail = `the batch with the offsets ${first} to ${last} is too large to decompress`;
      this.section(first - 1);
      this.end = { fault: { offset: first, reason: OVERSIZED_BATCH, detail } };
    }
    return this.end;
  }

  /** Ends before the current record. */
  stop(end: FetchPassEnd): void {
    this.section(this.progress.cursor.frame.offset - 1);
    this.end = end;
  }

  /** Ends a section at `lastOffset`. */
  section(lastOffset: number, examined: number = this.progress.examined): void {
    if (this.pausedAt !== NONE) this.endSectionAtCheckpoint(this.pausedAt);
    if (this.end !== null || lastOffset <= this.lastOffset) return;
    this.progress.writeCheckpoint(this.sections, lastOffset, examined);
    this.finishSection();
  }

  noteCheckpoint(checkpoint: number): void {
    if (this.from === NONE) return;
    if (this.batches.wantsMore) this.pausedAt = checkpoint;
    else this.endSectionAtCheckpoint(checkpoint);
  }

  private endSectionAtCheckpoint(checkpoint: number): void {
    this.progress.copyCheckpoint(this.sections, checkpoint);
    this.finishSection();
  }

  /** Completes the section whose checkpoint is at the end of `sections`. */
  private finishSection(): void {
    const { sections, batches } = this;
    const checkpoint = sections.length - CHECKPOINT_CELLS;
    this.lastOffset = sections[checkpoint + CHECKPOINT_LAST_OFFSET]!;
    batches.close(sections[checkpoint + CHECKPOINT_STORED_BYTES]!);
    sections.push(batches.length, this.lastKept, this.matched, this.unevaluated, this.dropped, this.leftOut.length);
    sections.push(this.from === NONE ? this.lastOffset : this.from);
    this.leftOutBefore = this.leftOut.length;
    this.from = this.pausedAt = NONE;
  }

  /** Makes the current record part of a section. Count it only afterwards, because the section before may end here. */
  private open(): void {
    const { progress } = this;
    if (this.from !== NONE && this.pausedAt === NONE) return;
    if (this.pausedAt !== NONE && !this.canJoin()) this.endSectionAtCheckpoint(this.pausedAt);
    if (this.from === NONE) this.from = Math.max(progress.lastOffset, this.lastOffset) + 1;
    this.pausedAt = NONE;
    progress.opened.push(this);
  }

  private canJoin(): boolean {
    const { job, cursor, lastBoundary } = this.progress;
    const spanMax = job.owner === undefined ? Infinity : JOINED_SPAN_BYTES_MAX;
    return lastBoundary <= this.from && this.batches.canJoin(cursor.framePosition, spanMax);
  }

  private leaveOut(reason: Reason, count = 1): void {
    const { leftOut } = this;
    this.open();
    let at = this.leftOutBefore;
    while (at < leftOut.length && leftOut[at] !== reason) at += 2;
    if (at === leftOut.length) leftOut.push(reason, 0);
    leftOut[at + 1]! += count;
  }

  private drop(reason: Reason, count: number): void {
    this.leaveOut(reason, count);
    this.dropped += count;
  }

  private deliver(): void {
    const { batches, terms, progress, output } = this;
    const { frameStart, frameEnd, offset } = output.frame;
    const bytesMax = terms?.ownerBytesMax ?? Infinity;
    const mustKeep = terms?.isFirst === true && batches.length === 0;
    if (!mustKeep && !this.tryToFit(frameEnd - frameStart, bytesMax)) return this.stop({});
    if (terms === undefined && !progress.countCachedBytes(frameEnd - frameStart)) return this.stop({});
    if (batches.isTooFar(offset)) this.section(offset - 1);
    this.open();
    batches.add(output.bytes, frameStart, frameEnd, progress.cursor.framePosition, output.isAsStored);
    this.lastKept = offset;
    this.matched += 1;
    if (output.reason !== NO_REASON) this.unevaluated += 1;
    if (batches.length <= bytesMax) return;
    // Not even a control batch fits after this record.
    this.section(offset, progress.examined + 1);
    this.end = {};
  }

  /**
   * Returns true if the current record fits in `bytesMax` bytes. If not, it first closes and compresses a large batch.
   */
  private tryToFit(frameBytes: number, bytesMax: number): boolean {
    const { batches } = this;
    if (batches.lengthWith(frameBytes) <= bytesMax) return true;
    if (batches.packableBytes >= Math.max(bytesMax / 4, AUTO_PACKED_BYTES_MIN))
      this.section(this.output.frame.offset - 1);
    return batches.lengthWith(frameBytes) <= bytesMax;
  }
}
