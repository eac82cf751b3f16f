/**
 * Decides whether a leaf's result depends on a *packed* part of the record: a compressed or embedded value that
 * couldn't be decoded (docs/contract/typed-values.md "Records that stay packed"). Such a leaf is unknown. Both
 * evaluators first evaluate the leaf on the visible values, and then call `packedCause`.
 *
 * | the leaf | example | its result is kept if it is |
 * |---|---|---|
 * | looks up a value inside the part | `event.tries > 2` | true or false: a missing value would give unknown |
 * | tests what the part has, or uses it whole | `has(event.tries)`, `search("x")` | true: more data can't undo a hit |
 * | does so under its own `!`, `filter` or `map` | `events.all(e, !has(e.tries))` | never kept |
 */
import type { PackedParts } from '../codec/schema-source.js';
import { MATCH, type Truth, UNKNOWN } from '../../core/record/truth.js';
import type { Leaf } from './ir.js';
import { type LeafRead, lookupsOf, readsOf } from './term-reads.js';
import { forEachTerm } from './term.js';

/** Returns the packed parts of the payload or the key, if it was read and has any. */
export type PackedOf = (part: LeafRead['part']) => PackedParts | undefined;

/** Returns a message about the packed part that makes the leaf unknown, or undefined if `truth` is kept. */
export function packedCause(leaf: Leaf, truth: Truth, packedOf: PackedOf): string | undefined {
  const { negates, asksPresence } = factsOf(leaf);
  if (truth === MATCH && !negates) return undefined;
  const isUnknown = truth === UNKNOWN;
  for (const read of readsOf(leaf)) {
    const found = packedOf(read.part)?.(read);
    if (found !== undefined && (!found.isInside || isUnknown)) return withKeyPrefix(read, found.detail);
  }
  for (const read of isUnknown || asksPresence ? lookupsOf(leaf) : []) {
    const found = packedOf(read.part)?.(read);
    if (found !== undefined && (found.isInside || isUnknown)) return withKeyPrefix(read, found.detail);
  }
  return undefined;
}

/** For a payload that stayed packed as a whole. */
export function wholePacked(detail: string): PackedParts {
  const part = { detail, isInside: false };
  return () => part;
}

function withKeyPrefix({ part }: LeafRead, detail: string): string {
  return part === 'key' ? `in the key, ${detail}` : detail;
}

interface LeafFacts {
  negates: boolean;
  asksPresence: boolean;
}

const FACTS = new WeakMap<Leaf, LeafFacts>();

function factsOf(leaf: Leaf): LeafFacts {
  if (FACTS.has(leaf)) return FACTS.get(leaf)!;
  const facts = { negates: false, asksPresence: leaf.node === 'presence' };
  if (leaf.node === 'expression') {
    forEachTerm(leaf.term, ({ term }) => {
      facts.negates ||= term === 'not' || term === 'collect';
      facts.asksPresence ||= term === 'present';
    });
  }
  FACTS.set(leaf, facts);
  return facts;
}
