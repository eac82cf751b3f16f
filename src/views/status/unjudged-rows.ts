/**
 * Reports that a view of a database table's change events has left out changes that its filter couldn't evaluate, so
 * readers' copies of the table may be wrong. The catalog stores these problems, so they reach every replica. They last
 * until the view has another filter, because changing only its options doesn't repair those copies.
 */
import type { ViewProgress } from '../../server/catalog/catalog.js';
import { tableFormOf } from '../../core/options/filter-options.js';
import { faultAdvice, UNJUDGED_REASONS } from '../../core/record/fault-advice.js';
import type { ViewProblem } from '../../api/views.js';

/**
 * `driftedFields` are the columns in which schema drift was detected. A Fetch counts such rows, but names no column.
 */
export function unjudgedRowProblems(
  progress: ViewProgress | undefined,
  driftedFields: readonly string[] = [],
): ViewProblem[] {
  const columns = driftedFields.length > 0 ? ` Changed: ${driftedFields.join(', ')}.` : '';
  const readsOldRows = tableFormOf(progress?.revision?.beside ?? {}) === 'debezium';
  const lasts = (code: string): boolean => code !== 'old_row_unsure' || readsOldRows;
  return UNJUDGED_REASONS.filter((code) => progress?.unjudged.includes(code) && lasts(code)).map((code) => ({
    code,
    detail: `The view has left out changes that it can't judge, so readers' tables may be wrong.${code === 'column_changed' ? columns : ''} ${faultAdvice({ reason: code })}`,
  }));
}
