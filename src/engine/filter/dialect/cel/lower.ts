/**
 * Lowers a checked expression to the IR. A test of one field or header against literals becomes one of the leaves that
 * all languages share, so that the index, the prefilter, the kernel and columns can answer it. Every other condition
 * becomes an `expression` leaf.
 *
 * | test | missing | null | another type |
 * |---|---|---|---|
 * | `==`, `in` | unknown | match if a literal is null | no match |
 * | `!=` | unknown | match unless the literal is null | match |
 * | `<` … `>=`, text tests, a field as a condition | unknown | unknown | unknown, and a mismatch |
 *
 * The one exception is `payload == null`, for which a missing payload (a tombstone) is null.
 */
import { intern } from '../../../../core/intern.js';
import { FILTER_WORK_MAX, FREE_TEXT_TESTS_MAX, SEARCH_BYTE_WORK } from '../../../../core/limits/expression-limits.js';
import { MATCH, NO_MATCH, UNKNOWN } from '../../../../core/record/truth.js';
import { textTestOf } from '../../functions/table.js';
import type { CompareLeaf, NumberRule, Predicate, Scalar, Undecided, ValueLeaf, ValueSource } from '../../ir.js';
import { isNumber, MIRRORED, type Relation } from '../../term-values.js';
import { loneSearchOf, type TermInput } from '../../term.js';
import { priceTextTests } from '../../text/text-work.js';
import { expressionLeaf, inputOf, soughtInput } from './lower-term.js';
import type { Patterns } from './patterns.js';
import { type CelNode, isPayload, type LiteralValue, type NodeOf, RELATIONS, textOf } from './tree.js';
import { asVersion1 } from './version-1.js';

const TYPED: Undecided = { missing: UNKNOWN, nullValue: UNKNOWN, incomparable: UNKNOWN, flagsMismatch: true };

export interface LoweredCel {
  readonly root: Predicate;
  /** The node from which each predicate was made. */
  readonly origins: ReadonlyMap<Predicate, CelNode>;
}

export function lowerCel(tree: CelNode, patterns: Patterns, isVersion1: boolean = false): LoweredCel {
  const origins = new Map<Predicate, CelNode>();
  const lower = (node: CelNode): Predicate => {
    let predicate: Predicate;
    if (node.kind !== 'call') predicate = flagLeaf(node) ?? expressionLeaf(node, patterns);
    else if (node.name === '!') predicate = { node: 'not', child: lower(node.args[0]!) };
    else if (node.name === '&&' || node.name === '||') {
      predicate = { node: node.name === '&&' ? 'all' : 'any', children: node.args.map(lower) };
    } else predicate = valueLeaf(node, patterns) ?? expressionLeaf(node, patterns);
    if (isVersion1 && predicate.node === 'expression') predicate = asVersion1(predicate);
    origins.set(predicate, node);
    return predicate;
  };
  const root = lower(tree);
  const leaves = [...origins.keys()].filter((predicate) => predicate.node === 'expression');
  const searches = leaves.flatMap(({ inputs }) => inputs.filter((input) => input.from === 'search'));
  shareWork([...leaves.filter((leaf) => loneSearchOf(leaf) === undefined), ...searches]);
  if (searches.length > FREE_TEXT_TESTS_MAX)
    for (const search of searches) Object.assign(search, { byteWork: SEARCH_BYTE_WORK });
  priceTextTests(root);
  return { root, origins };
}

function shareWork(leaves: readonly { workMax: number }[]): void {
  for (const leaf of leaves) leaf.workMax = Math.min(leaf.workMax, Math.floor(FILTER_WORK_MAX / leaves.length));
}

function flagLeaf(node: CelNode): CompareLeaf | undefined {
  const source = sourceOf(inputOf(node));
  return (
    source && { node: 'compare', source, op: 'eq', literals: [scalarOf(true)], numbers: 'exact', undecided: TYPED }
  );
}

function valueLeaf(node: NodeOf<'call'>, patterns: Patterns): ValueLeaf | undefined {
  const { name } = node;
  const [first, second] = node.args as [CelNode, CelNode];
  const sought = sourceOf(soughtInput(node));
  if (sought !== undefined) return { node: 'presence', source: sought, wanted: true };
  const op = RELATIONS[name];
  if (op !== undefined) return compareLeaf(first, op, [second]) ?? compareLeaf(second, MIRRORED[op], [first]);
  if (name === 'in') return second.kind === 'list' ? compareLeaf(first, 'in', second.items) : undefined;
  const kind = textTestOf(name);
  if (kind === undefined && name !== 'matches') return undefined;
  const source = sourceOf(inputOf(first));
  const pattern = textOf(second);
  if (source === undefined || pattern === undefined) return undefined;
  return kind === undefined
    ? { node: 'text', source, kind: 'regex', ...patterns.forLeaf(second), undecided: TYPED }
    : { node: 'text', source, kind, pattern, caseInsensitive: false, undecided: TYPED };
}

function compareLeaf(subject: CelNode, op: Relation | 'in', others: readonly CelNode[]): CompareLeaf | undefined {
  const source = sourceOf(inputOf(subject));
  const values = others.flatMap((other) =>
    other.kind === 'literal' && !(other.value instanceof Uint8Array) ? [other.value] : [],
  );
  if (source === undefined || values.length === 0 || values.length < others.length) return undefined;
  const isEquality = op === 'eq' || op === 'ne' || op === 'in';
  const numbers = exactRule(values.filter(isNumber), isEquality);
  if (numbers === undefined || (!isEquality && typeof values[0] === 'boolean')) return undefined;
  const [equal, unequal] = op === 'ne' ? ([NO_MATCH, MATCH] as const) : ([MATCH, NO_MATCH] as const);
  const isTombstoneTest = isPayload(subject) && op !== 'in' && values[0] === null;
  const undecided: Undecided = isEquality
    ? {
        missing: isTombstoneTest ? equal : UNKNOWN,
        nullValue: values.includes(null) ? equal : unequal,
        incomparable: unequal,
        notANumber: unequal,
        flagsMismatch: false,
      }
    : { ...TYPED, notANumber: NO_MATCH };
  return { node: 'compare', source, op, literals: values.map(scalarOf), numbers, undecided: intern(undecided) };
}

/** Finds a rule under which every number compares with these literals by exact value. */
function exactRule(literals: readonly (bigint | number)[], isEquality: boolean): NumberRule | undefined {
  if (literals.every((one) => typeof one === 'bigint' && BigInt(Number(one)) === one)) return 'exact';
  // Rounding to a double only changes integers beyond 2^53, so it can't change their order against these literals.
  if (literals.every((one) => Math.abs(Number(one)) <= Number.MAX_SAFE_INTEGER)) return 'doubles';
  // No double equals these integers, so the rule `spelled`, by which an integer never equals a double, is exact.
  const areNoDoubles = literals.every((one) => typeof one === 'bigint' && BigInt(Number(one)) !== one);
  return isEquality && areNoDoubles ? 'spelled' : undefined;
}

function sourceOf(input: TermInput | undefined): ValueSource | undefined {
  return input?.from === 'payload' || input?.from === 'header' ? intern(input) : undefined;
}

function scalarOf(value: LiteralValue): Scalar {
  if (value === null) return { kind: 'null' };
  if (typeof value === 'boolean') return { kind: 'boolean', value };
  if (typeof value === 'string') return { kind: 'string', value };
  return typeof value === 'bigint' ? { kind: 'integer', value } : { kind: 'double', value };
}
