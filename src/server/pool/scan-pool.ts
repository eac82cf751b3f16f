/**
 * The pool of worker threads. Each runs one task at a time, is killed if that task gets stuck, and is replaced if it is
 * lost (docs/internals/architecture.md). Fairness is up to admission, which never admits more tasks at once than there
 * are workers.
 *
 * Invariants:
 * - Whatever happens to a worker, `run` resolves with a value or a problem. It never rejects.
 * - Only ready workers get tasks, so a task's time never includes starting a thread.
 * - A replaced worker is counted once.
 * - A list of filters that a worker has partly compiled goes to that worker again, unless a task waits for it already.
 *   Otherwise each worker of a busy pool would compile most of the list before the first one had all of it.
 */
import v8 from 'node:v8';
import type { Worker } from 'node:worker_threads';
import { Piscina } from 'piscina';
import type { Problem } from '../../core/error-codes.js';
import { startCollection } from '../../core/shared-garbage.js';
import { PAYLOAD_BYTES_MAX } from '../../core/limits/limits.js';
import { computeWorkerHeapMib, WORKER_YOUNG_MIB_MAX } from '../../core/limits/service-limits.js';
import type { WorkerReply, WorkerTask } from '../../engine/scan/task.js';
import type { WorkerSetup } from '../../engine/scan/worker-setup.js';
import { filtersOf } from './carried.js';
import { KillTimer } from './kill-timer.js';
import { PoolWorker } from './pool-worker.js';
import { LOST_WORKER } from './lost-worker.js';
import type { ThreadSetup } from './thread.js';

/** The workers' entry point, beside the compiled tree of this file. */
export const WORKER_URL = new URL('../../../workers/scan-worker.js', import.meta.url);

/** The file that Piscina loads into each thread. It loads the entry point and serves the thread's port. */
export const THREAD_URL = new URL('thread.js', import.meta.url);

/** Why a worker was replaced: it died by itself, its memory was exhausted, or its task ran too long. */
export const RESTART_REASONS = ['crashed', 'out_of_memory', 'killed'] as const;
export type RestartReason = (typeof RESTART_REASONS)[number];

/** Node's error code for a thread that ran out of memory. `thread.ts` uses it too. */
const OUT_OF_MEMORY_CODE = 'ERR_WORKER_OUT_OF_MEMORY';

export interface PoolOptions {
  /** Threads, at least 1. */
  readonly workers: number;
  readonly setup: WorkerSetup;
  /** The estimated memory that channels' filters may take in each worker. Its heap grows by that; by default, by none. */
  readonly channelFilterBytes?: number;
  /** A task that uses more CPU time than this is stopped with its worker (docs/contract/scan-protocol.md §4). */
  readonly killAfterMs: number;
  /** Called after a worker was lost. Its replacement is already starting. */
  readonly onRestart: (reason: RestartReason) => void;
  /** Called with errors from the threads, for the log. */
  readonly onFault: (fault: Error) => void;
  /** Default {@link WORKER_URL}. */
  readonly workerUrl?: URL;
  /** Default {@link THREAD_URL}. */
  readonly threadUrl?: URL;
}

/** Anything that can run tasks for the runner. */
export type TaskPool = Pick<ScanPool, 'run' | 'close'>;

export class ScanPool {
  /** The number of strings that workers have emptied because they may hold a hidden field. For the metrics. */
  stringsEmptied = 0;
  private readonly threads: Piscina;
  private readonly options: PoolOptions;
  /** Every worker whose thread is not known to be gone, ready or not. */
  private readonly alive = new Set<PoolWorker>();
  /** Ready workers without a task. The most recently used goes first, because its caches are warm. */
  private readonly idle: PoolWorker[] = [];
  /** Tasks waiting for a worker, in order. A task gets `null` if the thread that it waits for can't start. */
  private readonly waiting: ((worker: PoolWorker | null) => void)[] = [];
  /** The worker that has partly compiled these filters. */
  private readonly compiling = new WeakMap<SharedArrayBuffer, PoolWorker>();
  /** For a busy worker: the one task that waits for this very worker. It gets undefined if the worker ends. */
  private readonly waitingForWorker = new Map<PoolWorker, (worker: PoolWorker | undefined) => void>();
  /** How much of each thread's busy time is in `busyMsTotal`, which must not fall when a thread is replaced. */
  private readonly countedMs = new WeakMap<Worker, number>();
  private busyMsTotal = 0;
  private ready = 0;
  private running = 0;
  private isClosing = false;

  /** Spawns the threads. Callers use `start`, which also waits until they work. */
  private constructor(options: PoolOptions, lacksFlag = false) {
    this.options = options;
    const threadSetup: ThreadSetup = { ...options.setup, entryUrl: (options.workerUrl ?? WORKER_URL).href, lacksFlag };
    // These flags, for example from NODE_OPTIONS, would override `resourceLimits`, which the workers' caches are sized
    // for. V8 reads the flags when a thread starts, so the main thread keeps the heap that they gave it.
    v8.setFlagsFromString('--max-old-space-size=0 --max-semi-space-size=0 --max-heap-size=0');
    this.threads = new Piscina({
      filename: (options.threadUrl ?? THREAD_URL).href,
      minThreads: options.workers,
      maxThreads: options.workers,
      idleTimeout: Infinity,
      maxQueue: Infinity,
      concurrentTasksPerWorker: 1,
      // A thread gets only one Piscina task, so it never waits for another.
      atomics: 'disabled',
      resourceLimits: {
        maxOldGenerationSizeMb: computeWorkerHeapMib(options.channelFilterBytes ?? 0),
        maxYoungGenerationSizeMb: WORKER_YOUNG_MIB_MAX,
      },
      workerData: threadSetup,
      recordTiming: false,
    });
    this.threads.on('error', (fault: Error) => this.options.onFault(fault));
    // Deferred until Piscina has started any replacement thread.
    this.threads.on('workerDestroy', () => setImmediate(() => this.giveUpSurplus()));
    for (let index = 0; index < options.workers; index += 1) this.startWorker();
  }

  /**
   * Spawns the threads and runs `warmUp` once on each, so that a worker that cannot start is found now. Rejects with
   * the workers' own fault; the pool is then closed.
   */
  static async start(options: PoolOptions, warmUp: WorkerTask): Promise<ScanPool> {
    // Workers compile user input, so they refuse to start if strings can become code.
    v8.setFlagsFromString('--disallow-code-generation-from-strings');
    const pool = new ScanPool(options);
    try {
      await Promise.all([...pool.alive].map((worker) => pool.tryOut(worker, warmUp)));
      return pool;
    } catch (thrown) {
      await pool.close();
      throw new Error('the workers could not start', { cause: thrown });
    }
  }

  /** Starts one worker for a command that is already scanning. Rejects if it can't start, or if `signal` aborts first. */
  static async startOne(options: PoolOptions, signal: AbortSignal): Promise<ScanPool> {
    signal.throwIfAborted();
    const pool = new ScanPool({ ...options, workers: 1 }, true);
    const giveUp = (): void => void pool.close();
    signal.addEventListener('abort', giveUp);
    const fault = await Promise.race([...pool.alive].flatMap(({ ready, ended }) => [ready, ended]));
    signal.removeEventListener('abort', giveUp);
    if (fault === undefined) return pool;
    await pool.close();
    throw new Error("A worker thread couldn't start, so the command went on without it.", { cause: fault });
  }

  /** Has all threads collect their garbage. Shared memory is freed only when every thread that has seen it has done so. */
  collectGarbage(): void {
    startCollection();
    for (const worker of this.alive) if (worker.isReady) worker.askToCollect();
  }

  /** The number of started threads, idle or busy. */
  get workers(): number {
    return this.ready;
  }

  /** The number of running tasks. */
  get busy(): number {
    return this.running;
  }

  /**
   * Returns the time for which the threads have been busy, by their own event loops. Timing tasks from here would count
   * the wait for a late main thread, which would then look like a full pool.
   */
  busyMs(): number {
    for (const thread of this.threads.threads) {
      const { active } = thread.performance.eventLoopUtilization();
      const growth = active - (this.countedMs.get(thread) ?? 0);
      // A thread that has stopped reports 0.
      if (growth <= 0) continue;
      this.countedMs.set(thread, active);
      this.busyMsTotal += growth;
    }
    return this.busyMsTotal;
  }

  /**
   * Runs one task and returns its reply, or a retryable `backend` problem if the worker was lost. The buffers of the
   * scan's state are transferred, so the caller's views of them are empty afterwards. A lost worker may write to shared
   * memory until the promise given to `onLost` resolves.
   */
  async run<T>(task: WorkerTask, onLost?: (threadStopped: Promise<void>) => void): Promise<WorkerReply<T>> {
    const filters = filtersOf(task);
    const compiling = filters && this.compiling.get(filters);
    const taken = (compiling && (await this.takeThisWorker(compiling))) ?? this.takeWorker();
    // Don't await a free worker. It would sit idle while the main thread does other things.
    const worker = taken instanceof Promise ? await taken : taken;
    if (worker === null) return { problem: LOST_WORKER };
    this.running += 1;
    const { killAfterMs, setup } = this.options;
    const { payloadBytesMax = PAYLOAD_BYTES_MAX } = setup;
    const timer = new KillTimer({ killAfterMs, payloadBytesMax }, worker);
    const answer = await worker.run(task);
    timer.stop();
    this.running -= 1;
    if (answer === null) onLost?.(worker.threadStopped);
    if (answer === null) return { problem: worker.isKilled ? stuckProblem(timer) : LOST_WORKER };
    this.release(worker);
    if (filters !== undefined && 'reply' in answer) {
      if (answer.reply.paused === undefined) this.compiling.delete(filters);
      else if (compiling === undefined || !this.alive.has(compiling)) this.compiling.set(filters, worker);
    }
    if ('reply' in answer && 'ok' in answer.reply) this.stringsEmptied += answer.reply.emptied ?? 0;
    if ('reply' in answer) return answer.reply as WorkerReply<T>;
    this.options.onFault(answer.thrown);
    return { problem: LOST_WORKER };
  }

  /** Stops the threads. Running tasks are answered with a problem. Idempotent. */
  async close(): Promise<void> {
    this.isClosing = true;
    for (const resolveWaiter of this.waiting.splice(0)) resolveWaiter(null);
    await this.threads.destroy();
    await Promise.all([...this.alive].map(({ ended }) => ended));
  }

  /**
   * Runs `warmUp` on a worker once it is ready, with no timeout. Rejects if the thread can't start or that task fails.
   */
  private async tryOut(worker: PoolWorker, warmUp: WorkerTask): Promise<void> {
    const fault = await Promise.race([worker.ready, worker.ended]);
    if (fault !== undefined) throw fault;
    const answer = await worker.run(warmUp);
    if (answer === null) throw await worker.ended;
    if ('thrown' in answer) throw answer.thrown;
    if ('problem' in answer.reply) throw new Error(`a worker's first task failed: ${answer.reply.problem.detail}`);
  }

  /** Takes a ready worker for one task. Returns `null` if there won't be one. */
  private takeWorker(): PoolWorker | null | Promise<PoolWorker | null> {
    if (this.isClosing) return null;
    const worker = this.idle.pop();
    if (worker !== undefined) return worker;
    // A thread that failed to start is retried only when a task needs it.
    if (this.alive.size < this.options.workers) this.startWorker();
    return new Promise((resolve) => this.waiting.push(resolve));
  }

  /** Takes `worker` once it is free. Returns undefined if it is gone, or if another task already waits for it. */
  private async takeThisWorker(worker: PoolWorker): Promise<PoolWorker | undefined> {
    if (this.isClosing || !this.alive.has(worker) || this.waitingForWorker.has(worker)) return undefined;
    const idleIndex = this.idle.indexOf(worker);
    if (idleIndex >= 0) return this.idle.splice(idleIndex, 1)[0];
    return new Promise((resolve) => this.waitingForWorker.set(worker, resolve));
  }

  /** Gives a free worker to the next waiting task, or marks it idle. */
  private release(worker: PoolWorker): void {
    if (!this.alive.has(worker)) return;
    const next = this.waitingForWorker.get(worker) ?? this.waiting.shift();
    this.waitingForWorker.delete(worker);
    if (next === undefined) this.idle.push(worker);
    else next(worker);
  }

  private startWorker(): void {
    const worker = new PoolWorker(this.threads);
    this.alive.add(worker);
    void worker.ready.then(() => {
      this.ready += 1;
      this.release(worker);
    });
    void worker.ended.then((fault) => this.onWorkerEnd(worker, fault));
  }

  /** Gives up the workers that will get no thread. Piscina doesn't replace a thread that failed to start. */
  private giveUpSurplus(): void {
    if (this.isClosing) return;
    const waiting = [...this.alive].filter((worker) => !worker.isReady && !worker.isGivenUp);
    const comingCount = Math.max(0, this.threads.threads.length - this.ready);
    for (const worker of waiting.slice(comingCount)) worker.giveUp();
  }

  private onWorkerEnd(worker: PoolWorker, fault: Error): void {
    this.alive.delete(worker);
    this.waitingForWorker.get(worker)?.(undefined);
    this.waitingForWorker.delete(worker);
    const idleIndex = this.idle.indexOf(worker);
    if (idleIndex >= 0) this.idle.splice(idleIndex, 1);
    if (worker.isReady) this.ready -= 1;
    if (this.isClosing) return;
    if (!worker.isKilled && !worker.isGivenUp) this.options.onFault(fault);
    if (worker.isReady) {
      this.startWorker();
      this.options.onRestart(restartReason(worker, fault));
    } else {
      this.waiting.shift()?.(null);
      if (this.waiting.length > 0) this.startWorker();
    }
  }
}

function stuckProblem({ allowedMs: limit, stalledMs }: KillTimer): Problem {
  const detail =
    stalledMs === undefined
      ? `The worker took longer than ${limit} ms of CPU time and was stopped. Try again; if it happens again, simplify the filter.`
      : `The worker did nothing for ${Math.round(stalledMs / 1000)} s and was stopped. It may wait for a disk that doesn't answer.`;
  return { code: 'backend', retryable: true, detail, limit };
}

function restartReason({ isKilled }: PoolWorker, fault: NodeJS.ErrnoException): RestartReason {
  if (isKilled) return 'killed';
  return fault.code === OUT_OF_MEMORY_CODE ? 'out_of_memory' : 'crashed';
}
