/**
 * Runs the scans of HTTP and the command line on worker threads, in three steps: `admit`, `prepare` and `scan`
 * (docs/internals/architecture.md). Scan slots and turns on a worker are shared fairly between shards. This class also
 * cancels scans and drains them at shutdown.
 *
 * Invariants:
 * - The owner of a `ScanSlot` releases it exactly once, on every path.
 * - Draining cancels running scans and refuses new ones, so `drain` takes one slice plus the time its receivers need.
 * - Nothing here parses a record, a filter or a page.
 */
import { setMaxListeners } from 'node:events';
import type { FairSemaphore } from '../admission/fair-semaphore.js';
import { SHED_RETRY_AFTER_S } from '../admission/loop-delay.js';
import type { Definition } from '../catalog/catalog.js';
import { type Problem, Refusal, refuse } from '../../core/error-codes.js';
import { DEADLINE_MS_DEFAULT } from '../../core/limits/limits.js';
import { SHORT_PARSE_BYTES_MAX } from '../../core/limits/service-limits.js';
import { collectingHeapGrowth } from '../../core/shared-garbage.js';
import type { PlainPage } from '../../engine/scan/pages/plain-page.js';
import {
  type DefineRequest,
  followsRegistry,
  planDefine,
  planTest,
  planValidate,
} from '../../engine/scan/plan/plan-filter.js';
import type { ExplainPlan, RangeInput, RangePlan } from '../../engine/scan/plan/plan-preview.js';
import { withSchemas } from '../../engine/scan/plan/plan-schemas.js';
import { plannedStarts } from '../../engine/scan/plan/plan-entries.js';
import { planScan } from '../../engine/scan/plan/plan.js';
import type { FilterTextSpec } from '../../engine/scan/plan/spec.js';
import type {
  DefinedFilter,
  ExplainJob,
  ListTask,
  TopicTask,
  WorkerReply,
  WorkerTask,
} from '../../engine/scan/task.js';
import { readingUpTo } from '../../connectors/remote/log-reading.js';
import { type BodyTask, rebindToTaskBuffer } from '../../engine/body/body.js';
import type { TestReply, TestRequest, ValidateReply, ValidateRequest } from '../../api/filter-request.js';
import { notChecked } from '../../api/not-checked.js';
import { BodyBudget, checkInlineSize } from './body-budget.js';
import { CallerLimits } from './caller-limits.js';
import { runChunks, type ScannedChunk, type WantedChunk } from './chunks-run.js';
import { definitionOf, type DefineContext } from './definition.js';
import { type FetchedSchemas, metSchemas } from './fetched-schemas.js';
import type { LogCall } from './logs/log.js';
import { Logs } from './logs/logs.js';
import { type PermitRequest, acquire, acquireOrRefuse, refusePermit, refuseClientGone } from './acquire.js';
import { hintReaderOf, type RequestContext, type ScanCaller, type ScanQuery, type ScanSlot } from './run-request.js';
import { resolveWithoutCatalog, listStoredOffsets } from './groups/policies.js';
import { type RecordForm, RecordDescriber } from './record-describer.js';
import type { Registries, Registry, RegistryChoice } from './registries.js';
import type { RunnerOptions } from './runner-options.js';
import type { ScanObserver } from './scan-observer.js';
import { runScan, type ScanOutcome } from './scan-run.js';
import { ScanWaits } from './scan-waits.js';
import { checkNamedSchemas } from './schema-rights.js';
import type { PlainSink, ScanSink } from './sink.js';
import { inSharedMemory, type PreparedScan, type ScanDeps, type ScanSignals } from './slice-driver.js';
import { fetchSchemasByEntry, refuseOtherRegistries } from './sparse-schemas.js';
import { type Explained, runExplain } from './explain-run.js';

/** The name under which `test` queries the registry. No topic has it, so test records can't use up a topic's quota. */
const TESTED_RECORDS = '';

/** The caller of a task about one filter, such as `validate` or `test`. */
type TaskContext = Pick<RequestContext, 'shard' | 'arrivedAtMs' | 'rights'>;

/** The worker tasks about one filter. */
type FilterTask = Exclude<Extract<WorkerTask, { schemas: unknown; filter: unknown }>, { kind: 'describe' }>;

type Success<T> = Extract<WorkerReply<T>, { ok: unknown }>;

export class Runner {
  readonly logs: Logs;
  readonly registries: Registries;
  readonly waits: ScanWaits;
  readonly callers: CallerLimits;
  private readonly options: RunnerOptions;
  /** The running scans, keyed by the controller that cancels each. */
  private readonly running = new Map<AbortController, Promise<unknown>>();
  private readonly stopping = new AbortController();
  private scans = 0;

  constructor(options: RunnerOptions) {
    this.options = options;
    this.registries = options.registries;
    this.callers = new CallerLimits(options.admission.callers, options.clock, options.metrics);
    this.waits = new ScanWaits(this, options.clock, options.admission.waitingBytes);
    this.logs = new Logs({
      clock: options.clock,
      brokers: options.brokers,
      inPlaceOfStores: options.inputs?.asLog,
      continuationKeys: options.continuationKeys,
      stopped: this.stopped,
      timeMaxMs: options.bounds.timeMaxMs,
      isPatient: this.isPatient,
      waitEndsAtMs: (call) => this.waitEndsAtMs(call),
      askWorker: async <Answer>(task: ListTask | TopicTask, call: LogCall) =>
        (await this.onTurn<Answer>(task, call.shard, this.waitEndsAtMs(call), call.signal)).ok,
      readPage: (query, asker, disconnected) => this.readPage({ ...query, isCounted: false }, asker, disconnected),
    });
    // Every request body that is still arriving adds a listener.
    setMaxListeners(0, this.stopping.signal);
  }

  /** For searches, views and channels, which run tasks of their own. */
  get settings(): RunnerOptions {
    return this.options;
  }

  /** Aborts when draining begins: bodies that are still arriving give up their slot. */
  get stopped(): AbortSignal {
    return this.stopping.signal;
  }

  /**
   * Runs a whole scan, and passes its counts and records to `sink` unencoded. Throws what `admit`, `prepare` and `scan`
   * throw. The HTTP route calls those three itself, because it admits a scan before it reads the body.
   */
  read(query: ScanQuery, caller: ScanCaller, sink: PlainSink, disconnected: AbortSignal): Promise<ScanOutcome> {
    return this.withPrepared(query, caller, disconnected, (prepared) => this.scan(prepared, sink, disconnected));
  }

  /** Like {@link read}, for one filter and one page. Corruption after the first record shows in the page's `stop`. */
  async readPage(query: ScanQuery, caller: ScanCaller, disconnected: AbortSignal): Promise<PlainPage> {
    const pages: PlainPage[] = [];
    const sink: PlainSink = { page: (page) => void pages.push(page) };
    const outcome = await this.read({ ...query, framed: false }, caller, sink, disconnected);
    return outcome === 'client_gone' ? refuseClientGone() : pages[0]!;
  }

  /** Admits and prepares a scan, and keeps its slot until `use` is done. */
  async withPrepared<T>(
    query: ScanQuery,
    caller: ScanCaller,
    disconnected: AbortSignal,
    use: (prepared: PreparedScan) => Promise<T>,
  ): Promise<T> {
    const { shard, arrivedAtMs, callerId } = caller;
    const slot = (await this.admit(shard, arrivedAtMs, disconnected, callerId)) ?? refuseClientGone();
    try {
      return await use(await this.prepare(query, caller, disconnected));
    } finally {
      slot.release();
    }
  }

  /**
   * Takes a slot for a scan that arrived at `arrivedAtMs`, before its body is read (docs/contract/scan-protocol.md §4).
   * Throws `capacity_exhausted` with `retry_after_s` (also while the event loop is overloaded), or `unavailable` while
   * draining; resolves with `null` when `signal` aborted first.
   */
  async admit(shard: string, arrivedAtMs: number, signal: AbortSignal, callerId?: string): Promise<ScanSlot | null> {
    const { admission, clock, metrics } = this.options;
    this.shed(shard);
    // The body with the scan's own deadline has not been read, so waiting is bounded by the default one.
    const deadlineAtMs = this.waitEndsAtMs({ arrivedAtMs });
    const leave = await this.callers.enter('slots', callerId, deadlineAtMs, signal);
    if (leave === null) return null;
    const entry = await acquire(admission.slots, { shard, units: 1, deadlineAtMs }, clock, signal);
    if (entry === null || 'refusal' in entry) {
      leave();
      if (entry === null) return null;
      metrics.recordRefusal(entry.refusal.reason);
      return refusePermit(entry.refusal);
    }
    metrics.recordAdmissionWait(clock.nowMs() - arrivedAtMs);
    const ended = metrics.scanStarted(shard);
    return {
      shard,
      callerId,
      arrivedAtMs,
      release: () => {
        if (entry.permit.release(clock.nowMs())) ended();
        leave();
      },
    };
  }

  /** Counts a search as open until its slot is released. Throws `capacity_exhausted` if too many are. */
  openSearch({ shard, arrivedAtMs }: RequestContext): ScanSlot {
    const { admission, clock, metrics } = this.options;
    this.shed(shard);
    const nowMs = clock.nowMs();
    const entry = admission.searches.take({ shard, units: 1, nowMs, deadlineAtMs: nowMs }, () => undefined);
    if (entry.state !== 'refused')
      return { shard, arrivedAtMs, release: () => void entry.permit.release(clock.nowMs()) };
    const { reason, retryAfterS } = entry.refusal;
    metrics.recordRefusal(reason);
    const who = reason === 'shard_full' ? 'This shard' : 'The service';
    return refuse(
      'capacity_exhausted',
      `${who} has reached its limit of open searches. Try again when one has ended.`,
      {
        retry_after_s: retryAfterS,
      },
    );
  }

  /** Waits for a slot to upload a large body. Uploads have their own slots, as the request may then need scan slots. */
  async admitUpload({ shard, arrivedAtMs }: RequestContext, disconnected: AbortSignal): Promise<ScanSlot> {
    const { admission } = this.options;
    const deadlineAtMs = this.waitEndsAtMs({ arrivedAtMs });
    const permit = await this.takePermit(admission.uploads, { shard, units: 1, deadlineAtMs }, disconnected);
    return { shard, arrivedAtMs, release: permit[Symbol.dispose] };
  }

  /**
   * Parses a JSON body on a worker, which may leave `task.bytes` empty. The caller holds a slot. The wait for a worker
   * has no timeout, because the request's deadline is inside the body.
   */
  async parseBody(task: BodyTask, shard: string, disconnected: AbortSignal): Promise<unknown> {
    const { admission } = this.options;
    const ask = { shard, units: 1, deadlineAtMs: Infinity };
    using permit =
      task.bytes.length > SHORT_PARSE_BYTES_MAX
        ? await this.takePermit(admission.largeBodies, ask, disconnected)
        : null;
    const parse = (): Promise<Success<unknown>> => this.onTurn(task, shard, Infinity, disconnected);
    const { ok: body } = await (permit ? collectingHeapGrowth(parse) : parse());
    return disconnected.aborted ? refuseClientGone() : rebindToTaskBuffer(body, task);
  }

  /** Creates the counter of one request's body against `admission.inline_bytes_max`. The caller must release it. */
  newBodyBudget(shard: string, waitEndsAtMs: number, disconnected: AbortSignal): BodyBudget {
    return new BodyBudget(this.options, shard, waitEndsAtMs, disconnected);
  }

  /** Creates the object that turns the records found by one search into reply frames. */
  recordDescriber(form: RecordForm, topic: string, shard: string, disconnected: AbortSignal): RecordDescriber {
    const { clock, bounds } = this.options;
    const { fetched } = this.registries.of(form.registry);
    const metIn = (name: string) =>
      fetched && { payloads: fetched.metIn(name), keys: fetched.metIn(`keys of ${name}`) };
    const deps = { topic, metIn, clock, timeMaxMs: bounds.timeMaxMs, disconnected, stopped: this.stopped };
    return new RecordDescriber(form, { ...deps, run: (task) => this.onTurn(task, shard, Infinity, disconnected) });
  }

  /**
   * Resolves groups and revisions, opens the partition in its log, and plans the scan for {@link scan}. The caller
   * holds a slot.
   *
   * Throws the request's refusal, or `too_large` if its inline segments exceed `admission.inline_bytes_max`.
   */
  async prepare(query: ScanQuery, caller: ScanCaller, disconnected: AbortSignal): Promise<PreparedScan> {
    const { shard, arrivedAtMs, requestId, rights, baseOfView } = caller;
    const { policies, caps } = this.options;
    const { place, sparse } = query;
    const refusals = sparse ? new Map<number, Problem>() : undefined;
    const resolved =
      policies === undefined
        ? resolveWithoutCatalog(query)
        : await policies.resolve(query, caller.checkOwner, refusals);

    const log = this.logs.of(place);
    const stored = listStoredOffsets(resolved).concat(query.known ?? []);
    const call = { shard, arrivedAtMs, requestId, rights, baseOfView, signal: disconnected };
    // `starts` is only for opening a whole partition, which a sparse scan never reads.
    const starts = sparse ? [] : plannedStarts(query, resolved);
    const partition = await log.open({ place, starts, stored }, call);

    let spec = planScan(withSchemas(query, await log.schemasOf?.(place.source)), {
      partition,
      requestId,
      caps,
      resolved,
      ...(refusals && { refusals }),
      isRestricted: rights?.isRestricted(place),
    });
    const choice = { ...(query.meantFor ?? place), registry: query.registry };
    const registry = this.registries.choose(choice, rights, sparse ? [] : spec.filters);
    if (sparse)
      spec = refuseOtherRegistries(spec, registry, (entry) => this.registries.choose(choice, rights, [entry]));

    const fetching = await partition.connect?.(caller.fetching);
    const hintsFor = hintReaderOf(query, rights);
    spec = { ...spec, ...(fetching && { log: fetching.state }), ...(hintsFor && { hintsFor }) };
    if (spec.log !== undefined) await policies?.checkLog(query, resolved, spec.log, rights?.consumes);
    const plan = { spec, inline: partition.inline ?? [], deadlineAtMs: arrivedAtMs + spec.budgets.deadline_ms };
    const prepared = await this.loadInputs(plan, registry, caller, disconnected);
    const reading = fetching && readingUpTo(query.end, fetching.reading);
    return { ...prepared, mayRead: caller.mayRead, isCounted: query.isCounted, log: reading };
  }

  /**
   * Runs one scan to its last frame. Throws a `Refusal` if nothing has been sent yet; later faults become an error
   * frame and are returned as the outcome. `disconnected` aborts when the receiver disconnects. Doesn't release the slot.
   */
  async scan(
    prepared: PreparedScan,
    sink: ScanSink,
    disconnected: AbortSignal,
    observers: readonly ScanObserver[] = [],
  ): Promise<ScanOutcome> {
    try {
      return await this.cancellable(disconnected, (deps, signals) =>
        runScan({ ...prepared, observers }, deps, sink, signals),
      );
    } catch (thrown) {
      if (thrown instanceof Refusal) for (const observer of observers) observer.onRefusal?.(thrown.problem);
      throw thrown;
    }
  }

  /** In place of {@link scan}: runs its filter over chunks that were fetched already. */
  scanChunks(
    scan: PreparedScan,
    wanted: WantedChunk[],
    disconnected: AbortSignal,
  ): Promise<(ScannedChunk | undefined)[]> {
    const { caps } = this.options;
    return this.cancellable(disconnected, (...given) => runChunks(scan, wanted, caps, ...given));
  }

  /**
   * `POST /v1/filters/validate` (docs/contract/scan-protocol.md §2). Throws if the filter is invalid. The topic's
   * schema is used only if `mayReadTopic`. If the topic is a view, pass its source topic, which has the schema, as
   * `base`.
   */
  async validate(
    request: ValidateRequest & RegistryChoice,
    asker: TaskContext,
    signal: AbortSignal,
    mayReadTopic = true,
    base?: string,
  ): Promise<ValidateReply> {
    const task = planValidate(request);
    const registry = this.registries.choose(request, asker.rights, [task.filter]);
    const { fetched } = registry;
    const { topic } = request;
    if (fetched === undefined || topic === undefined || !followsRegistry(task.filter))
      return this.task(task, registry, asker, signal);
    const { schema: latest, failure } = mayReadTopic
      ? await fetched.latest(base ?? topic, [signal, this.stopped])
      : { failure: 'Your API key or token does not allow reading this topic from Kafka.' };
    const reply = await this.task<ValidateReply>({ ...task, latest }, registry, asker, signal);
    // The registry's error message could reveal the name of the view's source topic.
    const told = failure && base !== undefined ? "The schema registry didn't give it." : failure;
    const why = latest?.source === null ? 'It is a JSON Schema, and only Avro and Protobuf are checked.' : told;
    if (why !== undefined && reply.reads_payload) reply.warnings.push(notChecked("against the topic's schema", why));
    return reply;
  }

  /** Returns a topic's latest schema, or why it is unknown. With `part` (`key` or `value`), also earlier versions. */
  async latestSchema(
    log: RegistryChoice,
    topic: string,
    disconnected: AbortSignal,
    part?: string,
  ): ReturnType<FetchedSchemas['versions']> {
    const [{ fetched }, signals] = [this.registries.choose(log), [disconnected, this.stopped]];
    return (part ? fetched?.versions(`${topic}-${part}`, signals) : fetched?.latest(topic, signals)) ?? {};
  }

  /** Compiles a filter that is to be saved (docs/contract/catalog.md §2). Throws the filter's refusal. */
  async define(request: DefineRequest & DefineContext, asker: TaskContext, signal: AbortSignal): Promise<Definition> {
    const task = { ...planDefine(request), isPrivate: request.isPrivate };
    const registry = this.registries.choose(request, asker.rights, [task.filter]);
    return definitionOf(task, await this.task<DefinedFilter>(task, registry, asker, signal), request.cel_version);
  }

  /** `POST /v1/filters/test` (docs/contract/scan-protocol.md §2). Throws the filter's or the record's refusal. */
  test(request: TestRequest & RegistryChoice, asker: TaskContext, signal: AbortSignal): Promise<TestReply> {
    const task = planTest(withSchemas(request, this.options.inputs?.recentSchemas()));
    return this.task(task, this.registries.choose(request, asker.rights, [task.filter]), asker, signal);
  }

  /**
   * Plans a preview or diff of `segments`. The result must be passed to {@link explain}. Throws the request's refusal.
   */
  prepareExplain(
    plan: (input: RangeInput) => ExplainPlan,
    choice: RegistryChoice,
    asker: RequestContext,
    disconnected: AbortSignal,
  ): Promise<{ prepared: PreparedScan; job: ExplainJob }> {
    this.shed(asker.shard);
    const { scan, job } = plan({ ...asker, caps: this.options.caps });
    const more = 'other' in job ? [job.other] : [];
    const registry = this.registries.choose(choice, asker.rights, [...scan.spec.filters, ...more]);
    // No `await` here: a suspended async function would keep the request's body in memory.
    return this.loadInputs(scan, registry, asker, disconnected, ...more).then((prepared) => ({ prepared, job }));
  }

  /** Runs a preview or diff (docs/contract/scan-protocol.md §2). Draining cancels it like a scan. */
  explain<Answer>(prepared: PreparedScan, job: ExplainJob, disconnected: AbortSignal): Promise<Explained<Answer>> {
    const { admission } = this.options;
    const { shard, deadlineAtMs } = prepared;
    return this.cancellable(disconnected, async (deps, signals) => {
      using _ = await this.takePermit(admission.tasks, { shard, units: 1, deadlineAtMs }, disconnected);
      return await runExplain<Answer>(prepared, deps, signals, job);
    });
  }

  /**
   * Stops everything: waiters are refused, running scans end their page with `cancelled`. Resolves when the last one
   * has written its last frame.
   */
  async drain(): Promise<void> {
    const { admission, clock } = this.options;
    this.stopping.abort();
    this.callers.drain();
    admission.slots.drain(clock.nowMs());
    admission.uploads.drain(clock.nowMs());
    admission.inlineBytes.drain(clock.nowMs());
    admission.overdrafts.drain(clock.nowMs());
    for (const stop of this.running.keys()) stop.abort();
    await Promise.allSettled(this.running.values());
  }

  /** Fetches the schemas of a plan and of the filters in `more`, and puts the inline segments in shared memory. */
  private async loadInputs(
    plan: RangePlan,
    registry: Registry,
    { shard, rights, bodyMemory, bodyBudget }: ScanCaller,
    disconnected: AbortSignal,
    ...more: FilterTextSpec[]
  ): Promise<PreparedScan> {
    const { deadlineAtMs } = plan;
    bodyBudget?.checkDeadline(deadlineAtMs);
    const limited = rights && plan.spec.segments.map((one) => (one.isListed ? one : { ...one, grants: rights.stores }));
    const spec = limited ? { ...plan.spec, segments: limited } : plan.spec;
    const patience = { deadlineAtMs, signals: [disconnected, this.stopped] };
    const { name, fetched } = registry;
    const named = { filters: [...spec.filters, ...more], schemas: spec.schemas, isAllSent: plan.inline.length > 0 };
    const ownSchemas = await checkNamedSchemas(named, rights, registry, patience);
    const withFetched =
      fetched &&
      (spec.isSparse
        ? await fetchSchemasByEntry(spec, fetched, patience)
        : { ...spec, schemas: await fetched.completeScan(spec, more, patience) });
    checkInlineSize(plan.inline, this.options.inlineBytesMax);
    this.scans += 1;
    return {
      spec: withFetched === undefined ? spec : { ...withFetched, ...(name !== undefined && { registry: name }) },
      scanKey: String(this.scans),
      inline: inSharedMemory(plan.inline),
      bodyMemory,
      deadlineAtMs,
      bounds: this.options.bounds,
      shard,
      ownSchemas,
    };
  }

  /** Starts a run that draining or a disconnect can cancel. */
  private async cancellable<T>(
    disconnected: AbortSignal,
    start: (deps: ScanDeps, signals: ScanSignals) => Promise<T>,
  ): Promise<T> {
    const { admission, clock, pool, metrics, pageMemory, onSlice, registries } = this.options;
    const { turns, pageBytes } = admission;
    const stop = new AbortController();
    const onGone = (): void => stop.abort();
    disconnected.addEventListener('abort', onGone, { once: true });
    if (disconnected.aborted || this.stopped.aborted) stop.abort();
    const deps = { pool, turns, pageBytes, metrics, clock, pageMemory, onSlice, registries };
    const run = start(deps, { disconnected, stop: stop.signal });
    this.running.set(stop, run);
    try {
      return await run;
    } finally {
      this.running.delete(stop);
      disconnected.removeEventListener('abort', onGone);
    }
  }

  /**
   * Refuses new work while the event loop is overloaded or memory is full, so that running scans can finish. A shard
   * with nothing running isn't refused: other shards cause the load, and a slow machine would otherwise never scan.
   */
  private shed(shard: string): void {
    const { admission, clock, metrics, loopDelay, memory } = this.options;
    const reason = memory?.isFull === true ? 'memory' : loopDelay?.isOverloaded(clock.nowMs()) && 'event_loop';
    if (!reason || admission.slots.used === 0) return;
    if (admission.slots.holdersOf(shard) + admission.tasks.holdersOf(shard) === 0) return;
    metrics.recordRefusal(reason);
    refusePermit({ reason, retryAfterS: SHED_RETRY_AFTER_S });
  }

  /** Runs a task about one filter. If its record needs a schema that the worker lacks, fetches it and runs again. */
  async task<T>(
    task: FilterTask,
    registry: Registry,
    { shard, arrivedAtMs, rights }: TaskContext,
    signal: AbortSignal,
  ): Promise<T> {
    const { admission } = this.options;
    const { name, fetched } = registry;
    this.shed(shard);
    const deadlineAtMs = this.waitEndsAtMs({ arrivedAtMs });
    using _ = await this.takePermit(admission.tasks, { shard, units: 1, deadlineAtMs }, signal);
    const patience = { deadlineAtMs: this.defaultDeadlineAtMs(arrivedAtMs), signals: [signal, this.stopped] };
    const named = { filters: [task.filter], schemas: task.schemas, isAllSent: true };
    const ownSchemas = await checkNamedSchemas(named, rights, registry, patience);
    const schemas = (await fetched?.complete(task.schemas, [task.filter], patience)) ?? task.schemas;
    const met = metSchemas(fetched, TESTED_RECORDS, ownSchemas);
    for (;;) {
      const told = { ...task, schemas, registry: name, answers: met?.answers };
      const { ok, wanted } = await this.onTurn<T>(told, shard, deadlineAtMs, signal);
      if (met === undefined || wanted === undefined) return ok;
      await met.fetch(wanted, patience);
    }
  }

  /** True on the command line, where waits have no timeout: nobody else is delayed, and a retry would lose progress. */
  private get isPatient(): boolean {
    return this.options.caps.deadline_ms === Infinity;
  }

  /** Returns when to stop waiting for a store or a permit, if the request's own deadline isn't known. */
  waitEndsAtMs({ arrivedAtMs }: Pick<ScanSlot, 'arrivedAtMs'>): number {
    return this.isPatient ? Infinity : this.defaultDeadlineAtMs(arrivedAtMs);
  }

  private defaultDeadlineAtMs(arrivedAtMs: number): number {
    return arrivedAtMs + Math.min(DEADLINE_MS_DEFAULT, this.options.caps.deadline_ms);
  }

  /** Waits for a turn and runs one task. Throws if the semaphore or the worker refuses. */
  async onTurn<T>(task: WorkerTask, shard: string, deadlineAtMs: number, signal: AbortSignal): Promise<Success<T>> {
    const { admission, pool } = this.options;
    using _ = await this.takePermit(admission.turns, { shard, units: 1, deadlineAtMs }, signal);
    const reply = await pool.run<T>(task);
    if ('problem' in reply) refuse(reply.problem.code, reply.problem.detail, reply.problem);
    return reply;
  }

  /** Waits for a permit. Throws if the semaphore refuses. */
  private async takePermit(semaphore: FairSemaphore, ask: PermitRequest, signal: AbortSignal): Promise<Disposable> {
    const permit = await acquireOrRefuse(semaphore, ask, this.options, signal);
    return { [Symbol.dispose]: () => void permit.release(this.options.clock.nowMs()) };
  }
}
