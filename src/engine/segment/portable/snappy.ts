/**
 * Unpacks a Snappy block in JavaScript, for installations without the native library (see `../native-library.ts`).
 *
 * A block is its unpacked length as a varint, then elements. The low two bits of an element's first byte give its kind,
 * and `n` is the other six. Integers are little-endian.
 *
 *     0  n + 1 literal bytes; if n is 60 to 63, the real n is in the next 1 to 4 bytes
 *     1  a copy of (n & 7) + 4 earlier bytes; the distance is (n >> 3) × 256 + the next byte
 *     2  a copy of n + 1 earlier bytes; the distance is in the next 2 bytes
 *     3  the same, with the distance in the next 4 bytes
 */

/** Returns the unpacked bytes, or throws if the block is damaged. The caller must bound the length that it states. */
export function uncompressSync(block: Uint8Array): Uint8Array {
  let at = 0;
  const readInteger = (bytes: number): number => {
    if (bytes > block.length - at) damaged();
    let value = 0;
    for (let index = bytes - 1; index >= 0; index -= 1) value = value * 256 + block[at + index]!;
    at += bytes;
    return value;
  };
  let total = 0;
  for (let scale = 1, byte = 0x80; byte >= 0x80; scale *= 128) {
    byte = readInteger(1);
    total += (byte & 0x7f) * scale;
  }
  const output = new Uint8Array(total);
  let to = 0;
  while (at < block.length) {
    const tag = readInteger(1);
    const kind = tag & 3;
    const n = tag >> 2;
    if (kind === 0) {
      const length = (n < 60 ? n : readInteger(n - 59)) + 1;
      if (length > block.length - at || length > total - to) damaged();
      output.set(block.subarray(at, at + length), to);
      at += length;
      to += length;
    } else {
      const end = to + (kind === 1 ? (n & 7) + 4 : n + 1);
      const distance = kind === 1 ? (n >> 3) * 256 + readInteger(1) : readInteger(kind === 2 ? 2 : 4);
      if (distance === 0 || distance > to || end > total) damaged();
      // A copy may overlap its own output, so it goes byte by byte.
      for (; to < end; to += 1) output[to] = output[to - distance]!;
    }
  }
  return to === total ? output : damaged();
}

function damaged(): never {
  throw new RangeError('The Snappy block is damaged.');
}
