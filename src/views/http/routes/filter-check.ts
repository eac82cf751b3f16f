/**
 * The route that checks a filter before a view, a group or a client in `kafka.clients` gets it
 * (docs/contract/filter-check.md). The commands and the console all ask here. The checks are in `../check/`.
 */
import { checkFollowable } from '../../../server/catalog/views/fault-views.js';
import { checkPrivateFilter } from '../../../server/catalog/views/privacy.js';
import { registryOf } from '../../../config/load.js';
import { refuse } from '../../../core/error-codes.js';
import { viewKey } from '../../../core/view-key.js';
import { VIEW_MEMBERS } from '../../../api/filter-options.js';
import {
  type CheckRequest,
  CheckRequestSchema,
  type FilterCheck,
  FilterCheckSchema,
} from '../../../api/filter-request.js';
import { mistake } from '../../../api/findings.js';
import { SAMPLE_HEADERS } from '../../../api/tenant-sample.js';
import { consumersOfGroup, consumersOfSaved, proxyStream, CHECK_BINDING_ACTIONS } from '../check/consumers.js';
import { checkFilter } from '../check/filter-findings.js';
import { compareChange, type PlannedView } from '../check/view-change.js';
import { checkViewChange, readingOf } from '../check/view-findings.js';
import { type RouteCall, type RouteGroup, route } from '../../../server/http/route.js';
import { unlessNotFound } from '../../../server/http/routes/catalog-change.js';
import { definitionIn, resolveFilterUse } from '../../../server/http/routes/groups.js';
import { SATELLITES } from '../../../server/http/routes/openapi-examples.js';
import { viewToFollow, viewUseOf, type WantedFilter, withTableForm, withText } from './view-filter.js';
import { conditionFor, tenantAfter } from './view-tenant.js';

const ONLY_FOR_VIEWS: readonly string[] = [
  ...Object.keys(VIEW_MEMBERS),
  'sample',
  'widen',
  'leave_tenant',
  'tenant_condition',
];

const CHECK_ROUTE = route({
  id: 'checkFilter',
  method: 'POST',
  url: '/v1/filters/check',
  label: 'check',
  access: ['filter:read', 'filter:admin', 'filter:write'],
  summary: 'Check a filter for a view, a group or a saved filter, without changing anything',
  headers: SAMPLE_HEADERS,
  body: CheckRequestSchema,
  examples: [{ ...SATELLITES, stream: 'fleet', topic: 'chnages', group: 'alerts' }],
  reply: {
    description: 'What the checks found.',
    schema: FilterCheckSchema,
    example: {
      findings: [
        mistake(
          'topic_missing',
          'Store data has no topic chnages. Did you mean changes? A filter for a misspelt topic leaves the real one unfiltered.',
        ),
      ],
    },
  },
  handle: ({ body, ...call }) => {
    checkTarget(body);
    return body.view === undefined ? checkGroupOrSavedFilter(call, body) : checkOfView(call, body.view, body);
  },
});

export const FILTER_CHECK: RouteGroup = {
  name: 'Checks',
  description: 'Find the usual mistakes before consumers get a filter.',
  needsCatalog: true,
  routes: [CHECK_ROUTE],
};

function checkTarget(request: CheckRequest): void {
  const { view, group, saved, stream, topic } = request;
  const [misplaced] = view === undefined ? ONLY_FOR_VIEWS.filter((name) => name in request) : [];
  if (misplaced !== undefined)
    refuse('invalid_request', `Only a view takes "${misplaced}", not a group or a saved filter.`, {
      field: `/${misplaced}`,
    });
  if ([view, group, saved].filter((name) => name !== undefined).length !== 1)
    refuse('invalid_request', 'Say who gets the filter with one of "view", "group" and "saved".', { field: '' });
  if ((stream !== undefined) !== (group !== undefined) || (group !== undefined && topic === undefined))
    refuse('invalid_request', 'A group needs "stream" and "topic". Nothing else takes "stream".', { field: '/stream' });
  if (view === undefined && request.private)
    refuse('invalid_request', 'Only a view can be private.', { field: '/private' });
}

/** Returns undefined if the request only asks about the topic. */
function filterIn(request: CheckRequest): WantedFilter | undefined {
  const { view: _view, group: _group, saved: _saved, stream: _stream, topic: _topic, ...others } = request;
  const {
    private: _private,
    sample: _sample,
    widen: _widen,
    leave_tenant: _leave,
    tenant_condition: _tenant,
    ...given
  } = others;
  return Object.keys(given).length === 0 ? undefined : given;
}

async function checkGroupOrSavedFilter(call: RouteCall, request: CheckRequest): Promise<FilterCheck> {
  const { group, saved, stream, topic } = request;
  const { readings, findings = [] } =
    saved === undefined
      ? await consumersOfGroup(call, { stream: stream!, topic: topic! }, group!)
      : consumersOfSaved(call, saved, topic);
  const wanted = filterIn(request);
  // Compile the filter, so that an invalid one gets the same error as it would in the real change.
  if (wanted !== undefined) await resolveFilterUse(call, wanted, { stream });
  return { findings: [...(await checkFilter(call, wanted, readings)).findings, ...findings] };
}

async function checkOfView(call: RouteCall, name: string, request: CheckRequest): Promise<FilterCheck> {
  const { faults_of, sample, widen = false } = request;
  const given = filterIn(request);
  const isReplacing = request.topic === undefined;
  const written = given && withText(given, isReplacing);
  if (sample !== undefined && (given === undefined || faults_of !== undefined))
    refuse(
      'invalid_request',
      '"sample" needs a filter to try. To see what a view delivers now, search it by its name.',
      { field: '/sample' },
    );
  const view = await resolvePlannedView(call, name, request);
  if (given === undefined || written === undefined)
    return { ...(await checkFilter(call, undefined, [readingOf(view)])), ...(await aboutRegistry(call, view)) };
  const stored = await unlessNotFound(() => call.catalog().view(view.stream, name));
  const wanted = await withTableForm(call, written, isReplacing ? stored : undefined);
  const { use } = await viewUseOf(call, wanted, view.private, conditionFor(call, stored, request));
  const definition = await definitionIn(call, use);
  await tenantAfter(call, stored, request, definition);
  if (view.private) checkPrivateFilter(definition);
  const change = await compareChange(call, { view, given, wanted, widen, isReplacing }, definition);
  const [check, about] = await Promise.all([checkViewChange(call, change, sample), aboutRegistry(call, view)]);
  const gains = [...new Set(change.gains.map(({ kind }) => kind))];
  return {
    ...check,
    ...(gains.length > 0 && { gains }),
    ...(change.isStrict && { is_strict: true }),
    ...about,
  };
}

/** Returns the registry facts for advising a subject alias for the view. AWS Glue has no aliases. */
async function aboutRegistry(call: RouteCall, { stream, topic }: PlannedView): Promise<Omit<FilterCheck, 'findings'>> {
  const registry = registryOf(call.config, stream);
  if (registry === undefined || registry.glue !== undefined) return {};
  const { schema, failure } = await call.runner().latestSchema({ broker: stream }, topic, call.trace.disconnected);
  return { registry_url: registry.url, ...(failure === undefined && { has_subject: schema !== undefined }) };
}

/** Returns the view as the request plans it. Throws if the caller may not check that view or its source topic. */
async function resolvePlannedView(call: RouteCall, name: string, request: CheckRequest): Promise<PlannedView> {
  const { faults_of } = request;
  const stream = proxyStream(call);
  call.trace.permit(CHECK_BINDING_ACTIONS, viewKey(stream, name));
  const followed = faults_of === undefined ? undefined : await viewToFollow(call, stream, faults_of);
  const topic = request.topic ?? followed?.topic;
  const planned = topic === undefined ? await call.catalog().view(stream, name) : { topic, private: request.private };
  const view = { stream, name, topic: planned.topic, private: planned.private === true };
  call.trace.permit(CHECK_BINDING_ACTIONS, viewKey(stream, view.topic));
  if (followed !== undefined) checkFollowable(view, followed);
  return view;
}
