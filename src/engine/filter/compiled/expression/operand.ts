/**
 * A mutable value in a compiled expression. Each term (node of the expression) reuses its own operand for every record.
 *
 * Numbers, times and durations are pairs of `number` and `rest`, which order exactly without a `bigint`:
 *
 * | kind | `number` | `rest` |
 * |---|---|---|
 * | integer | the nearest double | what the rounding lost: 1 for 2^53 + 1 |
 * | double | the value | 0 |
 * | decimal | its units; beyond 2^53 only roughly, and exactly in `bytes` | its scale |
 * | time, duration | seconds, rounded down | nanoseconds, 0 … 999,999,999 |
 *
 * PERF: functions take operands and not numbers, because V8 may box a double that is passed or returned.
 */
import { DECIMAL_BYTES_MAX, DECIMAL_SCALE_MAX, Meaning } from '../../../../core/record/meaning.js';
import { ABOVE, BELOW, EQUAL, type Order, UNORDERED } from '../../compare.js';
import { isScaled, unitsOf } from '../../term-decimals.js';
import { type Atom, orderAtoms } from '../../term-values.js';

export const NULL = 0;
export const BOOLEAN = 1;
export const INTEGER = 2;
export const DOUBLE = 3;
export const DECIMAL = 4;
export const TIME = 5;
export const DURATION = 6;
export const TEXT = 7;
export const BYTES = 8;
export const LIST = 9;
export const OBJECT = 10;
/** The kinds from here on are errors, not values. If two errors meet, the higher one is the result. */
export const ABSENT = 11;
export const MISMATCH = 12;
export const FAULT_TOO_LARGE = 13;
export const FAULT_TOO_DEEP = 14;

export const NANOS_PER_SECOND = 1_000_000_000;

/** The powers of ten. Those up to EXACT_TENS_MAX are exact. */
export const TENS = Float64Array.from({ length: DECIMAL_SCALE_MAX + 1 }, (_, power) => Number(`1e${power}`));
export const EXACT_TENS_MAX = 22;

const NO_BYTES = new Uint8Array(0);
const encoder = new TextEncoder();

export class Operand {
  kind: number;
  /** 0 or 1 for a boolean. */
  number = 0;
  rest = 0;
  /** The bytes of a text, at `start`…`end`. */
  bytes: Uint8Array = NO_BYTES;
  start = 0;
  end = 0;
  /** A list or object: its cell, the `TermCells` that it is among, and how many entries it has. */
  cell = 0;
  cells: object | null = null;
  entries = 0;
  /** Set for a value with a logical type, such as an enum. The other members hold the raw value, such as its number. */
  typing: Typing | null = null;
  /** The operand that is used instead if the value has a logical type. So an operand is always typed, or never. */
  typedCopy: Operand | null = null;

  constructor(kind: number = NULL) {
    this.kind = kind;
  }

  /** True for an integer or a double, whose `number` is its value. */
  get isNumber(): boolean {
    return this.kind === INTEGER || this.kind === DOUBLE;
  }

  setBytes(kind: number, bytes: Uint8Array, start: number, end: number): this {
    this.kind = kind;
    this.bytes = bytes;
    this.start = start;
    this.end = end;
    return this;
  }

  setSmallInteger(integer: number): this {
    this.kind = INTEGER;
    this.number = integer;
    this.rest = 0;
    return this;
  }

  /** Makes it the integer `number + rest`, for any two whole doubles of which `number` is the larger or both are small. */
  normalizeInteger(): this {
    const { number, rest } = this;
    this.kind = INTEGER;
    this.number = number + rest + 0;
    this.rest = rest - (this.number - number);
    return this;
  }

  /** Makes it a time or duration, and moves the whole seconds of `rest` to `number`. */
  normalizeNanos(kind: number): this {
    const seconds = Math.floor(this.rest / NANOS_PER_SECOND);
    this.kind = kind;
    this.number += seconds;
    this.rest -= seconds * NANOS_PER_SECOND;
    return this;
  }

  /** Allocates. */
  setConstant(value: Atom | null): this {
    if (typeof value === 'string') {
      const bytes = encoder.encode(value);
      return this.setBytes(TEXT, bytes, 0, bytes.length);
    }
    if (value instanceof Uint8Array) return this.setBytes(BYTES, value, 0, value.length);
    if (isScaled(value)) {
      const digits = BigInt.asUintN(8 * DECIMAL_BYTES_MAX, value.units).toString(16);
      this.number = Number(value.units);
      this.rest = value.scale;
      return this.setBytes(
        DECIMAL,
        Buffer.from(digits.padStart(2 * DECIMAL_BYTES_MAX, '0'), 'hex'),
        0,
        DECIMAL_BYTES_MAX,
      );
    }
    if (typeof value === 'object' && value !== null) {
      this.number = Number(value.nanos / BigInt(NANOS_PER_SECOND));
      this.rest = Number(value.nanos % BigInt(NANOS_PER_SECOND));
      return this.normalizeNanos(value.kind === 'time' ? TIME : DURATION);
    }
    this.number = Number(value);
    this.rest = typeof value === 'bigint' ? Number(value - BigInt(this.number)) : 0;
    if (value === null) this.kind = NULL;
    else this.kind = typeof value === 'boolean' ? BOOLEAN : typeof value === 'bigint' ? INTEGER : DOUBLE;
    return this;
  }

  /** The opposite of `setConstant`, for a value that is no container. Allocates. */
  toConstant(): Atom | null {
    const { kind, number, rest, bytes, start, end } = this;
    switch (kind) {
      case BOOLEAN:
        return number === 1;
      case INTEGER:
        return BigInt(number) + BigInt(rest);
      case DOUBLE:
        return number;
      case DECIMAL:
        return {
          units: Number.isSafeInteger(number) ? BigInt(number) : unitsOf(bytes.subarray(start, end)),
          scale: rest,
        };
      case TIME:
      case DURATION: {
        const nanos = BigInt(number) * BigInt(NANOS_PER_SECOND) + BigInt(rest);
        return { kind: kind === TIME ? 'time' : 'duration', nanos };
      }
      case TEXT:
        return Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start).toString();
      case BYTES:
        return bytes.subarray(start, end);
      default:
        return null;
    }
  }
}

/** The raw and the logical value of an operand with a logical type, or "meaning" (`core/record/meaning.ts`). */
export class Typing {
  /** The raw value, such as a timestamp's count of milliseconds. */
  readonly plain: Operand;
  meaning: Meaning;
  /** The logical value, such as the time. Null for a wrapper, a message, or a value beyond the limits of its type. */
  meant: Operand | null = null;
  /** The value inside a Protobuf wrapper, such as the string of a `StringValue`. */
  inner: Operand | null = null;
  /** Reusable operands for `meant` and `inner`. `meantOut` owns its `bytes`; `bytesOut` points to bytes elsewhere. */
  readonly meantOut = new Operand();
  readonly bytesOut = new Operand();
  readonly innerOut = new Operand();

  constructor(plain: Operand, meaning: Meaning) {
    this.plain = plain;
    this.meaning = meaning;
    this.meantOut.bytes = new Uint8Array(DECIMAL_BYTES_MAX);
  }
}

// Results that all terms share. Nobody writes to them, and every boolean is one of the first two.
export const YES = new Operand().setConstant(true);
export const NO = new Operand().setConstant(false);
export const NULL_VALUE = new Operand(NULL);
export const IS_ABSENT = new Operand(ABSENT);
export const IS_MISMATCH = new Operand(MISMATCH);
export const IS_TOO_LARGE = new Operand(FAULT_TOO_LARGE);
export const IS_TOO_DEEP = new Operand(FAULT_TOO_DEEP);
/** A wrapper that isn't set. It has no fields, and stands for null. */
export const IS_UNSET = new Operand(ABSENT);
IS_UNSET.typing = Object.assign(new Typing(IS_ABSENT, new Meaning('wrapper')), { inner: NULL_VALUE });

export function booleanOf(holds: boolean): Operand {
  return holds ? YES : NO;
}

/** The error for operands of the wrong type: absent for a null, else a mismatch. An error in `first` is kept. */
export function operandError(first: Operand, second: Operand = first): Operand {
  if (first.kind >= ABSENT) return first;
  return first.kind === NULL || second.kind === NULL ? IS_ABSENT : IS_MISMATCH;
}

/** True for two numbers or decimals, or two values of the same kind. */
export function areAlike(left: Operand, right: Operand): boolean {
  return left.kind === right.kind || (isNumeric(left) && isNumeric(right));
}

function isNumeric({ kind }: Operand): boolean {
  return kind >= INTEGER && kind <= DECIMAL;
}

/** Orders two values that are alike and no containers. */
export function orderOf(left: Operand, right: Operand): Order {
  if (left.kind >= TEXT) return orderOfBytes(left, right);
  if (left.kind === DECIMAL || right.kind === DECIMAL) return orderWithDecimal(left, right);
  if (left.number === right.number) return left.rest === right.rest ? EQUAL : left.rest < right.rest ? BELOW : ABOVE;
  return left.number < right.number ? BELOW : left.number > right.number ? ABOVE : UNORDERED;
}

/** Doubles decide, unless the two are so close that rounding may matter. Only that case allocates. */
function orderWithDecimal(left: Operand, right: Operand): Order {
  const a = left.kind === DECIMAL ? left.number / TENS[left.rest]! : left.number;
  const b = right.kind === DECIMAL ? right.number / TENS[right.rest]! : right.number;
  if (Math.abs(a - b) < Math.abs(a) * 1e-12 && (isLongDecimal(left) || isLongDecimal(right))) {
    return orderAtoms(left.toConstant()!, right.toConstant()!) as Order;
  }
  return a < b ? BELOW : a > b ? ABOVE : a === b ? EQUAL : UNORDERED;
}

/** True for a decimal that its nearest double can't stand for. Up to 15 digits, no two decimals share a double. */
export function isLongDecimal({ kind, number, rest }: Operand): boolean {
  return kind === DECIMAL && (Math.abs(number) >= 1e15 || rest > EXACT_TENS_MAX);
}

function orderOfBytes({ bytes, start, end }: Operand, right: Operand): Order {
  const longerBy = end - start - (right.end - right.start);
  const shared = end - start - Math.max(longerBy, 0);
  for (let at = 0; at < shared; at++) {
    const difference = bytes[start + at]! - right.bytes[right.start + at]!;
    if (difference !== 0) return difference < 0 ? BELOW : ABOVE;
  }
  return longerBy === 0 ? EQUAL : longerBy < 0 ? BELOW : ABOVE;
}

/** True if `bytes[from, to)` are the bytes of the text. */
export function isText({ bytes: own, start, end }: Operand, bytes: Uint8Array, from: number, to: number): boolean {
  if (to - from !== end - start) return false;
  for (let at = 0; at < end - start; at++) if (own[start + at] !== bytes[from + at]) return false;
  return true;
}
