/**
 * Filters fetches for the Kafka listener (docs/contract/kafka-fetches.md).
 *
 * - A *run* (`filter-run.ts`) is the work on one partition of one fetch. It takes one or more passes.
 * - A *pass* is a worker's walk over a run's batches. That run is its *leader*. The filters of other readers may go
 *   along as *followers*, who then need no pass of their own (`../sharing/shared-passes.ts`). A pass that
 *   runs ahead of all readers has only followers.
 * - A *turn* is the use of a worker for one task, which holds the passes of one fetch.
 *
 * Invariants:
 * - A fetch uses one worker at a time, and waits for a turn like a slice. All fetches are one shard, so scans keep
 *   their share however many consumers there are. Passes at the end of kept logs are another, so no backlog delays them.
 * - The partitions of a fetch travel in one task, and take turns to come first in it.
 * - No worker and no turn is held while a run waits for the schema registry.
 * - A request gets a worker's problem only after it has failed in a task of its own.
 * - Whatever throws, a turn releases its passes. And a run waits for another's pass only until its own time is up.
 */
import { setMaxListeners } from 'node:events';
import { FairSemaphore, type Permit } from '../../admission/fair-semaphore.js';
import { INTERNAL_FAULT, type Problem, Refusal } from '../../core/error-codes.js';
import { DEADLINE_MS_DEFAULT } from '../../core/limits/limits.js';
import {
  FETCH_FILTER_JOBS_MAX,
  FETCH_FILTER_MS_MAX,
  FETCH_FILTER_TURNS_MAX,
  FETCH_TASK_BYTES,
  SCHEMA_WAIT_MS,
} from '../../core/limits/fetch-filter-limits.js';
import { CONTROL_CELLS, type WorkerReply } from '../../scan/task.js';
import type { FetchPassEnd, FetchTaskReply } from '../../scan/fetch/fetch-task.js';
import { acquire, refusePermit, refuseClientGone } from '../../run/acquire.js';
import type { RunnerOptions } from '../../run/runner.js';
import type { Followers } from './pass.js';
import { type PlannedPass, SharedPasses } from './shared-passes.js';
import type { PassResults } from './pass-results.js';
import { PlannedFilters } from './planned-filters.js';
import type { Arrival, FilterResult, FetchFilterRequest, FiltersFetches } from './filter-request.js';
import { FilterRun } from './filter-run.js';
import { SchemaQuestions } from './schema-questions.js';
import { WorkerLosses } from './worker-losses.js';

export interface FetchFilterOptions extends Pick<RunnerOptions, 'pool' | 'admission' | 'clock' | 'bounds' | 'fetched'> {
  /** The memory for results that wait for their readers. */
  readonly keptBytesMax: number;
  /** Gets what only a mistake in Winnow can throw. */
  readonly onFault?: ((fault: unknown) => void) | undefined;
}

interface NextWork {
  /** The runs that need a pass of their own. */
  readonly leaders: FilterRun[];
  /** Something that one of the other runs waits for: the registry's answer, or the end of a pass that it follows. */
  readonly awaited: Promise<void> | undefined;
}

const SHARD = 'kafka listener';
const LIVE_SHARD = 'kafka listener, at the end';
/** Never aborts. */
const NOBODY_LEAVES = new AbortController().signal;
setMaxListeners(0, NOBODY_LEAVES);
const UNBOUNDED = Number.MAX_SAFE_INTEGER / 2;

export class FetchFilter implements FiltersFetches {
  private readonly options: FetchFilterOptions;
  private readonly filters: PlannedFilters;
  private readonly sharing: SharedPasses;
  private readonly questions: SchemaQuestions;
  private readonly losses = new WorkerLosses();
  /** Fetches wait here rather than fill the queues that scans need. The listener bounds how many there are. */
  private readonly fetchQueue = new FairSemaphore({
    units: FETCH_FILTER_TURNS_MAX,
    queue: UNBOUNDED,
    holdersPerShard: UNBOUNDED,
    queuePerShard: 0,
  });
  /** Control cells that no task is using. */
  private readonly spareControls: SharedArrayBuffer[] = [];

  constructor(options: FetchFilterOptions) {
    this.options = options;
    this.filters = new PlannedFilters(options.fetched);
    this.sharing = new SharedPasses(this.filters, options.clock, options.keptBytesMax);
    this.questions = new SchemaQuestions(options.clock);
  }

  /** The memory of the passes that wait for more readers. */
  get keptBytes(): number {
    return this.sharing.bytes;
  }

  async filter(requests: readonly FetchFilterRequest[], gone: AbortSignal): Promise<FilterResult[]> {
    const endsAtMs = this.options.clock.nowMs() + FETCH_FILTER_MS_MAX;
    // A request whose filter can't be planned has its result at once.
    const runs: (FilterRun | FilterResult)[] = [];
    for (const request of requests) {
      try {
        const filter = this.filters.find(request.entry) ?? (await this.filters.plan(request.entry, endsAtMs, gone));
        runs.push(new FilterRun(request, filter));
      } catch (thrown) {
        runs.push({ problem: this.problemOf(thrown) });
      }
    }
    const unfinished = new Set(runs.filter((run) => run instanceof FilterRun));
    for (const run of unfinished) this.losses.apply(run, this.options.clock.nowMs());
    try {
      await this.finishRuns(unfinished, endsAtMs, gone);
    } catch (thrown) {
      const problem = this.problemOf(thrown);
      for (const run of unfinished) run.fail(problem);
    }
    return runs.map((run) => (run instanceof FilterRun ? this.resultOf(run) : run));
  }

  async filterAhead(parts: readonly (readonly Arrival[])[], isLive: boolean): Promise<void> {
    const runPart = async (arrivals: readonly Arrival[]): Promise<void> => {
      const left = new Set(arrivals.filter(({ followers, unjudged }) => followers.size > 0 && unjudged.bytesLeft > 0));
      while (left.size > 0 && !this.sharing.isCrowded())
        await this.inTurn(isLive ? LIVE_SHARD : SHARD, NOBODY_LEAVES, (ended) => this.runAhead(left, ended));
    };
    // The readers meet a problem in passes of their own, and report it.
    await Promise.all(parts.map((part) => runPart(part).catch((thrown: unknown) => this.problemOf(thrown))));
  }

  forget(followers: Followers, reader: unknown): void {
    this.sharing.forget(followers, reader);
  }

  private resultOf(run: FilterRun): FilterResult {
    const result = run.result();
    const question = this.questions.leftBy(run);
    return 'problem' in result || question === undefined ? result : { ...result, question };
  }

  /** Goes on until `unfinished` is empty. Throws a `Refusal` if it gets no turn. */
  private async finishRuns(unfinished: Set<FilterRun>, endsAtMs: number, gone: AbortSignal): Promise<void> {
    while (unfinished.size > 0) {
      const { leaders, awaited } = this.nextWork(unfinished, endsAtMs);
      if (leaders.length === 0) {
        await this.waitFor(awaited, endsAtMs);
        continue;
      }
      // Other fetches may have done the work during the wait for the turn.
      await this.inTurn(SHARD, gone, (ended) =>
        this.runLeaders(this.nextWork(unfinished, endsAtMs).leaders, unfinished, ended),
      );
    }
  }

  /** Waits for a turn, or throws a `Refusal`. `work` gets a promise for the end of the turn. */
  private async inTurn<T>(shard: string, gone: AbortSignal, work: (ended: Promise<void>) => Promise<T>): Promise<T> {
    const { admission, clock } = this.options;
    const permits: Permit[] = [];
    let endTurn!: () => void;
    try {
      for (const semaphore of [this.fetchQueue, admission.tasks, admission.turns])
        permits.push(await this.permitOf(semaphore, shard, gone));
      return await work(new Promise((resolve) => (endTurn = resolve))).finally(endTurn);
    } finally {
      for (const permit of permits) permit.release(clock.nowMs());
    }
  }

  /**
   * Waits at most until the fetch is late. After that its runs wait for no pass, but may still wait for the registry.
   */
  private async waitFor(awaited: Promise<void> | undefined, endsAtMs: number): Promise<void> {
    if (awaited === undefined) return;
    const leftMs = endsAtMs - this.options.clock.nowMs();
    let timer: NodeJS.Timeout | undefined;
    const isLate = new Promise((resolve) => (timer = setTimeout(resolve, leftMs > 0 ? leftMs : SCHEMA_WAIT_MS)));
    await Promise.race([awaited, isLate]).finally(() => clearTimeout(timer));
  }

  /** Removes the runs that are done. Says what the others need. */
  private nextWork(unfinished: Set<FilterRun>, endsAtMs: number): NextWork {
    const isLate = this.options.clock.nowMs() >= endsAtMs;
    const leaders: FilterRun[] = [];
    let awaited: Promise<void> | undefined;
    for (const run of unfinished) {
      if (run.asking !== undefined) {
        awaited ??= run.asking;
        continue;
      }
      const followed = this.sharing.follow(run);
      // Even a late run gets one pass, or a slow partition could stall the others for good.
      if (run.end !== null || (isLate && run.hasMoved)) unfinished.delete(run);
      else if (followed === undefined || isLate) leaders.push(run);
      else awaited = followed.ended;
    }
    return { leaders, awaited };
  }

  private async runLeaders(
    leaders: readonly FilterRun[],
    unfinished: Set<FilterRun>,
    ended: Promise<void>,
  ): Promise<void> {
    if (leaders.length === 0) return;
    const passes = new Map<PlannedPass, FilterRun>();
    try {
      for (const run of leaders[0]!.isAlone ? leaders.slice(0, 1) : forOneTask(leaders)) {
        // A run that follows an earlier pass of this task needs none of its own, as with two views of one base.
        const isFollowing = passes.size > 0 && this.sharing.follow(run) !== undefined;
        if (!isFollowing && run.end === null) passes.set(this.sharing.lead(run, ended), run);
      }
      const reply = await this.runTask([...passes.keys()]);
      for (const [index, [pass, leader]] of [...passes].entries()) {
        const answer = 'ok' in reply ? reply.ok.passes[index] : reply;
        // The turn was over before this pass.
        if (answer === undefined) continue;
        if ('problem' in answer)
          this.takeFailure(pass, leader, answer.problem, 'ok' in reply ? undefined : passes.size);
        else this.takeResult(leader, this.sharing.finish(pass, answer), answer.end);
        // The leader goes to the back, so that another partition comes first in the next task.
        unfinished.delete(leader);
        unfinished.add(leader);
      }
    } finally {
      for (const pass of passes.keys()) this.sharing.release(pass);
    }
  }

  /** Removes the arrivals that are done. */
  private async runAhead(left: Set<Arrival>, ended: Promise<void>): Promise<void> {
    const passes = new Map<PlannedPass, Arrival>();
    try {
      for (const arrival of forOneTask(left)) {
        const pass = this.sharing.runAhead(arrival, ended);
        if (pass === undefined) left.delete(arrival);
        else passes.set(pass, arrival);
      }
      if (passes.size === 0) return;
      const reply = await this.runTask([...passes.keys()]);
      for (const [index, [pass, arrival]] of [...passes].entries()) {
        const answer = 'ok' in reply ? reply.ok.passes[index] : reply;
        if (answer === undefined) continue;
        left.delete(arrival);
        if ('problem' in answer) {
          this.sharing.fail(pass);
          continue;
        }
        const results = this.sharing.finish(pass, answer);
        const [{ end }, { unjudged }] = [results, arrival];
        if (end !== undefined) unjudged.pass(end.lastOffset, unjudged.at + end.fetchedAt);
        if (end !== undefined && answer.end === null && unjudged.bytesLeft > 0 && !unjudged.damage) left.add(arrival);
        results.release();
      }
    } finally {
      for (const pass of passes.keys()) this.sharing.release(pass);
    }
  }

  private takeResult(leader: FilterRun, results: PassResults, end: FetchPassEnd | null): void {
    leader.take(results, end);
    results.release();
    if (end?.wanted === undefined) return;
    // Only a worker that knows of a registry wants schemas.
    const met = leader.met ?? this.options.fetched!.metIn(leader.request.topic);
    leader.asking = this.questions
      .ask(leader, end.wanted, met)
      .then((question) => leader.takeAnswer(question))
      .catch((thrown: unknown) => leader.fail(this.problemOf(thrown)));
  }

  /**
   * The worker refused this pass, or the whole task of `passCount` passes failed, as when its worker is lost. The leader
   * is the cause only if nothing else ran with it. Otherwise it tries alone.
   */
  private takeFailure(pass: PlannedPass, leader: FilterRun, problem: Problem, passCount: number | undefined): void {
    this.sharing.fail(pass);
    if (pass.filters.length > 1 || (passCount ?? 1) > 1) {
      leader.isAlone = true;
      return;
    }
    if (passCount === undefined) leader.filter.hasFailed = true;
    else this.losses.note(leader, problem, this.options.clock.nowMs());
    leader.fail(problem);
  }

  private problemOf(thrown: unknown): Problem {
    if (thrown instanceof Refusal) return thrown.problem;
    this.options.onFault?.(thrown);
    return INTERNAL_FAULT;
  }

  private async runTask(passes: readonly PlannedPass[]): Promise<WorkerReply<FetchTaskReply>> {
    const { pool, bounds } = this.options;
    const control = this.spareControls.pop() ?? new SharedArrayBuffer(CONTROL_CELLS * Int32Array.BYTES_PER_ELEMENT);
    // A long compilation ends the turn, so there is only one.
    const compileMs = Math.max(...passes.map((pass) => pass.compileMs));
    const reply = await pool.run<FetchTaskReply>(
      { kind: 'fetch', jobs: passes.map(({ job }) => job), control, bounds },
      compileMs,
    );
    // A lost worker may still write to its cells.
    if ('ok' in reply) this.spareControls.push(control);
    return reply;
  }

  private async permitOf(semaphore: FairSemaphore, shard: string, gone: AbortSignal): Promise<Permit> {
    const { clock } = this.options;
    const ask = { shard, units: 1, deadlineAtMs: clock.nowMs() + DEADLINE_MS_DEFAULT };
    const entry = (await acquire(semaphore, ask, clock, gone)) ?? refuseClientGone();
    return 'permit' in entry ? entry.permit : refusePermit(entry.refusal);
  }
}

/** Returns the first, and as many of the next as may join it. */
function forOneTask<Work extends FilterRun | Arrival>(all: Iterable<Work>): Work[] {
  const taken: Work[] = [];
  let bytes = 0;
  for (const work of all) {
    if ((work instanceof FilterRun && work.isAlone) || taken.length === FETCH_FILTER_JOBS_MAX) break;
    taken.push(work);
    bytes += work.unjudged.bytesLeft;
    if (bytes >= FETCH_TASK_BYTES) break;
  }
  return taken;
}
