/**
 * One turn of filtering fetched Kafka batches, in a worker. It uses the compiler, the cursor and the bounds of a slice.
 *
 * Invariants:
 * - Every checksum is verified, because the new batches get new ones and would hide the damage.
 * - Nothing is carried to the next turn. That is a new job, which starts at the next offset.
 * - A job's problem is its own. The other jobs still run.
 */
import type { SchemaName } from '../../codec/schema-source.js';
import type { Clock } from '../../core/clock.js';
import { SLOW_PASS_BYTES_PER_MS, SLOW_PASS_MS } from '../../core/limits/fetch-filter-limits.js';
import { schemaMembers } from '../../core/record/fault-advice.js';
import type { Program } from '../../filter/engine/program.js';
import { kafkaReader } from '../../segment/kafka/reader.js';
import { CURSOR_DAMAGED, CURSOR_FRAME, CURSOR_SKIPPED } from '../../source/cursor-status.js';
import type { FrameCursor } from '../../source/frame-cursor.js';
import { inlineSource } from '../../source/inline.js';
import type { CompiledFilterSet, ScanCompiler } from '../compile/compile.js';
import { CHECK_GO_ON, SliceControl } from '../control.js';
import { noCounters } from '../counters.js';
import { faultFacts } from '../fault-detail.js';
import { Output } from '../output.js';
import { problemFrom, type SliceRunner } from '../slice.js';
import type { FetchTask } from '../task.js';
import { FilterBatcher } from './filter-batcher.js';
import type { FetchPassEnd, FetchPassReply, FetchJob, FetchTaskReply } from './fetch-task.js';
import { PassPlace } from './pass-place.js';
import { packResults } from './pass-reply.js';

/** Runs the task's jobs in order, until the turn is over. Throws only if memory runs out. */
export function runFetchTask({ compiler, cursor, deps }: SliceRunner, task: FetchTask): FetchTaskReply {
  const { clock, isAwaited } = deps;
  const control = new SliceControl({
    control: task.control,
    bounds: task.bounds,
    clock,
    deadlineAtMs: Infinity,
    mayGoOn: () => isAwaited?.() === false,
  });
  const overdueAtMs = clock.nowMs() + 2 * task.bounds.timeMaxMs;
  const passes: FetchTaskReply['passes'][number][] = [];
  for (const job of task.jobs) {
    try {
      compiler.schemaCache.learn(job.answers);
      const compiled = compiler.compiledFilters(job.scanKey, job.spec, noCounters());
      passes.push(new FetchPass(job, compiler, compiled, cursor, { control, clock, overdueAtMs }).run());
    } catch (thrown) {
      passes.push({ problem: problemFrom(thrown, deps) });
    } finally {
      compiler.tape.release();
    }
    control.skipped();
    if (control.check() !== CHECK_GO_ON) break;
  }
  return { passes };
}

/** What the passes of one task share. */
interface Turn {
  readonly control: SliceControl;
  readonly clock: Clock;
  /** From then on, followers are left behind even in the middle of a record. */
  readonly overdueAtMs: number;
}

class FetchPass {
  private readonly cursor: FrameCursor;
  private readonly place: PassPlace;
  /** In the order of the job's filters. */
  private readonly batchers: readonly FilterBatcher[];
  private readonly leader: FilterBatcher | undefined;
  /** How many filters haven't ended. */
  private running: number;
  private readonly byFilter: FilterBatcher[] = [];
  private readonly job: FetchJob;
  private readonly compiler: ScanCompiler;
  private readonly program: Program;
  private readonly control: SliceControl;
  private readonly turn: Turn;
  /** The first acquired range that doesn't end before the current record. */
  private range = 0;
  /** True while no filter is a candidate for the records being read. */
  private isQuiet = false;

  constructor(job: FetchJob, compiler: ScanCompiler, compiled: CompiledFilterSet, cursor: FrameCursor, turn: Turn) {
    const { program } = compiled;
    this.cursor = cursor;
    this.place = new PassPlace(job, cursor);
    this.job = job;
    this.compiler = compiler;
    this.program = program;
    this.program.topic = job.topic;
    this.program.partition = job.partition;
    this.control = turn.control;
    this.turn = turn;
    for (let filter = 0; filter < program.count; filter += 1) program.setActive(filter, false);
    const factsOf = faultFacts(compiled.schemas, compiler.limits, turn.control);
    this.batchers = job.filters.map((filter, index) => {
      program.setActive(filter, true);
      const terms = index === 0 ? job.leader : undefined;
      const output = new Output(compiled.filters[filter]!, factsOf);
      return (this.byFilter[filter] = new FilterBatcher(output, this.place, terms));
    });
    this.leader = job.leader && this.batchers[0];
    this.running = this.batchers.length;
  }

  run(): FetchPassReply {
    const { control, batchers, place } = this;
    const { clock } = this.turn;
    const [startedAtMs, bytesBefore] = [clock.nowMs(), control.bytes];
    const end = this.walk();
    place.mark();
    for (const batcher of batchers) batcher.step(this.cursor.reachedOffset);
    if (batchers.length === 1) batchers[0]!.tookMs = clock.nowMs() - startedAtMs;
    const slow: FetchPassReply['slow'][number][] = [];
    for (const [index, { tookMs, batches }] of batchers.entries()) {
      const work = control.bytes - bytesBefore + batches.length;
      if (tookMs > SLOW_PASS_MS + work / SLOW_PASS_BYTES_PER_MS) slow.push({ index, tookMs });
    }
    const { bytes, cells, leftOut, starts } = packResults(place.marks, batchers);
    for (const { batches } of batchers) batches.release();
    return { bytes, cells, leftOut, starts, end: end && this.explained(end), faults: this.leader?.faults, slow };
  }

  /** Returns null if there is more to do in another turn. It always gets past one record or batch, or ends. */
  private walk(): FetchPassEnd | null {
    const { cursor, control, leader, place } = this;
    this.open();
    let end: FetchPassEnd | null = null;
    do {
      if (cursor.leftInBatch === 0) place.mark();
      const maySkip = this.job.acquired === undefined && (this.isQuiet || cursor.rows.isNextRuledOut);
      if (maySkip && this.skipRejected()) continue;
      const status = cursor.next();
      if (status === CURSOR_FRAME) {
        this.examine();
        if (leader !== undefined) end = leader.end;
        else if (this.running === 0) end = {};
      } else if (status === CURSOR_SKIPPED) {
        place.mark();
        control.skipped();
      } else {
        end = status === CURSOR_DAMAGED ? { damage: cursor.fault } : {};
      }
    } while (end === null && !place.isFull && (control.check() === CHECK_GO_ON || this.finishesBatch()));
    return end;
  }

  /** Readers can join a pass without a leader only between two batches, so it ends there unless it is overdue. */
  private finishesBatch(): boolean {
    const { clock, overdueAtMs } = this.turn;
    return this.leader === undefined && this.cursor.leftInBatch > 0 && clock.nowMs() < overdueAtMs;
  }

  /** Adds what only the leader's end needs. The cursor is still at the record that ended it. */
  private explained(end: FetchPassEnd): FetchPassEnd {
    if (end.wanted !== undefined) return { wanted: this.wantedByLeader() };
    if (end.fault === undefined) return end;
    const { schema, ...facts } = this.leader!.output.facts();
    return { fault: { ...end.fault, ...schemaMembers(schema), ...facts } };
  }

  /** Judges the record again, because followers and shortcuts note names too, and the leader must not wait for those. */
  private wantedByLeader(): SchemaName[] {
    const { schemaCache } = this.compiler;
    schemaCache.takeWanted();
    this.begin();
    this.leader!.output.take(this.program.evaluate(this.job.filters[0]!), this.cursor.bytes, this.cursor.frame);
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
    // The ordinal says that the first batch may begin below `from`.
    const mark = { position: 0, ordinal: 1, previousOffset: from - 1 };
    this.cursor.open(inlineSource(records), reader, { lastOffset: Infinity, mayBeTorn: false, wantedFrom: from }, mark);
    this.cursor.prefilter = this.program.prefilterFor(this.job.filters);
    // A pass may end at any batch.
    this.cursor.readAheadBytes = 0;
  }

  private examine(): void {
    const { program, control } = this;
    const { frame } = this.cursor;
    const frameBytes = frame.frameEnd - frame.frameStart;
    control.passed(frameBytes);
    if (!this.isWanted(frame.offset)) return;
    this.begin();
    const count = program.select();
    this.isQuiet = count === 0;
    if (count > 0) this.evaluate(count, frameBytes);
    this.place.examined += 1;
    this.place.unvalidated += program.unvalidated;
  }

  /** Gives the record to the program's candidates. A shared pass times each, to tell which filter is slow. */
  private evaluate(count: number, frameBytes: number): void {
    const { program, control } = this;
    const { clock, overdueAtMs } = this.turn;
    const isShared = this.batchers.length > 1;
    let beforeMs = isShared ? clock.nowMs() : 0;
    for (let at = 0; at < count; at += 1) {
      const filter = program.candidates[at]!;
      const batcher = this.byFilter[filter]!;
      if (control.isEnded && batcher !== this.leader && beforeMs > overdueAtMs) batcher.stop({});
      else batcher.take(program.evaluate(filter));
      if (batcher.end !== null) {
        program.setActive(filter, false);
        this.running -= 1;
      }
      control.evaluatedOn(frameBytes, program.work);
      if (!isShared) continue;
      const nowMs = clock.nowMs();
      batcher.tookMs += nowMs - beforeMs;
      beforeMs = nowMs;
      // Neither its size nor `work` tells how long a record takes to rewrite.
      if (nowMs > overdueAtMs) control.endSlice();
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
    const ahead = Math.min(cursor.rowsAhead, cursor.leftInBatch);
    if (table === null || ahead === 0) return false;
    const end = control.rowsUntilCheck(table, from, from + ahead);
    const count = end > from ? program.skipRejected(table, cursor.bytes, from, end) : 0;
    this.isQuiet = count > 0 && from + count === end && program.ruledOut === 0;
    if (count === 0) return false;
    control.passed(cursor.rows.bytesOf(from, from + count), count);
    control.evaluated(program.evaluatedInSkipping);
    cursor.takeRows(count);
    this.place.examined += count;
    this.place.unvalidated += program.unvalidated;
    return true;
  }
}
