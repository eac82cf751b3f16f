/**
 * The routes for saved filters, their revisions and the outcomes of operations (docs/contract/catalog.md §2).
 *
 * Access to a filter requires permission on the group or view that owns it. A filter without an owner requires
 * permission on all groups.
 */
import type { FilterObject, FilterWithGroups, ListQuery, OperationOutcome } from '../../catalog/catalog.js';
import { ownerKey } from '../../catalog/filter-use.js';
import type { Action } from '../../../core/access/permission.js';
import { domainDigest } from '../../../core/digest.js';
import { refuse } from '../../../core/error-codes.js';
import { LIST_PAGE_MAX } from '../../../core/limits/catalog-limits.js';
import * as wire from '../../../api/catalog.js';
import { mayDo, permitUnnamed } from '../../../core/access/caller.js';
import { route, type RouteCall, type RouteGroup } from '../route.js';
import {
  applyChange,
  callerOf,
  describeChangeRoute,
  unlessNotFound,
  visibleFilter,
  visibleOutcome,
  type WantedChange,
} from './catalog-change.js';
import * as example from './catalog-examples.js';
import { flagOf, listQueryOf, numberOf, operationOf } from './catalog-request.js';
import { READ_HEADERS, unlessCached } from './etag.js';
import { DELETIONS, OTHER_LANGUAGES, SATELLITES } from './openapi-examples.js';
import { withWarnings } from './warnings.js';

/** Matches only digits, so that it doesn't capture paths such as `/v1/filters/validate`. */
const FILTER = '/v1/filters/:id(^[1-9]\\d{0,9}$)';

export const SAVED_FILTERS: RouteGroup = {
  name: 'Saved filters',
  description: 'Keep filters and their revisions. Requires a catalog.',
  needsCatalog: true,
  routes: [
    route({
      id: 'listFilters',
      method: 'GET',
      url: '/v1/filters',
      label: 'filters',
      access: ['filter:read'],
      summary: 'List saved filters',
      query: {
        ...wire.LIST_QUERY,
        name_contains: { type: 'string', description: 'A case-sensitive part of the name.' },
        state: wire.FilterObjectSchema.properties.state,
      },
      reply: {
        description: 'The filters that you may see, newest first. Dropped ones need `state=dropped`.',
        schema: wire.FilterListSchema,
        example: { filters: [example.FILTER] },
      },
      handle: async (call) => ({ filters: await visibleFilters(call, listQueryOf(call.query)) }),
    }),
    route({
      id: 'createFilter',
      method: 'POST',
      url: '/v1/filters',
      label: 'filters',
      access: ['filter:write'],
      summary: 'Save a filter',
      query: 'ignored',
      body: wire.RegisterRequestSchema,
      examples: [
        { name: 'satellites', description: 'Changes of satellites', ...SATELLITES, operation_id: '1001' },
        ...OTHER_LANGUAGES.map((entry, at) => ({ name: entry.dialect, ...entry, operation_id: `${1101 + at}` })),
      ],
      ...describeChangeRoute('1001', 1, example.FILTER),
      before: ({ trace }) => trace.permit(['filter:write'], undefined),
      handle: async ({ body: { name, description = '', operation_id, ...entry }, ...call }) => {
        const outcome = await applyChange(call, {
          operationId: operation_id,
          actions: ['filter:write'],
          resource: undefined,
          mutation: async () => {
            const definition = await call.runner().define(entry, call.trace, call.trace.disconnected);
            return { kind: 'register', name, description, definition };
          },
        });
        return withWarnings(call, outcome, entry);
      },
    }),
    route({
      id: 'getFilter',
      method: 'GET',
      url: FILTER,
      label: 'filters',
      access: ['filter:read'],
      summary: 'Get a saved filter',
      headers: READ_HEADERS,
      reply: {
        description: 'The filter. Its text is in its revisions.',
        schema: { ...wire.FilterObjectSchema, $id: 'Filter' },
        example: example.FILTER,
      },
      handle: async (call) => {
        const filter = visibleFilter(call, await call.catalog().filterWithGroups(numberOf(call.request, 'id')));
        permitUnnamed(call.trace.permit, ['filter:read'], ownerKey(filter));
        return unlessCached(call, filter, ...tagParts(filter));
      },
    }),
    route({
      id: 'changeFilter',
      method: 'PATCH',
      url: FILTER,
      label: 'filters',
      access: ['filter:write', 'filter:delete'],
      summary: 'Describe or archive a filter',
      body: wire.ChangeFilterRequestSchema,
      examples: [{ description: 'Changes of satellites alone', operation_id: '1003' }],
      ...describeChangeRoute('1003', 5, {
        ...example.FILTER,
        description: 'Changes of satellites alone',
        changed_at: 5,
      }),
      handle: ({ body: { description, state, operation_id }, ...call }) => {
        if ((description === undefined) === (state === undefined)) {
          refuse(
            'invalid_request',
            'Send exactly one of "description" and "state". To change both, make two requests.',
            {
              field: '',
            },
          );
        }
        const filter_id = numberOf(call.request, 'id');
        return description === undefined
          ? changeFilter(call, operation_id, 'filter:delete', { kind: 'archive', filter_id })
          : changeFilter(call, operation_id, 'filter:write', { kind: 'describe', filter_id, description });
      },
    }),
    route({
      id: 'dropFilter',
      method: 'DELETE',
      url: FILTER,
      label: 'filters',
      access: ['filter:delete'],
      summary: 'Drop a filter that no group or view uses',
      params: { id: 2 },
      query: {
        unused: {
          type: 'boolean',
          default: true,
          description: 'Send `false` to release the groups that run the filter. They then get every record.',
        },
      },
      body: wire.OperationRequestSchema,
      mayLackBody: true,
      examples: [{ operation_id: '1006' }],
      ...describeChangeRoute('1006', 7, {
        ...example.OWN_FILTER,
        state: 'dropped',
        revision: 2,
        changed_at: 7,
        groups: [example.GROUP_EXAMPLE],
        group_count: 1,
      }),
      handle: ({ body, query, ...call }) =>
        changeFilter(call, body.operation_id, 'filter:delete', {
          kind: 'drop',
          filter_id: numberOf(call.request, 'id'),
          ...(query.unused !== undefined && { unused: flagOf('unused', query.unused) }),
        }),
    }),
    route({
      id: 'listRevisions',
      method: 'GET',
      url: `${FILTER}/revisions`,
      label: 'revisions',
      access: ['filter:read'],
      summary: 'List the revisions of a filter',
      query: wire.LIST_QUERY,
      reply: {
        description: 'The revisions with their text, newest first.',
        schema: wire.RevisionListSchema,
        example: { revisions: [example.REVISION] },
      },
      handle: async ({ request, query, trace, catalog }) => {
        const id = numberOf(request, 'id');
        const page = listQueryOf(query);
        permitUnnamed(trace.permit, ['filter:read'], ownerKey(await catalog().filter(id)));
        return { revisions: await catalog().listRevisions(id, page) };
      },
    }),
    route({
      id: 'reviseFilter',
      method: 'POST',
      url: `${FILTER}/revisions`,
      label: 'revisions',
      access: ['filter:write'],
      summary: 'Add a revision (bound groups keep theirs)',
      body: wire.ReviseRequestSchema,
      examples: [{ expected_revision: 1, ...DELETIONS, operation_id: '1004' }],
      ...describeChangeRoute('1004', 6, example.SECOND_REVISION),
      handle: async ({ body: { expected_revision, operation_id, ...entry }, ...call }) => {
        const filter_id = numberOf(call.request, 'id');
        const filter = await unlessNotFound(() => call.catalog().filter(filter_id));
        const outcome = await changeFilter(call, operation_id, 'filter:write', async () => {
          const definition = await call
            .runner()
            .define({ ...entry, stream: filter?.owner?.stream }, call.trace, call.trace.disconnected);
          return { kind: 'revise', filter_id, expected_revision, definition };
        });
        return withWarnings(call, outcome, entry, filter?.owner);
      },
    }),
    route({
      id: 'setRevisionState',
      method: 'PUT',
      url: `${FILTER}/revisions/:revision(^[1-9]\\d{0,9}$)/state`,
      label: 'revisions',
      access: ['filter:admin'],
      summary: 'Pause or resume a revision',
      body: wire.RevisionStateRequestSchema,
      examples: [{ enabled: true, operation_id: '1005' }],
      ...describeChangeRoute('1005', 1, example.REVISION),
      handle: ({ body: { enabled, operation_id }, ...call }) => {
        const [filter_id, revision] = [numberOf(call.request, 'id'), numberOf(call.request, 'revision')];
        const mutation = { kind: 'set_revision_enabled', filter_id, revision, enabled } as const;
        return changeFilter(call, operation_id, 'filter:admin', mutation);
      },
    }),
    route({
      id: 'getOperation',
      method: 'GET',
      url: '/v1/operations/:operation(^[1-9]\\d{0,38}$)',
      label: 'operations',
      access: 'known',
      summary: 'Get the outcome of one of your changes',
      reply: {
        ...describeChangeRoute('1001', 1, example.FILTER).reply,
        description: 'The outcome. It is kept forever.',
      },
      handle: async (call) =>
        visibleOutcome(call, await call.catalog().outcome(operationOf(call.request), callerOf(call))),
    }),
  ],
};

/** Changes the filter in the path. The caller needs the permission `action` on the filter's owner. */
async function changeFilter(
  call: RouteCall,
  operationId: WantedChange['operationId'],
  action: Action,
  mutation: WantedChange['mutation'],
): Promise<OperationOutcome> {
  const id = numberOf(call.request, 'id');
  const filter = await unlessNotFound(() => call.catalog().filter(id));
  // Leave a missing filter to the mutation, so that a retry still gets its first outcome after a drop.
  if (filter !== undefined) permitUnnamed(call.trace.permit, [action], ownerKey(filter));
  return applyChange(call, { operationId, actions: [action], resource: filter && ownerKey(filter), mutation });
}

/** Returns a page of the filters that the caller may see. Only the last page can be short. */
async function visibleFilters({ trace: { caller }, catalog }: RouteCall, query: ListQuery): Promise<FilterObject[]> {
  const seen: FilterObject[] = [];
  let page: readonly FilterObject[];
  let before = query;
  do {
    page = await catalog().listFilters(before);
    for (const one of page) if (caller === undefined || mayDo(caller, 'filter:read', ownerKey(one))) seen.push(one);
    if (page.length < before.page_size) break;
    // Switch to the largest page size. Otherwise a caller who sees few filters could cause thousands of queries.
    before = { ...query, page_size: LIST_PAGE_MAX, before_id: page.at(-1)!.id };
  } while (seen.length < query.page_size);
  return seen.slice(0, query.page_size);
}

/**
 * Returns the parts of a filter's ETag. Its groups and views change without changing the filter, so the first part is
 * 48 bits of their digest. A stale list of groups then gets no 304, while `If-Match` compares only the second part.
 */
function tagParts({ groups, group_count, views, view_count, changed_at }: FilterWithGroups): number[] {
  if (groups === undefined && views === undefined) return [changed_at];
  const digest = domainDigest(
    'winnow.filter-groups',
    JSON.stringify([groups, group_count, ...(views ? [views, view_count] : [])]),
  );
  return [Number.parseInt(digest.slice(0, 12), 16), changed_at];
}
