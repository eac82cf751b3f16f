/**
 * Stage one of the JSON kernel. It validates a whole payload in blocks of 64 bytes and records where its structural
 * characters are (docs/contract/codecs.md §2).
 *
 * Each block is turned into bitmaps, with bit `i` for byte `i`, and the grammar becomes a few bit operations. "A is
 * followed by B" is a shift by one, plus an addition that carries across white space. For example, the bits after keys
 * must equal the bits of colons. String contents are the prefix XOR of the quotes. What must follow a comma depends on
 * the enclosing bracket.
 *
 * All state crosses blocks as carries, so no rule depends on where a block ends. A violated bitmap rule sets a bit in
 * `broken`, which is tested once at the end. Checks on individual bytes return immediately.
 *
 * Up to 63 bytes past the payload are read and treated as spaces. The root must be an object or array.
 */
import { areUnicodeEscapes, resetEscapes, simpleEscapes } from './json-escapes';
import { explainOdds, noteOdd } from './json-odds';
import { BITMAPS_AT, ODDS_AT } from '../layout';
import { breaksUtf8 } from '../utf8';

/** Columns of a row of bitmaps, in bytes. One row for each block. */
export const ROW_BYTES: usize = 48;
export const BRACKETS: usize = 0;
/** The opening brackets. */
export const OPENS: usize = 8;
/** Quotes that open or close a string. */
export const QUOTES: usize = 16;
/** Closing quotes of keys. */
export const KEYS: usize = 24;
export const COMMAS: usize = 32;
export const BACKSLASHES: usize = 40;

/** Where block 0 begins: the first byte of the root. */
export let origin: usize = 0;
/** Where the root closes. */
export let rootEnd: usize = 0;
/** True if the payload holds a backslash. */
export let hasBackslash: bool = false;

/** For each depth, whether the open container is an object. */
const IS_OBJECT: usize = memory.data(256);
/** Each byte to search for, repeated 16 times. Loading these is cheaper than rebuilding them for every block. */
const SPLATS: usize = memory.data<u8>(
  [
    0x22, 0x22, 0x22, 0x22, 0x22, 0x22, 0x22, 0x22, 0x22, 0x22, 0x22, 0x22, 0x22, 0x22, 0x22, 0x22, 0x5c, 0x5c, 0x5c,
    0x5c, 0x5c, 0x5c, 0x5c, 0x5c, 0x5c, 0x5c, 0x5c, 0x5c, 0x5c, 0x5c, 0x5c, 0x5c, 0x20, 0x20, 0x20, 0x20, 0x20, 0x20,
    0x20, 0x20, 0x20, 0x20, 0x20, 0x20, 0x20, 0x20, 0x20, 0x20, 0x0a, 0x0a, 0x0a, 0x0a, 0x0a, 0x0a, 0x0a, 0x0a, 0x0a,
    0x0a, 0x0a, 0x0a, 0x0a, 0x0a, 0x0a, 0x0a, 0x0d, 0x0d, 0x0d, 0x0d, 0x0d, 0x0d, 0x0d, 0x0d, 0x0d, 0x0d, 0x0d, 0x0d,
    0x0d, 0x0d, 0x0d, 0x0d, 0x09, 0x09, 0x09, 0x09, 0x09, 0x09, 0x09, 0x09, 0x09, 0x09, 0x09, 0x09, 0x09, 0x09, 0x09,
    0x09, 0x3a, 0x3a, 0x3a, 0x3a, 0x3a, 0x3a, 0x3a, 0x3a, 0x3a, 0x3a, 0x3a, 0x3a, 0x3a, 0x3a, 0x3a, 0x3a, 0x2c, 0x2c,
    0x2c, 0x2c, 0x2c, 0x2c, 0x2c, 0x2c, 0x2c, 0x2c, 0x2c, 0x2c, 0x2c, 0x2c, 0x2c, 0x2c, 0x2d, 0x2d, 0x2d, 0x2d, 0x2d,
    0x2d, 0x2d, 0x2d, 0x2d, 0x2d, 0x2d, 0x2d, 0x2d, 0x2d, 0x2d, 0x2d, 0x2e, 0x2e, 0x2e, 0x2e, 0x2e, 0x2e, 0x2e, 0x2e,
    0x2e, 0x2e, 0x2e, 0x2e, 0x2e, 0x2e, 0x2e, 0x2e, 0x30, 0x30, 0x30, 0x30, 0x30, 0x30, 0x30, 0x30, 0x30, 0x30, 0x30,
    0x30, 0x30, 0x30, 0x30, 0x30, 0x26, 0x26, 0x26, 0x26, 0x26, 0x26, 0x26, 0x26, 0x26, 0x26, 0x26, 0x26, 0x26, 0x26,
    0x26, 0x26, 0x7f, 0x7f, 0x7f, 0x7f, 0x7f, 0x7f, 0x7f, 0x7f, 0x7f, 0x7f, 0x7f, 0x7f, 0x7f, 0x7f, 0x7f, 0x7f, 0x50,
    0x50, 0x50, 0x50, 0x50, 0x50, 0x50, 0x50, 0x50, 0x50, 0x50, 0x50, 0x50, 0x50, 0x50, 0x50, 0x8a, 0x8a, 0x8a, 0x8a,
    0x8a, 0x8a, 0x8a, 0x8a, 0x8a, 0x8a, 0x8a, 0x8a, 0x8a, 0x8a, 0x8a, 0x8a,
  ],
  16,
);
const QUOTE: usize = SPLATS;
const BACKSLASH: usize = SPLATS + 16;
const SPACE: usize = SPLATS + 32;
const LINE_FEED: usize = SPLATS + 48;
const CARRIAGE_RETURN: usize = SPLATS + 64;
const TAB: usize = SPLATS + 80;
const COLON: usize = SPLATS + 96;
const COMMA: usize = SPLATS + 112;
const MINUS: usize = SPLATS + 128;
const DOT: usize = SPLATS + 144;
const ZERO: usize = SPLATS + 160;
const BRACKET_IGNORED: usize = SPLATS + 176;
const BRACKET_LEFT: usize = SPLATS + 192;
/** Moves digits to the lowest ten signed bytes, since signed bytes compare in one instruction. */
const DIGIT_SHIFT: usize = SPLATS + 208;
const DIGIT_BOUND: usize = SPLATS + 224;
const EVERY_BIT: u64 = u64.MAX_VALUE;
const ODD_BITS: u64 = (u64.MAX_VALUE / 3) * 2;

/** True if `start`…`end`, which begins with an opening bracket, is valid. Fills the bitmaps. `maxDepth` 0…127. */
export function mapPayload(start: usize, end: usize, maxDepth: i32, isLenientJson: bool): bool {
  let at = start;
  origin = at;
  resetEscapes();

  let row = BITMAPS_AT;
  let odds = ODDS_AT;
  let broken: u64 = 0;
  let backslashSeen: u64 = 0;
  let depth = 0;
  let before: v128 = i8x16.splat(0);
  // Carries from the previous block. The first two are all ones or zero; the others use only bit 0.
  let stringCarry: u64 = 0;
  let objectCarry: u64 = 0;
  let keyCarry: u64 = 0;
  let escapeCarry: u64 = 0;
  let cutCarry: u64 = 0;
  let scalarCarry: u64 = 0;
  let digitCarry: u64 = 0;
  let dotCarry: u64 = 0;
  let fractionCarry: u64 = 0;
  let zeroCarry: u64 = 0;
  let minusCarry: u64 = 0;
  // Carries for what must come next (see `after…` below).
  let wantsKey: u64 = 0;
  let wantsColon: u64 = 0;
  let wantsValue: u64 = 0;
  let wantsEnd: u64 = 0;
  let wantsMore: u64 = 0;

  while (at < end) {
    let a = v128.load(at);
    let b = v128.load(at, 16);
    let c = v128.load(at, 32);
    let d = v128.load(at, 48);
    if (at + 64 > end) {
      const left = i8x16.splat(<i8>(end - at));
      const space = i8x16.splat(0x20);
      a = v128.bitselect(a, space, i8x16.lt_s(i8x16(0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15), left));
      b = v128.bitselect(
        b,
        space,
        i8x16.lt_s(i8x16(16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29, 30, 31), left),
      );
      c = v128.bitselect(
        c,
        space,
        i8x16.lt_s(i8x16(32, 33, 34, 35, 36, 37, 38, 39, 40, 41, 42, 43, 44, 45, 46, 47), left),
      );
      d = v128.bitselect(
        d,
        space,
        i8x16.lt_s(i8x16(48, 49, 50, 51, 52, 53, 54, 55, 56, 57, 58, 59, 60, 61, 62, 63), left),
      );
    }

    let quotes = where(a, b, c, d, QUOTE);
    // Backslashes, control characters and non-ASCII bytes are rare, so one test covers them all.
    const rare = v128.or(v128.or(isRare(a), isRare(b)), v128.or(isRare(c), isRare(d)));
    let controls: u64 = 0;
    let backslashes: u64 = 0;
    if ((<u64>i8x16.bitmask(rare) | escapeCarry | cutCarry) != 0) {
      const high = signs(a, b, c, d);
      if ((high | cutCarry) != 0) {
        if (breaksUtf8(before, a, b, c, d)) return false;
        // A character that is split across blocks is checked with the next block.
        cutCarry = high >> 61;
      }
      controls = signs(below(a), below(b), below(c), below(d)) & ~high;
      backslashes = where(a, b, c, d, BACKSLASH);
      if ((backslashes | escapeCarry) != 0) {
        backslashSeen |= backslashes;
        // In a series of backslashes, every second byte is escaped. The subtraction finds where each series ends.
        const starts = backslashes & ~escapeCarry;
        const terminals = (((starts << 1) | ODD_BITS) - starts) ^ ODD_BITS;
        const escaped = terminals ^ (backslashes | escapeCarry);
        escapeCarry = (terminals & backslashes) >> 63;
        quotes &= ~escaped;
        const simple = signs(simpleEscapes(a), simpleEscapes(b), simpleEscapes(c), simpleEscapes(d));
        if (!areUnicodeEscapes(at, escaped & ~simple, isLenientJson)) return false;
      }
    }
    before = d;

    // `strings` covers each string's opening quote and contents.
    const strings = inline.always(prefixXor(quotes)) ^ stringCarry;
    stringCarry = <u64>(<i64>strings >> 63);
    const outside = ~(strings | quotes);
    const opensString = quotes & strings;
    const closesString = quotes & ~strings;
    let spaces = where(a, b, c, d, SPACE) & outside;
    if (controls != 0) {
      broken |= controls & strings;
      if ((controls & outside) != 0) {
        spaces |=
          (where(a, b, c, d, LINE_FEED) | where(a, b, c, d, CARRIAGE_RETURN) | where(a, b, c, d, TAB)) & outside;
      }
    }
    let brackets = bracketsOf(a, b, c, d) & outside;
    const colons = where(a, b, c, d, COLON) & outside;
    const commas = where(a, b, c, d, COMMA) & outside;

    // Visit each bracket to match its type, track the depth and mark the bytes that are inside objects.
    let opens: u64 = 0;
    let inObject = objectCarry;
    let endBit: u64 = 0;
    let rest = brackets;
    while (rest != 0) {
      const bit = rest & (0 - rest);
      const byte = <i32>load<u8>(at + <usize>ctz(rest));
      rest ^= bit;
      const isObject = (byte >> 5) & 1;
      // The false positives of `bracketsOf` have both of these bits set, or neither.
      if ((byte & 6) == 2) {
        depth++;
        if (depth > maxDepth) return false;
        opens |= bit;
        store<u8>(IS_OBJECT + depth, isObject);
        inObject = isObject ? inObject | (0 - bit) : inObject & (bit - 1);
      } else {
        if ((byte & 6) != 4) {
          // It is part of a scalar, such as the `y` of `Infinity`.
          brackets ^= bit;
          continue;
        }
        if (depth == 0 || <i32>load<u8>(IS_OBJECT + depth) != isObject) return false;
        depth--;
        if (depth == 0) {
          endBit = bit;
          // Only spaces may follow; the next bracket would be a second root.
          if (rest != 0) return false;
        }
        inObject = load<u8>(IS_OBJECT + depth) ? inObject | (0 - bit) : inObject & (bit - 1);
      }
    }
    objectCarry = <u64>(<i64>inObject >> 63);
    const closes = brackets ^ opens;
    const scalars = outside & ~(brackets | colons | commas | spaces);

    // Plain numbers are checked with bitmaps here. `explainOdds` checks the other scalars (*odd* bytes) later.
    let starts: u64 = 0;
    let pastScalars: u64 = 0;
    // PERF: many blocks contain no scalar. Unless one continues from the previous block, all these carries are zero.
    if ((scalars | scalarCarry) != 0) {
      starts = scalars & ~((scalars << 1) | scalarCarry);
      pastScalars = ((scalars << 1) | scalarCarry) & ~scalars;
      scalarCarry = scalars >> 63;
      const digits = digitsOf(a, b, c, d) & scalars;
      const dots = where(a, b, c, d, DOT) & scalars;
      const minuses = where(a, b, c, d, MINUS) & starts;
      const afterDigits = (digits << 1) | digitCarry;
      digitCarry = digits >> 63;
      const afterDots = (dots << 1) | dotCarry;
      dotCarry = dots >> 63;
      const afterMinuses = (minuses << 1) | minusCarry;
      minusCarry = minuses >> 63;
      const firsts = starts | afterMinuses;
      const leadingZeros = firsts & where(a, b, c, d, ZERO);
      const afterZeros = (leadingZeros << 1) | zeroCarry;
      zeroCarry = leadingZeros >> 63;
      const fractions = ((afterDots & digits) | fractionCarry) + digits;
      fractionCarry = u64(fractions < digits);
      const odd = scalars & ~(digits | dots | minuses);
      broken |= ((afterMinuses & ~odd) | afterDots) & ~digits;
      broken |= dots & (~afterDigits | (fractions & ~digits));
      broken |= afterZeros & digits;
      // Literals and exponents are rare. They are recorded without a branch and checked later.
      const strayDigits = digits & ~(afterDigits | firsts | afterDots);
      odds = noteOdd(odds, at, odd, starts, strayDigits, digits == EVERY_BIT);
    }
    // Check the order of tokens. Keys come first, since only a key may be followed by a colon.
    const commasInObjects = commas & inObject;
    const opensObject = opens & inObject;
    const asksKey = commasInObjects | opensObject;
    let afterKeyAsk = (asksKey << 1) | wantsKey;
    wantsKey = asksKey >> 63;
    const asksValue = colons | (commas ^ commasInObjects) | (opens ^ opensObject);
    let afterValueAsk = (asksValue << 1) | wantsValue;
    wantsValue = asksValue >> 63;
    const asksMore = colons | commas;
    let afterMoreAsk = (asksMore << 1) | wantsMore;
    wantsMore = asksMore >> 63;
    if (spaces != 0) {
      let over = (afterKeyAsk & spaces) + spaces;
      wantsKey |= u64(over < spaces);
      afterKeyAsk = (afterKeyAsk | over) & ~spaces;
      over = (afterValueAsk & spaces) + spaces;
      wantsValue |= u64(over < spaces);
      afterValueAsk = (afterValueAsk | over) & ~spaces;
      over = (afterMoreAsk & spaces) + spaces;
      wantsMore |= u64(over < spaces);
      afterMoreAsk = (afterMoreAsk | over) & ~spaces;
    }
    // Adding a key's first bit to its string carries to its closing quote.
    const keyEnds = strings + ((opensString & afterKeyAsk) | keyCarry);
    keyCarry = u64(keyEnds < strings);
    const keys = keyEnds & closesString;
    let afterKeys = (keys << 1) | wantsColon;
    wantsColon = keys >> 63;
    const ends = (closesString ^ keys) | closes;
    let afterEnds = (ends << 1) | pastScalars | wantsEnd;
    wantsEnd = ends >> 63;
    if (spaces != 0) {
      let over = (afterKeys & spaces) + spaces;
      wantsColon |= u64(over < spaces);
      afterKeys = (afterKeys | over) & ~spaces;
      over = (afterEnds & spaces) + spaces;
      wantsEnd |= u64(over < spaces);
      afterEnds = (afterEnds | over) & ~spaces;
    }
    broken |= afterKeyAsk & ~(opensString | closes);
    broken |= afterValueAsk & ~(opensString | starts | brackets);
    broken |= afterMoreAsk & closes;
    broken |= afterKeys ^ colons;
    broken |= afterEnds & ~(commas | closes);

    store<u64>(row, brackets, BRACKETS);
    store<u64>(row, opens, OPENS);
    store<u64>(row, quotes, QUOTES);
    store<u64>(row, keys, KEYS);
    store<u64>(row, commas, COMMAS);
    store<u64>(row, backslashes, BACKSLASHES);
    row += ROW_BYTES;
    at += 64;
    if (strings == EVERY_BIT && (escapeCarry | cutCarry) == 0) {
      const text = plainText(at, end, row);
      row += ((text - at) >> 6) * ROW_BYTES;
      at = text;
    }
    if (endBit != 0) {
      broken |= ~(endBit | (endBit - 1)) & ~spaces;
      rootEnd = at - 64 + <usize>ctz(endBit);
      while (at < end) {
        if (!isSpace(load<u8>(at))) return false;
        at++;
      }
      hasBackslash = backslashSeen != 0;
      return broken == 0 && explainOdds(odds, isLenientJson);
    }
  }
  return false;
}

/** Skips blocks that contain only ordinary string characters, and clears their rows. Returns the next block. */
function plainText(at: usize, end: usize, row: usize): usize {
  const quote = v128.load(QUOTE);
  for (; at + 64 <= end; at += 64) {
    const a = v128.load(at);
    const b = v128.load(at, 16);
    const c = v128.load(at, 32);
    const d = v128.load(at, 48);
    const quotes = v128.or(
      v128.or(i8x16.eq(a, quote), i8x16.eq(b, quote)),
      v128.or(i8x16.eq(c, quote), i8x16.eq(d, quote)),
    );
    const rare = v128.or(v128.or(isRare(a), isRare(b)), v128.or(isRare(c), isRare(d)));
    if (v128.any_true(v128.or(quotes, rare))) return at;
    memory.fill(row, 0, ROW_BYTES);
    row += ROW_BYTES;
  }
  return at;
}

/** Sets each bit that has an odd number of set bits at or below it. */
export function prefixXor(bits: u64): u64 {
  bits ^= bits << 1;
  bits ^= bits << 2;
  bits ^= bits << 4;
  bits ^= bits << 8;
  bits ^= bits << 16;
  return bits ^ (bits << 32);
}

export function isSpace(byte: u32): bool {
  return byte == 0x20 || byte == 0x0a || byte == 0x0d || byte == 0x09;
}

/** Returns a bitmap of the bytes in a block that equal the byte at `splat`. */
function where(a: v128, b: v128, c: v128, d: v128, splat: usize): u64 {
  const wanted = v128.load(splat);
  return signs(i8x16.eq(a, wanted), i8x16.eq(b, wanted), i8x16.eq(c, wanted), i8x16.eq(d, wanted));
}

/** Returns a bitmap of the brackets. It also matches `Y`, `_`, `y` and DEL. */
function bracketsOf(a: v128, b: v128, c: v128, d: v128): u64 {
  const ignored = v128.load(BRACKET_IGNORED);
  const wanted = v128.load(BRACKET_LEFT);
  return signs(
    i8x16.eq(v128.or(a, ignored), wanted),
    i8x16.eq(v128.or(b, ignored), wanted),
    i8x16.eq(v128.or(c, ignored), wanted),
    i8x16.eq(v128.or(d, ignored), wanted),
  );
}

function digitsOf(a: v128, b: v128, c: v128, d: v128): u64 {
  return signs(isDigit(a), isDigit(b), isDigit(c), isDigit(d));
}

function isDigit(bytes: v128): v128 {
  return i8x16.lt_s(i8x16.add(bytes, v128.load(DIGIT_SHIFT)), v128.load(DIGIT_BOUND));
}

/** Below space as signed bytes: control characters, and all that is not ASCII. */
function below(bytes: v128): v128 {
  return i8x16.lt_s(bytes, v128.load(SPACE));
}

function isRare(bytes: v128): v128 {
  return v128.or(below(bytes), i8x16.eq(bytes, v128.load(BACKSLASH)));
}

/** Collects the top bit of each byte in a block. */
export function signs(a: v128, b: v128, c: v128, d: v128): u64 {
  const low = <u32>i8x16.bitmask(a) | ((<u32>i8x16.bitmask(b)) << 16);
  const high = <u32>i8x16.bitmask(c) | ((<u32>i8x16.bitmask(d)) << 16);
  return <u64>low | ((<u64>high) << 32);
}
