/**
 * Finds negations in a `laser` filter that leave out records without a value (`not_over_missing`).
 *
 * `status ne "deleted"` and `not (status eq "deleted")` are both unknown if `status` is missing or null. A *source* is
 * the field or header that a leaf tests. A source is *settled*, and needs no warning, if the filter handles its absence
 * explicitly: the filter either selects records where it is missing or null, or requires it to be present.
 */
import { sourceText } from '../../advice/labels.js';
import { isAlwaysDecided, kindsMatched, matchesMissing, VALUE_KINDS } from '../../advice/leaf-overlap.js';
import type { ValueLeaf } from '../../ir.js';
import { shown } from '../filter-reader.js';
import { lowerLeaf } from './lower.js';
import { isLeaf, type ParsedLaserNode } from './tree.js';

type Group = ParsedLaserNode & { readonly node: 'all' | 'any' };

/** Returns a key that is the same for leaves with the same source. */
export function sourceKey({ source }: ValueLeaf): string {
  return `${source.from} ${sourceText(source)}`;
}

/** Names a leaf's source for a hint. */
export function sourceName({ source }: ValueLeaf): string {
  return source.from === 'header' ? `header \`${shown(source.key)}\`` : `\`${shown(sourceText(source))}\``;
}

/** Returns the sources that a group settles for its children. `absent` in an `any` isn't enough: it misses null. */
export function settledBy({ node, children }: Group): string[] {
  const settles = (leaf: ValueLeaf): boolean =>
    node === 'any' ? matchesMissing(leaf) && matchesNull(leaf) : !matchesMissing(leaf) && !isNeThatCanBeUnknown(leaf);
  return children.filter(isLeaf).map(lowerLeaf).filter(settles).map(sourceKey);
}

/** Returns the hint for a `not` or a `ne` that is unknown for a source which isn't settled. */
export function missingHint(node: ParsedLaserNode, settled: ReadonlySet<string>): string | undefined {
  const test = node.node === 'not' ? node.child : node;
  const leaf = findLeafUnknownIfMissing(test, settled, true);
  if (leaf === undefined || (test === node && !isNeThatCanBeUnknown(leaf))) return undefined;
  const effect =
    test === node
      ? '`ne` is unknown and does not select the record.'
      : 'the test and its negation are both unknown and do not select the record.';
  if (leaf.source.from === 'header') return `If ${sourceName(leaf)} is missing, ${effect}`;
  const field = sourceText(leaf.source);
  const nullTest = (op: string): string => JSON.stringify({ pred: { field, op, value: { kind: 'null' } } });
  // For a negated group, adding `eq null` in an `any` would also select records that the group's other tests reject.
  const advice = isLeaf(test)
    ? `To select it, put this node in an \`any\` with ${nullTest('eq')} (\`absent\` leaves out null). ` +
      'To exclude it explicitly, use an `all` with `ne` null.'
    : `To count that as no match, put the test of that field in an \`all\` with ${nullTest('ne')}.`;
  return `If ${sourceName(leaf)} is missing or null, ${effect} ${advice}`;
}

function matchesNull(leaf: ValueLeaf): boolean {
  return (kindsMatched(leaf) & VALUE_KINDS.null) !== 0;
}

function isNeThatCanBeUnknown(leaf: ValueLeaf): boolean {
  return (leaf.node === 'compare' || leaf.node === 'coerce') && leaf.op === 'ne' && !isAlwaysDecided(leaf);
}

/** Returns the first leaf that is unknown if its field has no value, ignoring the sources in `settled`. */
function findLeafUnknownIfMissing(
  node: ParsedLaserNode,
  settled: ReadonlySet<string>,
  isNegated: boolean,
): ValueLeaf | undefined {
  if (isLeaf(node)) {
    const leaf = lowerLeaf(node);
    return isAlwaysDecided(leaf) || settled.has(sourceKey(leaf)) ? undefined : leaf;
  }
  if (node.node === 'not') return findLeafUnknownIfMissing(node.child, settled, !isNegated);
  const below = new Set([...settled, ...decidedWhereMissing(node, isNegated)]);
  return node.children
    .map((child) => findLeafUnknownIfMissing(child, below, isNegated))
    .find((leaf) => leaf !== undefined);
}

/**
 * Returns the sources whose absence alone decides the group, like `present(a)` in an `all`. If the absence makes the
 * filter select the record, a null value must decide the group in the same way.
 */
function decidedWhereMissing({ node, children }: Group, isNegated: boolean): string[] {
  const isAny = node === 'any';
  const selects = isAny !== isNegated;
  const decides = (leaf: ValueLeaf): boolean =>
    isAlwaysDecided(leaf) && matchesMissing(leaf) === isAny && (!selects || matchesNull(leaf) === isAny);
  return children.filter(isLeaf).map(lowerLeaf).filter(decides).map(sourceKey);
}
