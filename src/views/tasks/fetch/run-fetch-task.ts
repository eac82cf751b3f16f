/**
 * Runs a worker task that filters fetched Kafka batches, with the time limits of a scan's slice (about 10 ms). It runs
 * one pass after another.
 *
 * Invariants:
 * - The next task gets a new job, which starts at the next offset. Only partly compiled filters are kept for it.
 * - If one pass fails, the others still run.
 */
import type { Clock } from '../../../core/clock.js';
import type { Problem } from '../../../core/error-codes.js';
import { largeRecordBytes } from '../../../core/large-record.js';
import { SLOW_PASS_BYTES_PER_MS } from '../../../core/limits/fetch-filter-limits.js';
import { isCompilingOver } from '../../../engine/scan/compile-first.js';
import { CHECK_GO_ON, SliceControl } from '../../../engine/scan/control.js';
import { problemFrom, type SliceRunner } from '../../../engine/scan/slice.js';
import { FetchPass, type TaskContext } from './fetch-pass.js';
import type { FetchTask, FetchTaskReply } from './fetch-task.js';
import type { PassJob } from './pass-progress.js';
import { type ViewPassResult, ViewReplyWriter, type ViewTask, type ViewTaskReply } from './view-task.js';

/** Runs the task's jobs in order, until the task is over. Throws only if memory runs out. */
export function runFetchTask(runner: SliceRunner, task: FetchTask): FetchTaskReply {
  const context = new RunningTask(runner, task, task.jobs[0]?.owner?.workMax);
  const passes: FetchTaskReply['passes'][number][] = [];
  for (const job of task.jobs) {
    const reply = context.run(job, (pass) => pass.reply());
    if (reply === undefined) break;
    passes.push(reply);
    if (context.isOver()) break;
    context.filtersBefore += job.filters.length;
  }
  return { passes, spentMs: context.spentMs };
}

/** Like `runFetchTask`, for the passes that fill view logs. */
export function runViewTask(runner: SliceRunner, task: ViewTask): ViewTaskReply {
  const context = new RunningTask(runner, task);
  const writer = new ViewReplyWriter();
  const write = (pass: FetchPass): ViewPassResult => {
    const result = pass.viewResult();
    writer.add(result);
    return result;
  };
  for (const { scanKey, spec, filters, topic, compression, parts } of task.jobs) {
    for (const { partition, records, from, aborted = [], boundaries } of parts) {
      const job: PassJob = {
        scanKey,
        spec,
        filters,
        owner: undefined,
        cachedBytesMax: task.resultBytesMax - writer.bytes,
        answers: undefined,
        topic,
        partition,
        records,
        from,
        acquired: undefined,
        aborted,
        boundaries,
        compression,
      };
      const pass = context.run(job, write);
      if (pass === undefined) return writer.reply(context.spentMs);
      if ('problem' in pass) writer.add(pass);
      // Stop after an unfinished pass: readers couldn't reach the later results yet, which would only take memory.
      const isCut = 'hasEnded' in pass && !pass.hasEnded;
      if (isCut || writer.bytes >= task.resultBytesMax || context.isOver()) return writer.reply(context.spentMs);
    }
    context.filtersBefore += filters.length;
  }
  return writer.reply(context.spentMs);
}

class RunningTask implements TaskContext {
  readonly control: SliceControl;
  readonly clock: Clock;
  /** See `FetchTaskReply`. The current job's filters begin at `filtersBefore`. */
  readonly spentMs: Float32Array;
  filtersBefore = 0;
  readonly #runner: SliceRunner;
  readonly #startedAtMs: number;
  readonly #sliceMs: number;
  readonly #cpuMsBefore: number;
  #workMsMax: number;
  #overdueAtMs: number;

  constructor(runner: SliceRunner, { control, bounds, jobs }: FetchTask | ViewTask, workMax?: number) {
    const { clock, isAwaited, cpuMs } = runner.deps;
    const mayGoOn = (): boolean => {
      if (isAwaited?.() !== false) return false;
      // Nobody waits for this worker, so extend the task. It keeps one slice's time to finish its batch.
      this.#workMsMax = Math.max(this.#workMsMax, clock.nowMs() - this.#startedAtMs + bounds.timeMaxMs);
      return true;
    };
    this.control = new SliceControl({ control, bounds, clock, deadlineAtMs: Infinity, mayGoOn, workMax });
    this.clock = clock;
    this.spentMs = new Float32Array(jobs.reduce((sum, { filters }) => sum + filters.length, 0));
    this.#runner = runner;
    this.#startedAtMs = clock.nowMs();
    this.#sliceMs = bounds.timeMaxMs;
    this.#cpuMsBefore = cpuMs?.() ?? 0;
    this.#workMsMax = 2 * bounds.timeMaxMs;
    this.#overdueAtMs = this.#startedAtMs + this.#workMsMax;
  }

  /** Runs one pass. Its batches can be read only while `read` runs. Undefined if the task ended in compiling. */
  run<Result>(job: PassJob, read: (pass: FetchPass) => Result): Result | { readonly problem: Problem } | undefined {
    const { compiler, cursor, deps } = this.#runner;
    const startMs = this.clock.nowMs();
    try {
      compiler.schemaCache.learn(job.answers);
      const isSliceOver = (): boolean => isCompilingOver(deps, this.#startedAtMs, this.#sliceMs);
      const filters = compiler.prepareFilters(job.scanKey, job.spec, isSliceOver);
      if (filters === undefined) return undefined;
      const pass = new FetchPass(job, compiler, filters, cursor, this);
      pass.run();
      const result = read(pass);
      pass.shareTime(this.clock.nowMs() - startMs, this.spentMs, this.filtersBefore);
      pass.release();
      return result;
    } catch (thrown) {
      return { problem: problemFrom(thrown, deps) };
    } finally {
      compiler.tape.release();
    }
  }

  /** Call it after each pass. */
  isOver(): boolean {
    this.control.noteSkip();
    return this.control.check() !== CHECK_GO_ON;
  }

  isOverdue(nowMs: number): boolean {
    if (nowMs <= this.#overdueAtMs) return false;
    // Allow extra time for large records: each filter that is stopped at one would later decode it again.
    const decodingMs = largeRecordBytes() / SLOW_PASS_BYTES_PER_MS;
    this.#overdueAtMs = this.#startedAtMs + this.#workMsMax + decodingMs + this.idleMs();
    return nowMs > this.#overdueAtMs;
  }

  idleMs(): number {
    const { cpuMs } = this.#runner.deps;
    if (cpuMs === undefined) return 0;
    return Math.max(this.clock.nowMs() - this.#startedAtMs - (cpuMs() - this.#cpuMsBefore), 0);
  }
}
