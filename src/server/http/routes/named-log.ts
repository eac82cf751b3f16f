/** Checks the store or broker that a reset, skip or heartbeat names, or finds it (docs/operating/access-control.md). */
import {
  actionGrant,
  formatGrantRequest,
  brokerGrantFor,
  roleToSearch,
  storeGrantFor,
} from '../../../core/access/advice.js';
import { mayDo } from '../../../core/access/caller.js';
import { type Grant, partsOf } from '../../../core/access/grant.js';
import { isGranted } from '../../../core/access/grant-pattern.js';
import { isAllowed, refuse } from '../../../core/error-codes.js';
import type { ResetOffsetRequest } from '../../../api/groups.js';
import { isBrokerGranted, topicAccess } from '../../../core/access/scan-access.js';
import type { GroupCall } from '../route.js';
import { defaultLogOf, type Named } from './group-log.js';

/**
 * Throws `forbidden` if a request about offsets names a log that is neither the group's own nor granted to the caller.
 * The reply would reveal that log's partitions, end offsets and timestamps.
 */
export async function checkNamedLog(
  call: GroupCall,
  { store, broker, partition_id = 0 }: Partial<Pick<ResetOffsetRequest, 'store' | 'broker' | 'partition_id'>>,
): Promise<void> {
  const { group, trace, config, catalog, groupMonitor } = call;
  if (trace.caller === undefined || (store ?? broker) === undefined) return;
  const path = `${group.stream}/${group.topic}/${partition_id}/`;
  const kind = store === undefined ? 'broker' : 'store';
  const name = store ?? broker!;
  const isNamed = (logSource: object): boolean => Reflect.get(logSource, kind) === name;
  const permitsLog = (grant: Grant): boolean =>
    mayDo({ grant }, 'offset:store', group) &&
    (store === undefined ? isBrokerGranted(grant, name, group) : isGranted(grant.stores, name, path));
  if (partsOf(trace.caller.grant).some(permitsLog)) return;
  if (isAllowed(() => topicAccess(trace, { source: group, [kind]: name }, group.group))) return;
  // The default log is allowed, since the request would use it even without naming it.
  if (isNamed(defaultLogOf(group.stream, config) ?? {})) return;
  await groupMonitor?.saved();
  const logSource = (await catalog().progress.of(group))?.place;
  if (typeof logSource === 'object' && isNamed(logSource)) return;
  const grant = store === undefined ? brokerGrantFor(name, group) : `${storeGrantFor(name, path)}*`;
  const advice = formatGrantRequest(
    [actionGrant('offset:store', group), grant],
    roleToSearch({ source: group, [kind]: name }),
  );
  refuse('forbidden', `The group doesn't read from this ${kind}, so your API key or token may not name it. ${advice}`, {
    field: `/${kind}`,
  });
}

/** A reset or skip that names no log uses the Iggy server that the group last read. Two may have the same stream. */
export async function namedOrLast({ group, catalog, groupMonitor, runner }: GroupCall, named: Named): Promise<Named> {
  if ((named.store ?? named.broker) !== undefined) return named;
  await groupMonitor?.saved();
  const logSource = (await catalog().progress.of(group))?.place;
  const broker = typeof logSource === 'object' && 'broker' in logSource ? logSource.broker : undefined;
  return broker !== undefined && runner().logs.hasStreams(broker) ? { broker } : named;
}
