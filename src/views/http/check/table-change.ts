/**
 * Says what a change of a view does to its readers' tables (docs/guides/copy-part-of-a-table.md "Change the filter").
 */
import { REBUILD } from '../../../server/catalog/views/table-form.js';
import { differInCelVersion } from '../../../core/options/cel-version.js';
import { tableFormOf } from '../../../core/options/filter-options.js';
import type { Finding } from '../../../api/filter-request.js';
import { mistake, note } from '../../../api/findings.js';
import type { ViewChange } from './view-change.js';

export function tableChangeFindings({ last, definition, isStrict }: ViewChange): Finding[] {
  const before = last.delivery?.definition;
  if (before === undefined) return [];
  const [old, next] = [tableFormOf(before.beside), tableFormOf(definition.beside)];
  const isSameFilter = before.digest === definition.digest && !differInCelVersion(before, definition);
  if (old === next && (old === undefined || isSameFilter)) return [];
  if (next === undefined)
    return [note('table_changed', "Without as_table, rows that stop matching stay in readers' tables.")];
  if (old === undefined || isSameFilter)
    return [note('table_changed', `Rows that have left the view earlier may still be in readers' tables. ${REBUILD}`)];
  // Only a note under `views.strict`: that setting is about leaks, and would refuse a mistake with no way to override.
  const hint = `Readers' tables keep the rows that only the old filter selects, and lack those that only the new one does. If the new filter only covers both forms of a changed column, there are no such rows, and nothing needs a rebuild. ${REBUILD}`;
  return [(isStrict ? note : mistake)('table_changed', hint)];
}
