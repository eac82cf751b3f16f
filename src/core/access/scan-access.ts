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
 * - The listener's broker always needs a `broker:` grant. Its ACLs decide who reads there, and keys get `source:read`
 *   on its groups just to watch them.
 */
import { isAllowed, refuse } from '../error-codes.js';
import { type Caller, mayDo, type PermissionCheck } from './caller.js';
import { escapedName, isGranted, isHeadGranted } from './grant-pattern.js';
import { isPermitted } from './permission.js';

/** The group name used to check filters that have no group. No real group has an empty name. */
const NO_GROUP = '';

/** The parts of a request that the access checks need. */
interface Wanted {
  readonly source?: { readonly stream: string; readonly topic: string };
  readonly segments?: readonly { readonly store?: string; readonly path?: string }[];
}

/** A topic, and the store or broker that has it. */
export interface WantedLog extends Pick<Required<Wanted>, 'source'> {
  readonly store?: string;
  readonly broker?: string;
  readonly partitions?: readonly number[] | undefined;
}

/** What decides whether a scan is allowed. The partition `*` stands for all of them. */
interface WantedScan extends WantedLog, Pick<Wanted, 'segments'> {
  readonly partition_id: number | '*';
  readonly filters: readonly { readonly group?: string | undefined }[];
}

interface Asking {
  /** `undefined` if authentication is off. */
  readonly caller: Caller | undefined;
  readonly permit: PermissionCheck;
  readonly listenersBroker?: string | undefined;
}

/** Throws `forbidden` if the scan isn't allowed. Returns a function that tells whether it is still allowed. */
export function scanAccess({ caller, permit, listenersBroker }: Asking, request: WantedScan) {
  if (caller === undefined) return () => true;
  const { source, segments = [], filters } = request;
  const { stream, topic } = source;
  const groups = new Set(filters.flatMap(({ group }) => group ?? []));
  // Denying all groups of a topic must deny the topic itself, so a scan without a group is checked as NO_GROUP.
  if (filters.some(({ group }) => group === undefined)) {
    checkScope(caller);
    checkSource(caller, source);
    groups.add(NO_GROUP);
  }
  const resources = [...groups].map((group) => ({ stream, topic, group }));
  const check = (): void => resources.forEach((resource) => permit(['source:read'], resource));
  check();
  checkSegments(caller, segments);
  if (request.store !== undefined) checkPartition(caller, request, request.store, resources);
  if (request.broker !== undefined && !isBrokerGranted(caller, request.broker, source)) {
    if (request.broker === listenersBroker || !isOpened(caller, resources))
      refuse(
        'forbidden',
        'Your API key or token does not allow reading this topic from the broker. It needs the grant ' +
          `${brokerGrantFor(request.broker, source)}.`,
        { field: '/broker' },
      );
  }
  return (): boolean => isAllowed(check);
}

/**
 * True if the caller couldn't scan this partition with a filter of its own. It must then get no more than its groups
 * select.
 */
export function isRestricted(asking: Asking, place: Omit<WantedScan, 'filters'>): boolean {
  return !isAllowed(() => scanAccess(asking, { ...place, filters: [{}] }));
}

/**
 * `broker:BROKER/TOPIC` names no stream, so it covers only the one that has the broker's name. Other streams need
 * `*` as the topic, and then `stream:` grants choose among them.
 */
export function isBrokerGranted({ grant }: Caller, broker: string, { stream, topic }: WantedLog['source']): boolean {
  const patterns = grant.brokers.filter(({ tail }) => stream === broker || tail.join('') === '');
  return isGranted(patterns, broker, topic);
}

export function brokerGrantFor(broker: string, { stream, topic }: WantedLog['source']): string {
  return `broker:${broker}/${stream === broker ? escapedName(topic) : '*'}`;
}

/**
 * Like {@link scanAccess}, for scans of all `partitions` of a topic, by default every one. Without `group` the caller
 * must be allowed any filter. A search can stay open for days, so the returned function checks every grant again.
 */
export function topicAccess(
  trace: Asking & { readonly callerNow: () => Caller | undefined },
  log: WantedLog,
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
 * Throws `forbidden` if the caller's grants can cover no topic of the stream in this log. Call it before the topics are
 * listed, because a failure of that tells whether the log exists, and where.
 */
export function checkSomeTopic(caller: Caller | undefined, { source: { stream }, store, broker }: WantedLog): void {
  if (caller === undefined) return;
  checkScope(caller);
  for (const [kind, name] of [
    ['stream', stream],
    ['store', store],
    ['broker', broker],
  ] as const) {
    if (name === undefined || isHeadGranted(caller.grant[`${kind}s`], name)) continue;
    refuse(
      'forbidden',
      `Your API key or token allows no topic of this ${kind}. It needs a grant such as ${kind}:${escapedName(name)}/*.`,
      { field: kind === 'stream' ? '/source' : `/${kind}` },
    );
  }
}

/**
 * True if the caller may read a topic's records from Kafka, by itself or through `group`. A grant on a stream isn't
 * enough: a registry's subjects don't tell streams apart, so anybody could name another's topic under their own stream.
 * For the same reason, a grant on a broker that `hasStreams` doesn't count.
 */
export function mayReadTopic(
  caller: Caller | undefined,
  { stream, topic, group = NO_GROUP }: WantedLog['source'] & { readonly group?: string | undefined },
  hasStreams: (broker: string) => boolean,
): boolean {
  if (caller === undefined || isOpened(caller, [{ stream, topic, group }])) return true;
  const anyBroker = caller.grant.brokers
    .filter(({ head }) => !hasStreams(head.join('*')))
    .map(({ tail }) => ({ head: [''], tail }));
  return mayDo(caller, 'source:read', { stream, topic, group }) && isGranted(anyBroker, '', topic);
}

/** Returns `wanted` if the caller's grants cover its source and its stored segments. Otherwise throws `forbidden`. */
export function granted<W extends Wanted>(caller: Caller | undefined, wanted: W): W {
  if (caller === undefined) return wanted;
  if (wanted.source !== undefined) checkSource(caller, wanted.source);
  checkSegments(caller, wanted.segments ?? []);
  return wanted;
}

function checkScope({ grant }: Caller): void {
  if (grant.scopes.includes('scan')) return;
  refuse('forbidden', 'Sending a filter requires the scope `scan`. Without it you can only read through a group.');
}

/** Refuses (403) a source outside the caller's streams. */
function checkSource({ grant }: Caller, { stream, topic }: NonNullable<Wanted['source']>): void {
  if (isGranted(grant.streams, stream, topic)) return;
  refuse(
    'forbidden',
    `Your API key or token does not allow reading ${stream}/${topic}. It needs a stream grant for this topic.`,
    { field: '/source' },
  );
}

/** Refuses (403) a stored segment outside the caller's stores. */
function checkSegments({ grant: { stores } }: Caller, segments: NonNullable<Wanted['segments']>): void {
  for (const [place, { store, path }] of segments.entries()) {
    // The planner refuses a segment that has only one of `store` and `path`, with a better message.
    if (store === undefined || path === undefined || isGranted(stores, store, path)) continue;
    refuse(
      'forbidden',
      `Your API key or token does not allow reading segment ${place}. It needs a store grant for that store ` +
        'and path.',
      { field: `/segments/${place}/path` },
    );
  }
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
