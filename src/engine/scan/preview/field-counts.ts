/**
 * Counts the paths, types and values of records in bounded memory (docs/contract/logs.md §7 "Fields").
 *
 * Invariants:
 * - A path is tracked from its first occurrence or not at all, so its count of records is exact.
 * - The `filter` reported for a value matches at least `records` of the sampled records. It matches exactly that many
 *   unless the field is marked approximate.
 */
import { childOf, plainOf, type Typed, unwrapped, type Value } from '../../codec/value.js';
import type { Path } from '../../../core/record/path.js';
import { EXPRESSIONS } from '../../filter/dialect/dialects.js';
import { isScaled, scaledText } from '../../filter/term-decimals.js';
import { nanosOf, nanosText } from '../../filter/term-times.js';
import { isNanos } from '../../filter/term-values.js';
import { meantOf } from '../../filter/typed-values.js';
import type { Field, TopValue } from '../../../api/browse/fields.js';
import { addTo } from '../counters.js';

const { fieldText, literalText } = EXPRESSIONS.writing!;

/** The counts travel between threads with every slice. These bounds keep them to a few MB, and most to a few KB. */
export const PATHS_MAX = 1000;
const VALUES_MAX = 64;
const TEXT_LENGTH_MAX = 64;
/** The most keys tracked per object, so that an object keyed by ids doesn't use up PATHS_MAX by itself. */
export const KEYS_MAX = 256;
/** Longer paths are no use to people, and a filter's nesting is limited. */
const DEPTH_MAX = 16;
const PATH_LENGTH_MAX = 256;
/** How many elements of a list are counted. They mostly look alike, so a few are enough to find optional fields. */
const ELEMENTS_MAX = 4;
const VALUES_SHOWN = 10;
/** The digits that a CEL literal with a decimal point (a double) holds exactly. */
const DOUBLE_DIGITS = 15;

/** Ends the literal of a text that was cut. */
const CUT = '…';

export interface Counts {
  /** Keyed by the CEL variable at which the paths start, such as `payload` or `headers`. Called `owner` below. */
  readonly roots: FieldNode['children'];
  paths: number;
}

/** The records that have a path, by type and by CEL literal. */
export interface FieldNode {
  readonly types: Record<string, number>;
  readonly values: Map<string, number>;
  isApproximate: boolean;
  readonly children: Map<Path[number], FieldNode>;
  /** The literal that the path also has if the Protobuf field at `depth` steps is unset, although it isn't counted then. */
  unset?: { readonly literal: string; readonly depth: number };
}

/** Counts a value of one record, and all that is in it. Returns false if a path was beyond the limits. */
export function countValue(counts: Counts, owner: string, value: Value | Uint8Array): boolean {
  const visit = (
    nodes: FieldNode['children'],
    step: Path[number],
    whole: Value | Uint8Array,
    depth: number,
    before: number,
    unset?: { readonly value: Value | undefined; readonly depth: number },
  ): boolean => {
    const length = before + String(step).length;
    if (!nodes.has(step)) {
      const isFull = counts.paths >= PATHS_MAX || nodes.size >= KEYS_MAX;
      if (depth > 0 && (isFull || depth > DEPTH_MAX || length > PATH_LENGTH_MAX)) return false;
      counts.paths += 1;
      nodes.set(step, { types: {}, values: new Map(), isApproximate: false, children: new Map() });
    }
    const node = nodes.get(step)!;
    const [type, literal] = typeAndLiteral(unwrapped(whole));
    addTo(node.types, type, 1);
    if (literal !== undefined) countLiteral(node, literal);
    if (literal !== undefined && unset?.value !== undefined && typeAndLiteral(unwrapped(unset.value))[1] === literal)
      node.unset = { literal, depth: unset.depth };
    const fields = (unwrapped(whole) as Partial<Typed> | null)?.meaning?.fields;
    if (type !== 'list' && type !== 'map') return true;
    const parent = plainOf(unwrapped(whole)) as Value[] | Map<string, Value>;
    let isWhole = true;
    for (const [key, member] of (Array.isArray(parent) ? parent.slice(0, ELEMENTS_MAX) : parent).entries()) {
      // A field of a Protobuf wrapper hides a key of the same name.
      const isReached = Object.is(childOf(whole as Value, key), member);
      const own = fields?.defaultOf(String(key)) as Value | undefined;
      const inner =
        own === undefined ? unset && { ...unset, value: childOf(unset.value, key) } : { value: own, depth: depth + 1 };
      if (!isReached || !visit(node.children, key, member, depth + 1, length, inner)) isWhole = false;
    }
    return isWhole;
  };
  return visit(counts.roots, owner, value, 0, 0);
}

/** Counts with the Misra-Gries algorithm. A value that occurs in over 1/VALUES_MAX of the records is always kept. */
function countLiteral(node: FieldNode, literal: string): void {
  const { values } = node;
  if (!values.has(literal) && values.size === VALUES_MAX) {
    node.isApproximate = true;
    for (const [other, count] of values) {
      if (count === 1) values.delete(other);
      else values.set(other, count - 1);
    }
    if (values.size === VALUES_MAX) return;
  }
  values.set(literal, (values.get(literal) ?? 0) + 1);
}

function typeAndLiteral(value: Value | Uint8Array): readonly [type: string, literal?: string] {
  const meant = meantOf(value);
  if (typeof meant === 'string') return [(value as Typed).meaning.kind, literalText(meant)];
  if (isScaled(meant)) return ['decimal', scaledText(meant)];
  if (isNanos(meant) && typeof plainOf(value) !== 'string' && nanosOf(meant.kind, meant.nanos) !== undefined) {
    const type = meant.kind === 'time' ? 'timestamp' : 'duration';
    return [type, `${type}("${nanosText(meant)}")`];
  }
  const plain = typeof meant === 'number' ? meant : plainOf(value);
  if (plain instanceof Uint8Array) return plain.length > TEXT_LENGTH_MAX ? ['bytes'] : ['bytes', literalText(plain)];
  if (typeof plain === 'string') {
    const isCut = plain.length >= TEXT_LENGTH_MAX;
    return [
      'string',
      isCut ? literalText(plain.slice(0, TEXT_LENGTH_MAX).replace(/\p{Cs}$/u, '')) + CUT : literalText(plain),
    ];
  }
  if (typeof plain === 'number') {
    // 5.0 equals 5, so they are one value.
    if (Number.isInteger(plain) && Math.abs(plain) < 2 ** 63) return ['double', literalText(BigInt(plain))];
    return ['double', Number.isFinite(plain) ? literalText(plain) : `double("${plain}")`];
  }
  if (typeof plain === 'bigint') return ['int', literalText(plain)];
  if (typeof plain === 'boolean') return ['bool', String(plain)];
  return plain === null ? ['null', 'null'] : [Array.isArray(plain) ? 'list' : 'map'];
}

/** Returns a map key that is equal for paths that differ only in list indexes. For the empty path it is `owner`. */
export function nameOf(owner: string, path: Path): string {
  return owner + path.map((step) => `[${typeof step === 'number' ? 0 : JSON.stringify(step)}]`).join('');
}

export function pathText(owner: string, path: Path): string {
  return fieldText(path, path.length > 0 ? owner.replace(/^decoded\((.*)\)$/, '$1') : owner);
}

/** Lists the paths, each before those inside it. Of paths that differ only in indexes, it takes the most frequent. */
export function listFields({ roots }: Counts): Map<string, Field> {
  const best = new Map<string, Field>();
  const visit = (owner: string, path: Path, node: FieldNode): void => {
    const field = fieldOf(pathText(owner, path), node, node.unset && pathText(owner, path.slice(0, node.unset.depth)));
    const name = nameOf(owner, path);
    const isOnlyObjects = path.length === 0 && node.types['map'] === field.records;
    if (!isOnlyObjects && field.records > (best.get(name)?.records ?? 0)) best.set(name, field);
    for (const [step, child] of node.children) visit(owner, [...path, step], child);
  };
  for (const [owner, node] of roots) visit(String(owner), [], node);
  return best;
}

/** `unsetPath` is the field that `unset` is about. */
function fieldOf(
  path: string,
  { types, values, isApproximate, unset }: FieldNode,
  unsetPath: string | undefined,
): Field {
  const top = [...values].toSorted(([, a], [, b]) => b - a).slice(0, VALUES_SHOWN);
  const topValue = ([literal, records]: [string, number]): TopValue => {
    if (literal.endsWith(CUT)) {
      const value = literal.slice(0, -1);
      return { value, is_cut: true, records, filter: `${path}.startsWith(${value})` };
    }
    const isRounded = 'decimal' in types && /^-?[\d.]+$/.test(literal) && literal.length > DOUBLE_DIGITS;
    const equality = isRounded ? `string(${path}) == "${literal}"` : `${path} == ${literal}`;
    const test = literal === 'double("NaN")' ? `${path} != ${path}` : equality;
    return { value: literal, records, filter: literal === unset?.literal ? `has(${unsetPath}) && ${test}` : test };
  };
  const records = Object.values(types).reduce((sum, count) => sum + count, 0);
  return { path, records, types, top_values: top.map(topValue), ...(isApproximate && { is_approximate: true }) };
}
