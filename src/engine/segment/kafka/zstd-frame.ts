/**
 * Reads the headers of zstd frames (RFC 8878). An ordinary frame is a single complete frame, without a dictionary, with
 * a window of at most 8 MiB. Numbers are little-endian.
 *
 *     frame      = magic:u32 descriptor:u8 [window:u8] [dictionary] [content size] block+ [checksum:u32]
 *     descriptor = width of the content size:2 single segment:1 unused:1 reserved:1 checksum:1 dictionary:2
 *     window     = exponent:5 eighths:3                     (absent from a single segment)
 *     block      = (size:21 type:2 last:1) content
 *
 * Node's releases differ on a truncated frame, a second frame and trailing bytes. Its streaming decoder also allocates
 * the window that a frame asks for, and forgets output beyond that window. None of this matters for an ordinary frame.
 */
import { readU32, readNumber } from '../little-endian.js';

const MAGIC = 0xfd2f_b528;
/** A skippable frame has this magic plus 0 to 15, a length of four bytes, and so many bytes. */
const SKIPPABLE_MAGIC = 0x184d_2a50;
/** The magic, two more bytes of header, and an empty block. */
const FRAME_BYTES_MIN = 9;
const SINGLE_SEGMENT_BIT = 0x20;
const CHECKSUM_BIT = 0x04;
/** The unused and the reserved bit, and a dictionary. */
const ODD_BITS = 0x1b;
const RUN_BLOCK = 1;
const COMPRESSED_BLOCK = 2;
const BLOCK_BYTES_MAX = 128 * 1024;

/** The window of level 19. Only the "ultra" levels ask for more. */
const WINDOW_BYTES_MAX = 8 * 1024 * 1024;

/** Returns the most bytes that `bytes[start, end)` unpacks to, or infinity unless it is exactly one ordinary frame. */
export function ordinaryFrameBound(bytes: Uint8Array, start: number, end: number): number {
  if (end - start < FRAME_BYTES_MIN || readU32(bytes, start) !== MAGIC) return Infinity;
  const descriptor = bytes[start + 4]!;
  const hasWindow = (descriptor & SINGLE_SEGMENT_BIT) === 0;
  const windowBytes = hasWindow ? 2 ** (7 + (bytes[start + 5]! >> 3)) * (8 + (bytes[start + 5]! & 7)) : 0;
  if ((descriptor & ODD_BITS) !== 0 || windowBytes > WINDOW_BYTES_MAX) return Infinity;

  const sizeAt = start + (hasWindow ? 6 : 5);
  const sizeWidth = sizeWidthOf(descriptor);
  const bound = blocksBound(bytes, sizeAt + sizeWidth, (descriptor & CHECKSUM_BIT) === 0 ? end : end - 4);
  if (sizeWidth === 0 || bound === Infinity) return bound <= windowBytes ? bound : Infinity;
  // A frame that states its size is decoded in one pass, without a window.
  return readNumber(bytes, sizeAt, sizeWidth) + (sizeWidth === 2 ? 256 : 0);
}

/** Returns infinity unless the last block ends at `end`. */
function blocksBound(bytes: Uint8Array, start: number, end: number): number {
  let bound = 0;
  for (let at = start; at + 3 <= end;) {
    const header = readNumber(bytes, at, 3);
    const type = (header >> 1) & 3;
    const size = header >> 3;
    // Such a block is invalid, but the streaming decoder skips it.
    if (type === COMPRESSED_BLOCK && size === 0) break;
    bound += type === COMPRESSED_BLOCK ? BLOCK_BYTES_MAX : size;
    at += 3 + (type === RUN_BLOCK ? 1 : size);
    if ((header & 1) === 1) return at === end ? bound : Infinity;
  }
  return Infinity;
}

/**
 * Follows any frame of a stream. Yields the length of each field, and takes the number in that field's first four bytes.
 * Returns at the frame's end, or with false after a wrong magic.
 */
export function* frameFields(): Generator<number, boolean, number> {
  const magic = yield 4;
  if (magic - (magic % 16) === SKIPPABLE_MAGIC) {
    yield yield 4;
    return true;
  }
  if (magic !== MAGIC) return false;
  const descriptor = yield 1;
  const hasWindow = (descriptor & SINGLE_SEGMENT_BIT) === 0;
  yield Number(hasWindow) + ((1 << (descriptor & 3)) >> 1) + sizeWidthOf(descriptor);
  for (let header = 0; (header & 1) === 0;) {
    header = yield 3;
    yield ((header >> 1) & 3) === RUN_BLOCK ? 1 : header >> 3;
  }
  if ((descriptor & CHECKSUM_BIT) !== 0) yield 4;
  return true;
}

/** The bytes of the content size. */
function sizeWidthOf(descriptor: number): number {
  return (descriptor & SINGLE_SEGMENT_BIT) === 0 && descriptor >> 6 === 0 ? 0 : 1 << (descriptor >> 6);
}
