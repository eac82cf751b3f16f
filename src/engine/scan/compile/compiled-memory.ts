/**
 * Estimates the memory of compiled filters and programs, for the bounds of a worker's caches. It counts a filter's
 * parts, because its text says little: `in [1,2,3]` takes many times the memory of a string of the same length.
 * `test/engine/scan/compile/memory-estimates.long.test.ts` compares the estimates with the heap.
 */
import type { Problem } from '../../../core/error-codes.js';
import { countIndexEntries } from '../../filter/compiled/index-builder.js';
import { forEachLeaf, type Leaf, type Literal } from '../../filter/ir.js';
import { forEachTerm } from '../../filter/term.js';
import type { OutputRules } from '../output.js';
import type { FilterSetSpec, FilterSpec } from '../plan/spec.js';

export interface FilterMemory {
  readonly compiledBytes: number;
  /** What the filter adds to each program that it is part of, once it has been evaluated there. */
  readonly linkedBytes: number;
}

const COMPILED = { filter: 2000, leaf: 250, term: 250, literal: 110, character: 4, rewriter: 9000 };
const LINKED = { program: 32_000, filter: 1100, leaf: 350, term: 400, literal: 200, character: 2, table: 4500 };
const DECODED = { entry: 500, packedByte: 2 };

/** A node of the index, with its key in a table. */
const INDEX_ENTRY_BYTES = 400;

/** A compiled schema takes about this many times the size of its source. */
const SCHEMA_FACTOR = 20;

export const NO_MEMORY: FilterMemory = { compiledBytes: 0, linkedBytes: LINKED.filter };

export function filterMemory({ text }: FilterSpec, { lowered, rewriter, table }: OutputRules): FilterMemory {
  let [leaves, terms, literals] = [0, 0, 0];
  const count = (leaf: Leaf): void => {
    leaves += 1;
    if (leaf.node === 'expression') forEachTerm(leaf.term, () => void (terms += 1));
    else if (leaf.node === 'some' && leaf.where !== null) forEachLeaf(leaf.where, count);
    else if ('literals' in leaf) literals += literalCount(leaf.literals);
  };
  forEachLeaf(lowered.root, count);
  const bytesBy = (cost: typeof COMPILED | typeof LINKED): number =>
    cost.filter + leaves * cost.leaf + terms * cost.term + literals * cost.literal + text.length * cost.character;
  const rewriters = (rewriter === undefined ? 0 : 1) + (table === undefined ? 0 : 1);
  return {
    compiledBytes: bytesBy(COMPILED) + rewriters * COMPILED.rewriter,
    linkedBytes:
      bytesBy(LINKED) + countIndexEntries(lowered) * INDEX_ENTRY_BYTES + (table === undefined ? 0 : LINKED.table),
  };
}

/** Counts the values inside arrays and objects too. */
function literalCount(literals: Iterable<Literal>): number {
  let count = 0;
  for (const literal of literals) {
    count += 1;
    if (literal.kind === 'array') count += literalCount(literal.items);
    else if (literal.kind === 'object') count += literalCount(literal.members.values());
  }
  return count;
}

/** Counts the whole filter text: an error message may quote a substring, for which V8 keeps the whole string. */
export function problemMemory({ text }: FilterSpec, problem: Problem): FilterMemory {
  return { ...NO_MEMORY, compiledBytes: COMPILED.filter + 2 * (text.length + JSON.stringify(problem).length) };
}

/** Includes the program's filters and schemas, which it keeps alive even after their own caches evict them. */
export function programBytes(
  spec: FilterSetSpec,
  results: readonly ({ readonly memory: FilterMemory } | undefined)[],
): number {
  return results.reduce(
    (sum, result) => {
      const { compiledBytes, linkedBytes } = result?.memory ?? NO_MEMORY;
      return sum + compiledBytes + linkedBytes;
    },
    LINKED.program + schemaBytes(spec),
  );
}

export function schemaBytes({ schemas }: FilterSetSpec): number {
  return SCHEMA_FACTOR * schemas.reduce((sum, { bytes }) => sum + bytes, 0);
}

/** The memory of a spec or a list of filters after decoding, without `entriesBytes`. */
export function decodedBytes(packed: SharedArrayBuffer): number {
  return packed.byteLength * DECODED.packedByte;
}

/** The overhead of `count` entries in a list of filters, excluding the filter texts and the compiled filters. */
export function entriesBytes(count: number): number {
  return count * DECODED.entry;
}
