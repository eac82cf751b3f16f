/**
 * Connects the column cache to the service: it observes the slices of scans to queue background builds,
 * and implements `/v1/index` (docs/operating/columns.md).
 */
import type { ColumnReport } from '../../engine/scan/columns/exchange.js';
import { Refusal, refuse } from '../../core/error-codes.js';
import { refusePermit, refuseClientGone } from '../run/acquire.js';
import { driveSlices, type PreparedScan, type SliceDriver } from '../run/slice-driver.js';
import type { BlockReply, BlockTask, SliceTask, WorkerReply } from '../../engine/scan/task.js';
import type { TopicName } from '../../engine/source/files/listed-partition.js';
import type { IndexBuilt, IndexSize, IndexStatus } from '../../api/column-index.js';
import { BackgroundBuilds, type BackgroundBuildDeps } from './background-builds.js';
import { type NamedFile, namedFileOf } from './origin.js';

type WhichBlock = Pick<BlockTask, 'segment' | 'block'>;

export class ColumnIndex {
  private readonly deps: BackgroundBuildDeps;
  private readonly background: BackgroundBuilds;

  constructor(deps: BackgroundBuildDeps) {
    this.deps = deps;
    this.background = new BackgroundBuilds(deps);
  }

  /** The service's own scans, such as those that measure lag, cause no builds. */
  noteSlice({ spec, isCounted = true }: PreparedScan, task: SliceTask, report: ColumnReport | undefined): void {
    this.background.noteSlice(spec, task, isCounted ? (report?.wanted ?? []) : []);
    if (report === undefined) return;
    this.deps.cache.note(spec, report);
    if (isCounted) this.deps.metrics.recordColumnUse(report);
  }

  status(): IndexStatus {
    return { ...this.deps.cache.status(), builds_waiting: this.background.waiting };
  }

  drop(wanted: Partial<TopicName>): Promise<IndexSize> {
    this.background.forget();
    return this.deps.cache.drop(wanted);
  }

  /**
   * Builds the blocks that a scan would use, queuing for workers as the scan would. Begins at the segment `fromPath`.
   * If that segment is missing, retention has deleted it and all before it, so the build begins at the first segment.
   */
  async build(prepared: PreparedScan, fromPath: string | undefined, disconnected: AbortSignal): Promise<IndexBuilt> {
    const { deps } = this;
    if (deps.cache.setup === undefined) refuse('unsupported', 'Columns are turned off. Set columns.enabled to true.');
    const files = prepared.spec.segments.map(
      (_, at) =>
        namedFileOf(prepared.spec, at) ??
        refuse('invalid_request', 'Only files in a store can have columns. Give `store` and `path`.', {
          field: `/segments/${at}`,
        }),
    );
    const from = Math.max(
      0,
      files.findIndex(({ path }) => path === fromPath),
    );
    return driveSlices(prepared, deps, { disconnected, stop: disconnected }, (driver) =>
      this.buildFiles(driver, files, from),
    );
  }

  private async buildFiles(driver: SliceDriver, files: readonly NamedFile[], from: number): Promise<IndexBuilt> {
    const { cache, clock } = this.deps;
    const startedAt = cache.lru.now();
    const built = { segments: 0, segments_skipped: 0, blocks: 0, bytes: 0, records: 0 };
    for (let segment = from; segment < files.length; segment++) {
      const file = files[segment]!;
      // Only a worker knows where a block starts, so a request can't go on from the middle of a segment.
      if (segment > from && clock.nowMs() >= driver.first.deadlineAtMs)
        return { stop: 'deadline', ...built, next_path: file.path };
      let reply = await this.buildBlock(driver, { segment });
      built[reply.made === undefined ? 'segments_skipped' : 'segments'] += 1;
      while (reply.made !== undefined) {
        const space = await cache.keep(reply.made, file, 'request', startedAt);
        if (space === 'full') return { stop: 'full', ...built };
        if (space === 'failed')
          refuse(
            'unavailable',
            "A block could not be written to columns.folder. See the service's log, and try again.",
          );
        built.blocks += 1;
        built.bytes += space;
        built.records += reply.made.records;
        reply = reply.next === undefined ? {} : await this.buildBlock(driver, { segment, block: reply.next });
      }
    }
    return { stop: 'done', ...built };
  }

  /** Builds once more if the worker lacked schemas. Records whose schemas it still lacks are left for scans to read. */
  private async buildBlock(driver: SliceDriver, which: WhichBlock): Promise<BlockReply> {
    const { ok, wanted } = await this.runBuild(driver, which);
    const problem = await driver.fetchSchemas(wanted);
    if (problem !== undefined) throw new Refusal(problem);
    return wanted === undefined ? ok : (await this.runBuild(driver, which)).ok;
  }

  private async runBuild(
    driver: SliceDriver,
    which: WhichBlock,
  ): Promise<Exclude<WorkerReply<BlockReply>, { problem: unknown }>> {
    if (this.deps.stopped.aborted) refuse('unavailable', 'The service is shutting down. Try again.');
    const { scanKey, spec, packedFilters } = driver.first;
    const reply = await driver.run<BlockReply>({ kind: 'block', scanKey, spec, packedFilters, ...which });
    if (reply === null) return refuseClientGone();
    if ('refusal' in reply) return refusePermit(reply.refusal);
    if ('problem' in reply) throw new Refusal(reply.problem);
    return reply;
  }
}
