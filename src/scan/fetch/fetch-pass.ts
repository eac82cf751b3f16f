/**
 * One turn of filtering fetched Kafka batches, in a worker. It uses the compiler, the cursor and the bounds of a slice.
 *
 * Invariants:
 * - Every checksum is verified, because the new batches get new ones and would hide the damage.
 * - Nothing is carried to the next turn. That is a new job, which starts at the next offset.
 * - A job's problem is its own. The other jobs still run.
 */
import type { SchemaName } from '../../codec/schema-source.js';
import { SHARED_PASS_BYTES_MAX, SLOW_PASS_BYTES_PER_MS, SLOW_PASS_MS } from '../../core/limits/fetch-filter-limits.js';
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
import { problemFrom, type SliceRunner } from '../slice.js';
import type { FetchTask } from '../task.js';
import { FilterBatcher, type FetchPlace } from './filter-batcher.js';
import type { FetchPassEnd, FetchJob, FetchTaskReply } from './fetch-task.js';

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
      const startedAtMs = clock.nowMs();
      const bytesBefore = control.bytes;
      const pass = new FetchPass(job, compiler, compiled, cursor, control, () => clock.nowMs() > overdueAtMs);
      const end = pass.run();
      const results = pass.batchers.map((batcher) => batcher.result());
      const work = results.reduce((sum, { bytes }) => sum + bytes.length, control.bytes - bytesBefore);
      passes.push({ results, end, isSlow: clock.nowMs() - startedAtMs > SLOW_PASS_MS + work / SLOW_PASS_BYTES_PER_MS });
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

class FetchPass implements FetchPlace {
  readonly cursor: FrameCursor;
  readonly fetched: DataView;
  examined = 0;
  unvalidated = 0;
  /** In the order of the job's filters. */
  readonly batchers: readonly FilterBatcher[];
  private readonly leader: FilterBatcher;
  private readonly byFilter: FilterBatcher[] = [];
  private readonly job: FetchJob;
  private readonly compiler: ScanCompiler;
  private readonly schemas: CompiledFilterSet['schemas'];
  private readonly program: Program;
  private readonly control: SliceControl;
  private readonly isOverdue: () => boolean;
  /** The first acquired range that doesn't end before the current record. */
  private range = 0;
  /** True while no filter is a candidate for the records being read. */
  private isQuiet = false;

  constructor(
    job: FetchJob,
    compiler: ScanCompiler,
    compiled: CompiledFilterSet,
    cursor: FrameCursor,
    control: SliceControl,
    isOverdue: () => boolean,
  ) {
    const { records, filters, from, compression } = job;
    this.cursor = cursor;
    this.fetched = new DataView(records.buffer, records.byteOffset, records.length);
    this.job = job;
    this.compiler = compiler;
    this.schemas = compiled.schemas;
    this.program = compiled.program;
    this.program.partition = job.partition;
    this.control = control;
    this.isOverdue = isOverdue;
    const follower = { from, compression, skips: [], room: SHARED_PASS_BYTES_MAX / filters.length, isFirst: false };
    for (let filter = 0; filter < compiled.program.count; filter += 1) compiled.program.setActive(filter, false);
    this.batchers = filters.map((filter, index) => {
      compiled.program.setActive(filter, true);
      return (this.byFilter[filter] = new FilterBatcher(
        compiled.filters[filter]!.lowered,
        this,
        index === 0 ? job : follower,
      ));
    });
    this.leader = this.batchers[0]!;
  }

  /** Returns the leader's end, or null if the turn is over. It always gets past one record or batch, or ends. */
  run(): FetchPassEnd | null {
    const { cursor, control, leader } = this;
    this.open();
    let end: FetchPassEnd | null = null;
    do {
      if (cursor.leftInBatch === 0) this.step();
      if (this.isQuiet && this.skipRejected()) continue;
      const status = cursor.next();
      if (status === CURSOR_FRAME) {
        this.examine();
        end = leader.end;
      } else if (status === CURSOR_SKIPPED) {
        this.step();
        control.skipped();
      } else {
        end = status === CURSOR_DAMAGED ? { damage: cursor.fault } : {};
      }
    } while (end === null && control.check() === CHECK_GO_ON);
    this.step();
    return end && this.explained(end);
  }

  /** Adds what only the leader's end needs. The cursor is still at the record that ended it. */
  private explained(end: FetchPassEnd): FetchPassEnd {
    const { compiler, cursor } = this;
    if (end.wanted !== undefined) return { wanted: this.wantedByLeader() };
    if (end.fault === undefined) return end;
    const factsOf = faultFacts(this.schemas, compiler.limits, this.control);
    const { schema, ...facts } = factsOf(this.leader.filter, cursor.bytes, cursor.frame);
    return { fault: { ...end.fault, ...schemaMembers(schema), ...facts } };
  }

  /** Judges the record again, because followers and shortcuts note names too, and the leader must not wait for those. */
  private wantedByLeader(): SchemaName[] {
    const { schemaCache } = this.compiler;
    schemaCache.takeWanted();
    this.begin();
    this.program.evaluate(this.job.filters[0]!);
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
  }

  private step(): void {
    for (const batcher of this.batchers) batcher.step(this.cursor.reachedOffset);
  }

  private examine(): void {
    const { program, control } = this;
    const { frame } = this.cursor;
    const frameBytes = frame.frameEnd - frame.frameStart;
    control.passed(frameBytes);
    if (!this.isWanted(frame.offset)) return;
    this.begin();
    const count = program.select();
    this.isQuiet = count === 0 && this.job.acquired === undefined;
    for (let at = 0; at < count; at += 1) {
      const filter = program.candidates[at]!;
      const batcher = this.byFilter[filter]!;
      if (control.isEnded && batcher !== this.leader && this.isOverdue()) {
        batcher.stop({});
        continue;
      }
      batcher.take(program.evaluate(filter));
      if (batcher.end !== null) program.setActive(filter, false);
      control.evaluatedOn(frameBytes, program.work);
    }
    this.examined += 1;
    this.unvalidated += program.unvalidated;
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
    this.isQuiet = count > 0 && from + count === end;
    if (count === 0) return false;
    control.passed(cursor.rows.bytesOf(from, from + count), count);
    control.evaluated(program.evaluatedInSkipping);
    cursor.takeRows(count);
    this.examined += count;
    this.unvalidated += program.unvalidated;
    return true;
  }
}
