/**
 * One pass: runs a set of filters over the fetched Kafka batches of a partition, in a worker, with the same compiled
 * program and cursor as a scan.
 *
 * Invariant: every checksum is verified, because the new batches get new checksums, which would hide corruption.
 */
import type { SchemaName } from '../../../engine/codec/schema-source.js';
import type { Clock } from '../../../core/clock.js';
import { SLOW_PASS_BYTES_PER_MS, SLOW_PASS_MS } from '../../../core/limits/fetch-filter-limits.js';
import type { Program } from '../../../engine/filter/compiled/program.js';
import { kafkaReader } from '../../../engine/segment/kafka/reader.js';
import { CURSOR_DAMAGED, CURSOR_FRAME, CURSOR_SKIPPED } from '../../../engine/source/cursor-status.js';
import type { FrameCursor } from '../../../engine/source/frame-cursor.js';
import { inlineSource } from '../../../engine/source/inline.js';
import type { CompiledFilterSet, ScanCompiler } from '../../../engine/scan/compile/compile.js';
import { CHECK_GO_ON, type SliceControl } from '../../../engine/scan/control.js';
import { type FactsOfFault, faultFacts, faultMembers } from '../../../engine/scan/fault-detail.js';
import { Output } from '../../../engine/scan/output.js';
import { FilterBatcher } from './filter-batcher.js';
import {
  type CostlyRecordProbe,
  type FetchPassEnd,
  type FetchPassReply,
  type FetchJob,
  type OwnerTerms,
  NO_RECORD,
} from './fetch-task.js';
import { type PassJob, PassProgress } from './pass-progress.js';
import { packResults } from './pass-reply.js';
import type { ViewPassResult } from './view-task.js';

/** What the passes of one task share. */
export interface TaskContext {
  readonly control: SliceControl;
  readonly clock: Clock;
  /** True once the task has run so long that the remaining sharers are stopped, even in the middle of a record. */
  isOverdue(nowMs: number): boolean;
  /** How long the thread was descheduled, as under a CPU limit or in a frozen VM. It isn't blamed on any filter. */
  idleMs(): number;
}

const NONE_SLOW: FetchPassReply['slow'] = [];

export class FetchPass {
  private readonly cursor: FrameCursor;
  private readonly progress: PassProgress;
  /** By the filter's number in the program. PERF: one is created only when a record first might match that filter. */
  private readonly batchers: (FilterBatcher | undefined)[] = [];
  private readonly owner: FilterBatcher | undefined;
  /** See `OwnerTerms.lastOffset`. */
  private readonly lastOffset: number;
  /** How many filters haven't ended. */
  private running: number;
  private readonly compiled: CompiledFilterSet;
  private factsOf: FactsOfFault | undefined;
  /** These three are set by `run`. */
  private end: FetchPassEnd | null = null;
  private slow = NONE_SLOW;
  private work = 0;
  private readonly job: FetchJob;
  private readonly compiler: ScanCompiler;
  private readonly program: Program;
  private readonly control: SliceControl;
  private readonly context: TaskContext;
  /** The first acquired range that doesn't end before the current record. */
  private range = 0;
  /** True while no filter is a candidate for the records being read. */
  private isQuiet = false;

  constructor(
    job: PassJob,
    compiler: ScanCompiler,
    compiled: CompiledFilterSet,
    cursor: FrameCursor,
    context: TaskContext,
  ) {
    const { program } = compiled;
    this.cursor = cursor;
    this.progress = new PassProgress(job, cursor);
    this.job = job;
    this.compiler = compiler;
    this.compiled = compiled;
    this.program = program;
    this.program.topic = job.topic;
    this.program.partition = job.partition;
    this.control = context.control;
    this.context = context;
    for (let filter = 0; filter < program.count; filter += 1) program.setActive(filter, false);
    for (const filter of job.filters) program.setActive(filter, true);
    this.owner = job.owner && this.batcherOf(job.filters[0]!, job.owner);
    this.lastOffset = job.owner?.lastOffset ?? Infinity;
    this.running = job.filters.length;
  }

  run(): void {
    const { control, job } = this;
    const { clock } = this.context;
    const [startedAtMs, bytesBefore, workBefore] = [clock.nowMs(), control.bytes, control.work];
    this.end = this.walk();
    this.work = control.work - workBefore;
    this.progress.checkpoint();
    const passMs = clock.nowMs() - startedAtMs;
    if (passMs <= SLOW_PASS_MS) return;
    const idleMs = this.context.idleMs();
    this.slow = job.filters.flatMap((filter, index) => {
      const batcher = this.batchers[filter];
      const tookMs = (job.filters.length === 1 ? passMs : (batcher?.tookMs ?? 0)) - idleMs;
      const work = control.bytes - bytesBefore + (batcher?.batches.length ?? 0);
      return tookMs > SLOW_PASS_MS + work / SLOW_PASS_BYTES_PER_MS ? { index, tookMs } : [];
    });
  }

  reply(): FetchPassReply {
    const { end, slow, work } = this;
    const results = this.job.filters.map((filter) => this.ended(this.batcherOf(filter)));
    const { bytes, cells, leftOut, starts } = packResults(this.progress.checkpoints, results);
    return {
      bytes,
      cells,
      leftOut,
      starts,
      end: end && this.addEndDetails(end),
      faults: this.owner?.faults,
      slow,
      work,
    };
  }

  viewResult(): ViewPassResult {
    const results = this.job.filters.map((filter) => {
      const batcher = this.batchers[filter];
      return batcher === undefined || batcher.hasRejectedAll ? undefined : this.ended(batcher);
    });
    return { hasEnded: this.end !== null, checkpoints: this.progress.checkpoints, results, slow: this.slow };
  }

  /**
   * Adds to each filter's entry in `spentMs` its own evaluations, and an equal part of the rest, like decompression.
   */
  shareTime(passMs: number, spentMs: Float32Array, from: number): void {
    const { filters } = this.job;
    let restMs = passMs;
    for (const filter of filters) restMs -= this.batchers[filter]?.tookMs ?? 0;
    for (let at = 0; at < filters.length; at += 1)
      spentMs[from + at]! += (this.batchers[filters[at]!]?.tookMs ?? 0) + restMs / filters.length;
  }

  release(): void {
    for (const batcher of this.batchers) batcher?.batches.release();
  }

  private batcherOf(filter: number, terms?: OwnerTerms): FilterBatcher {
    const known = this.batchers[filter];
    if (known !== undefined) return known;
    const { schemas, filters } = this.compiled;
    this.factsOf ??= faultFacts(schemas, this.compiler.limits, this.control);
    return (this.batchers[filter] = new FilterBatcher(
      new Output(filters[filter]!, this.factsOf),
      this.progress,
      terms,
    ));
  }

  private ended(batcher: FilterBatcher): FilterBatcher {
    batcher.section(this.cursor.reachedOffset);
    return batcher;
  }

  /** Returns null if there is more to do in another task. It always gets past one record or batch, or ends. */
  private walk(): FetchPassEnd | null {
    const { cursor, control, owner, progress } = this;
    const probe = this.job.owner?.probe;
    const isPlain = this.job.acquired === undefined && probe === undefined;
    this.open();
    if (probe !== undefined) cursor.prefilter = null;
    let end: FetchPassEnd | null = null;
    do {
      if (cursor.leftInBatch === 0) progress.checkpoint();
      const maySkip = isPlain && !progress.hasBoundariesLeft && (this.isQuiet || cursor.rows.isNextRuledOut);
      if (maySkip && this.skipRejected()) continue;
      const status = cursor.next();
      if (status === CURSOR_FRAME) {
        if (probe === undefined) this.examine();
        else this.examineWith(probe);
        if (owner !== undefined) end = owner.end;
        else if (this.running === 0) end = {};
      } else if (status === CURSOR_SKIPPED) {
        progress.checkpoint();
        control.noteSkip();
      } else if (status === CURSOR_DAMAGED && cursor.fault === 'unpacked_size' && owner && !this.job.acquired) {
        progress.checkpoint();
        return owner.takeOversized();
      } else {
        end = status === CURSOR_DAMAGED ? { damage: cursor.fault } : {};
      }
    } while (end === null && this.shouldContinue());
    return end;
  }

  private shouldContinue(): boolean {
    if (this.progress.isFull || this.cursor.reachedOffset >= this.lastOffset) return false;
    return this.control.check() === CHECK_GO_ON || this.finishesBatch();
  }

  /** True to go on past the time limit. A pass without an owner ends between batches, where readers can join it. */
  private finishesBatch(): boolean {
    const { context, cursor } = this;
    // Outside a run of batches, `leftInBatch` is infinite, and only the last checkpoint shows that a batch has ended.
    const isInBatch = cursor.leftInBatch > 0 && cursor.reachedOffset > this.progress.lastOffset;
    return this.owner === undefined && isInBatch && !context.isOverdue(context.clock.nowMs());
  }

  /**
   * Adds details for the owner's reader: the missing schemas, or the fault's. The cursor is still at the last record.
   */
  private addEndDetails(end: FetchPassEnd): FetchPassEnd {
    if (end.wanted !== undefined) return { wanted: this.wantedByOwner() };
    if (end.fault === undefined || end.fault.detail !== undefined) return end;
    return { fault: { ...end.fault, ...faultMembers(this.owner!.output.describeFault()) } };
  }

  /**
   * Returns the schemas that the owner lacks. It evaluates the record again, because sharers and the prefilter also add
   * names to the list, and the owner must not wait for those.
   */
  private wantedByOwner(): SchemaName[] {
    const { schemaCache } = this.compiler;
    schemaCache.takeWanted();
    this.begin();
    this.owner!.output.take(this.program.evaluate(this.job.filters[0]!), this.cursor.bytes, this.cursor.frame);
    return schemaCache.takeWanted();
  }

  private open(): void {
    const { records, from, aborted } = this.job;
    const { kernel, unpacked, batchBytesMax } = this.cursor;
    const options = {
      partitionId: 0,
      baseOffset: 0,
      sealed: true,
      verifyChecksums: true,
      kernel,
      unpacked,
      batchBytesMax,
    };
    const reader = kafkaReader(aborted.length === 0 ? options : { ...options, aborted });
    // An ordinal above 0 tells the cursor that the first batch may begin below `from`.
    const checkpoint = { position: 0, ordinal: 1, previousOffset: from - 1 };
    this.cursor.open(
      inlineSource(records),
      reader,
      { lastOffset: Infinity, mayBeTorn: false, wantedFrom: from },
      checkpoint,
    );
    this.cursor.prefilter = this.program.prefilterFor(this.job.filters);
    // A pass may end at any batch.
    this.cursor.readAheadBytes = 0;
  }

  private examine(): void {
    const { program, control } = this;
    const { frame } = this.cursor;
    const frameBytes = frame.frameEnd - frame.frameStart;
    control.countFrames(frameBytes);
    if (!this.isWanted(frame.offset)) return;
    this.progress.checkpointBoundaries(frame.offset);
    this.begin();
    const count = program.select();
    this.isQuiet = count === 0;
    if (count > 0) this.evaluate(count, frameBytes);
    this.progress.examined += 1;
    this.progress.unvalidated += program.unvalidated;
  }

  /**
   * Like `examine`, after a worker was killed on these batches. It publishes the current offset and checks the time
   * after each record, so another kill can be blamed on one record.
   */
  private examineWith({ currentOffset, givenUp }: CostlyRecordProbe): void {
    const { offset } = this.cursor.frame;
    this.control.noteSkip();
    if (givenUp.includes(offset) && this.isWanted(offset)) {
      this.owner!.giveUp();
      this.progress.examined += 1;
      // Reply now: the next record may get the worker killed too, and this progress would be lost.
      return this.control.endSlice();
    }
    currentOffset[0] = offset;
    this.examine();
    currentOffset[0] = NO_RECORD;
  }

  /** Evaluates the filters that may match the record. A shared pass times each, to tell which filter is slow. */
  private evaluate(count: number, frameBytes: number): void {
    const { program, control, context } = this;
    const { clock } = context;
    const isShared = this.job.filters.length > 1;
    let beforeMs = isShared ? clock.nowMs() : 0;
    for (let at = 0; at < count; at += 1) {
      const filter = program.candidates[at]!;
      const batcher = this.batcherOf(filter);
      if (control.isEnded && batcher !== this.owner && context.isOverdue(beforeMs)) batcher.stop({});
      else batcher.take(program.evaluate(filter));
      if (batcher.end !== null) {
        program.setActive(filter, false);
        this.running -= 1;
      }
      control.countEvaluationOn(frameBytes, program.work);
      if (!isShared) continue;
      const nowMs = clock.nowMs();
      batcher.tookMs += nowMs - beforeMs;
      beforeMs = nowMs;
      // Neither its size nor `work` tells how long a record takes to rewrite.
      if (context.isOverdue(nowMs)) control.endSlice();
    }
  }

  private begin(): void {
    const { frame, bytes } = this.cursor;
    this.program.begin(
      bytes,
      frame.payloadStart,
      frame.payloadEnd,
      frame.headersStart,
      frame.headersEnd,
      frame.marks,
      frame,
    );
  }

  private isWanted(offset: number): boolean {
    const { acquired } = this.job;
    if (acquired === undefined) return true;
    while (this.range < acquired.length && acquired[this.range]!.last < offset) this.range += 1;
    return this.range < acquired.length && acquired[this.range]!.first <= offset;
  }

  /** Moves past the next records that every filter rejects. Returns false if there is none. */
  private skipRejected(): boolean {
    const { cursor, control, program } = this;
    const { table, next: from } = cursor.rows;
    const ahead = Math.min(cursor.rowsAhead, cursor.leftInBatch, this.lastOffset - cursor.reachedOffset);
    if (table === null || ahead === 0) return false;
    const end = control.findNextCheckRow(table, from, from + ahead);
    const count = end > from ? program.skipRejected(table, cursor.bytes, from, end) : 0;
    this.isQuiet = count > 0 && from + count === end && program.ruledOut === 0;
    if (count === 0) return false;
    control.countFrames(cursor.rows.bytesOf(from, from + count), count);
    control.countEvaluations(program.evaluatedInSkipping);
    cursor.takeRows(count);
    this.progress.examined += count;
    this.progress.unvalidated += program.unvalidated;
    return true;
  }
}
