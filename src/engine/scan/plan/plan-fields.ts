/** Plans `fields` (docs/contract/logs.md §7 "Fields"), which reads the records that a preview would. */
import { planReading } from './plan-filter.js';
import { type ExplainPlan, planRange, type RangeInput } from './plan-preview.js';
import type { FieldsRequest } from '../../../api/browse/fields.js';

export function planFields(request: FieldsRequest, input: RangeInput): ExplainPlan {
  return { scan: planRange(request, planReading(request), input), job: { kind: 'fields', found: null } };
}
