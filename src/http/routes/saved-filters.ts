/**
 * The routes for saved filters, their revisions and the outcomes of operations (docs/contract/catalog.md §2).
 *
 * Access to a filter requires permission on the group that owns it. A filter without an owner requires permission on
 * all groups.
 */
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { Catalog, FilterObject, ListQuery, Mutation } from '../../catalog/catalog.js';
import type { Action, Resource } from '../../config/permission.js';
import { LIST_PAGE_MAX } from '../../core/limits/catalog-limits.js';
import { refuse } from '../../core/error-codes.js';
import {
  ChangeFilterRequestSchema,
  OperationRequestSchema,
  RegisterRequestSchema,
  ReviseRequestSchema,
  RevisionStateRequestSchema,
} from '../../wire/catalog.js';
import { checked } from '../../wire/check.js';
import type { AppOptions } from '../app-options.js';
import { applyChange, callerOf, catalogOf, ifThere } from './catalog-change.js';
import { flagOf, listQueryOf, numberOf, operationOf, queryOf } from './catalog-request.js';
import { etagOf, isCachedByClient } from './etag.js';
import { filterTagParts, visibleFilter, visibleOutcome } from './filter-groups.js';
import { savedFilterRouteSchemas } from './openapi-catalog.js';
import { mayDo } from '../auth/permissions.js';
import { checkHeaders, sendObject } from './filters.js';

/** Matches only digits, so that it doesn't capture paths such as `/v1/filters/validate`. */
const FILTER = '/v1/filters/:id(^[1-9]\\d{0,9}$)';
const REVISION = `${FILTER}/revisions/:revision(^[1-9]\\d{0,9}$)`;
const OPERATION = '/v1/operations/:operation(^[1-9]\\d{0,38}$)';

export function registerCatalogRoutes(app: FastifyInstance, options: AppOptions): void {
  const { runner } = options;
  const catalog = (): Catalog => catalogOf(options);
  const onRequest = [checkHeaders, async () => void catalog()];

  app.route({
    method: 'GET',
    url: '/v1/filters',
    config: { label: 'filters', access: ['filter:read'] },
    schema: savedFilterRouteSchemas.listFilters,
    onRequest,
    handler: async (request, reply) => {
      const filters = await visibleFilters(catalog(), request, listQueryOf(request, true));
      return sendObject(request, reply, { filters });
    },
  });
  app.route({
    method: 'POST',
    url: '/v1/filters',
    config: { label: 'filters', access: ['filter:write'] },
    schema: savedFilterRouteSchemas.createFilter,
    onRequest: [...onRequest, async ({ trace }) => trace.permit(['filter:write'], undefined)],
    handler: async (request, reply) => {
      const { name, description = '', operation_id, ...entry } = checked(RegisterRequestSchema, request.body);
      return applyChange(request, reply, catalog(), {
        operationId: operation_id,
        actions: ['filter:write'],
        resource: undefined,
        mutation: async () => {
          const definition = await runner().define(entry, request.trace, request.trace.gone);
          return { kind: 'register', name, description, definition };
        },
      });
    },
  });
  app.route({
    method: 'GET',
    url: FILTER,
    config: { label: 'filters', access: ['filter:read'] },
    schema: savedFilterRouteSchemas.getFilter,
    onRequest,
    handler: async (request, reply) => {
      queryOf(request, []);
      const filter = visibleFilter(request, await catalog().filterWithGroups(numberOf(request, 'id')));
      request.trace.permit(['filter:read'], filter.owner);
      return sendTagged(request, reply, filter, etagOf(...filterTagParts(filter)));
    },
  });
  app.route({
    method: 'PATCH',
    url: FILTER,
    config: { label: 'filters', access: ['filter:write', 'filter:delete'] },
    schema: savedFilterRouteSchemas.changeFilter,
    onRequest,
    handler: async (request, reply) => {
      const { description, state, operation_id } = checked(ChangeFilterRequestSchema, request.body);
      if ((description === undefined) === (state === undefined)) {
        refuse('invalid_request', 'Send exactly one of "description" and "state". To change both, make two requests.', {
          field: '',
        });
      }
      const filter_id = numberOf(request, 'id');
      return description === undefined
        ? changeFilter(request, reply, filter_id, operation_id, 'filter:delete', { kind: 'archive', filter_id })
        : changeFilter(request, reply, filter_id, operation_id, 'filter:write', {
            kind: 'describe',
            filter_id,
            description,
          });
    },
  });
  app.route({
    method: 'DELETE',
    url: FILTER,
    config: { label: 'filters', access: ['filter:delete'], mayLackBody: true },
    schema: savedFilterRouteSchemas.dropFilter,
    onRequest,
    handler: async (request, reply) => {
      const { operation_id } = checked(OperationRequestSchema, request.body ?? {});
      const filter_id = numberOf(request, 'id');
      // A plain drop has no `unused` member, so that its retry matches an operation stored by any release.
      const mutation: Mutation = { kind: 'drop', filter_id, ...(flagOf(request, 'unused') ? { unused: true } : {}) };
      return changeFilter(request, reply, filter_id, operation_id, 'filter:delete', mutation, ['unused']);
    },
  });
  app.route({
    method: 'GET',
    url: `${FILTER}/revisions`,
    config: { label: 'revisions', access: ['filter:read'] },
    schema: savedFilterRouteSchemas.listRevisions,
    onRequest,
    handler: async (request, reply) => {
      const id = numberOf(request, 'id');
      const query = listQueryOf(request, false);
      request.trace.permit(['filter:read'], (await catalog().filter(id)).owner);
      return sendObject(request, reply, { revisions: await catalog().listRevisions(id, query) });
    },
  });
  app.route({
    method: 'POST',
    url: `${FILTER}/revisions`,
    config: { label: 'revisions', access: ['filter:write'] },
    schema: savedFilterRouteSchemas.reviseFilter,
    onRequest,
    handler: async (request, reply) => {
      const { expected_revision, operation_id, ...entry } = checked(ReviseRequestSchema, request.body);
      const filter_id = numberOf(request, 'id');
      return changeFilter(request, reply, filter_id, operation_id, 'filter:write', async () => {
        const definition = await runner().define(entry, request.trace, request.trace.gone);
        return { kind: 'revise', filter_id, expected_revision, definition };
      });
    },
  });
  app.route({
    method: 'PUT',
    url: `${REVISION}/state`,
    config: { label: 'revisions', access: ['filter:admin'] },
    schema: savedFilterRouteSchemas.setRevisionState,
    onRequest,
    handler: async (request, reply) => {
      const { enabled, operation_id } = checked(RevisionStateRequestSchema, request.body);
      const [filter_id, revision] = [numberOf(request, 'id'), numberOf(request, 'revision')];
      const mutation = { kind: 'set_revision_enabled', filter_id, revision, enabled } as const;
      return changeFilter(request, reply, filter_id, operation_id, 'filter:admin', mutation);
    },
  });
  app.route({
    method: 'GET',
    url: OPERATION,
    config: { label: 'operations', access: 'known' },
    schema: savedFilterRouteSchemas.getOperation,
    onRequest,
    handler: async (request, reply) => {
      queryOf(request, []);
      const outcome = await catalog().outcome(operationOf(request), callerOf(request));
      return sendObject(request, reply, visibleOutcome(request, outcome));
    },
  });

  /** Changes a filter. The caller needs the permission `action` on the filter's owner. */
  async function changeFilter(
    request: FastifyRequest,
    reply: FastifyReply,
    id: number,
    operationId: string | number | undefined,
    action: Action,
    mutation: Mutation | (() => Promise<Mutation>),
    queryNames: readonly string[] = [],
  ): Promise<FastifyReply> {
    queryOf(request, queryNames);
    const filter = await ifThere(() => catalog().filter(id));
    // Leave a missing filter to the mutation, so that a retry still gets its first outcome after a drop.
    if (filter !== undefined) request.trace.permit([action], filter.owner);
    return applyChange(request, reply, catalog(), {
      operationId,
      actions: [action],
      resource: filter?.owner,
      mutation: typeof mutation === 'function' ? mutation : () => mutation,
    });
  }
}

/** Sends an object with its ETag, or 304 if the client already has it. */
export function sendTagged(request: FastifyRequest, reply: FastifyReply, body: object, etag: string): FastifyReply {
  return isCachedByClient(request, reply, etag) ? reply.code(304).send() : sendObject(request, reply, body);
}

/** Returns a page of the filters that the caller may see. Only the last page can be short. */
async function visibleFilters(
  catalog: Catalog,
  { trace: { caller } }: FastifyRequest,
  query: ListQuery,
): Promise<FilterObject[]> {
  const isVisible = (owner: Resource): boolean => caller === undefined || mayDo(caller, 'filter:read', owner);
  const seen: FilterObject[] = [];
  let page: readonly FilterObject[];
  let before = query;
  do {
    page = await catalog.listFilters(before);
    seen.push(...page.filter(({ owner }) => isVisible(owner)));
    if (page.length < before.page_size) break;
    // Switch to the largest page size. Otherwise a caller who sees few filters could cause thousands of queries.
    before = { ...query, page_size: LIST_PAGE_MAX, before_id: page.at(-1)!.id };
  } while (seen.length < query.page_size);
  return seen.slice(0, query.page_size);
}
