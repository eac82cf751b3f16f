/**
 * A cursor's position in a segment, and the options that limit what it may return. The frame cursor and the batch feed
 * share these types.
 */
import type { Batch, BatchDetails } from '../segment/batch.js';

/** A position between two frames. It is plain data that can cross threads, and is overwritten, not reallocated. */
export interface CursorMark {
  /** Byte position of the next frame in its segment, or of the batch that it is in. */
  position: number;
  /**
   * Number of frames before this mark in the segment, or −1 if unknown (seekable formats only). For batches it is 1 if
   * part of the batch was already read, otherwise 0.
   */
  ordinal: number;
  /** Offset of the record before it, across segments; −1 if there is none or it is unknown. */
  previousOffset: number;
}

/** The position before the first record of a scan. */
export function startMark(): CursorMark {
  return { position: 0, ordinal: 0, previousOffset: -1 };
}

export interface CursorOptions {
  /** Frames above it are not visible; infinity if none was given. */
  readonly lastOffset: number;
  /** Frames below it were deleted. Default 0. */
  readonly logStart?: number | undefined;
  /** True only for the last segment, and only when it is not sealed. */
  readonly mayBeTorn: boolean;
  /**
   * The first offset that the caller needs. Batches that end below it aren't unpacked, but formats that need no
   * unpacking still return earlier frames. Default 0.
   */
  readonly wantedFrom?: number;
  /** True if checksums are not verified, so only reading a batch to its end shows a wrong length. Default false. */
  readonly hasUncheckedLengths?: boolean;
  /** The first offset according to the file name, if known. */
  readonly firstOffset?: number;
  /** In a broker's own folder: the first offset of the next file, as its name says it. */
  readonly endsBefore?: number | undefined;
  /** True for the newest file in a broker's own folder, which compaction never touches. Default false. */
  readonly isNewest?: boolean;
  /** The last offset below the high watermark, if `lastOffset` is lower. */
  readonly lastVisible?: number;
  /** True if the broker leaves no gap between offsets, so that a missing one is damage. Default false. */
  readonly isGapless?: boolean;
  /** If Iggy has left a gap before this file on purpose: the last offset before that gap. */
  readonly followsOffset?: number | undefined;
  /**
   * Called for a batch of a transaction, at `position`, before its records are read. Returns whether they are visible,
   * or undefined to end the segment before that batch.
   */
  readonly isCommitted?: ((batch: Batch, position: number) => boolean | undefined) | undefined;
  /** Called for every batch, even one without records. `winnow inspect` uses it. */
  readonly onBatch?: (details: BatchDetails, batch: Batch, position: number) => void;
}

/** Options under which everything is visible and nothing may be torn. */
export const WHOLE_SEGMENT: CursorOptions = {
  lastOffset: Number.POSITIVE_INFINITY,
  mayBeTorn: false,
};

/**
 * True at the start of a gapless file if its name shows that offsets are missing after the previous file. This applies
 * even to an empty file, because the missing records can't arrive later.
 */
export function missesOffsets({ isGapless, firstOffset = 0, followsOffset }: CursorOptions, mark: CursorMark): boolean {
  const isBehindAnother = mark.position === 0 && mark.previousOffset >= 0 && mark.previousOffset !== followsOffset;
  return isGapless === true && isBehindAnother && firstOffset > mark.previousOffset + 1;
}
