/**
 * Says when `cel` may repair a binary payload: read invalid UTF-8 in a string as U+FFFD, or ignore zero bytes after an
 * Avro datum (docs/contract/codecs.md "Repairs").
 *
 * Invalid text and leftover bytes are also how a decoder notices that it reads the wrong bytes. For example, 158 bytes
 * of zlib are one CBOR string with invalid UTF-8. So a payload that looks like another framing is never repaired.
 */
import { compressionOf } from '../../core/record/compression.js';
import { isLikelyGlueFrame } from '../../core/record/glue-frame.js';
import { UUID_BYTES } from '../../core/record/uuid.js';

/**
 * Takes the whole payload or key. `mayHavePrefix` is true if it was decoded from its first byte, although nothing says
 * that it has no schema prefix. Schema ids are below 2^24 in practice, so a prefix begins with two zero bytes. One
 * with a GUID begins with 1.
 */
export function mayRepair(bytes: Uint8Array, start: number, end: number, mayHavePrefix: boolean = false): boolean {
  const head = end - start >= 5 ? (bytes[start]! << 8) | bytes[start + 1]! : -1;
  const hasGuid = bytes[start] === 1 && end - start > UUID_BYTES;
  const isPrefixed = head === 0x0000 || head === 0xc301 || hasGuid || isLikelyGlueFrame(bytes, start, end);
  return !(mayHavePrefix && isPrefixed) && compressionOf(bytes, start, end) === undefined;
}
