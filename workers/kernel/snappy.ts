/**
 * Decompresses one raw Snappy block: a varint with the output length, followed by elements. The low two bits of an
 * element's first byte give its type:
 *
 *   0  literals; their number less one in the other six bits, or for 60…63 in the next 1…4 bytes
 *   1  a copy of 4…11 bytes (three bits) from a distance of 11 bits: three of them here, eight in the next byte
 *   2  a copy of 1…64 bytes (six bits) from a distance in the next two bytes
 *   3  the same with four bytes
 *
 * Integers are little-endian. At least 64 bytes of memory must follow both input and output. They may be loaded or
 * overwritten.
 */
import { copySpan, repeatSpan } from './byte-spans';
import { skipVarint, varintAt } from './protobuf/protobuf-wire';

const NO_ROOM: i32 = -1;
const BROKEN: i32 = -2;
/** The output length has 32 bits. */
const LENGTH_BYTES_MAX: usize = 5;

/** Decompresses the input into at most `capacity` bytes. Returns the output length, NO_ROOM or BROKEN. */
export function unpackSnappy(from: usize, length: usize, into: usize, capacity: usize): i32 {
  const end = from + length;
  let at = skipVarint(from, end);
  if (at == 0 || at - from > LENGTH_BYTES_MAX) return BROKEN;
  const announced = varintAt(from);
  if (announced > <u64>capacity) return NO_ROOM;
  const outEnd = into + <usize>announced;
  let to = into;
  while (at < end) {
    const tag = <usize>load<u8>(at++);
    const kind = tag & 3;
    let span = (tag >> 2) + 1;
    if (kind == 0) {
      if (span > 60) {
        const bytes = span - 60;
        if (bytes > end - at) return BROKEN;
        span = <usize>(load<u32>(at) & (u32.MAX_VALUE >> (32 - 8 * <u32>bytes)));
        at += bytes;
        // Check before adding one, so that the length can't wrap around to zero.
        if (span >= end - at) return BROKEN;
        span++;
      }
      if (span > end - at || span > outEnd - to) return BROKEN;
      copySpan(to, at, span);
      at += span;
    } else {
      let distance: usize;
      if (kind == 1) {
        span = ((tag >> 2) & 7) + 4;
        distance = ((tag >> 5) << 8) | <usize>load<u8>(at);
        at += 1;
      } else {
        distance = kind == 2 ? <usize>load<u16>(at) : <usize>load<u32>(at);
        at += kind == 2 ? 2 : 4;
      }
      if (at > end || distance == 0 || distance > to - into || span > outEnd - to) return BROKEN;
      repeatSpan(to, distance, span);
    }
    to += span;
  }
  return to == outEnd ? <i32>announced : BROKEN;
}
