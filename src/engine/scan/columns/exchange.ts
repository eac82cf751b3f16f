/**
 * The messages between workers and the main thread about the column cache (`block.ts`). Workers only read the store of
 * blocks. They report which blocks they built, used and missed, and the main thread does all the writing.
 */
import type { CursorMark } from '../../source/cursor-place.js';

/** Names a block. `segmentKey` is 32 hex digits, which change with the file and with the way it is read. */
export interface BlockName {
  readonly segmentKey: string;
  readonly index: number;
}

/** A worker's view of the store. */
export interface BlockReader {
  /** Returns a copy of exactly the bytes that were stored, or undefined. Never throws. */
  read(name: BlockName): Uint8Array | undefined;
  /** Changes when an operator drops blocks, so that workers stop using what they have derived from them. */
  readonly epoch: number;
}

/** A block of one of a scan's segments. */
export interface ScanBlock extends BlockName {
  /** The segment's index in the scan. */
  readonly segment: number;
}

export interface MadeBlock extends ScanBlock {
  readonly bytes: Uint8Array;
  readonly records: number;
  /** The `version` of the file that it describes. */
  readonly fileVersion: string;
}

/** A cache miss: a block that should be built, because a scan has read its first records without it. */
export interface WantedBlock extends ScanBlock {
  /** The same for all scans that need the same columns. */
  readonly columnsKey: string;
  /** A cursor position before the block's first record, where the build starts reading. */
  readonly leadIn: CursorMark;
}

/** What one slice did with columns. */
export interface ColumnReport {
  readonly used: BlockName[];
  readonly wanted: WantedBlock[];
  /** The keys of segments whose records differ from their blocks. */
  readonly stale: string[];
  /** The records that were counted without being evaluated, and their bytes. */
  recordsSkipped: number;
  bytesSkipped: number;
}
