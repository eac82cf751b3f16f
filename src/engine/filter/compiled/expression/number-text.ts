/** Reads numbers that are written as in JSON into operands. */
import { DOUBLE, EXACT_TENS_MAX, type Operand, TENS, TEXT } from './operand.js';

const PLUS = 0x2b;
const MINUS = 0x2d;
const POINT = 0x2e;
const ZERO = 0x30;
const LOWER_E = 0x65;
const WORD = 2 ** 32;

/** Returns the first position from `start` on that has no digit. */
export function digitsEnd(bytes: Uint8Array, start: number, end: number): number {
  let at = start;
  while (at < end && bytes[at]! >= ZERO && bytes[at]! <= ZERO + 9) at += 1;
  return at;
}

/** Returns the end of the number that begins at `start`, or −1 if none does. */
export function numberEnd(bytes: Uint8Array, start: number, end: number): number {
  let first = bytes[start] === MINUS ? start + 1 : start;
  let at = digitsEnd(bytes, first, end);
  if (at === first || (bytes[first] === ZERO && at > first + 1)) return -1;
  if (at < end && bytes[at] === POINT) {
    first = at + 1;
    at = digitsEnd(bytes, first, end);
  }
  if (at > first && at < end && (bytes[at]! | 0x20) === LOWER_E) {
    first = bytes[at + 1] === PLUS || bytes[at + 1] === MINUS ? at + 2 : at + 1;
    at = digitsEnd(bytes, first, end);
  }
  return at === first ? -1 : at;
}

/** Reads digits with or without a minus. Returns false for other text, and outside −2^63 … 2^64−1. */
export function readInteger(bytes: Uint8Array, start: number, end: number, out: Operand): boolean {
  const sign = bytes[start] === MINUS ? -1 : 1;
  const first = sign < 0 ? start + 1 : start;
  if (first >= end || end - first > 20 || digitsEnd(bytes, first, end) < end) return false;
  let high = 0;
  let low = 0;
  for (let at = first; at < end; at++) {
    low = low * 10 + bytes[at]! - ZERO;
    const carry = Math.floor(low / WORD);
    high = high * 10 + carry;
    low -= carry * WORD;
  }
  out.number = sign * high * WORD;
  out.rest = sign * low;
  return isInRange(out.normalizeInteger());
}

/** True if the integer is in −2^63 … 2^64−1. */
export function isInRange({ number, rest }: Operand): boolean {
  return (rest < 0 ? number <= 2 ** 64 : number < 2 ** 64) && (rest < 0 ? number > -(2 ** 63) : number >= -(2 ** 63));
}

/**
 * Reads what `numberEnd` accepted as the nearest double, which may be infinite. If the digits and the power of ten are
 * both exact as doubles, one operation rounds correctly. Only other numbers allocate.
 */
export function readDouble(bytes: Uint8Array, start: number, end: number, out: Operand): Operand {
  const sign = bytes[start] === MINUS ? -1 : 1;
  let digits = 0;
  let point = -1;
  let at = sign < 0 ? start + 1 : start;
  for (; at < end && (bytes[at]! | 0x20) !== LOWER_E && digits <= Number.MAX_SAFE_INTEGER; at++) {
    if (bytes[at] === POINT) point = at;
    else digits = digits * 10 + (bytes[at]! - ZERO);
  }
  let exponent = 0;
  for (let next = at + 1; next < end && digits <= Number.MAX_SAFE_INTEGER; next++)
    exponent = exponent * 10 + Math.max(bytes[next]! - ZERO, 0);
  const power = (at < end && bytes[at + 1] === MINUS ? 0 - exponent : exponent) - (point < 0 ? 0 : at - point - 1);
  if (digits > Number.MAX_SAFE_INTEGER || Math.abs(power) > EXACT_TENS_MAX) {
    out.number = Number(out.setBytes(TEXT, bytes, start, end).toConstant());
  } else {
    out.number = sign * (power < 0 ? digits / TENS[-power]! : digits * TENS[power]!);
  }
  out.kind = DOUBLE;
  out.rest = 0;
  return out;
}

/** Reads what `numberEnd` accepted as a payload would have it: an integer if it can be one. `-0` is a double. */
export function readNumber(bytes: Uint8Array, start: number, end: number, out: Operand): Operand {
  const isInteger = readInteger(bytes, start, end, out) && (out.number !== 0 || bytes[start] !== MINUS);
  return isInteger ? out : readDouble(bytes, start, end, out);
}

/** True if what `numberEnd` accepted is too large for a double. It reads the number into `scratch` only if it may be. */
export function isInfinite(bytes: Uint8Array, start: number, end: number, scratch: Operand): boolean {
  // 200 digits and an exponent of two digits stay below 10^308.
  let mayBe = end - start > 200;
  for (let at = start; at < end - 3; at++) mayBe ||= (bytes[at]! | 0x20) === LOWER_E && bytes[at + 1] !== MINUS;
  return mayBe && !Number.isFinite(readDouble(bytes, start, end, scratch).number);
}
