/**
 * The routes for consumer groups, their filters and their offsets (docs/contract/catalog.md §2,
 * docs/contract/catalog.md §4).
 *
 * The group is named in the path, so permissions are checked before the body is read. A consumer doesn't need to see
 * the filter: `source:read` reveals the group, but never its filter.
 */
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type {
  Catalog,
  Definition,
  FilterObject,
  GroupKey,
  GroupObject,
  Mutation,
  Outcome,
  Revision,
} from '../../catalog/catalog.js';
import type { Action } from '../../config/permission.js';
import { refuse } from '../../core/error-codes.js';
import { OFFSET_MAX } from '../../core/limits/limits.js';
import { entryOf } from '../../run/definition.js';
import { checked } from '../../wire/check.js';
import {
  AcknowledgeRequestSchema,
  ConfigureGroupRequestSchema,
  type ConfigureGroupRequest,
  CreateGroupRequestSchema,
  DeleteGroupRequestSchema,
  GroupPreviewRequestSchema,
  GroupTestRequestSchema,
  RemoveGroupFilterRequestSchema,
  ResetOffsetRequestSchema,
} from '../../wire/groups.js';
import { ReviseRequestSchema } from '../../wire/catalog.js';
import { granted } from '../auth/access.js';
import type { AppOptions } from '../app-options.js';
import { ID_GAP_MIN } from '../../core/limits/catalog-limits.js';
import { applyChange, catalogOf, firstOutcome, sendOutcome } from './catalog-change.js';
import { flagOf, groupOf, numberOf, operationIdOf, queryOf, topicOf } from './catalog-request.js';
import { etagOf } from './etag.js';
import { groupRouteSchemas, offsetRouteSchemas } from './openapi-catalog.js';
import { sendTagged } from './saved-filters.js';
import { resetOffset } from './reset-offset.js';
import { checkHeaders, sendObject, takeBody } from './filters.js';

const GROUP = '/v1/groups/:stream/:topic/:group';
/** Matches only digits, so that a group can still be named `by-id`. */
const GROUP_WITH_ID = '/v1/groups/:stream/:topic/by-id/:id(^\\d{1,16}$)';

/** A group is visible to its consumers, its administrators and its broker. */
const SEE_GROUP: readonly Action[] = ['source:read', 'filter:read', 'filter:admin', 'broker'];
const STATE_GROUP: readonly Action[] = ['filter:admin', 'broker'];

/** A group with its bound filter, or with its own filter if that was released. */
interface GroupFilter {
  readonly group: GroupObject;
  readonly filter: FilterObject;
  readonly revision: Revision;
}

export function registerGroupRoutes(app: FastifyInstance, options: AppOptions): void {
  const { runner } = options;
  const catalog = (): Catalog => catalogOf(options);
  /** The checks that need only the headers and the path. They run before the body is read. */
  const onRequest = (actions: readonly Action[]) => [
    checkHeaders,
    async (request: FastifyRequest) => {
      request.trace.permit(actions, groupOf(request));
      catalog();
    },
  ];
  const route = (label: 'groups' | 'group_filter' | 'offsets' | 'acks', access: readonly Action[]) => ({
    config: { label, access },
    onRequest: onRequest(access),
  });
  const bodyless = (label: 'groups' | 'group_filter', access: readonly Action[]) => ({
    config: { label, access, mayLackBody: true },
    onRequest: onRequest(access),
  });

  app.route({
    method: 'GET',
    url: GROUP,
    ...route('groups', SEE_GROUP),
    schema: groupRouteSchemas.getGroup,
    handler: async (request, reply) => {
      queryOf(request, []);
      const group = await catalog().group(groupOf(request));
      return sendTagged(request, reply, group, etagOf(group.changed_at));
    },
  });
  app.route({
    method: 'GET',
    url: GROUP_WITH_ID,
    config: { label: 'groups', access: SEE_GROUP },
    onRequest: [checkHeaders, async () => void catalog()],
    schema: groupRouteSchemas.getGroupById,
    handler: async (request, reply) => {
      queryOf(request, []);
      const group = await catalog().groupWithId(topicOf(request), numberOf(request, 'id', OFFSET_MAX));
      request.trace.permit(SEE_GROUP, group);
      return sendTagged(request, reply, group, etagOf(group.changed_at));
    },
  });
  app.route({
    method: 'PUT',
    url: GROUP,
    ...bodyless('groups', STATE_GROUP),
    schema: groupRouteSchemas.createGroup,
    handler: async (request, reply) => {
      const body = checked(CreateGroupRequestSchema, request.body ?? {});
      const { operation_id, source_generation = '', group_id } = body;
      const group = groupOf(request);
      return change(request, reply, operation_id, group_id === undefined ? STATE_GROUP : ['broker'], {
        kind: 'create_group',
        group,
        source_generation,
        ...(group_id === undefined ? {} : { group_id }),
      });
    },
  });
  app.route({
    method: 'DELETE',
    url: GROUP,
    ...bodyless('groups', STATE_GROUP),
    schema: groupRouteSchemas.deleteGroup,
    handler: async (request, reply) => {
      const { operation_id, ...expected } = checked(DeleteGroupRequestSchema, request.body ?? {});
      return change(request, reply, operation_id, STATE_GROUP, {
        kind: 'delete_group',
        group: groupOf(request),
        ...expected,
      });
    },
  });

  app.route({
    method: 'GET',
    url: `${GROUP}/filter`,
    ...route('group_filter', ['filter:read']),
    schema: groupRouteSchemas.getGroupFilter,
    handler: async (request, reply) => {
      queryOf(request, []);
      const { group, filter, revision } = await groupFilter(catalog(), groupOf(request));
      const binding = group.binding === undefined ? {} : { binding: group.binding };
      return sendTagged(request, reply, { ...binding, filter, revision }, etagOf(group.changed_at, filter.changed_at));
    },
  });
  app.route({
    method: 'PUT',
    url: `${GROUP}/filter`,
    ...route('group_filter', ['filter:admin']),
    schema: groupRouteSchemas.configureGroup,
    handler: async (request, reply) => {
      const { operation_id, expected_identity, rebind, ...wanted } = checked(ConfigureGroupRequestSchema, request.body);
      return change(request, reply, operation_id, ['filter:admin'], async () => {
        const group = groupOf(request);
        if (rebind === true && wanted.filter_id === undefined) {
          refuse('invalid_request', '"rebind" requires the "filter_id" and "revision" of a saved filter.', {
            field: '/rebind',
          });
        }
        const use = await usedBy(request, wanted);
        if (rebind !== true || !('revision' in use)) {
          return {
            kind: 'configure_group',
            group,
            use,
            ...(expected_identity === undefined ? {} : { expected_identity }),
          };
        }
        if (expected_identity !== undefined) {
          refuse(
            'invalid_request',
            '"expected_identity" cannot be combined with "rebind". Use the If-Match header instead.',
            {
              field: '/expected_identity',
            },
          );
        }
        return { kind: 'bind', group, ...use };
      });
    },
  });
  app.route({
    method: 'DELETE',
    url: `${GROUP}/filter`,
    ...bodyless('group_filter', ['filter:admin', 'filter:delete']),
    schema: groupRouteSchemas.removeGroupFilter,
    handler: async (request, reply) => {
      const isReleased = flagOf(request, 'release');
      const body = checked(RemoveGroupFilterRequestSchema, request.body ?? {});
      const actions: readonly Action[] = [isReleased ? 'filter:admin' : 'filter:delete'];
      request.trace.permit(actions, groupOf(request));
      return applyChange(request, reply, catalog(), {
        operationId: body.operation_id,
        actions,
        resource: groupOf(request),
        mutation: () => removalOf(groupOf(request), isReleased, body),
      });
    },
  });
  app.route({
    method: 'POST',
    url: `${GROUP}/filter/revise`,
    ...route('group_filter', ['filter:write']),
    schema: groupRouteSchemas.reviseGroupFilter,
    handler: async (request, reply) => {
      const { expected_revision, operation_id: inBody, ...entry } = checked(ReviseRequestSchema, request.body);
      queryOf(request, []);
      const operation_id = operationIdOf(request, inBody);
      const definition = await runner().define(entry, request.trace, request.trace.gone);
      // Check for a retry first. The path doesn't name the filter, and the group may have a different one by now.
      const first = await firstOutcome(request, catalog(), operation_id);
      if (first !== undefined && isRevisionTo(first, expected_revision, definition)) {
        return sendOutcome(request, reply, first);
      }
      const { filter } = await groupFilter(catalog(), groupOf(request));
      // Revising a shared filter needs more than permission on this group.
      request.trace.permit(['filter:write'], filter.owner);
      return applyChange(request, reply, catalog(), {
        operationId: operation_id,
        actions: ['filter:write'],
        resource: filter.owner,
        mutation: () => ({ kind: 'revise', filter_id: filter.id, expected_revision, definition }),
      });
    },
  });
  app.route({
    method: 'POST',
    url: `${GROUP}/filter/test`,
    ...route('group_filter', ['filter:read']),
    schema: groupRouteSchemas.testGroupFilter,
    handler: async (request, reply) => {
      queryOf(request, []);
      const body = checked(GroupTestRequestSchema, request.body);
      const { revision } = await groupFilter(catalog(), groupOf(request));
      const { shard, arrivedAtMs, gone } = request.trace;
      const tested = await runner().test({ ...entryOf(revision), ...body }, shard, arrivedAtMs, gone);
      return sendObject(request, reply, tested);
    },
  });
  app.route({
    method: 'POST',
    url: `${GROUP}/filter/preview`,
    ...route('group_filter', ['filter:read']),
    schema: groupRouteSchemas.previewGroupFilter,
    handler: async (request, reply) => {
      queryOf(request, []);
      const { caller, gone } = request.trace;
      const wanted = granted(caller, checked(GroupPreviewRequestSchema, takeBody(request)));
      const { revision } = await groupFilter(catalog(), groupOf(request));
      return sendObject(
        request,
        reply,
        await runner().preview({ ...entryOf(revision), ...wanted }, request.trace, gone),
      );
    },
  });

  app.route({
    method: 'GET',
    url: `${GROUP}/offsets`,
    ...route('offsets', ['source:read', 'offset:store']),
    schema: offsetRouteSchemas.getOffsets,
    handler: async (request, reply) => {
      queryOf(request, []);
      const stored = await catalog().offsets(groupOf(request));
      const offsets = [...stored].map(([partition_id, offset]) => ({ partition_id, offset }));
      return sendObject(request, reply, { offsets });
    },
  });
  app.route({
    method: 'POST',
    url: `${GROUP}/offsets/reset`,
    ...route('offsets', ['offset:store']),
    schema: offsetRouteSchemas.resetOffset,
    handler: async (request, reply) => {
      queryOf(request, []);
      return resetOffset(request, reply, options, catalog(), checked(ResetOffsetRequestSchema, request.body));
    },
  });
  app.route({
    method: 'POST',
    url: `${GROUP}/acks`,
    ...route('acks', ['offset:store']),
    schema: offsetRouteSchemas.acknowledge,
    handler: async (request, reply) => {
      queryOf(request, []);
      const { generation = '', ...page } = checked(AcknowledgeRequestSchema, request.body);
      const group = groupOf(request);
      const stored = await catalog().acknowledge(runner().sent.completed({ group, generation, ...page }), () =>
        request.trace.permit(['offset:store'], group),
      );
      return sendObject(request, reply, stored);
    },
  });

  /** Changes the group in the path. The caller needs one of `actions` on it. */
  async function change(
    request: FastifyRequest,
    reply: FastifyReply,
    operationId: string | number | undefined,
    actions: readonly Action[],
    mutation: Mutation | (() => Promise<Mutation>),
  ): Promise<FastifyReply> {
    queryOf(request, []);
    request.trace.permit(actions, groupOf(request));
    return applyChange(request, reply, catalog(), {
      operationId,
      actions,
      resource: groupOf(request),
      mutation: typeof mutation === 'function' ? mutation : () => mutation,
    });
  }

  /** Returns the filter that the request gives the group: a saved revision or a newly compiled definition. */
  async function usedBy(
    request: FastifyRequest,
    { filter_id, revision, ...entry }: Omit<ConfigureGroupRequest, 'operation_id' | 'expected_identity'>,
  ): Promise<Extract<Mutation, { kind: 'configure_group' }>['use']> {
    if (filter_id === undefined && revision === undefined) {
      return { definition: await runner().define(entry, request.trace, request.trace.gone) };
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
    return { filter_id, revision };
  }
}

/** True if an operation has saved this definition as the next revision. */
function isRevisionTo(outcome: Outcome, expectedRevision: number, { digest, options }: Definition): boolean {
  if (outcome.status === 'rejected' || !('options' in outcome.result)) return false;
  const { result } = outcome;
  // A new epoch skips revision numbers.
  const isNext = result.revision === expectedRevision + 1 || result.revision > Math.max(expectedRevision, ID_GAP_MIN);
  return isNext && result.digest === digest && result.options === options;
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
