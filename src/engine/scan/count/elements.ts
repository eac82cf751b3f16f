/**
 * Evaluates the `[]` (each element) and `json(…)` steps in selected or counted paths (docs/contract/search.md §7).
 *
 * Invariant: every record gives at least one row of values. If a list is empty or absent, the value is missing.
 */
import type { InnerPath } from '../../../core/record/path.js';
import type { PrintedValue } from './printed-value.js';
import type { Row } from './row-text.js';

/** A partly evaluated path. Either `rest` is empty, or `value` is a list and `rest[0]` is a `[]` step. */
export interface Reached {
  readonly value: PrintedValue | undefined;
  readonly rest: readonly InnerPath[];
}

const MISSING: Reached = { value: undefined, rest: [] };

export function follow(value: PrintedValue | undefined, rest: readonly InnerPath[] = []): Reached {
  if (value === undefined) return MISSING;
  const next = rest[0];
  if (next?.of === 'json') return follow(value.embedded()?.at(next.path), rest.slice(1));
  return next === undefined || value.isList ? { value, rest } : MISSING;
}

/** Returns one value for a path. Each `[]` makes a list, which has null for an element that lacks the value. */
export function gathered({ value, rest }: Reached): string | undefined {
  if (rest.length === 0) return value?.json;
  return `[${Array.from(value!.elements(), (element) => gathered(enter(element, rest)) ?? 'null').join(',')}]`;
}

/**
 * Gives `take` a row for each combination of elements. Paths through the same list are at the same element. It ends,
 * and returns false, as soon as `take` returns false.
 */
export function everyRow(paths: readonly Reached[], take: (row: Row) => boolean): boolean {
  const list = paths.find(({ rest }) => rest.length > 0)?.value;
  if (list === undefined) return take(paths.map(({ value }) => value?.json));
  const at = (element: PrintedValue | undefined): Reached[] =>
    paths.map((one) => (one.value === list && one.rest.length > 0 ? enter(element, one.rest) : one));
  if (list.at([0]) === undefined) return everyRow(at(undefined), take);
  for (const element of list.elements()) if (!everyRow(at(element), take)) return false;
  return true;
}

function enter(element: PrintedValue | undefined, rest: readonly InnerPath[]): Reached {
  return follow(element?.fieldAt(rest[0]!.path), rest.slice(1));
}
