/**
 * The main thread's loop for one scan: run a slice on a worker, send its reply frames, then
 * do all the waiting that must not occupy a worker (docs/contract/scan-protocol.md §1, §4).
 *
 * Invariants:
 * - Nothing is sent before the first slice has answered, so its refusals can be HTTP statuses. A reply that isn't
 *   streamed is sent whole. A sparse scan sends nothing before its first record, so being late is a status too.
 * - Between slices the scan waits for its receiver to catch up, and for its turn on a worker. Turns go round-robin to
 *   the shards.
 * - After the first frame a timer sends progress frames, so waits and long slices don't silence the stream. A receiver
 *   that isn't reading gets none.
 * - The next chunk is fetched from a broker once the previous one is used up and the receiver is ready, never during a
 *   turn. A refusal of the first fetch can still be an HTTP status.
 * - If a schema can't be fetched, one more slice closes the pages, so that what was found is delivered.
 * - If the receiver disconnects, the scan ends after the current slice. A cancelled scan runs one more slice, which
 *   closes the pages with `cancelled`.
 * - If the caller loses permission, the scan stops and unsent pages are dropped.
 * - If a worker is lost, the last frame carries the progress of the last successful slice.
 * - Shared page buffers that weren't lent to the sink are freed at the end, but not while a lost worker still runs.
 */
import { Refusal, type ErrorCode, type Problem } from '../../core/error-codes.js';
import { isShared } from '../../core/page-memory.js';
import { estimatePagesBytes } from '../../engine/scan/plan/page-bytes.js';
import { ScanProgress } from '../../engine/scan/progress.js';
import type {
  FilterProgress,
  PageOut,
  ScanState,
  SchemaName,
  SliceReply,
  SliceTask,
  WorkerReply,
} from '../../engine/scan/task.js';
import { reuseReplyMemory } from '../../connectors/remote/reply-memory.js';
import type { LeftOutFrame } from '../../api/reply-frames.js';
import { PageBudget } from './page-budget.js';
import type { FilterEnd, ScanSink } from './sink.js';
import { SparseFrames } from './sparse-frames.js';
import {
  driveSlices,
  type PreparedScan,
  type ScanDeps,
  type ScanSignals,
  type SliceDriver,
  widened,
} from './slice-driver.js';

/** How a reply ended: complete, with an error frame, or without a receiver. */
export type ScanOutcome = 'ok' | ErrorCode | 'client_gone';

/**
 * Multiplies a slice's record and byte bounds when it reads a chunk fetched from a broker, so that one slice usually
 * reads the whole chunk. A chunk is in memory and takes a worker only a few ms, while each slice costs the main thread
 * two messages. The time bound still keeps scheduling fair.
 */
const CHUNK_SLICE_FACTOR = 4;

/** Runs a scan. Throws a `Refusal` only if nothing has been sent yet. */
export function runScan(
  scan: PreparedScan,
  deps: ScanDeps,
  sink: ScanSink,
  signals: ScanSignals,
): Promise<ScanOutcome> {
  return driveSlices(scan, deps, signals, (driver) => new ScanRun(scan, deps, sink, signals, driver).runToEnd());
}

class ScanRun {
  private readonly scan: PreparedScan;
  private readonly deps: ScanDeps;
  private readonly sink: ScanSink;
  private readonly signals: ScanSignals;
  private readonly driver: SliceDriver;
  private readonly pageHolder: number | undefined;
  private readonly dialects: readonly string[];
  private readonly scanned = { recordsScanned: 0, bytesScanned: 0 };
  /** The filters' progress as of the last successful slice. */
  private readonly filters: ScanProgress;
  /** Only in a sparse scan, whose reply sums up the filters that have nothing unusual to report. */
  private readonly sparse: SparseFrames | undefined;
  private hasExamined = false;
  /** The slices whose frames are held back, or undefined once the reply has begun. */
  private unsent: SliceReply[] | undefined = [];
  /** Why the scan can't go on. The next slice is its last. */
  private brokenOffBy: Problem | undefined;
  private epochs: SliceTask['epochs'];
  /** When the stream began, or when its last progress frame was sent. */
  private progressAtMs = 0;
  /** Set from the first frame of a stream to its last. */
  private progressTimer: NodeJS.Timeout | undefined;

  constructor(scan: PreparedScan, deps: ScanDeps, sink: ScanSink, signals: ScanSignals, driver: SliceDriver) {
    this.scan = scan;
    this.deps = deps;
    this.sink = sink;
    this.signals = signals;
    this.driver = driver;
    this.pageHolder = 'borrowPage' in sink ? deps.pageMemory?.newHolder() : undefined;
    driver.pageBudget = createPageBudget(scan, deps, sink, signals);
    this.sparse = scan.spec.isSparse && new SparseFrames(scan.spec.filters);
    this.dialects = listDialects(scan.spec.filters);
    this.filters = new ScanProgress(
      scan.spec.filters.map(({ id }) => id),
      scan.spec.isSparse,
    );
  }

  async runToEnd(): Promise<ScanOutcome> {
    try {
      return await this.runSlices();
    } finally {
      clearTimeout(this.progressTimer);
      this.driver.pageBudget?.count([], this.sink.unsentBytes ?? 0);
      const { lostWorker } = this.driver;
      if (lostWorker === undefined) this.freePages();
      else void lostWorker.then(() => this.freePages());
    }
  }

  private freePages(): void {
    if (this.pageHolder !== undefined) this.deps.pageMemory!.freeAll(this.pageHolder);
  }

  /** Frees a fully read chunk. That is safe, because pages hold copies of their records. */
  private freeChunk(): void {
    const { chunk } = this.driver;
    if (chunk?.isExclusive !== true) return;
    this.driver.chunk = undefined;
    reuseReplyMemory(chunk.bytes);
  }

  private async runSlices(): Promise<ScanOutcome> {
    let state: ScanState | null = null;
    for (;;) {
      const answer = await this.runSlice(state);
      if (this.signals.disconnected.aborted || answer === null) return 'client_gone';
      if ('problem' in answer) return this.fail(answer.problem);
      const reply: SliceReply = answer.ok;
      if (reply.done || reply.wanted !== undefined) this.freeChunk();
      const isFirst = state === null;
      this.hasExamined ||= Object.keys(reply.counters.examined).length > 0;
      // If the first slice examined nothing, fetch before sending anything, so that a failed fetch can still be
      // reported as an HTTP status.
      const fetchesEarly = isFirst && !this.hasExamined;
      const early = fetchesEarly ? await this.fetchNextInput(reply, answer.wanted) : undefined;
      if (early !== undefined) return this.fail(early);
      this.filters.apply(reply.state, reply.done);
      this.recordMetrics(reply);
      if (reply.times !== undefined) this.scan.onTimes?.(reply.times);
      this.sendOrHoldBack(reply);
      state = reply.state;
      this.driver.hasSentPages = reply.pages.length > 0;
      if (reply.done) return this.finish(reply);
      this.driver.pageBudget?.count(reply.state.pages, this.sink.unsentBytes ?? 0);
      await this.waitForReceiver();
      this.sendProgress();
      const problem = fetchesEarly ? undefined : await this.fetchNextInput(reply, answer.wanted);
      if (problem !== undefined) return this.fail(problem);
    }
  }

  /** Runs one slice. Returns `null` if the receiver disconnected while the slice waited for a worker. */
  private async runSlice(state: ScanState | null): Promise<WorkerReply<SliceReply> | null> {
    const { driver, pageHolder } = this;
    const { chunk } = driver;
    const epochs = (this.epochs = chunk?.epochs ?? this.epochs);
    const isBrokenOff = this.brokenOffBy !== undefined;
    // A chunk that wasn't fetched for this scan alone may belong to a search, which sets its own bounds.
    const bounds = chunk?.isExclusive ? widened(this.scan.bounds, CHUNK_SLICE_FACTOR) : this.scan.bounds;
    const task = { ...driver.first, state, chunk, bounds, epochs, pageHolder, isBrokenOff };
    const reply = await driver.run<SliceReply>(task);
    if (reply !== null && 'ok' in reply) this.deps.onSlice?.(this.scan, driver.first, reply.ok.columns);
    if (reply === null || !('refusal' in reply)) return reply;
    const detail = 'All workers are busy. Try again later.';
    return { problem: { code: 'capacity_exhausted', detail, retry_after_s: reply.refusal.retryAfterS } };
  }

  /** Fetches the schemas and the chunk that the next slice needs. Returns a problem if the scan must end now. */
  private async fetchNextInput(
    reply: SliceReply,
    names: readonly SchemaName[] | undefined,
  ): Promise<Problem | undefined> {
    const problem = await this.driver.fetchSchemas(names);
    if (problem === undefined) return this.driver.fetchChunk(reply.wanted);
    if (!this.hasExamined) return problem;
    // Past the deadline, the next slice closes the pages anyway.
    if (this.deps.clock.nowMs() < this.scan.deadlineAtMs) this.brokenOffBy = problem;
    return undefined;
  }

  private recordMetrics({ counters, pages }: SliceReply): void {
    const { metrics } = this.deps;
    if (this.scan.isCounted !== false) {
      metrics.recordSlice(counters, this.dialects);
      for (const page of pages) metrics.recordPage(page.stop);
    }
    this.scanned.recordsScanned += counters.recordsScanned;
    this.scanned.bytesScanned += counters.bytesScanned;
  }

  private sendOrHoldBack(reply: SliceReply): void {
    const { unsent } = this;
    if (unsent === undefined) return this.sendFrames(reply, false);
    unsent.push(reply);
    if (this.sparse !== undefined && !this.hasExamined && !reply.done && reply.pages.length === 0) return;
    this.unsent = undefined;
    for (const [index, one] of unsent.entries()) this.sendFrames(one, index === 0);
  }

  private sendFrames(reply: SliceReply, isFirst: boolean): void {
    const { framed, requestId, budgets, isSparse } = this.scan.spec;
    const { begin = [], sparse } = reply;
    const { observers = [] } = this.scan;
    for (const observer of observers) observer.beforeSliceSent?.(reply);
    if (framed && isFirst)
      this.sink.begin?.({
        requestId,
        budgets,
        filters: isSparse ? begin.filter((one) => one.warnings ?? one.hints) : begin,
      });
    if (sparse !== undefined) this.sendLeftOut(this.sparse!.takeSlice(sparse, reply.done));
    for (const page of reply.pages) {
      for (const observer of observers) observer.beforePageSent?.(page);
      this.sendPage(page);
    }
    if (!framed || reply.done || !isFirst) return;
    this.progressAtMs = this.deps.clock.nowMs();
    this.scheduleProgress();
  }

  private sendLeftOut(records: LeftOutFrame['records']): void {
    if (records.length > 0) this.sink.leftOut?.(records);
  }

  private sendPage({ bytes, plain }: PageOut): void {
    const { sink } = this;
    if ('page' in sink !== (plain !== undefined)) throw new Error("the sink doesn't take the scan's encoding");
    if ('page' in sink) sink.page(plain!);
    else if (isShared(bytes)) sink.borrowPage!(bytes, this.deps.pageMemory!.lend(this.pageHolder!, bytes));
    else sink.encodedPage(bytes);
  }

  /** Sends a progress frame if none was sent for `progress_ms` and the receiver is reading. */
  private sendProgress(): void {
    const { budgets, framed, isSparse } = this.scan.spec;
    const nowMs = this.deps.clock.nowMs();
    const isDue = this.unsent === undefined && nowMs - this.progressAtMs >= budgets.progress_ms;
    if (!framed || !isDue || this.sink.isDrained === false) return;
    this.sink.progress?.({ ...this.scanned, filters: isSparse ? this.filters.withMatches() : this.filters.all() });
    this.progressAtMs = nowMs;
  }

  /** Keeps a timer running for the next progress frame, even during a slice or a wait. */
  private scheduleProgress(): void {
    const dueInMs = this.progressAtMs + this.scan.spec.budgets.progress_ms - this.deps.clock.nowMs();
    // If a frame is overdue, the receiver isn't reading. Try again after a full period.
    const pauseMs = dueInMs > 0 ? dueInMs : this.scan.spec.budgets.progress_ms;
    this.progressTimer = setTimeout(() => {
      this.sendProgress();
      this.scheduleProgress();
    }, pauseMs);
  }

  private finish({ damage: problem = this.brokenOffBy }: SliceReply): ScanOutcome {
    // A reply that isn't streamed has no error frame. Its page stops with `corrupt` or `flushed`, and the client gets
    // the problem when it continues.
    if (!this.scan.spec.framed) return 'ok';
    if (problem === undefined) {
      this.sink.end?.({ filters: this.filters.all().map(toFilterEnd), ...this.sparse?.endMembers() });
      return 'ok';
    }
    this.sink.error?.({ problem, filters: this.listResumableFilters() });
    return problem.code;
  }

  /** Ends a failed scan. Throws if nothing has been sent yet, and otherwise sends the error frame. */
  private fail(problem: Problem): ScanOutcome {
    const named =
      problem.code === 'backend'
        ? { ...problem, detail: `${problem.detail} ${this.describeRunningFilters()}` }
        : problem;
    if (this.unsent !== undefined || !this.scan.spec.framed) throw new Refusal(named);
    this.sendLeftOut(this.sparse?.takeHeldBack() ?? []);
    this.sink.error?.({ problem: named, filters: this.listResumableFilters() });
    return named.code;
  }

  /**
   * Returns the filters to list in an `error` frame. A sparse scan lists only filters that have sent a page, because
   * the others have no continuation.
   */
  private listResumableFilters(): readonly FilterProgress[] {
    const filters = this.filters.all();
    return this.scan.spec.isSparse ? filters.filter(({ totals }) => totals.pages > 0) : filters;
  }

  /**
   * Describes the running filters for an error message. If there are several, none is named, because the one that
   * caused the error is unknown.
   */
  private describeRunningFilters(): string {
    const [first, ...others] = this.filters.running();
    if (first === undefined) return '';
    if (others.length > 0) return `${others.length + 1} filters were running.`;
    const next = first.next_scan_offset;
    return `Filter ${JSON.stringify(first.id)} ${next === undefined ? 'at its start' : `at offset ${next}`}.`;
  }

  /**
   * Waits until the receiver has drained its buffer (backpressure). The deadline or the stop signal ends the wait
   * early, and the next slice then closes the pages.
   */
  private async waitForReceiver(): Promise<void> {
    if (this.sink.isDrained !== false) return;
    const leftMs = this.scan.deadlineAtMs - this.deps.clock.nowMs();
    if (leftMs <= 0 || this.signals.stop.aborted) return;
    await new Promise<void>((resolve) => {
      const done = (): void => {
        clearTimeout(timer);
        this.signals.stop.removeEventListener('abort', done);
        resolve();
      };
      const timer = setTimeout(done, leftMs);
      this.signals.stop.addEventListener('abort', done, { once: true });
      void this.sink.drained?.().then(done);
    });
  }
}

function createPageBudget(
  { shard, deadlineAtMs, spec }: PreparedScan,
  { pageBytes, clock, metrics }: ScanDeps,
  sink: ScanSink,
  { stop }: ScanSignals,
): PageBudget | undefined {
  if (pageBytes === undefined || sink.whenSent === undefined) return undefined;
  const bytesMax = estimatePagesBytes(spec);
  const budget = new PageBudget({ pageBytes, clock, metrics }, { shard, deadlineAtMs, bytesMax, stop });
  sink.whenSent(() => budget.release());
  return budget;
}

/** A group without a filter has no dialect, and neither has a refused entry. */
function listDialects(filters: PreparedScan['spec']['filters']): string[] {
  const dialects: string[] = [];
  for (const { dialect } of filters) if (dialect !== '' && !dialects.includes(dialect)) dialects.push(dialect);
  return dialects;
}

function toFilterEnd({ stop, ...filter }: FilterProgress): FilterEnd {
  if (stop === undefined) throw new Error(`filter ${filter.id} has not stopped`);
  return { ...filter, stop };
}
