/**
 * The column cache: blocks of extracted field values, which let a scan skip parsing the records. It is managed on the
 * main thread (docs/operating/columns.md).
 *
 * Invariants:
 * - No result depends on it. A block that is missing, late or lost only means that the records are read.
 * - The blocks never take more than the store's limit.
 * - Blocks hold values of payloads, so they are deleted when their segment file is deleted or changed, or their topic
 *   is listed in `columns.forbidden_topics`.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { BlockName, ColumnReport, MadeBlock } from '../../engine/scan/columns/exchange.js';
import type { Config } from '../../config/load.js';
import { refuse } from '../../core/error-codes.js';
import { BLOCK_BYTES_MAX, LAST_WRITES_MS_MAX, SWEEP_PERIOD_MS } from './limits.js';
import type { Metrics } from '../metrics/metrics.js';
import type { BlockMaker, BlockRemoval } from '../metrics/table.js';
import type { ScanSpec } from '../../engine/scan/plan/spec.js';
import type { TopicName } from '../../engine/source/files/listed-partition.js';
import type { IndexSize, IndexStatus } from '../../api/column-index.js';
import type { BlockStore } from './block-store.js';
import { FolderBlocks, type FoundBlock } from './folder-blocks.js';
import { type KeptBlock, type KeptSegment, LruList, type Moment } from './lru-list.js';
import { MemoryBlocks } from './memory-blocks.js';
import { isForbidden, isUnchanged, type NamedFile, topicsOf } from './origin.js';
import type { ColumnSetup } from './worker-view.js';

export interface ColumnCacheOptions {
  readonly config: Pick<Config, 'columns' | 'stores'>;
  readonly metrics: Metrics;
  readonly warn: (fields: object, message: string) => void;
}

export class ColumnCache {
  readonly lru: LruList;
  /** For the workers. Undefined if columns are turned off. */
  readonly setup: ColumnSetup | undefined;
  private readonly options: ColumnCacheOptions;
  private readonly store: BlockStore;
  private readonly epoch = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  private sweepTimer: NodeJS.Timeout | undefined;
  private hasWarned = false;
  private isClosed = false;

  /** Loads the blocks that an earlier process left in the folder, if one is configured. Uses synchronous I/O. */
  constructor(options: ColumnCacheOptions) {
    this.options = options;
    const { enabled, forbidden_topics: forbidden } = options.config.columns;
    const { store, found } = this.openStore();
    this.store = store;
    this.lru = new LruList(store.bytesMax);
    this.setup = enabled ? { place: store.place, epoch: this.epoch, forbidden } : undefined;
    for (const block of found) {
      if (this.evictFor(block, block.space, Infinity)) this.lru.add(block, block.space, block.origin);
      else store.remove(block);
    }
    for (const { origin, blocks } of this.lru.segments.values()) {
      if (!enabled || isForbidden(forbidden, origin, options.config.stores)) this.remove(blocks.values(), 'dropped');
    }
    this.publishSize();
  }

  /** Sweeps now, and then regularly until `close`. */
  start(): void {
    void this.sweep().then(() => {
      if (!this.isClosed) this.sweepTimer = setTimeout(() => this.start(), SWEEP_PERIOD_MS).unref();
    });
  }

  /** Gives the last blocks a moment to reach the disk. */
  async close(): Promise<void> {
    this.isClosed = true;
    clearTimeout(this.sweepTimer);
    await Promise.race([this.store.settle(), delay(LAST_WRITES_MS_MAX, undefined, { ref: false })]);
  }

  /** Marks the blocks that a scan's task used as recently used, and removes those that it found to be stale. */
  note(spec: ScanSpec, { used, stale }: ColumnReport): void {
    for (const name of used) this.lru.touch(name);
    if (stale.length === 0) return;
    this.options.warn(
      { stream: spec.stream, topic: spec.topic, partition_id: spec.partitionId },
      'a segment changed without getting a new change time: add its topic to columns.forbidden_topics',
    );
    void this.withdraw(
      stale.flatMap((key) => this.lru.segments.get(key) ?? []),
      'stale',
    );
  }

  /** True if a block of average size would be kept. */
  hasRoomFor(name: BlockName, unusedSince: Moment): boolean {
    const { lru } = this;
    const space = lru.bytes / Math.max(lru.count, 1);
    return this.store.isReady && lru.displacedBy(name, space, unusedSince) !== undefined;
  }

  /** Stores a block, evicting only blocks unused since `unusedSince`. Resolves with its size, or why it wasn't kept. */
  async keep(
    made: MadeBlock,
    file: NamedFile,
    by: BlockMaker,
    unusedSince: Moment,
  ): Promise<number | 'full' | 'failed'> {
    const { lru, store } = this;
    const origin = { ...file, fileVersion: made.fileVersion };
    const space = store.spaceFor(made.bytes.length, origin);
    this.options.metrics.recordBlockBuilt(by);
    if (this.isClosed || !store.isReady) return 'failed';
    if (space > BLOCK_BYTES_MAX || !this.evictFor(made, space, unusedSince)) return 'full';
    const block = lru.add(made, space, origin);
    this.publishSize();
    if (await store.write(block, made.bytes, origin)) return space;
    if (lru.find(block) === block) this.remove([block], 'unwritten');
    return 'failed';
  }

  /** Deletes the blocks of a topic, of a stream, or all. Throws `unavailable` if files remain. */
  async drop({ stream, topic }: Partial<TopicName>): Promise<IndexSize> {
    const { stores } = this.options.config;
    const isMeant = (one: TopicName): boolean =>
      (stream ?? one.stream) === one.stream && (topic ?? one.topic) === one.topic;
    const segments = [...this.lru.segments.values()].filter(({ origin }) => topicsOf(origin, stores).some(isMeant));
    const size = sizeOf(segments);
    if (await this.withdraw(segments, 'dropped')) return size;
    return refuse(
      'unavailable',
      "Some files in columns.folder could not be deleted. See the service's log, and try again.",
    );
  }

  /** Deletes the blocks of files that are gone or changed. */
  async sweep(): Promise<void> {
    this.hasWarned = false;
    for (const { origin, blocks } of this.lru.segments.values()) {
      const isKept = await isUnchanged(origin, this.options.config.stores);
      if (this.isClosed) return;
      if (!isKept) this.remove(blocks.values(), 'gone');
    }
    await this.store.settle();
  }

  status(): Omit<IndexStatus, 'builds_waiting'> {
    const byTopic = Map.groupBy(this.lru.segments.values(), ({ origin }) =>
      JSON.stringify([origin.stream, origin.topic]),
    );
    const topics = [...byTopic.values()].map((segments) => {
      const { stream, topic } = segments[0]!.origin;
      return { stream, topic, ...sizeOf(segments) };
    });
    const place = 'folder' in this.store.place ? 'folder' : 'memory';
    return {
      mode: this.setup === undefined ? 'off' : place,
      segments: this.lru.segments.size,
      blocks: this.lru.count,
      bytes: this.lru.bytes,
      bytes_max: this.store.bytesMax,
      topics: topics.sort((a, b) => b.bytes - a.bytes),
    };
  }

  private openStore(): { readonly store: BlockStore; readonly found: readonly FoundBlock[] } {
    const { enabled, folder, folder_max, memory_max } = this.options.config.columns;
    if (folder !== '') {
      try {
        const store = new FolderBlocks(folder, folder_max, (fault) =>
          this.noteFault(fault, 'a file in columns.folder could not be written or deleted'),
        );
        return { store, found: store.list() };
      } catch (thrown) {
        this.noteFault(thrown, 'columns.folder cannot be used, so columns will not survive a restart');
      }
    }
    return { store: new MemoryBlocks(new SharedArrayBuffer(enabled ? memory_max : 0)), found: [] };
  }

  /** Logs one fault between two sweeps, because a full disk fails every write. */
  private noteFault(fault: unknown, message: string): void {
    this.options.metrics.recordColumnDiskFault();
    if (!this.hasWarned) this.options.warn({ reason: (fault as Error).message }, message);
    this.hasWarned = true;
  }

  private evictFor(name: BlockName, space: number, unusedSince: Moment): boolean {
    const displaced = this.lru.displacedBy(name, space, unusedSince);
    if (displaced !== undefined) this.remove(displaced, 'displaced');
    return displaced !== undefined;
  }

  /** Removes blocks, then makes the workers forget them. In the other order, a worker could read them again. */
  private async withdraw(segments: readonly KeptSegment[], reason: BlockRemoval): Promise<boolean> {
    for (const { blocks } of segments) this.remove(blocks.values(), reason);
    const isDone = await this.store.settle();
    Atomics.add(this.epoch, 0, 1);
    return isDone;
  }

  private remove(blocks: Iterable<KeptBlock>, reason: BlockRemoval): void {
    for (const block of blocks) {
      this.lru.remove(block);
      this.store.remove(block);
      this.options.metrics.recordBlockRemoved(reason);
    }
    this.publishSize();
  }

  private publishSize(): void {
    this.options.metrics.noteBlocksKept(this.lru.count, this.lru.bytes);
  }
}

function sizeOf(segments: readonly KeptSegment[]): IndexSize {
  const size = { segments: segments.length, blocks: 0, bytes: 0 };
  for (const { blocks } of segments) {
    size.blocks += blocks.size;
    for (const { space } of blocks.values()) size.bytes += space;
  }
  return size;
}
