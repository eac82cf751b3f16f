/** Summarises what a filter reads and costs, for the reply of `validate`. */
import { forEachLeaf, type Predicate, readsHeaders, readsPayload, sourcesOf } from '../ir.js';
import { type FilterCost, filterCost } from './cost.js';
import { sourceText } from './labels.js';

/** What a filter reads and what it costs, without running it. Lists are distinct, in order of first appearance. */
export interface FilterSummary {
  readonly readsPayload: boolean;
  readonly readsHeaders: boolean;
  /** Paths as the filter's language spells them. */
  readonly paths: readonly string[];
  /** The paths that have a presence test, such as `has(a)`. */
  readonly optionalPaths: readonly string[];
  readonly headerKeys: readonly string[];
  readonly cost: FilterCost;
}

/** Returns the cost of a predicate tree, and its distinct paths and header keys in written order. */
export function summarize(root: Predicate): FilterSummary {
  const paths = new Set<string>();
  const optionalPaths = new Set<string>();
  const headerKeys = new Set<string>();
  forEachLeaf(root, (leaf) => {
    for (const source of sourcesOf(leaf)) {
      if (source.from === 'header') headerKeys.add(source.key);
      else if (source.from === 'search') paths.add('payload');
      else if (
        source.from !== 'record' &&
        source.from !== 'key' &&
        source.from !== 'headers' &&
        leaf.node !== 'constant'
      ) {
        paths.add(sourceText(source));
        if (leaf.node === 'presence') optionalPaths.add(sourceText(source));
      }
    }
  });
  return {
    readsPayload: readsPayload(root),
    readsHeaders: readsHeaders(root),
    paths: [...paths],
    optionalPaths: [...optionalPaths],
    headerKeys: [...headerKeys],
    cost: filterCost(root),
  };
}
