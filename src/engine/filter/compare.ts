/**
 * The comparison rules of the filter languages (docs/contract/laser-filter.md §3 "Comparison of a payload field").
 *
 * A table says which values can be compared with which literals under each operator. Both evaluators use it, along with
 * the functions here that order values and turn an order into a truth. This file knows nothing of paths, records or
 * policies, and allocates nothing once a filter's literals are prepared.
 *
 * An integer and a double are ordered only if a double can represent the integer exactly. NaN is never ordered.
 * Comparing unordered values gives unknown, but is not a mismatch.
 */
import { SLOT_DOUBLE, SLOT_INTEGER, SLOT_NEGATIVE_WIDE } from '../../core/record/slots.js';
import type { Slots } from '../../core/record/slots.js';
import { MATCH, NO_MATCH, UNKNOWN } from '../../core/record/truth.js';
import type { Truth } from '../../core/record/truth.js';
import type { CompareOp, Literal, NumberRule } from './ir.js';

/** The classes of values that comparisons tell apart. */
export const CLASS_NULL = 0;
export const CLASS_BOOLEAN = 1;
/** Integers and doubles alike. */
export const CLASS_NUMBER = 2;
export const CLASS_STRING = 3;
export const CLASS_ARRAY = 4;
/** Objects, and header values that are neither typed nor text. */
export const CLASS_COMPOSITE = 5;

export type ValueClass = 0 | 1 | 2 | 3 | 4 | 5;

const CLASS_COUNT = 6;

/** Operators as small integers, for tables and the scan loop. */
export const OP_EQ = 0;
export const OP_NE = 1;
export const OP_LT = 2;
export const OP_LTE = 3;
export const OP_GT = 4;
export const OP_GTE = 5;
/** One item of `in`; an item decides like `eq`. */
export const OP_IN = 6;
export const OP_CONTAINS = 7;
export const OP_PREFIX = 8;

export type OpCode = 0 | 1 | 2 | 3 | 4 | 5 | 6 | 7 | 8;

/** In the order of their codes. */
const OPS: readonly CompareOp[] = ['eq', 'ne', 'lt', 'lte', 'gt', 'gte', 'in', 'contains', 'prefix'];

export function opCode(op: CompareOp): OpCode {
  return OPS.indexOf(op) as OpCode;
}

/** Compare the two: numbers and booleans by order, strings by order or, under `contains` and `prefix`, as text. */
export const PAIR_COMPARED = 0;
/** Always equal: a null value and a null literal. */
export const PAIR_EQUAL = 1;
/** Never equal: a non-null value and a null literal. */
export const PAIR_UNEQUAL = 2;
/** A null value and a non-null literal. The leaf's `undecided.nullValue` is the result. */
export const PAIR_NULL_VALUE = 3;
/** The types agree but the operator doesn't apply to them, such as `lt` on booleans. Undecided, but no mismatch. */
export const PAIR_UNDECIDABLE = 4;
/** Different types, or a composite: not decided, and a mismatch. */
export const PAIR_MISMATCH = 5;
/** `contains` on an array. Matches if an element equals the literal, and otherwise does not match. */
export const PAIR_ELEMENTS = 6;
/** Two arrays or two objects, compared by deep equality. */
export const PAIR_WHOLE = 7;

export type Pairing = 0 | 1 | 2 | 3 | 4 | 5 | 6 | 7;

const PAIRINGS = new Uint8Array(CLASS_COUNT * CLASS_COUNT * OPS.length);

for (let value = 0; value < CLASS_COUNT; value++) {
  for (let literal = 0; literal < CLASS_COUNT; literal++) {
    for (let op = 0; op < OPS.length; op++) {
      PAIRINGS[pairingIndex(value, literal, op)] = pairingBySpec(
        value as ValueClass,
        literal as ValueClass,
        op as OpCode,
      );
    }
  }
}

function pairingIndex(value: number, literal: number, op: number): number {
  return (value * CLASS_COUNT + literal) * OPS.length + op;
}

/** Spells out the contract's table row by row. The scan loop uses the precomputed `PAIRINGS` instead. */
function pairingBySpec(value: ValueClass, literal: ValueClass, op: OpCode): Pairing {
  if (value === CLASS_NULL) return literal === CLASS_NULL ? PAIR_EQUAL : PAIR_NULL_VALUE;
  if (literal === CLASS_NULL) return PAIR_UNEQUAL;
  if (value === CLASS_ARRAY && op === OP_CONTAINS) return PAIR_ELEMENTS;
  if (literal === CLASS_ARRAY || literal === CLASS_COMPOSITE) return value === literal ? PAIR_WHOLE : PAIR_MISMATCH;
  if (value === CLASS_ARRAY || value === CLASS_COMPOSITE || value !== literal) return PAIR_MISMATCH;
  if (value === CLASS_STRING) return PAIR_COMPARED;
  if (op === OP_EQ || op === OP_NE || op === OP_IN) return PAIR_COMPARED;
  const ordering = op !== OP_CONTAINS && op !== OP_PREFIX;
  return value === CLASS_NUMBER && ordering ? PAIR_COMPARED : PAIR_UNDECIDABLE;
}

/** Returns how a value of class `value` is compared with a literal of class `literal` under `op`. */
export function pairing(value: ValueClass, literal: ValueClass, op: OpCode): Pairing {
  return PAIRINGS[pairingIndex(value, literal, op)] as Pairing;
}

/** The value is below, equal to or above the literal, or the two have no order. */
export const BELOW = -1;
export const EQUAL = 0;
export const ABOVE = 1;
export const UNORDERED = 2;

/** Known to differ, but neither is below the other. Only used for `eq`, `ne` and `in`. */
export const UNEQUAL = 3;
export type Order = -1 | 0 | 1 | 2 | 3;

/** Applies `eq` … `gte` or `in` to an order. UNORDERED gives unknown under every operator, including `ne`. */
export function truthOfOrder(op: OpCode, order: Order): Truth {
  if (order === UNORDERED) return UNKNOWN;
  let holds: boolean;
  switch (op) {
    case OP_NE:
      holds = order !== EQUAL;
      break;
    case OP_LT:
      holds = order === BELOW;
      break;
    case OP_LTE:
      holds = order !== ABOVE;
      break;
    case OP_GT:
      holds = order === ABOVE;
      break;
    case OP_GTE:
      holds = order !== BELOW;
      break;
    default:
      holds = order === EQUAL;
  }
  return holds ? MATCH : NO_MATCH;
}

/** An integer within ±(2^53−1). */
export const FORM_SAFE = 0;
const FORM_WIDE = 1;
const FORM_DOUBLE = 2;
/** A literal under the `doubles` rule: integers are rounded to doubles before they are compared with it. */
const FORM_ROUNDED = 3;

const encoder = new TextEncoder();
const NO_BYTES = new Uint8Array(0);

/**
 * A literal prepared once, when its filter is compiled.
 *
 * Doubles and integers within ±(2^53−1) are stored in `number`. A wider integer is stored in `high` and `low` (two's
 * complement if `negative`, as in a slot), and its `number` is NaN unless a double represents it exactly. `bytes` is
 * the UTF-8 of a string. The contents of arrays and objects are prepared in `compiled/values.ts`.
 */
export class CompareLiteral {
  readonly valueClass: ValueClass;
  readonly boolean: boolean;
  readonly numberForm: 0 | 1 | 2 | 3;
  /**
   * True under the number rule `spelled`, by which `1` never equals `1.0`. Check this before {@link orderNumberAt}.
   */
  readonly isSpelled: boolean;
  readonly number: number;
  readonly negative: boolean;
  readonly high: number;
  readonly low: number;
  readonly bytes: Uint8Array;

  constructor(literal: Literal, numbers: NumberRule) {
    const integer = literal.kind === 'integer' ? literal.value : 0n;
    const safe = integer >= BigInt(Number.MIN_SAFE_INTEGER) && integer <= BigInt(Number.MAX_SAFE_INTEGER);
    const isRounded = numbers === 'doubles';
    this.valueClass = literalClass(literal);
    this.boolean = literal.kind === 'boolean' && literal.value;
    this.isSpelled = numbers === 'spelled' && this.valueClass === CLASS_NUMBER;
    this.numberForm = isRounded ? FORM_ROUNDED : literal.kind === 'double' ? FORM_DOUBLE : safe ? FORM_SAFE : FORM_WIDE;
    this.number = literal.kind === 'double' ? literal.value : isRounded ? Number(integer) : exactDouble(integer);
    this.negative = integer < 0n;
    this.high = Number(BigInt.asUintN(64, integer) >> 32n);
    this.low = Number(BigInt.asUintN(32, integer));
    this.bytes = literal.kind === 'string' ? encoder.encode(literal.value) : NO_BYTES;
  }

  /** Returns true if the `spelled` rule applies and exactly one of the slot and the literal is a double. */
  isSpelledUnlike(kind: number): boolean {
    return this.isSpelled && (kind === SLOT_DOUBLE) !== (this.numberForm === FORM_DOUBLE);
  }
}

function exactDouble(integer: bigint): number {
  const nearest = Number(integer);
  return BigInt(nearest) === integer ? nearest : NaN;
}

/** The class of a literal. */
export function literalClass(literal: Literal): ValueClass {
  switch (literal.kind) {
    case 'null':
      return CLASS_NULL;
    case 'boolean':
      return CLASS_BOOLEAN;
    case 'string':
      return CLASS_STRING;
    case 'array':
      return CLASS_ARRAY;
    case 'object':
      return CLASS_COMPOSITE;
    default:
      return CLASS_NUMBER;
  }
}

/**
 * Orders the number in `slots[index]` against a number literal. Integers are compared exactly, and doubles by IEEE 754
 * (−0.0 equals 0.0, infinities are ordered, NaN is not). An integer and a double are ordered only if a double
 * represents the integer exactly, or if the `doubles` rule allows rounding it.
 *
 * PERF: reads the slot itself because V8 may box a number that is passed as an argument.
 */
export function orderNumberAt(slots: Slots, index: number, literal: CompareLiteral): Order {
  const kind = slots.kinds[index];
  let value: number;
  if (kind === SLOT_INTEGER) {
    if (literal.numberForm === FORM_WIDE) return literal.negative ? ABOVE : BELOW;
    // A safe integer is exact as a double, so one comparison covers integer and double literals.
    value = slots.numbers[index]!;
  } else if (kind === SLOT_DOUBLE) {
    value = slots.numbers[index]!;
  } else {
    const isNegative = kind === SLOT_NEGATIVE_WIDE;
    const high = slots.high[index]!;
    const low = slots.low[index]!;
    if (literal.numberForm === FORM_SAFE) return isNegative ? BELOW : ABOVE;
    if (literal.numberForm === FORM_WIDE) {
      if (isNegative !== literal.negative) return isNegative ? BELOW : ABOVE;
      // Two's complement numbers of the same sign order like unsigned words.
      if (high !== literal.high) return high < literal.high ? BELOW : ABOVE;
      return low < literal.low ? BELOW : low > literal.low ? ABOVE : EQUAL;
    }
    const upper = (isNegative ? high - 0x1_0000_0000 : high) * 0x1_0000_0000;
    value = upper + low;
    // The sum may round, but the subtraction is exact. It gives the low word back only if nothing was lost.
    if (value - upper !== low && literal.numberForm !== FORM_ROUNDED) return UNORDERED;
  }
  const other = literal.number;
  return value < other ? BELOW : value > other ? ABOVE : value === other ? EQUAL : UNORDERED;
}

/** Orders booleans as 0 and 1. Callers only test the result for equality. */
export function orderBoolean(value: boolean, literal: CompareLiteral): Order {
  return value === literal.boolean ? EQUAL : value ? ABOVE : BELOW;
}

/** Orders UTF-8 `bytes[start, end)` and a string literal by bytes, which is the order of code points. */
export function orderText(bytes: Uint8Array, start: number, end: number, literal: CompareLiteral): Order {
  const other = literal.bytes;
  const shared = Math.min(end - start, other.length);
  for (let i = 0; i < shared; i++) {
    const difference = bytes[start + i]! - other[i]!;
    if (difference !== 0) return difference < 0 ? BELOW : ABOVE;
  }
  const length = end - start;
  return length < other.length ? BELOW : length > other.length ? ABOVE : EQUAL;
}
