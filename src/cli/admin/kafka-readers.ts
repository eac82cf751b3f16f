/**
 * Compares Kafka's consumer groups with the service's views and groups for `winnow kafka check`, and says what each
 * reader (a view, a group or an entry of `kafka.clients`) receives. A view's *base* is its source topic.
 *
 * Invariant: if the catalog can't be read, no reader is listed, because "everything" would be a guess.
 */
import type { KafkaGroup } from '../../connectors/kafka/client/group-members.js';
import { lostViewAdvice } from '../../connectors/kafka/client/view-topics.js';
import { KAFKA_ERRORS } from '../../connectors/kafka/protocol/error-codes.js';
import { groupRight, type RightsKind, rightsKindOf } from '../../connectors/kafka/rights-kind.js';
import type { Revision } from '../../client/change.js';
import { WinnowError } from '../../client/errors.js';
import type { SavedFilters } from '../../client/filters.js';
import type { Winnow } from '../../client/winnow.js';
import { addressText, type BrokerSettings } from '../../config/broker-url.js';
import { isDefaultClientId, overridesGroup } from '../../config/client-ids.js';
import { clientEntry } from '../../config/name-patterns.js';
import type { KafkaProxySettings } from '../../config/kafka-proxy-settings.js';
import { hasCelVersion1 } from '../../core/options/cel-version.js';
import { shellWord } from '../../core/shell-word.js';
import { BASE_POINTER } from '../../views/topics/base-acls.js';
import type { KafkaSummary } from '../../api/capabilities.js';
import type { GroupStatus } from '../../api/group-status.js';
import type { ViewStatus } from '../../api/views.js';
import { figure } from '../terminal-text.js';
import { addGroupConditions, addViewConditions } from './kafka-conditions.js';
import { fallbackWarning, repeatedFetches } from './kafka-fetching.js';
import type { Delivery, KafkaFindings, ReaderDelivery, ReaderName } from './kafka-report.js';
import { everyFilter } from './saved-filter.js';
import { type ServiceAccess, unless } from './service-command.js';
import { isServed } from './view-status.js';

/** This many names fill about two lines. */
const READERS_NAMED_MAX = 10;

const CREATE_VIEW = 'winnow view create NAME --topic TOPIC --where EXPRESSION';

/**
 * Requests `/v1/kafka`. Returns undefined on an error with one of `codes`, or on any service error if none are given. A
 * release without views answers `not_found`.
 */
export function summaryOf({ connection }: ServiceAccess, ...codes: string[]): Promise<KafkaSummary | undefined> {
  return unless(connection.sendWithRetries<KafkaSummary>({ path: '/v1/kafka' }), ...codes);
}

/** Returns the views that clients wait for although the catalog doesn't have them. */
export function lostViewsIn(summary: KafkaSummary | undefined): ReadonlySet<string> {
  return new Set(summary?.lost_view_readers?.map(({ topic }) => topic));
}

export function lostViewText(view: string): string {
  return `Clients wait for the view ${view}, which the catalog doesn't have. ${lostViewAdvice(view)}`;
}

export async function checkReaders(
  { stream, clients, require_filter }: Pick<KafkaProxySettings, 'stream' | 'clients' | 'require_filter'>,
  inKafka: readonly KafkaGroup[],
  access: ServiceAccess,
  findings: KafkaFindings,
  broker: BrokerSettings,
): Promise<ReaderDelivery[]> {
  const { winnow } = access;
  try {
    // A service that has no Kafka proxy counts as having no views.
    const ofViews = (await unless(viewReaders(winnow, inKafka, findings, broker), 'unsupported')) ?? [];
    const ofGroups = await groupReaders(stream, inKafka, ofViews, access, findings, rightsKindOf(broker));
    const readers = [...ofViews, ...ofGroups];
    // A view is the same for every client, so the client ids of a group that reads only views don't matter.
    const names = new Set(ofGroups.map(({ name }) => name));
    const guessed = inKafka.filter(({ group }) => names.has(group));
    for (const warning of [...sharedClientIds(guessed, clients), ...memberWarnings(guessed, ofGroups, clients)])
      findings.warn('client_id_decides', warning);
    const summary = await summaryOf(access);
    for (const warning of repeatedFetches(summary ?? {}, ofViews, inKafka))
      findings.warn('fetched_repeatedly', warning);
    for (const view of lostViewsIn(summary)) {
      // The summary still lists a view as lost for a few seconds after the view has come back.
      if (!ofViews.some((reader) => reader.view === view)) findings.problem('view_lost', lostViewText(view), { view });
    }
    for (const { client_id, topic } of summary?.unknown_readers ?? []) {
      const why = isDefaultClientId(client_id)
        ? "its library's default client id proves no group"
        : 'its group is unknown';
      findings.problem(
        'group_unknown',
        `Client "${client_id}" waits for ${topic}, because ${why}. Let it read a view. Or list it in kafka.clients, which takes patterns such as "flink-*=SAVED_FILTER". If it has a group, give it a client.id of its own.`,
      );
    }
    for (const [name, filter] of clients) {
      readers.push({ kind: 'client', name, ...(await clientDelivery(name, filter, winnow.filters, findings)) });
    }
    const { ofCelVersion1 } = findings;
    if (ofCelVersion1.length > 0)
      findings.note('cel_version_1', celVersionText(ofCelVersion1), { readers: ofCelVersion1 });
    if (readers.every(({ receives }) => receives === 'everything'))
      findings.warn('no_filters', `There is no view, and no group has a filter. Add a view with: ${CREATE_VIEW}`);
    return require_filter ? readers.map(waitingIfUnfiltered) : readers;
  } catch (thrown) {
    if (!(thrown instanceof WinnowError)) throw thrown;
    findings.problem(
      'catalog_unreadable',
      `The catalog can't be read over HTTP (--address, WINNOW_TOKEN). ${thrown.message}`,
    );
    return [];
  }
}

function celVersionText(readers: readonly ReaderName[]): string {
  const named = readers.slice(0, READERS_NAMED_MAX).map(({ kind, name }) => `${kind} ${name}`);
  const more = readers.length - READERS_NAMED_MAX;
  const rest = more > 0 ? ` and ${figure(more)} more, which --json lists` : '';
  return (
    `These filters have cel_version 1, and keep the results of Winnow 0.9.0: ${named.join(', ')}${rest}. ` +
    'Compare the versions with "winnow view preview VIEW --cel-version 2", or "winnow diff INPUT --where FILTER ' +
    '--cel-version 1 --with-cel-version 2". Once all replicas are upgraded, move a filter with --cel-version 2, or ' +
    'with cel_version = 2 in the file of "winnow apply".'
  );
}

function waitingIfUnfiltered(reader: ReaderDelivery): ReaderDelivery {
  return reader.kind === 'group' && reader.receives === 'everything' ? { ...reader, receives: 'nothing' } : reader;
}

/** Returns each view, followed by the groups that read it. A deleted view counts while it has groups. */
async function viewReaders(
  winnow: Winnow,
  inKafka: readonly KafkaGroup[],
  findings: KafkaFindings,
  broker: BrokerSettings,
): Promise<ReaderDelivery[]> {
  const readers: ReaderDelivery[] = [];
  const told = new Set<string>();
  const privateViews: ViewStatus[] = [];
  const running = new Set(inKafka.flatMap(({ group, members }) => (members.length > 0 ? group : [])));
  for await (const status of winnow.views()) {
    const { name: view, topic, state, revision, groups } = status;
    if (state === 'deleted' && groups.length === 0) continue;
    addViewConditions(status, findings, told);
    if (status.private) privateViews.push(status);
    if (hasCelVersion1(revision)) findings.ofCelVersion1.push({ kind: 'view', name: view, topic });
    for (const { reason, pointer, hint } of status.access?.warnings ?? []) {
      // Warn only of a wide ACL on the source topic. A prefixed ACL that covers the view may well be intended.
      if (reason === 'wide_acl' && pointer === BASE_POINTER)
        findings.warn(reason, `View ${view}: ${reason}. ${hint}`, { view });
    }
    for (const { hint } of status.access?.notes ?? []) findings.warn('roles_not_checked', hint, { view });
    const fallback = fallbackWarning(status);
    if (fallback !== undefined) findings.warn('fetched_repeatedly', fallback, { view });
    const delivery: Delivery = isServed(status)
      ? { receives: 'matches', ...(revision && { filter_text: revision.filter_text }) }
      : { receives: 'nothing' };
    readers.push({ kind: 'view', name: view, topic, view, ...delivery });
    for (const reader of groups) {
      const { group: name, reads_base, partitions, fell_to_zero: fall } = reader;
      readers.push({ kind: 'group', name, topic, view, ...delivery, ...(reads_base && { reads_base }) });
      if (reads_base) findings.warn('reads_both', bothSidesText(status, reader, broker), { view, group: name });
      // A running group with commits only at 0 may be reading the view's empty topic at the broker. Such commits alone
      // prove nothing, because a group that starts at offset 0 has that commit too.
      const isAtZero =
        running.has(name) &&
        status.listener === undefined &&
        partitions.every(({ stored_offset }) => stored_offset === undefined) &&
        partitions.some(({ lag = 0 }) => lag > 0);
      if (fall === undefined && isAtZero && delivery.receives === 'matches' && !status.stuck)
        findings.warn(
          'may_bypass',
          `Group ${name} has committed only offset 0 on the view ${view}, and runs without fetching from this replica. Unless it reads through another, check its bootstrap.servers: at the broker, a view is an empty topic.`,
          { view, group: name },
        );
    }
  }
  // This module loads the engine, which `--help` doesn't need.
  const { addMigratedViews } = await import('./kafka-migrated-views.js');
  await addMigratedViews(winnow, privateViews, findings);
  return readers;
}

/**
 * Describes a group with commits on both a view and its source topic, and suggests deleting the commits that are
 * behind. It suggests nothing if the group's offsets on the view fell back to 0, because those only look older.
 */
function bothSidesText(
  { name, topic }: ViewStatus,
  { group, further_on, fell_to_zero }: ViewStatus['groups'][number],
  { addresses, login, tls }: BrokerSettings,
): string {
  const fact = `Group ${group} has commits on both ${topic} and its view ${name}. If it reads both, as a pattern of topics may, it gets each match twice.`;
  if (further_on === undefined || fell_to_zero !== undefined)
    return `${fact} Neither side is known to be the older one, so keep both for now.`;
  const [newer, older] = further_on === 'view' ? [name, topic] : [topic, name];
  const how = (login ?? tls) ? ', with your credentials in --command-config FILE' : '';
  return (
    `${fact} It is further on in ${newer}, so it needs "winnow view copy-offsets" before it returns to ${older}. ` +
    `If it stays in ${newer} for good, delete its old commits${how}: kafka-consumer-groups ` +
    `--bootstrap-server ${shellWord(addressText(addresses[0]!))} --group=${shellWord(group)} --delete-offsets --topic ${shellWord(older)}`
  );
}

async function groupReaders(
  stream: string,
  inKafka: readonly KafkaGroup[],
  ofViews: readonly ReaderDelivery[],
  access: ServiceAccess,
  findings: KafkaFindings,
  rightsKind: RightsKind,
): Promise<ReaderDelivery[]> {
  const { winnow } = access;
  const readers: ReaderDelivery[] = [];
  const otherStreams = new Map<string, string>();
  const { everyGroup } = await import('../apply/read-catalog.js');
  // An API key may not be allowed to read this list. Then request each revision.
  const bound = (await unless(everyGroup(access), 'forbidden')) ?? [];
  const revisions = new Map(bound.flatMap(({ revision }) => (revision ? [[keyOf(revision), revision]] : [])));
  const revisionOf: RevisionOf = async (wanted) => revisions.get(keyOf(wanted)) ?? askRevision(winnow.filters, wanted);
  for await (const status of winnow.groups()) {
    const { group: name, topic } = status;
    if (hasCelVersion1(status.revision))
      findings.ofCelVersion1.push({ kind: 'group', name, stream: status.stream, topic });
    if (status.stream === stream)
      readers.push({ kind: 'group', name, topic, ...(await groupDelivery(status, revisionOf, findings)) });
    else if (status.binding !== undefined) otherStreams.set(name, status.stream);
  }
  const inCatalog = new Set(
    [...readers, ...ofViews].flatMap(({ kind, name, reads_base }) => (kind === 'group' && !reads_base ? name : [])),
  );
  for (const { group: name, error } of inKafka.filter(({ group }) => !inCatalog.has(group))) {
    if (error === KAFKA_ERRORS.groupForbidden && ofViews.length > 0) {
      findings.warn(
        'groups_not_listed',
        `Group ${name} can't be described, so it may read a view or everything. Give the principal in kafka.broker ${groupRight(rightsKind)} on that group.`,
        { group: name },
      );
      continue;
    }
    readers.push({ kind: 'group', name, receives: 'everything' });
    const other = otherStreams.get(name);
    if (other !== undefined) {
      findings.warn(
        'other_stream',
        `Group ${name} has a filter in the stream ${other}, but the listener looks in the stream ${stream} (kafka.stream).`,
        { group: name },
      );
    }
  }
  return readers.sort((a, b) => a.name.localeCompare(b.name, 'en'));
}

async function groupDelivery(status: GroupStatus, revisionOf: RevisionOf, findings: KafkaFindings): Promise<Delivery> {
  const { group, binding } = status;
  if (binding === undefined) return { receives: 'everything' };
  addGroupConditions(status, findings);
  return revisionDelivery(`Group ${group}`, binding, await revisionOf(binding), findings, group);
}

async function clientDelivery(
  clientId: string,
  filter: string | null,
  filters: SavedFilters,
  findings: KafkaFindings,
): Promise<Delivery> {
  if (filter === null) return { receives: 'everything' };
  for await (const { id, name, revision, state } of everyFilter(filters, { name_contains: filter })) {
    const wanted = { filter_id: id, revision };
    if (name !== filter || state !== 'active') continue;
    const found = await askRevision(filters, wanted);
    if (hasCelVersion1(found)) findings.ofCelVersion1.push({ kind: 'client', name: clientId });
    return revisionDelivery(`Client ${clientId}`, wanted, found, findings);
  }
  findings.problem(
    'filter_missing',
    `Client ${clientId} waits, because no active filter is called ${filter}. Save it with "winnow filter register", or correct kafka.clients.`,
  );
  return { receives: 'nothing' };
}

type RevisionName = Pick<Revision, 'filter_id' | 'revision'>;
type RevisionOf = (wanted: RevisionName) => Promise<Revision | undefined>;

const keyOf = ({ filter_id, revision }: RevisionName): string => `${filter_id} ${revision}`;

async function askRevision(filters: SavedFilters, { filter_id, revision }: RevisionName) {
  return (await filters.revisions(filter_id, { before_id: revision + 1, page_size: 1 }))[0];
}

function revisionDelivery(
  reader: string,
  name: RevisionName,
  found: Revision | undefined,
  findings: KafkaFindings,
  group?: string,
): Delivery {
  if (found?.enabled === true) return { receives: 'matches', filter_text: found.filter_text };
  findings.problem(
    'paused',
    `${reader} waits, because its filter is paused. To resume it: winnow filter enable ${name.filter_id} ${name.revision}`,
    group === undefined ? {} : { group },
  );
  return { receives: 'nothing' };
}

/**
 * Warns of groups that share a client id and a host. This is only a warning: the broker sees all of the proxy's
 * clients at one address, while the proxy may see different addresses and tell the clients apart.
 */
function sharedClientIds(groups: readonly KafkaGroup[], clients: KafkaProxySettings['clients']): string[] {
  const uses = new Map<string, { readonly clientId: string; readonly names: Set<string> }>();
  for (const { group: name, members } of groups) {
    for (const { clientId, clientHost } of members) {
      const key = `${clientHost} ${clientId}`;
      uses.set(key, { clientId, names: (uses.get(key)?.names ?? new Set<string>()).add(name) });
    }
  }
  return [...uses.values()]
    .filter(({ clientId, names }) => names.size > 1 && !overridesGroup([clientId, clients.get(clientId) ?? null]))
    .map(
      ({ clientId, names }) =>
        `The groups ${[...names].sort().join(', ')} share the client id "${clientId}". If they also share an address, the listener refuses their fetches where one of them has a filter. Give each its own client.id.`,
    );
}

/** Warns of each member whose client id changes, or may change, what someone receives. */
function memberWarnings(
  groups: readonly KafkaGroup[],
  readers: readonly ReaderDelivery[],
  clients: KafkaProxySettings['clients'],
): string[] {
  const filtered = new Set(readers.filter(({ receives }) => receives !== 'everything').map(({ name }) => name));
  return groups.flatMap(({ group, members }) => {
    const hasFilter = filtered.has(group);
    return [...new Set(members.map(({ clientId }) => clientId))].flatMap((clientId) => {
      const entry = clientEntry(clients, clientId);
      const member = `Client ${clientId} is in the group ${group}`;
      if (entry !== undefined && overridesGroup(entry)) return `${member}, but kafka.clients decides what it receives.`;
      if (hasFilter && isDefaultClientId(clientId))
        return `Group ${group} has its library's default client id, "${clientId}", which proves no group, so its consumers may wait. Give it a client.id of its own, or let it read a view.`;
      return entry === undefined || hasFilter
        ? []
        : `${member}, which has no filter, so ${entry[0]} in kafka.clients decides what it receives.`;
    });
  });
}
