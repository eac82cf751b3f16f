/**
 * Decides whether `PUT` may save a view (docs/contract/views.md "Strict views"). Under `views.strict` it runs
 * the checks that the commands ask for, through the same functions.
 *
 * Invariant: the checks run with the caller's grants, so a refusal tells no more than the check routes would. A missing
 * grant makes a finding `unchecked`, which stops every change that shows more.
 */
import type { ViewUse } from '../../../server/catalog/catalog.js';
import { listsIn } from '../../../server/catalog/views/hiding.js';
import { checkPrivateFilter } from '../../../server/catalog/views/privacy.js';
import { refuse } from '../../../core/error-codes.js';
import type { Finding } from '../../../api/filter-request.js';
import { isWaivable, withLevel, refusedFindings } from '../../../api/findings.js';
import type { RouteCall } from '../../../server/http/route.js';
import { ifThere } from '../../../server/http/routes/catalog-change.js';
import { definitionIn } from '../../../server/http/routes/groups.js';
import { listFindings } from './list-findings.js';
import { checkNewView } from './name-findings.js';
import { compareChange, type ViewChange, type ViewRequest } from './view-change.js';
import { changeFindings, checkViewChange } from './view-findings.js';

export interface Clearance {
  readonly warnings: readonly Finding[];
  /** Under `views.strict`, the catalog must apply the change only while the name has this mark. */
  readonly mark?: string;
}

/** No name has this mark. */
const NO_MARK = '';

/** Throws `conflict` with the findings if `views.strict` refuses the change. */
export async function clearanceOf(call: RouteCall, request: ViewRequest, use: ViewUse): Promise<Clearance> {
  if (!call.config.views.strict) {
    // The catalog rejects a revision that doesn't exist, and that outcome is stored.
    const definition = await ifThere(() => definitionIn(call, use.use));
    return { warnings: definition ? changeFindings(await compareChange(call, request, definition)) : [] };
  }
  const definition = await definitionIn(call, use.use);
  if (use.private) checkPrivateFilter(definition);
  const change = await compareChange(call, request, definition);
  const findings = change.isStrict ? await strictFindings(call, change, use.replace === true) : changeFindings(change);
  return { warnings: findings, mark: change.last.mark };
}

/** A retry gets its first outcome unchecked. If a failover has just lost that, nothing may be applied in its place. */
export function clearanceOfRetry({ config }: RouteCall, { view, wanted }: ViewRequest): Clearance {
  const lists = listsIn(wanted);
  return { warnings: listFindings(view, lists, lists), ...(config.views.strict && { mark: NO_MARK }) };
}

/** As in the commands, a replacement doesn't check the view's name. */
async function strictFindings(call: RouteCall, change: ViewChange, isReplacing: boolean): Promise<Finding[]> {
  const { view, last } = change;
  const ofFilter = (await checkViewChange(call, change)).findings;
  const { warnings = [] } = isReplacing ? {} : await checkNewView(call, view.topic, view.private);
  const findings = [...warnings.map(withLevel), ...ofFilter];
  const refused = refusedFindings(findings, last.state === 'living');
  if (refused.length > 0) refuse('conflict', refusalText(refused), { findings });
  return findings;
}

/** It has the hints too, for the programs that don't know `findings`. */
function refusalText(refused: readonly Finding[]): string {
  const hints = refused.map(({ reason, hint }) => `${reason}: ${hint}`);
  const advice = refused.every(isWaivable)
    ? []
    : ['To do without a check, make the change on a replica that runs without views.strict.'];
  return ['Nothing was changed, because this service has views.strict.', ...hints, ...advice].join(' ');
}
