/**
 * Lets a continuation resume deep in a file whose records carry no offset, such as JSON lines.
 *
 * A continuation token has the byte position to resume at. Other formats verify it by reading the offset there. Here
 * the token proves it with a hash of the file's identity, the position, the offset there and the bytes before it. If
 * the file was replaced or rewritten, the hash differs and the scan counts lines from the start.
 */
import { bytesDigest } from '../../core/digest.js';
import { SEGMENT_FORMATS } from '../segment/formats.js';
import type { CursorMark } from '../source/cursor-place.js';
import type { SegmentSource } from '../source/segment-source.js';
import type { ContinuationHint } from '../../api/continuation.js';
import type { SegmentSpec } from './plan/spec.js';
import type { OpenedSegment } from './task.js';

/**
 * How many bytes before a hinted line must be unchanged for a continuation to resume there. They span several lines, so
 * adding or removing an earlier line shifts them. Hashing them takes a few µs per page.
 */
const HINT_PROOF_BYTES = 4096;

/** True if a hint at `position` needs a proof and can have one. Inline bytes have no identity. */
export function needsProof({ format, identity }: OpenedSegment, position: number): boolean {
  return SEGMENT_FORMATS[format].countsOffsets === true && identity !== '' && position >= HINT_PROOF_BYTES;
}

/** Returns 48 bits that say: in this file, the record with `offset` starts at `position`. */
export function computeHintProof(
  source: SegmentSource,
  { baseOffset }: SegmentSpec,
  position: number,
  offset: number,
): number {
  const before = new Uint8Array(HINT_PROOF_BYTES);
  source.read(position - before.length, before, 0, before.length);
  const claim = Buffer.from(`${source.identity} ${baseOffset} ${position} ${offset}\n`);
  return Number.parseInt(bytesDigest('winnow.hint', [claim, before]).slice(0, 12), 16);
}

/** Returns the cursor position of the hint, if its proof holds for the record at offset `next` or the one before. */
export function provenMark(
  source: SegmentSource,
  segment: SegmentSpec,
  { position, proof }: ContinuationHint,
  next: number,
): CursorMark | undefined {
  const offset = [next - 1, next].find((one) => computeHintProof(source, segment, position, one) === proof);
  return offset === undefined
    ? undefined
    : { position, ordinal: offset - segment.baseOffset, previousOffset: offset - 1 };
}
