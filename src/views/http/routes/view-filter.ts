/** Reads the filter in a request that creates or changes a view (docs/contract/hidden-fields.md). */
import type { ViewUse } from '../../../server/catalog/catalog.js';
import { checkTopicName } from '../../../server/catalog/naming.js';
import { checkOnlyFaults, NO_RECORD } from '../../../server/catalog/views/fault-views.js';
import * as hiding from '../../../server/catalog/views/hiding.js';
import type { StoredView } from '../../../server/catalog/views/view.js';
import { livingOf } from '../../../server/catalog/views/views.js';
import { proxyCluster } from '../../../config/registries.js';
import { MANAGE_VIEW } from '../../../core/access/caller.js';
import { hidesFields, tableFormOf } from '../../../core/options/filter-options.js';
import { viewKey } from '../../../core/view-key.js';
import { expressionEntry, withTenantFirst } from '../../../server/run/definition.js';
import type { PutViewRequest } from '../../../api/views.js';
import type { RouteCall } from '../../../server/http/route.js';
import { unlessNotFound } from '../../../server/http/routes/catalog-change.js';
import { resolveFilterUse } from '../../../server/http/routes/groups.js';

export type WantedFilter = Omit<
  PutViewRequest,
  | 'operation_id'
  | 'topic'
  | 'private'
  | 'widen'
  | 'leave_tenant'
  | 'tenant_condition'
  | 'byte_rate'
  | 'overrule'
  | 'strict_check'
>;

/**
 * Adds the filter text if the request may omit it. A new view with only field lists matches every record. A replacement
 * must give its filter explicitly, or it would widen the view by accident.
 */
export function withText(wanted: WantedFilter, isReplacing: boolean): WantedFilter {
  const { faults_of, ...others } = wanted;
  if (faults_of !== undefined) {
    checkOnlyFaults(others);
    return { ...expressionEntry(NO_RECORD), faults_of };
  }
  const hasOnlyLists = !namesFilter(wanted) && hidesFields(wanted);
  return hasOnlyLists && !isReplacing ? { ...expressionEntry(hiding.EVERY_RECORD), ...wanted } : wanted;
}

/**
 * A new filter inherits `as_table` from the view that it replaces, also a stated `none`. A saved revision has its own
 * form, which the catalog checks.
 */
export async function withTableForm(
  call: RouteCall,
  wanted: WantedFilter,
  replaced: StoredView | undefined,
): Promise<WantedFilter> {
  if (replaced?.binding === undefined || (wanted.as_table ?? wanted.faults_of) !== undefined) return wanted;
  const { filter_id, revision } = replaced.binding;
  const present =
    wanted.filter_id === undefined
      ? await unlessNotFound(() => call.catalog().revision(filter_id, revision))
      : undefined;
  const as_table = tableFormOf(present?.beside ?? {}) ?? (replaced.states_as_table && 'none');
  return as_table === undefined ? wanted : { ...wanted, as_table };
}

function namesFilter({ filter, filter_text, filter_id, revision }: WantedFilter): boolean {
  return (filter ?? filter_text ?? filter_id ?? revision) !== undefined;
}

/**
 * Compiles the filter for the catalog. `condition` is the tenant's, such as `org == "a"`, and is moved to the front.
 */
export async function viewUseOf(
  call: RouteCall,
  wanted: WantedFilter,
  isPrivate: boolean,
  condition: string | undefined,
): Promise<ViewUse> {
  const isSaved = wanted.filter_id !== undefined;
  if (isSaved) hiding.checkListsOfSaved(wanted);
  const compileFor = { broker: proxyCluster(call.config), isPrivate };
  let use = await resolveFilterUse(call, isSaved ? hiding.withoutLists(wanted) : wanted, compileFor);
  if (condition !== undefined && 'definition' in use.use) {
    const filter_text = withTenantFirst(use.use.definition, condition);
    const { filter: _filter, ...options } = wanted;
    if (filter_text !== use.use.definition.filter_text)
      use = await resolveFilterUse(call, { ...options, filter_text }, compileFor);
  }
  return {
    ...use,
    ...(hiding.namesList(wanted) && { names_list: true }),
    ...(wanted.hash_context !== undefined && { names_context: true }),
  };
}

/** Checks the permission for `faults_of`: a view's faults reveal something about its filter. */
export function permitFollowing({ trace }: RouteCall, stream: string, followed: string): void {
  trace.permit(MANAGE_VIEW, viewKey(stream, followed));
}

export async function viewToFollow(call: RouteCall, stream: string, name: string): Promise<StoredView> {
  checkTopicName(name, 'faults_of');
  permitFollowing(call, stream, name);
  return livingOf(await call.catalog().view(stream, name));
}
