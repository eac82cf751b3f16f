/**
 * Checks a filter against the topics that its consumers read (docs/contract/filter-check.md).
 *
 * Invariants: it changes nothing, and a check that couldn't be run is reported as a finding too.
 */
import type { LogSource } from '../../../server/catalog/catalog.js';
import { withoutLists } from '../../../server/catalog/views/hiding.js';
import { askForAction } from '../../../core/access/advice.js';
import { asRefusal } from '../../../core/error-codes.js';
import type { GivenOptions } from '../../../core/options/filter-options.js';
import type { CheckSample, FilterCheck, Finding, ValidateReply, ValidateRequest } from '../../../api/filter-request.js';
import { hasCode, unchecked, withoutGuesses } from '../../../api/findings.js';
import type { RouteCall } from '../../../server/http/route.js';
import { visibleEntry } from '../../../server/http/routes/groups.js';
import type { WantedFilter } from '../routes/view-filter.js';
import { runValidation } from '../../../server/http/routes/warnings.js';
import { checkRecords } from './record-findings.js';
import { checkAsTenant } from './tenant-findings.js';
import { type CheckedTopic, findLog } from '../../../server/http/routes/find-log.js';
import { withTableFindings } from './table-findings.js';
import { viewFinding } from './topic-findings.js';

/**
 * The warnings of `validate` that mean a condition can't do what its author wants.
 */
export const MISTAKES: ReadonlySet<string> = new Set([
  'path_not_in_schema',
  'path_never_there',
  'type_never_compares',
  'never_true',
  'unknown_member',
]);

/** The warnings of `validate` about a test that is often a mistake, but can be right. */
const NOTES: ReadonlySet<string> = new Set(['null_not_missing', 'time_as_text', 'control_character']);

/** A topic whose records the consumers read. */
export interface Reading {
  readonly source: CheckedTopic;
  readonly group?: string;
  /** The store or broker that has the topic, if known. */
  readonly place?: LogSource | undefined;
  readonly sample?: CheckSample | undefined;
  /** Present if the consumers read the topic through a view. */
  readonly view?: { readonly isPrivate: boolean };
}

/** `wanted` must have been validated. Without it, only the topics are checked. */
export async function checkFilter(
  call: RouteCall,
  wanted: WantedFilter | undefined,
  readings: readonly Reading[],
): Promise<FilterCheck> {
  const entry = wanted && (await visibleEntry(call, wanted));
  // A saved filter has no `as_table`, so a view that uses one states `none` beside the filter's id.
  const filter = entry && { ...(wanted.as_table && { as_table: wanted.as_table }), ...entry };
  const checks: FilterCheck[] = [];
  if (wanted !== undefined && filter === undefined)
    checks.push({
      findings: [
        unchecked(
          'saved_not_checked',
          'the saved filter',
          `That needs filter:read on it. ${askForAction(['filter:read'], undefined)}`,
        ),
      ],
    });
  if (filter !== undefined && readings.length === 0)
    checks.push({ findings: findingsIn(await runValidation(call, filter, {})) });
  for (const reading of readings) checks.push(await checkOn(call, filter, reading));
  const findings = checks.flatMap((one) => one.findings);
  // Only a view has `records`, and it reads one topic.
  return { ...checks.at(-1), findings: [...new Map(findings.map((one) => [JSON.stringify(one), one])).values()] };
}

/** Turns "service busy" into a finding, so that the other findings are kept and a view can still be narrowed. */
export function checkFilterUnlessBusy(...given: Parameters<typeof checkFilter>): Promise<FilterCheck> {
  return checkFilter(...given).catch((thrown: unknown) => {
    const { code, detail } = asRefusal(thrown).problem;
    if (code !== 'unavailable' && code !== 'capacity_exhausted') throw thrown;
    return { findings: [unchecked('filter_not_checked', 'the filter', detail)] };
  });
}

async function checkOn(
  call: RouteCall,
  filter: (ValidateRequest & GivenOptions<'as_table'>) | undefined,
  reading: Reading,
): Promise<FilterCheck> {
  const { source, group, place, sample, view } = reading;
  const found = await findLog(call, source, place);
  const log = 'level' in found ? found : ((await viewFinding(call, found)) ?? found);
  if (filter === undefined) return { findings: 'level' in log ? [log] : [] };
  const request = { ...withoutLists(filter), ...('level' in found ? {} : found) };
  const summary = await runValidation(call, request, { ...source, ...(group !== undefined && { group }) });
  if ('level' in log) return { findings: [...findingsIn(summary), log] };
  const check = (tried: ValidateRequest): Promise<FilterCheck> => checkRecords(call, tried, summary, log, sample, view);
  const ofRecords = await (view && !sample ? checkAsTenant(call, filter, log, view.isPrivate, check) : check(filter));
  const readsMoreThanKey = summary.reads_payload || summary.reads_headers;
  const others = await withTableFindings(
    call,
    log,
    { view, asTable: filter.as_table, readsMoreThanKey },
    ofRecords.findings,
  );
  const hasSample = !others.some(hasCode('no_records', 'records_not_checked'));
  const ofText = hasSample ? withoutGuesses(findingsIn(summary)) : findingsIn(summary);
  return { ...ofRecords, findings: [...ofText, ...others] };
}

function findingsIn({ warnings }: ValidateReply): Finding[] {
  return warnings
    .filter(({ reason }) => MISTAKES.has(reason) || NOTES.has(reason))
    .map((warning) => ({ level: NOTES.has(warning.reason) ? 'note' : 'mistake', ...warning }));
}
