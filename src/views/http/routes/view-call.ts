/**
 * What the routes of one view share: the view in the path, the permission on it, and its change in the catalog.
 *
 * A permission on the view `v` is stored as a permission on all groups of the topic `v`.
 */
import type { Mutation, OperationOutcome } from '../../../server/catalog/catalog.js';
import { checkTopicName } from '../../../server/catalog/naming.js';
import type { StoredView, ViewName } from '../../../server/catalog/views/view.js';
import { livingOf, refuseMissingView } from '../../../server/catalog/views/views.js';
import type { Action } from '../../../core/access/permission.js';
import { refuse } from '../../../core/error-codes.js';
import { viewKey } from '../../../core/view-key.js';
import type { KafkaSide } from '../../../server/http/app-options.js';
import type { RouteCall } from '../../../server/http/route.js';
import { applyChange, unlessNotFound, type WantedChange } from '../../../server/http/routes/catalog-change.js';

export const ADMIN: readonly Action[] = ['filter:admin'];
export const DELETE: readonly Action[] = ['filter:delete'];
export const MOVE: readonly Action[] = ['offset:store'];

export function changeView(
  call: RouteCall,
  operationId: string | number | undefined,
  actions: readonly Action[],
  mutation: Extract<Mutation, ViewName>,
  guards?: Pick<WantedChange, 'permitMore' | 'checkedAgainst' | 'snapshot'>,
): Promise<OperationOutcome> {
  const resource = viewKey(mutation.stream, mutation.name);
  return applyChange(call, { operationId, actions, resource, mutation, ...guards });
}

export function kafkaOf({ kafka }: RouteCall): KafkaSide {
  const advice = 'Set kafka.listen, kafka.broker and a catalog, or give winnow serve --kafka and --catalog.';
  return kafka ?? refuse('unsupported', `Views need the Kafka listener. ${advice}`);
}

/** Returns the view in the path. */
export function viewOf(call: RouteCall): ViewName {
  const { stream } = kafkaOf(call).settings;
  const { name } = call.request.params as { readonly name: string };
  checkTopicName(name, 'name');
  return { stream, name };
}

export function storedView(call: RouteCall): Promise<StoredView | undefined> {
  const { stream, name } = viewOf(call);
  return unlessNotFound(() => call.catalog().view(stream, name));
}

/** Returns the view in the path. Throws if it is missing or deleted. */
export async function livingView(call: RouteCall): Promise<StoredView> {
  return livingOf((await storedView(call)) ?? refuseMissingView(viewOf(call).name));
}

export function permit(call: RouteCall, actions: readonly Action[], topic: string): void {
  call.trace.permit(actions, viewKey(kafkaOf(call).settings.stream, topic));
}
