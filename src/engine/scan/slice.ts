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
import type { RegexEngine } from '../filter/text/regex.js';
import { FrameCursor } from '../source/frame-cursor.js';
import type { OpenedBefore, SegmentSource } from '../source/segment-source.js';
import { ReadBuffer } from '../source/read-buffer.js';
import { buildBlock } from './columns/build-block.js';
import { type CompiledScan, ScanCompiler } from './compile/compile.js';
import { ScanWarnings } from './compile/scan-warnings.js';
import { noCounters } from './counters.js';
import { createFirstState } from './first-state.js';
import { HintSampler } from './hints/sampler.js';
import { PageBuffers } from './pages/page-buffers.js';
import { ActiveFilters } from './active-filters.js';
import { summaryOf } from './list-summary.js';
import { ProgressTable } from './progress-table.js';
import { ScanLoop } from './scan-loop.js';
import { type ReplyDraft, SLICE_FEATURES, type SliceExplainer } from './slice-features.js';
import { Slice, type SliceStart } from './slice-state.js';
import type { ScanSpec, SegmentSpec } from './plan/spec.js';
import { SliceSources } from './slice-sources.js';
import { hasLongSlices } from './task.js';
import type {
  HashSecrets,
  PageOut,
  SliceBounds,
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
  /** Absent if columns are turned off. */
  readonly columns?: ColumnDeps | undefined;
  /** For tests; see `SliceControl`. */
  readonly recordsBetweenChecks?: number;
  /** False: every filter is evaluated on every record. Default true; tests and benchmarks compare the two. */
  readonly isIndexed?: boolean;
}

/** Runs slices one at a time. Each worker has one, which owns the worker's read buffer and caches. */
export class SliceRunner {
  readonly compiler: ScanCompiler;
  readonly deps: SliceDeps;
  readonly cursor: FrameCursor;
  readonly sampler: HintSampler;
  readonly columns: WorkerColumns | undefined;
  readonly buffers: PageBuffers;
  readonly warnings: ScanWarnings;
  /** The memory of a finished scan's progress table, kept so that the next sparse scan can reuse it. */
  reusableTable: Float64Array<ArrayBuffer> | undefined;

  constructor(deps: SliceDeps) {
    this.deps = deps;
    this.buffers = new PageBuffers(deps.pageMemory);
    const readBuffer = new ReadBuffer(READ_BUFFER_BYTES, deps.kernel);
    readBuffer.beforeChange = this.buffers.catchUp.bind(this.buffers);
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
    let slice: Slice | undefined;
    this.buffers.begin(task.pageHolder);
    try {
      const counters = noCounters();
      const scan = adapt(this.compiler.compiled(task.scanKey, task.spec, counters, task.packedFilters));
      const startedAtMs = this.deps.clock.nowMs();
      sources = new SliceSources((index, before) =>
        scan.stages.timedSource(this.deps.openSegment(scan.spec.segments[index]!, index, task, before)),
      );
      scan.stages.reset();
      slice = new Slice(this, task, scan, this.findStart(task, scan, sources), sources, counters);
      return { ok: this.runSlice(slice, startedAtMs, explainer) };
    } catch (thrown) {
      return { problem: problemFrom(thrown, this.deps) };
    } finally {
      this.buffers.end();
      slice?.counter?.endRun();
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

  /** Sets up the features, runs the loop over the records, and builds the reply. */
  private runSlice(slice: Slice, startedAtMs: number, explainer: SliceExplainer | undefined): SliceReply {
    const { controlOptions, table, pages, counters } = slice;
    const mayGoOn = (isInTime: boolean): boolean => this.mayExtendSlice(slice, filters, isInTime);
    controlOptions.recordsBetweenChecks = this.deps.recordsBetweenChecks;
    controlOptions.mayGoOn = mayGoOn;
    controlOptions.isCutShort = hasLongSlices(slice.spec) ? this.deps.isUrgentlyAwaited : undefined;
    const hooks = SLICE_FEATURES.map((setUp) => setUp(slice, this, explainer));
    slice.start();

    const filters = new ActiveFilters(slice);
    slice.countOpenPages(filters.bufferedBytes);
    const loop = new ScanLoop(slice, filters);
    if (slice.task.isBrokenOff === true) filters.breakOff({ stop: 'flushed' });
    slice.control.allowForRows(table.count);
    loop.run();
    // A feature may have asked for schemas that no verdict needs. The scan must not depend on the registry for those.
    if (!loop.awaitsSchema) this.compiler.schemaCache.takeWanted();
    for (const hook of hooks) hook?.afterRecords?.(filters);

    filters.finish(summaryOf(slice.scan).codecCounts);
    const changes = filters.changes();
    countSlice(slice, this.deps.clock.nowMs() - startedAtMs);
    const state = { changes, table: table.save(), cursor: loop.save(), pages: filters.savePages() };
    const reply: ReplyDraft = { pages, state, done: !filters.isRunning, counters };
    if (loop.damage !== undefined) reply.damage = loop.damage;
    for (const hook of hooks) hook?.addToReply?.(reply, loop);
    return reply;
  }

  private findStart({ state }: SliceTask, scan: CompiledScan, sources: SliceSources): SliceStart {
    if (state !== null) return { state, table: new ProgressTable(state.table) };
    const reusableTable = scan.spec.isSparse && this.reusableTable;
    if (reusableTable !== undefined) this.reusableTable = undefined;
    return createFirstState(scan, { sources, cursor: this.cursor, keys: this.deps.continuationKeys, reusableTable });
  }

  /** True if the slice may run past its bounds, because no other task needs the worker and no page must be sent yet. */
  private mayExtendSlice({ spec, pages, task }: Slice, activeFilters: ActiveFilters, isInTime: boolean): boolean {
    const { isAwaited, isUrgentlyAwaited, yieldCore } = this.deps;
    const isAlone = isAwaited?.() === false;
    const mayKeepWorker = isAlone || (isInTime && hasLongSlices(spec) && isUrgentlyAwaited?.() === false);
    if (!mayKeepWorker) return false;
    if (pages.length > 0 && !(isInTime && isAlone && mayHoldPages(spec, pages, task.bounds))) return false;
    if (spec.flushes && activeFilters.holdsFirstMatch) return false;
    // All workers are busy, so yield the core. Otherwise the main thread may get no core to read new requests.
    if (!isAlone) yieldCore?.();
    return true;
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

function countSlice({ counters, control, scan: { stages } }: Slice, sliceMs: number): void {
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
