/**
 * Prices the tests that read a whole text, such as `contains`. Each takes up to 15 ms for a MiB, and a filter can have
 * hundreds. If a filter has many, they are charged to its work budget, and can fault like a regex. Most filters have
 * few, which stay free, so that indexes and prefilters may skip them.
 */
import { FREE_TEXT_TESTS_MAX } from '../../../core/limits/expression-limits.js';
import { NO_MATCH } from '../../../core/record/truth.js';
import { type CompareLeaf, forEachLeaf, type Leaf, type Predicate, type TextLeaf } from '../ir.js';

/** A glob with `?` between two stars is searched with one machine word for each 32 bytes of the pattern. */
const HAS_BIT_SEARCH = /^[^*]*\*[^?]*\?.*\*/s;

/** Sets `byteWork` in the leaves of a filter that has many such tests. Call it once, when the filter is lowered. */
export function priceTextTests(root: Predicate): void {
  const prices = new Map<{ byteWork?: number }, number>();
  forEachLeaf(root, (leaf) => {
    if ((leaf.node === 'text' || leaf.node === 'compare') && findPrice(leaf) > 0) prices.set(leaf, findPrice(leaf));
  });
  if (prices.values().reduce((sum, price) => sum + price, 0) <= FREE_TEXT_TESTS_MAX) return;
  for (const [leaf, price] of prices) leaf.byteWork = price;
}

function findPrice(leaf: TextLeaf | CompareLeaf): number {
  if (leaf.node === 'compare') return Number(leaf.op === 'contains' && leaf.literals[0]?.kind === 'string');
  const { kind, pattern, caseInsensitive } = leaf;
  if (kind === 'regex') return 0;
  const words = kind === 'glob' && HAS_BIT_SEARCH.test(pattern) ? Buffer.byteLength(pattern) >> 5 : 0;
  return Number(kind === 'contains' || kind === 'glob') + Number(caseInsensitive) + words;
}

/** The work that a leaf is charged for each byte of its text. 0 if it is free. */
export function byteWorkOf(leaf: Leaf): number {
  return leaf.node === 'text' || leaf.node === 'compare' ? (leaf.byteWork ?? 0) : 0;
}

/** Returns a leaf that is charged exactly like this `contains` with a string, but tests nothing. */
export function createExactChargeLeaf(leaf: CompareLeaf): TextLeaf {
  return { ...createChargeLeaf(leaf), chargedLiteral: (leaf.literals[0] as { value: string }).value };
}

/** Returns a leaf that is charged the most that this one can be, but tests nothing. */
export function createChargeLeaf({ source, byteWork = 0 }: TextLeaf | CompareLeaf): TextLeaf {
  const undecided = { missing: NO_MATCH, nullValue: NO_MATCH, incomparable: NO_MATCH, flagsMismatch: false } as const;
  return { node: 'text', source, kind: 'prefix', pattern: '', caseInsensitive: false, undecided, byteWork };
}
