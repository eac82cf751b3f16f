/**
 * The syntax tree of an `iii` filter, with the source location of every part (docs/contract/iii-filter.md §2,
 * docs/contract/iii-filter.md §3).
 *
 * There is no node for `$and`: its clauses are merged into the enclosing filter, as the limits and the canonical text
 * treat them. Literals use the types of `ir.ts`. A `JsonLocation` is a node of the filter's JSON with its JSON Pointer; it
 * keeps the spelling of a literal for the canonical text.
 */
import type { JsonLocation } from '../filter-reader.js';
import type { Literal, Step } from '../../ir.js';

/** Where a path may start in a document. */
export const ROOTS = ['input', 'output', 'error', 'caller', 'metadata'] as const;
/** The root of paths inside `$any`: the current element. */
export const ELEMENT = '@';

export type IiiRoot = (typeof ROOTS)[number] | typeof ELEMENT;

/** The keys of a filter that are not paths. */
export const LOGIC = ['$and', '$or', '$not'] as const;

/** Names of the conditions on a value. */
export const OPERATORS = [
  '$eq',
  '$ne',
  '$gt',
  '$gte',
  '$lt',
  '$lte',
  '$in',
  '$nin',
  '$exists',
  '$prefix',
  '$any',
] as const;

/** A path as written and parsed; `steps` are what comes after the root. */
export interface IiiPath {
  readonly text: string;
  readonly root: IiiRoot;
  readonly steps: readonly Step[];
}

/** Operators that compare a value with literals. */
export type CompareName = Exclude<(typeof OPERATORS)[number], '$exists' | '$any'>;

/** One condition on a value; `spot` is its operand. */
export type IiiOperator = { readonly spot: JsonLocation } & (
  | { readonly name: CompareName; readonly literals: readonly Literal[] }
  | { readonly name: '$exists'; readonly wanted: boolean }
  | { readonly name: '$any'; readonly where: ElementCondition }
);

/** The operand of `$any`: operators on the element itself, or a filter whose paths start at the element. */
export type ElementCondition =
  | { readonly form: 'operators'; readonly operators: readonly IiiOperator[] }
  | { readonly form: 'filter'; readonly filter: ParsedIiiFilter };

/** One entry of a filter. `key` is its name, `spot` its value. */
export type IiiClause = { readonly key: JsonLocation; readonly spot: JsonLocation } & (
  | { readonly node: 'path'; readonly path: IiiPath; readonly operators: readonly IiiOperator[] }
  | { readonly node: 'or'; readonly filters: readonly ParsedIiiFilter[] }
  | { readonly node: 'not'; readonly filter: ParsedIiiFilter }
);

/** A filter matches if all its clauses do, so an empty one matches everything. */
export interface ParsedIiiFilter {
  readonly spot: JsonLocation;
  readonly clauses: readonly IiiClause[];
}
