/**
 * Copies a range of bytes between arrays. It is tuned for the short keys and values of records.
 */
import { copyBytes } from '../../core/copy-bytes.js';

/** Shorter spans are copied byte by byte: a call of `Buffer.copy` costs more. */
const CALL_BYTES_MIN = 64;

/** `Buffer.copy` is quicker to call than `copyBytes`, but slower for each byte if both sides are in shared memory. */
const FILL_BYTES_MIN = 1024;

/** Copies `from[start, start + length)` to `into[at…]` and returns the end. A negative length copies nothing. */
export function copyChunk(from: Uint8Array, start: number, length: number, into: Uint8Array, at: number): number {
  if (length <= 0) return at;
  if (length < CALL_BYTES_MIN) for (let i = 0; i < length; i += 1) into[at + i] = from[start + i]!;
  else Buffer.prototype.copy.call(from, into, at, start, start + length);
  return at + length;
}

/** Like {@link copyChunk}, for a target that may be in shared memory. */
export function copyToPage(from: Uint8Array, start: number, length: number, into: Uint8Array, at: number): number {
  if (length < FILL_BYTES_MIN) return copyChunk(from, start, length, into, at);
  copyBytes(from.subarray(start, start + length), into, at);
  return at + length;
}
