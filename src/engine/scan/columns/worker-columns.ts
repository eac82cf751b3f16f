/**
 * A worker's access to the column cache (`block.ts`). It decides which segments may be cached, and remembers the result
 * of pruning each block.
 *
 * Invariant: a segment's key covers the file's version and everything that decides which records a reader finds in it.
 * A changed file has a new key, so its old blocks are never looked up again.
 */
import { type Block, BLOCK_FORMAT, type BlockRows, decodeBlock, unpackRows } from './block.js';
import type { IdKind, SchemaName } from '../../codec/schema-source.js';
import type { BlockName, BlockReader, MadeBlock } from './exchange.js';
import type { FilterColumns } from './filter-columns.js';
import type { BlockRecorder } from './recorder.js';
import { type Candidates, prune } from './block-pruner.js';
import type { Clock, WallClock } from '../../../core/clock.js';
import {
  BLOCK_SPAN_BYTES,
  FILE_SETTLED_MS,
  PRUNED_BLOCKS_MAX,
  PRUNED_BYTES_MAX,
  PRUNED_HASH_BYTES,
  PRUNED_ROW_BYTES,
} from './limits.js';
import { domainDigest } from '../../../core/digest.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import { VERSION } from '../../../core/version.js';
import { SEGMENT_FORMATS } from '../../segment/formats.js';
import type { SegmentSource } from '../../source/segment-source.js';
import type { ScanSpec } from '../plan/spec.js';
import type { OpenedSegment } from '../task.js';

export interface ColumnDeps {
  readonly blocks: BlockReader;
  /** The time of day, to compare with the change times of files. */
  readonly wallClock: WallClock;
  /** False if the operator has forbidden columns for this segment. */
  isAllowed(spec: ScanSpec, segment: number): boolean;
  /** BLOCK_SPAN_BYTES by default. Tests make it small. */
  readonly spanBytes?: number;
}

/** A segment that may have columns. */
export type KeyedSegment = Pick<MadeBlock, 'segment' | 'segmentKey' | 'fileVersion'>;

export interface PrunedBlock extends Candidates {
  readonly rows: BlockRows;
  /** The worker's schema hashes when it pruned the block. The candidates are valid only while these are the same. */
  readonly hashes: readonly (readonly [SchemaName, IdKind | undefined, string | undefined])[];
}

export class WorkerColumns {
  readonly spanBytes: number;
  private readonly deps: ColumnDeps;
  private readonly clock: Clock;
  private readonly batchBytesMax: number;
  private readonly pruned = new RecentlyUsed<PrunedBlock>(PRUNED_BLOCKS_MAX, PRUNED_BYTES_MAX);
  private readonly distrusted = new RecentlyUsed<true>(PRUNED_BLOCKS_MAX, PRUNED_BLOCKS_MAX);

  constructor(deps: ColumnDeps, clock: Clock, batchBytesMax: number) {
    this.deps = deps;
    this.clock = clock;
    this.batchBytesMax = batchBytesMax;
    this.spanBytes = deps.spanBytes ?? BLOCK_SPAN_BYTES;
  }

  /** Returns the segment's cache key. Undefined unless it is an allowed, sealed file that hasn't changed lately. */
  keyed(
    spec: ScanSpec,
    segment: number,
    { file, length }: SegmentSource,
    { format }: OpenedSegment,
  ): KeyedSegment | undefined {
    const {
      sealed,
      baseOffset,
      verifyChecksums,
      mayLackChecksums,
      firstOffset,
      endsBefore,
      isGapless,
      logStart = 0,
      aborted = [],
      followsMarkers,
    } = spec.segments[segment]!;
    const isBrokersNewest = firstOffset !== undefined && endsBefore === undefined;
    if (file === undefined || isBrokersNewest || !(sealed || SEGMENT_FORMATS[format].isAlwaysSealed)) return undefined;
    if (this.deps.wallClock.unixMs() - file.changedAtMs < FILE_SETTLED_MS || !this.deps.isAllowed(spec, segment))
      return undefined;
    // In formats that can't hide records, a block has a row for every frame, even for those below the log start.
    if (logStart > 0 && SEGMENT_FORMATS[format].hidesRecords !== true) return undefined;
    const facts = [
      [VERSION, BLOCK_FORMAT, this.spanBytes, this.batchBytesMax],
      [file.version, length, format, spec.partitionId, baseOffset, verifyChecksums, firstOffset, endsBefore, isGapless],
      // Retention moves the log's start all the time, but that matters only to the file that contains it.
      Math.max(logStart, firstOffset ?? 0),
      aborted.map((one) => `${one.producerId} ${one.firstOffset} ${one.lastOffset}`),
      ...(mayLackChecksums === true ? ['may lack checksums'] : []),
      ...(followsMarkers === true && format === 'kafka' ? ['follows markers'] : []),
    ];
    const segmentKey = domainDigest('winnow.segment-columns', JSON.stringify(facts)).slice(0, 32);
    return this.distrusted.get(segmentKey) ? undefined : { segment, segmentKey, fileVersion: file.version };
  }

  /** Returns the block with its candidates, or undefined if it or one of its columns is missing or out of date. */
  prune(name: BlockName, filters: FilterColumns): PrunedBlock | undefined {
    const key = `${name.segmentKey} ${name.index} ${filters.key} ${this.deps.blocks.epoch}`;
    const known = this.pruned.get(key);
    if (known?.hashes.every(([schema, kind, hash]) => filters.hashOf(schema, kind) === hash)) return known;
    const hashes: PrunedBlock['hashes'][number][] = [];
    const hashOf: FilterColumns['hashOf'] = (schema, kind) => {
      const hash = filters.hashOf(schema, kind);
      hashes.push([schema, kind, hash]);
      return hash;
    };
    const block = this.stored(name);
    const found = block && prune(block, filters.plan()!, filters.conditions(), { hashOf }, this.clock);
    if (block === undefined || found === undefined) return undefined;
    const rows = unpackRows(block);
    const pruned = { ...found, rows, hashes };
    this.pruned.set(key, pruned, PRUNED_ROW_BYTES * rows.count + PRUNED_HASH_BYTES * hashes.length);
    return pruned;
  }

  finish(segment: KeyedSegment, index: number, recorder: BlockRecorder): MadeBlock {
    const name = { ...segment, index };
    return { ...name, records: recorder.count, bytes: recorder.finish(this.stored(name)) };
  }

  /** Stops using columns for a file that has changed without getting a new version. */
  distrust(segmentKey: string): void {
    this.distrusted.set(segmentKey, true, 1);
  }

  private stored(name: BlockName): Block | undefined {
    const bytes = this.deps.blocks.read(name);
    return bytes && decodeBlock(bytes);
  }
}
