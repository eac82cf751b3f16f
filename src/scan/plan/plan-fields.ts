/** Plans `fields` (docs/contract/topics.md "Fields") as a preview. Its filter only says how payloads are read. */
import type { FieldsRequest } from '../../wire/browse/fields.js';
import { planFilterText } from './plan-filter.js';
import { type ExplainPlan, planRange, type RangeInput } from './plan-preview.js';

export function planFields(request: FieldsRequest, input: RangeInput): ExplainPlan {
  const filter = planFilterText({ ...request, dialect: 'cel', filter_text: 'payload != null' }, '');
  return { scan: planRange(request, filter, input), job: { kind: 'fields', found: null } };
}
