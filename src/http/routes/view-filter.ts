/** Reads the filter in a request that creates or changes a view (docs/contract/hidden-fields.md). */
import type { Revision, ViewUse } from '../../catalog/catalog.js';
import { checkTopicName } from '../../catalog/naming.js';
import { checkOnlyFaults, NO_RECORD } from '../../catalog/views/fault-views.js';
import * as hiding from '../../catalog/views/hiding.js';
import type { StoredView } from '../../catalog/views/view.js';
import { livingOf } from '../../catalog/views/views.js';
import { MANAGE_VIEW } from '../../core/access/caller.js';
import { type FieldLists, hidesFields } from '../../core/options/filter-options.js';
import { viewKey } from '../../core/view-key.js';
import { expressionEntry } from '../../run/definition.js';
import type { PutViewRequest } from '../../wire/views.js';
import type { Warning } from '../../wire/warnings.js';
import type { RouteCall } from '../route.js';
import { ifThere } from './catalog-change.js';
import { filterUseOf } from './groups.js';

type WantedFilter = Omit<PutViewRequest, 'operation_id' | 'topic' | 'private' | 'widen'>;

/**
 * Adds the text that a request may leave out. A new view with only lists has every record. A replacement must say so,
 * or it would widen the view by accident.
 */
export function withText(wanted: WantedFilter, isReplacing: boolean): WantedFilter {
  const { faults_of, ...others } = wanted;
  if (faults_of !== undefined) {
    checkOnlyFaults(others);
    return { ...expressionEntry(NO_RECORD), faults_of };
  }
  const { filter, filter_text, filter_id, revision } = wanted;
  const hasOnlyLists = (filter ?? filter_text ?? filter_id ?? revision) === undefined && hidesFields(wanted);
  return hasOnlyLists && !isReplacing ? { ...expressionEntry(hiding.EVERY_RECORD), ...wanted } : wanted;
}

export async function viewUseOf(call: RouteCall, wanted: WantedFilter): Promise<ViewUse> {
  const isSaved = wanted.filter_id !== undefined;
  if (isSaved) hiding.checkListsOfSaved(wanted);
  const use = await filterUseOf(call, isSaved ? hiding.withoutLists(wanted) : wanted);
  return { ...use, ...(hiding.namesList(wanted) && { names_list: true }) };
}

/** The faults of a view tell something about its filter. */
export function permitFollowing({ trace }: RouteCall, stream: string, followed: string): void {
  trace.permit(MANAGE_VIEW, viewKey(stream, followed));
}

export async function viewToFollow(call: RouteCall, stream: string, name: string): Promise<StoredView> {
  checkTopicName(name, 'faults_of');
  permitFollowing(call, stream, name);
  return livingOf(await call.catalog().view(stream, name));
}

export async function revisionOfView(
  { catalog }: RouteCall,
  view: StoredView | undefined,
): Promise<Revision | undefined> {
  const binding = view?.binding;
  return binding ? ifThere(() => catalog().revision(binding.filter_id, binding.revision)) : undefined;
}

export async function listsOfView(call: RouteCall, view: StoredView | undefined): Promise<FieldLists> {
  return hiding.listsIn((await revisionOfView(call, view))?.beside);
}

/** `before` has the view's lists until now, and `after` those of the request. */
export function listWarnings(
  view: Pick<StoredView, 'name' | 'topic' | 'private'>,
  before: FieldLists,
  after: FieldLists,
): Warning[] {
  const warnings = hiding.droppedLists(before, after).map((list): Warning => {
    const hint = `The new filter lacks the view's list ${list}, so consumers may get fields that it has hidden.`;
    return { pointer: '', reason: 'list_dropped', hint };
  });
  if (after.keep?.length === 0 && !hidesFields(after) && !hidesFields(before)) {
    const hint = 'An empty keep is the same as none, so the view delivers every field. List the fields that stay.';
    warnings.push({ pointer: '', reason: 'nothing_hidden', hint });
  }
  if (hidesFields(after) && !view.private) warnings.push(hiding.notPrivateWarning(view.name, view.topic));
  return warnings;
}
