/**
 * Validates short strings as UTF-8: header fields and the strings in binary payloads. JSON payloads are validated as a
 * whole by `utf8.ts`.
 *
 * Up to 32 bytes past a string may be loaded, but they never affect the result.
 */

let hasInvalidText = false;

/** True if `isText` has failed since the last call. Only then can a malformed payload be one that the host repairs. */
export function takeInvalidText(): bool {
  const result = hasInvalidText;
  hasInvalidText = false;
  return result;
}

/** True if the `length` bytes from `start` are UTF-8. */
export function isText(start: usize, length: u32): bool {
  if (length <= 32) {
    const high = i8x16.bitmask(v128.load(start)) | (i8x16.bitmask(v128.load(start, 16)) << 16);
    return (<u64>(<u32>high) & (((<u64>1) << (<u64>length)) - 1)) == 0 || isUtf8(start, start + <usize>length);
  }
  // The last block may overlap the one before it, so that no single bytes are left over.
  const last = start + <usize>length - 16;
  let seen = v128.load(last);
  for (let p = start; p < last; p += 16) seen = v128.or(seen, v128.load(p));
  return i8x16.bitmask(seen) == 0 || isUtf8(start, start + <usize>length);
}

/** Follows RFC 3629 one character at a time. That is fast enough, since strings are short and mostly ASCII. */
function isUtf8(start: usize, end: usize): bool {
  let p = start;
  while (p < end) {
    const first = load<u8>(p);
    if (first < 0x80) {
      // ASCII bytes tend to come together, so skip up to 16 at once.
      const high = i8x16.bitmask(v128.load(p));
      p += high == 0 ? 16 : <usize>ctz(high);
      continue;
    }
    if (first < 0xc2 || first > 0xf4) return noteInvalid();
    const bytes: usize = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
    if (p + bytes > end) return noteInvalid();
    const second = load<u8>(p, 1);
    // No overlong forms (E0, F0), no surrogates (ED), nothing above U+10FFFF (F4).
    const low: u8 = first == 0xe0 ? 0xa0 : first == 0xf0 ? 0x90 : 0x80;
    const high: u8 = first == 0xed ? 0x9f : first == 0xf4 ? 0x8f : 0xbf;
    if (second < low || second > high) return noteInvalid();
    for (let at: usize = 2; at < bytes; at++) if ((load<u8>(p + at) & 0xc0) != 0x80) return noteInvalid();
    p += bytes;
  }
  return true;
}

/** The ASCII of `true` and `false`, as little-endian words. */
const TRUE_TEXT: u64 = 0x65757274;
const FALSE_TEXT: u64 = 0x65736c6166;

/** Writes `true` or `false` to the address `to`, and returns its length. */
export function printBoolean(value: bool, to: usize): u32 {
  store<u64>(to, value ? TRUE_TEXT : FALSE_TEXT);
  return value ? 4 : 5;
}

function noteInvalid(): bool {
  hasInvalidText = true;
  return false;
}
