/**
 * Validates JSON strings and numbers for the shape cache (`shapes.ts`). The usual forms need no loop over bytes.
 * `pastNumber` and `pastString` handle the rest.
 *
 * A result of 0 means "not valid, or can't tell". The functions may read past the payload and return an address there,
 * so the caller must compare the result with the payload's end.
 */
import { hexUnit } from '../json-escapes';
import { isDigit } from '../json-numbers';

/** Bytes that are repeated 16 times. PERF: V8 would rebuild a constant vector at each use, so they are loaded. */
const VECTORS: usize = memory.data<u32>(
  [
    0x02020202, 0x02020202, 0x02020202, 0x02020202, 0x21212121, 0x21212121, 0x21212121, 0x21212121, 0x5c5c5c5c,
    0x5c5c5c5c, 0x5c5c5c5c, 0x5c5c5c5c, 0x50505050, 0x50505050, 0x50505050, 0x50505050, 0x8a8a8a8a, 0x8a8a8a8a,
    0x8a8a8a8a, 0x8a8a8a8a, 0x2e2e2e2e, 0x2e2e2e2e, 0x2e2e2e2e, 0x2e2e2e2e,
  ],
  16,
);
export const TWOS: usize = VECTORS;
export const PLAIN_MIN: usize = VECTORS + 16;
export const BACKSLASHES: usize = VECTORS + 32;
export const DIGIT_SHIFT: usize = VECTORS + 48;
export const DIGIT_BOUND: usize = VECTORS + 64;
const POINTS: usize = VECTORS + 80;

/**
 * With at most so many characters before an exponent of two digits, a number is below 10^300, and so a finite double.
 */
const MANTISSA_BYTES_MAX: usize = 200;

/** Whether `pastString` has met a backslash, and how many iterations its loop took, since `resetStrings`. */
export let hasEscape: bool = false;
export let stringTurns: u32 = 0;

export function resetStrings(): void {
  hasEscape = false;
  stringTurns = 0;
}

/**
 * Returns a bit for each of the 16 bytes at `at` that is a quote, a backslash, a control character or not ASCII.
 * Flipping bit 1 swaps the quote with the space, so one signed comparison finds all of them but the backslash.
 */
export function specialBytes(at: usize, twos: v128, plainMin: v128, backslashes: v128): u32 {
  const bytes = v128.load(at);
  return i8x16.bitmask(v128.or(i8x16.gt_s(plainMin, v128.xor(bytes, twos)), i8x16.eq(bytes, backslashes)));
}

/**
 * Returns a bit for each of the 16 bytes at `at` that is a digit. The shift makes digits the ten lowest signed bytes.
 */
export function digitBytes(at: usize, shift: v128, bound: v128): u32 {
  return i8x16.bitmask(i8x16.gt_s(bound, i8x16.add(v128.load(at), shift)));
}

/** Returns the end of a number like `0` or `1250`, of at most 15 digits. `digits` are the `digitBytes` at `start`. */
export function pastDigitsOnly(start: usize, digits: u32): usize {
  const count = <usize>ctz(~digits);
  const behind = <u32>load<u8>(start + count);
  const hasLeadingZero = u32(load<u8>(start) == 0x30) & (digits >> 1);
  const isOther = u32(count - 1 >= 15) | hasLeadingZero | u32(behind == 0x2e) | u32((behind | 0x20) == 0x65);
  return isOther ? 0 : start + count;
}

/** Returns the end of a number like `-12.50`, which has no exponent and at most 31 characters after its sign. */
export function pastDecimal(start: usize, shift: v128, bound: v128): usize {
  const first = start + usize(load<u8>(start) == 0x2d);
  let digits = inline.always(digitBytes(first, shift, bound));
  let points = <u32>i8x16.bitmask(i8x16.eq(v128.load(first), v128.load(POINTS)));
  if ((digits | points) == 0xffff) {
    digits |= inline.always(digitBytes(first + 16, shift, bound)) << 16;
    points |= (<u32>i8x16.bitmask(i8x16.eq(v128.load(first, 16), v128.load(POINTS)))) << 16;
    if ((digits | points) == u32.MAX_VALUE) return 0;
  }
  const past = first + <usize>ctz(~(digits | points));
  // Adding 1 clears the lowest run of bits, which is the number.
  points &= ~((digits | points) + 1);
  const startsBadly = (~digits & 1) | (u32(load<u8>(first) == 0x30) & (digits >> 1));
  const hasBadPoint = (points & (points - 1)) | ((points << 1) & ~digits);
  return startsBadly | hasBadPoint | u32((load<u8>(past) | 0x20) == 0x65) ? 0 : past;
}

/** Returns the end of `true`, `false` or `null`. PERF: booleans are hard to predict, so no branch tells them apart. */
export function pastWord(start: usize): usize {
  const word = load<u32>(start);
  const isFalse = u32(word == 0x736c6166) & u32(load<u8>(start, 4) == 0x65);
  return u32(word == 0x65757274) | u32(word == 0x6c6c756e) | isFalse ? start + 4 + isFalse : 0;
}

/** Returns the end of any number that is too short to overflow. */
export function pastNumber(start: usize): usize {
  const first = start + usize(load<u8>(start) == 0x2d);
  const limit = first + MANTISSA_BYTES_MAX;
  let at = load<u8>(first) == 0x30 ? first + 1 : pastSomeDigits(first, limit);
  if (at != 0 && load<u8>(at) == 0x2e) at = pastSomeDigits(at + 1, limit);
  if (at == 0 || (load<u8>(at) | 0x20) != 0x65) return at;
  const sign = load<u8>(at, 1);
  const exponent = at + 1 + usize(sign == 0x2b || sign == 0x2d);
  return pastSomeDigits(exponent, exponent + 2);
}

/** Returns 0 if there is no digit at `start`, or if the digits go on past `limit`. */
function pastSomeDigits(start: usize, limit: usize): usize {
  let at = start;
  while (at <= limit && isDigit(at)) at++;
  return at == start || at > limit ? 0 : at;
}

/** Returns the address after the closing quote of a string. `at` is the start of any character in the string. */
export function pastString(at: usize, end: usize): usize {
  const twos = v128.load(TWOS);
  const plainMin = v128.load(PLAIN_MIN);
  const backslashes = v128.load(BACKSLASHES);
  while (at != 0 && at < end) {
    const byte = <u32>load<u8>(at);
    if (byte == 0x22) return at + 1;
    if (byte < 0x20) return 0;
    stringTurns++;
    if (byte >= 0x80) at = inline.always(pastMultibyte(at));
    else if (byte == 0x5c) at = inline.always(pastEscape(at));
    else {
      let special = inline.always(specialBytes(at, twos, plainMin, backslashes));
      while (special == 0 && at < end) {
        at += 16;
        special = inline.always(specialBytes(at, twos, plainMin, backslashes));
      }
      at += <usize>ctz(special);
    }
  }
  return 0;
}

/** Returns the end of a UTF-8 character of two to four bytes. Overlong forms and surrogates are not valid. */
function pastMultibyte(at: usize): usize {
  const bytes = load<u32>(at);
  const second = (bytes >> 8) & 0x3f;
  if ((bytes & 0xc0e0) == 0x80c0) return (bytes & 0x1f) >= 2 ? at + 2 : 0;
  if ((bytes & 0xc0c0f0) == 0x8080e0) {
    const point = ((bytes & 0x0f) << 12) | (second << 6);
    return point >= 0x800 && (point & 0xf800) != 0xd800 ? at + 3 : 0;
  }
  if ((bytes & 0xc0c0c0f8) != 0x808080f0) return 0;
  const plane = ((bytes & 0x07) << 2) | (second >> 4);
  return plane >= 1 && plane <= 16 ? at + 4 : 0;
}

/**
 * Returns the end of the escape whose backslash is at `at`. A surrogate pair counts as one escape. An unpaired
 * surrogate gives 0, so `mapPayload` decides whether the payload may have one.
 */
function pastEscape(at: usize): usize {
  hasEscape = true;
  const letter = <u32>load<u8>(at, 1);
  if (letter != 0x75) {
    const isItself = letter == 0x22 || letter == 0x5c || letter == 0x2f;
    const isControl = letter == 0x6e || letter == 0x72 || letter == 0x74 || letter == 0x62 || letter == 0x66;
    return isItself || isControl ? at + 2 : 0;
  }
  const unit = hexUnit(at + 2);
  if (unit < 0) return 0;
  if ((unit & 0xf800) != 0xd800) return at + 6;
  const isPair = unit < 0xdc00 && load<u16>(at, 6) == 0x755c && (hexUnit(at + 8) & 0xfc00) == 0xdc00;
  return isPair ? at + 12 : 0;
}
