/** Plans the trial of a view's lists on recent records (docs/contract/filter-check.md "Hidden fields"). */
import type { RegistrySchema } from '../../codec/schema-source.js';
import type { RangeRequest } from '../../wire/preview.js';
import type { TrialTask } from '../task.js';
import { type DefineRequest, planFilterText } from './plan-filter.js';
import { type ExplainPlan, planRange, type RangeInput } from './plan-preview.js';

/** What the registry has under one subject of the topic. */
export interface SubjectSchemas {
  /** The latest one. */
  readonly schema?: RegistrySchema | undefined;
  /** Its other versions, newest first, and whether still older ones were left out. */
  readonly earlier?: { readonly schemas: readonly RegistrySchema[]; readonly isCut: boolean };
  /** Why some or all of that isn't known. */
  readonly failure?: string;
}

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

/** Returns the schemas that the first slice compiles. */
export function schemasOf({ latest, ofKeys = {} }: TrialTask): RegistrySchema[] {
  return [latest, ofKeys].flatMap(({ schema, earlier }) => [...(schema ? [schema] : []), ...(earlier?.schemas ?? [])]);
}
