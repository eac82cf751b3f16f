/**
 * Counts the misses of the column cache ("cold reads") for each block, and queues a build once a block has enough.
 *
 * Each build of a block doubles the misses that its next build needs. That bounds the waste whatever made the build
 * useless: a failing disk, a block that is evicted before its use, or filters that evict each other's columns.
 */
import type { BlockName } from '../../engine/scan/columns/exchange.js';
import { domainDigest } from '../../core/digest.js';
import { BUILD_PLANS_BYTES_MAX, BUILDS_QUEUED_MAX, COLD_BLOCKS_MAX, COLD_READS_MAX, COLD_READS_MIN } from './limits.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import type { BlockTask, WorkerTask } from '../../engine/scan/task.js';
import type { Moment } from './lru-list.js';
import type { NamedFile } from './origin.js';

export interface BuildRequest {
  readonly task: BlockTask & Pick<WorkerTask, 'registry'> & { readonly block: BlockName };
  readonly file: NamedFile;
}

export interface QueuedBuild extends BuildRequest {
  /** When the block was last read before the read that queued this build. */
  readonly readBeforeAt: Moment;
}

interface ColdReads {
  count: number;
  needed: number;
  lastAt: Moment;
}

export class BuildQueue {
  private readonly reads = new RecentlyUsed<ColdReads>(COLD_BLOCKS_MAX, Infinity);
  private readonly builds = new Map<string, QueuedBuild>();
  /** How many builds hold each scan's plan. */
  private readonly holders = new Map<BlockTask['spec'], number>();
  private planBytes = 0;

  get size(): number {
    return this.builds.size;
  }

  noteColdRead(request: BuildRequest, columnsKey: string, readAt: Moment): void {
    const key = keyOf(request.task.block, columnsKey);
    const reads = this.reads.get(key) ?? { count: 0, needed: COLD_READS_MIN, lastAt: 0 };
    const readBeforeAt = reads.lastAt;
    reads.count += 1;
    reads.lastAt = readAt;
    this.reads.set(key, reads, 0);
    if (reads.count < reads.needed || this.builds.has(key) || this.size === BUILDS_QUEUED_MAX) return;
    const { spec } = request.task;
    const holders = this.holders.get(spec) ?? 0;
    if (holders === 0) {
      if (this.planBytes + spec.byteLength > BUILD_PLANS_BYTES_MAX) return;
      this.planBytes += spec.byteLength;
    }
    this.holders.set(spec, holders + 1);
    this.builds.set(key, { ...request, readBeforeAt });
  }

  /** Takes the oldest build that is still useful, and discards those before it. */
  take(isUseful: (build: QueuedBuild) => boolean): QueuedBuild | undefined {
    for (const [key, build] of this.builds) {
      this.builds.delete(key);
      this.release(build.task.spec);
      if (!isUseful(build)) continue;
      this.backOff(key);
      return build;
    }
    return undefined;
  }

  private backOff(key: string): void {
    const reads = this.reads.get(key);
    if (reads === undefined) return;
    reads.count = 0;
    reads.needed = Math.min(2 * reads.needed, COLD_READS_MAX);
  }

  private release(spec: BlockTask['spec']): void {
    const holders = this.holders.get(spec)! - 1;
    if (holders > 0) {
      this.holders.set(spec, holders);
    } else {
      this.holders.delete(spec);
      this.planBytes -= spec.byteLength;
    }
  }
}

/** The names of columns can be long, so only a digest is kept. */
function keyOf({ segmentKey, index }: BlockName, columnsKey: string): string {
  return domainDigest('winnow.wanted-block', `${segmentKey} ${index} ${columnsKey}`);
}
