/**
 * The routes for consumer groups and their filters (docs/contract/catalog.md §2, §8).
 *
 * A consumer doesn't need to see the filter: `source:read` reveals the group, but never its filter.
 */
import type {
  Catalog,
  Definition,
  FilterObject,
  FilterUse,
  GroupKey,
  GroupObject,
  ListQuery,
  Mutation,
  OperationOutcome,
  Progress,
  Revision,
} from '../../catalog/catalog.js';
import { ownerKey } from '../../catalog/filter-use.js';
import type { Action } from '../../../core/access/permission.js';
import { refuse } from '../../../core/error-codes.js';
import { ID_GAP_MIN } from '../../../core/limits/catalog-limits.js';
import { OFFSET_MAX } from '../../../core/limits/limits.js';
import { STATUS_LIST_MS } from '../../../core/limits/status-limits.js';
import { type DefineContext, type DefineRequest, entryOf, runnableEntryOf } from '../../run/definition.js';
import { inOrder } from '../../status/lag-figures.js';
import { GroupObjectSchema, LIST_QUERY } from '../../../api/catalog.js';
import { GroupListSchema, type GroupList, type GroupStatus, type Membership } from '../../../api/group-status.js';
import * as wire from '../../../api/groups.js';
import type { PreviewReply, PreviewRequest } from '../../../api/preview.js';
import { granted, scanAccess } from '../../../core/access/scan-access.js';
import { mayDo, permitUnnamed } from '../../../core/access/caller.js';
import { viewKey } from '../../../core/view-key.js';
import { warning } from '../../../api/findings.js';
import { findRecordSources } from '../audit/places.js';
import { missingTopicWarnings } from './missing-topic.js';
import { route, type RouteCall, type GroupCall, type Query, type RouteGroup } from '../route.js';
import {
  appliedOutcome,
  applyChange,
  describeChangeRoute,
  firstOutcome,
  unlessNotFound,
  type WantedChange,
} from './catalog-change.js';
import * as example from './catalog-examples.js';
import { flagOf, GROUP, listQueryOf, numberOf, operationIdOf, topicOf } from './catalog-request.js';
import { driftMembers } from './drift-members.js';
import { READ_HEADERS, unlessCached } from './etag.js';
import { runSample, PREVIEW_REPLY, TEST_REPLY } from './filters.js';
import { lagMeasurementOf, findLastLog } from './group-log.js';
import { DELETIONS, RECORD, SEGMENTS } from './openapi-examples.js';
import { withMoreWarnings, withoutSegments, withWarnings } from './warnings.js';

/** A group is visible to its consumers, its administrators and its broker. */
const SEE_GROUP: readonly Action[] = ['source:read', 'filter:read', 'filter:admin', 'broker'];
const MANAGE_GROUP: readonly Action[] = ['filter:admin', 'broker'];

/** A group with its bound filter, or with its own filter if that was released. */
interface GroupFilter {
  readonly group: GroupObject;
  readonly filter: FilterObject;
  readonly revision: Revision;
}

const { BINDING, FREE_GROUP_EXAMPLE, GROUP_EXAMPLE, groupExample, PAST_GROUP_EXAMPLE } = example;
export const BOUND_GROUP = { ...groupExample(GROUP_EXAMPLE, 1, 2, 3), binding: BINDING };
export const STREAM_MISSING = warning(
  'stream_missing',
  'No broker or store of the service has the stream orbit. The stream of the Kafka listener is kafka.',
);
const GROUP_REPLY = { description: 'The group.', schema: { ...GroupObjectSchema, $id: 'Group' }, example: BOUND_GROUP };

export const GROUPS: RouteGroup = {
  name: 'Groups',
  description: 'Manage consumer groups and their filters. Requires a catalog.',
  needsCatalog: true,
  routes: [
    route({
      id: 'listGroups',
      method: 'GET',
      url: '/v1/groups',
      label: 'groups',
      access: ['source:read'],
      summary: 'List groups with their lag and faults',
      description: 'With `stream`, `topic` and `group` together, the one group also has its members.',
      query: {
        page_size: LIST_QUERY.page_size,
        before_id: { ...LIST_QUERY.before_id, description: 'The `next_before_id` of the previous page.' },
        stream: { type: 'string', description: 'Only groups of this stream.' },
        topic: { type: 'string', description: 'Only groups of topics with this name.' },
        group: { type: 'string', description: 'Only groups with this name.' },
        estimate: {
          type: 'boolean',
          description: 'If false, skips the scans for `estimated_matches_left` where it can.',
        },
      },
      reply: { description: 'The groups that the caller may read.', schema: GroupListSchema, example: { groups: [] } },
      handle: (call) => listGroups(call, call.query),
    }),
    route({
      id: 'listGroupFilters',
      method: 'GET',
      url: '/v1/group-filters',
      label: 'groups',
      access: ['filter:read'],
      summary: 'List all groups with their filters',
      description: 'It leaves no group out, so it requires `filter:read` on all of them.',
      query: LIST_QUERY,
      reply: { description: 'The groups, newest first.', schema: wire.GroupFilterListSchema, example: { groups: [] } },
      handle: (call) => listGroupFilters(call, listQueryOf(call.query)),
    }),
    route({
      id: 'getGroup',
      method: 'GET',
      url: GROUP,
      label: 'groups',
      access: SEE_GROUP,
      summary: 'Get a group',
      headers: READ_HEADERS,
      reply: GROUP_REPLY,
      handle: async (call) => {
        const group = await call.catalog().group(call.group);
        return unlessCached(call, group, group.changed_at);
      },
    }),
    route({
      id: 'getGroupById',
      method: 'GET',
      // Matches only digits, so that a group can still be named `by-id`.
      url: '/v1/groups/:stream/:topic/by-id/:id(^\\d{1,16}$)',
      label: 'groups',
      access: SEE_GROUP,
      summary: 'Get a group by its id',
      headers: READ_HEADERS,
      reply: GROUP_REPLY,
      handle: async (call) => {
        const group = await call.catalog().groupWithId(topicOf(call.request), numberOf(call.request, 'id', OFFSET_MAX));
        permitUnnamed(call.trace.permit, SEE_GROUP, group, viewKey(group.stream, group.topic));
        return unlessCached(call, group, group.changed_at);
      },
    }),
    route({
      id: 'createGroup',
      method: 'PUT',
      url: GROUP,
      label: 'groups',
      access: MANAGE_GROUP,
      summary: 'Create a group unless it exists',
      body: wire.CreateGroupRequestSchema,
      mayLackBody: true,
      examples: [{ operation_id: '1007' }],
      ...describeChangeRoute('1007', 2, groupExample(GROUP_EXAMPLE, 1, 1, 2), [STREAM_MISSING]),
      handle: async ({ body: { operation_id, source_generation = '', group_id }, ...call }) => {
        const actions = group_id === undefined ? MANAGE_GROUP : (['broker'] as const);
        call.trace.permit(actions, call.group);
        await checkFilterKept(call, source_generation, group_id);
        const outcome = await changeGroup(call, operation_id, actions, {
          kind: 'create_group',
          group: call.group,
          source_generation,
          ...(group_id === undefined ? {} : { group_id }),
        });
        return withMoreWarnings(outcome, await missingTopicWarnings(call));
      },
    }),
    route({
      id: 'deleteGroup',
      method: 'DELETE',
      url: GROUP,
      label: 'groups',
      access: MANAGE_GROUP,
      summary: 'Delete a group, its offsets and its own filter',
      params: PAST_GROUP_EXAMPLE,
      body: wire.DeleteGroupRequestSchema,
      mayLackBody: true,
      examples: [{ operation_id: '1008' }],
      ...describeChangeRoute('1008', 13, groupExample(PAST_GROUP_EXAMPLE, 3, 1, 12)),
      handle: ({ body: { operation_id, ...expected }, ...call }) =>
        changeGroup(call, operation_id, MANAGE_GROUP, { kind: 'delete_group', group: call.group, ...expected }),
    }),
    route({
      id: 'getGroupFilter',
      method: 'GET',
      url: `${GROUP}/filter`,
      label: 'group_filter',
      access: ['filter:read'],
      summary: "Get a group's filter",
      headers: READ_HEADERS,
      reply: {
        description: 'The filter and the revision.',
        schema: wire.GroupFilterSchema,
        example: { binding: BINDING, filter: example.OWN_FILTER, revision: { ...example.REVISION, filter_id: 2 } },
      },
      handle: async (call) => {
        const { group, filter, revision } = await groupFilter(call.catalog(), call.group);
        const binding = group.binding === undefined ? {} : { binding: group.binding };
        return unlessCached(call, { ...binding, filter, revision }, group.changed_at, filter.changed_at);
      },
    }),
    route({
      id: 'removeGroupFilter',
      method: 'DELETE',
      url: `${GROUP}/filter`,
      label: 'group_filter',
      access: ['filter:admin', 'filter:delete'],
      summary: "Delete or release a group's filter",
      params: FREE_GROUP_EXAMPLE,
      query: { release: { type: 'boolean', description: 'If true, the filter stays saved. Default false.' } },
      body: wire.RemoveGroupFilterRequestSchema,
      mayLackBody: true,
      examples: [{ operation_id: '1011' }],
      ...describeChangeRoute('1011', 10, groupExample(FREE_GROUP_EXAMPLE, 2, 3, 10)),
      handle: ({ body, query, ...call }) => {
        const isReleased = flagOf('release', query.release);
        const action = isReleased ? 'filter:admin' : 'filter:delete';
        return changeGroup(call, body.operation_id, [action], () => removalOf(call.group, isReleased, body));
      },
    }),
    route({
      id: 'reviseGroupFilter',
      method: 'POST',
      url: `${GROUP}/filter/revise`,
      label: 'group_filter',
      access: ['filter:write'],
      summary: "Add a revision to a group's filter",
      body: wire.ReviseGroupFilterRequestSchema,
      examples: [{ expected_revision: 1, ...DELETIONS, operation_id: '1012' }],
      ...describeChangeRoute('1012', 4, { ...example.SECOND_REVISION, filter_id: 2 }),
      handle: async ({ body: { expected_revision, operation_id, ...entry }, ...call }) => {
        const { request, trace, runner, catalog, group } = call;
        const operationId = operationIdOf(request, operation_id);
        const definition = await runner().define({ ...entry, stream: group.stream }, trace, trace.disconnected);
        // Check for a retry first. The path doesn't name the filter, and the group may have a different one by now.
        const first = await firstOutcome(call, operationId);
        if (first !== undefined && isRevisionTo(first, expected_revision, definition))
          return withWarnings(call, appliedOutcome(call, first), entry, group);
        const { filter } = await groupFilter(catalog(), group);
        // Revising a shared filter needs more than permission on this group.
        trace.permit(['filter:write'], filter.owner);
        const mutation: Mutation = { kind: 'revise', filter_id: filter.id, expected_revision, definition };
        const outcome = await applyChange(call, {
          operationId,
          actions: ['filter:write'],
          resource: filter.owner,
          mutation,
        });
        return withWarnings(call, outcome, entry, group);
      },
    }),
    route({
      id: 'testGroupFilter',
      method: 'POST',
      url: `${GROUP}/filter/test`,
      label: 'group_filter',
      access: ['filter:read'],
      summary: "Test a group's filter on one record",
      body: wire.GroupTestRequestSchema,
      examples: [{ record: RECORD }],
      reply: TEST_REPLY,
      handle: async ({ group, body, trace, runner, catalog }) => {
        const { revision } = await groupFilter(catalog(), group);
        const request = { ...runnableEntryOf(revision), ...body, stream: group.stream };
        const reply = await runner().test(request, trace, trace.disconnected);
        return withWarnings({ trace, runner }, reply, request, group);
      },
    }),
    route({
      id: 'previewGroupFilter',
      method: 'POST',
      url: `${GROUP}/filter/preview`,
      label: 'group_filter',
      access: ['filter:read'],
      summary: "Preview a group's filter, by default on the newest records of its topic",
      body: wire.GroupPreviewRequestSchema,
      examples: [{ segments: SEGMENTS, explain: true }],
      reply: PREVIEW_REPLY,
      handle: ({ body, ...call }) => previewGroup(call, body),
    }),
  ],
};

async function previewGroup(call: GroupCall, body: PreviewRequest): Promise<PreviewReply> {
  const { group, trace, runner, catalog } = call;
  if (body.segments !== undefined) trace.audit.setSubjects(findRecordSources(body));
  const { segments, store, broker } = granted(trace.caller, body);
  const { revision } = await groupFilter(catalog(), group);
  const filter = { ...runnableEntryOf(revision), schemas: body.schemas ?? [] };
  const place = (segments ?? store ?? broker) === undefined && (await findLastLog(call, group));
  const request = { ...filter, ...place, ...body, source: { stream: group.stream, topic: group.topic } };
  // With `segments`, `filter:read` on the group is enough: the caller needs no grant on the group's stream.
  const range = segments === undefined ? request : body;
  const replying = runSample<PreviewReply>(call, ['preview', request], range);
  return withWarnings({ trace, runner }, replying, withoutSegments(request), group);
}

/** Returns a page of the groups that the caller may read, with their lag and faults. */
async function listGroups(
  call: RouteCall,
  query: Query<'page_size' | 'before_id' | 'estimate' | keyof GroupKey>,
): Promise<GroupList> {
  const { trace, catalog, groupMonitor, clock } = call;
  const { caller, disconnected, arrivedAtMs } = trace;
  const { progress } = catalog();
  const { page_size, before_id } = listQueryOf(query);
  const lags = lagMeasurementOf(call, {
    disconnected,
    kafka: call.kafka?.createLag(disconnected),
    groupMsMax: STATUS_LIST_MS,
    isEstimating: flagOf('estimate', query.estimate ?? 'true'),
    checkAccess: (place, group) => scanAccess(trace, { ...place, filters: [{ group }] }),
  });
  await Promise.all([groupMonitor?.saved(), call.kafka?.refreshDrifts()]);
  const isOne = query.stream !== undefined && query.topic !== undefined && query.group !== undefined;
  const membersOf = async (status: GroupStatus): Promise<Membership> =>
    status.offsets_in_kafka
      ? (await lags.kafkaMembers(status.stream, status.topic, [status.group]))[0]!
      : { members: inOrder((await unlessNotFound(() => catalog().members(status))) ?? []) };
  const groups: GroupStatus[] = [];
  let lastId: number | undefined;
  for await (const { group, identity } of progress.groups(before_id, query)) {
    if (caller !== undefined && !mayDo(caller, 'source:read', group)) continue;
    const isOver = groups.length === page_size || disconnected.aborted || clock.nowMs() > arrivedAtMs + STATUS_LIST_MS;
    if (isOver && lastId !== undefined) return { groups, next_before_id: lastId };
    // The key may have been revoked since the request arrived.
    trace.permit(['source:read'], group);
    const one = await progress.of(group);
    const status = one && (await lags.measure(one));
    if (status !== undefined) {
      const members = isOne && (await membersOf(status));
      groups.push({
        ...status,
        ...driftMembers(call, group, status),
        ...(await readRunningFilter(call, one)),
        ...members,
      });
    }
    lastId = identity;
  }
  return { groups };
}

/** Returns the filter that a group or view runs, if the caller may read it. */
async function readRunningFilter(
  { trace: { caller }, catalog }: RouteCall,
  progress: Progress | undefined,
): Promise<Pick<GroupStatus, 'revision' | 'saved_filter'>> {
  if (!progress?.revision || (caller !== undefined && !mayDo(caller, 'filter:read', progress.group))) return {};
  const { revision } = progress;
  // A filter that has just been deleted must not fail a whole list.
  const filter = await unlessNotFound(() => catalog().filter(revision.filter_id));
  return { revision, ...(filter && ownerKey(filter) === undefined && { saved_filter: filter.name }) };
}

async function listGroupFilters({ trace, catalog }: RouteCall, query: ListQuery): Promise<wire.GroupFilterList> {
  trace.permit(['filter:read'], undefined);
  if (trace.caller?.grant.permissions.some(({ action, isDenied }) => isDenied && action === 'filter:read'))
    refuse(
      'forbidden',
      'Your API key or token is denied filter:read on some groups. Ask to have its deny:filter:read removed.',
    );
  const groups: wire.GroupFilterList['groups'] = [];
  let lastId = 0;
  for await (const { group, identity, partitions } of catalog().progress.groups(query.before_id)) {
    if (groups.length === query.page_size) return { groups, next_before_id: lastId };
    const revision = group.binding && (await catalog().revision(group.binding.filter_id, group.binding.revision));
    groups.push({ ...group, ...(revision && { revision }), has_offsets: partitions > 0 });
    lastId = identity;
  }
  return { groups };
}

/** Changes the group in the path. The caller needs one of `actions` on it. */
export function changeGroup(
  call: GroupCall,
  operationId: WantedChange['operationId'],
  actions: readonly Action[],
  mutation: WantedChange['mutation'],
): Promise<OperationOutcome> {
  call.trace.permit(actions, call.group);
  return applyChange(call, { operationId, actions, resource: call.group, mutation });
}

/** Returns the filter that the request gives a group or a view: a saved revision or a newly compiled definition. */
export async function resolveFilterUse(
  { runner, trace }: RouteCall,
  {
    filter_id,
    revision,
    ...entry
  }: Omit<wire.ConfigureGroupRequest, 'operation_id' | 'expected_identity' | 'overrule' | 'strict_check'>,
  place: DefineContext,
): Promise<FilterUse> {
  if (filter_id === undefined && revision === undefined) {
    const named = entry.codec === 'auto' || entry.codec === 'json' ? { named_codec: entry.codec } : {};
    return { use: { definition: await runner().define({ ...place, ...entry }, trace, trace.disconnected) }, ...named };
  }
  if (filter_id === undefined || revision === undefined) {
    refuse('invalid_request', 'To use a saved filter, send both "filter_id" and "revision".', { field: '' });
  }
  const [other] = Object.keys(entry);
  if (other !== undefined) {
    refuse(
      'invalid_request',
      `"${other}" cannot be combined with "filter_id" and "revision". Send either a new filter or a saved one.`,
      { field: `/${other}` },
    );
  }
  return { use: { filter_id, revision } };
}

/** Throws `not_found` for a revision that doesn't exist. */
export async function definitionIn({ catalog }: RouteCall, use: FilterUse['use']): Promise<Definition> {
  return 'definition' in use ? use.definition : catalog().revision(use.filter_id, use.revision);
}

/** Returns the filter that the request sends, or the saved one that it names if the caller may read that. */
export async function visibleEntry(
  { trace: { caller }, catalog }: RouteCall,
  { filter_id, revision, ...entry }: wire.ConfigureGroupRequest,
): Promise<DefineRequest | undefined> {
  if (filter_id === undefined || revision === undefined) return entry;
  if (caller !== undefined && !mayDo(caller, 'filter:read', ownerKey(await catalog().filter(filter_id))))
    return undefined;
  return entryOf(await catalog().revision(filter_id, revision));
}

/** True if an operation has saved this definition as the next revision. */
function isRevisionTo(outcome: OperationOutcome, expectedRevision: number, sent: Definition): boolean {
  if (outcome.status === 'rejected' || !('options' in outcome.result)) return false;
  const { result } = outcome;
  // After a possible loss of data, the catalog begins a new epoch, which skips revision numbers.
  const isNext = result.revision === expectedRevision + 1 || result.revision > Math.max(expectedRevision, ID_GAP_MIN);
  return isNext && [sent.digest, sent.in_version_1?.digest].includes(result.digest) && result.options === sent.options;
}

type Removal = { readonly expected_digest?: string; readonly expected_identity?: GroupObject['identity'] };

/** Builds the mutation that removes a group's filter. A release keeps the filter saved, and can require a digest. */
function removalOf(group: GroupKey, isReleased: boolean, { expected_digest, expected_identity }: Removal): Mutation {
  if (isReleased && expected_digest !== undefined) {
    return {
      kind: 'unbind',
      group,
      expected_digest: expected_digest.toLowerCase(),
      ...(expected_identity === undefined ? {} : { expected_identity }),
    };
  }
  for (const [name, value] of Object.entries({ expected_digest, expected_identity })) {
    if (value === undefined) continue;
    const detail = `${name} needs ?release=true${name === 'expected_digest' ? '' : ' and expected_digest'}.`;
    refuse('invalid_request', detail, { field: `/${name}` });
  }
  return { kind: isReleased ? 'release' : 'delete_group_filter', group };
}

/**
 * Returns the group's bound revision or, after a release, the latest revision of its own filter. Throws `not_found` if
 * it has neither.
 */
async function groupFilter(catalog: Catalog, key: GroupKey): Promise<GroupFilter> {
  const group = await catalog.group(key);
  const { binding } = group;
  if (binding !== undefined) {
    const filter = await catalog.filter(binding.filter_id);
    return { group, filter, revision: await catalog.revision(binding.filter_id, binding.revision) };
  }
  const owned = await catalog.listFilters({ page_size: 1, owner: key });
  const filter = owned.find(({ state }) => state !== 'dropped') ?? refuse('not_found', 'The group has no filter.');
  return { group, filter, revision: await catalog.revision(filter.id, filter.revision) };
}

/**
 * Refuses to recreate a Kafka group that has a filter. The new group would have none, and a Kafka consumer names no
 * generation, so it would go on without an error and get every record.
 */
async function checkFilterKept(call: GroupCall, generation: string, groupId: number | undefined): Promise<void> {
  if (call.kafka?.settings.stream !== call.group.stream) return;
  const group = (await call.catalog().progress.of(call.group))?.group;
  if (group?.binding === undefined) return;
  const { source_generation, group_id } = group.identity;
  if (source_generation === generation && (groupId ?? group_id) === group_id) return;
  refuse(
    'conflict',
    'The group has a filter under another generation or id. Without that filter, its Kafka consumers would get every ' +
      'record. Create the group together with a filter, or delete the group first.',
  );
}
