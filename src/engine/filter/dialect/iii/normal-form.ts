/**
 * Assembles the normal form of an `iii` filter from the texts of its parts (docs/contract/iii-filter.md §5).
 *
 * The compiler and the builder both use these functions, so their output can't differ. The builder also runs in
 * browsers, so nothing here depends on Node.
 */
import { compareByCodePoint } from '../../../../core/text-order.js';

/** A member of an object in the normal form: its name, and its value as compact JSON. */
export interface NormalMember {
  readonly key: string;
  readonly text: string;
}

/** Sorts the clauses of a filter and drops exact repeats. */
export function orderClauses<Clause extends NormalMember>(clauses: readonly Clause[]): readonly Clause[] {
  if (clauses.length < 2) return clauses;
  const sorted = clauses.toSorted((a, b) => compareByCodePoint(a.key, b.key) || compareByCodePoint(a.text, b.text));
  return sorted.filter(({ key, text }, index) => key !== sorted[index - 1]?.key || text !== sorted[index - 1]?.text);
}

/** Writes a filter from clauses that are already sorted. */
export function filterText(clauses: readonly NormalMember[]): string {
  return clauses.length === 0 ? '{}' : `{"$and":[${clauses.map((clause) => objectText([clause])).join(',')}]}`;
}

/** The operators of one path, sorted. */
export function orderOperators<Operator extends NormalMember>(operators: readonly Operator[]): Operator[] {
  return operators.toSorted((a, b) => compareByCodePoint(a.key, b.key));
}

/** Writes an object with its members in the given order. */
export function objectText(members: readonly NormalMember[]): string {
  return `{${members.map(({ key, text }) => `${JSON.stringify(key)}:${text}`).join(',')}}`;
}
