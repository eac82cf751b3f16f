/**
 * CEL conversions such as `int(x)`, on operands without a logical type. Each returns `out`, its operand, or an error.
 *
 * Usual values are handled in place. The rare ones go to the rules in `term-values.ts`, which allocate: numbers in odd
 * spellings such as `.5`, `string()` of a fraction, a decimal or a time, and decimals of more than 15 digits.
 */
import { PRINT_WORK } from '../../../../core/limits/expression-limits.js';
import { binaryIdEnd } from '../../../../core/record/key-window.js';
import { isUtf8 } from '../../../../core/utf8.js';
import { clockText } from '../../term-clocks.js';
import { type Scaled, unitsAt } from '../../term-decimals.js';
import { type Nanos, parseDuration } from '../../term-times.js';
import { type Atom, atomText, parseDouble, parseInteger, within } from '../../term-values.js';
import { digitsEnd, isInRange, numberEnd, readDouble, readInteger } from './number-text.js';
import {
  BOOLEAN,
  BYTES,
  DECIMAL,
  DOUBLE,
  DURATION,
  INTEGER,
  IS_MISMATCH,
  isLongDecimal,
  NANOS_PER_SECOND,
  NULL,
  Operand,
  operandError,
  TEXT,
  TIME,
} from './operand.js';
import { asDouble, atomOf, fromAtom, isSafe, nearestDouble } from './term-operations.js';
import type { TextArena } from './term-texts.js';
import { checkedNanos, isBeyondRange, readDuration, readTime } from './time-text.js';

const PLUS = 0x2b;
const MINUS = 0x2d;
const ZERO = 0x30;

const BOOLEAN_TEXTS = ['false', 'true'].map((text) => new Operand().setConstant(text));
const DOUBLE_OF_DECIMAL = new Operand();

/** Returns the display form of an unwrapped value, such as an enum's name. See `shownAs` in `typed-values.ts`. */
export function shownAs(value: Operand): Operand {
  const meant = value.typing?.meant ?? null;
  return meant === null || meant.kind === BYTES || value.kind === TEXT || isBeyondRange(meant) ? value : meant;
}

/** Prints the result of `shownAs` for `value`, as `shownText` in `typed-values.ts` does. */
export function shownText(value: Operand, shown: Operand, out: Operand, arena: TextArena): Operand {
  const isClock = shown.kind === DURATION && value.typing?.meaning.kind === 'clock';
  return isClock ? out.setConstant(clockText((atomOf(shown) as Nanos).nanos)) : printScalar(shown, out, arena);
}

/** Returns the text in bytes, which must be UTF-8. */
export function textInBytes({ bytes, start, end }: Operand, out: Operand): Operand {
  return isUtf8(bytes, start, end) ? out.setBytes(TEXT, bytes, start, end) : IS_MISMATCH;
}

/** The extra work of printing a result of `shownAs`. Only integers below 2^53 are quick. */
export function printWork(value: Operand): number {
  const isSlow = value.kind === INTEGER ? !isSafe(value) : value.kind >= DOUBLE && value.kind <= DURATION;
  return isSlow ? PRINT_WORK : 0;
}

export function toInt(value: Operand, out: Operand): Operand {
  if (value.kind === DOUBLE && value.number === -(2 ** 63)) return IS_MISMATCH;
  if (value.kind === DURATION) return fromAtom((atomOf(value) as Nanos).nanos, out);
  const integer = value.kind === TIME ? wholePart(value, out) : toInteger(value, out);
  return integer.number > 2 ** 63 || (integer.number === 2 ** 63 && integer.rest >= 0) ? IS_MISMATCH : integer;
}

export function toUint(value: Operand, out: Operand): Operand {
  const integer = toInteger(value, out);
  const isNegative = (value.kind === DOUBLE || value.kind === DECIMAL) && value.number < 0;
  return isNegative || integer.number < 0 ? IS_MISMATCH : integer;
}

export function toDouble(value: Operand, out: Operand): Operand {
  if (value.kind === TEXT) return textToDouble(value, out);
  if (value.kind === DECIMAL) return nearestDouble(value, out);
  out.number = value.number;
  return value.isNumber ? asDouble(out) : operandError(value);
}

/** Prints a value as `string` does. It takes no list or object. */
export function printScalar(value: Operand, out: Operand, arena: TextArena): Operand {
  if (value.kind === TEXT) return value;
  if (value.kind === BOOLEAN) return BOOLEAN_TEXTS[value.number]!;
  if (value.isNumber && isSafe(value) && value.number % 1 === 0) return printInteger(value, out, arena);
  if (value.kind === BYTES) return textInBytes(value, out);
  if (value.kind === NULL || value.kind > BYTES) return operandError(value);
  return out.setConstant(atomText(atomOf(value) as Exclude<Atom, Uint8Array>));
}

export function toTime(value: Operand, out: Operand): Operand {
  if (value.kind === TEXT) return readTime(value, out);
  if (value.kind === INTEGER) return wholePart(value, out) === out ? checkedNanos(TIME, out) : IS_MISMATCH;
  return value.kind === TIME ? value : operandError(value);
}

/** A text without a zone is in UTC. */
export function toUtcTime(value: Operand, out: Operand): Operand {
  if (value.kind === TEXT) return readTime(value, out, true);
  return value.kind === TIME ? value : operandError(value);
}

export function toDuration(value: Operand, out: Operand): Operand {
  if (value.kind === TEXT) return readDuration(value, out) ?? fromAtom(parseDuration(textOf(value)), out);
  return value.kind === DURATION ? value : operandError(value);
}

export function bigEndian(value: Operand, out: Operand): Operand {
  const { kind, bytes, start } = value;
  if (kind !== BYTES) return operandError(value);
  const end = value.end - start > 8 ? binaryIdEnd(bytes, start, value.end) : value.end;
  if (end === start || end - start > 8) return operandError(value);
  // The last two bytes go to `rest`, so that both parts are exact as doubles.
  const split = Math.max(start + 1, end - 2);
  out.number = (bytes[start]! << 24) >> 24;
  out.rest = 0;
  for (let at = start + 1; at < end; at++) {
    out.number = out.number * 256 + (at < split ? bytes[at]! : 0);
    if (at >= split) out.rest = out.rest * 256 + bytes[at]!;
  }
  return out.normalizeInteger();
}

/** Converts a count since 1970 to a time. `perSecond` is the unit: 1000 for milliseconds. */
export function timeOfCount(count: Operand, perSecond: number, out: Operand): Operand {
  if (count.kind === DECIMAL) return timeOfCount(nearestDouble(count, DOUBLE_OF_DECIMAL), perSecond, out);
  if (!count.isNumber) return count.kind === TIME ? count : operandError(count);
  if (!Number.isFinite(count.number)) return IS_MISMATCH;
  const unitNanos = NANOS_PER_SECOND / perSecond;
  const whole = Math.floor(count.number);
  const units = whole % perSecond;
  out.number = Math.round((whole - units) / perSecond);
  out.rest = (units + count.rest) * unitNanos + Math.round((count.number - whole) * (unitNanos / 1000)) * 1000;
  return checkedNanos(TIME, out);
}

function toInteger(value: Operand, out: Operand): Operand {
  const { kind, bytes, start, end } = value;
  if (kind === INTEGER) return value;
  if (kind === DOUBLE) return wholePart(value, out);
  if (kind === DECIMAL) return wholePartOfDecimal(value, out);
  if (kind !== TEXT) return operandError(value);
  if (readInteger(bytes, start, end, out)) return out;
  const first = bytes[start] === PLUS || bytes[start] === MINUS ? start + 1 : start;
  if (first >= end || digitsEnd(bytes, first, end) !== end) return IS_MISMATCH;
  return fromAtom(within(parseInteger(textOf(value))), out);
}

function wholePart({ number }: Operand, out: Operand): Operand {
  out.number = Math.trunc(number);
  out.rest = 0;
  return isInRange(out) ? out.normalizeInteger() : IS_MISMATCH;
}

function wholePartOfDecimal(decimal: Operand, out: Operand): Operand {
  if (!isLongDecimal(decimal)) return wholePart(nearestDouble(decimal, DOUBLE_OF_DECIMAL), out);
  return fromAtom(within(unitsAt(atomOf(decimal) as Scaled, 0)), out);
}

/** The bytes that some spelling of a double has. */
const IS_IN_DOUBLES = Array.from({ length: 256 }, (_, byte) => /[\d+\-.aefinty]/i.test(String.fromCharCode(byte)));

function textToDouble(text: Operand, out: Operand): Operand {
  const { bytes, start, end } = text;
  if (numberEnd(bytes, start, end) === end) {
    return Math.abs(readDouble(bytes, start, end, out).number) < Infinity ? out : IS_MISMATCH;
  }
  for (let at = start; at < end; at++) if (!IS_IN_DOUBLES[bytes[at]!]) return IS_MISMATCH;
  return start === end ? IS_MISMATCH : fromAtom(parseDouble(textOf(text)), out);
}

const DIGITS = new Uint8Array(String(Number.MIN_SAFE_INTEGER).length);

function printInteger({ number }: Operand, out: Operand, arena: TextArena): Operand {
  let at = DIGITS.length;
  let left = Math.abs(number);
  do {
    const digit = left % 10;
    DIGITS[--at] = ZERO + digit;
    left = (left - digit) / 10;
  } while (left > 0);
  if (number < 0) DIGITS[--at] = MINUS;
  return arena.copy(DIGITS, at, DIGITS.length, out);
}

function textOf(text: Operand): string {
  return atomOf(text) as string;
}
