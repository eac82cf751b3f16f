/**
 * Builds `laser` documents in code (docs/contract/laser-filter.md §1), for clients in Node and in browsers.
 *
 * Each node of the language has a function that returns a plain, immutable value. `laserText` then writes the canonical
 * text, which the digest covers, with 64-bit integers kept exact. The types restrict each operator to the literals it
 * accepts. The builder only refuses (`invalid_request`) values that can't be written at all; the service checks limits
 * and paths.
 */
import type { COMMON_CODECS } from '../../../../core/codecs.js';
import { refuse } from '../../../../core/error-codes.js';
import { typeNameOf } from '../../../../core/json/exact-text.js';
import type { Coercion, FaultPolicy, RecordPolicy, TextKind } from '../../ir.js';
import { writableChildren, writableDouble, writableInteger, writableNode, writableText } from '../writable.js';
import {
  canonicalText,
  type WrittenComparison,
  type WrittenList,
  type WrittenMatch,
  type WrittenNode,
  type WrittenPath,
  type WrittenScalar,
} from './canonical.js';

/** A node of an expression, made by the functions below. */
export type LaserNode = WrittenNode;

type Kind<Name extends WrittenScalar['kind']> = Extract<WrittenScalar, { readonly kind: Name }>;
type NullLiteral = Kind<'null'>;
type BooleanLiteral = Kind<'boolean'>;
type NumberLiteral = Kind<'int' | 'long' | 'double'>;
type StringLiteral = Kind<'string'>;
/** Any literal except null or a list. */
export type ValueLiteral = BooleanLiteral | NumberLiteral | StringLiteral;

type Ordered = number | bigint | string | NumberLiteral | StringLiteral;
/** A literal or a plain value. A whole number is a `long`, as in LaserData's builder, so that the digests agree. */
export type LaserValue = Ordered | boolean | BooleanLiteral;

/** The values that each operator accepts on a header. Headers can't be compared with null. */
interface HeaderOperands {
  readonly eq: LaserValue;
  readonly ne: LaserValue;
  readonly lt: Ordered;
  readonly lte: Ordered;
  readonly gt: Ordered;
  readonly gte: Ordered;
  readonly in: readonly LaserValue[] | WrittenList;
  readonly contains: LaserValue;
  readonly prefix: string | StringLiteral;
}
interface FieldOperands extends Omit<HeaderOperands, 'eq' | 'ne'> {
  readonly eq: LaserValue | null | NullLiteral;
  readonly ne: LaserValue | null | NullLiteral;
}
type CoercedOperands = Pick<HeaderOperands, 'eq' | 'ne' | 'lt' | 'lte' | 'gt' | 'gte' | 'in'>;

/** The `null` literal, for `eq` and `ne` on payload fields. */
export const NULL: NullLiteral = { kind: 'null' };

export function boolean(value: boolean): BooleanLiteral {
  return { kind: 'boolean', value };
}

/** A 32-bit integer. */
export function int(value: number | bigint): NumberLiteral {
  return { kind: 'int', value: writableInteger(value) };
}

/** A 64-bit integer. Pass a `bigint` for values beyond ±(2^53−1). */
export function long(value: number | bigint): NumberLiteral {
  return { kind: 'long', value: writableInteger(value) };
}

export function double(value: number): NumberLiteral {
  return { kind: 'double', value: writableDouble(value) };
}

export function string(value: string): StringLiteral {
  return { kind: 'string', value: writableText(value) };
}

/** The items of `in`. */
export function list(...items: readonly LaserValue[]): WrittenList {
  return { kind: 'list', items: items.map(scalarOf) };
}

/** Every child has to match. Refuses an empty group. */
export function all(...children: readonly LaserNode[] | [readonly LaserNode[]]): LaserNode {
  return { node: 'all', children: writableChildren('all', childrenOf(children)) };
}

/** Some child has to match. Refuses an empty group. */
export function any(...children: readonly LaserNode[] | [readonly LaserNode[]]): LaserNode {
  return { node: 'any', children: writableChildren('any', childrenOf(children)) };
}

export function not(child: LaserNode): LaserNode {
  return { node: 'not', child: writableNode(child) };
}

/** Compares a payload field, given as a path in its text form (docs/contract/laser-filter.md §2). */
export function pred<Op extends keyof FieldOperands>(field: string, op: Op, value: FieldOperands[Op]): LaserNode {
  return { node: 'pred', field: path(field), comparison: comparison(op, value) };
}

/** Compares a payload field after converting it to a number or a timestamp, for example the string "12.5" to 12.5. */
export function predAs<Op extends keyof CoercedOperands>(
  field: string,
  op: Op,
  value: CoercedOperands[Op],
  coercion: Coercion,
): LaserNode {
  return { node: 'pred_as', field: path(field), comparison: comparison(op, value), coercion };
}

/** Matches if the payload has the field, even if its value is null. */
export function present(field: string): LaserNode {
  return { node: 'present', field: path(field) };
}

export function absent(field: string): LaserNode {
  return { node: 'absent', field: path(field) };
}

/** Compares a header by its exact key. */
export function header<Op extends keyof HeaderOperands>(key: string, op: Op, value: HeaderOperands[Op]): LaserNode {
  return { node: 'header', key: writableText(key), comparison: comparison(op, value) };
}

export interface TextOptions {
  readonly caseInsensitive?: boolean;
}

/** Matches the text of a payload field. */
export function text(field: string, kind: TextKind, pattern: string, options: TextOptions = {}): LaserNode {
  return { node: 'text', field: path(field), match: match(kind, pattern, options) };
}

/** Matches the text of a header. */
export function headerText(key: string, kind: TextKind, pattern: string, options: TextOptions = {}): LaserNode {
  return { node: 'header_text', key: writableText(key), match: match(kind, pattern, options) };
}

/** A filter document without its version numbers. Omitted members get the contract's defaults. */
export interface LaserDocument {
  readonly expr: LaserNode;
  readonly codec: (typeof COMMON_CODECS)[number] | 'headers_only';
  readonly faultPolicy?: FaultPolicy;
  readonly foreignPolicy?: RecordPolicy;
  readonly mismatchPolicy?: RecordPolicy;
  /** Schema ids in any order. They are sorted and deduplicated. */
  readonly schemaRefs?: readonly number[];
  /** The stream whose schema registry has those ids. */
  readonly schemaStream?: string;
}

/** Returns the canonical text of a document. Send it as `filter_text`; the digest is computed from it. */
export function laserText({ expr, codec, schemaRefs = [], schemaStream, ...policies }: LaserDocument): string {
  const { faultPolicy = 'stop', foreignPolicy = 'reject', mismatchPolicy = 'reject' } = policies;
  const refs = [...new Set(schemaRefs.map((id) => Number(writableInteger(id))))].toSorted((a, b) => a - b);
  return canonicalText({ expr, codec, faultPolicy, foreignPolicy, mismatchPolicy, schemaRefs: refs, schemaStream });
}

/** Accepts `all([a, b])` as well as `all(a, b)`. `all(a, [])` is not flattened, which would hide the empty array. */
function childrenOf(given: readonly unknown[]): LaserNode[] {
  return [...(given.length === 1 && Array.isArray(given[0]) ? given[0] : given)];
}

function path(field: string): WrittenPath {
  return { text: writableText(field) };
}

function comparison(op: WrittenComparison['op'], value: unknown): WrittenComparison {
  const items = isTagged(value) && value.kind === 'list' ? value.items : value;
  return { op, value: Array.isArray(items) ? { kind: 'list', items: Array.from(items, scalarOf) } : scalarOf(value) };
}

function scalarOf(value: unknown): WrittenScalar {
  if (value === null) return NULL;
  if (typeof value === 'boolean') return boolean(value);
  if (typeof value === 'string') return string(value);
  if (typeof value === 'bigint') return long(value);
  if (typeof value === 'number') return Number.isInteger(value) ? long(value) : double(value);
  // Build the literal anew to validate it: an object from parsed JSON may have a `kind` but an invalid `value`.
  if (isTagged(value)) {
    if (value.kind === 'null') return NULL;
    if (value.kind === 'int') return int(value.value);
    if (value.kind === 'long') return long(value.value);
    if (value.kind === 'double') return double(value.value);
    if (value.kind === 'string') return string(value.value);
    if (value.kind === 'boolean' && typeof value.value === 'boolean') return value;
  }
  return refuse(
    'invalid_request',
    `A value must be a string, a number, a bigint, a boolean, null or a flat array, not ${typeNameOf(value)}.`,
  );
}

function isTagged(value: unknown): value is WrittenScalar | WrittenList {
  return typeof value === 'object' && value !== null && 'kind' in value;
}

function match(kind: TextKind, pattern: string, { caseInsensitive = false }: TextOptions): WrittenMatch {
  return { kind, pattern: writableText(pattern), caseInsensitive };
}
