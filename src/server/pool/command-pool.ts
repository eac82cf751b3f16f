/**
 * Runs the tasks of a CLI command: on the main thread (its "own thread") at first, and also on workers once there is
 * enough work to justify starting them.
 *
 * Invariants:
 * - The event loop runs before each task on the main thread, so sockets, output, signals and timers are served.
 * - A free worker gets a task before the main thread does, which also has to read and print.
 * - `run` never rejects. If a task times out or throws on the main thread, that thread runs no more tasks. Workers take
 *   over, and begin with the task that timed out.
 */
import type { EventLoopUtilization } from 'node:perf_hooks';
import type { WorkerReply, WorkerTask } from '../../engine/scan/task.js';
import { LOST_WORKER } from './lost-worker.js';
import type { TaskPool } from './scan-pool.js';
import type { WorkerDemand } from './worker-demand.js';

export interface CommandPoolOptions {
  /** How many tasks may run at once. */
  readonly threads: number;
  readonly processors: number;
  readonly demand: Pick<WorkerDemand, 'after'>;
  /** Runs a task on this thread. Returns undefined if it took too long (`own-thread.ts`). Throws only if memory runs out. */
  runHere(task: WorkerTask): WorkerReply<unknown> | undefined;
  /** Starts one worker, and resolves when it is ready. `signal` aborts the start. */
  startWorker(signal: AbortSignal): Promise<TaskPool>;
  onFault(fault: Error): void;
}

interface Job {
  readonly request: Parameters<TaskPool['run']>;
  answer(reply: WorkerReply<unknown>): void;
}

/** The length of a slice on the main thread. It must be short if workers wait for their next tasks. */
const OWN_SLICE_MS = { alone: 50, withWorkers: 8 } as const;

/**
 * A slice can overrun because of a step that can't be interrupted, such as decompressing a large batch, and the next
 * slice may have to repeat that step. So a slice gets `times` times the recent overrun, which decays by `fades`.
 */
const OVERRUN = { times: 8, fades: 0.8 } as const;

/** With this many workers, the main thread only hands out tasks: running its own would keep the workers waiting. */
const DISPATCH_ONLY_WORKERS_MIN = 4;

export class CommandPool implements TaskPool {
  private readonly options: CommandPoolOptions;
  private readonly jobs: Job[] = [];
  private readonly starts: Promise<void>[] = [];
  private readonly workers: TaskPool[] = [];
  private readonly idle: TaskPool[] = [];
  private readonly closing = new AbortController();
  private failedStarts = 0;
  private overrunMs = 0;
  private isTurnDue = false;
  private isBroken = false;
  /** The event loop's times at the end of the latest task. */
  private loop: EventLoopUtilization | undefined;

  constructor(options: CommandPoolOptions) {
    this.options = options;
  }

  run<T>(...request: Job['request']): Promise<WorkerReply<T>> {
    return new Promise((resolve) => {
      this.jobs.push({ request, answer: (reply) => resolve(reply as WorkerReply<T>) });
      this.dispatch();
    });
  }

  async close(): Promise<void> {
    this.closing.abort();
    this.dispatch();
    await Promise.all(this.starts);
    await Promise.all(this.workers.map((worker) => worker.close()));
  }

  private dispatch(): void {
    const { jobs, idle } = this;
    const hasNoThread = this.isBroken && this.failedStarts === this.starts.length;
    if (hasNoThread || this.closing.signal.aborted)
      for (const job of jobs.splice(0)) job.answer({ problem: LOST_WORKER });
    while (jobs.length > 0 && idle.length > 0) void this.runOn(idle.pop()!, jobs.shift()!);
    if (jobs.length === 0 || this.isTurnDue || this.isBroken || this.workers.length >= DISPATCH_ONLY_WORKERS_MIN)
      return;
    this.isTurnDue = true;
    setImmediate(() => this.runNextOnMainThread());
  }

  private async runOn(worker: TaskPool, job: Job): Promise<void> {
    job.answer(await worker.run(...job.request));
    this.idle.push(worker);
    this.dispatch();
  }

  private runNextOnMainThread(): void {
    this.isTurnDue = false;
    const job = this.jobs.shift();
    if (job === undefined) return;
    try {
      const reply = this.runTimed(job.request[0]);
      if (reply !== undefined) {
        job.answer(reply);
      } else {
        this.jobs.unshift(job);
        this.leaveToWorkers();
      }
    } catch (thrown) {
      this.options.onFault(thrown as Error);
      job.answer({ problem: LOST_WORKER });
      this.leaveToWorkers();
    }
    this.dispatch();
  }

  /** Stops using the main thread. Only its tasks measure the demand, so start all workers that may be needed now. */
  private leaveToWorkers(): void {
    this.isBroken = true;
    const { threads, processors } = this.options;
    const missing = Math.min(threads, processors) - (this.starts.length - this.failedStarts);
    for (let added = 0; added < missing; added++) this.starts.push(this.addWorker());
  }

  private runTimed(task: WorkerTask): WorkerReply<unknown> | undefined {
    const { threads, processors, demand } = this.options;
    const began = performance.eventLoopUtilization();
    const { active: otherMs, idle: idleMs } = performance.eventLoopUtilization(began, this.loop ?? began);
    const usage = process.cpuUsage();
    const sliceMs = Math.max(
      OWN_SLICE_MS[this.workers.length > 0 ? 'withWorkers' : 'alone'],
      OVERRUN.times * this.overrunMs,
    );
    const reply = this.runHere(task, sliceMs);
    const { user, system } = process.cpuUsage(usage);
    this.loop = performance.eventLoopUtilization();
    // Waiting for a processor is no reason for more threads.
    const taskMs = Math.min(this.loop.active - began.active, (user + system) / 1000);
    this.overrunMs = Math.max(taskMs - sliceMs, OVERRUN.fades * this.overrunMs);
    const workersLeft = workersMax(threads, processors) - this.starts.length;
    const wanted = Math.min(workersLeft, demand.after({ taskMs, otherMs, idleMs, waiting: this.jobs.length }));
    for (let added = 0; added < wanted; added++) this.starts.push(this.addWorker());
    return reply;
  }

  /** Clones the task and reply as `postMessage` would, except for slices, whose buffers would be transferred anyway. */
  private runHere(task: WorkerTask, sliceMs: number): WorkerReply<unknown> | undefined {
    const { runHere } = this.options;
    if (task.kind !== 'slice' && task.kind !== 'chunks') return structuredClone(runHere(structuredClone(task)));
    const timeMaxMs = Math.min(task.bounds.timeMaxMs, sliceMs);
    return runHere({ ...task, bounds: { ...task.bounds, timeMaxMs } });
  }

  private async addWorker(): Promise<void> {
    const { signal } = this.closing;
    try {
      const worker = await this.options.startWorker(signal);
      this.workers.push(worker);
      this.idle.push(worker);
    } catch (thrown) {
      this.failedStarts += 1;
      if (!signal.aborted) this.options.onFault(thrown as Error);
    }
    this.dispatch();
  }
}

/** One processor is reserved for the main thread, unless that thread only hands out tasks. */
function workersMax(threads: number, processors: number): number {
  return Math.min(threads, processors >= DISPATCH_ONLY_WORKERS_MIN ? processors : processors - 1);
}
