/**
 * Lowers a `net` tree to the IR (docs/contract/net-filter.md §2 and the sections after it).
 *
 * The language is two-valued: an equality is true or false for every value, and never flags a mismatch.
 *
 * | literal | missing | explicit null | other type | same type |
 * |---|---|---|---|---|
 * | null | no match | match | no match | |
 * | any other | no match | no match | no match | by deep equality |
 */
import { DEPTH_CEILING, PATH_INDEX_MAX, PAYLOAD_BYTES_CEILING } from '../../../../core/limits/limits.js';
import { MATCH, NO_MATCH } from '../../../../core/record/truth.js';
import type { FilterOptions } from '../compiled-filter.js';
import type { Literal, LoweredFilter, Predicate, Step, Undecided } from '../../ir.js';
import { payloadSource } from '../steps.js';
import type { NetNode } from './tree.js';

const DIFFERS: Undecided = { missing: NO_MATCH, nullValue: NO_MATCH, incomparable: NO_MATCH, flagsMismatch: false };
const EQUALS_NULL: Undecided = { ...DIFFERS, nullValue: MATCH };

/** Lowers a validated filter. It reads no headers, so only the fault policy has any effect. */
export function lowerNet(filter: NetNode, digest: string, options: FilterOptions): LoweredFilter {
  return {
    digest,
    codec: options.codec,
    faultPolicy: options.faultPolicy,
    ...(options.faultPolicy === 'drop' && { tooLargePolicy: 'stop' }),
    foreignPolicy: options.foreignPolicy,
    mismatchPolicy: options.mismatchPolicy,
    schemaRefs: options.schemaRefs,
    payloadBytesMax: PAYLOAD_BYTES_CEILING,
    depthMax: DEPTH_CEILING,
    heedsHeaders: false,
    root: lowerNode(filter),
  };
}

function lowerNode(node: NetNode): Predicate {
  switch (node.node) {
    case 'and':
    case 'or': {
      const children = node.children.map(lowerNode);
      const [only] = children;
      // An empty `$and` is false, like an empty `$or`. It still reads the payload, because a broken one is a fault.
      if (only === undefined) return { node: 'constant', source: { from: 'payload', path: [] }, truth: NO_MATCH };
      return children.length === 1 ? only : { node: node.node === 'and' ? 'all' : 'any', children };
    }
    case 'not':
      return { node: 'not', child: lowerNode(node.child) };
    case 'eq':
      return lowerEquality(node.path, node.value);
  }
}

function lowerEquality(path: string, literal: Literal): Predicate {
  return {
    node: 'compare',
    source: payloadSource(stepsOf(path), path),
    op: 'eq',
    literals: [literal],
    numbers: 'spelled',
    undecided: literal.kind === 'null' ? EQUALS_NULL : DIFFERS,
  };
}

/**
 * Splits a path at every dot; the empty path has no segments (docs/contract/net-filter.md §3). A segment is also an
 * index if it consists of digits (leading zeros and one plus sign are allowed) and is at most `PATH_INDEX_MAX`.
 */
export function stepsOf(path: string): readonly Step[] {
  if (path === '') return [];
  return path.split('.').map((key) => {
    const index = /^\+?[0-9]+$/.test(key) ? Number(key) : Infinity;
    return { key, index: index <= PATH_INDEX_MAX ? index : -1 };
  });
}
