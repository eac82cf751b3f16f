/**
 * Evaluates one leaf on one value for the reference evaluator (docs/contract/laser-filter.md §3).
 *
 * It works on decoded values, and shares only the comparison, coercion and text code with the fast program. The rest is
 * deliberately written a second time, so that it can be read side by side with the contract.
 *
 * A *judge* is the function that evaluates one leaf. It keeps no state; the caller tracks a record's mismatches.
 */
import { Typed, UNSET, unwrapped, type Value } from '../../codec/value.js';
import { MATCH, NO_MATCH, UNKNOWN } from '../../../core/record/truth.js';
import type { Truth } from '../../../core/record/truth.js';
import { Decimal, decimalOfDouble, orderDecimals } from '../coerce-decimal.js';
import { Instant, orderInstants } from '../coerce-instant.js';
import { decimalLiteral, instantLiteral } from '../coerce.js';
import {
  ABOVE,
  BELOW,
  CLASS_ARRAY,
  CLASS_BOOLEAN,
  CLASS_COMPOSITE,
  CLASS_NULL,
  CLASS_NUMBER,
  CLASS_STRING,
  EQUAL,
  literalClass,
  opCode,
  PAIR_COMPARED,
  PAIR_ELEMENTS,
  PAIR_EQUAL,
  PAIR_MISMATCH,
  PAIR_NULL_VALUE,
  PAIR_UNDECIDABLE,
  PAIR_UNEQUAL,
  PAIR_WHOLE,
  pairing,
  truthOfOrder,
  UNORDERED,
} from '../compare.js';
import type { Order, ValueClass } from '../compare.js';
import {
  type CoerceLeaf,
  type CompareLeaf,
  forEachLeaf,
  type ValueLeaf,
  type Literal,
  type SomeLeaf,
  type TextLeaf,
  type TimestampFormat,
  type Undecided,
} from '../ir.js';
import { orderAtoms, type Relation, relationHolds } from '../term-values.js';
import { byName, comparedAs, isAtom, isNamed } from '../typed-values.js';
import { createExactChargeLeaf } from '../text/text-work.js';
import type { WorkBudget } from '../work-budget.js';
import type { RegexEngine } from '../text/regex.js';
import { compileTextLeaf, TEXT_TOO_LARGE, TEXT_YES } from '../text/text.js';
import type { TextMatcher } from '../text/text.js';
import { isSameNumber, isDeepEqual, someElement } from './evaluate-element.js';

/** The value that a leaf tests: a decoded value, the bytes of a header that isn't UTF-8, or undefined if missing. */
export type Subject = Value | Uint8Array | undefined;

/** The truth of a leaf, and whether the subject had a type that the leaf can't compare. */
export interface Judgement {
  readonly truth: Truth;
  readonly mismatch: boolean;
}

/** The text is too long for a `regex`, or the search is over budget. The record becomes a `too_large` fault. */
export const SUBJECT_TOO_LARGE = Symbol('subject too large');

/** Evaluates one leaf on a subject. Patterns and literals are prepared once, in advance. */
export type LeafJudge = (subject: Subject, budget?: WorkBudget) => Judgement | typeof SUBJECT_TOO_LARGE;

/** Creates the judge for a leaf. Throws a `Refusal` if its pattern doesn't compile. */
export function leafJudge(leaf: ValueLeaf, regex: RegexEngine): LeafJudge {
  switch (leaf.node) {
    case 'presence':
      return (subject) => decided((subject !== undefined && subject !== UNSET) === leaf.wanted);
    case 'compare': {
      const charge = leaf.byteWork === undefined ? undefined : leafJudge(createExactChargeLeaf(leaf), regex);
      return (subject, budget) =>
        charge?.(subject, budget) === SUBJECT_TOO_LARGE ? SUBJECT_TOO_LARGE : judgeComparison(leaf, subject);
    }
    case 'coerce':
      return coercedJudge(leaf);
    case 'text': {
      const matcher = compileTextLeaf(leaf, regex);
      return (subject, budget) => judgeText(leaf, matcher, unwrapped(subject), budget);
    }
    case 'some':
      return someJudge(leaf, regex);
    case 'constant':
      return () => undecided(leaf.truth);
  }
}

/** Conditions on elements are two-valued: their leaves are never unknown, mismatched or too large. */
function someJudge(leaf: SomeLeaf, regex: RegexEngine): LeafJudge {
  const judges = new Map<ValueLeaf, LeafJudge>();
  if (leaf.where !== null) {
    forEachLeaf(leaf.where, (inner) => {
      if (inner.node !== 'expression') judges.set(inner, leafJudge(inner, regex));
    });
  }
  return (subject) => {
    if (subject === undefined || subject instanceof Uint8Array) return decided(false);
    const holds = (inner: ValueLeaf, value: Subject): boolean => {
      const judgement = judges.get(inner)!(value);
      return judgement !== SUBJECT_TOO_LARGE && judgement.truth === MATCH;
    };
    return decided(someElement(subject, leaf.where, holds));
  };
}

function decided(holds: boolean): Judgement {
  return undecided(holds ? MATCH : NO_MATCH);
}

function undecided(truth: Truth): Judgement {
  return { truth, mismatch: false };
}

function incomparable(rules: Undecided): Judgement {
  return { truth: rules.incomparable, mismatch: rules.flagsMismatch };
}

function judgeComparison(leaf: CompareLeaf, subject: Subject): Judgement {
  if (subject === undefined) return undecided(leaf.undecided.missing);
  if (subject instanceof Typed) return judgeTyped(leaf, unwrapped(subject));
  if (leaf.op === 'in') return judgeIn(leaf, subject);
  return judgeOne(leaf, subject, leaf.literals[0]!);
}

/** Compares a value with a logical type. Only `cel` sees those, so its rules apply (docs/contract/typed-values.md). */
function judgeTyped({ op, literals, undecided: rules }: CompareLeaf, value: Value): Judgement {
  if (value === null) return undecided(rules.nullValue);
  const relation = op === 'in' ? 'eq' : (op as Relation);
  const orders = literals.flatMap((literal) => {
    if (!('value' in literal)) return [];
    if ((relation === 'eq' || relation === 'ne') && isNamed(value, literal.value)) return 0;
    const reading = comparedAs(value, literal.value);
    return (isAtom(reading) ? orderAtoms(reading, literal.value) : undefined) ?? [];
  });
  return orders.length === 0 ? incomparable(rules) : decided(orders.some((order) => relationHolds(relation, order)));
}

/**
 * Matches if any item is equal. Otherwise the result is unknown if some item couldn't be compared, and a mismatch only
 * if no item has the subject's type.
 */
function judgeIn(leaf: CompareLeaf, subject: Value | Uint8Array): Judgement {
  const items = leaf.literals.map((literal) => judgeOne(leaf, subject, literal));
  if (items.some(({ truth }) => truth === MATCH)) return decided(true);
  const unsettled = items.find(({ truth }) => truth !== NO_MATCH);
  if (unsettled === undefined) return decided(false);
  return { truth: unsettled.truth, mismatch: items.every(({ mismatch }) => mismatch) };
}

function judgeOne(leaf: CompareLeaf, subject: Value | Uint8Array, literal: Literal): Judgement {
  switch (pairing(classOf(subject), literalClass(literal), opCode(leaf.op))) {
    case PAIR_EQUAL:
      return decided(leaf.op !== 'ne');
    case PAIR_UNEQUAL:
      return decided(leaf.op === 'ne');
    case PAIR_NULL_VALUE:
      return undecided(leaf.undecided.nullValue);
    case PAIR_UNDECIDABLE:
      return undecided(leaf.undecided.incomparable);
    case PAIR_MISMATCH:
      return incomparable(leaf.undecided);
    case PAIR_ELEMENTS:
      return decided((subject as Value[]).some((element) => isEqual(leaf, element, literal)));
    case PAIR_WHOLE:
      return decided(isDeepEqual(subject, literal, leaf.numbers) !== (leaf.op === 'ne'));
    case PAIR_COMPARED:
      return undecided(compare(leaf, subject, literal));
  }
}

/** An element that has another type, or can't be ordered against the literal, counts as not equal. */
function isEqual(leaf: CompareLeaf, element: Value, literal: Literal): boolean {
  return (
    pairing(classOf(element), literalClass(literal), opCode('eq')) === PAIR_COMPARED &&
    compare({ ...leaf, op: 'eq' }, element, literal) === MATCH
  );
}

/** Compares a subject with a literal of the same class. */
function compare({ op, numbers, undecided: rules }: CompareLeaf, subject: Value | Uint8Array, literal: Literal): Truth {
  if (typeof subject === 'string' && literal.kind === 'string') {
    if (op === 'contains') return subject.includes(literal.value) ? MATCH : NO_MATCH;
    if (op === 'prefix') return subject.startsWith(literal.value) ? MATCH : NO_MATCH;
    return truthOfOrder(opCode(op), orderTexts(subject, literal.value));
  }
  if (typeof subject === 'boolean' && literal.kind === 'boolean') {
    return truthOfOrder(opCode(op), orderNumbers(Number(subject), Number(literal.value)));
  }
  const given = subject as bigint | number;
  const wanted = (literal as { value: bigint | number }).value;
  if (numbers === 'spelled') return isSameNumber(given, wanted, numbers) !== (op === 'ne') ? MATCH : NO_MATCH;
  if (Number.isNaN(given)) return rules.notANumber ?? UNKNOWN;
  if (numbers === 'doubles') return truthOfOrder(opCode(op), orderNumbers(Number(given), Number(wanted)));
  return truthOfOrder(opCode(op), orderNumbers(given, wanted));
}

/** Orders by code point. That is the order of UTF-8 bytes, but not of UTF-16 units. */
function orderTexts(a: string, b: string): Order {
  const left = Array.from(a, (character) => character.codePointAt(0)!);
  const right = Array.from(b, (character) => character.codePointAt(0)!);
  for (let i = 0; i < Math.min(left.length, right.length); i++) {
    if (left[i] !== right[i]) return orderNumbers(left[i]!, right[i]!);
  }
  return orderNumbers(left.length, right.length);
}

/**
 * Orders integers exactly and doubles by IEEE 754. NaN is unordered. So is a double against an integer that no double
 * represents exactly.
 */
function orderNumbers(a: bigint | number, b: bigint | number): Order {
  if (typeof a !== typeof b) {
    const integer = typeof a === 'bigint' ? a : (b as bigint);
    if (BigInt(Number(integer)) !== integer) return UNORDERED;
    return orderNumbers(Number(a), Number(b));
  }
  return a < b ? BELOW : a > b ? ABOVE : a === b ? EQUAL : UNORDERED;
}

function classOf(subject: Value | Uint8Array): ValueClass {
  if (subject === null) return CLASS_NULL;
  if (Array.isArray(subject)) return CLASS_ARRAY;
  switch (typeof subject) {
    case 'boolean':
      return CLASS_BOOLEAN;
    case 'bigint':
    case 'number':
      return CLASS_NUMBER;
    case 'string':
      return CLASS_STRING;
    default:
      return CLASS_COMPOSITE;
  }
}

function coercedJudge(leaf: CoerceLeaf): LeafJudge {
  const { coercion } = leaf;
  if (coercion.kind === 'number') {
    const literals = leaf.literals.map((literal) => decimalLiteral(literal)!);
    return (subject) =>
      judgeCoerced(leaf, subject, decimalOf, (value) => literals.map((one) => orderDecimals(value, one)));
  }
  const literals = leaf.literals.map((literal) => instantLiteral(literal, coercion.format)!);
  const read = (subject: Value | Uint8Array): Instant | undefined => instantOf(subject, coercion.format);
  return (subject) => judgeCoerced(leaf, subject, read, (value) => literals.map((one) => orderInstants(value, one)));
}

/** A value that doesn't parse is a mismatch. Any value that parses gives match or no match, also under `in`. */
function judgeCoerced<T>(
  leaf: CoerceLeaf,
  subject: Subject,
  read: (subject: Value | Uint8Array) => T | undefined,
  orders: (value: T) => Order[],
): Judgement {
  if (subject === undefined) return undecided(leaf.undecided.missing);
  if (subject === null) return undecided(leaf.undecided.nullValue);
  const value = read(subject);
  if (value === undefined) return incomparable(leaf.undecided);
  return decided(orders(value).some((order) => truthOfOrder(opCode(leaf.op), order) === MATCH));
}

function decimalOf(subject: Value | Uint8Array): Decimal | undefined {
  if (typeof subject === 'string') return decimalLiteral({ kind: 'string', value: subject });
  if (typeof subject === 'bigint') return decimalLiteral({ kind: 'integer', value: subject });
  if (typeof subject !== 'number' || !Number.isFinite(subject)) return undefined;
  const decimal = new Decimal();
  decimalOfDouble(subject, decimal);
  return decimal;
}

function instantOf(subject: Value | Uint8Array, format: TimestampFormat): Instant | undefined {
  if (typeof subject === 'string') return instantLiteral({ kind: 'string', value: subject }, format);
  if (typeof subject === 'bigint') return instantLiteral({ kind: 'integer', value: subject }, format);
  return undefined;
}

function judgeText(
  leaf: TextLeaf,
  matcher: TextMatcher,
  subject: Subject,
  budget?: WorkBudget,
): Judgement | typeof SUBJECT_TOO_LARGE {
  if (subject === undefined) return undecided(leaf.undecided.missing);
  if (subject === null) return undecided(leaf.undecided.nullValue);
  const text = byName(subject);
  if (typeof text !== 'string') return incomparable(leaf.undecided);
  const utf8 = new TextEncoder().encode(text);
  const answer = matcher.match(utf8, 0, utf8.length, budget);
  return answer === TEXT_TOO_LARGE ? SUBJECT_TOO_LARGE : decided(answer === TEXT_YES);
}
