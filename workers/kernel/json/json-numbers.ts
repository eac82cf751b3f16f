/**
 * Parses a valid JSON number into a *slot*, which holds a value that a filter reads (docs/contract/laser-filter.md §3).
 * A number in −2^63 … 2^64−1 without a fraction or exponent becomes an exact integer. Any other number, and `-0`,
 * becomes the nearest double.
 *
 * Plain numbers are read eight digits at a time, so those of different lengths mostly take the same branches.
 */
import { LEADING_DIGITS, nearestDouble } from './json-decimals';
import {
  putKind,
  putNumber,
  putWords,
  SLOT_DOUBLE,
  SLOT_INTEGER,
  SLOT_INTEGER_WIDE,
  SLOT_NEGATIVE_WIDE,
} from '../slots';

/** A scalar that is no string is a number if it starts with at most this byte, the `N` of `NaN`. */
export const NUMBER_START_MAX: u32 = 0x4e;

const SAFE_MAX: u64 = ((<u64>1) << 53) - 1;

// Repeating patterns: the character `0`, the value 6, the upper nibble, every second byte, every second byte pair.
const ZEROS: u64 = (u64.MAX_VALUE / 0xff) * 0x30;
const SIXES: u64 = (u64.MAX_VALUE / 0xff) * 6;
const UPPER_HALVES: u64 = (u64.MAX_VALUE / 0xff) * 0xf0;
const EVEN_BYTES: u64 = (u64.MAX_VALUE / 0xffff) * 0xff;
const EVEN_PAIRS: u64 = (u64.MAX_VALUE / 0xffffffff) * 0xffff;

/** No payload has enough digits to make up for an exponent this large, so larger ones need not be told apart. */
const EXPONENT_MAX: i32 = 100_000_000;

/** Fills `slot` from the number at `start` and returns its end. In a valid payload, another byte always follows it. */
export function putJsonNumber(slot: i32, start: usize): usize {
  const isNegative = load<u8>(start) == 0x2d;
  const first = start + <usize>isNegative;
  let at = first;
  let digits = digitsAt(at);
  if (digits == 0) return putNonFinite(slot, first, isNegative);
  let value = valueAt(at, digits);
  at += digits;
  while (digits == 8) {
    digits = digitsAt(at);
    // Past nineteen digits the value may wrap around.
    if (digits != 0) value = value * scaleOf(digits) + valueAt(at, digits);
    at += digits;
  }
  const whole = at - first;
  const byte = load<u8>(at);
  if (byte != 0x2e && (byte | 0x20) != 0x65) {
    const fits = whole <= 19 || (whole == 20 && fitsTwentyDigits(first, value));
    if (fits && putInteger(slot, value, isNegative)) return at;
  } else if (byte == 0x2e) {
    at++;
    digits = digitsAt(at);
    value = value * scaleOf(digits) + valueAt(at, digits);
    at += digits;
    let power = digits;
    while (digits == 8) {
      digits = digitsAt(at);
      if (digits != 0) value = value * scaleOf(digits) + valueAt(at, digits);
      at += digits;
      power += digits;
    }
    if ((load<u8>(at) | 0x20) != 0x65 && whole + power <= 19) {
      const isExact = value <= SAFE_MAX;
      const magnitude = isExact ? <f64>value / powerOfTen(power) : nearestDouble(first, value, -(<i32>power), false);
      putDouble(slot, magnitude, isNegative);
      return at;
    }
  }
  putDouble(slot, readDouble(first), isNegative);
  return doubleEnd;
}

/** Fills `slot` from the `NaN` or `Infinity` at `first` and returns its end. */
function putNonFinite(slot: i32, first: usize, isNegative: bool): usize {
  const isInfinity = load<u8>(first) == 0x49;
  putDouble(slot, isInfinity ? Infinity : NaN, isNegative);
  return first + (isInfinity ? 8 : 3);
}

/** The end of the number that `readDouble` read last. */
let doubleEnd: usize = 0;

/** Returns the nearest double of any valid unsigned number, or Infinity if it overflows. */
export function readDouble(first: usize): f64 {
  let digits: u64 = 0;
  let count = 0;
  let power = 0;
  let isFraction = false;
  let at = first;
  for (; isMantissa(at); at++) {
    if (load<u8>(at) == 0x2e) {
      isFraction = true;
      continue;
    }
    if (count < LEADING_DIGITS) digits = digits * 10 + <u64>load<u8>(at) - 0x30;
    else power++;
    count += i32(digits != 0);
    power -= i32(isFraction);
  }
  if ((load<u8>(at) | 0x20) == 0x65) {
    const isNegative = load<u8>(++at) == 0x2d;
    if (!isDigit(at)) at++;
    let exponent = 0;
    for (; isDigit(at); at++) exponent = min(exponent * 10 + <i32>load<u8>(at) - 0x30, EXPONENT_MAX);
    power += isNegative ? -exponent : exponent;
  }
  doubleEnd = at;
  return nearestDouble(first, digits, power, count > LEADING_DIGITS);
}

/**
 * True if the twenty digits at `first` are below 2^64. A number that starts with 1 and overflows wraps to below 2^63.
 */
function fitsTwentyDigits(first: usize, wrapped: u64): bool {
  return load<u8>(first) == 0x31 && wrapped >> 63 == 1;
}

/** Counts the leading digits among the eight bytes at `at`. */
function digitsAt(at: usize): usize {
  // Only the values 0–9 stay below 16 when 6 is added. A carry can only affect bytes after the first non-digit.
  const bytes = load<u64>(at) ^ ZEROS;
  return <usize>ctz((bytes | (bytes + SIXES)) & UPPER_HALVES) >> 3;
}

/** The value of one to eight digits at `at`. */
function valueAt(at: usize, digits: usize): u64 {
  // Pad with leading zeros, then combine neighbours: single digits, then pairs, then groups of four.
  let bytes = (load<u64>(at) ^ ZEROS) << (64 - ((<u64>digits) << 3));
  bytes = (bytes * 10 + (bytes >> 8)) & EVEN_BYTES;
  bytes = (bytes * 100 + (bytes >> 16)) & EVEN_PAIRS;
  return (bytes * 10000 + (bytes >> 32)) & 0xffffffff;
}

/** Returns false, and writes nothing, if the integer is below −2^63. */
function putInteger(slot: i32, value: u64, isNegative: bool): bool {
  if (value <= SAFE_MAX) {
    const magnitude = <f64>value;
    putKind(slot, isNegative && value == 0 ? SLOT_DOUBLE : SLOT_INTEGER);
    putNumber(slot, isNegative ? -magnitude : magnitude);
  } else if (!isNegative) {
    putKind(slot, SLOT_INTEGER_WIDE);
    putWords(slot, value);
  } else if (value <= (<u64>1) << 63) {
    putKind(slot, SLOT_NEGATIVE_WIDE);
    putWords(slot, 0 - value);
  } else return false;
  return true;
}

function putDouble(slot: i32, magnitude: f64, isNegative: bool): void {
  putKind(slot, SLOT_DOUBLE);
  putNumber(slot, isNegative ? -magnitude : magnitude);
}

export function isDigit(at: usize): bool {
  return <u32>load<u8>(at) - 0x30 <= 9;
}

/** True if the byte at `at` is a digit or a point. */
export function isMantissa(at: usize): bool {
  return isDigit(at) || load<u8>(at) == 0x2e;
}

/** 10^0 … 10^18, all of which are doubles. */
const POWERS: usize = memory.data<f64>([
  1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18,
]);

function powerOfTen(power: usize): f64 {
  return load<f64>(POWERS + (power << 3));
}

/** 10^0 … 10^8, for appending that many digits to a value. */
const SCALES: usize = memory.data<u64>([1, 10, 100, 1000, 10000, 100000, 1000000, 10000000, 100000000]);

function scaleOf(digits: usize): u64 {
  return load<u64>(SCALES + (digits << 3));
}
