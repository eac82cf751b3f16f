/**
 * Checks that a caller may read what a scan asks for (docs/contract/catalog.md §5). The check runs before planning and
 * again before every slice, because a permission can end during a scan.
 *
 * The rules:
 * - An inline filter or a revision could select everything, so it needs the scope `scan` on the topic. A revision also
 *   needs `filter:read`, which is checked once the catalog has returned its owner.
 * - A group needs `source:read` on that group.
 * - A stored segment named by its path always needs a grant on the store.
 * - A whole partition is located from the source, not from a path that the caller chooses. So for a group,
 *   `source:read` is enough to read it from a store or a broker.
 * - The listener's broker always needs a `broker:` grant. Its ACLs decide who reads there, and keys get `source:read` on
 *   its groups just to watch them.
 */
import type { Caller } from '../../config/grant.js';
import { isGranted } from '../../core/access/grant-pattern.js';
import { isPermitted } from '../../config/permission.js';
import { isAllowed, refuse } from '../../core/error-codes.js';
import type { ScanRequest } from '../../wire/scan-request.js';
import { checkSegments, checkSource } from './access.js';
import { mayDo } from './permissions.js';
import type { RequestTrace } from '../trace.js';

/** The group name used to check filters that have no group. No real group has an empty name. */
const NO_GROUP = '';

/** What decides whether a scan is allowed. The partition `*` stands for all of them. */
interface WantedScan extends Pick<ScanRequest, 'source' | 'segments' | 'store' | 'broker'> {
  readonly partition_id: number | '*';
  readonly filters: readonly { readonly group?: string | undefined }[];
}

type Asking = Pick<RequestTrace, 'caller' | 'permit'> & Partial<Pick<RequestTrace, 'listenersBroker'>>;

/** Throws `forbidden` if the scan isn't allowed. Returns a function that tells whether it is still allowed. */
export function scanAccess({ caller, permit, listenersBroker }: Asking, request: WantedScan) {
  if (caller === undefined) return () => true;
  const { source, segments = [], filters } = request;
  const { stream, topic } = source;
  const groups = new Set(filters.flatMap(({ group }) => group ?? []));
  // Denying all groups of a topic must deny the topic itself, so a scan without a group is checked as NO_GROUP.
  if (filters.some(({ group }) => group === undefined)) {
    if (!caller.grant.scopes.includes('scan'))
      refuse('forbidden', 'Sending a filter requires the scope `scan`. Without it you can only read through a group.');
    checkSource(caller, source);
    groups.add(NO_GROUP);
  }
  const resources = [...groups].map((group) => ({ stream, topic, group }));
  const check = (): void => resources.forEach((resource) => permit(['source:read'], resource));
  check();
  checkSegments(caller, segments);
  if (request.store !== undefined) checkPartition(caller, request, request.store, resources);
  if (request.broker !== undefined && !isGranted(caller.grant.brokers, request.broker, topic)) {
    if (request.broker === listenersBroker || !isOpened(caller, resources))
      refuse(
        'forbidden',
        'Your API key or token does not allow reading this topic from the broker. It needs the grant ' +
          `broker:${request.broker}/${topic}.`,
        { field: '/broker' },
      );
  }
  return (): boolean => isAllowed(check);
}

/**
 * Like {@link scanAccess}, for scans of all `partitions` of a topic, by default every one. Without `group` the caller
 * must be allowed any filter. A search can stay open for days, so the returned function checks every grant again.
 */
export function topicAccess(
  trace: Asking & Pick<RequestTrace, 'callerNow'>,
  log: Pick<ScanRequest, 'source' | 'store' | 'broker'> & { readonly partitions?: readonly number[] | undefined },
  group?: string,
): () => boolean {
  // Only the grants on stores tell partitions apart.
  const partitions = log.store !== undefined && log.partitions?.length ? log.partitions : (['*'] as const);
  const check = (): void => {
    // `permit` refuses a revoked key.
    const asking = { ...trace, caller: trace.callerNow() ?? trace.caller };
    for (const partition_id of partitions) scanAccess(asking, { ...log, partition_id, filters: [{ group }] });
  };
  check();
  return () => isAllowed(check);
}

/**
 * True if the caller may read a topic's records from Kafka, by itself or through `group`. A grant on a stream isn't
 * enough: a registry's subjects don't tell streams apart, so anybody could name another's topic under their own stream.
 */
export function mayReadTopic(caller: Caller | undefined, stream: string, topic: string, group = NO_GROUP): boolean {
  if (caller === undefined || isOpened(caller, [{ stream, topic, group }])) return true;
  const anyBroker = caller.grant.brokers.map(({ tail }) => ({ head: [''], tail }));
  return mayDo(caller, 'source:read', { stream, topic, group }) && isGranted(anyBroker, '', topic);
}

function checkPartition(
  caller: Caller,
  { source: { stream, topic }, partition_id: partition }: WantedScan,
  store: string,
  resources: readonly Resource[],
): void {
  // The file names aren't known yet. A pattern that covers all of them also matches the folder with a trailing slash.
  if (isGranted(caller.grant.stores, store, `${stream}/${topic}/${partition}/`)) return;
  if (isOpened(caller, resources)) return;
  refuse(
    'forbidden',
    'Your API key or token does not allow reading this partition from the store. It needs the grant ' +
      `store:${store}/${stream}/${topic}/${partition}/*.`,
    { field: '/store' },
  );
}

interface Resource {
  readonly stream: string;
  readonly topic: string;
  readonly group: string;
}

/** True if every filter of the scan is a group on which the caller has `source:read`. */
function isOpened({ grant: { permissions } }: Caller, resources: readonly Resource[]): boolean {
  return resources.every((one) => one.group !== NO_GROUP && isPermitted(permissions, 'source:read', one));
}
