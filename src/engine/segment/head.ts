/**
 * The first bytes of a segment, which are used to detect its format.
 */

/** Enough for the first record of nearly every log, and still cheap to read. */
export const HEAD_BYTES = 8 * 1024;

export interface SegmentHead {
  /** The first HEAD_BYTES of the segment, or all it has. */
  readonly bytes: Uint8Array;
  /** Bytes of the whole segment. */
  readonly length: number;
}
