/**
 * Filters fetches for the Kafka listener (docs/contract/kafka-fetches.md).
 *
 * Invariants:
 * - A fetch uses one worker at a time, and waits for a turn like a slice. All fetches are one shard, so scans keep
 *   their share however many consumers there are.
 * - The partitions of a fetch travel in one task, and take turns to come first in it.
 * - No worker and no turn is held while a run waits for the schema registry.
 * - A request gets a worker's problem only after it has failed in a task of its own.
 * - Whatever throws, a turn releases its passes. And a run waits for another's pass only until its own time is up.
 */
import { FairSemaphore, type Permit } from '../../admission/fair-semaphore.js';
import { INTERNAL_FAULT, type Problem, Refusal } from '../../core/error-codes.js';
import { DEADLINE_MS_DEFAULT } from '../../core/limits/limits.js';
import {
  FETCH_FILTER_JOBS_MAX,
  FETCH_FILTER_MS_MAX,
  FETCH_FILTER_REST_MS_MAX,
  FETCH_FILTER_REST_MS_MIN,
  FETCH_FILTER_TURNS_MAX,
  FETCH_FILTERS_MAX,
  FETCH_TASK_BYTES,
  SCHEMA_WAIT_MS,
} from '../../core/limits/fetch-filter-limits.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import { CONTROL_CELLS, type WorkerReply } from '../../scan/task.js';
import type { FetchPassReply, FetchTaskReply } from '../../scan/fetch/fetch-task.js';
import { acquire, refusePermit, refuseClientGone } from '../../run/acquire.js';
import type { RunnerOptions } from '../../run/runner.js';
import { PlannedFilters } from './planned-filters.js';
import type { FilterResult, FetchFilterRequest, FiltersFetches } from './filter-request.js';
import { FilterRun } from './filter-run.js';
import { SchemaQuestions } from './schema-questions.js';
import { type LedPass, SharedPasses } from './shared-passes.js';

export interface FetchFilterOptions extends Pick<RunnerOptions, 'pool' | 'admission' | 'clock' | 'bounds' | 'fetched'> {
  /** Gets what only a mistake in Winnow can throw. */
  readonly onFault?: ((fault: unknown) => void) | undefined;
}

const SHARD = 'kafka listener';
const ANY = Number.MAX_SAFE_INTEGER / 2;

export class FetchFilter implements FiltersFetches {
  private readonly options: FetchFilterOptions;
  private readonly filters: PlannedFilters;
  private readonly sharing: SharedPasses;
  private readonly questions: SchemaQuestions;
  private readonly losses = new WorkerLosses();
  /** Fetches wait here rather than fill the queues that scans need. The listener bounds how many there are. */
  private readonly line = new FairSemaphore({
    units: FETCH_FILTER_TURNS_MAX,
    queue: ANY,
    holdersPerShard: ANY,
    queuePerShard: 0,
  });
  /** Control cells that no task is using. */
  private readonly controls: SharedArrayBuffer[] = [];

  constructor(options: FetchFilterOptions) {
    this.options = options;
    this.filters = new PlannedFilters(options.fetched);
    this.sharing = new SharedPasses(this.filters, options.clock);
    this.questions = new SchemaQuestions(options.clock);
  }

  /** The memory of the passes that wait for more readers. */
  get keptBytes(): number {
    return this.sharing.bytes;
  }

  async filter(requests: readonly FetchFilterRequest[], gone: AbortSignal): Promise<FilterResult[]> {
    const endsAtMs = this.options.clock.nowMs() + FETCH_FILTER_MS_MAX;
    const begun: (FilterRun | FilterResult)[] = [];
    for (const request of requests) {
      try {
        const filter = this.filters.find(request.entry) ?? (await this.filters.plan(request.entry, endsAtMs, gone));
        begun.push(new FilterRun(request, filter));
      } catch (thrown) {
        begun.push({ problem: this.problemOf(thrown) });
      }
    }
    const open = new Set(begun.filter((run) => run instanceof FilterRun));
    for (const run of open) this.losses.apply(run, this.options.clock.nowMs());
    try {
      await this.drive(open, endsAtMs, gone);
    } catch (thrown) {
      const problem = this.problemOf(thrown);
      for (const run of open) run.fail(problem);
    }
    return begun.map((run) => (run instanceof FilterRun ? this.resultOf(run) : run));
  }

  private resultOf(run: FilterRun): FilterResult {
    const result = run.result();
    const question = this.questions.leftBy(run);
    return 'problem' in result || question === undefined ? result : { ...result, question };
  }

  /** Goes on until `open` is empty. Throws a `Refusal` if it gets no turn. */
  private async drive(open: Set<FilterRun>, endsAtMs: number, gone: AbortSignal): Promise<void> {
    const { admission, clock } = this.options;
    while (open.size > 0) {
      const { leaders, awaited } = this.sort(open, endsAtMs);
      if (leaders.length === 0) {
        await this.waitFor(awaited, endsAtMs);
        continue;
      }
      const permits: Permit[] = [];
      try {
        for (const semaphore of [this.line, admission.tasks, admission.turns])
          permits.push(await this.enter(semaphore, gone));
        // Other fetches may have done the work during the wait.
        await this.runTurn(this.sort(open, endsAtMs).leaders, open);
      } finally {
        for (const permit of permits) permit.release(clock.nowMs());
      }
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

  /** Removes the runs that are done. Returns those that need a pass, and something that another run waits for. */
  private sort(open: Set<FilterRun>, endsAtMs: number): { leaders: FilterRun[]; awaited: Promise<void> | undefined } {
    const isLate = this.options.clock.nowMs() >= endsAtMs;
    const leaders: FilterRun[] = [];
    let awaited: Promise<void> | undefined;
    for (const run of open) {
      if (run.asking !== undefined) {
        awaited ??= run.asking;
        continue;
      }
      const coming = this.sharing.follow(run);
      // Even a late run gets one pass, or a slow partition could stall the others for good.
      if (run.end !== null || (isLate && run.hasMoved)) open.delete(run);
      else if (coming === undefined || isLate) leaders.push(run);
      else awaited = coming.ended;
    }
    return { leaders, awaited };
  }

  private async runTurn(leaders: readonly FilterRun[], open: Set<FilterRun>): Promise<void> {
    if (leaders.length === 0) return;
    let announce!: () => void;
    const ended = new Promise<void>((resolve) => (announce = resolve));
    const passes: LedPass[] = [];
    try {
      for (const run of forOneTask(leaders)) {
        // A run that follows an earlier pass of this task needs none of its own, as with two views of one base.
        const isFollowing = passes.length > 0 && this.sharing.follow(run) !== undefined;
        if (!isFollowing && run.end === null) passes.push(this.sharing.lead(run, ended));
      }
      const reply = await this.runTask(passes);
      for (const [index, pass] of passes.entries()) {
        const answer = 'ok' in reply ? reply.ok.passes[index] : reply;
        // The turn was over before this pass.
        if (answer === undefined) continue;
        this.sharing.finish(pass, answer);
        if ('problem' in answer) this.takeProblem(pass, answer.problem, 'ok' in reply ? undefined : passes.length);
        else this.takeResult(pass, answer);
        open.delete(pass.leader);
        open.add(pass.leader);
      }
    } finally {
      for (const pass of passes) this.sharing.release(pass);
      announce();
    }
  }

  private takeResult({ leader, followers }: LedPass, { results, end }: FetchPassReply): void {
    leader.take(results[0]!, end, followers.size > 0);
    if (end?.wanted === undefined) return;
    // Only a worker that knows of a registry wants schemas.
    const met = leader.met ?? this.options.fetched!.metIn(leader.request.topic);
    leader.asking = this.questions
      .ask(leader, end.wanted, met)
      .then((question) => leader.takeAnswer(question))
      .catch((thrown: unknown) => leader.fail(this.problemOf(thrown)));
  }

  /** If the whole task has failed, `passesLost` is the number of its passes. */
  private takeProblem({ leader, filters }: LedPass, problem: Problem, passesLost: number | undefined): void {
    if (filters.length > 1 || (passesLost ?? 0) > 1) {
      leader.isAlone = true;
      return;
    }
    if (passesLost === undefined) leader.filter.hasFailed = true;
    else this.losses.note(leader, problem, this.options.clock.nowMs());
    leader.fail(problem);
  }

  private problemOf(thrown: unknown): Problem {
    if (thrown instanceof Refusal) return thrown.problem;
    this.options.onFault?.(thrown);
    return INTERNAL_FAULT;
  }

  private async runTask(passes: readonly LedPass[]): Promise<WorkerReply<FetchTaskReply>> {
    const { pool, bounds } = this.options;
    const control = this.controls.pop() ?? new SharedArrayBuffer(CONTROL_CELLS * Int32Array.BYTES_PER_ELEMENT);
    // A long compilation ends the turn, so there is only one.
    const compileMs = Math.max(
      ...passes.map(({ program, leader }) => program.compileMs + (leader.met?.compileMs ?? 0)),
    );
    const reply = await pool.run<FetchTaskReply>(
      { kind: 'fetch', jobs: passes.map(({ job }) => job), control, bounds },
      compileMs,
    );
    // A lost worker may still write to its cells.
    if ('ok' in reply) this.controls.push(control);
    return reply;
  }

  private async enter(semaphore: FairSemaphore, gone: AbortSignal): Promise<Permit> {
    const { clock } = this.options;
    const ask = { shard: SHARD, units: 1, deadlineAtMs: clock.nowMs() + DEADLINE_MS_DEFAULT };
    const entry = (await acquire(semaphore, ask, clock, gone)) ?? refuseClientGone();
    return 'permit' in entry ? entry.permit : refusePermit(entry.refusal);
  }
}

/** Returns the first run, and as many of the next as may join it. */
function forOneTask(runs: readonly FilterRun[]): readonly FilterRun[] {
  if (runs[0]!.isAlone) return runs.slice(0, 1);
  const taken: FilterRun[] = [];
  let bytes = 0;
  for (const run of runs) {
    if (run.isAlone || taken.length === FETCH_FILTER_JOBS_MAX || bytes >= FETCH_TASK_BYTES) break;
    taken.push(run);
    bytes += run.bytesLeft;
  }
  return taken;
}

interface Loss {
  readonly offset: number;
  readonly problem: Problem;
  readonly atMs: number;
  readonly restMs: number;
}

/** Remembers which filter lost a worker on which partition, and makes it rest if that repeats. */
class WorkerLosses {
  private readonly losses = new RecentlyUsed<Loss>(FETCH_FILTERS_MAX, Infinity);

  note(run: FilterRun, problem: Problem, nowMs: number): void {
    const before = this.lossAt(run);
    const restMs =
      before === undefined
        ? 0
        : Math.min(Math.max(2 * before.restMs, FETCH_FILTER_REST_MS_MIN), FETCH_FILTER_REST_MS_MAX);
    this.losses.set(run.key, { offset: run.next, problem, atMs: nowMs, restMs }, 0);
  }

  /** A run that starts where a worker was lost goes alone. During the rest it fails at once. */
  apply(run: FilterRun, nowMs: number): void {
    const loss = this.lossAt(run);
    if (loss === undefined) return;
    run.isAlone = true;
    if (nowMs < loss.atMs + loss.restMs) run.fail(loss.problem);
  }

  private lossAt(run: FilterRun): Loss | undefined {
    const loss = this.losses.size === 0 ? undefined : this.losses.get(run.key);
    return loss?.offset === run.next ? loss : undefined;
  }
}
