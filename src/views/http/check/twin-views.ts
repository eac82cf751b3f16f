/**
 * Notes a private view with the same base (source topic) and filter as another, as when a tenant's view was copied.
 *
 * Invariant: the note reveals the other view's filter, so it names that view only to a caller who may read that filter.
 * Otherwise only a caller who manages the base gets the note, or a tenant could guess who the other tenants are.
 */
import type { Delivery } from '../../../server/catalog/catalog.js';
import { EVERY_RECORD } from '../../../server/catalog/views/hiding.js';
import type { StoredView, ViewName } from '../../../server/catalog/views/view.js';
import { mayDo } from '../../../core/access/caller.js';
import type { Action } from '../../../core/access/permission.js';
import { viewKey } from '../../../core/view-key.js';
import type { Finding } from '../../../api/filter-request.js';
import { note } from '../../../api/findings.js';
import type { RouteCall } from '../../../server/http/route.js';
import { kafkaOf } from '../routes/view-call.js';

/** Ignores field lists and options, because a copy with its own `hash_context` still delivers the same records. */
export async function twinNotes(call: RouteCall, { definition, ...view }: ViewName & Delivery): Promise<Finding[]> {
  // Views that only hide fields are meant to have the same records.
  if (!view.private || definition.filter_text === EVERY_RECORD) return [];
  const { caller } = call.trace;
  const may = (action: Action, topic: string): boolean =>
    caller === undefined || mayDo(caller, action, viewKey(view.stream, topic));
  const isTwin = (other: StoredView): boolean =>
    other.binding?.digest === definition.digest && other.private === true && other.topic === view.topic;
  const twins = (await kafkaOf(call).topics()).views.filter((other) => isTwin(other) && other.name !== view.name);
  const named = twins.find(({ name }) => may('filter:read', name));
  if (twins.length === 0 || (named === undefined && !may('filter:admin', view.topic))) return [];
  const twin = named === undefined ? 'another private view' : `the private view ${named.name}`;
  const hint =
    `The view ${view.name} has the same base and filter as ${twin}, so the readers of both get the same matches. ` +
    'If it was copied for another tenant, change its filter.';
  return [note('same_filter', hint)];
}
