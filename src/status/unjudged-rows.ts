/**
 * The problems of a table whose view has left out changes that it couldn't judge. They last as long as the counts do
 * (`group-tallies.ts`), so until the view is changed.
 */
import { faultAdvice } from '../core/record/fault-advice.js';
import type { LeftOut } from '../wire/page.js';
import type { ViewProblem } from '../wire/views.js';

const CODES = ['column_changed', 'old_row_unsure'] as const;

export function unjudgedRowProblems(leftOut: Readonly<LeftOut> = {}): ViewProblem[] {
  return CODES.filter((code) => code in leftOut).map((code) => ({
    code,
    detail: `The view has left out changes that it can't judge, so readers' tables may be wrong. ${faultAdvice({ reason: code })}`,
  }));
}
