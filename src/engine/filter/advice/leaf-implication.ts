/**
 * Decides whether the result of one condition (a leaf of a filter) implies that of another: `a > 100` implies `a > 50`.
 *
 * Two comparisons of one value cut all values into a few classes, such as null, each literal, and the numbers between
 * two literals. The reference evaluator tests one sample value (a *witness*) of each class, so no language's rules are
 * duplicated here.
 */
import { Typed, UNSET } from '../../codec/value.js';
import { FLOAT_MEANING, Meaning } from '../../../core/record/meaning.js';
import { MATCH, NO_MATCH, type Truth, UNKNOWN } from '../../../core/record/truth.js';
import type { WorkBudget } from '../../../core/work-budget.js';
import type { CompareLeaf, CompareOp, Leaf, Literal, PresenceLeaf, Scalar, TextLeaf, Undecided } from '../ir.js';
import { leafJudge, type Subject, SUBJECT_TOO_LARGE } from '../reference/evaluate-leaf.js';
import type { ExpressionLeaf, Term } from '../term.js';
import type { RegexEngine } from '../text/regex.js';

/** The statement that `leaf` evaluates to `truth`. */
export interface Claim {
  readonly leaf: Leaf;
  /** Equal for leaves that test the same value. */
  readonly subject: string;
  /** Equal for leaves that put the same test to their values. */
  readonly test: string;
  readonly truth: Truth;
}

export interface ProofSetting {
  readonly regex: RegexEngine;
  /** True if a record may be Protobuf, where an enum equals its number and each of its names. */
  readonly meetsEnums: boolean;
  readonly budget: WorkBudget;
}

const WITNESSED_OPS: readonly CompareOp[] = ['eq', 'ne', 'in', 'lt', 'lte', 'gt', 'gte'];

/** An integer that no double represents exactly. */
const WIDE_INTEGER = 2n ** 63n - 1n;

const COMMON_WITNESSES: readonly Subject[] = [
  undefined,
  UNSET,
  null,
  true,
  false,
  '',
  [],
  new Map(),
  NaN,
  Infinity,
  -Infinity,
  WIDE_INTEGER,
  -WIDE_INTEGER,
];

/** Comparing this many characters costs one unit of the work budget, about as much as testing a number. */
const CHARACTERS_PER_UNIT = 4;

/** The work units that `keyOf` costs for a literal or a leaf. */
const KEY_UNITS = 8;

export function claimOf(leaf: Leaf, truth: Truth): Claim {
  if (leaf.node !== 'expression')
    return { leaf, truth, subject: keyOf(leaf.source), test: keyOf({ ...leaf, source: undefined }) };
  const compared = comparisonIn(leaf);
  if (compared === undefined) return { leaf, truth, subject: leaf.text, test: '' };
  return { ...claimOf(compared.leaf, truth), subject: keyOf([leaf.inputs, compared.term]) };
}

/** Returns a claim for each item of an `in` that matches. One of them holds. */
export function casesOf({ leaf, truth, subject }: Claim, { budget }: ProofSetting): Claim[] {
  if (leaf.node !== 'compare' || truth !== MATCH || leaf.literals.length < 2) return [];
  if (!budget.spend(leaf.literals.length * KEY_UNITS)) return [];
  return leaf.literals.map((literal) => ({ ...claimOf({ ...leaf, literals: [literal] }, truth), subject }));
}

/** True only if `goal` holds for every value for which `fact` does. */
export function claimImplies(fact: Claim, goal: Claim, setting: ProofSetting): boolean {
  if (fact.subject !== goal.subject) return false;
  if (fact.test === goal.test) return fact.truth === goal.truth;
  if (fact.truth === goal.truth) {
    const [inner, outer] = fact.truth === MATCH ? [fact.leaf, goal.leaf] : [goal.leaf, fact.leaf];
    if (inner.node === 'text' && outer.node === 'text') return isLongerText(inner, outer);
    if (inner.node === 'compare' && outer.node === 'compare' && isShorterList(inner, outer, setting)) return true;
  }
  return holdsForWitnesses(fact, goal, setting);
}

function isLongerText(inner: TextLeaf, outer: TextLeaf): boolean {
  if (inner.kind !== outer.kind || inner.caseInsensitive || outer.caseInsensitive) return false;
  if (keyOf(inner.undecided) !== keyOf(outer.undecided)) return false;
  if (inner.kind === 'prefix') return inner.pattern.startsWith(outer.pattern);
  if (inner.kind === 'suffix') return inner.pattern.endsWith(outer.pattern);
  return inner.kind === 'contains' && inner.pattern.includes(outer.pattern);
}

/** True if `outer` lists every literal of `inner`. A shortcut: witnesses take quadratic time on long lists. */
function isShorterList(inner: CompareLeaf, outer: CompareLeaf, { budget }: ProofSetting): boolean {
  if (!['eq', 'in'].includes(inner.op) || outer.op !== 'in') return false;
  if (!budget.spend((inner.literals.length + outer.literals.length) * KEY_UNITS)) return false;
  if (inner.numbers !== outer.numbers || keyOf(inner.undecided) !== keyOf(outer.undecided)) return false;
  const listed = new Set(outer.literals.map(keyOf));
  return inner.literals.every((literal) => listed.has(keyOf(literal)));
}

function holdsForWitnesses(fact: Claim, goal: Claim, { regex, meetsEnums, budget }: ProofSetting): boolean {
  const leaves = [fact.leaf, goal.leaf];
  if (!leaves.every(hasWitnesses)) return false;
  // An unset Protobuf field has a value, so no comparison shows that a field is set.
  if (meetsEnums && goal.leaf.node === 'presence' && goal.leaf.source.from === 'payload') return false;
  const values = leaves.flatMap((leaf) => (leaf.node === 'compare' ? leaf.literals.map(valueOf) : []));
  const texts = values.filter((value) => typeof value === 'string');
  const numbers = values.filter((value) => typeof value === 'number' || typeof value === 'bigint').map(Number);
  const cost = values.length + texts.join('').length / CHARACTERS_PER_UNIT;
  const ofNumbers = budget.spend(KEY_UNITS + cost) ? numberWitnesses(numbers) : undefined;
  if (ofNumbers === undefined) return false;
  const ofTexts = texts.flatMap((text) => [text, `${text}\0`]);
  const isFact = testOf(leaves[0]!, fact.truth, regex);
  const isGoal = testOf(leaves[1]!, goal.truth, regex);
  const holdsFor = (witnesses: readonly Subject[]): boolean =>
    witnesses.every((witness) => budget.spend(cost) && (!isFact(witness) || isGoal(witness)));
  if (!holdsFor([...ofTexts, ...ofNumbers, ...COMMON_WITNESSES])) return false;
  if (!meetsEnums || texts.length === 0) return true;
  if (!budget.spend(ofTexts.length * texts.length)) return false;
  const meanings = ['', ...ofTexts].map((first) => new Meaning('enum', { names: [first, ...texts] }));
  const integers = [WIDE_INTEGER, ...ofNumbers.filter((value) => typeof value === 'bigint')];
  return integers.every((integer) => holdsFor(meanings.map((meaning) => new Typed(integer, meaning))));
}

function hasWitnesses(leaf: Leaf): leaf is CompareLeaf | PresenceLeaf {
  if (leaf.node !== 'compare') return leaf.node === 'presence';
  return WITNESSED_OPS.includes(leaf.op) && leaf.literals.every(({ kind }) => kind !== 'array' && kind !== 'object');
}

function valueOf(literal: Literal): unknown {
  return 'value' in literal ? literal.value : null;
}

/** Returns undefined if integers are rounded near these numbers, or only a decimal can lie between two of them. */
function numberWitnesses(numbers: readonly number[]): Subject[] | undefined {
  if (numbers.some((number) => Math.abs(number) >= Number.MAX_SAFE_INTEGER)) return undefined;
  const sorted = [...new Set(numbers)].toSorted((a, b) => a - b);
  const between = sorted.slice(1).map((number, at) => (sorted[at]! + number) / 2);
  if (between.some((number, at) => number === sorted[at] || number === sorted[at + 1])) return undefined;
  const around = sorted.flatMap((number) => {
    const integer = BigInt(Math.floor(number));
    return [number, new Typed(Math.fround(number), FLOAT_MEANING), integer - 1n, integer, integer + 1n];
  });
  return [...around, ...between];
}

function testOf(leaf: CompareLeaf | PresenceLeaf, truth: Truth, regex: RegexEngine): (witness: Subject) => boolean {
  const judge = leafJudge(leaf, regex);
  return (witness) => {
    const judgement = judge(witness);
    return judgement !== SUBJECT_TOO_LARGE && judgement.truth === truth;
  };
}

/** Takes an expression such as `size(items) > 3` as a comparison of the value of `size(items)`. */
function comparisonIn({ term }: ExpressionLeaf): { term: Term; leaf: CompareLeaf } | undefined {
  if (term.term !== 'relation' && term.term !== 'among') return undefined;
  const [op, subject, others] =
    term.term === 'among' ? (['in', term.item, term.among] as const) : ([term.op, term.left, [term.right]] as const);
  const literals = others.map(scalarIn);
  if (literals.length === 0 || !literals.every((literal) => literal !== undefined)) return undefined;
  const source = { from: 'payload', path: [] } as const;
  return { term: subject, leaf: { node: 'compare', source, op, literals, numbers: 'doubles', undecided: rulesOf(op) } };
}

function scalarIn(term: Term): Scalar | undefined {
  const value = term.term === 'constant' ? term.value : undefined;
  if (typeof value === 'string') return { kind: 'string', value };
  if (typeof value === 'bigint') return { kind: 'integer', value };
  return typeof value === 'number' && Number.isFinite(value) ? { kind: 'double', value } : undefined;
}

/** The rules of `relation` in `../term.ts` for values that don't compare. An error is treated as a missing value. */
function rulesOf(op: CompareOp): Undecided {
  const unequal = op === 'ne' ? MATCH : NO_MATCH;
  const other = ['eq', 'ne', 'in'].includes(op) ? unequal : UNKNOWN;
  return { missing: UNKNOWN, nullValue: other, incomparable: other, notANumber: unequal, flagsMismatch: false };
}

/** Gives each function a number for `keyOf`, because two functions can have the same name. */
const calleeNumbers = new Map<unknown, number>();

/** Returns equal texts for parts of trees that mean the same. */
function keyOf(part: unknown): string {
  return JSON.stringify(part, (name, value: unknown) => {
    if (name === 'written' || name === 'workMax' || name === 'overloads') return undefined;
    if (name === 'callee') return calleeNumbers.get(value) ?? calleeNumbers.set(value, calleeNumbers.size).get(value);
    if (typeof value === 'bigint') return { integer: String(value) };
    if (typeof value === 'number' && (!Number.isFinite(value) || Object.is(value, -0)))
      return { double: String(value) };
    return value instanceof Map ? [...value] : value;
  });
}
