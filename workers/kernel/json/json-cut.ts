/**
 * Cuts one object or array out of a longer JSON text, and copies it without its white space. It is the fast path of
 * `src/cli/input/json-values.ts`, which reads every value that is declined here.
 *
 * Invariant: only valid JSON is accepted. Up to 78 bytes after `end` are loaded, but they never change the result.
 */
import { JSON_TEXT_AT, READ_BUFFER_AT } from '../layout';
import { mapPayload, prefixXor, signs } from './json-bitmaps';

/** JSON_TEXT gets the copy's length and the value's line feeds, as two u32, and then the copy. */
const COPY_AT: usize = JSON_TEXT_AT + 8;

/**
 * `start` is the position of an opening bracket in the read buffer, and the text ends at `end`. Returns the position
 * after the value, or 0 if the value is invalid or unfinished.
 */
export function cutJson(start: usize, end: usize, maxDepth: i32): usize {
  const valueEnd = copyValue(READ_BUFFER_AT + start, READ_BUFFER_AT + end);
  if (valueEnd > READ_BUFFER_AT + end) return 0;
  return mapPayload(READ_BUFFER_AT + start, valueEnd, maxDepth, true) ? valueEnd - READ_BUFFER_AT : 0;
}

/** Copies until the brackets are balanced, and checks nothing. Returns the address after that, or one beyond `end`. */
function copyValue(at: usize, end: usize): usize {
  const space = i8x16.splat(0x20);
  let to = COPY_AT;
  let depth: u64 = 0;
  let lineFeeds: u64 = 0;
  let stringCarry: u64 = 0;
  let escapeCarry: u64 = 0;
  for (; at < end; at += 64) {
    const a = v128.load(at);
    const b = v128.load(at, 16);
    const c = v128.load(at, 32);
    const d = v128.load(at, 48);
    let escaped = escapeCarry;
    escapeCarry = 0;
    for (let rest = bitsOf(a, b, c, d, 0x5c) & ~escaped; rest != 0;) {
      const bit = rest & (0 - rest);
      escaped |= bit << 1;
      escapeCarry = bit >> 63;
      rest &= ~(bit | (bit << 1));
    }
    const strings = prefixXor(bitsOf(a, b, c, d, 0x22) & ~escaped) ^ stringCarry;
    stringCarry = <u64>(<i64>strings >> 63);
    const opens = bracketBits(a, b, c, d, 0x7b) & ~strings;
    const closes = bracketBits(a, b, c, d, 0x7d) & ~strings;
    let inValue = u64.MAX_VALUE;
    let isLast = false;
    // The value ends at the first closing bracket that has as many closing as opening brackets up to it.
    for (let rest = closes; rest != 0 && !isLast; rest &= rest - 1) {
      const upTo = rest ^ (rest - 1);
      isLast = depth + popcnt(opens & upTo) == popcnt(closes & upTo);
      if (isLast) inValue = upTo;
    }
    depth += popcnt(opens) - popcnt(closes);
    const blanks = signs(i8x16.le_u(a, space), i8x16.le_u(b, space), i8x16.le_u(c, space), i8x16.le_u(d, space));
    const dropped = blanks & ~strings & inValue;
    if (dropped != 0) lineFeeds += popcnt(bitsOf(a, b, c, d, 0x0a) & dropped);
    to = copyKept(at, inValue ^ dropped, to);
    if (isLast) {
      store<u32>(JSON_TEXT_AT, <u32>(to - COPY_AT));
      store<u32>(JSON_TEXT_AT, <u32>lineFeeds, 4);
      return at + <usize>popcnt(inValue);
    }
  }
  return end + 1;
}

/** Copies the bytes of the block at `at` whose bits are set in `kept`. Returns the address after the copy. */
function copyKept(at: usize, kept: u64, to: usize): usize {
  while (kept != 0) {
    // Adding its lowest bit to `kept` clears the first run of set bits, and sets the bit after that run.
    const sum = kept + (kept & (0 - kept));
    const from = at + <usize>ctz(kept);
    const length = <usize>(ctz(sum) - ctz(kept));
    for (let done: usize = 0; done < length; done += 16) v128.store(to + done, v128.load(from + done));
    to += length;
    kept &= sum;
  }
  return to;
}

function bitsOf(a: v128, b: v128, c: v128, d: v128, byte: i8): u64 {
  const wanted = i8x16.splat(byte);
  return signs(i8x16.eq(a, wanted), i8x16.eq(b, wanted), i8x16.eq(c, wanted), i8x16.eq(d, wanted));
}

/** Matches `brace` and the square bracket of the same side, which differs from it only in one bit. */
function bracketBits(a: v128, b: v128, c: v128, d: v128, brace: i8): u64 {
  const bit = i8x16.splat(0x20);
  return bitsOf(v128.or(a, bit), v128.or(b, bit), v128.or(c, bit), v128.or(d, bit), brace);
}
