/** Plans a `fields` request (docs/contract/logs.md §7 "Fields"). It reads the same records as a preview would. */
import { planReading } from './plan-filter.js';
import { type ExplainPlan, planRange, type RangeInput } from './plan-preview.js';
import type { FieldsRequest } from '../../../api/browse/fields.js';

export function planFields(request: FieldsRequest, input: RangeInput): ExplainPlan {
  return { scan: planRange(request, planReading(request), input), job: { kind: 'fields', found: null } };
}
