/**
 * Finds the covers and checks (`covers.ts`) of a CEL expression.
 *
 * An expression is split at `&&`, `||`, `!` and its loops into comparisons of a term with constants. The index has the
 * expression engine compute that term once for all filters. For `items.exists(i, i.sku.lowerAscii() == "a")`, it looks
 * up `i.sku.lowerAscii()` of each item. So every term can be a subject, with the values and errors that evaluation gets.
 *
 * Invariant: if the probes of all comparisons stay within their work limit, then the expression stays within its own.
 */
import { PROBE_WORK_MAX, QUICK_WORK_MAX, TERM_WORK } from '../../../core/limits/expression-limits.js';
import { parseIpNetwork } from '../functions/ip-network.js';
import { readsPayload } from '../ir.js';
import { MIRRORED } from '../term-values.js';
import { callCharge, callWork, sizeWork } from '../term-work.js';
import { type ExpressionLeaf, forEachTerm, type Term, type TermOf } from '../term.js';
import {
  type Check,
  type Condition,
  createRange,
  distinctValues,
  internName,
  joinByAnd,
  joinByOr,
  type Keys,
  NONE,
  type Probe,
  toInexact,
} from './covers.js';
import { expressionMayFault } from './expression/term-faults.js';

interface Comparison extends Pick<Keys, 'kind' | 'values'> {
  readonly subject: Term;
  readonly isContainer?: true;
}

/** A comparison costs at most this many times the work of computing its subject. `contains` is the most expensive. */
const COMPARISON_WORK_FACTOR = 5;

/**
 * Each probe repeats the leaf's inputs and the loops around it, in its name and in its code. So the probes of a large
 * expression could take a hundred times its memory. Once their names have this length, the rest isn't looked up.
 */
const PROBE_NAMES_LENGTH_MAX = 2 ** 15;

/** A probe that the leaf has already takes no more memory, but naming it again takes time. */
const REPEATED_NAME_SHARE = 1 / 16;

/**
 * `scope` names the rules by which the filter reads what the leaf reads. `isRequired` is true if the leaf is part of
 * the filter's requirement (`../requirement.ts`).
 */
export function describeExpression(leaf: ExpressionLeaf, scope: string, isRequired: boolean): Condition {
  // A check without a probe always fails.
  const unindexed: Condition = { covers: NONE, checks: [{ name: 'unindexed', leaf, findsFaults: true }] };
  if (leaf.inputs.some(({ from }) => from === 'search')) return unindexed;
  const isOnPayload = readsPayload(leaf);
  const findsFaults = expressionMayFault(leaf);
  const workMax = findProbeWorkMax(leaf, isOnPayload ? PROBE_WORK_MAX : QUICK_WORK_MAX);
  const inputs = nameOf(leaf.inputs);
  const names = new Set<string>();
  let namesLength = 0;
  const describe = (term: Term, loops: readonly TermOf<'quantify'>[]): Condition => {
    if (term.term === 'and' || term.term === 'or') {
      const operands = term.operands.map((operand) => describe(operand, loops));
      return term.term === 'and' ? joinByAnd(operands, loops.length) : joinByOr(operands);
    }
    if (term.term === 'not') return { ...describe(term.of, loops), covers: NONE };
    if (term.term === 'quantify') {
      const where = describe(term.where, [...loops, term]);
      if (term.quantifier === 'exists') return where;
      return { ...where, covers: term.quantifier === 'all' ? NONE : where.covers.map(toInexact) };
    }
    if (namesLength > PROBE_NAMES_LENGTH_MAX) return unindexed;
    const checkOf = (subject: Term, kind?: Keys['kind'], isContainer = false): Check & { probe: Probe } => {
      const whole = loops.reduceRight<Term>((where, loop) => ({ ...loop, quantifier: 'exists', where }), subject);
      const text = internName([scope, inputs, nameOf(whole), loops.length, isContainer, workMax].join(' '));
      namesLength += text.length * (names.has(text) ? REPEATED_NAME_SHARE : 1);
      names.add(text);
      const probe: Probe = { via: 'term', leaf: { ...leaf, term: whole, workMax, text }, term: subject, isContainer };
      return { name: internName(`${kind} ${text}`), leaf: probe.leaf, probe, kind, findsFaults };
    };
    const comparison = findComparison(term);
    if (comparison === undefined) {
      if (term.term !== 'relation' || (term.left.term !== 'constant' && term.right.term !== 'constant'))
        return { covers: NONE, checks: [checkOf(term)] };
      // Only the other side can fault. Like an equality, `!=` takes values of any type, while an order may not.
      const ofSubject = checkOf(term.left.term === 'constant' ? term.right : term.left, 'string');
      const isOrder = term.op !== 'eq' && term.op !== 'ne';
      return { covers: NONE, checks: isOrder ? [ofSubject, { ...checkOf(term), findsFaults: false }] : [ofSubject] };
    }
    const { subject, kind, values, isContainer = false } = comparison;
    const check = checkOf(subject, kind, isContainer);
    const keys: Keys = {
      name: check.name,
      subject: check.probe,
      kind,
      values,
      readsPayload: isOnPayload,
      loops: loops.length + Number(isContainer),
      countsMismatch: isRequired ? 'never' : 'always',
    };
    return { covers: [{ keys: [keys], before: NONE, isExact: true }], checks: [check] };
  };
  return describe(leaf.term, []);
}

/**
 * Returns the work limit of the leaf's probes, at most `ceiling`. Each round of a loop costs a probe at least one term,
 * and adds at most `weight` to the leaf. The leaf may then use a quarter of its limit, so that all leaves of a filter
 * use at most half of `RECORD_WORK_MAX`.
 */
function findProbeWorkMax({ term, workMax }: ExpressionLeaf, ceiling: number): number {
  let weight = 0;
  let probes = 1;
  let hasLoop = false;
  forEachTerm(term, (one) => {
    weight += TERM_WORK + callWork(one) + callCharge(one) + (one.term === 'constant' ? sizeWork(one.value) : 0);
    if (one.term === 'and' || one.term === 'or') probes += one.operands.length - 1;
    hasLoop ||= one.term === 'quantify';
  });
  const factor = probes * (COMPARISON_WORK_FACTOR + (hasLoop ? weight / TERM_WORK : 0));
  // Only filters with the same limit share a probe, so there are few different limits.
  let limit = ceiling;
  while (limit > 0 && limit * factor + weight > workMax / 4) limit >>= 3;
  return limit;
}

function findComparison(term: Term): Comparison | undefined {
  switch (term.term) {
    case 'relation':
      if (term.op === 'ne') return undefined;
      return term.left.term === 'constant'
        ? compareWith(term.right, MIRRORED[term.op], [term.left])
        : compareWith(term.left, term.op, [term.right]);
    case 'among':
      return compareWith(term.item, 'eq', term.among);
    case 'in': {
      const comparison = compareWith(term.of, 'eq', [term.item]);
      return comparison && { ...comparison, isContainer: true };
    }
    case 'call': {
      const [first, second] = term.args;
      const isNetwork = term.callee.name === 'containsIP';
      const kind = isNetwork ? 'network' : term.callee.textTest;
      const [subject, literal] = isNetwork ? [second, first] : [first, second];
      const value = literal?.term === 'constant' ? literal.value : undefined;
      if (kind === undefined || typeof value !== 'string' || value === '') return undefined;
      // Each range must have one spelling, because a table finds only one of two equal keys.
      const text = isNetwork ? parseIpNetwork('range', value)?.mask().format('range') : value;
      return text === undefined ? undefined : { subject: subject!, kind, values: [{ kind: 'string', value: text }] };
    }
    default:
      return undefined;
  }
}

function compareWith(subject: Term, op: string, others: readonly Term[]): Comparison | undefined {
  const literals = others.map((other) => (other.term === 'constant' ? other.value : null));
  if (literals.length === 0) return undefined;
  const of = (kind: Keys['kind'], values: Keys['values']) => ({ subject, kind, values: distinctValues(values) });
  if (op === 'eq' && literals.every((value) => typeof value === 'string')) {
    const texts = literals.map((value) => ({ kind: 'string' as const, value }));
    return of('string', texts);
  }
  if (op === 'eq' && literals.every((value) => typeof value === 'bigint')) {
    const integers = literals.map((value) => ({ kind: 'integer' as const, value }));
    return of('integer', integers);
  }
  const numbers = literals.filter((value) => typeof value === 'bigint' || typeof value === 'number');
  if (numbers.length < literals.length || numbers.some(Number.isNaN)) return undefined;
  const ranges = numbers.map((value) => createRange(op, value));
  return of('range', ranges);
}

/** Returns a text that is the same for terms, inputs or sources only if they mean the same. */
export function nameOf(part: object): string {
  return JSON.stringify(part, (name, value: unknown) => {
    if (name === 'written' || name === 'overloads') return undefined;
    if (name === 'callee') return numberOfCallee(value as object);
    if (typeof value === 'bigint') return { integer: String(value) };
    return typeof value === 'number' && (!Number.isFinite(value) || Object.is(value, -0))
      ? { double: value === 0 ? '-0' : String(value) }
      : value;
  });
}

/** Some functions that only the lowering calls have the name of another. */
const calleeNumbers = new WeakMap<object, number>();
let calleeCount = 0;

function numberOfCallee(callee: object): number {
  if (!calleeNumbers.has(callee)) calleeNumbers.set(callee, ++calleeCount);
  return calleeNumbers.get(callee)!;
}
