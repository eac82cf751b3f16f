/**
 * Arithmetic and conversions on operands. Each function returns `out`, one of its operands, or an error.
 *
 * Usual values are handled in place. The rare ones go to the rules in `term-values.ts`, which allocate: products and
 * quotients of integers beyond 2^53, numbers in odd spellings such as `.5`, `string()` of a fraction, a decimal or a
 * time, and decimals of more than 15 digits.
 */
import { PRINT_WORK } from '../../../core/limits/expression-limits.js';
import { DECIMAL_SCALE_MAX, SPANS } from '../../../core/record/meaning.js';
import { type Atom, calculate, convert, wantedMeaning } from '../../term-values.js';
import type { Arithmetic, Conversion } from '../../term.js';
import { digitsEnd, isInRange, numberEnd, readDouble, readInteger } from './number-text.js';
import {
  areAlike,
  BOOLEAN,
  BYTES,
  DECIMAL,
  DOUBLE,
  DURATION,
  INTEGER,
  IS_MISMATCH,
  isLongDecimal,
  LIST,
  NANOS_PER_SECOND,
  Operand,
  refused,
  TENS,
  TEXT,
  TIME,
} from './operand.js';
import type { TextRoom } from './term-texts.js';
import { checkedNanos, isBeyondRange, readDuration, readTime } from './time-text.js';
import { calculatedAs, typedTwin } from './typed-operands.js';

const PLUS = 0x2b;
const MINUS = 0x2d;
const ZERO = 0x30;

const INTEGER_ZERO = new Operand(INTEGER);
const BOOLEAN_TEXTS = ['false', 'true'].map((text) => new Operand().setConstant(text));

export function arithmetic(op: Arithmetic, left: Operand, right: Operand, out: Operand, room: TextRoom): Operand {
  if (left.typing === null && right.typing === null) return plainArithmetic(op, left, right, out, room);
  const first = left.typing?.meaning;
  const second = right.typing?.meaning;
  if (op !== 'subtract' || first?.kind !== 'time' || second?.kind !== 'time') {
    return plainArithmetic(op, calculatedAs(left, right), calculatedAs(right, left), out, room);
  }
  if (first.scale !== second.scale) return plainArithmetic(op, left.typing!.meant!, right.typing!.meant!, out, room);
  return addIntegers(left, -1, right, out) === out ? typedTwin(out, SPANS[first.scale]!) : IS_MISMATCH;
}

function plainArithmetic(op: Arithmetic, left: Operand, right: Operand, out: Operand, room: TextRoom): Operand {
  const sign = op === 'add' ? 1 : op === 'subtract' ? -1 : 0;
  if (left.kind === INTEGER && right.kind === INTEGER) {
    return sign === 0 ? scaleInteger(op, left, right, out) : addIntegers(left, sign, right, out);
  }
  if (left.isNumber && right.isNumber && op !== 'remainder') {
    if (sign === 0) out.number = op === 'multiply' ? left.number * right.number : left.number / right.number;
    else out.number = left.number + sign * right.number;
    return asDouble(out);
  }
  if ((left.kind === DECIMAL || right.kind === DECIMAL) && areAlike(left, right))
    return withDecimal(op, left, right, out, room);
  if (sign !== 0 && isNanos(left) && isNanos(right)) {
    // Two times have no sum, and a time can't be taken from a duration.
    if (right.kind === TIME && left.kind === (sign > 0 ? TIME : DURATION)) return IS_MISMATCH;
    out.number = left.number + sign * right.number;
    out.rest = left.rest + sign * right.rest;
    return checkedNanos(left.kind === right.kind ? DURATION : TIME, out);
  }
  return sign > 0 && left.kind === TEXT && right.kind === TEXT ? room.join(left, right, out) : refused(left, right);
}

const DOUBLES = [new Operand(), new Operand()] as const;

/** Arithmetic of a decimal with a decimal, an integer or a double. */
function withDecimal(op: Arithmetic, left: Operand, right: Operand, out: Operand, room: TextRoom): Operand {
  if (op === 'remainder') return IS_MISMATCH;
  if (op === 'divide' || left.kind === DOUBLE || right.kind === DOUBLE) {
    return plainArithmetic(op, doubleOf(left, DOUBLES[0]), doubleOf(right, DOUBLES[1]), out, room);
  }
  const leftScale = left.kind === DECIMAL ? left.rest : 0;
  const rightScale = right.kind === DECIMAL ? right.rest : 0;
  const scale = op === 'multiply' ? leftScale + rightScale : Math.max(leftScale, rightScale);
  if (scale > DECIMAL_SCALE_MAX) return IS_MISMATCH;
  const a = op === 'multiply' ? left.number : left.number * TENS[scale - leftScale]!;
  const b = op === 'multiply' ? right.number : right.number * TENS[scale - rightScale]!;
  out.kind = DECIMAL;
  // Adding 0 turns −0 into 0.
  out.number = (op === 'multiply' ? a * b : op === 'add' ? a + b : a - b) + 0;
  out.rest = scale;
  const isExact = Math.max(Math.abs(a), Math.abs(b)) <= Number.MAX_SAFE_INTEGER && isSafe(out);
  return isExact ? out : fromAtom(calculate(op, atomOf(left), atomOf(right)), out);
}

/** Returns the double that is nearest to a number or decimal. */
function doubleOf(value: Operand, out: Operand): Operand {
  if (isLongDecimal(value)) return byRule('double', value, out);
  out.number = value.kind === DECIMAL ? value.number / TENS[value.rest]! : value.number;
  return asDouble(out);
}

/** Exact for all 64 bits, because what the sum of the two doubles loses is found again (Knuth's two-sum). */
function addIntegers(left: Operand, sign: number, right: Operand, out: Operand): Operand {
  const added = sign * right.number;
  const sum = left.number + added;
  const kept = sum - left.number;
  out.number = sum;
  out.rest = left.number - (sum - kept) + (added - kept) + left.rest + sign * right.rest;
  return isInRange(out.settleInteger()) ? out : IS_MISMATCH;
}

/** Multiplies, divides or takes the remainder. */
function scaleInteger(op: Arithmetic, left: Operand, right: Operand, out: Operand): Operand {
  const a = left.number;
  const b = right.number;
  if (op !== 'multiply' && b === 0) return IS_MISMATCH;
  out.number = op === 'multiply' ? a * b : op === 'divide' ? a / b : a % b;
  out.rest = 0;
  if (!isSafe(left) || !isSafe(right) || !isSafe(out)) return fromAtom(calculate(op, atomOf(left), atomOf(right)), out);
  return op === 'divide' && a % b !== 0 ? asDouble(out) : out.settleInteger();
}

type Converter = (value: Operand, out: Operand, room: TextRoom) => Operand;

export function converter(to: Conversion): Converter {
  const plain = CONVERSIONS[to];
  const wanted = wantedMeaning(to);
  return (given, out, room) => {
    let value = given;
    if (given.typing !== null) {
      const { meant, meaning } = given.typing;
      value = meant !== null && (given.kind >= LIST || meaning.kind === wanted) ? meant : given.typing.plain;
      if (isBeyondRange(value)) return IS_MISMATCH;
    }
    if (value.kind !== DECIMAL) return plain(value, out, room);
    if (to === 'negate') return withDecimal('subtract', INTEGER_ZERO, value, out, room);
    return to === 'string' || isLongDecimal(value)
      ? byRule(to, value, out)
      : plain(doubleOf(value, DOUBLES[0]), out, room);
  };
}

/** Returns the reading in which people see a value that is no wrapper, as `shownAs` in `typed-values.ts` does. */
export function shownAs(value: Operand): Operand {
  const meant = value.typing?.meant ?? null;
  return meant === null || isBeyondRange(meant) ? value : meant;
}

/** The extra work of printing a result of `shownAs`. Only integers below 2^53 are quick. */
export function printWork(value: Operand): number {
  const isSlow = value.kind === INTEGER ? !isSafe(value) : value.kind >= DOUBLE && value.kind <= DURATION;
  return isSlow ? PRINT_WORK : 0;
}

/** Prints a result of `shownAs` that is neither null nor a container. */
export function printed(value: Operand, out: Operand, room: TextRoom): Operand {
  return value.kind === DECIMAL ? byRule('string', value, out) : CONVERSIONS.string(value, out, room);
}

/** The conversions of plain values. */
export const CONVERSIONS: Readonly<Record<Conversion, Converter>> = {
  negate(value, out) {
    if (value.kind === INTEGER) return addIntegers(INTEGER_ZERO, -1, value, out);
    out.number = -value.number;
    return value.kind === DOUBLE ? asDouble(out) : refused(value);
  },
  int(value, out) {
    if (value.kind === DOUBLE && value.number === -(2 ** 63)) return IS_MISMATCH;
    const integer = value.kind === TIME ? wholePart(value, out) : toInteger('int', value, out);
    return integer.number > 2 ** 63 || (integer.number === 2 ** 63 && integer.rest >= 0) ? IS_MISMATCH : integer;
  },
  uint(value, out) {
    const integer = toInteger('uint', value, out);
    return integer.number < 0 || (value.kind === DOUBLE && value.number < 0) ? IS_MISMATCH : integer;
  },
  double(value, out) {
    if (value.kind === TEXT) return textToDouble(value, out);
    out.number = value.number;
    return value.isNumber ? asDouble(out) : refused(value);
  },
  string(value, out, room) {
    if (value.kind === TEXT) return value;
    if (value.kind === BOOLEAN) return BOOLEAN_TEXTS[value.number]!;
    if (value.isNumber && isSafe(value) && value.number % 1 === 0) return printInteger(value, out, room);
    return value.isNumber || isNanos(value) ? byRule('string', value, out) : refused(value);
  },
  timestamp(value, out) {
    if (value.kind === TEXT) return readTime(value, out);
    if (value.kind === INTEGER) return wholePart(value, out) === out ? checkedNanos(TIME, out) : IS_MISMATCH;
    return value.kind === TIME ? value : refused(value);
  },
  'timestamp UTC'(value, out) {
    if (value.kind === TEXT) return readTime(value, out, true);
    return value.kind === TIME ? value : refused(value);
  },
  'timestamp s': (value, out) => timeOfCount(value, 1, out),
  'timestamp ms': (value, out) => timeOfCount(value, 1000, out),
  'timestamp us': (value, out) => timeOfCount(value, 1_000_000, out),
  'timestamp ns': (value, out) => timeOfCount(value, NANOS_PER_SECOND, out),
  duration(value, out) {
    if (value.kind === TEXT) return readDuration(value, out) ?? byRule('duration', value, out);
    return value.kind === DURATION ? value : refused(value);
  },
  lowerAscii: (value, out, room) => (value.kind === TEXT ? room.lowerAscii(value, out) : refused(value)),
  hex: (value, out, room) => (value.kind === BYTES ? room.hex(value, out) : refused(value)),
  bigEndian(value, out) {
    const { kind, bytes, start, end } = value;
    if (kind !== BYTES || end === start || end - start > 8) return refused(value);
    // The last two bytes go to `rest`, so that both parts are exact as doubles.
    const split = Math.max(start + 1, end - 2);
    out.number = (bytes[start]! << 24) >> 24;
    out.rest = 0;
    for (let at = start + 1; at < end; at++) {
      out.number = out.number * 256 + (at < split ? bytes[at]! : 0);
      if (at >= split) out.rest = out.rest * 256 + bytes[at]!;
    }
    return out.settleInteger();
  },
};

function timeOfCount(count: Operand, perSecond: number, out: Operand): Operand {
  if (!count.isNumber) return count.kind === TIME ? count : refused(count);
  if (!Number.isFinite(count.number)) return IS_MISMATCH;
  const unitNanos = NANOS_PER_SECOND / perSecond;
  const whole = Math.floor(count.number);
  const units = whole % perSecond;
  out.number = Math.round((whole - units) / perSecond);
  out.rest = (units + count.rest) * unitNanos + Math.round((count.number - whole) * (unitNanos / 1000)) * 1000;
  return checkedNanos(TIME, out);
}

function toInteger(to: Conversion, value: Operand, out: Operand): Operand {
  const { kind, bytes, start, end } = value;
  if (kind === INTEGER) return value;
  if (kind === DOUBLE) return wholePart(value, out);
  if (kind !== TEXT) return refused(value);
  if (readInteger(bytes, start, end, out)) return out;
  const first = bytes[start] === PLUS || bytes[start] === MINUS ? start + 1 : start;
  return first < end && digitsEnd(bytes, first, end) === end ? byRule(to, value, out) : IS_MISMATCH;
}

function wholePart({ number }: Operand, out: Operand): Operand {
  out.number = Math.trunc(number);
  out.rest = 0;
  return isInRange(out) ? out.settleInteger() : IS_MISMATCH;
}

/** The bytes that some spelling of a double has. */
const IS_IN_DOUBLES = Array.from({ length: 256 }, (_, byte) => /[\d+\-.aefinty]/i.test(String.fromCharCode(byte)));

function textToDouble(text: Operand, out: Operand): Operand {
  const { bytes, start, end } = text;
  if (numberEnd(bytes, start, end) === end) {
    return Math.abs(readDouble(bytes, start, end, out).number) < Infinity ? out : IS_MISMATCH;
  }
  for (let at = start; at < end; at++) if (!IS_IN_DOUBLES[bytes[at]!]) return IS_MISMATCH;
  return start === end ? IS_MISMATCH : byRule('double', text, out);
}

const DIGITS = new Uint8Array(String(Number.MIN_SAFE_INTEGER).length);

function printInteger({ number }: Operand, out: Operand, room: TextRoom): Operand {
  let at = DIGITS.length;
  let left = Math.abs(number);
  do {
    const digit = left % 10;
    DIGITS[--at] = ZERO + digit;
    left = (left - digit) / 10;
  } while (left > 0);
  if (number < 0) DIGITS[--at] = MINUS;
  return room.copy(DIGITS, at, DIGITS.length, out);
}

function asDouble(out: Operand): Operand {
  out.kind = DOUBLE;
  out.rest = 0;
  return out;
}

function isSafe({ number }: Operand): boolean {
  return Math.abs(number) <= Number.MAX_SAFE_INTEGER;
}

function isNanos({ kind }: Operand): boolean {
  return kind === TIME || kind === DURATION;
}

function byRule(to: Conversion, value: Operand, out: Operand): Operand {
  return fromAtom(convert(to, atomOf(value)), out);
}

function atomOf(value: Operand): Atom {
  return value.toConstant()!;
}

function fromAtom(atom: Atom | undefined, out: Operand): Operand {
  return atom === undefined ? IS_MISMATCH : out.setConstant(atom);
}
