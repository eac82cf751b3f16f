/**
 * Decides whether two leaves can both match the same record. Warnings about impossible conditions rely on this.
 *
 * Two leaves are only reported as exclusive if that is certain:
 * - They need different kinds of value.
 * - One is an equality, and the reference evaluator finds that all its values fail the other.
 * - Their ranges don't overlap, or their prefixes or suffixes conflict.
 *
 * Everything else counts as possible. Conflicts among three or more leaves are not found, nor are those that depend on
 * which values exist between two numbers.
 */
import type { Value } from '../../codec/value.js';
import type { Path } from '../../../core/record/path.js';
import { MATCH } from '../../../core/record/truth.js';
import type { CoerceLeaf, CompareLeaf, ValueLeaf, Literal, Step, TextLeaf, ValueSource } from '../ir.js';
import { leafJudge } from '../reference/evaluate-leaf.js';
import type { RegexEngine } from '../text/regex.js';

/** Kinds of value as bits; a header's raw bytes count as an object. */
const KIND_MISSING = 1;
const KIND_NULL = 2;
const KIND_BOOLEAN = 4;
export const KIND_NUMBER = 8;
export const KIND_TEXT = 16;
const KIND_ARRAY = 32;
const KIND_OBJECT = 64;
/** Every kind: a missing field, null, and all values. */
export const ALL_KINDS = 127;

/** The bits that {@link kindsMatched} uses for values that are present. `all` is their union. */
export const VALUE_KINDS = {
  null: KIND_NULL,
  boolean: KIND_BOOLEAN,
  number: KIND_NUMBER,
  text: KIND_TEXT,
  array: KIND_ARRAY,
  object: KIND_OBJECT,
  all: ALL_KINDS & ~KIND_MISSING,
} as const;

/** Integers that a payload can hold (docs/contract/laser-filter.md §3). */
const INTEGER_LEAST = -(2n ** 63n);
const INTEGER_MOST = 2n ** 64n - 1n;

/** The kinds of value that the leaf can match, as bits. */
export function kindsMatched(leaf: ValueLeaf): number {
  switch (leaf.node) {
    case 'presence':
      return leaf.wanted ? ALL_KINDS & ~KIND_MISSING : KIND_MISSING;
    case 'text':
      return KIND_TEXT | undecidedKinds(leaf, KIND_TEXT);
    case 'coerce': {
      const isTextOnly = leaf.coercion.kind === 'timestamp' && leaf.coercion.format === 'rfc3339';
      const read = isTextOnly ? KIND_TEXT : KIND_TEXT | KIND_NUMBER;
      return read | undecidedKinds(leaf, read);
    }
    case 'compare': {
      let read = 0;
      for (const literal of leaf.literals) read |= kindsCompared(leaf, literal);
      return read | undecidedKinds(leaf, read);
    }
    case 'some':
      return KIND_ARRAY;
    case 'constant':
      return leaf.truth === MATCH ? ALL_KINDS : 0;
  }
}

/** True if the leaf can match a record that has no such field or header. */
export function matchesMissing(leaf: ValueLeaf): boolean {
  return (kindsMatched(leaf) & KIND_MISSING) !== 0;
}

/** True if the leaf is never unknown: presence, and comparison with null. */
export function isAlwaysDecided(leaf: ValueLeaf): boolean {
  if (leaf.node === 'some' || leaf.node === 'constant') return true;
  return leaf.node === 'presence' || (leaf.node === 'compare' && leaf.literals.every(({ kind }) => kind === 'null'));
}

/** Returns the kinds of value that the leaf compares with this literal, as bits. A null literal needs no comparison. */
export function kindsCompared({ op }: CompareLeaf, { kind }: Literal): number {
  if (kind === 'null') return 0;
  if (kind === 'array' || kind === 'object') return kind === 'array' ? KIND_ARRAY : KIND_OBJECT;
  if (op === 'contains') return kind === 'string' ? KIND_TEXT | KIND_ARRAY : KIND_ARRAY;
  return kind === 'string' ? KIND_TEXT : kind === 'boolean' ? KIND_BOOLEAN : KIND_NUMBER;
}

/** Returns the kinds that the leaf matches without a comparison, according to its `undecided` table. */
function undecidedKinds({ undecided }: CompareLeaf | CoerceLeaf | TextLeaf, read: number): number {
  const missing = undecided.missing === MATCH ? KIND_MISSING : 0;
  const nullValue = undecided.nullValue === MATCH ? KIND_NULL : 0;
  const others = ALL_KINDS & ~(KIND_MISSING | KIND_NULL | read);
  return missing | nullValue | (undecided.incomparable === MATCH ? others : 0);
}

/**
 * Returns why two leaves can never both match one record, or undefined if they might.
 *
 * - `kinds`: they need different kinds of value. For example, one needs `a` to be a number and the other needs `a.b`.
 * - `values`: they accept the same kind, but no value satisfies both.
 */
export function exclusionOf(a: ValueLeaf, b: ValueLeaf, regex: RegexEngine): 'kinds' | 'values' | undefined {
  if (!isSameSource(a.source, b.source)) {
    return excludesMember(a, b) || excludesMember(b, a) ? 'kinds' : undefined;
  }
  if ((kindsMatched(a) & kindsMatched(b)) === 0) return 'kinds';
  const isExcluded =
    noneMatches(witnessesOf(a), b, regex) ||
    noneMatches(witnessesOf(b), a, regex) ||
    coercedApart(a, b, regex) ||
    rangesApart(a, b, regex) ||
    affixesApart(a, b);
  return isExcluded ? 'values' : undefined;
}

function isSameSource(a: ValueSource, b: ValueSource): boolean {
  if (a.from === 'header') return b.from === 'header' && a.key === b.key;
  if (a.from === 'payload')
    return b.from === 'payload' && a.path.length === b.path.length && startsWith(a.path, b.path);
  if (a.from !== b.from || !areSameSteps(a.steps, b.steps)) return false;
  return a.from !== 'within' || b.from !== 'within' || (a.path.length === b.path.length && startsWith(a.path, b.path));
}

function areSameSteps(a: readonly Step[], b: readonly Step[]): boolean {
  return a.length === b.length && a.every(({ key }, at) => key === b[at]!.key);
}

function startsWith(path: Path, start: Path): boolean {
  return start.every((step, index) => path[index] === step);
}

/** Returns true if `inner` needs a member of the value that `outer` tests, and `outer` matches no such container. */
function excludesMember(outer: ValueLeaf, inner: ValueLeaf): boolean {
  if (outer.source.from !== 'payload' || inner.source.from !== 'payload' || matchesMissing(inner)) return false;
  const { path } = outer.source;
  const step = inner.source.path[path.length];
  if (step === undefined || !startsWith(inner.source.path, path)) return false;
  return (kindsMatched(outer) & (typeof step === 'number' ? KIND_ARRAY : KIND_OBJECT)) === 0;
}

/** Returns every value that the leaf can match, or undefined if that is not a short list. */
function witnessesOf(leaf: ValueLeaf): readonly Value[] | undefined {
  if (leaf.node === 'text') return leaf.kind === 'equals' && !leaf.caseInsensitive ? [leaf.pattern] : undefined;
  if (leaf.node !== 'compare' || matchesMissing(leaf)) return undefined;
  const [first] = leaf.literals;
  if (leaf.op === 'ne' && first?.kind === 'boolean') return [!first.value];
  return leaf.op === 'eq' || leaf.op === 'in' ? leaf.literals.flatMap(valuesEqualTo) : undefined;
}

/** Returns a number both as an integer and as a double if possible, because other leaves can tell the two apart. */
function valuesEqualTo(literal: Literal): readonly Value[] {
  switch (literal.kind) {
    case 'null':
      return [null];
    case 'integer': {
      const double = Number(literal.value);
      return BigInt(double) === literal.value ? [literal.value, double] : [literal.value];
    }
    case 'double': {
      if (!Number.isInteger(literal.value)) return [literal.value];
      const integer = BigInt(literal.value);
      return integer >= INTEGER_LEAST && integer <= INTEGER_MOST ? [literal.value, integer] : [literal.value];
    }
    case 'array':
    case 'object':
      return [plainValue(literal)];
    default:
      return [literal.value];
  }
}

function noneMatches(values: readonly Value[] | undefined, leaf: ValueLeaf, regex: RegexEngine): boolean {
  if (values === undefined) return false;
  const judge = leafJudge(leaf, regex);
  return values.every((value) => isNo(judge(value)));
}

/** Returns true for no match and for unknown. Both leaves have to match, so either result rules the record out. */
function isNo(judgement: ReturnType<ReturnType<typeof leafJudge>>): boolean {
  return typeof judgement !== 'symbol' && judgement.truth !== MATCH;
}

/** Leaves with the same coercion treat equal values alike, so it is enough to try an equality's own literals. */
function coercedApart(a: ValueLeaf, b: ValueLeaf, regex: RegexEngine): boolean {
  if (a.node !== 'coerce' || b.node !== 'coerce' || !isSameCoercion(a, b)) return false;
  const one = a.op === 'eq' || a.op === 'in' ? a : b;
  if (one.op !== 'eq' && one.op !== 'in') return false;
  return noneMatches(one.literals.map(plainValue), one === a ? b : a, regex);
}

function isSameCoercion({ coercion: a }: CoerceLeaf, { coercion: b }: CoerceLeaf): boolean {
  if (a.kind === 'number') return b.kind === 'number';
  return b.kind === 'timestamp' && a.format === b.format;
}

function plainValue(literal: Literal): Value {
  switch (literal.kind) {
    case 'null':
      return null;
    case 'array':
      return literal.items.map(plainValue);
    case 'object':
      return new Map([...literal.members].map(([key, value]) => [key, plainValue(value)]));
    default:
      return literal.value;
  }
}

type Range = CompareLeaf | CoerceLeaf;

/** Returns true if a lower bound is above an upper bound, or if they are equal and one is exclusive. */
function rangesApart(a: ValueLeaf, b: ValueLeaf, regex: RegexEngine): boolean {
  if (isLower(a) && isUpper(b)) return isEmptyRange(a, b, regex);
  return isLower(b) && isUpper(a) && isEmptyRange(b, a, regex);
}

function isLower(leaf: ValueLeaf): leaf is Range {
  return (leaf.node === 'compare' || leaf.node === 'coerce') && (leaf.op === 'gt' || leaf.op === 'gte');
}

function isUpper(leaf: ValueLeaf): leaf is Range {
  return (leaf.node === 'compare' || leaf.node === 'coerce') && (leaf.op === 'lt' || leaf.op === 'lte');
}

function isEmptyRange(lower: Range, upper: Range, regex: RegexEngine): boolean {
  if (lower.node !== upper.node) return false;
  if (lower.node === 'coerce' && upper.node === 'coerce' && !isSameCoercion(lower, upper)) return false;
  // Compare the bounds by the upper leaf's own rules. Unordered bounds give unknown, which proves nothing.
  const bound = plainValue(lower.literals[0]!);
  const holds = (op: 'gt' | 'eq'): boolean => {
    const judgement = leafJudge({ ...upper, op }, regex)(bound);
    return typeof judgement !== 'symbol' && judgement.truth === MATCH;
  };
  return holds('gt') || ((lower.op === 'gt' || upper.op === 'lt') && holds('eq'));
}

/** Returns true for two prefixes, or two suffixes, if neither extends the other. */
function affixesApart(a: ValueLeaf, b: ValueLeaf): boolean {
  const [start, otherStart] = [affixOf(a, 'prefix'), affixOf(b, 'prefix')];
  if (start !== undefined && otherStart !== undefined) {
    return !start.startsWith(otherStart) && !otherStart.startsWith(start);
  }
  const [end, otherEnd] = [affixOf(a, 'suffix'), affixOf(b, 'suffix')];
  return end !== undefined && otherEnd !== undefined && !end.endsWith(otherEnd) && !otherEnd.endsWith(end);
}

function affixOf(leaf: ValueLeaf, side: 'prefix' | 'suffix'): string | undefined {
  if (leaf.node === 'text') return isLiteral(leaf, side) ? leaf.pattern : undefined;
  const [literal] = leaf.node === 'compare' && leaf.op === side ? leaf.literals : [];
  return literal?.kind === 'string' ? literal.value : undefined;
}

function isLiteral({ kind, caseInsensitive }: TextLeaf, wanted: 'prefix' | 'suffix'): boolean {
  return kind === wanted && !caseInsensitive;
}
