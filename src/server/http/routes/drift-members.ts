/**
 * Adds schema drift (a schema change that affects the filter) to the status of a group or view, with only the details
 * that the caller may see.
 */
import type { DriftMembers } from '../../../api/group-status.js';
import { mayDo, SEE_VIEW } from '../../../core/access/caller.js';
import { mayReadTopic } from '../../../core/access/scan-access.js';
import { viewKey } from '../../../core/view-key.js';
import type { GroupKey } from '../../catalog/catalog.js';
import type { StoredView } from '../../catalog/views/view.js';
import type { RouteCall } from '../route.js';

/** Call `KafkaSide.refreshDrifts` first. */
export function driftMembers(
  call: RouteCall,
  key: GroupKey,
  groupOrView: Pick<StoredView, 'topic' | 'binding'>,
): DriftMembers {
  if (!mayKnowOfDrift(call, key.stream, groupOrView.topic)) return {};
  return call.kafka?.describeDrift(key, groupOrView, maySeeDrift(call, key, groupOrView.topic)) ?? {};
}

/**
 * The watch reads with Winnow's own Kafka principal, so even the bare warning is only for a caller who may read the
 * topic. The exception is a topic that the operator lets Winnow read on behalf of others.
 */
export function mayKnowOfDrift({ kafka, trace, runner }: RouteCall, stream: string, topic: string): boolean {
  if (kafka === undefined || stream !== kafka.settings.stream) return true;
  if (kafka.settings.fetch_once || kafka.isPrivateBase(topic)) return true;
  return mayReadTopic(trace.caller, { stream, topic }, runner().logs);
}

/** The details reveal the filter and the records that it rejects, so they need permission on both filter and topic. */
function maySeeDrift({ trace: { caller } }: RouteCall, key: GroupKey, topic: string): boolean {
  if (caller === undefined) return true;
  const base = viewKey(key.stream, topic);
  return mayDo(caller, 'filter:read', key) && SEE_VIEW.some((action) => mayDo(caller, action, base));
}
