/**
 * Encodes a leaf as a condition that the WebAssembly kernel tests on a batch of records ("rows") at once.
 * `workers/kernel/row-conditions.ts` has the layout.
 *
 * A condition has an answer for each kind of slot. `mode eq "safe"`, for example, is unknown if the path is missing,
 * tested if it has plain text, and undecided if it has escaped text or a number. Undecided means that the filter's
 * JavaScript closures decide. That is the default, so a new operator works correctly without a change here.
 *
 * Invariant: a value that is a mismatch is undecided, so only the closures find mismatches.
 */
import { ROW_LITERALS_MAX } from './row-limits.js';
import {
  SLOT_ARRAY,
  SLOT_DOUBLE,
  SLOT_FALSE,
  SLOT_INTEGER,
  SLOT_MISSING,
  SLOT_NULL,
  SLOT_STRING,
  SLOT_TRUE,
  Slots,
} from '../../../core/record/slots.js';
import { MATCH, NO_MATCH } from '../../../core/record/truth.js';
import { ABOVE, BELOW, CLASS_NUMBER, CLASS_STRING, CompareLiteral, EQUAL, opCode, truthOfOrder } from '../compare.js';
import type { CompareLeaf, CompareOp, Leaf, TextKind, TextLeaf, Undecided } from '../ir.js';
import { comparisonOf } from './compare-tests.js';
import type { Texts } from './record.js';

// The answers that aren't truths. SEARCHED looks for the literal among an array's elements.
const UNDECIDED = 3;
const TESTED = 4;
const SEARCHED = 5;

const TEST_NUMBER = 0;
const TEST_EQUALS = 1;
const TEST_PREFIX = 2;
const TEST_SUFFIX = 3;
const TEST_CONTAINS = 4;

const NUMBER_OPS: ReadonlySet<CompareOp> = new Set(['eq', 'ne', 'lt', 'lte', 'gt', 'gte', 'in']);
const TEXT_TESTS: Readonly<Partial<Record<CompareOp | TextKind, number>>> = {
  eq: TEST_EQUALS,
  ne: TEST_EQUALS,
  in: TEST_EQUALS,
  equals: TEST_EQUALS,
  prefix: TEST_PREFIX,
  suffix: TEST_SUFFIX,
  contains: TEST_CONTAINS,
};

interface Condition {
  /** By slot kind. */
  readonly answers: Uint8Array;
  readonly test: number;
  readonly op: CompareOp;
  readonly literals: readonly Uint8Array[];
}

/** Returns the words of a leaf that can't fault and has its value in `slot`, or null if the kernel can't help. */
export function conditionWords(leaf: Leaf, slot: number, texts: Texts): number[] | null {
  const condition = conditionOf(leaf, texts);
  return condition === null ? null : encodeCondition(condition, slot);
}

/**
 * Returns the words of a condition that is no match if the slot has a plain string without any of these texts. A string
 * of over 256 bytes is undecided, so this never hides the fault of a regex whose subject is too long.
 */
export function containsWords(texts: readonly string[], slot: number): number[] {
  const { answers } = byPresence(UNDECIDED, UNDECIDED);
  answers[SLOT_STRING] = TESTED;
  const literals = texts.map((text) => new TextEncoder().encode(text));
  return encodeCondition({ answers, test: TEST_CONTAINS, op: 'eq', literals }, slot);
}

function encodeCondition({ answers, test, op, literals }: Condition, slot: number): number[] {
  const orders = ([BELOW, EQUAL, ABOVE] as const).reduce<number>(
    (bits, order, bit) => (truthOfOrder(opCode(op), order) === MATCH ? bits | (1 << bit) : bits),
    0,
  );
  const literalWords = literals.flatMap((bytes) => [bytes.length, ...wordsOf(bytes)]);
  return [...wordsOf(answers), slot, test, orders, literals.length, ...literalWords];
}

function conditionOf(leaf: Leaf, texts: Texts): Condition | null {
  switch (leaf.node) {
    case 'compare':
      return compareCondition(leaf, texts);
    case 'text':
      return textCondition(leaf);
    case 'coerce':
      return openCondition(leaf.undecided);
    case 'presence':
      return leaf.wanted ? byPresence(NO_MATCH, MATCH) : byPresence(MATCH, NO_MATCH);
    default:
      return null;
  }
}

function byPresence(whenMissing: number, whenThere: number): Condition {
  const answers = new Uint8Array(16).fill(whenThere);
  answers[SLOT_MISSING] = whenMissing;
  return { answers, test: TEST_EQUALS, op: 'eq', literals: [] };
}

function openCondition({ missing, nullValue }: Undecided): Condition {
  const condition = byPresence(missing, UNDECIDED);
  condition.answers[SLOT_NULL] = nullValue;
  return condition;
}

function textCondition({ kind, pattern, caseInsensitive, undecided }: TextLeaf): Condition {
  const condition = openCondition(undecided);
  const test = TEXT_TESTS[kind];
  if (test === undefined || caseInsensitive) return condition;
  condition.answers[SLOT_STRING] = TESTED;
  return { ...condition, test, literals: [new TextEncoder().encode(pattern)] };
}

function compareCondition(leaf: CompareLeaf, texts: Texts): Condition | null {
  const { op, literals, numbers, undecided } = leaf;
  if (literals.some(({ kind }) => kind === 'array' || kind === 'object')) return null;
  const condition = byPresence(undecided.missing, UNDECIDED);
  if (literals.length === 0 || literals.length > ROW_LITERALS_MAX) return condition;
  const { answers } = condition;
  // These kinds have one value each, so the closures' own comparison gives their answers.
  const comparison = comparisonOf(leaf, texts, null);
  const sample = new Slots(1);
  for (const kind of [SLOT_NULL, SLOT_FALSE, SLOT_TRUE]) {
    sample.kinds[0] = kind;
    texts.record.mismatch = false;
    const truth = comparison.at(sample, 0);
    answers[kind] = texts.record.mismatch ? UNDECIDED : truth;
  }
  const items = literals.map((literal) => new CompareLiteral(literal, numbers));
  const test = TEXT_TESTS[op];
  if (test !== undefined && items.every(({ valueClass }) => valueClass === CLASS_STRING)) {
    answers[SLOT_STRING] = TESTED;
    if (op === 'contains') answers[SLOT_ARRAY] = SEARCHED;
    return { answers, test, op, literals: items.map(({ bytes }) => bytes) };
  }
  if (!NUMBER_OPS.has(op) || !items.every(isExactDouble)) return condition;
  for (const kind of [SLOT_INTEGER, SLOT_DOUBLE]) {
    if (!items.some((item) => item.isSpelledUnlike(kind))) answers[kind] = TESTED;
  }
  const doubles = items.map(({ number }) => new Uint8Array(Float64Array.of(number).buffer));
  return { answers, test: TEST_NUMBER, op, literals: doubles };
}

function isExactDouble({ valueClass, number }: CompareLiteral): boolean {
  return valueClass === CLASS_NUMBER && !Number.isNaN(number);
}

function wordsOf(bytes: Uint8Array): Int32Array {
  const words = new Int32Array(Math.ceil(bytes.length / 4));
  new Uint8Array(words.buffer).set(bytes);
  return words;
}
