/**
 * Runs one slice of a scan: takes a task, and returns finished pages and the next state
 * (docs/internals/architecture.md). Workers call it, but it doesn't depend on threads.
 *
 * The first slice checks the continuations and opens every segment once, so a bad request is refused before the first
 * byte of the reply. A later slice may run on another worker, so the task carries all it needs. Workers call
 * `compile-first.ts` before each slice, because here compiling can't pause.
 *
 * Invariants:
 * - Errors are returned as plain data. Only running out of memory throws, which ends the thread.
 * - A segment's length is taken once, by the first slice.
 * - Every file opened here is closed here.
 */
import type { IdentifiedSchema, SchemaOptions } from '../codec/schema-source.js';
import type { Clock } from '../../core/clock.js';
import { INTERNAL_FAULT, type Problem, Refusal } from '../../core/error-codes.js';
import type { Kernel } from '../../core/kernel.js';
import type { CacheLimits } from '../../core/limits/compiled-limits.js';
import { READ_BUFFER_BYTES } from '../../core/limits/limits.js';
import { isMemoryExhausted } from '../../core/limits/memory-exhausted.js';
import { HELD_PAGES_BYTES_MAX } from '../../core/limits/page-limits.js';
import { SLICE_BYTES_DEFAULT, SLICE_RECORDS_DEFAULT } from '../../core/limits/service-limits.js';
import type { PageMemory } from '../../core/page-memory.js';
import { findBounds } from '../filter/advice/bounds.js';
import type { Program } from '../filter/compiled/program.js';
import type { RegexEngine } from '../filter/text/regex.js';
import { FrameCursor } from '../source/frame-cursor.js';
import type { OpenedBefore, SegmentSource } from '../source/segment-source.js';
import { ReadBuffer } from '../source/read-buffer.js';
import { buildBlock } from './columns/build-block.js';
import { type CompiledFilterEntry, type CompiledScan, ScanCompiler } from './compile/compile.js';
import { ScanWarnings } from './compile/scan-warnings.js';
import { SliceControl } from './control.js';
import { Counter } from './count/counter.js';
import { OPEN_RUNS_MAX } from './count/limits.js';
import { ScanDecoder } from './count/scan-decoder.js';
import { slotRowsOf } from './count/slot-fields.js';
import { noCounters } from './counters.js';
import { faultFacts } from './fault-detail.js';
import { createFirstState, type GivenState, type SliceStart } from './first-state.js';
import { buildContinuation, type SliceContext } from './pages/filter-pager.js';
import { ScanBudgets } from './budgets.js';
import { needsProof, computeHintProof } from './hint-proof.js';
import { dropVoidHints, HintSampler, type SampledSlice } from './hints/sampler.js';
import { SelectedPrinter } from './describe/selected-frame.js';
import { LinePrinter } from './lines/line-printer.js';
import { frameFormatOf } from './open-segment.js';
import { PageBuffers } from './pages/page-buffers.js';
import { openPagesBytesMax } from './plan/page-bytes.js';
import { pageBatches } from './pages/page.js';
import { ActiveFilters } from './active-filters.js';
import { summaryOf } from './list-summary.js';
import { activityOf } from './program-activity.js';
import { FIRST_ROW, ProgressTable } from './progress-table.js';
import { isInChunks, ScanPass } from './scan-loop.js';
import { SearchProgram } from './search-program.js';
import { SliceColumns } from './columns/segment-blocks.js';
import type { ScanSpec, SegmentSpec } from './plan/spec.js';
import type { FilterHints } from './hints/scan-hint.js';
import { SliceSources } from './slice-sources.js';
import { SparseReply } from './sparse-reply.js';
import { logStartAt } from './start.js';
import { hasLongSlices } from './task.js';
import type {
  FilterChange,
  HashSecrets,
  ScanCursorState,
  ScanState,
  PageOut,
  SliceBounds,
  SliceCounters,
  SliceReply,
  SliceTask,
  WorkerReply,
  BlockReply,
  BlockTask,
} from './task.js';
import { type ColumnDeps, WorkerColumns } from './columns/worker-columns.js';

/** What a slice needs from outside: the clock, keys, the regex engine and a way to open segments. */
export interface SliceDeps {
  readonly clock: Clock;
  readonly regex: RegexEngine;
  /** The worker's WebAssembly kernel. Without it, payloads are read in TypeScript. */
  readonly kernel?: Kernel | undefined;
  readonly pageMemory?: PageMemory | undefined;
  /** The writer schemas loaded from the schema folder; none by default. */
  readonly schemas?: readonly IdentifiedSchema[];
  /** The options of the schema registry. They apply until a task names another registry. */
  readonly schemaOptions?: SchemaOptions | undefined;
  /** As `WorkerSetup.batchBytesMax`. */
  readonly batchBytesMax?: number;
  /** As `WorkerSetup.payloadBytesMax`. */
  readonly payloadBytesMax?: number | undefined;
  readonly hashSecrets?: HashSecrets | undefined;
  readonly caches?: CacheLimits;
  /** Newest first. The first key signs, all of them verify. */
  readonly continuationKeys: readonly Uint8Array[];
  /**
   * Opens segment `index` of a task; `before` is what an earlier slice saw of it. Throws a `Refusal` whose `field`
   * points at the segment.
   */
  openSegment(
    segment: SegmentSpec,
    index: number,
    task: Pick<SliceTask, 'inline' | 'chunk'>,
    before: OpenedBefore | null,
  ): SegmentSource;
  /** Called with any exception other than a `Refusal`. Such an exception is a bug, and the client gets `backend`. */
  onFault(fault: unknown): void;
  /**
   * Returns true while another task waits for a worker. If none does, slices with nothing to send are merged, up to four
   * times the time bound. Without this callback they are never merged.
   */
  readonly isAwaited?: () => boolean;
  /**
   * Returns true while one of the waiting tasks is urgent. If none is, slices are still merged, up to the time bound
   * (`hasLongSlices`). Without this callback every waiting task is urgent.
   */
  readonly isUrgentlyAwaited?: () => boolean;
  /** Lets the operating system run another thread. A long slice calls it wherever a short slice would have ended. */
  readonly yieldCore?: () => void;
  /** The CPU time used so far, by this thread or by its whole process. Without it, all time counts as work. */
  readonly cpuMs?: () => number;
  /** Absent if columns (cached field values that let a scan skip records) are turned off. */
  readonly columns?: ColumnDeps | undefined;
  /** For tests; see `SliceControl`. */
  readonly recordsBetweenChecks?: number;
  /** False: every filter is evaluated on every record. Default true; tests and benchmarks compare the two. */
  readonly isIndexed?: boolean;
}

/**
 * Lets a preview or diff replace the compiled program of a one-filter scan. The pass, its stops and its counts stay the
 * same, so it reads exactly as far as a scan would.
 */
export interface SliceExplainer {
  /** Called once per slice. While the program evaluates a record, `cursor.frame` describes that record. */
  program(scan: CompiledScan, cursor: FrameCursor): Program;
  /** Returns the filter as the scan should treat it. Its policies decide where the pass stops. */
  entry(entry: CompiledFilterEntry): CompiledFilterEntry;
}

/** A slice whose filters are compiled. */
interface BegunSlice {
  readonly scan: CompiledScan;
  readonly sources: SliceSources;
  readonly counters: SliceCounters;
  readonly startedAtMs: number;
}

/** Runs slices one at a time. Each worker has one, which owns the worker's read buffer and caches. */
export class SliceRunner {
  readonly compiler: ScanCompiler;
  readonly deps: SliceDeps;
  readonly cursor: FrameCursor;
  readonly sampler: HintSampler;
  private readonly columns: WorkerColumns | undefined;
  private readonly buffers: PageBuffers;
  readonly warnings: ScanWarnings;
  /** Counts the matches of the current slice, if the scan has `countBy`. */
  private counter: Counter | undefined;
  /** The memory of a finished scan's progress table, kept so that the next sparse scan can reuse it. */
  private reusableTable: Float64Array<ArrayBuffer> | undefined;

  constructor(deps: SliceDeps) {
    this.deps = deps;
    this.buffers = new PageBuffers(deps.pageMemory);
    const readBuffer = new ReadBuffer(READ_BUFFER_BYTES, deps.kernel);
    readBuffer.beforeChange = () => this.buffers.catchUp();
    this.cursor = new FrameCursor(readBuffer, deps.batchBytesMax);
    this.columns = deps.columns && new WorkerColumns(deps.columns, deps.clock, this.cursor.batchBytesMax);
    this.compiler = new ScanCompiler(
      deps.regex,
      deps.clock,
      deps.isIndexed ?? true,
      deps.kernel,
      deps.schemas,
      deps.payloadBytesMax,
      deps.schemaOptions,
      deps.hashSecrets,
      deps.caches,
    );
    this.sampler = new HintSampler(this, deps.caches);
    this.warnings = new ScanWarnings(this.compiler);
  }

  /** Runs one slice. `adapt` may change the compiled scan before it runs. Throws only if memory runs out. */
  run(
    task: SliceTask,
    explainer?: SliceExplainer,
    adapt = (scan: CompiledScan): CompiledScan => scan,
  ): WorkerReply<SliceReply> {
    let sources: SliceSources | undefined;
    this.buffers.begin(task.pageHolder);
    try {
      const counters = noCounters();
      const scan = adapt(this.compiler.compiled(task.scanKey, task.spec, counters, task.packedFilters));
      const startedAtMs = this.deps.clock.nowMs();
      sources = new SliceSources((index, before) =>
        scan.stages.timedSource(this.deps.openSegment(scan.spec.segments[index]!, index, task, before)),
      );
      return { ok: this.runSlice(task, { scan, sources, counters, startedAtMs }, explainer) };
    } catch (thrown) {
      return { problem: problemFrom(thrown, this.deps) };
    } finally {
      this.buffers.end();
      this.counter?.endRun();
      this.counter = undefined;
      sources?.close();
      this.compiler.tape.release();
    }
  }

  /** Builds one block of columns. Throws a `Refusal` if the filters or the segment are refused. */
  build(task: BlockTask): BlockReply {
    const { columns, cursor, deps } = this;
    if (columns === undefined) return {};
    const scan = this.compiler.compiled(task.scanKey, task.spec, noCounters(), task.packedFilters);
    const source = deps.openSegment(scan.spec.segments[task.segment]!, task.segment, { inline: [] }, null);
    try {
      return buildBlock({ columns, cursor, clock: deps.clock }, scan, source, task);
    } finally {
      source.close();
      this.compiler.tape.release();
    }
  }

  private runSlice(task: SliceTask, begun: BegunSlice, explainer: SliceExplainer | undefined): SliceReply {
    const { clock, continuationKeys } = this.deps;
    const { scan, sources, counters, startedAtMs } = begun;
    scan.stages.reset();
    const { state, table, refused } = this.findStart(task, begun);
    const sparse = scan.spec.isSparse && new SparseReply(scan.spec);
    // Error frames need a continuation for filters that have no page yet, except in a sparse reply.
    const atStart = task.state === null && sparse === undefined ? new ProgressTable(table.save().slice()) : null;
    if (sparse !== undefined && task.state !== null) checkStillCompiles(scan, table);
    const spec = applyChunkToSpec(scan.spec, task);
    const logStart = task.chunk?.logStart ?? logStartAt(spec, state.cursor.phase === 'scan' ? state.cursor.segment : 0);
    table.skipDeleted(logStart);
    const { search } = scan.spec;
    const sampled = this.sampleHintsOnce(task, begun, spec, state, table);
    // Hints are advice about a filter, from a sample of records. A search reports them at its end, and a stream's first
    // slice puts them in the first frame. In all other cases they go in a page.
    const beginHints = task.state === null && spec.framed && !search ? sampled : undefined;
    const pageHints: FilterHints | undefined = sampled && (search || beginHints) ? new Map() : (sampled ?? state.hints);
    const sampledForHints = new Map<number, number>();
    const { work: workBefore = 0 } = state;
    // Explaining a record can cost as much as a thousand checks, so check before each one.
    const control = new SliceControl({
      clock,
      ...task,
      ...(search && { workMax: (search.workMax ?? Infinity) - workBefore }),
      isInBatch: () => this.cursor.isInBatch && (search !== undefined || this.cursor.readsFile),
      ...(explainer === undefined
        ? {
            ...pickCheckInterval(this.deps),
            mayGoOn: (isInTime) => this.mayExtendSlice(context, activeFilters, task.bounds, isInTime),
            isCutShort: hasLongSlices(spec) ? this.deps.isUrgentlyAwaited : undefined,
          }
        : EVERY_RECORD),
    });
    let bufferedBytes = 0;
    const bufferedBytesMax = openPagesBytesMax(spec);
    const frameFormat = frameFormatOf(state.cursor.opened, scan.spec.segments);
    const { lines } = spec;
    const decoder = (lines ?? spec.countBy) && new ScanDecoder(this.compiler, scan, frameFormat, control);
    const linePrinter =
      lines && !lines.selected ? new LinePrinter(lines, scan.entries[0]!.lowered, scan.matchJson, decoder!) : undefined;
    const printer = lines?.selected ? new SelectedPrinter(lines, frameFormat, scan.matchJson) : linePrinter;
    const slots = scan.rowSlots && slotRowsOf(scan.rowSlots);
    this.counter = spec.countBy && new Counter({ spec: spec.countBy, slots, decoder: decoder!, lines: linePrinter });
    const context: SliceContext = {
      spec,
      limits: this.compiler.limits,
      budgets: new ScanBudgets(scan.spec.budgets),
      frameFormat,
      batches: pageBatches(scan.spec, frameFormat),
      signingKey: continuationKeys[0]!,
      counters,
      pages: [],
      buffers: this.buffers,
      counter: this.counter,
      printer,
      sparse,
      frontier: Math.max(state.cursor.frontier, (task.chunk?.end ?? 0) - 1),
      heldBack: task.chunk?.heldBack ?? spec.log?.heldBack,
      kept: (bytes) => {
        bufferedBytes += bytes;
        if (bufferedBytes >= bufferedBytesMax) control.endSlice();
      },
      faultFacts: faultFacts(scan.schemas, this.compiler.limits, control),
      warningsOf: (filter) => {
        const hint = dropVoidHints(pageHints, table)?.get(filter)?.[0];
        if (hint !== undefined) sampledForHints.set(filter, hint.records);
        return this.warnings.ofPage(scan, filter, pageHints);
      },
      pageHints,
      proofOf: this.createProver(sources, scan, state.cursor.opened, (segment) => pass.findOpenSource(segment)),
      nowMs: () => clock.nowMs(),
    };
    const inner = explainer?.program(scan, this.cursor) ?? scan.program;
    inner.topic = spec.topic;
    inner.partition = spec.partitionId;
    const searching = spec.search && new SearchProgram(inner, spec.search, frameFormat);
    const program = searching ?? inner;
    const treatment = searching ?? explainer;
    const entries = treatment === undefined ? scan.entries : scan.entries.map((entry) => treatment.entry(entry));
    const activeFilters = new ActiveFilters(entries, context, activityOf(inner), table, state.pages);
    // Pages left open by earlier slices count toward the memory limit too. With `countBy`, matches aren't buffered.
    if (this.counter === undefined) bufferedBytes = activeFilters.bufferedBytes;
    // Columns skip rejected records. An explainer must see those records, and a search or `until` needs their times.
    const mayJump = treatment === undefined && spec.until === undefined;
    const columns = mayJump && this.columns !== undefined ? new SliceColumns(this.columns, scan.columns) : undefined;
    const pass: ScanPass = new ScanPass(
      {
        program,
        activeFilters,
        context,
        control,
        cursor: this.cursor,
        openSegment: (index) => sources.take(index, state.cursor.opened[index] ?? null),
        chunk: task.chunk,
        logStart,
        columns,
      },
      state.cursor,
    );
    if (task.isBrokenOff === true) activeFilters.breakOff({ stop: 'flushed' });
    control.allowForRows(table.count);
    pass.run();
    if (control.isOverworked && activeFilters.someHasExamined) activeFilters.stopAll(WORK_LIMIT_STOP);
    // Columns and explanations may ask for schemas that no verdict needs. Forget those requests, so that the scan
    // doesn't depend on the registry for them.
    if (!pass.awaitsSchema) this.compiler.schemaCache.takeWanted();
    if (scan.spec.flushes && pass.isRunning) activeFilters.flush(bufferedBytesMax);
    if (this.counter !== undefined && pass.isRunning) activeFilters.flushRuns(OPEN_RUNS_MAX);
    activeFilters.finish(summaryOf(scan).codecCounts);
    const { wanted } = pass;
    const changes = activeFilters.changes();
    countSlice(counters, control, scan, clock.nowMs() - startedAtMs);
    for (const [filter, [hint]] of dropVoidHints(beginHints, table) ?? []) sampledForHints.set(filter, hint!.records);
    return {
      pages: context.pages,
      ...(sampledForHints.size > 0 && { sampledForHints }),
      ...(task.state === null && { begin: this.buildBeginEntries(scan, beginHints) }),
      ...(sparse && { sparse: sparse.result(refused) }),
      ...(searching && {
        times: {
          ...searching.timesBelow(table.wantsFrom(FIRST_ROW), control.work, this.cursor.isLogAppendTime),
          ...(sampled?.has(0) && { hints: sampled.get(0) }),
        },
      }),
      state: {
        ...(sparse !== undefined && task.state === null && !pass.isRunning
          ? this.finishAndKeepTable(changes, table)
          : {
              changes: atStart === null ? changes : this.addStartContinuations(changes, scan, atStart),
              table: table.save(),
            }),
        cursor: pass.save(),
        pages: activeFilters.savePages(),
        ...(pageHints && pass.isRunning && { hints: pageHints }),
        ...(search && { work: workBefore + control.work }),
      },
      done: !pass.isRunning,
      ...(wanted === undefined ? {} : { wanted }),
      ...(pass.damage === undefined ? {} : { damage: pass.damage }),
      ...(columns === undefined ? {} : { columns: columns.report }),
      counters,
    };
  }

  private findStart({ state }: SliceTask, { scan, sources }: BegunSlice): SliceStart {
    if (state !== null) return { state, table: new ProgressTable(state.table) };
    const reusableTable = scan.spec.isSparse && this.reusableTable;
    if (reusableTable !== undefined) this.reusableTable = undefined;
    return createFirstState(scan, { sources, cursor: this.cursor, keys: this.deps.continuationKeys, reusableTable });
  }

  /** Samples records for hints, but only in the scan's first slice that has records (from a broker: a chunk). */
  private sampleHintsOnce(
    { chunk, deadlineAtMs }: SliceTask,
    { scan, sources }: BegunSlice,
    spec: ScanSpec,
    { cursor, hints }: GivenState,
    table: ProgressTable,
  ): FilterHints | undefined {
    if (spec.hintsFor === undefined || hints !== undefined || (isInChunks(spec) && !chunk)) return undefined;
    const look: SampledSlice['look'] = (index, use) => sources.withSegment(index, cursor.opened[index] ?? null, use);
    return this.sampler.hintsFor({ scan, spec, table, cursor, deadlineAtMs, look });
  }

  private buildBeginEntries(scan: CompiledScan, hints: FilterHints | undefined): NonNullable<SliceReply['begin']> {
    const { boundsOf: verdict } = scan.spec;
    const policies = this.warnings.policiesAtStart(scan, hints);
    if (verdict === undefined) return policies;
    return policies.map((policy, filter) =>
      Object.assign(policy, { bounds: findBounds(scan.entries[filter]!.lowered, verdict === 'rejected') }),
    );
  }

  /**
   * Returns the state after the only slice of a sparse scan, and keeps the table for the next scan. PERF: 1,000 rows have
   * 400 kB. A new table for each request makes both threads spend half their time collecting garbage.
   */
  private finishAndKeepTable(changes: FilterChange[], table: ProgressTable): Pick<ScanState, 'changes' | 'table'> {
    const withTotals = changes.map((change) => ({ ...change, totals: table.totals(table.rowOf(change.filter)) }));
    const cells = table.release();
    if (cells.byteLength <= REUSED_TABLE_BYTES_MAX) this.reusableTable = cells;
    return { changes: withTotals, table: new Float64Array(0) };
  }

  /** For each filter that closed no page in the first slice, adds a continuation that points at the filter's start. */
  private addStartContinuations(
    changes: FilterChange[],
    { spec, entries }: CompiledScan,
    table: ProgressTable,
  ): FilterChange[] {
    const signed = new Set(
      changes.filter(({ continuation }) => continuation !== undefined).map(({ filter }) => filter),
    );
    const key = this.deps.continuationKeys[0]!;
    const starts = entries.flatMap((entry, filter) =>
      signed.has(filter)
        ? []
        : { filter, continuation: buildContinuation(spec, table, table.rowOf(filter), entry, key) },
    );
    return [...starts, ...changes];
  }

  /** True if the slice may run past its bounds, because no other task needs the worker and no page must be sent yet. */
  private mayExtendSlice(
    { spec, pages }: SliceContext,
    activeFilters: ActiveFilters,
    bounds: SliceBounds,
    isInTime: boolean,
  ): boolean {
    const { isAwaited, isUrgentlyAwaited, yieldCore } = this.deps;
    const isAlone = isAwaited?.() === false;
    const mayKeepWorker = isAlone || (isInTime && hasLongSlices(spec) && isUrgentlyAwaited?.() === false);
    if (!mayKeepWorker) return false;
    if (pages.length > 0 && !(isInTime && isAlone && mayHoldPages(spec, pages, bounds))) return false;
    if (spec.flushes && activeFilters.holdsFirstMatch) return false;
    // All workers are busy, so yield the core. Otherwise the main thread may get no core to read new requests.
    if (!isAlone) yieldCore?.();
    return true;
  }

  /** Returns a prover for position hints (`hint-proof.ts`). It caches, as many filters may stop at one record. */
  private createProver(
    sources: SliceSources,
    scan: CompiledScan,
    opened: ScanCursorState['opened'],
    findOpenSource: (segment: number) => SegmentSource | null,
  ): SliceContext['proofOf'] {
    const proofs = new Map<number, number>();
    return ({ segment, position }, offset) => {
      const before = opened[segment] ?? null;
      if (before === null || !needsProof(before, position)) return undefined;
      if (proofs.has(offset)) return proofs.get(offset);
      const prove = (source: SegmentSource): number =>
        computeHintProof(source, scan.spec.segments[segment]!, position, offset);
      const open = findOpenSource(segment);
      const proof = open === null ? sources.withSegment(segment, before, prove) : prove(open);
      proofs.set(offset, proof);
      return proof;
    };
  }
}

/**
 * True if a stream's finished pages may be held until the slice's time is up. With short records, a page fills every
 * few milliseconds, and a trip to the main thread for each would take a tenth of the scan's CPU time.
 */
function mayHoldPages(spec: ScanSpec, pages: readonly PageOut[], { recordsMax, bytesMax }: SliceBounds): boolean {
  if (spec.encoding === 'plain' || !hasLongSlices(spec)) return false;
  // An operator who has lowered the slice's bounds wants low latency.
  if (recordsMax < SLICE_RECORDS_DEFAULT || bytesMax < SLICE_BYTES_DEFAULT) return false;
  const heldBytes = pages.reduce((sum, { bytes }) => sum + bytes.length, 0);
  return heldBytes < HELD_PAGES_BYTES_MAX && pages.every(({ stop }) => stop === 'filled');
}

/**
 * Throws if a running filter doesn't compile here, although it did in the first slice's worker. Otherwise that filter
 * would silently match nothing.
 */
function checkStillCompiles(scan: CompiledScan, table: ProgressTable): void {
  const running = summaryOf(scan).refused.find((filter) => table.isRunning(table.rowOf(filter)));
  if (running !== undefined) throw new Refusal(scan.entries[running]!.refusal!);
}

/** Copies the log's start, end and aborted transactions from a broker's chunk into the spec's segment. */
function applyChunkToSpec(planned: ScanSpec, { chunk, epochs }: Pick<SliceTask, 'chunk' | 'epochs'>): ScanSpec {
  const spec = epochs === undefined ? planned : { ...planned, log: { ...planned.log, epochs } };
  if (chunk === undefined) return spec;
  const { logStart, end, aborted } = chunk;
  const ofChunk = { logStart, lastOffset: end - 1, aborted };
  return { ...spec, segments: spec.segments.map((log) => Object.assign({}, log, ofChunk)) };
}

/** The stop when a search reaches `workMax`. The search then continues as it does after any exhausted budget. */
const WORK_LIMIT_STOP = { stop: 'budget', budget: 'examined_bytes' } as const;

/** The size of about 10,000 rows. A worker doesn't keep a larger progress table between scans. */
const REUSED_TABLE_BYTES_MAX = 4 * 1024 * 1024;

const EVERY_RECORD = { recordsBetweenChecks: 1 };

function pickCheckInterval({ recordsBetweenChecks }: SliceDeps): { recordsBetweenChecks?: number } {
  return recordsBetweenChecks === undefined ? {} : { recordsBetweenChecks };
}

function countSlice(counters: SliceCounters, control: SliceControl, { stages }: CompiledScan, sliceMs: number): void {
  counters.recordsScanned = control.records;
  counters.bytesScanned = control.bytes;
  counters.sliceMs += sliceMs;
  const { stagesMs } = counters;
  stagesMs.read = stages.readMs;
  stagesMs.decode = stages.decodeMs;
  // All remaining time counts as evaluation. The decode time is sampled, so on tiny slices it may exceed the total.
  stagesMs.evaluate = Math.max(0, sliceMs - stagesMs.read - stagesMs.decode - stagesMs.encode);
}

/**
 * Turns an exception into a problem, and reports it to `onFault` unless it is a `Refusal`. Out-of-memory errors are
 * rethrown, because the worker must be replaced.
 */
export function problemFrom(thrown: unknown, deps: Pick<SliceDeps, 'onFault'>): Problem {
  if (thrown instanceof Refusal) return thrown.problem;
  if (isMemoryExhausted(thrown)) throw thrown;
  deps.onFault(thrown);
  return INTERNAL_FAULT;
}
