/** Checks the store or broker that a reset, skip or heartbeat names, or finds it (docs/contract/catalog.md §5). */
import { isGranted } from '../../core/access/grant-pattern.js';
import { isAllowed, refuse } from '../../core/error-codes.js';
import type { ResetOffsetRequest } from '../../wire/groups.js';
import { brokerGrantFor, isBrokerGranted, topicAccess } from '../../core/access/scan-access.js';
import type { GroupCall } from '../route.js';
import { defaultLogOf, type Named } from './group-log.js';

/**
 * Throws `forbidden` if a request about offsets names a log that is neither the group's own nor granted to the caller.
 * Its answer would tell that log's partitions, end and times.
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
  const isNamed = (place: object): boolean => Reflect.get(place, kind) === name;
  const { caller } = trace;
  if (store === undefined ? isBrokerGranted(caller, name, group) : isGranted(caller.grant.stores, name, path)) return;
  if (isAllowed(() => topicAccess(trace, { source: group, [kind]: name }, group.group))) return;
  // The request could have left this one out.
  if (isNamed(defaultLogOf(group.stream, config) ?? {})) return;
  await groupMonitor?.saved();
  const place = (await catalog().progress.of(group))?.place;
  if (typeof place === 'object' && isNamed(place)) return;
  const grant = store === undefined ? brokerGrantFor(name, group) : `store:${name}/${path}*`;
  refuse(
    'forbidden',
    `The group doesn't read from this ${kind}. To name it, your API key or token needs the grant ${grant}.`,
    {
      field: `/${kind}`,
    },
  );
}

/** A reset or skip that names no log uses the Iggy server that the group last read. Two may have the same stream. */
export async function namedOrLast({ group, catalog, groupMonitor, runner }: GroupCall, named: Named): Promise<Named> {
  if ((named.store ?? named.broker) !== undefined) return named;
  await groupMonitor?.saved();
  const place = (await catalog().progress.of(group))?.place;
  const broker = typeof place === 'object' && 'broker' in place ? place.broker : undefined;
  return broker !== undefined && runner().logs.hasStreams(broker) ? { broker } : named;
}
