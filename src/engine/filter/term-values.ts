/**
 * The rules of expressions for values that are not containers: order, arithmetic, and numbers as text
 * (docs/contract/expressions.md). Both evaluators follow them.
 *
 * A function here returns undefined where the term is a *mismatch*. The caller deals with null first.
 */
import { CONVERTED_TEXT_MAX } from '../../core/limits/expression-limits.js';
import { compareByCodePoint } from '../../core/text-order.js';
import { asScaled, isScaled, type Scaled, scaledOf, scaledText, unitsAt } from './term-decimals.js';
import { type Nanos, nanosOf, nanosText } from './term-times.js';

/** A `bigint` is an integer and a `number` is a double. */
export type Constant = null | boolean | bigint | number | string | Uint8Array | Nanos;

export type Relation = 'eq' | 'ne' | 'lt' | 'lte' | 'gt' | 'gte';

/** The same relation with its sides swapped. */
export const MIRRORED: Readonly<Record<Relation, Relation>> = {
  eq: 'eq',
  ne: 'ne',
  lt: 'gt',
  lte: 'gte',
  gt: 'lt',
  gte: 'lte',
};

export type Arithmetic = 'add' | 'subtract' | 'multiply' | 'divide' | 'remainder';

/** A value that is neither null nor a container. */
export type Atom = Literal | Scaled;
type Literal = NonNullable<Constant>;

export const INT_MIN = -(2n ** 63n);
export const INT_MAX = 2n ** 63n - 1n;
export const UINT_MAX = 2n ** 64n - 1n;

export function isNumber(value: unknown): value is bigint | number {
  return typeof value === 'bigint' || typeof value === 'number';
}

export function isNumeric(value: unknown): value is bigint | number | Scaled {
  return isNumber(value) || isScaled(value);
}

export function isNanos(value: unknown): value is Nanos {
  return typeof value === 'object' && value !== null && 'nanos' in value;
}

/** Returns a number below, at or above 0, or NaN if one is NaN. Returns undefined for two different types. */
export function orderAtoms(a: Atom, b: Atom): number | undefined {
  // JavaScript compares a bigint with a double by exact value.
  if (isNumber(a) && isNumber(b)) return a < b ? -1 : a > b ? 1 : a <= b ? 0 : NaN;
  if (isNumeric(a) && isNumeric(b)) return orderDecimals(a, b);
  if (typeof a === 'string' && typeof b === 'string') return compareByCodePoint(a, b);
  if (typeof a === 'boolean' && typeof b === 'boolean') return Number(a) - Number(b);
  if (a instanceof Uint8Array && b instanceof Uint8Array) return Buffer.compare(a, b);
  return isNanos(a) && isNanos(b) && a.kind === b.kind ? orderAtoms(a.nanos, b.nanos) : undefined;
}

function orderDecimals(a: bigint | number | Scaled, b: bigint | number | Scaled): number | undefined {
  if (!Number.isFinite(doubleOf(a) + doubleOf(b))) return orderAtoms(doubleOf(a), doubleOf(b));
  const [left, right] = [asScaled(a), asScaled(b)];
  const scale = Math.max(left.scale, right.scale);
  return orderAtoms(unitsAt(left, scale), unitsAt(right, scale));
}

/** The nearest double. */
export function doubleOf(value: bigint | number | Scaled): number {
  return Number(isScaled(value) ? scaledText(value) : value);
}

/** Applies a relation to the result of `orderAtoms`. */
export function relationHolds(op: Relation, order: number): boolean {
  switch (op) {
    case 'eq':
      return order === 0;
    case 'ne':
      return order !== 0;
    case 'lt':
      return order < 0;
    case 'lte':
      return order <= 0;
    case 'gt':
      return order > 0;
    case 'gte':
      return order >= 0;
  }
}

/** Does arithmetic. The result is a decimal only if an operand is, so two literals always give a literal. */
export function calculate(op: Arithmetic, a: Literal, b: Literal): Literal | undefined;
export function calculate(op: Arithmetic, a: Atom, b: Atom): Atom | undefined;
export function calculate(op: Arithmetic, a: Atom, b: Atom): Atom | undefined {
  if (typeof a === 'bigint' && typeof b === 'bigint') return calculateIntegers(op, a, b);
  if (isNumeric(a) && isNumeric(b)) {
    if (typeof a === 'number' || typeof b === 'number' || op === 'divide')
      return calculateDoubles(op, doubleOf(a), doubleOf(b));
    return op === 'remainder' ? undefined : calculateDecimals(op, asScaled(a), asScaled(b));
  }
  if (isNanos(a) && isNanos(b)) return calculateNanos(op, a, b);
  return op === 'add' && typeof a === 'string' && typeof b === 'string' ? a + b : undefined;
}

function calculateIntegers(op: Arithmetic, a: bigint, b: bigint): bigint | number | undefined {
  switch (op) {
    case 'add':
      return within(a + b);
    case 'subtract':
      return within(a - b);
    case 'multiply':
      return within(a * b);
    case 'divide':
      if (b === 0n) return undefined;
      return a % b === 0n ? within(a / b, INT_MIN, a < 0n ? INT_MAX : UINT_MAX) : Number(a) / Number(b);
    case 'remainder':
      return b === 0n ? undefined : a % b;
  }
}

/** Returns the integer if it is in the range, which includes both ends. */
export function within(integer: bigint | undefined, min: bigint = INT_MIN, max: bigint = UINT_MAX): bigint | undefined {
  return integer === undefined || integer < min || integer > max ? undefined : integer;
}

function calculateDoubles(op: Arithmetic, a: number, b: number): number | undefined {
  switch (op) {
    case 'add':
      return a + b;
    case 'subtract':
      return a - b;
    case 'multiply':
      return a * b;
    case 'divide':
      return a / b;
    case 'remainder':
      return undefined;
  }
}

function calculateDecimals(op: 'add' | 'subtract' | 'multiply', a: Scaled, b: Scaled): Scaled | undefined {
  if (op === 'multiply') return scaledOf(a.units * b.units, a.scale + b.scale);
  const scale = Math.max(a.scale, b.scale);
  return scaledOf(unitsAt(a, scale) + (op === 'add' ? 1n : -1n) * unitsAt(b, scale), scale);
}

function calculateNanos(op: Arithmetic, a: Nanos, b: Nanos): Nanos | undefined {
  const kind = a.kind === b.kind ? 'duration' : 'time';
  if (op === 'add' && (a.kind === 'duration' || b.kind === 'duration')) return nanosOf(kind, a.nanos + b.nanos);
  if (op === 'subtract' && (a.kind === 'time' || b.kind === 'duration')) return nanosOf(kind, a.nanos - b.nanos);
  return undefined;
}

/** Prints a value as `string` does. */
export function atomText(value: Exclude<Atom, Uint8Array>): string {
  if (isScaled(value)) return scaledText(value);
  return isNanos(value) ? nanosText(value) : String(value);
}

/** Reads decimal digits with an optional sign. The result may have more than 64 bits. */
export function parseInteger(text: string): bigint | undefined {
  return text.length <= CONVERTED_TEXT_MAX && /^[+-]?\d+$/.test(text) ? BigInt(text) : undefined;
}

/** Reads a decimal number that a double can hold, or `NaN`, `Inf` or `Infinity` in any case. */
export function parseDouble(text: string): number | undefined {
  if (/^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i.test(text)) {
    const value = Number(text);
    return Number.isFinite(value) ? value : undefined;
  }
  if (/^[+-]?inf(?:inity)?$/i.test(text)) return text.startsWith('-') ? -Infinity : Infinity;
  return /^nan$/i.test(text) ? NaN : undefined;
}
