/** The routes for views (docs/contract/views.md). */
import type { OperationOutcome } from '../../../server/catalog/catalog.js';
import { refuseMissingView } from '../../../server/catalog/views/views.js';
import { MANAGE_VIEW, maySeeView, SEE_VIEW } from '../../../core/access/caller.js';
import type { Action } from '../../../core/access/permission.js';
import { refuse } from '../../../core/error-codes.js';
import { LIST_QUERY } from '../../../api/catalog.js';
import { CopyOffsetsRequestSchema, OffsetCopySchema } from '../../../api/offset-copy.js';
import { BATCH_HEADERS, SAMPLE_HEADERS } from '../../../api/tenant-sample.js';
import * as wire from '../../../api/views.js';
import { checkNewView } from '../check/name-findings.js';
import { type RouteCall, type RouteGroup, route } from '../../../server/http/route.js';
import { WHY_ROUTE } from '../why/why-route.js';
import { describeChangeRoute } from '../../../server/http/routes/catalog-change.js';
import { PAST_VIEW, VIEW, VIEW_STATUS } from '../../../server/http/routes/catalog-examples.js';
import { flagOf, listQueryOf } from '../../../server/http/routes/catalog-request.js';
import { copyViewOffsets } from './copy-offsets.js';
import { deleteView, chooseTopicAction } from './delete-view.js';
import { KAFKA_LOAD_ROUTE } from './kafka-load.js';
import { KAFKA_ROUTE } from './kafka.js';
import { SATELLITES } from '../../../server/http/routes/openapi-examples.js';
import { putView } from './put-view.js';
import { ADMIN, changeView, DELETE, kafkaOf, MOVE, permit, storedView, viewOf } from './view-call.js';
import { ACCEPT_VIEW_DRIFT_ROUTE } from './accept-drift.js';
import { snapshotFor, VIEW_HISTORY_ROUTE } from './view-history.js';
import { listViews } from './view-list.js';
import { REWIND_ROUTE } from './view-rewind.js';
import { statusesOf } from './view-status.js';
import { skipViewRecord } from './view-stops.js';

/** What the routes of one view share. They check the permission on it before they read the body. */
function ofView(access: readonly Action[]) {
  const before = (call: RouteCall): void => permit(call, access, viewOf(call).name);
  return { url: '/v1/views/:name', label: 'views', params: { name: VIEW.name }, access, before };
}

/** A byte rate protects the source topic's other readers, so setting it also needs permission on that topic. */
async function patchView(call: RouteCall, body: wire.ChangeViewRequest): Promise<OperationOutcome> {
  const { operation_id, paused, byte_rate, ...ofPause } = body;
  if (paused !== undefined && byte_rate === undefined)
    return changeView(call, operation_id, ADMIN, { kind: 'set_view_paused', ...viewOf(call), paused, ...ofPause });
  if (paused !== undefined || byte_rate === undefined)
    refuse('invalid_request', 'Send either "paused" or "byte_rate".', { field: '/paused' });
  const view = (await storedView(call)) ?? refuseMissingView(viewOf(call).name);
  const permitMore = (): void => permit(call, ADMIN, view.topic);
  permitMore();
  const guards = { permitMore, snapshot: await snapshotFor(call, view) };
  return changeView(call, operation_id, ADMIN, { kind: 'set_view_rate', ...viewOf(call), byte_rate }, guards);
}

const MATCH_LAG = { type: 'boolean', description: 'If true, groups get `match_lag`. That can take 5 s longer.' };

const PUT_CHANGE = describeChangeRoute('1015', 14, VIEW);

export const VIEWS: RouteGroup = {
  name: 'Views',
  description: 'Serve the matches of a filter as a virtual Kafka topic. Requires the Kafka proxy.',
  routes: [
    route({
      id: 'listViews',
      method: 'GET',
      url: '/v1/views',
      label: 'views',
      access: SEE_VIEW,
      summary: 'List views with their problems, faults and groups',
      query: {
        page_size: LIST_QUERY.page_size,
        after: { type: 'string', description: 'The `next_after` of the previous page.' },
        match_lag: MATCH_LAG,
      },
      reply: {
        description: 'The views that the caller may see.',
        schema: wire.ViewListSchema,
        example: { views: [VIEW_STATUS] },
      },
      handle: ({ query: { after = '', match_lag, ...query }, ...call }) =>
        listViews(call, after, listQueryOf(query).page_size, flagOf('match_lag', match_lag)),
    }),
    route({
      ...ofView(SEE_VIEW),
      id: 'getView',
      method: 'GET',
      summary: 'Get a view with its problems, faults and groups',
      query: { match_lag: MATCH_LAG },
      reply: { description: 'The view.', schema: wire.ViewStatusSchema, example: VIEW_STATUS },
      handle: async (call) => {
        const view = (await storedView(call)) ?? refuseMissingView(viewOf(call).name);
        if (!maySeeView(call.trace.caller, view)) permit(call, MANAGE_VIEW, view.name);
        const hasMatchLag = flagOf('match_lag', call.query.match_lag);
        return (await statusesOf(call, kafkaOf(call), [view], { hasMembers: true, hasMatchLag }))[0];
      },
    }),
    route({
      ...ofView(ADMIN),
      id: 'putView',
      method: 'PUT',
      summary: 'Create a view, or replace its filter',
      query: { replace: { type: 'boolean', description: 'If true, swaps the filter of a view that exists.' } },
      body: wire.PutViewRequestSchema,
      examples: [{ topic: VIEW.topic, ...SATELLITES, operation_id: '1015' }],
      ...PUT_CHANGE,
      headers: { ...PUT_CHANGE.headers, ...SAMPLE_HEADERS, ...BATCH_HEADERS },
      handle: (call) => putView(call, call.body, flagOf('replace', call.query.replace)),
    }),
    VIEW_HISTORY_ROUTE,
    route({
      ...ofView(MANAGE_VIEW),
      id: 'checkView',
      method: 'POST',
      url: '/v1/views/:name/check',
      summary: 'Check that a view can have this name and source topic, and change nothing',
      body: wire.CheckViewRequestSchema,
      examples: [{ topic: VIEW.topic }],
      reply: { description: "The view's stream.", schema: wire.CheckViewReplySchema, example: { stream: VIEW.stream } },
      handle: ({ body, ...call }) => checkNewView(call, body.topic, body.private),
    }),
    route({
      ...ofView(ADMIN),
      id: 'changeView',
      method: 'PATCH',
      summary: 'Pause or resume a view, or set its byte rate',
      body: wire.ChangeViewRequestSchema,
      examples: [{ paused: true, operation_id: '1016' }],
      ...describeChangeRoute('1016', 15, { ...VIEW, state: 'paused', changed_at: 15 }),
      handle: ({ body, ...call }) => patchView(call, body),
    }),
    WHY_ROUTE,
    ACCEPT_VIEW_DRIFT_ROUTE,
    route({
      ...ofView(MOVE),
      id: 'skipViewRecord',
      method: 'POST',
      url: '/v1/views/:name/skip',
      summary: 'Drop the record at which a view is stuck',
      body: wire.ViewSkipRequestSchema,
      examples: [{ partition_id: 0, offset: 1 }],
      reply: { description: 'The offset that was skipped.', schema: wire.ViewSkipReplySchema, example: { offset: 1 } },
      handle: ({ body, ...call }) => skipViewRecord(call, body),
    }),
    route({
      ...ofView(MOVE),
      id: 'copyViewOffsets',
      method: 'POST',
      url: '/v1/views/:name/copy-offsets',
      summary: "Copy a Kafka group's offsets from the source topic to the view, or back",
      body: CopyOffsetsRequestSchema,
      examples: [{ group: 'billing', dry_run: true }],
      reply: {
        description: 'Where the group goes on in each partition.',
        schema: OffsetCopySchema,
        example: {
          from: { topic: VIEW.topic, group: 'billing' },
          to: { topic: VIEW.name, group: 'billing' },
          partitions: [0, 1, 2].map((partition_id) => ({ partition_id, offset: 1, basis: 'commit' })),
          warnings: [],
          obstacles: [],
        },
      },
      handle: ({ body, ...call }) => copyViewOffsets(call, body),
    }),
    route({
      ...ofView(DELETE),
      id: 'deleteView',
      method: 'DELETE',
      summary: 'Delete a view',
      params: { name: PAST_VIEW.name },
      query: {
        delete_topic: { type: 'boolean', description: "If true, also deletes its topic and the groups' offsets." },
        give_back: {
          type: 'boolean',
          description: 'If true, lets its topic accept writes, and moves its groups to 0.',
        },
      },
      body: wire.DeleteViewRequestSchema,
      mayLackBody: true,
      examples: [{ operation_id: '1017' }],
      ...describeChangeRoute('1017', 17, PAST_VIEW),
      handle: ({ body, query: { delete_topic, give_back }, ...call }) =>
        deleteView(
          call,
          body.operation_id,
          chooseTopicAction(flagOf('delete_topic', delete_topic), flagOf('give_back', give_back)),
        ),
    }),
    REWIND_ROUTE,
    KAFKA_ROUTE,
    KAFKA_LOAD_ROUTE,
  ],
};
