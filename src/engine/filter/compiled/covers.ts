/**
 * What the index (`filter-index.ts`) knows about a condition, and how that combines under `&&` and `||`.
 *
 * For example, `path.startsWith("/a/") || level > 5` has a cover of two keys, a prefix and a range, and
 * `a == 1 && b == 2` has two covers of one key each.
 *
 * A record that has none of a cover's keys can't match, but the filter might still fault on it, or count a mismatch.
 * Checks rule that out. A check doesn't depend on a filter's literals, so one test serves many filters.
 *
 * For `"x" in tags`, having the key is enough for a match. A match of such an exact cover needs no evaluation.
 *
 * Invariant: if each key's value has the key's type but not the key, then the condition is false, unless a check in
 * `before` fails. If a value is missing or of another type, the condition is false or unknown, unless any check fails.
 */
import { RecentlyUsed } from '../../../core/recently-used.js';
import type { Leaf, Scalar, ValueSource } from '../ir.js';
import type { ExpressionLeaf, Term } from '../term.js';

/** A value that the expression engine computes. Inside a loop, there is one value for each element. */
export interface Probe {
  readonly via: 'term';
  /** `term`, inside an `exists` for each loop around it. Two probes with the same `text` give the same values. */
  readonly leaf: ExpressionLeaf;
  readonly term: Term;
  /** True if the values are the elements of `term`, or its keys, as on the right of `in`. */
  readonly isContainer: boolean;
}

/** Where the values come from that are looked up. */
export type Subject =
  | { readonly via: 'slot'; readonly source: ValueSource; readonly ignoresCase?: true }
  /** Each source but the last is a list, and the next source is inside its elements. */
  | { readonly via: 'tape'; readonly sources: readonly ValueSource[] }
  | Probe;

/** The kind of a literal stands for equality with such a literal. */
export type KeyKind = Scalar['kind'] | 'prefix' | 'suffix' | 'contains' | 'network' | 'range';

/** The numbers from `low` to `high`, with both bounds. */
export interface NumberRange {
  readonly kind: 'range';
  readonly low: number;
  readonly high: number;
}

export type KeyValue = Scalar | NumberRange;

/** Keys of one kind for one subject. */
export interface Keys {
  /** Keys with the same name can share a lookup. */
  readonly name: string;
  readonly subject: Subject;
  readonly kind: KeyKind;
  /** At least one. They are distinct. */
  readonly values: readonly KeyValue[];
  readonly readsPayload: boolean;
  /** How many lists are around the value. */
  readonly loops: number;
  /** If the subject is missing or of another type: whether `left_out` may count a mismatch (`../requirement.ts`). */
  readonly countsMismatch: 'never' | 'if mistyped' | 'always';
}

/** A test that fails on every record on which some condition might fault, or flag a mismatch. */
export interface Check {
  /** Checks with the same name fail on the same records, given the same `payloadKey`. */
  readonly name: string;
  readonly leaf: Leaf;
  /** For an expression: what `leaf` computes, and the kind of key that it is tested with, if any. */
  readonly probe?: Probe;
  readonly kind?: KeyKind | undefined;
  /** False if it finds only mismatches. */
  readonly findsFaults: boolean;
}

export interface Cover {
  readonly keys: readonly Keys[];
  /** The checks for the faults that evaluation can hit although the record has none of the keys. */
  readonly before: readonly Check[];
  /**
   * True if the condition is true whenever a value has one of the keys, unless it faults. That holds only for a value
   * without a logical type, and for a number that isn't a bound of its range.
   */
  readonly isExact: boolean;
}

export interface Condition {
  readonly covers: readonly Cover[];
  readonly checks: readonly Check[];
}

export const NONE: readonly never[] = [];

/** A cover with more checks before it is dropped. Few filters would share them all. */
const CHECKS_BEFORE_MAX = 16;

/** The most covers of one `||`. Each combines one cover of every operand. */
const ALTERNATIVES_MAX = 3;

/** Filters that are alike have the same names. One copy of each saves memory, and hashing it again. */
const names = new RecentlyUsed<string>(1024, 2 ** 18);

export function internName(name: string): string {
  const known = names.get(name);
  if (known === undefined) names.set(name, name, name.length);
  return known ?? name;
}

/** Returns a text that is the same for identical values of one kind. */
export function valueName(value: KeyValue): string {
  if (value.kind === 'range') return `${value.low} ${value.high}`;
  // Texts are compared as UTF-8.
  return 'value' in value ? String(value.value).toWellFormed() : '';
}

export function distinctValues<Value extends KeyValue>(values: readonly Value[]): readonly Value[] {
  return values.length === 1 ? values : [...new Map(values.map((value) => [valueName(value), value])).values()];
}

/** Returns the numbers that may have this relation to a literal. Rounding to doubles keeps every match inside. */
export function createRange(op: string, literal: bigint | number): NumberRange {
  const bound = Number(literal);
  return { kind: 'range', low: op.startsWith('lt') ? -Infinity : bound, high: op.startsWith('gt') ? Infinity : bound };
}

/** Joins conditions by `&&`. They are in evaluation order, and inside `loops` lists. */
export function joinByAnd(children: readonly Condition[], loops: number): Condition {
  const covers: Cover[] = [];
  let before: readonly Check[] = NONE;
  for (const child of children) {
    for (const own of child.covers) {
      const cover = { ...own, before: distinctChecks([...before, ...own.before]) };
      const name = singleRangeOf(cover, loops)?.name;
      const earlier = name === undefined ? -1 : covers.findIndex((one) => singleRangeOf(one, loops)?.name === name);
      if (earlier < 0) covers.push(cover);
      else covers[earlier] = intersect(covers[earlier]!, cover);
    }
    before = distinctChecks([...before, ...child.checks.filter(({ findsFaults }) => findsFaults)]);
    if (before.length > CHECKS_BEFORE_MAX) break;
  }
  // A cover stays exact only if all conditions have been merged into it, as the two bounds of a range are.
  const isMerged =
    covers.length === 1 && children.every((child) => child.covers.length === 1) && before.length <= CHECKS_BEFORE_MAX;
  return { covers: isMerged ? covers : covers.map(toInexact), checks: joinChecks(children) };
}

export function toInexact(cover: Cover): Cover {
  return cover.isExact ? { ...cover, isExact: false } : cover;
}

/** Returns the cover's keys if they are one range for one value. Two elements of a list may each be in another range. */
function singleRangeOf({ keys: [keys, other] }: Cover, loops: number): Keys | undefined {
  return other === undefined && keys!.kind === 'range' && keys!.values.length === 1 && keys!.loops === loops
    ? keys
    : undefined;
}

function intersect(first: Cover, second: Cover): Cover {
  const [one, other] = [first, second].map(({ keys }) => keys[0]!.values[0]) as [NumberRange, NumberRange];
  const bounds = [Math.max(one.low, other.low), Math.min(one.high, other.high)];
  // The bounds may cross and still have a match, because a 32-bit float equals both of its readings.
  const range: NumberRange = { kind: 'range', low: Math.min(...bounds), high: Math.max(...bounds) };
  return {
    keys: [{ ...first.keys[0]!, values: [range] }],
    before: distinctChecks([...first.before, ...second.before]),
    isExact: first.isExact && second.isExact && bounds[0]! <= bounds[1]!,
  };
}

/** Joins conditions by `||`. */
export function joinByOr(children: readonly Condition[]): Condition {
  const counts = children.map(({ covers }) => covers.length);
  const length = counts.includes(0) ? 0 : Math.min(Math.max(0, ...counts), ALTERNATIVES_MAX);
  const covers = Array.from({ length }, (_, choice): Cover => {
    const chosen = children.map(({ covers: own }) => own[Math.min(choice, own.length - 1)]!);
    const byName = Map.groupBy(
      chosen.flatMap(({ keys }) => keys),
      ({ name }) => name,
    );
    const keys = [...byName.values()].map((alike): Keys => ({
      ...alike[0]!,
      values: distinctValues(alike.flatMap(({ values }) => values)),
      countsMismatch: 'always',
    }));
    const isExact = chosen.every((cover) => cover.isExact);
    return { keys, before: distinctChecks(chosen.flatMap(({ before }) => before)), isExact };
  });
  return { covers: covers.filter(({ before }) => before.length <= CHECKS_BEFORE_MAX), checks: joinChecks(children) };
}

function joinChecks(children: readonly Condition[]): readonly Check[] {
  return distinctChecks(children.flatMap(({ checks }) => checks));
}

function distinctChecks(checks: readonly Check[]): readonly Check[] {
  if (checks.length <= 1) return checks.length === 0 ? NONE : checks;
  return [...new Map(checks.map((check) => [check.name, check])).values()];
}
