/**
 * Decompresses LZ4 frames, with the same results as `src/engine/segment/kafka/lz4.ts`. That file documents the format
 * and which frames are accepted.
 *
 * At least 64 bytes of memory must follow both input and output. They may be loaded or overwritten.
 */
import { copySpan, repeatSpan } from './byte-spans';

const NO_ROOM: i32 = -1;
const BROKEN: i32 = -2;

const FRAME_MAGIC: u32 = 0x184d2204;
const FRAME_HEADER_BYTES: usize = 7;
const VERSION_BITS: u8 = 0xc0;
const VERSION: u8 = 0x40;
const BLOCK_CHECKSUM_BIT: u8 = 1 << 4;
const CONTENT_SIZE_BIT: u8 = 1 << 3;
const CONTENT_CHECKSUM_BIT: u8 = 1 << 2;
const DICTIONARY_BIT: u8 = 1;
const STORED_BIT: u32 = 0x80000000;
const MATCH_BYTES_MIN: usize = 4;
/** Most matches are no longer than this. It is also the spare memory behind the output. */
const SHORT_MATCH_BYTES: usize = 64;

/** Decompresses all frames in the input into at most `capacity` bytes. Returns the output length, NO_ROOM or BROKEN. */
export function unpackLz4(from: usize, length: usize, into: usize, capacity: usize): i32 {
  const end = from + length;
  const outEnd = into + capacity;
  let at = from;
  let to = into;
  do {
    if (end - at < FRAME_HEADER_BYTES || load<u32>(at) != FRAME_MAGIC) return BROKEN;
    const flags = load<u8>(at, 4);
    if ((flags & VERSION_BITS) != VERSION || (flags & DICTIONARY_BIT) != 0) return BROKEN;
    at += FRAME_HEADER_BYTES + ((flags & CONTENT_SIZE_BIT) == 0 ? 0 : 8);
    const frameStart = to;
    while (true) {
      if (at > end || end - at < 4) return BROKEN;
      const block = load<u32>(at);
      at += 4;
      if (block == 0) break;
      const blockBytes = <usize>(block & ~STORED_BIT);
      if (blockBytes > end - at) return BROKEN;
      if ((block & STORED_BIT) != 0) {
        if (blockBytes > outEnd - to) return NO_ROOM;
        copySpan(to, at, blockBytes);
        to += blockBytes;
      } else {
        const reached = unpackBlock(at, at + blockBytes, to, outEnd, frameStart);
        if (reached < 0) return reached;
        to = <usize>reached;
      }
      at += blockBytes + ((flags & BLOCK_CHECKSUM_BIT) == 0 ? 0 : 4);
    }
    at += (flags & CONTENT_CHECKSUM_BIT) == 0 ? 0 : 4;
  } while (at < end);
  return at == end ? <i32>(to - into) : BROKEN;
}

/** Decompresses one block. Matches may refer back as far as `reach`. Returns the output's end, NO_ROOM or BROKEN. */
function unpackBlock(at: usize, end: usize, to: usize, outEnd: usize, reach: usize): i32 {
  while (at < end) {
    const token = <usize>load<u8>(at++);
    let length = token >> 4;
    if (length == 15) {
      let more: usize = 255;
      while (more == 255 && at < end) length += more = <usize>load<u8>(at++);
    }
    if (length > end - at) return BROKEN;
    if (length > outEnd - to) return NO_ROOM;
    copySpan(to, at, length);
    at += length;
    to += length;
    if (at == end) return <i32>to;
    // A match is never the last thing in a block.
    if (end - at < 3) return BROKEN;
    const distance = <usize>load<u16>(at);
    at += 2;
    if (distance == 0 || distance > to - reach) return BROKEN;
    // A length often goes on in one more byte. That is added without a branch, which the processor couldn't predict.
    const goesOn = usize((token & 15) == 15);
    let more = <usize>load<u8>(at) & (0 - goesOn);
    at += goesOn;
    length = MATCH_BYTES_MIN + (token & 15) + more;
    while (more == 255 && at < end) length += more = <usize>load<u8>(at++);
    if (length > outEnd - to) return NO_ROOM;
    if (distance >= 16) {
      // Copying too much is cheaper than a branch on the length, which the processor can't predict.
      const match = to - distance;
      v128.store(to, v128.load(match));
      v128.store(to, v128.load(match, 16), 16);
      v128.store(to, v128.load(match, 32), 32);
      v128.store(to, v128.load(match, 48), 48);
      for (let done = SHORT_MATCH_BYTES; done < length; done += 16) v128.store(to + done, v128.load(match + done));
    } else {
      repeatSpan(to, distance, length);
    }
    to += length;
  }
  return BROKEN;
}
