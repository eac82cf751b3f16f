/**
 * Decides whether `PUT` may save a view (docs/contract/views.md "Strict views"). Under `views.strict` it runs the same
 * checks as `POST /v1/filters/check`, and refuses the change if they find a mistake.
 *
 * Invariant: the checks run with the caller's grants, so a refusal reveals no more than the check routes would. A
 * missing grant gives a finding the level `unchecked`, which blocks any change that lets the view show more data.
 */
import type { ViewUse } from '../../../server/catalog/catalog.js';
import { listsIn } from '../../../server/catalog/views/hiding.js';
import { checkPrivateFilter } from '../../../server/catalog/views/privacy.js';
import { refuse } from '../../../core/error-codes.js';
import type { Finding } from '../../../api/filter-request.js';
import { isWaivable, withLevel, refusedFindings } from '../../../api/findings.js';
import type { RouteCall } from '../../../server/http/route.js';
import { unlessNotFound } from '../../../server/http/routes/catalog-change.js';
import { definitionIn } from '../../../server/http/routes/groups.js';
import { listFindings } from './list-findings.js';
import { checkNewView } from './name-findings.js';
import { compareChange, type ViewChange, type ViewRequest } from './view-change.js';
import { changeFindings, checkViewChange } from './view-findings.js';

export interface Clearance {
  readonly warnings: readonly Finding[];
  /** The view's version when checked. Under `views.strict`, the change is applied only if it still matches. */
  readonly mark?: string;
}

/** Matches no version, so the catalog applies nothing. */
const NO_MARK = '';

/** Throws `conflict` with the findings if `views.strict` refuses the change. */
export async function checkMaySave(call: RouteCall, request: ViewRequest, use: ViewUse): Promise<Clearance> {
  if (!call.config.views.strict) {
    // The catalog rejects a revision that doesn't exist, and that outcome is stored.
    const definition = await unlessNotFound(() => definitionIn(call, use.use));
    return { warnings: definition ? changeFindings(await compareChange(call, request, definition)) : [] };
  }
  const definition = await definitionIn(call, use.use);
  if (use.private) checkPrivateFilter(definition);
  const change = await compareChange(call, request, definition);
  const findings = change.isStrict ? await strictFindings(call, change, use.replace === true) : changeFindings(change);
  return { warnings: findings, mark: change.last.mark };
}

/**
 * A retry gets its stored outcome without checks. If a failover has lost that outcome, NO_MARK keeps the unchecked
 * change from being applied.
 */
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

/** The message repeats the findings' hints, for clients that don't read the member `findings`. */
function refusalText(refused: readonly Finding[]): string {
  const hints = refused.map(({ reason, hint }) => `${reason}: ${hint}`);
  const advice = refused.every(isWaivable)
    ? []
    : ['To do without a check, make the change on a replica that runs without views.strict.'];
  return ['Nothing was changed, because this service has views.strict.', ...hints, ...advice].join(' ');
}
