/**
 * What a slice does besides running filters over records: one function for each feature of a scan. A feature returns
 * at once if the scan doesn't use it. Otherwise it adjusts the `Slice` before the loop starts, and may return hooks.
 *
 * Invariant: the set-up and each kind of hook run in the order of `SLICE_FEATURES`.
 */
import { Refusal } from '../../core/error-codes.js';
import { findBounds } from '../filter/advice/bounds.js';
import type { Program } from '../filter/compiled/program.js';
import type { FrameCursor } from '../source/frame-cursor.js';
import type { ActiveFilters } from './active-filters.js';
import { SliceColumns } from './columns/segment-blocks.js';
import type { WorkerColumns } from './columns/worker-columns.js';
import type { CompiledFilterEntry, CompiledScan } from './compile/compile.js';
import type { ScanWarnings } from './compile/scan-warnings.js';
import { Counter } from './count/counter.js';
import { OPEN_RUNS_MAX } from './count/limits.js';
import { ScanDecoder } from './count/scan-decoder.js';
import { slotRowsOf } from './count/slot-fields.js';
import { SelectedPrinter } from './describe/selected-frame.js';
import { dropVoidHints, type HintSampler, type SampledSlice } from './hints/sampler.js';
import type { FilterHints } from './hints/scan-hint.js';
import { LinePrinter } from './lines/line-printer.js';
import { summaryOf } from './list-summary.js';
import { buildContinuation } from './pages/filter-pager.js';
import { FIRST_ROW, ProgressTable } from './progress-table.js';
import { isInChunks, type ScanLoop } from './scan-loop.js';
import { SearchProgram } from './search-program.js';
import type { Slice, SliceWorker } from './slice-state.js';
import { SparseReply } from './sparse-reply.js';
import type { ScanState, SliceReply } from './task.js';

/**
 * Lets a preview or diff replace the compiled program of a one-filter scan. The loop, its stops and its counts stay the
 * same, so it reads exactly as far as a scan would.
 */
export interface SliceExplainer {
  /** Called once per slice. While the program evaluates a record, `cursor.frame` describes that record. */
  program(scan: CompiledScan, cursor: FrameCursor): Program;
  /** Returns the filter as the scan should treat it. Its policies decide where the loop stops. */
  entry(entry: CompiledFilterEntry): CompiledFilterEntry;
}

/** The parts of the worker's `SliceRunner` that features use. */
interface FeatureWorker extends SliceWorker {
  readonly sampler: HintSampler;
  readonly warnings: ScanWarnings;
  readonly columns: WorkerColumns | undefined;
  reusableTable: Float64Array<ArrayBuffer> | undefined;
}

type Writable<T> = { -readonly [Name in keyof T]: T[Name] };

/** A slice's reply, while the features add to it. */
export type ReplyDraft = Writable<Omit<SliceReply, 'state'>> & { state: Writable<ScanState> };

export interface SliceHooks {
  /** Runs after the last record, while pages can still be closed. */
  afterRecords?(filters: ActiveFilters): void;
  addToReply?(reply: ReplyDraft, loop: ScanLoop): void;
}

type SliceFeature = (slice: Slice, worker: FeatureWorker, explainer?: SliceExplainer) => SliceHooks | undefined;

/** The stop when a search reaches `workMax`. The search then continues as it does after any exhausted budget. */
const WORK_LIMIT_STOP = { stop: 'budget', budget: 'examined_bytes' } as const;

/** The size of about 10,000 rows. A worker doesn't keep a larger progress table between scans. */
const REUSED_TABLE_BYTES_MAX = 4 * 1024 * 1024;

export const SLICE_FEATURES: readonly SliceFeature[] = [
  signStarts,
  readBrokerChunk,
  // After `signStarts`, whose continuations must still report the deleted offsets.
  skipDeletedRecords,
  explainRecords,
  wrapForSearch,
  addWarningsAndHints,
  flushStream,
  countAndPrint,
  useColumns,
  // Last, because it gives the progress table away.
  collectSparseReply,
];

/** An error frame needs a continuation for each filter. A filter that closes no page gets one for its start. */
function signStarts({ isFirst, scan, table, signingKey }: Slice): SliceHooks | undefined {
  if (!isFirst || scan.spec.isSparse) return undefined;
  const atStart = new ProgressTable(table.save().slice());
  return {
    addToReply({ state }) {
      const signed = new Set(state.changes.filter((one) => one.continuation !== undefined).map((one) => one.filter));
      const starts = scan.entries.flatMap((entry, filter) =>
        signed.has(filter)
          ? []
          : { filter, continuation: buildContinuation(scan.spec, atStart, atStart.rowOf(filter), entry, signingKey) },
      );
      state.changes = [...starts, ...state.changes];
    },
  };
}

/** Takes the log's start, end and aborted transactions from a broker's chunk, and asks for the next chunk. */
function readBrokerChunk(slice: Slice): SliceHooks | undefined {
  const { chunk, epochs } = slice.task;
  if (epochs !== undefined) slice.spec = { ...slice.spec, log: { ...slice.spec.log, epochs } };
  if (chunk !== undefined) {
    const { logStart, end, aborted } = chunk;
    const ofChunk = { logStart, lastOffset: end - 1, aborted };
    slice.spec = { ...slice.spec, segments: slice.spec.segments.map((log) => Object.assign({}, log, ofChunk)) };
    slice.logStart = logStart;
    slice.frontier = Math.max(slice.frontier, end - 1);
    slice.heldBack = chunk.heldBack ?? slice.heldBack;
  }
  if (!isInChunks(slice.spec)) return undefined;
  return {
    addToReply(reply, { wanted }) {
      if (wanted !== undefined) reply.wanted = wanted;
    },
  };
}

function skipDeletedRecords({ table, logStart }: Slice): undefined {
  table.skipDeleted(logStart);
}

function explainRecords(slice: Slice, _worker: FeatureWorker, explainer?: SliceExplainer): undefined {
  if (explainer === undefined) return;
  slice.evaluator = slice.program = explainer.program(slice.scan, slice.cursor);
  slice.entries = slice.entries.map((entry) => explainer.entry(entry));
  // Explaining a record can cost as much as a thousand checks, so check before each one, and never extend the slice.
  Object.assign(slice.controlOptions, { recordsBetweenChecks: 1, mayGoOn: undefined, isCutShort: undefined });
}

function wrapForSearch(slice: Slice): SliceHooks | undefined {
  const { spec, state, cursor, table, controlOptions } = slice;
  if (spec.search === undefined) return undefined;
  const { work: workBefore = 0 } = state;
  const program = (slice.program = new SearchProgram(slice.evaluator, spec.search, slice.frameFormat));
  slice.entries = slice.entries.map((entry) => program.entry(entry));
  const workMax = (spec.search.workMax ?? Infinity) - workBefore;
  Object.assign(controlOptions, { workMax, isInBatch: () => cursor.isInBatch });
  return {
    afterRecords(filters) {
      if (slice.control.isOverworked && filters.someHasExamined) filters.stopAll(WORK_LIMIT_STOP);
    },
    addToReply(reply) {
      const { work } = slice.control;
      reply.times = program.timesBelow(table.wantsFrom(FIRST_ROW), work, cursor.isLogAppendTime);
      reply.state.work = workBefore + work;
    },
  };
}

/**
 * A search reports its hints at its end, and a stream's first slice puts them in the `begin` frame. In all other cases
 * they go in a page.
 */
function addWarningsAndHints(slice: Slice, { sampler, warnings }: FeatureWorker): SliceHooks {
  const { scan, table, isFirst } = slice;
  const { search, framed, boundsOf } = scan.spec;
  const sampled = sampleHintsOnce(slice, sampler);
  const beginHints = isFirst && framed && !search ? sampled : undefined;
  const pageHints: FilterHints | undefined =
    sampled && (search || beginHints) ? new Map() : (sampled ?? slice.state.hints);
  const sampledForHints = new Map<number, number>();
  const warningsOf: Slice['warningsOf'] = (filter) => {
    const hint = dropVoidHints(pageHints, table)?.get(filter)?.[0];
    if (hint !== undefined) sampledForHints.set(filter, hint.records);
    return warnings.ofPage(scan, filter, pageHints);
  };
  slice.pageHints = pageHints;
  slice.warningsOf = warningsOf;
  return {
    addToReply(reply) {
      for (const [filter, [hint]] of dropVoidHints(beginHints, table) ?? []) sampledForHints.set(filter, hint!.records);
      if (sampledForHints.size > 0) reply.sampledForHints = sampledForHints;
      if (pageHints !== undefined && !reply.done) reply.state.hints = pageHints;
      if (reply.times !== undefined && sampled?.has(0)) reply.times = { ...reply.times, hints: sampled.get(0) };
      if (!isFirst) return;
      reply.begin = warnings.policiesAtStart(scan, beginHints);
      if (boundsOf === undefined) return;
      for (const [filter, policy] of reply.begin.entries())
        Object.assign(policy, { bounds: findBounds(scan.entries[filter]!.lowered, boundsOf === 'rejected') });
    },
  };
}

/** Samples records for hints, but only in the scan's first slice that has records (from a broker: a chunk). */
function sampleHintsOnce(slice: Slice, sampler: HintSampler): FilterHints | undefined {
  const { scan, spec, table, sources, task } = slice;
  const { cursor, hints } = slice.state;
  if (spec.hintsFor === undefined || hints !== undefined || (isInChunks(spec) && !task.chunk)) return undefined;
  const look: SampledSlice['look'] = (index, use) => sources.withSegment(index, cursor.opened[index] ?? null, use);
  return sampler.hintsFor({ scan, spec, table, cursor, deadlineAtMs: task.deadlineAtMs, look });
}

/** Sends a stream's pages before they are full. */
function flushStream(slice: Slice): SliceHooks | undefined {
  if (!slice.spec.flushes) return undefined;
  return {
    afterRecords(filters) {
      if (filters.isRunning) filters.flush(slice.bufferedBytesMax);
    },
  };
}

/** Counts the matches (`countBy`) or prints them (`lines`), instead of delivering them as records. */
function countAndPrint(slice: Slice, { compiler }: FeatureWorker): SliceHooks | undefined {
  const { scan, frameFormat } = slice;
  const { lines, countBy } = scan.spec;
  if (lines === undefined && countBy === undefined) return undefined;
  const decoder = new ScanDecoder(compiler, scan, frameFormat, { checkSoon: () => slice.control.checkSoon() });
  const linePrinter =
    lines && !lines.selected ? new LinePrinter(lines, scan.entries[0]!.lowered, scan.matchJson, decoder) : undefined;
  slice.printer = lines?.selected ? new SelectedPrinter(lines, frameFormat, scan.matchJson) : linePrinter;
  if (countBy === undefined) return undefined;
  const slots = scan.rowSlots && slotRowsOf(scan.rowSlots);
  slice.counter = new Counter({ spec: countBy, slots, decoder, lines: linePrinter });
  return {
    afterRecords(filters) {
      if (filters.isRunning) filters.flushRuns(OPEN_RUNS_MAX);
    },
  };
}

/** Columns skip rejected records. An explainer must see those records, and a search or `until` needs their times. */
function useColumns(slice: Slice, worker: FeatureWorker, explainer?: SliceExplainer): SliceHooks | undefined {
  const { search, until } = slice.spec;
  if (worker.columns === undefined || (explainer ?? search ?? until) !== undefined) return undefined;
  const columns = (slice.columns = new SliceColumns(worker.columns, slice.scan.columns));
  return {
    addToReply(reply) {
      reply.columns = columns.report;
    },
  };
}

function collectSparseReply(slice: Slice, worker: FeatureWorker): SliceHooks | undefined {
  const { scan, table, isFirst } = slice;
  if (!scan.spec.isSparse) return undefined;
  // A running filter may fail to compile here, although it did in the first slice's worker. It would match nothing.
  const broken = isFirst ? undefined : summaryOf(scan).refused.find((filter) => table.isRunning(table.rowOf(filter)));
  if (broken !== undefined) throw new Refusal(scan.entries[broken]!.refusal!);
  const sparse = (slice.sparse = new SparseReply(scan.spec));
  return {
    addToReply(reply) {
      const { state } = reply;
      reply.sparse = sparse.result(slice.refused);
      if (!isFirst || !reply.done) return;
      // PERF: after a scan's only slice, the worker keeps the table for the next scan. 1,000 rows have 400 kB, and a new
      // table for each request makes both threads spend half their time collecting garbage.
      state.changes = state.changes.map((change) => ({ ...change, totals: table.totals(table.rowOf(change.filter)) }));
      state.table = new Float64Array(0);
      const cells = table.release();
      if (cells.byteLength <= REUSED_TABLE_BYTES_MAX) worker.reusableTable = cells;
    },
  };
}
