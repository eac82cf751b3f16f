/** Plans the trial of a view's lists on recent records (docs/contract/filter-check.md "Hidden fields"). */
import type { RangeRequest } from '../../wire/preview.js';
import type { TrialTask } from '../task.js';
import { type DefineRequest, planFilterText } from './plan-filter.js';
import { type ExplainPlan, planRange, type RangeInput } from './plan-preview.js';

type TrialRequest = DefineRequest &
  RangeRequest &
  Pick<TrialTask, 'latest' | 'ofKeys' | 'isPrivate'> & { readonly max_records?: number };

export function planTrial(request: TrialRequest, input: RangeInput): ExplainPlan {
  const { latest, ofKeys = {}, isPrivate = false, max_records: maxRecords = 0 } = request;
  return {
    scan: planRange(request, planFilterText({ ...request, validate: 'all' }, ''), input),
    job: { kind: 'trial', maxRecords, latest, ofKeys, isPrivate, found: null },
  };
}
