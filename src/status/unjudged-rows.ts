/**
 * The problems of a table whose view has left out changes that it couldn't judge. The catalog keeps them, so they reach
 * every replica, and last until the view has another revision.
 */
import type { ViewProgress } from '../catalog/catalog.js';
import { faultAdvice } from '../core/record/fault-advice.js';
import type { ViewProblem } from '../wire/views.js';

/** The reasons for leaving out a record that are problems too. */
export const UNJUDGED_REASONS = ['column_changed', 'old_row_unsure'] as const;

export function unjudgedRowProblems(progress: ViewProgress | undefined): ViewProblem[] {
  return UNJUDGED_REASONS.filter((code) => progress?.unjudged.includes(code)).map((code) => ({
    code,
    detail: `The view has left out changes that it can't judge, so readers' tables may be wrong. ${faultAdvice({ reason: code })}`,
  }));
}
