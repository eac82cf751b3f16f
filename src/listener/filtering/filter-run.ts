/**
 * One request on its way: it collects steps, from its own passes or from those of other fetches, and ends the reply.
 */
import { FetchedBatches, type Marker, PROGRESS_BATCH_BYTES } from '../../kafka/client/fetched-batches.js';
import type { Problem } from '../../core/error-codes.js';
import { REASON_NAMES } from '../../core/record/verdict.js';
import {
  STEP_BYTES_END,
  STEP_CELLS,
  STEP_DROPPED,
  STEP_EXAMINED,
  STEP_FETCHED_AT,
  STEP_LAST_KEPT,
  STEP_LAST_OFFSET,
  STEP_LEFT_OUT_END,
  STEP_MATCHED,
  STEP_UNEVALUATED,
  STEP_UNVALIDATED,
  type FetchPassEnd,
  type FetchJob,
  type FetchJobResult,
} from '../../scan/fetch/fetch-task.js';
import type { MetSchemas } from '../../run/fetched-schemas.js';
import type { LeftOut } from '../../wire/page.js';
import { sharedCopyOf } from '../../run/slice-driver.js';
import { discard } from '../discard.js';
import type { PlannedFilter, FetchProgram } from './planned-filters.js';
import type { FilterResult, FetchFilterRequest } from './filter-request.js';
import type { SchemaQuestion } from './schema-question.js';

export class FilterRun {
  readonly request: FetchFilterRequest;
  readonly filter: PlannedFilter;
  readonly batches: FetchedBatches;
  /** The next offset to judge, and the position of the first batch that doesn't end before it. */
  next: number;
  at = 0;
  /** Null while there is more to do. */
  end: FetchPassEnd | null = null;
  /** Set after a failure that may have been another's. It then gets tasks of its own. */
  isAlone = false;
  /** What the schema registry has told this run, and the last question to it. */
  met: MetSchemas | undefined;
  question: SchemaQuestion | undefined;
  /** Set while the run waits for an answer. */
  asking: Promise<void> | undefined;
  /** Why it has ended without one. */
  unanswered: Problem | undefined;
  private problem: Problem | undefined;
  private room: number;
  private lastKept = -1;
  /** The position of the batch that the last step read. */
  private lastAt = -1;
  private readonly parts: Uint8Array[] = [];
  /** The parts that no other run can take. */
  private readonly ownParts: Uint8Array[] = [];
  private readonly counts = {
    examined: 0,
    matched: 0,
    unevaluated: 0,
    dropped: 0,
    leftOut: {} as LeftOut,
    unvalidated: 0,
    bytesExamined: 0,
  };

  constructor(request: FetchFilterRequest, filter: PlannedFilter) {
    const { records, aborted = [] } = request;
    const shared = records.buffer instanceof SharedArrayBuffer ? records : new Uint8Array(sharedCopyOf(records));
    this.request = request;
    this.filter = filter;
    this.batches = new FetchedBatches(shared, aborted);
    this.next = request.from;
    this.room = request.bytesMax - (this.marker === null ? 0 : PROGRESS_BATCH_BYTES);
    this.findBatch();
  }

  /** Equal for the runs of one filter on one partition. */
  get key(): string {
    const { partition, stream, topic } = this.request;
    return `${this.filter.alone.scanKey} ${partition} ${stream} ${topic}`;
  }

  get hasMoved(): boolean {
    return this.next > this.request.from;
  }

  get bytesLeft(): number {
    return this.batches.bytes.length - this.at;
  }

  /**
   * True if its passes take some schema for unknown. That may change at any time, so nobody else gets their results.
   */
  get hasDenials(): boolean {
    const told = this.met?.answers;
    return told !== undefined && (told.isFlooded || told.answers.some(({ schema }) => schema === null));
  }

  /** The offsets to skip in the batches that are left. */
  get skips(): number[] {
    return this.request.skips?.filter((offset) => offset >= this.next && offset <= this.batches.lastOffset) ?? [];
  }

  /** Returns the job for the batches that are left. */
  job({ scanKey, spec }: FetchProgram, filters: readonly number[]): FetchJob {
    const { partition, acquired, compression } = this.request;
    const { bytes, aborted } = this.batches;
    const { next: from, skips, room } = this;
    const records = bytes.subarray(this.at);
    const isFirst = this.parts.length === 0;
    const answers = this.met?.answers;
    return {
      scanKey,
      spec,
      filters,
      answers,
      partition,
      records,
      from,
      acquired,
      aborted,
      skips,
      room,
      isFirst,
      compression,
    };
  }

  /** Takes the result of its own job. */
  take(result: FetchJobResult, end: FetchPassEnd | null, isShared: boolean): void {
    const { steps } = result;
    for (let step = 0; step < steps.length; step += STEP_CELLS) {
      this.count(result, step, this.at + steps[step + STEP_FETCHED_AT]!);
    }
    this.append(result.bytes);
    if (!isShared) this.ownParts.push(result.bytes);
    this.end = end;
    this.findBatch();
  }

  /**
   * Takes steps of a pass over `judged` that began at `from`. Each must start at the next offset, fit, and come from a
   * batch that the broker sent to this reader too, byte for byte.
   */
  takeShared(result: FetchJobResult, from: number, judged: FetchedBatches): void {
    const { steps, bytes } = result;
    let step = 0;
    let start = 0;
    let offset = from;
    for (; offset < this.next && step < steps.length; step += STEP_CELLS) {
      offset = steps[step + STEP_LAST_OFFSET]! + 1;
      start = steps[step + STEP_BYTES_END]!;
    }
    if (offset !== this.next) return;
    let end = start;
    for (; step < steps.length && this.end === null; step += STEP_CELLS) {
      if (steps[step + STEP_BYTES_END]! - start > this.room) break;
      if (!this.batches.isSame(this.at, judged, steps[step + STEP_FETCHED_AT]!)) break;
      end = steps[step + STEP_BYTES_END]!;
      this.count(result, step, this.at);
      this.findBatch();
    }
    this.append(bytes.subarray(start, end));
  }

  /** Goes on with the registry's answer, or ends without one. */
  takeAnswer(question: SchemaQuestion): void {
    this.question = question;
    this.met = question.met;
    this.asking = undefined;
    this.unanswered = question.problem;
    this.end = question.problem === undefined ? null : {};
  }

  /** Ends the run. What was judged before is still returned, and the next fetch meets the problem again. */
  fail(problem: Problem): void {
    this.end = {};
    this.asking = undefined;
    if (!this.hasMoved) this.problem = problem;
  }

  /** Call it once. */
  result(): FilterResult {
    const { problem, parts, counts, unanswered, lastKept } = this;
    if (problem !== undefined) return { problem };
    const lastOffset = this.next - 1;
    const endsRejected = this.hasMoved && lastKept < lastOffset;
    const closing =
      endsRejected && this.marker ? [this.batches.progressBatch(this.marker, lastOffset, this.lastAt)] : [];
    const records = Buffer.concat([...parts, ...closing]);
    this.ownParts.forEach(discard);
    return {
      records,
      lastOffset,
      lastKept,
      leaderEpoch: this.hasMoved ? this.batches.leaderEpochOf(this.lastAt) : -1,
      counts,
      ...this.end,
      ...(unanswered && { unanswered }),
    };
  }

  private get marker(): Marker | null {
    const { acquired, marker = 'commit' } = this.request;
    return acquired === undefined ? marker : null;
  }

  private count({ steps, leftOut }: FetchJobResult, step: number, batchAt: number): void {
    const { counts } = this;
    counts.examined += steps[step + STEP_EXAMINED]!;
    counts.matched += steps[step + STEP_MATCHED]!;
    counts.unevaluated += steps[step + STEP_UNEVALUATED]!;
    counts.dropped += steps[step + STEP_DROPPED]!;
    counts.unvalidated += steps[step + STEP_UNVALIDATED]!;
    const start = step === 0 ? 0 : steps[step - STEP_CELLS + STEP_LEFT_OUT_END]!;
    for (let at = start; at < steps[step + STEP_LEFT_OUT_END]!; at += 2) {
      const reason = REASON_NAMES[leftOut[at]!]!;
      counts.leftOut[reason] = (counts.leftOut[reason] ?? 0) + leftOut[at + 1]!;
    }
    // A batch that takes several fetches must count once, or it would seem that filtering had saved its bytes.
    counts.bytesExamined += Math.round(this.batches.bytesOf(batchAt, this.next, steps[step + STEP_LAST_OFFSET]!));
    this.lastAt = batchAt;
    this.lastKept = Math.max(this.lastKept, steps[step + STEP_LAST_KEPT]!);
    this.next = steps[step + STEP_LAST_OFFSET]! + 1;
  }

  private append(bytes: Uint8Array): void {
    if (bytes.length > 0) this.parts.push(bytes);
    this.room -= bytes.length;
  }

  /** Moves past the batches that are done. It checks their order too, because a job sees no earlier batch. */
  private findBatch(): void {
    const { batches } = this;
    if (this.hasMoved) {
      this.at = batches.lastOffsetOf(this.lastAt) < this.next ? batches.endOf(this.lastAt) : this.lastAt;
      const goesBack = this.at > this.lastAt && this.bytesLeft > 0 && batches.firstOffsetOf(this.at) < this.next;
      if (goesBack) this.end ??= { damage: 'order' };
    } else {
      while (this.bytesLeft > 0 && batches.lastOffsetOf(this.at) < this.next) this.at = batches.endOf(this.at);
    }
    if (this.bytesLeft === 0) this.end = batches.isBroken ? { damage: 'length' } : (this.end ?? {});
  }
}
