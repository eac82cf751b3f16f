/**
 * Computes CRC-32C. WebAssembly has no CRC instruction and tables are slow, so a long span is first folded into a short
 * one with the same CRC. Folding needs only XOR.
 *
 * A CRC is a remainder, so subtracting multiples of its polynomial doesn't change it. One such multiple is x^209 +
 * x^144 + x^54 + x^39 + x^14 + 1, and it remains one if x represents a byte. So the first byte can be dropped if it is
 * added to the bytes 65, 155, 170, 195 and 209 places later. This repeats until about 209 bytes are left.
 *
 * Up to 15 bytes past the span may be loaded, but they never affect the result.
 */
import { FOLD_AT, FOLD_BYTES } from './layout';

const POLYNOMIAL: u32 = 0x82f63b78;
/** A CRC starts by inverting the first four bytes, and ends by inverting the result. */
const INVERT: u32 = 0xffffffff;

const SPAN: usize = 209;
/** Folding a shorter span saves no time. */
const FOLD_BYTES_MIN: usize = SPAN + 100;
/** The region holds the last 209 dropped bytes, then the block that is being dropped. The block is aligned. */
const BLOCK_AT: usize = (FOLD_AT + SPAN + 63) & ~63;
const DROPPED_AT: usize = BLOCK_AT - SPAN;
const BLOCK_BYTES: usize = (FOLD_AT + FOLD_BYTES - BLOCK_AT) & ~15;

/** Eight tables. Table `n` has the remainder of each byte that is followed by `n` zero bytes. */
const TABLE_BYTES: usize = 256 * 4;
const TABLES: usize = memory.data(8 * 256 * 4, 64);
for (let cell: u32 = 0; cell < 8 * 256; cell++) {
  let remainder = cell < 256 ? cell : load<u32>(TABLES + (cell << 2) - TABLE_BYTES);
  for (let bit = 0; bit < 8; bit++) remainder = (remainder >> 1) ^ (POLYNOMIAL & (0 - (remainder & 1)));
  store<u32>(TABLES + (cell << 2), remainder);
}

/** Returns the CRC of the bytes at the addresses `from`…`end`. */
export function crc32c(from: usize, end: usize): u32 {
  if (end - from < FOLD_BYTES_MIN) return divide(from, end, INVERT) ^ INVERT;
  const kept = from + ((end - from - SPAN) & ~15);
  memory.fill(DROPPED_AT, 0, SPAN);
  // These four bytes are added to the first four and to no others.
  store<u32>(DROPPED_AT, INVERT);
  while (from < kept) {
    const bytes = min(kept - from, BLOCK_BYTES);
    addDropped(BLOCK_AT, from, bytes);
    memory.copy(DROPPED_AT, DROPPED_AT + bytes, SPAN);
    from += bytes;
  }
  memory.fill(BLOCK_AT, 0, SPAN);
  const folded = BLOCK_AT + ((SPAN + 15) & ~15);
  addDropped(folded, kept, end - kept);
  return divide(folded, folded + end - kept, 0) ^ INVERT;
}

/** Copies bytes to `to`, and adds to each the five dropped bytes that reach it. */
function addDropped(to: usize, from: usize, bytes: usize): void {
  let earlier = v128.load(BLOCK_AT - 80);
  for (let at: usize = 0; at < bytes; at += 16) {
    // PERF: a load from 65 bytes back would span two stores that are still under way, and wait for both.
    const later = v128.load(at, BLOCK_AT - 64);
    const nearest = i8x16.shuffle(earlier, later, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29, 30);
    const first = v128.xor(v128.load(from + at), v128.load(at, BLOCK_AT - 209));
    const second = v128.xor(v128.load(at, BLOCK_AT - 195), v128.load(at, BLOCK_AT - 170));
    const third = v128.xor(v128.load(at, BLOCK_AT - 155), nearest);
    v128.store(to + at, v128.xor(v128.xor(first, second), third));
    earlier = later;
  }
}

/** Carries `remainder` over the bytes, eight at a time. */
function divide(at: usize, end: usize, remainder: u32): u32 {
  for (; at + 8 <= end; at += 8) {
    const late = inline.always(ofWord(load<u32>(at, 4), TABLES));
    remainder = late ^ inline.always(ofWord(load<u32>(at) ^ remainder, TABLES + 4 * TABLE_BYTES));
  }
  for (; at < end; at++) remainder = ofByte(remainder ^ load<u8>(at), TABLES) ^ (remainder >> 8);
  return remainder;
}

/** Looks the last byte of `word` up in `table`, and the bytes before it in the next three tables. */
function ofWord(word: u32, table: usize): u32 {
  const early = ofByte(word, table + 3 * TABLE_BYTES) ^ ofByte(word >> 8, table + 2 * TABLE_BYTES);
  return early ^ (ofByte(word >> 16, table + TABLE_BYTES) ^ ofByte(word >> 24, table));
}

function ofByte(byte: u32, table: usize): u32 {
  return load<u32>(table + ((byte & 0xff) << 2));
}
