/**
 * The problems of a table whose view has left out changes that it couldn't judge. The catalog keeps them, so they reach
 * every replica, and last until the view has another filter. A change of its options repairs no table.
 */
import type { ViewProgress } from '../../server/catalog/catalog.js';
import { tableFormOf } from '../../core/options/filter-options.js';
import { faultAdvice, UNJUDGED_REASONS } from '../../core/record/fault-advice.js';
import type { ViewProblem } from '../../api/views.js';

/**
 * A fetch only counts such rows. `driftedFields` are the columns in which the watch for schema drift found a change.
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
