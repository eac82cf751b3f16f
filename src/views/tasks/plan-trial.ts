/**
 * Plans a test of a view's `keep`, `hide` and `hash` lists on recent records (docs/contract/filter-check.md "Hidden
 * fields").
 */
import type { RangeRequest } from '../../api/preview.js';
import { type DefineRequest, planFilterText } from '../../engine/scan/plan/plan-filter.js';
import { type ExplainPlan, planRange, type RangeInput } from '../../engine/scan/plan/plan-preview.js';
import type { TrialTask } from './trial/trial-task.js';

type TrialRequest = DefineRequest &
  RangeRequest &
  Pick<TrialTask, 'latest' | 'ofKeys' | 'isPrivate'> & { readonly max_records?: number };

/**
 * The trial's deadline. A record costs several times as much as in a preview, and a view may be refused if too few are
 * read. With the 10 s of the preview before it, this stays below the 30 s for which a client waits.
 */
const TRIAL_MS = 15_000;

export function planTrial(request: TrialRequest, input: RangeInput): ExplainPlan {
  const { latest, ofKeys, isPrivate, max_records: maxRecords = 0 } = request;
  const deadlineMs = Math.min(TRIAL_MS, input.caps.deadline_ms);
  return {
    scan: planRange(request, planFilterText({ ...request, validate: 'all' }, ''), { deadlineMs, ...input }),
    job: { kind: 'trial', maxRecords, latest, ofKeys, isPrivate, found: null },
  };
}
