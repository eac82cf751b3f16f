/**
 * Unpacks LZ4 frames into a given array, so that no size stated in a frame can cause an allocation.
 *
 *   magic u32 LE 0x184D2204 · flags u8 · block size u8 · [content size u64] · [dictionary id u32] · header checksum u8
 *   blocks: length u32 LE (highest bit: stored as it is) · data · [checksum u32]; a length of 0 ends them
 *   [content checksum u32]
 *
 * A block is a row of sequences: token (lengths of literals and match, 4 bits each; 15 goes on in further bytes),
 * literals, distance u16 LE back to the match. The last one has literals only.
 *
 * Checksums are skipped, because the batch has one of its own. Kafka needs that: clients of magic 0 wrote a wrong
 * header checksum for years.
 */

/** The output does not fit its array. */
export const LZ4_OUTPUT_FULL = -1;
/** The input is invalid or truncated. */
export const LZ4_BROKEN = -2;

const FRAME_MAGIC = 0x184d2204;
const FRAME_HEADER_BYTES = 7;
const VERSION_BITS = 0b1100_0000;
const VERSION = 0b0100_0000;
const BLOCK_CHECKSUM_BIT = 1 << 4;
const CONTENT_SIZE_BIT = 1 << 3;
const CONTENT_CHECKSUM_BIT = 1 << 2;
const DICTIONARY_BIT = 1;
const STORED_BIT = 0x8000_0000;
const MATCH_BYTES_MIN = 4;

/**
 * Unpacks all frames of `bytes[start, end)` to `into[0, capacity)`. Returns the output's length or a negative error.
 */
export function unpackLz4(bytes: Uint8Array, start: number, end: number, into: Uint8Array, capacity: number): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  let at = start;
  let to = 0;
  do {
    if (end - at < FRAME_HEADER_BYTES || view.getUint32(at, true) !== FRAME_MAGIC) return LZ4_BROKEN;
    const flags = bytes[at + 4]!;
    if ((flags & VERSION_BITS) !== VERSION || (flags & DICTIONARY_BIT) !== 0) return LZ4_BROKEN;
    at += FRAME_HEADER_BYTES + ((flags & CONTENT_SIZE_BIT) === 0 ? 0 : 8);
    const frameStart = to;
    for (;;) {
      if (end - at < 4) return LZ4_BROKEN;
      const length = view.getUint32(at, true);
      at += 4;
      if (length === 0) break;
      const blockEnd = at + (length % STORED_BIT);
      if (blockEnd > end) return LZ4_BROKEN;
      if (length < STORED_BIT) {
        to = unpackBlock(bytes, at, blockEnd, into, to, capacity, frameStart);
        if (to < 0) return to;
      } else {
        if (blockEnd - at > capacity - to) return LZ4_OUTPUT_FULL;
        into.set(bytes.subarray(at, blockEnd), to);
        to += blockEnd - at;
      }
      at = blockEnd + ((flags & BLOCK_CHECKSUM_BIT) === 0 ? 0 : 4);
    }
    at += (flags & CONTENT_CHECKSUM_BIT) === 0 ? 0 : 4;
  } while (at < end);
  return at === end ? to : LZ4_BROKEN;
}

/** Unpacks one block to `into[to, capacity)`. Matches may go back to `reach`. Returns the end or a negative error. */
export function unpackBlock(
  bytes: Uint8Array,
  start: number,
  end: number,
  into: Uint8Array,
  to: number,
  capacity: number,
  reach: number,
): number {
  let at = start;
  for (;;) {
    if (at >= end) return LZ4_BROKEN;
    const token = bytes[at++]!;
    let length = token >>> 4;
    if (length === 15) {
      let more = 255;
      while (more === 255 && at < end) length += more = bytes[at++]!;
    }
    if (length > end - at) return LZ4_BROKEN;
    if (length > capacity - to) return LZ4_OUTPUT_FULL;
    for (const past = at + length; at < past;) into[to++] = bytes[at++]!;
    if (at === end) return to;
    // A match is never the last thing in a block.
    if (end - at < 3) return LZ4_BROKEN;
    let from = to - (bytes[at]! | (bytes[at + 1]! << 8));
    at += 2;
    if (from < reach || from === to) return LZ4_BROKEN;
    length = token & 15;
    if (length === 15) {
      let more = 255;
      while (more === 255 && at < end) length += more = bytes[at++]!;
    }
    length += MATCH_BYTES_MIN;
    if (length > capacity - to) return LZ4_OUTPUT_FULL;
    // Byte by byte: a match may reach into its own output, which repeats it.
    for (const past = to + length; to < past;) into[to++] = into[from++]!;
  }
}
