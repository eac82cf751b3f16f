/** Adds a schema drift to the status of a group or view, with only the details that the caller may see. */
import type { DriftMembers } from '../../../api/group-status.js';
import { mayDo, SEE_VIEW } from '../../../core/access/caller.js';
import { viewKey } from '../../../core/view-key.js';
import type { GroupKey } from '../../catalog/catalog.js';
import type { StoredView } from '../../catalog/views/view.js';
import type { RouteCall } from '../route.js';

/** Call `KafkaSide.refreshDrifts` first. */
export function driftMembers(
  call: RouteCall,
  key: GroupKey,
  user: Pick<StoredView, 'topic' | 'binding'>,
): DriftMembers {
  return call.kafka?.describeDrift(key, user, maySeeDrift(call, key, user.topic)) ?? {};
}

/** A drift tells of the filter and of the records that it rejects, so its details take a permission on both. */
function maySeeDrift({ trace: { caller } }: RouteCall, key: GroupKey, topic: string): boolean {
  if (caller === undefined) return true;
  const base = viewKey(key.stream, topic);
  return mayDo(caller, 'filter:read', key) && SEE_VIEW.some((action) => mayDo(caller, action, base));
}
