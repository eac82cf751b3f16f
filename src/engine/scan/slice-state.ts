/**
 * The state of one slice while a worker runs it. The loop over records and the filters' pagers read it, and the
 * features of a scan (`slice-features.ts`) adjust it before the loop starts.
 *
 * Invariant: the filters and their program don't change after `start`.
 */
import type { Clock } from '../../core/clock.js';
import type { ContinuationHint } from '../../api/continuation.js';
import type { Program } from '../filter/compiled/program.js';
import type { EvaluationLimits } from '../filter/ir.js';
import type { FrameFormat } from '../segment/formats.js';
import type { FrameCursor } from '../source/frame-cursor.js';
import type { SegmentSource } from '../source/segment-source.js';
import { ScanBudgets } from './budgets.js';
import type { SliceColumns } from './columns/segment-blocks.js';
import type { CompiledFilterEntry, CompiledScan, ScanCompiler } from './compile/compile.js';
import { type ControlOptions, SliceControl } from './control.js';
import type { Counter } from './count/counter.js';
import { type FactsOfFault, faultFacts } from './fault-detail.js';
import { computeHintProof, needsProof } from './hint-proof.js';
import type { FilterHints } from './hints/scan-hint.js';
import { frameFormatOf } from './open-segment.js';
import type { MatchPrinter } from './output.js';
import type { PageBuffers } from './pages/page-buffers.js';
import { type PageBatches, pageBatches } from './pages/page.js';
import { openPagesBytesMax } from './plan/page-bytes.js';
import type { ScanSpec } from './plan/spec.js';
import type { ProgressTable } from './progress-table.js';
import type { SliceSources } from './slice-sources.js';
import type { SparseReply } from './sparse-reply.js';
import type { RefusedFilter } from './sparse-slice.js';
import { logStartAt } from './start.js';
import type { FilterPolicy, PageOut, ScanState, SliceCounters, SliceTask } from './task.js';

/** Where a slice starts: what the previous slice left, or what `first-state.ts` found. */
export interface SliceStart {
  readonly state: Omit<ScanState, 'changes' | 'table'>;
  readonly table: ProgressTable;
  /** Only in the first slice. */
  readonly refused?: RefusedFilter[];
}

/** The parts of the worker's `SliceRunner` that all its slices share. */
export interface SliceWorker {
  readonly compiler: ScanCompiler;
  readonly cursor: FrameCursor;
  readonly buffers: PageBuffers;
  readonly deps: { readonly clock: Clock; readonly continuationKeys: readonly Uint8Array[] };
}

export class Slice {
  readonly task: SliceTask;
  readonly scan: CompiledScan;
  /** The state that this slice starts from. */
  readonly state: SliceStart['state'];
  readonly table: ProgressTable;
  readonly refused: SliceStart['refused'];
  readonly sources: SliceSources;
  readonly counters: SliceCounters;
  readonly clock: Clock;
  readonly cursor: FrameCursor;
  readonly buffers: PageBuffers;
  readonly limits: EvaluationLimits;
  readonly signingKey: Uint8Array;
  readonly budgets: ScanBudgets;
  readonly frameFormat: FrameFormat;
  readonly batches: PageBatches;
  /** The finished pages, in the order they closed. */
  readonly pages: PageOut[] = [];
  /** Unlike `scan.spec`, this includes the offsets of the chunk that was fetched from a broker. */
  spec: ScanSpec;
  /** The filters, with the policies that apply in this slice. */
  entries: readonly CompiledFilterEntry[];
  /** Evaluates the filters. */
  evaluator: Program;
  /** What the loop calls: the evaluator, or a wrapper around it. */
  program: Program;
  /** The log's first offset. Filters that were behind it are moved up to it. */
  logStart: number;
  /** Highest offset known so far, −1 if none. */
  frontier: number;
  /** Kafka's leader epoch at the last offset that the loop has finished. −1 if it isn't known. */
  leaderEpoch: number;
  /** How many offsets after the frontier an open transaction hides, if any. */
  heldBack: number | undefined;
  /** Set if the scan has `countBy`, and so only one filter. */
  counter: Counter | undefined;
  /** Set if the scan has `lines`, and so only one filter. */
  printer: MatchPrinter | undefined;
  sparse: SparseReply | undefined;
  columns: SliceColumns | undefined;
  /** The hints that the filters' next pages get. */
  pageHints: FilterHints | undefined;
  /** Returns the members `warnings` and `hints` for a filter's page, if it gets any. */
  warningsOf!: (filter: number) => Pick<FilterPolicy, 'warnings' | 'hints'>;
  /** Returns a segment's source if the loop has it open. Opening the file again would take a dozen system calls. */
  findOpenSource: ((segment: number) => SegmentSource | null) | undefined;
  /** `start` creates `control` from these. */
  readonly controlOptions: { -readonly [Name in keyof ControlOptions]: ControlOptions[Name] };
  control!: SliceControl;
  faultFacts!: FactsOfFault;
  /** The slice ends once its open pages take this much memory. */
  bufferedBytesMax = 0;
  #bufferedBytes = 0;
  /** By offset. Many filters may stop at one record. */
  #proofs: Map<number, number> | undefined;

  constructor(
    { compiler, cursor, buffers, deps }: SliceWorker,
    task: SliceTask,
    scan: CompiledScan,
    { state, table, refused }: SliceStart,
    sources: SliceSources,
    counters: SliceCounters,
  ) {
    const { spec } = scan;
    const { clock } = deps;
    this.task = task;
    this.scan = scan;
    this.state = state;
    this.table = table;
    this.refused = refused;
    this.sources = sources;
    this.counters = counters;
    this.clock = clock;
    this.cursor = cursor;
    this.buffers = buffers;
    this.limits = compiler.limits;
    this.signingKey = deps.continuationKeys[0]!;
    this.budgets = new ScanBudgets(spec.budgets);
    this.frameFormat = frameFormatOf(state.cursor.opened, spec.segments);
    this.batches = pageBatches(spec, this.frameFormat);
    this.spec = spec;
    this.entries = scan.entries;
    this.evaluator = this.program = scan.program;
    this.logStart = logStartAt(spec, state.cursor.phase === 'scan' ? state.cursor.segment : 0);
    this.frontier = state.cursor.frontier;
    this.leaderEpoch = state.cursor.leaderEpoch ?? -1;
    this.heldBack = spec.log?.heldBack;
    this.controlOptions = {
      clock,
      control: task.control,
      deadlineAtMs: task.deadlineAtMs,
      bounds: task.bounds,
      isInBatch: () => cursor.isInBatch && cursor.readsFile,
    };
  }

  get isFirst(): boolean {
    return this.task.state === null;
  }

  /** Ends the set-up. The slice's time bound counts from here. */
  start(): void {
    this.control = new SliceControl(this.controlOptions);
    this.faultFacts = faultFacts(this.scan.schemas, this.limits, this.control);
    this.bufferedBytesMax = openPagesBytesMax(this.spec);
    this.evaluator.topic = this.spec.topic;
    this.evaluator.partition = this.spec.partitionId;
  }

  /** Counts the pages that earlier slices left open toward the memory limit. With `countBy`, they hold no matches. */
  countOpenPages(bytes: number): void {
    if (this.counter === undefined) this.#bufferedBytes = bytes;
  }

  /** Counts the memory that a delivered record takes, and ends the slice when the limit is reached. */
  countDelivered(bytes: number): void {
    this.#bufferedBytes += bytes;
    if (this.#bufferedBytes >= this.bufferedBytesMax) this.control.endSlice();
  }

  /** Returns the checksum that ties a continuation's byte position to `offset`, if the format needs one. */
  proofOf({ segment, position }: ContinuationHint, offset: number): number | undefined {
    const before = this.state.cursor.opened[segment] ?? null;
    if (before === null || !needsProof(before, position)) return undefined;
    return (this.#proofs ??= new Map()).getOrInsertComputed(offset, () => {
      const prove = (source: SegmentSource): number =>
        computeHintProof(source, this.scan.spec.segments[segment]!, position, offset);
      const open = this.findOpenSource?.(segment) ?? null;
      return open === null ? this.sources.withSegment(segment, before, prove) : prove(open);
    });
  }
}
