/**
 * The column cache's blocks in the order of their last use. Decides which blocks to evict for a new one.
 *
 * A new block only evicts blocks that have been unused since a given moment, such as its own previous read. With plain
 * LRU, repeated scans of a log that doesn't fit would evict every block just before its next use.
 */
import type { BlockName } from '../../engine/scan/columns/exchange.js';
import { BLOCKS_KEPT_MAX } from './limits.js';
import type { SegmentOrigin } from './origin.js';

/** A point in the order of events, from {@link LruList.now}. Everything happens after moment 0. */
export type Moment = number;

export interface KeptBlock extends BlockName {
  readonly space: number;
  usedAt: Moment;
}

export interface KeptSegment {
  readonly key: string;
  readonly origin: SegmentOrigin;
  /** By index; never empty. */
  readonly blocks: Map<number, KeptBlock>;
}

export class LruList {
  readonly segments = new Map<string, KeptSegment>();
  bytes = 0;
  private readonly byUse = new Set<KeptBlock>();
  private readonly bytesMax: number;
  private moment: Moment = 0;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  get count(): number {
    return this.byUse.size;
  }

  now(): Moment {
    return ++this.moment;
  }

  find({ segmentKey, index }: BlockName): KeptBlock | undefined {
    return this.segments.get(segmentKey)?.blocks.get(index);
  }

  touch(name: BlockName): void {
    const block = this.find(name);
    if (block === undefined) return;
    block.usedAt = this.now();
    this.byUse.delete(block);
    this.byUse.add(block);
  }

  /** Returns the blocks to evict so that the block `name` gets `space` bytes, or undefined if too few are unused. */
  displacedBy(name: BlockName, space: number, unusedSince: Moment): KeptBlock[] | undefined {
    const earlier = this.find(name);
    const blocksOver = this.count + (earlier === undefined ? 1 : 0) - BLOCKS_KEPT_MAX;
    let bytesOver = this.bytes + space - (earlier?.space ?? 0) - this.bytesMax;
    const displaced: KeptBlock[] = [];
    const oldest = this.byUse.values();
    while (bytesOver > 0 || displaced.length < blocksOver) {
      const block = oldest.next().value;
      if (block === undefined || block.usedAt >= unusedSince) return undefined;
      if (block === earlier) continue;
      displaced.push(block);
      bytesOver -= block.space;
    }
    return displaced;
  }

  /** Adds a block, in place of an earlier one of that name. */
  add(name: BlockName, space: number, origin: SegmentOrigin): KeptBlock {
    const earlier = this.find(name);
    if (earlier !== undefined) this.remove(earlier);
    const segment: KeptSegment = this.segments.get(name.segmentKey) ?? {
      key: name.segmentKey,
      origin,
      blocks: new Map(),
    };
    const block = { segmentKey: segment.key, index: name.index, space, usedAt: this.now() };
    this.segments.set(segment.key, segment);
    segment.blocks.set(block.index, block);
    this.byUse.add(block);
    this.bytes += space;
    return block;
  }

  remove(block: KeptBlock): void {
    const { blocks } = this.segments.get(block.segmentKey)!;
    blocks.delete(block.index);
    if (blocks.size === 0) this.segments.delete(block.segmentKey);
    this.byUse.delete(block);
    this.bytes -= block.space;
  }
}
