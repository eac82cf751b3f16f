/**
 * Checks that a caller may read what a scan asks for (docs/operating/access-control.md). The check runs before planning
 * and again before every slice, because a permission can end during a scan.
 *
 * The rules:
 * - An inline filter or a revision could select everything, so it needs the scope `scan` on the topic. A revision also
 *   needs `filter:read`, which is checked once the catalog has returned its owner.
 * - A group needs `source:read` on that group.
 * - A stored segment named by its path always needs a grant on the store. A role has only the files of its topics.
 *   The worker that opens a file checks the denials against its real path (`engine/source/files/links.ts`).
 * - A whole partition is located from the source, not from a path that the caller chooses. So for a group,
 *   `source:read` is enough to read it from a store or a broker.
 * - The proxy's broker always needs a `broker:` grant. Its ACLs decide who reads there, and keys get `source:read`
 *   on its groups just to watch them.
 * - One part of a joined grant must allow the whole read (`grant.ts`).
 */
import { isAllowed, refuse } from '../error-codes.js';
import {
  actionGrant,
  formatGrantRequest,
  askToSearch,
  brokerGrantFor,
  grantsToSearch,
  roleToSearch,
  storeGrantFor,
} from './advice.js';
import { type Caller, mayDo, type PermissionCheck, refuseDenied } from './caller.js';
import { type Grant, hasRoles, partsOf } from './grant.js';
import { type GrantPattern, isGranted, isHeadGranted, matchesAll, matchesParts } from './grant-pattern.js';
import { deniedTopics, isPermitted, isRuledOut, type Resource } from './permission.js';

/** The group name used to check filters that have no group. No real group has an empty name. */
const NO_GROUP = '';

const NO_SCAN: MissingRight = { what: 'sending a filter, which requires the scope `scan`' };

/** A placeholder topic for the advice when a request names none. A grant on it opens no real topic. */
const ANY_LABEL = { stream: 'files', topic: 'files' };

/** `STREAM/TOPIC/PARTITION/FILE`. In other layouts, only the store knows which topic a file belongs to. */
const TOPIC_FILE = /^([^/]+)\/([^/]+)\/\d+\/[^/]+$/;

type Segments = readonly { readonly store?: string; readonly path?: string }[];

/** The parts of a request that the access checks need. */
interface Wanted {
  readonly source?: { readonly stream: string; readonly topic: string };
  readonly segments?: Segments;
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
  readonly proxyBroker?: string | undefined;
}

/** The service's brokers. */
interface Brokers {
  hasStreams(broker: string): boolean;
  kafkaClusters(): readonly string[];
}

/** What a grant doesn't allow, in words for the error message, and the JSON Pointer of the request's field. */
interface MissingRight {
  readonly what: string;
  readonly field?: string;
}

/** Throws `forbidden` if the scan isn't allowed. Returns a function that tells whether it is still allowed. */
export function scanAccess({ caller, permit, proxyBroker }: Asking, request: WantedScan) {
  if (caller === undefined) return () => true;
  const { stream, topic } = request.source;
  const groups = request.filters.length === 0 ? [undefined] : [...new Set(request.filters.map(({ group }) => group))];
  // Denying all groups of a topic must deny the topic itself, so a scan without a group is checked as NO_GROUP.
  const resourceOf = (group = NO_GROUP): Resource => ({ stream, topic, group });
  for (const group of groups) {
    // Report a denial first, because no further grant could override it.
    if (isRuledOut(caller.grant.permissions, 'source:read', resourceOf(group)))
      refuseDenied('source:read', resourceOf(group));
    const lack = lackOfAll(partsOf(caller.grant), caller.grant, (one) =>
      findMissingScanRight(one, caller, request, group, proxyBroker),
    );
    if (lack !== undefined) refuseMissingRight(lack, scanAdvice(request, group, proxyBroker));
  }
  const check = (): void => groups.forEach((group) => permit(['source:read'], resourceOf(group)));
  check();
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
 * `broker:BROKER/TOPIC` names no stream, so it covers only the stream that has the broker's name. Other streams need
 * `*` as the topic, and then `stream:` grants choose among them.
 */
export function isBrokerGranted(grant: Grant, broker: string, { stream, topic }: WantedLog['source']): boolean {
  const patterns = grant.brokers.filter(({ tail }) => stream === broker || matchesAll(tail));
  return isGranted(patterns, broker, topic);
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
 * Throws `forbidden` if the caller's grants can't cover any topic of the stream in this store or broker. Call it before
 * listing the topics, because an error from the listing would reveal whether the store or broker exists, and where.
 */
export function checkSomeTopic(caller: Caller | undefined, { source: { stream }, store, broker }: WantedLog): void {
  if (caller === undefined) return;
  const lack = lackOfAll(partsOf(caller.grant), caller.grant, (grant) => {
    if (!grant.scopes.includes('scan')) return NO_SCAN;
    if (!isHeadGranted(grant.streams, stream)) return { what: 'any topic of this stream', field: '/source' };
    if (store !== undefined && !isHeadGranted(grant.stores, store))
      return { what: 'any topic of this store', field: '/store' };
    if (broker === undefined || isHeadGranted(grant.brokers, broker)) return undefined;
    return { what: 'any topic of this broker', field: '/broker' };
  });
  if (lack !== undefined)
    refuseMissingRight(
      lack,
      `${askToSearch({ source: { stream }, store, broker })} For less, put a topic in place of the stream's *.`,
    );
}

/**
 * True if the caller may read a topic's records from Kafka, by itself or through `group`. A grant on a stream isn't
 * enough: a registry's subjects don't tell streams apart, so anybody could name another's topic under their own stream.
 * For the same reason, a grant on a broker that `hasStreams` doesn't count. Nor does that of a role for another
 * stream: `searcher:shop/*` has `broker:shop/*` even if no broker has that name.
 */
export function mayReadTopic(
  caller: Caller | undefined,
  { stream, topic, group = NO_GROUP }: WantedLog['source'] & { readonly group?: string | undefined },
  brokers: Brokers,
): boolean {
  if (caller === undefined || isOpened(caller.grant, { stream, topic, group })) return true;
  const namesCluster = ({ head }: GrantPattern): boolean =>
    matchesAll(head) || brokers.kafkaClusters().some((name) => matchesParts(head, name));
  const isOnBroker = (grant: Grant): boolean => {
    const anyBroker = grant.brokers
      .filter((pattern) => (hasRoles(grant) ? namesCluster(pattern) : !brokers.hasStreams(pattern.head.join('*'))))
      .map(({ tail }) => ({ head: [''], tail }));
    return mayDo({ grant }, 'source:read', { stream, topic, group }) && isGranted(anyBroker, '', topic);
  };
  return mayDo(caller, 'source:read', { stream, topic, group }) && partsOf(caller.grant).some(isOnBroker);
}

/** Returns `wanted` if the caller's grants cover its source and its stored segments. Otherwise throws `forbidden`. */
export function granted<W extends Wanted>(caller: Caller | undefined, wanted: W): W {
  if (caller === undefined) return wanted;
  const { source, segments = [] } = wanted;
  const files = storeGrantsFor(segments);
  if (source === undefined && files.length === 0) return wanted;
  // A preview shows rejected records. So a `store:` grant that was given for consuming as a group doesn't count.
  const parts = partsOf(caller.grant).filter(
    ({ scopes, permissions }) =>
      scopes.includes('scan') || permissions.some(({ action, isDenied }) => action === 'filter:read' && !isDenied),
  );
  const lack = lackOfAll(
    parts,
    caller.grant,
    (grant) => findMissingSourceRight(grant, source) ?? findMissingSegmentRight(grant, caller, segments),
  );
  if (lack === undefined) return wanted;
  if (source !== undefined && files.length === 0) refuseMissingRight(lack, askToSearch({ ...wanted, source }));
  // `scan` needs some stream, even where a request names none.
  return refuseMissingRight(lack, formatGrantRequest([...grantsToSearch({ source: source ?? ANY_LABEL }), ...files]));
}

/** Returns `undefined` if one part alone allows the request. Otherwise returns what is missing, for the error. */
function lackOfAll(
  parts: readonly Grant[],
  whole: Grant,
  lackOf: (grant: Grant) => MissingRight | undefined,
): MissingRight | undefined {
  if (parts.some((part) => lackOf(part) === undefined)) return undefined;
  return lackOf(whole) ?? { what: 'this, because the grants of different roles and groups are not combined' };
}

function findMissingScanRight(
  grant: Grant,
  caller: Caller,
  request: WantedScan,
  group: string | undefined,
  proxyBroker?: string,
): MissingRight | undefined {
  const { source, segments = [], store, broker } = request;
  const resource = { stream: source.stream, topic: source.topic, group: group ?? NO_GROUP };
  if (group === undefined && !grant.scopes.includes('scan')) return NO_SCAN;
  if (group !== undefined && !mayDo({ grant }, 'source:read', resource)) return { what: 'reading through this group' };
  const lack =
    (group === undefined ? findMissingSourceRight(grant, source) : undefined) ??
    findMissingSegmentRight(grant, caller, segments);
  if (lack !== undefined) return lack;
  // The file names aren't known yet. A pattern that covers all of them also matches the folder with a trailing slash.
  const folder = `${source.stream}/${source.topic}/${request.partition_id}/`;
  if (store !== undefined && !isGranted(grant.stores, store, folder) && !isOpened(grant, resource)) {
    return { what: 'reading this partition from the store', field: '/store' };
  }
  if (broker === undefined || isBrokerGranted(grant, broker, source)) return undefined;
  if (broker !== proxyBroker && isOpened(grant, resource)) return undefined;
  return { what: 'reading this topic from the broker', field: '/broker' };
}

function findMissingSourceRight({ streams }: Grant, source: Wanted['source']): MissingRight | undefined {
  if (source === undefined || isGranted(streams, source.stream, source.topic)) return undefined;
  return { what: `reading ${source.stream}/${source.topic}`, field: '/source' };
}

function findMissingSegmentRight(grant: Grant, caller: Caller, segments: Segments): MissingRight | undefined {
  const opens = (store: string, path: string): boolean =>
    isGranted(grant.stores, store, path) && (!hasRoles(grant) || isFileOfRole(grant, caller, path));
  // The planner refuses a segment that has only one of `store` and `path`, with a better message.
  const place = segments.findIndex(
    ({ store, path }) => store !== undefined && path !== undefined && !opens(store, path),
  );
  return place < 0 ? undefined : { what: `reading segment ${place}`, field: `/segments/${place}/path` };
}

/**
 * True if the file belongs to a topic of the role. The role's `store:` pattern isn't enough: it ignores denials, and
 * its `*` matches slashes, so a role for the topic `1` of any stream would get every topic below Iggy's `streams/1/`.
 */
function isFileOfRole({ streams }: Grant, { grant: { permissions } }: Caller, path: string): boolean {
  const [, stream, topic] = TOPIC_FILE.exec(path) ?? [];
  if (stream !== undefined && topic !== undefined) {
    return (
      isGranted(streams, stream, topic) && !isRuledOut(permissions, 'source:read', { stream, topic, group: NO_GROUP })
    );
  }
  // This file may be of any topic.
  return (
    streams.some(({ head, tail }) => matchesAll(head) && matchesAll(tail)) && deniedTopics(permissions).length === 0
  );
}

/** A role covers only its topics' folders, so if the request names files by path, the advice names only grants. */
function scanAdvice(request: WantedScan, group: string | undefined, proxyBroker?: string): string {
  const { source, segments = [], broker } = request;
  const files = storeGrantsFor(segments);
  const role = files.length === 0 ? roleToSearch(request) : undefined;
  if (group === undefined) return formatGrantRequest([...grantsToSearch(request), ...files], role);
  const onBroker = broker !== undefined && broker === proxyBroker ? [brokerGrantFor(broker, source)] : [];
  return formatGrantRequest([actionGrant('source:read', { ...source, group }), ...onBroker, ...files], role);
}

/** Returns a grant for each folder of the stored segments. */
function storeGrantsFor(segments: Segments): string[] {
  const grants = segments.flatMap(({ store, path }) => {
    if (store === undefined || path === undefined) return [];
    const end = path.lastIndexOf('/') + 1;
    return end === 0 ? storeGrantFor(store, path) : `${storeGrantFor(store, path.slice(0, end))}*`;
  });
  return [...new Set(grants)];
}

function refuseMissingRight({ what, field }: MissingRight, advice: string): never {
  refuse('forbidden', `Your API key or token does not allow ${what}. ${advice}`, field === undefined ? {} : { field });
}

/** True if the grant has `source:read` on the group. That opens the topic everywhere but on the proxy's broker. */
function isOpened({ permissions }: Grant, resource: NonNullable<Resource>): boolean {
  return resource.group !== NO_GROUP && isPermitted(permissions, 'source:read', resource);
}
