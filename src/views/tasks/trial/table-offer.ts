/** The words in which a view of a table is asked to state `as_table`, after a trial or a look at the topic's settings. */
import type { TableForm } from '../../../core/options/filter-options.js';
import type { Finding } from '../../../api/filter-request.js';
import { mistake } from '../../../api/findings.js';

/** `fact` is a clause that says why the topic holds a table. `offer` says which form fits, in whole sentences. */
export function unstatedTableFinding(fact: string, offer: string): Finding {
  const hint =
    `${fact}, and the filter reads more than the key, so the view must state as_table. Without a form, a reader that ` +
    `keeps a table is left with rows that were deleted or no longer match. ${offer} If readers want only the matching ` +
    'records, add as_table = "none" (--as-table none).';
  return mistake('as_table_missing', hint);
}

export function offerOfForm(form: TableForm): string {
  return `For such readers, use as_table = "${form}" (--as-table ${form})`;
}

/** `condition` is a sentence on what else the filter needs. */
export function offerOfUpsert(isPrivate: boolean, condition = ''): string {
  const scope = isPrivate ? 'Its tombstones show keys, so the filter must also test record.key.' : '';
  return [`${offerOfForm('upsert')}, if they delete a row at a tombstone.`, condition, scope].filter(Boolean).join(' ');
}
