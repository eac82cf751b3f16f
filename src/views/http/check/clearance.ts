/**
 * Decides whether a view or a group may get a filter (docs/contract/filter-check.md "Refusals"). It runs the checks of
 * `POST /v1/filters/check`, and refuses the change if they find a mistake that the caller hasn't overruled.
 *
 * Invariant: the checks run with the caller's grants, so a refusal reveals no more than the check routes would. A
 * missing grant gives a finding the level `unchecked`.
 */
import type { Definition, ViewUse } from '../../../server/catalog/catalog.js';
import { allowsMoreSchemas, selectionOf } from '../../../server/catalog/selection.js';
import { listsIn } from '../../../server/catalog/views/hiding.js';
import { checkPrivateFilter } from '../../../server/catalog/views/privacy.js';
import { refuse } from '../../../core/error-codes.js';
import { differInCelVersion, withKeptCelVersion } from '../../../core/options/cel-version.js';
import type { Finding } from '../../../api/filter-request.js';
import { type Consent, isWaivable, mayOverrule, reasonsOf, refusedFindings, withLevel } from '../../../api/findings.js';
import type { GroupCall, RouteCall } from '../../../server/http/route.js';
import { authorFields, unlessNotFound } from '../../../server/http/routes/catalog-change.js';
import { definitionIn } from '../../../server/http/routes/groups.js';
import type { WantedFilter } from '../routes/view-filter.js';
import { consumersOfGroup } from './consumers.js';
import { checkFilterUnlessBusy } from './filter-findings.js';
import { listFindings } from './list-findings.js';
import { checkNewView } from './name-findings.js';
import { compareChange, type ViewRequest } from './view-change.js';
import { changeFindings, checkViewChange } from './view-findings.js';

export interface Clearance {
  readonly warnings: readonly Finding[];
  /** The view's version when checked. The change is applied only if it still matches. */
  readonly mark: string;
}

/** Matches no version, so the catalog applies nothing. */
const NO_MARK = '';

/** Throws `conflict` with the findings if the view may not get the filter. */
export async function clearView(
  call: RouteCall,
  request: ViewRequest,
  use: ViewUse,
  { overrule, isStrict }: Consent,
): Promise<Clearance> {
  const definition = await definitionIn(call, use.use);
  if (use.private) checkPrivateFilter(definition);
  const change = await compareChange(call, request, definition);
  const { view, last } = change;
  const present = last.state === 'living' ? last.delivery?.definition : undefined;
  if (change.isUnchanged || (present && !request.isReplacing && needsReplace(present, change.definition)))
    return { warnings: changeFindings(change), mark: last.mark };
  const isExistingView = last.state === 'living';
  const { warnings = [], notes = [] } = isExistingView ? {} : await checkNewView(call, view.topic, view.private);
  const findings = [...[...warnings, ...notes].map(withLevel), ...(await checkViewChange(call, change)).findings];
  const consent = { overrule, isStrict: isStrict || change.isStrict, isExistingView: isExistingView && !isStrict };
  return { warnings: warningsOrRefusal(call, findings, consent, change.isStrict), mark: last.mark };
}

/** True if, without `replace`, the catalog refuses `next` anyway, and says that there is another filter. */
function needsReplace(present: Definition, next: Definition): boolean {
  return selectionOf(present) !== selectionOf(next) && !allowsMoreSchemas(present, next);
}

/**
 * A retry gets its stored outcome without checks. If a failover has lost that outcome, NO_MARK keeps the unchecked
 * change from being applied.
 */
export function clearanceOfRetry({ view, wanted }: ViewRequest): Clearance {
  const lists = listsIn(wanted);
  return { warnings: listFindings(view, lists, lists), mark: NO_MARK };
}

/** Returns the findings, or throws `conflict` with them if the group may not get the filter. */
export async function clearGroup(
  call: GroupCall,
  wanted: WantedFilter,
  definition: Definition,
  isReplacing: boolean,
  consent: Consent,
): Promise<Finding[]> {
  const { stream, topic, group } = call.group;
  const binding = (await unlessNotFound(() => call.catalog().group(call.group)))?.binding;
  const present = binding && (await unlessNotFound(() => call.catalog().revision(binding.filter_id, binding.revision)));
  const next = withKeptCelVersion(definition, present);
  // Programs send their filter at each start.
  if (present && (selectsSame(present, next) || (!isReplacing && needsReplace(present, next)))) return [];
  const { readings } = await consumersOfGroup(call, { stream, topic }, group);
  const { findings } = await checkFilterUnlessBusy(call, wanted, readings);
  return warningsOrRefusal(call, findings, consent, false);
}

function selectsSame(a: Definition, b: Definition): boolean {
  return selectionOf(a) === selectionOf(b) && !differInCelVersion(a, b);
}

/** A refusal's message repeats the findings' hints, for clients that don't read the member `findings`. */
function warningsOrRefusal(
  call: RouteCall,
  findings: Finding[],
  consent: Consent,
  isStrictService: boolean,
): Finding[] {
  const mistakes = findings.filter(({ level }) => level === 'mistake');
  const reasons = reasonsOf(mistakes);
  const refused = refusedFindings(findings, consent);
  if (refused.length === 0) {
    if (reasons.length > 0) call.log.info({ ...authorFields(call), reasons }, 'findings overruled');
    // A topic is often still empty, so that is worth a note only to a caller who insists on the check.
    return consent.isStrict ? findings : findings.filter(({ reason }) => reason !== 'no_records');
  }
  const isOverrulable = !consent.isStrict && mistakes.every(mayOverrule);
  const cause = refused.some(({ level }) => level === 'mistake') ? 'found a likely mistake' : "couldn't be made";
  const sentences = [
    `Nothing was changed, because a check ${cause}.`,
    ...refused.map(({ reason, hint }) => `${reason}: ${hint}`),
    ...(isOverrulable ? [`If that is meant, add "overrule": ${JSON.stringify(reasons)}.`] : []),
    ...(isStrictService && !refused.every(isWaivable) ? ['With views.strict, no finding can be overruled.'] : []),
  ];
  refuse('conflict', sentences.join(' '), {
    findings,
    ...(isOverrulable && { overrule: reasons }),
    ...(isStrictService && { is_strict: true }),
  });
}
