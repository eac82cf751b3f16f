/**
 * Plans `preview` and `diff` (docs/contract/scan-protocol.md §2). Both run as a scan of one filter that only counts, so
 * they read exactly as far as a real scan of the same range would.
 *
 * The request schema refuses numbers above the contract's bounds. The configured caps then lower them, as in a scan.
 */
import { refuse } from '../../../core/error-codes.js';
import { DEADLINE_MS_DEFAULT, MAX_EXAMINED_BYTES_DEFAULT, OFFSET_MAX } from '../../../core/limits/limits.js';
import { PREVIEW_EXAMINED_DEFAULT, PREVIEW_RECORDS_DEFAULT } from '../../../core/limits/service-limits.js';
import type { DiffRequest, PreviewEntry, PreviewRequest, RangeRequest } from '../../../api/preview.js';
import type { DiffTask, ExplainJob, PreviewTask } from '../task.js';
import { planFilterText } from './plan-filter.js';
import { parseRequestOffset } from './plan-offset.js';
import { planSegments } from './plan-segments.js';
import { planSchemas } from './plan-schemas.js';
import { planSource } from './plan.js';
import { NO_TOPIC } from './query.js';
import type { Budgets, FilterTextSpec, ScanSpec } from './spec.js';

/** The inputs of a plan other than the request. */
export interface RangeInput {
  readonly requestId: string;
  /** Instant of arrival on the process clock, in milliseconds. */
  readonly arrivedAtMs: number;
  /** The configured caps. */
  readonly caps: Budgets;
  /** Overrides both the default deadline and its cap. */
  readonly deadlineMs?: number;
}

export interface RangePlan {
  readonly spec: ScanSpec;
  /** The segments sent in the request, indexed by `SegmentSpec.place.inline`. They share the body's memory. */
  readonly inline: readonly Uint8Array[];
  /** Instant on the process clock, in milliseconds. */
  readonly deadlineAtMs: number;
}

export interface ExplainPlan<Job = ExplainJob> {
  /** It has one filter. For a diff, that is the entry `a`. */
  readonly scan: RangePlan;
  readonly job: Job;
}

/** Plans a preview, or throws a `Refusal` whose `field` points into the request. */
export function planPreview(
  request: PreviewRequest & Pick<PreviewTask, 'tenantField' | 'why'>,
  input: RangeInput,
): ExplainPlan<ExplainJob<PreviewTask>> {
  const { max_records: maxRecords = PREVIEW_RECORDS_DEFAULT, explain = false, tenantField, why } = request;
  return {
    scan: planRange(request, planEntry(request, ''), input),
    job: { kind: 'preview', maxRecords, explain, tenantField, why, found: null },
  };
}

/** Plans a diff, or throws a `Refusal` whose `field` points into the request. */
export function planDiff(request: DiffRequest, input: RangeInput): ExplainPlan<ExplainJob<DiffTask>> {
  const a = planEntry(request.a, '/a');
  return { job: { kind: 'diff', other: planEntry(request.b, '/b'), found: null }, scan: planRange(request, a, input) };
}

/** Plans the budgets and the request's `segments`. Records of a store or a broker come from a sample instead. */
export function planRange(
  request: RangeRequest,
  filter: FilterTextSpec,
  { requestId, arrivedAtMs, caps, deadlineMs }: RangeInput,
): RangePlan {
  const { segments, inline } = planSegments(request.segments ?? [], request.isolation);
  const budgets = {
    // Records are counted, never delivered: no page fills before the range ends.
    count: OFFSET_MAX,
    max_reply_bytes: OFFSET_MAX,
    pages: 1,
    progress_ms: OFFSET_MAX,
    max_examined: Math.min(request.max_examined ?? PREVIEW_EXAMINED_DEFAULT, caps.max_examined),
    max_examined_bytes: Math.min(MAX_EXAMINED_BYTES_DEFAULT, caps.max_examined_bytes),
    deadline_ms: deadlineMs ?? Math.min(DEADLINE_MS_DEFAULT, caps.deadline_ms),
  };
  const offset = request.from_offset === undefined ? 0 : parseRequestOffset(request.from_offset, '/from_offset');
  return {
    spec: {
      requestId,
      ...planSource(request.source ?? NO_TOPIC),
      partitionId: request.partition_id ?? 0,
      segments,
      filters: [{ id: 'preview', ...filter, start: { at: 'offset', offset, pointer: '/from_offset' } }],
      schemas: planSchemas(request.schemas),
      reply: 'count',
      encoding: 'json',
      framed: false,
      flushes: false,
      diagnostic: false,
      budgets,
    },
    inline,
    deadlineAtMs: arrivedAtMs + budgets.deadline_ms,
  };
}

/**
 * Plans an entry's filter. Its `id` is ignored, and so is `validate`, because a preview is there to find faults.
 * `start` is refused because `from_offset` sets the range.
 */
function planEntry(entry: PreviewEntry, field: string): FilterTextSpec {
  for (const name of ['revision', 'group'] as const) {
    if (entry[name] !== undefined) {
      refuse(
        'unsupported',
        `\`${name}\` isn't supported here. Send the filter itself, or use the group's own preview route.`,
        {
          field: `${field}/${name}`,
        },
      );
    }
  }
  if (entry.start !== undefined) {
    refuse('invalid_request', "`start` isn't supported in a preview or diff. Use `from_offset`.", {
      field: `${field}/start`,
    });
  }
  return planFilterText({ ...entry, validate: 'all' }, field);
}
