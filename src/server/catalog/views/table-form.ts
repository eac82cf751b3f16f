/** Keeps a view from losing `as_table` by accident (docs/contract/views.md "Routes"). */
import { refuse } from '../../../core/error-codes.js';
import { type GivenOptions, tableFormOf } from '../../../core/options/filter-options.js';

export const REBUILD =
  'To rebuild a table, stop its reader, empty the table, reset its group to the earliest offset, and start it again. ' +
  'If the base no longer has every row, or a column has changed, follow "Rebuild the copy" in ' +
  'docs/guides/copy-part-of-a-table.md instead, which takes a new snapshot.';

/** Throws `conflict` if the view's `as_table` would change. Call this only for a request that leaves out `as_table`. */
export function checkSameForm(view: string, before: GivenOptions<'as_table'>, after: GivenOptions<'as_table'>): void {
  const [old, next] = [before, after].map((options) => tableFormOf(options) ?? 'none');
  if (old === next) return;
  const detail =
    `The view ${view} has as_table = "${old}", and the new filter doesn't. Repeat that beside the filter's text, which ` +
    `can't be a saved one. To change it, give as_table = "${next}" (--as-table ${next}).`;
  refuse('conflict', detail);
}
