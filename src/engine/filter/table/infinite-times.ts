/**
 * Makes a table's filter compare PostgreSQL's `infinity` and `-infinity` as PostgreSQL does (docs/contract/views.md).
 *
 * CEL has no such times, and `timestamp()` fails for what Debezium writes in their place. So each compared time is
 * rewritten before either evaluator gets it. For example, `timestamp(until) > limit` becomes
 *
 *   (until in ["infinity", …] ? LATEST : until in ["-infinity", …] ? EARLIEST : timestamp(until)) > limit
 *
 * Where an infinite time still makes an expression fail, `row-judge.ts` leaves the record out.
 *
 * Invariant: a row without an infinite time gets the verdict of the filter as it was written. The added tests
 * count toward the filter's work limit.
 */
import { onceForEach } from '../../../core/once-for-each.js';
import type { Leaf, LoweredFilter } from '../ir.js';
import { type Nanos, SECOND_NANOS } from '../term-times.js';
import { type Constant, isNanos, isNumber } from '../term-values.js';
import { type ExpressionLeaf, mapOperands, type Term, type TermOf } from '../term.js';
import { mapLeaves } from './conditions.js';

/** What Debezium writes for one of the two infinities. */
interface Spellings {
  /** For `timestamptz`, and then two for `timestamp` with `time.precision.mode=isostring`. */
  readonly texts: readonly string[];
  /** For `timestamp` as an integer: the JDBC driver's constant, in any unit, and the 64-bit limit, in nanoseconds. */
  readonly counts: readonly bigint[];
  /** The driver's constant if Debezium takes it for microseconds, and writes milliseconds. */
  readonly millis: bigint;
  /**
   * For `date`. A snapshot cuts the driver's constant to 32 bits, which makes both infinities negative, and gives the
   * next day if Connect runs east of UTC. The other values are Debezium's own, for changes after the snapshot.
   */
  readonly days: readonly bigint[];
}

export const INFINITY: Spellings = {
  texts: ['infinity', '+294247-01-10T04:00:25.2Z', '+292278994-08-16T23:00:00Z'],
  counts: [9223372036825200000n, 2n ** 63n - 1n],
  millis: 9223372036825200n,
  days: [-622191234n, -622191233n, -2147472692n, 2146033979n],
};

export const MINUS_INFINITY: Spellings = {
  texts: ['-infinity', '-290308-12-21T19:59:27.6Z', '-292275055-05-16T23:00:00Z'],
  counts: [-9223372036832400000n, -(2n ** 63n)],
  millis: -9223372036832400n,
  days: [-625821272n, -625821271n, -2147472691n],
};

const DAY_SECONDS = 86_400n;

/** Stands for infinity: beyond every CEL time and duration, and every 32-bit date. A double holds its seconds. */
const FAR_NANOS = 10n ** 15n * SECOND_NANOS;

/**
 * How many sums or differences of two fields may be nested, as in `timestamp(a) - (timestamp(b) + duration(c))`. Each
 * level multiplies the size of the rewritten term. Adding a constant doesn't count.
 */
const SUMS_DEPTH_MAX = 3;

/** The conditions for a term to be +infinity (`above`) or −infinity (`below`), and the type of its finite values. */
interface Infinities {
  readonly type: Nanos['kind'] | 'number';
  readonly above: Term;
  readonly below: Term;
}

/** Rewrites a filter to handle infinite times. Returns the same object if the filter compares no time. */
export const withInfiniteTimes = onceForEach((filter: LoweredFilter): LoweredFilter => {
  let hasChanged = false;
  const root = mapLeaves(filter.root, (leaf) => {
    const made = leaf.node === 'expression' ? rewrittenLeaf(leaf) : leaf;
    hasChanged ||= made !== leaf;
    return made;
  });
  return hasChanged ? { ...filter, root } : filter;
});

const rewrittenLeaf = onceForEach((leaf: ExpressionLeaf): Leaf => {
  let hasChanged = false;

  const givesTime = (term: Term): boolean => {
    if (term.term === 'constant') return isNanos(term.value) && term.value.kind === 'time';
    if (term.term === 'call') return term.callee.name === 'timestamp';
    if (term.term === 'choose') return givesTime(term.ifTrue) || givesTime(term.ifFalse);
    if (term.term === 'arithmetic') return givesTime(term.left) !== givesTime(term.right);
    const input = term.term === 'input' ? leaf.inputs[term.index] : undefined;
    return input?.from === 'record' && input.field === 'time';
  };

  const replace = (term: Term, { above, below }: Infinities, high: Constant, low: Constant): Term => {
    hasChanged = true;
    const ifNotAbove: Term = { term: 'choose', condition: below, ifTrue: constant(low), ifFalse: term };
    return { term: 'choose', condition: above, ifTrue: constant(high), ifFalse: ifNotAbove };
  };

  const rewriteCompared = (term: Term, find: (term: Term) => Infinities | undefined): Term => {
    if (term.term === 'choose')
      return mapOperands(term, (one) => (one === term.condition ? rewrite(one) : rewriteCompared(one, find)));
    const found = find(term);
    if (found === undefined) return rewrite(term);
    if (found.type === 'number') return replace(term, found, Infinity, -Infinity);
    return replace(term, found, { kind: found.type, nanos: FAR_NANOS }, { kind: found.type, nanos: -FAR_NANOS });
  };

  const rewrite = (term: Term): Term => {
    if (term.term === 'relation' || term.term === 'among') {
      const operands = term.term === 'relation' ? [term.left, term.right] : [term.item, ...term.among];
      const isTime = operands.some(givesTime);
      // In `starts < ends`, only a schema can tell that the fields are times.
      const find = (one: Term): Infinities | undefined =>
        !isTime && operands.every(isField) ? fieldInfinities(one, typedTimes) : findInfinities(one, isTime, 0);
      return mapOperands(term, (one) => rewriteCompared(one, find));
    }
    const printed = term.term === 'call' && term.callee.name === 'string' && findInfinities(term.args[0]!, false, 0);
    return printed && printed.type === 'time'
      ? replace(term, printed, 'infinity', '-infinity')
      : mapOperands(term, rewrite);
  };

  const term = rewrite(leaf.term);
  // The filter index merges leaves with the same `text`, so the rewritten leaf needs another.
  return hasChanged ? { ...leaf, term, text: `with infinities ${leaf.text}` } : leaf;
});

/** With `isTime`, the term is used as a time, so a field needs no `timestamp()` around it. */
function findInfinities(term: Term, isTime: boolean, depth: number): Infinities | undefined {
  if (isField(term)) return isTime ? fieldInfinities(term, (one) => anyTimes(one, false)) : undefined;
  if (term.term === 'choose') return chosenInfinities(term, (one) => findInfinities(one, isTime, depth));
  if (term.term === 'arithmetic') return sumInfinities(term, isTime, depth);
  if (term.term !== 'call' || term.args.length === 0) return undefined;
  const [name, first] = [term.callee.name, term.args[0]!];
  if (name === 'timestamp') return countInfinities(first, term.words[0] === 'ms');
  // As with EXTRACT in PostgreSQL, the year and the epoch are infinite, and the other parts of the time have no value.
  if (name !== 'getFullYear' && name !== 'int') return undefined;
  const found = findInfinities(first, name === 'getFullYear', depth);
  return found?.type === 'time' ? { ...found, type: 'number' } : undefined;
}

/** Takes the argument of `timestamp()`: a field, which may be converted to another unit, as in `due * 86400`. */
function countInfinities(argument: Term, mayBeMillis: boolean, outerFactor = 1): Infinities | undefined {
  let [term, factor] = [argument, outerFactor];
  while (!isField(term)) {
    if (term.term === 'choose') return chosenInfinities(term, (one) => countInfinities(one, mayBeMillis, factor));
    if (term.term === 'call' && term.callee.name === 'int') term = term.args[0]!;
    else if (term.term === 'arithmetic' && term.op !== 'remainder') {
      const isSwapped = term.left.term === 'constant' && (term.op === 'multiply' || term.op === 'add');
      const [inner, other] = isSwapped ? [term.right, term.left] : [term.left, term.right];
      if (other.term !== 'constant' || !isNumber(other.value) || other.value <= 0) return undefined;
      if (term.op === 'multiply') factor *= Number(other.value);
      if (term.op === 'divide') factor /= Number(other.value);
      term = inner;
    } else return undefined;
  }
  // The values for an infinite date only count if the field is in days: -622191234 as seconds is a time in 1950.
  const isDays = factor % Number(DAY_SECONDS) === 0;
  return fieldInfinities(term, (one) => (isDays ? one.days : anyTimes(one, mayBeMillis || factor === 1 / 1000)));
}

/** `a ? b : c` is infinite if the chosen branch is. */
function chosenInfinities(
  choice: TermOf<'choose'>,
  find: (term: Term) => Infinities | undefined,
): Infinities | undefined {
  const [ofTrue, ofFalse] = [find(choice.ifTrue), find(choice.ifFalse)];
  const type = (ofTrue ?? ofFalse)?.type;
  if (type === undefined) return undefined;
  const test = (side: 'above' | 'below'): Term => ({
    ...choice,
    ifTrue: ofTrue?.[side] ?? constant(false),
    ifFalse: ofFalse?.[side] ?? constant(false),
  });
  return { type, above: test('above'), below: test('below') };
}

/** A sum or difference is infinite if one side is, unless the other side is NULL. */
function sumInfinities(sum: TermOf<'arithmetic'>, isTime: boolean, depth: number): Infinities | undefined {
  const { op, left, right } = sum;
  const inner = left.term === 'constant' || right.term === 'constant' ? depth : depth + 1;
  if ((op !== 'add' && op !== 'subtract') || inner > SUMS_DEPTH_MAX) return undefined;
  const [ofLeft, ofRight] = [findInfinities(left, isTime, inner), findInfinities(right, false, inner)];
  if (ofLeft === undefined && ofRight === undefined) return undefined;
  const ifOtherHasValue = (condition: Term | undefined, other: Term, ofOther: Infinities | undefined): Term[] => {
    if (condition === undefined || other.term === 'constant') return condition ? [condition] : [];
    const isFinite: Term = { term: 'relation', op: 'lte', left: other, right: other };
    const hasValue: Term = ofOther ? { term: 'or', operands: [ofOther.above, ofOther.below, isFinite] } : isFinite;
    return [{ term: 'and', operands: [condition, hasValue] }];
  };
  const either = (onLeft: Term | undefined, onRight: Term | undefined): Term => ({
    term: 'or',
    operands: [...ifOtherHasValue(onLeft, right, ofRight), ...ifOtherHasValue(onRight, left, ofLeft)],
  });
  const [raises, lowers] = op === 'add' ? [ofRight?.above, ofRight?.below] : [ofRight?.below, ofRight?.above];
  const isNumeric = (ofLeft ?? ofRight)!.type === 'number';
  const type = isNumeric ? 'number' : isTime ? 'time' : 'duration';
  return { type, above: either(ofLeft?.above, raises), below: either(ofLeft?.below, lowers) };
}

function fieldInfinities(field: Term, valuesOf: (spellings: Spellings) => readonly Constant[]): Infinities {
  const test = (spellings: Spellings): Term => ({
    term: 'among',
    item: field,
    among: valuesOf(spellings).map(constant),
  });
  return { type: 'time', above: test(INFINITY), below: test(MINUS_INFINITY) };
}

function anyTimes(spellings: Spellings, mayBeMillis: boolean): Constant[] {
  const { texts, counts, millis } = spellings;
  return [...texts, ...counts, ...(mayBeMillis ? [millis] : []), ...typedTimes(spellings)];
}

/** The infinities as times. Only a field with a date or time type equals one (docs/contract/typed-values.md). */
function typedTimes({ days, millis }: Spellings): Nanos[] {
  const nanos = [...days.map((count) => count * DAY_SECONDS * SECOND_NANOS), millis * 1_000_000n];
  return nanos.map((one) => ({ kind: 'time', nanos: one }));
}

function isField(term: Term): boolean {
  return term.term === 'input' || term.term === 'variable' || (term.term === 'member' && isField(term.of));
}

function constant(value: Constant): Term {
  return { term: 'constant', value };
}
