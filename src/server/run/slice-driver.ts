/**
 * Sends the slices of one scan, preview or diff to the worker threads. Those three differ only in what they do with a
 * slice's reply. The warm-up scan also builds its task here.
 *
 * Invariants:
 * - Each slice waits for a turn, and releases it when the worker replies. A scan holds no
 *   worker between slices.
 * - Permission is checked after that wait, right before the slice starts.
 * - A slice that only compiled is sent again in a new turn, so the caller sees none of those replies.
 * - Schemas are fetched between slices, and are sent along with every later slice.
 * - A busy worker reads no messages, so a scan is cancelled through a flag in shared memory.
 */
import type { FairSemaphore, SemaphoreRefusal } from '../admission/fair-semaphore.js';
import type { Clock } from '../../core/clock.js';
import { sharedCopyOf } from '../../core/copy-bytes.js';
import { type Problem, Refusal } from '../../core/error-codes.js';
import { onceForEach } from '../../core/once-for-each.js';
import type { PageMemory } from '../../core/page-memory.js';
import type { TaskPool } from '../pool/scan-pool.js';
import type { ScanSpec } from '../../engine/scan/plan/spec.js';
import { distrustsSchemas } from '../../engine/scan/plan/plan-schemas.js';
import {
  type BlockTask,
  type ChunksTask,
  CONTROL_CANCEL,
  CONTROL_CELLS,
  type ExaminedTimes,
  hasLongSlices,
  type ScanState,
  type SchemaName,
  type SliceBounds,
  type SliceReply,
  type SliceTask,
  type ExplainTask,
  type WorkerReply,
} from '../../engine/scan/task.js';
import type { InlineBytes } from '../../engine/source/inline.js';
import type { ChunkWanted, LogChunk } from '../../engine/source/log-chunk.js';
import type { LogReading } from '../../connectors/remote/log-reading.js';
import { packedForThread } from '../../api/msgpack.js';
import type { BodyMemory } from './body-memory.js';
import { acquire } from './acquire.js';
import { metSchemas, type OwnSchemas } from './fetched-schemas.js';
import type { PageBudget } from './page-budget.js';
import type { Registries } from './registries.js';
import type { RunMetrics } from './run-metrics.js';
import type { ScanObserver } from './scan-observer.js';
import { abortedBy } from '../../connectors/remote/aborted-by.js';

/** A scan's spec, with what the main thread holds for it: its inline bytes, its connection and its caller's checks. */
export interface PreparedScan {
  readonly spec: ScanSpec;
  /** Unique in the process. Workers cache the compiled scan under this key. */
  readonly scanKey: string;
  readonly inline: readonly InlineBytes[];
  /** The pooled memory behind `inline`. It isn't reused if a worker is lost, as that thread may still be reading it. */
  readonly bodyMemory?: BodyMemory | undefined;
  /** Fetches chunks of the log, if the scan reads from a broker. */
  readonly log?: Pick<LogReading, 'next'> | undefined;
  /** The log's first chunk, if it was fetched ahead. */
  readonly chunk?: LogChunk | undefined;
  readonly deadlineAtMs: number;
  readonly bounds: SliceBounds;
  readonly shard: string;
  /** Returns false once the caller has lost permission. If absent, permission isn't checked. */
  readonly mayRead?: (() => boolean) | undefined;
  /** The schemas that records sent in the request may refer to. Absent if they may refer to any. */
  readonly ownSchemas?: OwnSchemas | undefined;
  readonly observers?: readonly ScanObserver[];
  /** Called after each slice of a search's scan. */
  readonly onTimes?: (times: ExaminedTimes) => void;
  /** If false, the scan's records and pages stay out of the metrics. */
  readonly isCounted?: boolean | undefined;
}

/** The parts of the runtime that a scan uses. */
export interface ScanDeps {
  readonly pool: Pick<TaskPool, 'run'>;
  readonly turns: FairSemaphore;
  /** The memory for pages. Without it, pages aren't counted. */
  readonly pageBytes?: FairSemaphore;
  readonly metrics: RunMetrics;
  readonly clock: Clock;
  readonly pageMemory?: PageMemory | undefined;
  readonly registries?: Registries;
  /** Called after each slice of a scan, with the worker's report on its use of columns. */
  readonly onSlice?: ((scan: PreparedScan, task: SliceTask, report: SliceReply['columns']) => void) | undefined;
}

/** The two ways to stop a scan from outside. */
export interface ScanSignals {
  /** The receiver has disconnected. The scan ends after the current slice. */
  readonly disconnected: AbortSignal;
  /** The scan must close its pages with `cancelled` now. Also aborts when the receiver disconnects. */
  readonly stop: AbortSignal;
}

export interface SliceDriver {
  /** The task of the first slice. Later slices differ from it only in `state` and `chunk`. */
  readonly first: SliceTask;
  /** The chunk of a broker's log for the next slice. */
  chunk: LogChunk | undefined;
  /** True if the previous slice sent a page of results. */
  hasSentPages?: boolean;
  /** If set, a slice first waits for the memory of its pages. */
  pageBudget?: PageBudget | undefined;
  /** Set if a slice lost its worker. Resolves when that thread has really stopped. */
  lostWorker?: Promise<void>;
  /**
   * Waits for a turn and runs one slice. Returns the worker's reply, the semaphore's refusal, or `null` if the receiver
   * disconnected during the wait. By default the wait has no limit: a slice past the deadline still has pages to close.
   */
  run<T>(task: RunTask, waitEndsAtMs?: number): Promise<WorkerReply<T> | { readonly refusal: SemaphoreRefusal } | null>;
  /**
   * Fetches the schemas that a slice asked for. Call it after every reply, even if `wanted` is undefined. Returns a
   * problem if the registry is down or hasn't answered by the deadline. Once `signals.stop` has aborted, a failed fetch
   * is ignored, because the next slice only closes the pages.
   */
  fetchSchemas(wanted: readonly SchemaName[] | undefined): Promise<Problem | undefined>;
  /**
   * Replaces `chunk` if a slice wants the next one, and returns a problem if the broker refuses. After a stop or the
   * deadline there is no chunk, and the next slice only closes the pages.
   */
  fetchChunk(wanted: ChunkWanted | undefined): Promise<Problem | undefined>;
}

/** The caller lost permission, before the scan or during it (docs/operating/access-control.md). */
export const REVOKED: Problem = {
  code: 'forbidden',
  detail: 'Your API key or token no longer allows reading this source. It may have expired or been revoked.',
};

/** A shared abort reason. Without one, each `abort()` would create an exception and capture a stack trace. */
const FETCH_OVER = new Error('The fetch is over.');

/** Caches each spec in serialized form, because all tasks of a search share one spec. */
const PACKED_SPECS = new WeakMap<ScanSpec, SharedArrayBuffer>();

/** Serializes a list of filters once. Scans that use the same cached list (`filtersKey`) share one `filters` array. */
const packedFiltersOf = onceForEach((filters: ScanSpec['filters']) => sharedCopyOf(packedForThread(filters)));

/**
 * How many more slices a scan may compile for once it is late or cancelled. Only a compiled scan can close its pages,
 * so these let a short list end with `deadline` or `cancelled` instead of an error.
 */
const LATE_COMPILE_SLICES_MAX = 16;

type RunTask = SliceTask | ChunksTask | ExplainTask | BlockTask;

const FLOODED: Problem = {
  code: 'unavailable',
  detail: 'Too many records that were sent inline name unknown schemas. Scan the stored segments without them.',
};

/** Calls `use` with a driver for the scan. Until `use` is done, `signals.stop` sets the workers' cancel flag. */
export async function driveSlices<Result>(
  scan: PreparedScan,
  { pool, turns, clock, metrics, registries }: ScanDeps,
  signals: ScanSignals,
  use: (driver: SliceDriver) => Promise<Result>,
): Promise<Result> {
  const { topic, segments, registry, isRestricted = false } = scan.spec;
  const fetched = registries?.of(registry).fetched;
  // After too many unknown schema ids in a topic (a "flood"), new ids aren't looked up, and the fault policy `pass`
  // delivers their records unfiltered. A caller who may read only through a group must not be able to cause that, so
  // the ids in records that it sends inline are counted under a separate name.
  const mayFlood = isRestricted && segments.some(({ place }) => 'inline' in place);
  // A sparse scan leaves out a record whose schema is unknown, so the registry itself must have said that.
  const met = metSchemas(fetched, mayFlood ? `bytes sent for ${topic}` : topic, scan.ownSchemas, scan.spec.isSparse);
  let lateCompileSlices = 0;
  const driver: SliceDriver = {
    first: firstSliceTask(scan),
    chunk: scan.chunk,
    async run<T>(task: RunTask, waitEndsAtMs = Infinity) {
      // A deferrable slice lets urgent ones go first. A first slice is never deferred: a short scan may share its shard
      // with long ones, and on an overloaded machine a quiet shard's turns take so long that the shard can look busy.
      // Nor is a scan that is sending pages: its slices are short, so it would fall behind the long slices of others.
      const isDeferrable =
        task.kind === 'slice' && task.state !== null && !driver.hasSentPages && hasLongSlices(scan.spec);
      const ask = { shard: scan.shard, units: 1, deadlineAtMs: waitEndsAtMs, isDeferrable };
      if (driver.pageBudget !== undefined)
        await driver.pageBudget.reserve(task.kind === 'slice' && task.state === null);
      const turn = await acquire(turns, ask, clock, signals.disconnected);
      if (turn === null || 'refusal' in turn) return turn;
      if (driver.pageBudget?.confirm() === false) {
        turn.permit.release(clock.nowMs());
        return driver.run<T>(task, waitEndsAtMs);
      }
      let reply: WorkerReply<T>;
      try {
        if (scan.mayRead?.() === false) return { problem: REVOKED };
        const told = met === undefined ? task : { ...task, registry, answers: met.answers };
        reply = await pool.run<T>(told, (silent) => {
          driver.lostWorker = silent;
          scan.bodyMemory?.abandon();
        });
      } finally {
        turn.permit.release(clock.nowMs());
      }
      if ('ok' in reply || reply.paused === undefined) return reply;
      if (scan.isCounted !== false) metrics.recordSlice(reply.paused.counters, []);
      // Before its first slice a scan has no pages, so other scans needn't wait for their memory while it compiles.
      if (reply.paused.state === null) driver.pageBudget?.count([], 0);
      if (signals.stop.aborted || clock.nowMs() >= scan.deadlineAtMs) lateCompileSlices += 1;
      if (lateCompileSlices > LATE_COMPILE_SLICES_MAX) return { problem: reply.problem };
      return driver.run<T>(withState(task, reply.paused.state), waitEndsAtMs);
    },
    async fetchSchemas(wanted) {
      try {
        await met?.fetch(wanted, { deadlineAtMs: scan.deadlineAtMs, signals: [signals.stop] });
      } catch (thrown) {
        if (!(thrown instanceof Refusal)) throw thrown;
        if (!signals.stop.aborted) return thrown.problem;
      }
      return mayFlood && met?.answers?.isFlooded && distrustsSchemas(scan.spec) ? FLOODED : undefined;
    },
    async fetchChunk(wanted) {
      if (wanted === undefined) return undefined;
      driver.chunk = undefined;
      try {
        driver.chunk = await nextChunk(scan.log!, wanted, scan.deadlineAtMs - clock.nowMs(), signals.stop);
      } catch (thrown) {
        if (!(thrown instanceof Refusal)) throw thrown;
        return thrown.problem;
      }
      return undefined;
    },
  };
  const cancel = (): void => {
    Atomics.store(new Int32Array(driver.first.control), CONTROL_CANCEL, 1);
  };
  signals.stop.addEventListener('abort', cancel, { once: true });
  if (signals.stop.aborted) cancel();
  try {
    return await use(driver);
  } finally {
    signals.stop.removeEventListener('abort', cancel);
  }
}

/** Puts back the state whose buffers went to the worker with `task`, and have returned with its reply. */
function withState(task: RunTask, state: ScanState | null): RunTask {
  if (task.kind === 'chunks') return { ...task, jobs: task.jobs.with(0, { ...task.jobs[0]!, state }) };
  return task.kind === 'slice' ? { ...task, state } : task;
}

/** Returns undefined if the time runs out or `stop` aborts first. Throws the broker's refusal. */
export async function nextChunk(
  log: NonNullable<PreparedScan['log']>,
  wanted: ChunkWanted,
  leftMs: number,
  stop: AbortSignal,
): Promise<LogChunk | undefined> {
  const ending = abortedBy([stop], Math.max(0, Math.ceil(leftMs)));
  try {
    return await log.next(wanted, ending.signal);
  } catch (thrown) {
    if (thrown instanceof Refusal || !ending.signal.aborted) throw thrown;
    return undefined;
  } finally {
    ending.abort(FETCH_OVER);
  }
}

/** Allows a slice `factor` times the records and bytes, in the same time. */
export function widened({ recordsMax, bytesMax, timeMaxMs }: SliceBounds, factor: number): SliceBounds {
  return { recordsMax: recordsMax * factor, bytesMax: bytesMax * factor, timeMaxMs };
}

/** Builds the task of a scan's first slice. The spec goes into shared memory, so it isn't copied for every slice. */
export function firstSliceTask({
  spec,
  scanKey,
  inline,
  bounds,
  deadlineAtMs,
}: Omit<PreparedScan, 'shard'>): SliceTask {
  const isRemembered = spec.filtersKey !== undefined;
  if (!PACKED_SPECS.has(spec))
    PACKED_SPECS.set(spec, sharedCopyOf(packedForThread(isRemembered ? { ...spec, filters: [] } : spec)));
  return {
    kind: 'slice',
    scanKey,
    spec: PACKED_SPECS.get(spec)!,
    ...(isRemembered && { packedFilters: packedFiltersOf(spec.filters) }),
    control: new SharedArrayBuffer(CONTROL_CELLS * Int32Array.BYTES_PER_ELEMENT),
    inline,
    state: null,
    bounds,
    deadlineAtMs,
  };
}

/** Makes a plan's inline segments visible to all workers. A segment is copied only if its memory isn't shared yet. */
export function inSharedMemory(views: readonly Uint8Array[]): InlineBytes[] {
  return views.map((view) => {
    const { buffer, byteOffset, byteLength } = view;
    return buffer instanceof SharedArrayBuffer ? new Uint8Array(buffer, byteOffset, byteLength) : sharedCopyOf(view);
  });
}
