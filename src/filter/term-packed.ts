/**
 * Says whether the truth of a leaf rests on a part of the record that stayed packed (docs/contract/packed-values.md §4).
 * Such a leaf is unknown. Both evaluators first judge it on what can be seen, and then ask here.
 *
 * | the leaf | example | stands if it is |
 * |---|---|---|
 * | looks up a value inside the part | `event.tries > 2` | true or false, since a missing value decides nothing |
 * | asks what the part has, or takes it whole | `has(event.tries)`, `search("x")` | true, since a find is a find |
 * | does that under a `!`, `filter` or `map` of its own | `events.all(e, !has(e.tries))` | neither |
 */
import type { PackedParts } from '../codec/schema-source.js';
import { MATCH, type Truth, UNKNOWN } from '../core/record/truth.js';
import { type Leaf, sourcesOf } from './ir.js';
import { type LeafRead, readsOf } from './term-reads.js';
import { forEachTerm } from './term.js';

/** Returns the packed parts of the payload or the key, if it was read and has any. */
export type PackedOf = (part: LeafRead['part']) => PackedParts | undefined;

/** Returns words about the packed part that leaves the leaf unknown, or undefined if `truth` stands. */
export function packedCause(leaf: Leaf, truth: Truth, packedOf: PackedOf): string | undefined {
  const { negates, asksPresence, testsNull, lookups } = factsOf(leaf);
  if (truth === MATCH && !negates) return undefined;
  const isUnknown = truth === UNKNOWN;
  for (const read of readsOf(leaf)) {
    const found = packedOf(read.part)?.(read);
    if (found !== undefined && (!found.isInside || isUnknown)) return placed(read, found.detail);
  }
  for (const read of isUnknown || asksPresence ? lookups : []) {
    // A test for null may lie anywhere below an input, as in `events.exists(e, e.note == null)`.
    const isDeep = isUnknown && testsNull;
    const found = packedOf(read.part)?.({ ...read, isDeep });
    if (found !== undefined && (found.isInside || isDeep)) return placed(read, found.detail);
  }
  return undefined;
}

/** For a payload that stayed packed as a whole. */
export function wholePacked(detail: string): PackedParts {
  const part = { detail, isInside: false };
  return () => part;
}

function placed({ part }: LeafRead, detail: string): string {
  return part === 'key' ? `in the key, ${detail}` : detail;
}

interface LeafFacts {
  negates: boolean;
  asksPresence: boolean;
  testsNull: boolean;
  /** The paths of its inputs. `readsOf` leaves out those that are only tested for presence or null. */
  readonly lookups: readonly LeafRead[];
}

const FACTS = new WeakMap<Leaf, LeafFacts>();

function factsOf(leaf: Leaf): LeafFacts {
  if (FACTS.has(leaf)) return FACTS.get(leaf)!;
  const lookups = sourcesOf(leaf).flatMap((source): LeafRead[] => {
    if (source.from === 'key') return [{ part: 'key', path: source.keyPath, isDeep: false }];
    return source.from === 'payload' ? [{ part: 'payload', path: source.path, isDeep: false }] : [];
  });
  const facts = { negates: false, asksPresence: leaf.node === 'presence', testsNull: false, lookups };
  if (leaf.node === 'expression') {
    forEachTerm(leaf.term, (one) => {
      const { term } = one;
      facts.testsNull ||= term === 'constant' && one.value === null;
      facts.negates ||= term === 'not' || term === 'collect';
      facts.asksPresence ||= term === 'present';
    });
  }
  FACTS.set(leaf, facts);
  return facts;
}
