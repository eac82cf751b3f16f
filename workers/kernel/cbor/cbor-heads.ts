/**
 * Interprets the first byte of a CBOR item (RFC 8949 §3). One table covers all *plain* items: integers, floats, simple
 * values, short byte strings, and text of up to 16 bytes. They are validated and skipped without branching on their
 * type.
 *
 * The table is filled when the module starts and never changes.
 */
import { isText } from '../texts';

/** The lowest head byte of each major type. */
export const NEGATIVE: u32 = 0x20;
export const BYTES: u32 = 0x40;
export const TEXT: u32 = 0x60;
export const ARRAY: u32 = 0x80;
export const MAP: u32 = 0xa0;
export const TAG: u32 = 0xc0;
export const SIMPLE: u32 = 0xe0;

/** The "additional information" bits of an indefinite-length item, and the byte that ends such an item. */
export const INDEFINITE: u32 = 31;
export const BREAK: u32 = 0xff;

const FALSE: u32 = 0xf4;
const UNDEFINED: u32 = 0xf7;
const HALF: u32 = 0xf9;
const SINGLE: u32 = 0xfa;
const DOUBLE: u32 = 0xfb;

/** Additional information below this is the argument itself; with 24…27 the argument follows in 1, 2, 4 or 8 bytes. */
export const INLINE_ARGUMENTS: u32 = 24;
const INFO: u32 = 31;
/** Short text has at most this many bytes. */
export const SHORT_TEXT_BYTES: u32 = 16;

/**
 * 32 bytes for each head byte. The first 16 mask the bytes after the head to detect non-ASCII text. Then come the
 * item's size (0 if it isn't plain), a mask for the word after the head, and the masked value that means a non-finite
 * float or an integer below −2^63.
 */
const HEADS: usize = memory.data(256 * 32, 16);
/** For each length up to 16, a mask that selects that many bytes. */
const MASKS: usize = memory.data(17 * 16, 16);

fillTables();

function fillTables(): void {
  for (let head: u32 = 0; head < 256; head++) {
    setPlain(head, 0, 0, 1);
    const length = head & INFO;
    if (head < BYTES) {
      if (length < 28) setPlain(head, 1 + argumentBytes(length), 0, 1);
    } else if (length < INLINE_ARGUMENTS && (head < TEXT || (head < ARRAY && length <= SHORT_TEXT_BYTES))) {
      setPlain(head, 1 + length, 0, 1);
      if (head >= TEXT) memory.fill(rowOf(head), 0x80, length);
    } else if (head >= FALSE && head <= UNDEFINED) setPlain(head, 1, 0, 1);
  }
  // The exponent bits, as seen by a little-endian load.
  setPlain(HALF, 3, 0x7c, 0x7c);
  setPlain(SINGLE, 5, 0x807f, 0x807f);
  setPlain(DOUBLE, 9, 0xf07f, 0xf07f);
  setPlain(NEGATIVE + 27, 9, 0x80, 0x80);
  for (let length: usize = 0; length <= SHORT_TEXT_BYTES; length++) memory.fill(MASKS + (length << 4), 0xff, length);
}

function setPlain(head: u32, size: u32, bits: u32, excess: u32): void {
  store<u32>(rowOf(head), size, 16);
  store<u32>(rowOf(head), bits, 20);
  store<u32>(rowOf(head), excess, 24);
}

function rowOf(head: u32): usize {
  return HEADS + ((<usize>head) << 5);
}

/** Returns how many argument bytes follow a head. `info` must be below 28. */
function argumentBytes(info: u32): u32 {
  return info < INLINE_ARGUMENTS ? 0 : 1 << (info - INLINE_ARGUMENTS);
}

/** Returns the total size of an item with this head, or 0 if it isn't plain. */
export function plainSize(head: u32): usize {
  return load<u32>(rowOf(head), 16);
}

/** True if the plain item at `p` may be invalid, as with non-ASCII text or a NaN. `pastOdd` then decides. */
export function isDoubtful(p: usize, head: u32): bool {
  const row = rowOf(head);
  const isOdd = v128.any_true(v128.and(v128.load(p, 1), v128.load(row)));
  return isOdd | ((load<u32>(p, 1) & load<u32>(row, 20)) == load<u32>(row, 24));
}

/** Loads the short text at `start`, padded with zeros. */
export function shortText(start: usize, length: u32): v128 {
  return v128.and(v128.load(start), v128.load(MASKS + ((<usize>length) << 4)));
}

/** Returns the address after the head at `p`. Its additional information must be below 28. */
export function contentAt(p: usize): usize {
  return p + 1 + argumentBytes(<u32>load<u8>(p) & INFO);
}

/**
 * Returns the argument of the head at `p`, whose additional information must be below 28. If the head is truncated, the
 * result includes bytes past the payload.
 */
export function argumentAt(p: usize): u64 {
  const info = <u32>load<u8>(p) & INFO;
  switch (info) {
    case 24:
      return load<u8>(p, 1);
    case 25:
      return bswap<u16>(load<u16>(p, 1));
    case 26:
      return bswap<u32>(load<u32>(p, 1));
    case 27:
      return bswap<u64>(load<u64>(p, 1));
    default:
      return info;
  }
}

/** Returns the length or count in the head at `p`, or −1 if the head is invalid or fewer bytes than that are left. */
export function countAt(p: usize, end: usize): i32 {
  if ((<u32>load<u8>(p) & INFO) >= 28) return -1;
  const start = contentAt(p);
  if (start > end) return -1;
  const count = argumentAt(p);
  return count <= <u64>(end - start) ? <i32>count : -1;
}

/** Returns the end of the text or byte string at `p`, or 0 if it is truncated. Doesn't check UTF-8. */
export function pastContent(p: usize, end: usize): usize {
  const length = countAt(p, end);
  return length < 0 ? 0 : contentAt(p) + <usize>length;
}

/** Returns the end of the text at `p`, or 0 if it is another type, invalid UTF-8 or truncated. */
export function pastText(p: usize, end: usize): usize {
  if ((<u32>load<u8>(p) & 0xe0) != TEXT) return 0;
  const past = pastContent(p, end);
  if (past == 0) return 0;
  const start = contentAt(p);
  return isText(start, <u32>(past - start)) ? past : 0;
}

/**
 * Returns the end of a scalar that is doubtful or not plain, or 0 if it is malformed. Only text and byte strings can be
 * valid here.
 */
export function pastOdd(p: usize, end: usize): usize {
  const head = <u32>load<u8>(p);
  if (head >= BYTES && head < TEXT) return pastContent(p, end);
  return pastText(p, end);
}
