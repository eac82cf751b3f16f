/**
 * Runs the Kafka proxy's tasks on workers. Fetches wait for a worker in the same fair queue as HTTP scans, which shares
 * the workers among shards.
 *
 * Invariant: all fetches are one shard, so scans keep their share however many consumers there are. Filtering at the
 * ends of logs is another shard, so no backlog delays it. Other work is queued by filter, so a view gets no more worker
 * time by adding consumers.
 */
import { FairSemaphore, type Permit } from '../../../server/admission/fair-semaphore.js';
import {
  FETCH_FILTER_TASKS_MAX,
  FILTERS_PER_SLICE,
  TASK_SLICES_MAX,
} from '../../../core/limits/fetch-filter-limits.js';
import { DEADLINE_MS_DEFAULT } from '../../../core/limits/limits.js';
import { acquire, refuseClientGone, refusePermit } from '../../../server/run/acquire.js';
import type { RunnerOptions } from '../../../server/run/runner-options.js';
import type { FetchJob, FetchTask, FetchTaskReply } from '../../tasks/fetch/fetch-task.js';
import type { ViewJob, ViewTask, ViewTaskReply } from '../../tasks/fetch/view-task.js';
import { CONTROL_CELLS, type WorkerReply } from '../../../engine/scan/task.js';
import type { PlannedFilter } from './planned-filters.js';

export type SchedulerOptions = Pick<RunnerOptions, 'pool' | 'admission' | 'clock' | 'bounds'>;

export interface PlannedJob<Job> {
  readonly job: Job;
  /** In the job's order. */
  readonly filters: readonly PlannedFilter[];
}

type TaskMaker = (control: SharedArrayBuffer, bounds: SchedulerOptions['bounds']) => FetchTask | ViewTask;

export const SHARD = 'kafka listener';
export const LIVE_SHARD = 'kafka listener, at the end';

const UNBOUNDED = Number.MAX_SAFE_INTEGER / 2;

function queueFor(units: number): FairSemaphore {
  return new FairSemaphore({ units, queue: UNBOUNDED, holdersPerShard: UNBOUNDED, queuePerShard: 0 });
}

export class TaskScheduler {
  readonly #options: SchedulerOptions;
  /** Fetches wait here rather than fill the queues that scans need. The proxy bounds how many there are. */
  readonly #queue = queueFor(FETCH_FILTER_TASKS_MAX);
  /** Lets only one task for each worker wait in `SHARD`, which is served in order of arrival. */
  readonly #byFilter: FairSemaphore;
  /** Control cells that no task is using. */
  readonly #spareControls: SharedArrayBuffer[] = [];

  constructor(options: SchedulerOptions) {
    this.#options = options;
    this.#byFilter = queueFor(2 * this.workers);
  }

  get workers(): number {
    return this.#options.admission.turns.units;
  }

  /** Waits for a worker, or throws a `Refusal`. `work` may then `run` one task. `shard` may also name a filter. */
  async take<T>(shard: string, disconnected: AbortSignal, work: () => Promise<T>): Promise<T> {
    const { admission, clock } = this.#options;
    const permits: Permit[] = [];
    try {
      const isLive = shard === LIVE_SHARD;
      for (const semaphore of [...(isLive ? [] : [this.#byFilter]), this.#queue, admission.tasks, admission.turns]) {
        const name = isLive || semaphore === this.#byFilter ? shard : SHARD;
        const ask = { shard: name, units: 1, deadlineAtMs: clock.nowMs() + DEADLINE_MS_DEFAULT };
        const entry = (await acquire(semaphore, ask, clock, disconnected)) ?? refuseClientGone();
        permits.push('permit' in entry ? entry.permit : refusePermit(entry.refusal));
      }
      return await work();
    } finally {
      for (const permit of permits) permit.release(clock.nowMs());
    }
  }

  /** Runs the passes that readers own. */
  run(passes: readonly PlannedJob<FetchJob>[]): Promise<WorkerReply<FetchTaskReply>> {
    const jobs = passes.map(({ job }) => job);
    return this.#run(passes, (control, bounds) => ({ kind: 'fetch', jobs, control, bounds }));
  }

  /** Runs the passes that fill view logs. */
  runViews(all: readonly PlannedJob<ViewJob>[], resultBytesMax: number): Promise<WorkerReply<ViewTaskReply>> {
    const jobs = all.map(({ job }) => job);
    const slices = Math.min(Math.ceil(jobs[0]!.filters.length / FILTERS_PER_SLICE), TASK_SLICES_MAX);
    return this.#run(all, (control, { recordsMax, bytesMax, timeMaxMs }) => {
      const bounds = { recordsMax: slices * recordsMax, bytesMax: slices * bytesMax, timeMaxMs: slices * timeMaxMs };
      return { kind: 'views', jobs, resultBytesMax, control, bounds };
    });
  }

  async #run<Reply extends FetchTaskReply | ViewTaskReply>(
    programs: readonly PlannedJob<unknown>[],
    taskOf: TaskMaker,
  ): Promise<WorkerReply<Reply>> {
    const { pool, bounds, clock } = this.#options;
    const control = this.#spareControls.pop() ?? new SharedArrayBuffer(CONTROL_CELLS * Int32Array.BYTES_PER_ELEMENT);
    const startMs = clock.nowMs();
    const reply = await pool.run<Reply>(taskOf(control, bounds));
    charge(programs, 'ok' in reply ? reply.ok.spentMs : undefined, clock.nowMs() - startMs);
    // A lost worker may still write to its cells.
    if ('ok' in reply) this.#spareControls.push(control);
    return reply;
  }
}

/** Adds the worker's time to each filter. A lost worker reports no times, so the task's time is split among them. */
function charge(jobs: readonly PlannedJob<unknown>[], spentMs: Float32Array | undefined, taskMs: number): void {
  let at = 0;
  for (const { filters } of jobs)
    for (const filter of filters) filter.spentMs += spentMs?.[at++] ?? taskMs / jobs.length / filters.length;
}
