/**
 * Builds the blocks of the column cache that scans needed but didn't find. A block holds the extracted field values of
 * part of a segment. Builds use idle workers, or else a small share of the workers' time, since a busy service needs
 * the cache most.
 *
 * Invariants:
 * - One block is built at a time, and it takes its turn like a slice. So a slice waits for one block at most.
 * - The gap between two slices or pages of a scan doesn't count as idle.
 * - A build that lacks schemas gives up its turn, fetches them, and runs once more. If that fails, no block is kept.
 * - Shutdown doesn't wait for a build.
 */
import type { WantedBlock } from '../../engine/scan/columns/exchange.js';
import { BUILD_FETCH_MS_MAX, BUILD_IDLE_MS, BUILD_SHARE } from './limits.js';
import { Refusal } from '../../core/error-codes.js';
import type { Metrics } from '../metrics/metrics.js';
import { acquire } from '../run/acquire.js';
import type { MetSchemas } from '../run/fetched-schemas.js';
import type { ScanDeps } from '../run/slice-driver.js';
import type { ScanSpec } from '../../engine/scan/plan/spec.js';
import type { BlockReply, BlockTask, SchemaName, WorkerReply } from '../../engine/scan/task.js';
import { BuildQueue, type QueuedBuild } from './build-queue.js';
import type { ColumnCache } from './column-cache.js';
import { namedFileOf } from './origin.js';

export interface BackgroundBuildDeps extends Pick<ScanDeps, 'pool' | 'turns' | 'clock' | 'registries'> {
  readonly cache: ColumnCache;
  readonly metrics: Metrics;
  readonly workers: number;
  /** Aborts when the service begins to shut down. */
  readonly stopped: AbortSignal;
}

/** The admission shard of background builds. No request can use this name. */
const SHARD = '(columns)';

export class BackgroundBuilds {
  private readonly deps: BackgroundBuildDeps;
  private queue = new BuildQueue();
  /** When scans last needed every worker. */
  private allBusyAtMs = -Infinity;
  /** From this time on, a build may queue for a turn: the builds so far are then within BUILD_SHARE. */
  private dueAtMs = -Infinity;
  /** Set from the moment that work is planned until it pauses. */
  private timer: NodeJS.Timeout | undefined;
  private running = 0;

  constructor(deps: BackgroundBuildDeps) {
    this.deps = deps;
  }

  /** The builds that are queued or running. */
  get waiting(): number {
    return this.queue.size + this.running;
  }

  /** Call it after every slice of a scan, once its turn is given back. */
  noteSlice(
    scan: ScanSpec,
    { scanKey, spec, packedFilters }: Pick<BlockTask, 'scanKey' | 'spec' | 'packedFilters'>,
    wanted: readonly WantedBlock[],
  ): void {
    const { turns, workers, clock, cache } = this.deps;
    if (turns.used - turns.holdersOf(SHARD) + 1 >= workers) this.allBusyAtMs = clock.nowMs();
    for (const { segment, columnsKey, ...block } of wanted) {
      const task = { kind: 'block', scanKey, spec, packedFilters, segment, block, registry: scan.registry } as const;
      const build = { task, file: namedFileOf(scan, segment)! };
      this.queue.noteColdRead(build, columnsKey, cache.lru.now());
    }
    this.plan();
  }

  /** Forgets all reads so far. A block that is being built won't be kept. */
  forget(): void {
    this.queue = new BuildQueue();
  }

  private plan(): void {
    if (this.queue.size === 0 || this.deps.stopped.aborted) return;
    this.timer ??= setTimeout(() => void this.work(), BUILD_IDLE_MS).unref();
  }

  private async work(): Promise<void> {
    while (this.queue.size > 0) {
      const nowMs = this.deps.clock.nowMs();
      const isDue = nowMs >= this.dueAtMs;
      const release = isDue || nowMs - this.allBusyAtMs >= BUILD_IDLE_MS ? await this.turn(isDue) : undefined;
      if (release === undefined) break;
      const build = this.queue.take(({ task, readBeforeAt }) => this.deps.cache.hasRoomFor(task.block, readBeforeAt));
      if (build === undefined) release();
      else await this.build(build, release);
    }
    this.timer = undefined;
    this.plan();
  }

  /** Acquires a turn and returns its release function. Returns undefined at shutdown, or if busy and not `mayWait`. */
  private async turn(mayWait: boolean): Promise<(() => void) | undefined> {
    const { turns, clock, stopped } = this.deps;
    const permitRequest = { shard: SHARD, units: 1, deadlineAtMs: mayWait ? Infinity : -Infinity };
    const turn = await acquire(turns, permitRequest, clock, stopped);
    return turn === null || 'refusal' in turn ? undefined : () => void turn.permit.release(clock.nowMs());
  }

  private async build(build: QueuedBuild, releaseTurn: () => void): Promise<void> {
    const { queue } = this;
    this.running = 1;
    const first = await this.run(build, releaseTurn);
    const reply = 'ok' in first && first.wanted !== undefined ? await this.runWithSchemas(build, first.wanted) : first;
    // A problem, such as a file that is gone or a registry that is down, is for the next scan to report.
    const made = reply !== undefined && 'ok' in reply && queue === this.queue ? reply.ok.made : undefined;
    if (made !== undefined) await this.deps.cache.keep(made, build.file, 'background', build.readBeforeAt);
    this.running = 0;
  }

  private async runWithSchemas(
    build: QueuedBuild,
    wanted: readonly SchemaName[],
  ): Promise<WorkerReply<BlockReply> | undefined> {
    const { registries, clock, stopped } = this.deps;
    const topicSchemas = registries?.of(build.task.registry).fetched?.metIn(build.file.topic);
    try {
      await topicSchemas?.fetch(wanted, { deadlineAtMs: clock.nowMs() + BUILD_FETCH_MS_MAX, signals: [stopped] });
    } catch (thrown) {
      if (thrown instanceof Refusal) return undefined;
      throw thrown;
    }
    const release = await this.turn(true);
    return release && this.run(build, release, topicSchemas);
  }

  private async run(
    build: QueuedBuild,
    releaseTurn: () => void,
    topicSchemas?: MetSchemas,
  ): Promise<WorkerReply<BlockReply>> {
    const { pool, metrics, clock, workers } = this.deps;
    const startMs = clock.nowMs();
    const reply = await pool.run<BlockReply>({ ...build.task, answers: topicSchemas?.answers });
    releaseTurn();
    const tookMs = clock.nowMs() - startMs;
    this.dueAtMs = startMs + tookMs / (BUILD_SHARE * workers);
    metrics.recordBackgroundBuild(tookMs);
    const release = reply.paused && (await this.turn(true));
    return release ? this.run(build, release, topicSchemas) : reply;
  }
}
