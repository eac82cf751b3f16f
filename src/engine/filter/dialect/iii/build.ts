/**
 * Builds `iii` filters in code (docs/contract/iii-filter.md). It takes a typed object and returns its text in normal
 * form.
 *
 * ```ts
 * iiiFilter({
 *   'input.total': { $gte: 100 },
 *   'input.items': { $any: { '@.sku': { $eq: 'A-1' }, '@.qty': { $gte: 10 } } },
 *   $not: { error: { $exists: true } },
 *   $and: [{ [iiiPath('metadata', 'headers', 'x.tenant')]: { $in: ['t1', 't2'] } }],
 * });
 * ```
 *
 * Put a computed key in an object of its own. Otherwise TypeScript treats the keys next to it as computed too.
 *
 * For a valid filter, the text equals the `canonical` text that the service returns. Values that JSON would silently
 * drop or change, such as `undefined` and NaN, throw instead. The service checks limits, and any rules that the types
 * can't express. This file runs in any JavaScript engine, so it imports nothing from Node.
 */
import { filterText, type NormalMember, objectText, orderClauses, orderOperators } from './normal-form.js';
import { type ELEMENT, OPERATORS, type ROOTS } from './tree.js';

export type IiiJson =
  | null
  | boolean
  | number
  | bigint
  | string
  | readonly IiiJson[]
  | { readonly [key: string]: IiiJson };

type DocumentRoot = (typeof ROOTS)[number];
type PathFrom<Start extends string> = Start | `${Start}.${string}`;

/** Operands by operator. */
interface Operands {
  readonly $eq: IiiJson;
  readonly $ne: IiiJson;
  readonly $gt: number | bigint | string;
  readonly $gte: number | bigint | string;
  readonly $lt: number | bigint | string;
  readonly $lte: number | bigint | string;
  readonly $in: readonly IiiJson[];
  readonly $nin: readonly IiiJson[];
  readonly $exists: boolean;
  readonly $prefix: string;
  readonly $any: IiiOperators | IiiElementFilter;
}

type AtLeastOne<Members> = { [Name in keyof Members]: Pick<Members, Name> & Partial<Members> }[keyof Members];
type NoneOf<Names extends string> = { readonly [Name in Names]?: never };

/** One or more conditions on a value. All must match. */
export type IiiOperators = AtLeastOne<Operands> & NoneOf<'$and' | '$or' | '$not' | PathFrom<typeof ELEMENT>>;

interface Logic<Filter> {
  readonly $and?: readonly [Filter, ...Filter[]];
  readonly $or?: readonly [Filter, ...Filter[]];
  readonly $not?: Filter;
}

type FilterFrom<Start extends string> = { readonly [Path in PathFrom<Start>]?: IiiOperators };

/** A filter on a document. All entries must match, so `{}` matches everything. */
export type IiiFilter = Logic<IiiFilter> & FilterFrom<DocumentRoot>;

/** A filter on an element, inside `$any`: paths start at `@`. */
export type IiiElementFilter = Logic<IiiElementFilter> & FilterFrom<typeof ELEMENT> & NoneOf<keyof Operands>;

/** Returns the text of a filter in normal form. Throws a `TypeError` that points to any value JSON can't represent. */
export function iiiFilter(filter: IiiFilter): string {
  return filterText(clausesOf(filter, 'filter'));
}

/**
 * Builds an escaped path from a root (or `@`) and its keys and indexes. Throws a `TypeError` for an empty key, which a
 * path can't express, and for `undefined`.
 */
export function iiiPath<Start extends DocumentRoot | typeof ELEMENT>(
  start: Start,
  ...segments: readonly (string | number)[]
): PathFrom<Start> {
  const escaped = segments.map((segment) => {
    if ((segment ?? '') === '') throw new TypeError('A path must not have empty or undefined segments.');
    return `.${String(segment).replace(/[.\\]/g, '\\$&')}`;
  });
  return `${start}${escaped.join('')}` as PathFrom<Start>;
}

/** Returns the sorted clauses of a filter, with `$and` flattened. `location` names the filter in errors. */
function clausesOf(filter: unknown, location: string): readonly NormalMember[] {
  const clauses = entriesOf(filter, location).flatMap(([key, operand]): readonly NormalMember[] => {
    const inner = `${location}[${JSON.stringify(key)}]`;
    switch (key) {
      case '$and':
        return itemsOf(operand, inner).flatMap((member, index) => clausesOf(member, `${inner}[${index}]`));
      case '$or': {
        const members = itemsOf(operand, inner).map((member, index) =>
          filterText(clausesOf(member, `${inner}[${index}]`)),
        );
        return [{ key, text: `[${members.join(',')}]` }];
      }
      case '$not':
        return [{ key, text: filterText(clausesOf(operand, inner)) }];
      default:
        return [{ key, text: operatorsText(operand, inner) }];
    }
  });
  return orderClauses(clauses);
}

function operatorsText(operators: unknown, location: string): string {
  const members = entriesOf(operators, location).map(([key, operand]) => {
    const inner = `${location}.${key}`;
    return { key, text: key === '$any' ? conditionText(operand, inner) : jsonText(operand, inner) };
  });
  return objectText(orderOperators(members));
}

/** Writes the operand of `$any`. Its first key shows whether it is a set of operators or a filter. */
function conditionText(condition: unknown, location: string): string {
  const first = entriesOf(condition, location)[0]?.[0];
  const isOperators = OPERATORS.some((name) => name === first);
  return isOperators ? operatorsText(condition, location) : filterText(clausesOf(condition, location));
}

/** Like `JSON.stringify`, but throws instead of dropping or changing values that JSON can't represent. */
function jsonText(value: unknown, location: string): string {
  if (value === null || typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value)) {
    return JSON.stringify(value);
  }
  if (typeof value === 'bigint') {
    if (Number.isSafeInteger(Number(value))) return String(value);
    throw new TypeError(
      `${location} is ${value}, but iii rounds integers beyond ±(2^53−1). Use cel to compare it exactly.`,
    );
  }
  if (Array.isArray(value))
    return `[${Array.from(value, (item, index) => jsonText(item, `${location}[${index}]`)).join(',')}]`;
  const members = entriesOf(value, location);
  return objectText(
    members.map(([key, member]) => ({ key, text: jsonText(member, `${location}[${JSON.stringify(key)}]`) })),
  );
}

function itemsOf(value: unknown, location: string): readonly unknown[] {
  // An empty `$and` would be flattened to `{}`, which matches everything.
  if (Array.isArray(value) && value.length > 0) return [...value];
  throw new TypeError(`${location} must be an array with at least one filter.`);
}

function entriesOf(value: unknown, location: string): [string, unknown][] {
  const prototype: unknown = typeof value === 'object' && value !== null ? Object.getPrototypeOf(value) : undefined;
  if (prototype === null || prototype === Object.prototype) return Object.entries(value as object);
  throw new TypeError(`${location} cannot be written as JSON: ${String(value)}.`);
}
