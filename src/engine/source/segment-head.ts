/**
 * Reads the first bytes of a segment, which are used to detect its format.
 */
import { HEAD_BYTES, type SegmentHead } from '../segment/head.js';
import type { SegmentSource } from './segment-source.js';

/** The head of an open segment. Refuses with `unavailable` when the store fails. */
export function readSegmentHead(source: SegmentSource): SegmentHead {
  const { length, resident } = source;
  if (resident !== null) return { bytes: resident.subarray(0, HEAD_BYTES), length };
  const bytes = new Uint8Array(Math.min(length, HEAD_BYTES));
  return { bytes: bytes.subarray(0, source.read(0, bytes, 0, bytes.length)), length };
}
