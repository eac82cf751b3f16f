/**
 * Checks the number of filter objects in a `net` filter (docs/contract/net-filter.md §1).
 *
 * The JSON reader checks the nesting, and `compile.ts` checks the size of the canonical text.
 */
import { NET_FILTERS_MAX } from '../../../../core/limits/limits.js';
import type { FilterReader } from '../filter-reader.js';
import type { NetNode } from './tree.js';

/** Refuses the first filter object over the limit. Ignored objects don't count. */
export function validateNet(reader: FilterReader, filter: NetNode): void {
  let filters = 0;
  const visit = (node: NetNode): void => {
    filters += 1;
    if (filters > NET_FILTERS_MAX) {
      const detail = `A filter may have at most ${NET_FILTERS_MAX} filter objects; this is number ${filters}.`;
      reader.refuse(node.spot, detail, { limit: NET_FILTERS_MAX, given: filters });
    }
    if (node.node === 'not') visit(node.child);
    else if (node.node !== 'eq') for (const child of node.children) visit(child);
  };
  visit(filter);
}
