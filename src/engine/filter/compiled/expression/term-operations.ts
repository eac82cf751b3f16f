/**
 * Arithmetic on operands. Each function returns `out`, one of its operands, or an error.
 *
 * Usual values are handled in place. The rare ones go to the rules in `term-values.ts`, which allocate: products and
 * quotients of integers beyond 2^53, and decimals of more than 15 digits.
 */
import { DECIMAL_SCALE_MAX, SPANS, TIME_KINDS } from '../../../../core/record/meaning.js';
import type { Scaled } from '../../term-decimals.js';
import { type Arithmetic, type Atom, calculate, doubleOf } from '../../term-values.js';
import { isInRange } from './number-text.js';
import {
  areAlike,
  DECIMAL,
  DOUBLE,
  DURATION,
  INTEGER,
  IS_MISMATCH,
  isLongDecimal,
  Operand,
  operandError,
  TENS,
  TEXT,
  TIME,
} from './operand.js';
import type { TextArena } from './term-texts.js';
import { checkedNanos } from './time-text.js';
import { calculatedAs, withMeaning } from './typed-operands.js';

const INTEGER_ZERO = new Operand(INTEGER);

export function arithmetic(op: Arithmetic, left: Operand, right: Operand, out: Operand, arena: TextArena): Operand {
  if (left.typing === null && right.typing === null) return plainArithmetic(op, left, right, out, arena);
  if (op !== 'subtract' || !isTypedTime(left) || !isTypedTime(right)) {
    return plainArithmetic(op, calculatedAs(left, right), calculatedAs(right, left), out, arena);
  }
  const first = left.typing!.meaning;
  const second = right.typing!.meaning;
  if (first.kind === 'timeText' || first.kind !== second.kind || first.scale !== second.scale)
    return plainArithmetic(op, left.typing!.meant!, right.typing!.meant!, out, arena);
  return addIntegers(left, -1, right, out) === out ? withMeaning(out, SPANS[first.scale]!) : IS_MISMATCH;
}

function isTypedTime({ typing }: Operand): boolean {
  return typing !== null && typing.meant !== null && TIME_KINDS.includes(typing.meaning.kind);
}

function plainArithmetic(op: Arithmetic, left: Operand, right: Operand, out: Operand, arena: TextArena): Operand {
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
    return withDecimal(op, left, right, out, arena);
  if (sign !== 0 && isNanos(left) && isNanos(right)) {
    // Two times have no sum, and a time can't be taken from a duration.
    if (right.kind === TIME && left.kind === (sign > 0 ? TIME : DURATION)) return IS_MISMATCH;
    out.number = left.number + sign * right.number;
    out.rest = left.rest + sign * right.rest;
    return checkedNanos(left.kind === right.kind ? DURATION : TIME, out);
  }
  return sign > 0 && left.kind === TEXT && right.kind === TEXT
    ? arena.join(left, right, out)
    : operandError(left, right);
}

const DOUBLES = [new Operand(), new Operand()] as const;

/** Arithmetic of a decimal with a decimal, an integer or a double. */
function withDecimal(op: Arithmetic, left: Operand, right: Operand, out: Operand, arena: TextArena): Operand {
  if (op === 'remainder') return IS_MISMATCH;
  if (op === 'divide' || left.kind === DOUBLE || right.kind === DOUBLE) {
    return plainArithmetic(op, nearestDouble(left, DOUBLES[0]), nearestDouble(right, DOUBLES[1]), out, arena);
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
export function nearestDouble(value: Operand, out: Operand): Operand {
  if (isLongDecimal(value)) return out.setConstant(doubleOf(atomOf(value) as Scaled));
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
  return isInRange(out.normalizeInteger()) ? out : IS_MISMATCH;
}

/** Multiplies, divides or takes the remainder. */
function scaleInteger(op: Arithmetic, left: Operand, right: Operand, out: Operand): Operand {
  const a = left.number;
  const b = right.number;
  if (op !== 'multiply' && b === 0) return IS_MISMATCH;
  out.number = op === 'multiply' ? a * b : op === 'divide' ? a / b : a % b;
  out.rest = 0;
  if (!isSafe(left) || !isSafe(right) || !isSafe(out)) return fromAtom(calculate(op, atomOf(left), atomOf(right)), out);
  return op === 'divide' && a % b !== 0 ? asDouble(out) : out.normalizeInteger();
}

/** Implements `-a`, for a value without a logical type. */
export function negated(value: Operand, out: Operand, arena: TextArena): Operand {
  if (value.kind === INTEGER) return addIntegers(INTEGER_ZERO, -1, value, out);
  if (value.kind === DECIMAL) return withDecimal('subtract', INTEGER_ZERO, value, out, arena);
  out.number = -value.number;
  return value.kind === DOUBLE ? asDouble(out) : operandError(value);
}

export function asDouble(out: Operand): Operand {
  out.kind = DOUBLE;
  out.rest = 0;
  return out;
}

export function isSafe({ number }: Operand): boolean {
  return Math.abs(number) <= Number.MAX_SAFE_INTEGER;
}

function isNanos({ kind }: Operand): boolean {
  return kind === TIME || kind === DURATION;
}

export function atomOf(value: Operand): Atom {
  return value.toConstant()!;
}

export function fromAtom(atom: Atom | undefined, out: Operand): Operand {
  return atom === undefined ? IS_MISMATCH : out.setConstant(atom);
}
