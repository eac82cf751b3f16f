/**
 * Says whether a payload may be compressed, so that a search of its bytes proves nothing. It is true for all that
 * `src/core/record/compression.ts` recognises, and for little else.
 */

const PREFIX_BYTES: usize = 5;

/** `payload` and `end` are memory addresses. */
export function mayBeCompressed(payload: usize, end: usize): bool {
  if (load<u8>(payload) == 0) return isMarked(payload + PREFIX_BYTES + <usize>(load<u8>(payload, PREFIX_BYTES) == 0));
  return isMarked(payload) || mayBeMsgpackLz4(payload) || isSnappyBlock(payload, end);
}

/** True if the payload begins with a MessagePack extension, alone or as the first item of a list. */
function mayBeMsgpackLz4(at: usize): bool {
  const first = load<u8>(at);
  const code = <u32>load<u8>(at + (first >> 4 == 9 ? 1 : first == 0xdc ? 3 : first == 0xdd ? 5 : 0));
  return code - 0xc7 < 3 || code - 0xd4 < 5;
}

/** True if the two bytes at `at` begin the magic number of a compression format. */
function isMarked(at: usize): bool {
  const head = i16x8.splat(load<i16>(at));
  // gzip, zstd, lz4, snappy-java, Snappy's stream, lz4-java, xz and zip; then bzip2, AWS Glue and the levels of zlib.
  const some = i16x8(<i16>0x8b1f, <i16>0xb528, 0x2204, 0x5382, 0x06ff, 0x5a4c, 0x37fd, 0x4b50);
  const more = i16x8(0x5a42, 0x0503, 0x0178, 0x5e78, <i16>0x9c78, <i16>0xda78, 0x5a42, 0x5a42);
  return v128.any_true(v128.or(i16x8.eq(head, some), i16x8.eq(head, more)));
}

/** True if the elements add up to the length in front. JSON fails at once, because a block begins with a literal. */
function isSnappyBlock(at: usize, end: usize): bool {
  let total: u64 = 0;
  for (let shift: u64 = 0, byte: u64 = 0x80; byte >= 0x80; shift += 7) {
    if (shift > 21) return false;
    byte = load<u8>(at++);
    total |= (byte & 0x7f) << shift;
  }
  let length: u64 = 0;
  while (at < end && length < total) {
    const tag = <u32>load<u8>(at++);
    const kind = tag & 3;
    let count = tag >> 2;
    if (kind != 0) {
      if (length == 0) return false;
      length += kind == 1 ? (count & 7) + 4 : count + 1;
      at += kind == 3 ? 4 : kind;
      continue;
    }
    if (count >= 60) {
      const width = count - 59;
      count = load<u32>(at) & (u32.MAX_VALUE >> (32 - 8 * width));
      at += width;
    }
    if (at >= end || <usize>count >= end - at) return false;
    length += count + 1;
    at += count + 1;
  }
  return at == end && length == total;
}
