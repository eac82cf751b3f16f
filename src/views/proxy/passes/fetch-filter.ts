/**
 * Filters the batches of a Fetch on the workers. Each partition gets a `FilterRun`, which needs one or more passes. A
 * run owns such a pass, or takes the results of another reader's pass (`shared-passes.ts`).
 *
 * Invariants:
 * - A fetch uses one worker at a time.
 * - The partitions of a fetch travel in one task, and take turns to come first in it.
 * - No worker is held while a run waits for the schema registry.
 * - A request gets a worker's problem only after it has failed in a task of its own.
 * - A task releases its passes even if something throws. A run waits for another run's pass only until its own
 *   deadline.
 */
import { INTERNAL_FAULT, type Problem, Refusal } from '../../../core/error-codes.js';
import {
  FETCH_FILTER_JOBS_MAX,
  FETCH_FILTER_MS_MAX,
  FETCH_TASK_BYTES,
  SCHEMA_WAIT_MS,
  SHARED_PASS_BYTES_MAX,
  SHARED_PASS_SHARE,
} from '../../../core/limits/fetch-filter-limits.js';
import type { Registry } from '../../../server/run/registries.js';
import type { FetchPassEnd } from '../../tasks/fetch/fetch-task.js';
import type { ResolvedEntry } from '../../../engine/scan/plan/plan-resolved.js';
import { CostlyRecords } from './costly-records.js';
import type { FilterResult, FetchFilterRequest, FiltersFetches } from './filter-request.js';
import { FilterRun } from './filter-run.js';
import type { PassResults } from './pass-results.js';
import { type PlannedFilter, PlannedFilters } from './planned-filters.js';
import { ResultMemory } from './result-memory.js';
import { SchemaLookups } from './schema-lookups.js';
import { type PlannedPass, SharedPasses } from './shared-passes.js';
import { SizeStops } from './size-stops.js';
import { ProgramsByTopic } from './topic-programs.js';
import { type SchedulerOptions, TaskScheduler } from './task-scheduler.js';
import { ViewPasses } from './view-passes.js';
import { WorkerLosses } from './worker-losses.js';
import { resolvedWithin } from '../../../connectors/remote/resolved-within.js';

export interface FetchFilterOptions extends SchedulerOptions, Pick<Registry, 'fetched'> {
  /** The memory for results that wait for their readers. */
  readonly keptBytesMax: number;
  /** Called with unexpected exceptions, which are bugs in Winnow. */
  readonly onFault?: ((fault: unknown) => void) | undefined;
}

interface NextWork {
  /** The runs that need a pass of their own. */
  readonly owners: FilterRun[];
  /** Something that one of the other runs waits for: the registry's answer, or the end of a pass that it follows. */
  readonly awaited: Promise<void> | undefined;
}

export class FetchFilter implements FiltersFetches {
  readonly memory: ResultMemory;
  readonly viewPasses: ViewPasses;
  readonly costly = new CostlyRecords();
  private readonly options: FetchFilterOptions;
  private readonly filters: PlannedFilters;
  private readonly sharing: SharedPasses;
  private readonly schemaLookups: SchemaLookups;
  private readonly losses = new WorkerLosses();
  private readonly stops = new SizeStops();
  private readonly scheduler: TaskScheduler;

  constructor(options: FetchFilterOptions) {
    const { clock, fetched, keptBytesMax } = options;
    this.options = options;
    this.filters = new PlannedFilters(fetched);
    this.memory = new ResultMemory(keptBytesMax, clock);
    this.scheduler = new TaskScheduler(options);
    const programs = new ProgramsByTopic();
    const resultBytesMax = Math.min(SHARED_PASS_BYTES_MAX, keptBytesMax * SHARED_PASS_SHARE);
    this.sharing = new SharedPasses(programs, this.memory, clock, resultBytesMax);
    this.viewPasses = new ViewPasses(this.scheduler, programs, clock, resultBytesMax);
    this.schemaLookups = new SchemaLookups(clock);
  }

  find(entry: ResolvedEntry): PlannedFilter | undefined {
    return this.filters.find(entry);
  }

  async plan(entry: ResolvedEntry, disconnected: AbortSignal): Promise<PlannedFilter | { readonly problem: Problem }> {
    try {
      const endsAtMs = this.options.clock.nowMs() + FETCH_FILTER_MS_MAX;
      return this.filters.find(entry) ?? (await this.filters.plan(entry, endsAtMs, disconnected));
    } catch (thrown) {
      return { problem: this.problemOf(thrown) };
    }
  }

  async filter(requests: readonly FetchFilterRequest[], disconnected: AbortSignal): Promise<FilterResult[]> {
    const endsAtMs = this.options.clock.nowMs() + FETCH_FILTER_MS_MAX;
    // A request whose filter can't be planned has its result at once.
    const runs: (FilterRun | FilterResult)[] = [];
    for (const request of requests) {
      try {
        const filter =
          this.filters.find(request.entry) ?? (await this.filters.plan(request.entry, endsAtMs, disconnected));
        runs.push(new FilterRun(request, filter));
      } catch (thrown) {
        runs.push({ problem: this.problemOf(thrown) });
      }
    }
    const unfinished = new Set(runs.filter((run) => run instanceof FilterRun));
    for (const run of unfinished) {
      run.setProbe(this.costly.probeAt(run.position));
      this.losses.apply(run, this.options.clock.nowMs());
      this.stops.apply(run);
    }
    try {
      await this.finishRuns(unfinished, endsAtMs, disconnected);
    } catch (thrown) {
      const problem = this.problemOf(thrown);
      for (const run of unfinished) run.fail(problem);
    }
    return runs.map((run) => (run instanceof FilterRun ? this.resultOf(run) : run));
  }

  private resultOf(run: FilterRun): FilterResult {
    const result = run.result();
    const schemaLookup = this.schemaLookups.leftBy(run);
    return 'problem' in result || schemaLookup === undefined ? result : { ...result, schemaLookup };
  }

  /** Goes on until `unfinished` is empty. Throws a `Refusal` if it gets no worker. */
  private async finishRuns(unfinished: Set<FilterRun>, endsAtMs: number, disconnected: AbortSignal): Promise<void> {
    while (unfinished.size > 0) {
      const { owners, awaited } = this.nextWork(unfinished, endsAtMs);
      if (owners.length === 0) {
        await this.waitFor(awaited, endsAtMs);
        continue;
      }
      await this.scheduler.take(`filter ${owners[0]!.filter.serial}`, disconnected, () => {
        const { promise: ended, resolve: endTask } = Promise.withResolvers<void>();
        // Other fetches may have done the work during the wait for a worker.
        return this.runOwners(this.nextWork(unfinished, endsAtMs).owners, unfinished, ended).finally(endTask);
      });
    }
  }

  /**
   * Waits for `awaited` until the fetch's deadline. Past the deadline, runs wait only for the schema registry.
   */
  private async waitFor(awaited: Promise<void> | undefined, endsAtMs: number): Promise<void> {
    if (awaited === undefined) return;
    const leftMs = endsAtMs - this.options.clock.nowMs();
    await resolvedWithin(awaited, leftMs > 0 ? leftMs : SCHEMA_WAIT_MS);
  }

  /** Removes the runs that are done. Says what the others need. */
  private nextWork(unfinished: Set<FilterRun>, endsAtMs: number): NextWork {
    const isLate = this.options.clock.nowMs() >= endsAtMs;
    const owners: FilterRun[] = [];
    let awaited: Promise<void> | undefined;
    for (const run of unfinished) {
      if (run.state.is === 'asking') {
        awaited ??= run.state.over;
        continue;
      }
      const shared = this.sharing.share(run);
      // Even a late run gets one pass, or a slow partition could stall the others for good.
      if (!run.isRunning || (isLate && run.hasMoved)) unfinished.delete(run);
      else if (shared === undefined || isLate) owners.push(run);
      else awaited = shared.ended;
    }
    return { owners, awaited };
  }

  private async runOwners(
    owners: readonly FilterRun[],
    unfinished: Set<FilterRun>,
    ended: Promise<void>,
  ): Promise<void> {
    if (owners.length === 0) return;
    const passes = new Map<PlannedPass, FilterRun>();
    try {
      for (const run of owners[0]!.isAlone ? owners.slice(0, 1) : forOneTask(owners)) {
        // A run that follows an earlier pass of this task needs none of its own, as with two views of one base.
        const isSharing = passes.size > 0 && this.sharing.share(run) !== undefined;
        if (!isSharing && run.isRunning) passes.set(this.sharing.own(run, ended), run);
      }
      const reply = await this.scheduler.run([...passes.keys()]);
      for (const [index, [pass, owner]] of [...passes].entries()) {
        const answer = 'ok' in reply ? reply.ok.passes[index] : reply;
        if (reply.paused && answer === undefined) pass.program.noteCompiling(this.options.clock.nowMs());
        // The task's time was up before this pass.
        if (answer === undefined) continue;
        if ('problem' in answer) this.takeFailure(pass, owner, answer.problem, 'ok' in reply ? undefined : passes.size);
        else this.takeResult(owner, this.sharing.finish(pass, answer), answer.end);
        // The owner goes to the back, so that another partition comes first in the next task.
        unfinished.delete(owner);
        unfinished.add(owner);
      }
    } finally {
      for (const pass of passes.keys()) this.sharing.release(pass);
    }
  }

  private takeResult(owner: FilterRun, results: PassResults, end: FetchPassEnd | null): void {
    owner.take(results, end);
    results.release();
    this.stops.note(owner);
    if (end?.wanted === undefined || !owner.isRunning) return;
    // Only a worker that knows of a registry wants schemas.
    const met = owner.met ?? this.options.fetched!.metIn(owner.request.topic);
    owner.waitFor(this.schemaLookups.ask(owner, end.wanted, met), (thrown) => this.problemOf(thrown));
  }

  /**
   * Handles a pass that the worker refused (`passCount` is undefined), or a failed task of `passCount` passes, as after
   * a crash. The owner is blamed only if it ran alone. Otherwise it retries alone, and tracks its current record.
   */
  private takeFailure(pass: PlannedPass, owner: FilterRun, problem: Problem, passCount: number | undefined): void {
    this.sharing.fail(pass);
    const isGivenUp = this.costly.noteFailure(owner.position, pass.job.owner?.probe);
    owner.setProbe(this.costly.probeAt(owner.position));
    if (isGivenUp || pass.filters.length > 1 || (passCount ?? 1) > 1) return;
    if (passCount === undefined) owner.filter.hasFailed = true;
    else this.losses.note(owner, problem, this.options.clock.nowMs());
    owner.fail(problem);
  }

  private problemOf(thrown: unknown): Problem {
    if (thrown instanceof Refusal) return thrown.problem;
    this.options.onFault?.(thrown);
    return INTERNAL_FAULT;
  }
}

/** Returns the leading runs that fit into one worker task. */
function forOneTask(all: readonly FilterRun[]): FilterRun[] {
  const taken: FilterRun[] = [];
  let bytes = 0;
  for (const run of all) {
    if (run.isAlone || taken.length === FETCH_FILTER_JOBS_MAX) break;
    taken.push(run);
    bytes += run.pending.bytesLeft;
    if (bytes >= FETCH_TASK_BYTES) break;
  }
  return taken;
}
