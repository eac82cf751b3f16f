/**
 * Validates and repairs UTF-8 strictly (RFC 3629): no overlong forms, no surrogates, nothing above U+10FFFF.
 *
 * It reads bytes in place and allocates nothing. The payload and header walkers share it.
 */

/**
 * Length of the well-formed sequence that starts at `p`, 2…4. If there is none before `end`, returns minus the number
 * of bytes that were right so far, at least one. The byte at `p` is 0x80 or above.
 */
export function utf8Length(bytes: Uint8Array, p: number, end: number): number {
  const first = bytes[p]!;
  if (first < 0xc2 || first > 0xf4 || p + 1 >= end) return -1;
  // No overlong forms (E0, F0), no surrogates (ED) and nothing above U+10FFFF (F4).
  const low = first === 0xe0 ? 0xa0 : first === 0xf0 ? 0x90 : 0x80;
  const high = first === 0xed ? 0x9f : first === 0xf4 ? 0x8f : 0xbf;
  const second = bytes[p + 1]!;
  if (second < low || second > high) return -1;
  if (first < 0xe0) return 2;
  if (p + 2 >= end || !isContinuation(bytes[p + 2]!)) return -2;
  if (first < 0xf0) return 3;
  return p + 3 < end && isContinuation(bytes[p + 3]!) ? 4 : -3;
}

export function isContinuation(byte: number): boolean {
  return (byte & 0xc0) === 0x80;
}

/** True if `bytes[start, end)` is whole, well-formed UTF-8; the empty text is. */
export function isUtf8(bytes: Uint8Array, start: number, end: number): boolean {
  let p = start;
  while (p < end) {
    if (bytes[p]! < 0x80) {
      p++;
      continue;
    }
    const length = utf8Length(bytes, p, end);
    if (length < 0) return false;
    p += length;
  }
  return true;
}

/** Writes a code point, and returns the position after its bytes. */
export function writeUtf8(point: number, bytes: Uint8Array, start: number): number {
  const more = point < 0x80 ? 0 : point < 0x800 ? 1 : point < 0x1_0000 ? 2 : 3;
  bytes[start] = more === 0 ? point : (0xff80 >> more) | (point >> (6 * more));
  for (let at = 1; at <= more; at++) bytes[start + at] = 0x80 | ((point >> (6 * (more - at))) & 0x3f);
  return start + more + 1;
}

/** One bad byte becomes the three bytes of U+FFFD. */
export const REPAIRED_BYTES_PER_BYTE = 3;

/**
 * Copies `bytes[start, end)` to the start of `to`, with one U+FFFD for each bad byte or cut-off character, as
 * `TextDecoder` does. Returns the length. `to` must have room for the worst case.
 */
export function repairUtf8(bytes: Uint8Array, start: number, end: number, to: Uint8Array): number {
  let written = 0;
  for (let p = start; p < end;) {
    let length = bytes[p]! < 0x80 ? 1 : utf8Length(bytes, p, end);
    if (length < 0) {
      to[written++] = 0xef;
      to[written++] = 0xbf;
      to[written++] = 0xbd;
      p -= length;
    }
    for (; length > 0; length--) to[written++] = bytes[p++]!;
  }
  return written;
}
