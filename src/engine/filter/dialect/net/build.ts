/**
 * Builds `net` filters in code (docs/contract/net-filter.md), for clients in Node and in browsers.
 *
 * Literals are plain JavaScript values. This language tells `1` from `1.0`, so a whole `number` is an integer unless it
 * is wrapped in `float`. Use `bigint` beyond ±(2^53−1). `netText` writes the canonical text. The builder only refuses
 * (`invalid_request`) values that can't be written at all; the service checks limits.
 */
import { refuse } from '../../../../core/error-codes.js';
import { membersOf } from '../../../../core/json/exact-text.js';
import { NET_TEXT_DEPTH_MAX } from '../../../../core/limits/limits.js';
import { compareByCodePoint } from '../../../../core/text-order.js';
import type { Literal } from '../../ir.js';
import { writableChildren, writableDouble, writableInteger, writableNode, writableText } from '../writable.js';
import type { WrittenNet } from './canonical.js';

export { netText } from './canonical.js';

/** A filter, made by the functions below or by {@link NetFilterBuilder}; immutable. */
export type NetFilter = WrittenNet;

/** A whole number that is written with a point; made by {@link float}. */
class NetFloat {
  readonly double: number;

  constructor(double: number) {
    this.double = double;
  }
}

/** The value of an equality: any JSON value, written in JavaScript. */
export type NetValue =
  | null
  | boolean
  | number
  | bigint
  | string
  | NetFloat
  | readonly NetValue[]
  | { readonly [key: string]: NetValue };

/** The number as a float: `float(1)` is `1.0`, which equals `1.0` and `1e0` in an event, and never `1`. */
export function float(value: number): NetValue {
  return new NetFloat(writableDouble(value));
}

/** The value at `path` has the same type as `value` and is deeply equal to it. */
export function eq(path: string, value: NetValue): NetFilter {
  return { node: 'eq', isWrapped: false, path: writableText(path), value: literalOf(value, 1) };
}

/** Every child has to match. Refuses an empty group, whose `not` would match everything. */
export function and(...children: readonly NetFilter[]): NetFilter {
  return { node: 'and', children: writableChildren('and', children) };
}

/** Some child has to match. Refuses an empty group. */
export function or(...children: readonly NetFilter[]): NetFilter {
  return { node: 'or', children: writableChildren('or', children) };
}

/** The child does not match. That includes an equality whose path is missing. */
export function not(child: NetFilter): NetFilter {
  return { node: 'not', child: writableNode(child) };
}

/**
 * Collects conditions, then combines them with `$and` or `$or`. With no conditions the result is an empty group, which
 * matches nothing. With one, it is just that condition.
 */
export class NetFilterBuilder {
  private readonly conditions: NetFilter[] = [];

  /** Adds the condition `eq(path, value)`. */
  eq(path: string, value: NetValue): this {
    return this.matching(eq(path, value));
  }

  /** Adds the condition `not(filter)`. */
  not(filter: NetFilter): this {
    return this.matching(not(filter));
  }

  /** Adds an existing filter as a condition. */
  matching(filter: NetFilter): this {
    this.conditions.push(writableNode(filter));
    return this;
  }

  buildAnd(): NetFilter {
    return this.build('and');
  }

  buildOr(): NetFilter {
    return this.build('or');
  }

  private build(node: 'and' | 'or'): NetFilter {
    const [only] = this.conditions;
    return only !== undefined && this.conditions.length === 1 ? only : { node, children: [...this.conditions] };
  }
}

const INTEGER_LEAST = -(2n ** 63n);
const INTEGER_MOST = 2n ** 64n - 1n;

/** `depth` counts the containers around the value. The depth limit also catches circular values. */
function literalOf(value: unknown, depth: number): Literal {
  if (value === null) return { kind: 'null' };
  if (value instanceof NetFloat) return { kind: 'double', value: value.double };
  switch (typeof value) {
    case 'boolean':
      return { kind: 'boolean', value };
    case 'string':
      return { kind: 'string', value: writableText(value) };
    case 'number':
      // `-0` is a float however it is spelled.
      if (!Number.isInteger(value) || Object.is(value, -0)) return { kind: 'double', value: writableDouble(value) };
      return integer(writableInteger(value));
    case 'bigint':
      return integer(value);
    case 'object':
      return containerOf(value, depth + 1);
    default:
      return refuse('invalid_request', `A value of type ${typeof value} cannot be written as JSON.`);
  }
}

function integer(value: bigint): Literal {
  if (value < INTEGER_LEAST || value > INTEGER_MOST) {
    const detail = `${value} does not fit in a 64-bit integer. Use \`float\` instead.`;
    const limit = String(value < 0n ? INTEGER_LEAST : INTEGER_MOST);
    refuse('invalid_request', detail, { limit, given: String(value) });
  }
  return { kind: 'integer', value };
}

function containerOf(value: object, depth: number): Literal {
  if (depth > NET_TEXT_DEPTH_MAX) {
    const detail = `A filter may nest at most ${NET_TEXT_DEPTH_MAX} arrays and objects. This value is deeper, or circular.`;
    refuse('invalid_request', detail, { limit: NET_TEXT_DEPTH_MAX, given: depth });
  }
  if (Array.isArray(value)) return { kind: 'array', items: Array.from(value, (item) => literalOf(item, depth)) };
  const members = new Map<string, Literal>();
  for (const [key, member] of membersOf(value).toSorted(([a], [b]) => compareByCodePoint(a, b))) {
    members.set(writableText(key), literalOf(member, depth));
  }
  return { kind: 'object', members };
}
