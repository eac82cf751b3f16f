/**
 * Detects from a segment's first bytes whether it contains lines of text.
 */
import type { SegmentHead } from '../head.js';

/** JSON text has no control characters but white space. */
export function isText({ bytes }: SegmentHead): boolean {
  // PERF: a callback for each byte is slow in cold code, and this runs several times for each of many small files.
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at]!;
    if (byte < 0x20 && byte !== 0x0a && byte !== 0x0d && byte !== 0x09) return false;
  }
  return bytes.length > 0;
}
