/**
 * Handles `GET /v1/groups`: the groups that the caller may read, with their lag and faults
 * (docs/contract/catalog.md §8).
 */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { Refusal, refuse } from '../../core/error-codes.js';
import { STATUS_LIST_MS } from '../../core/limits/status-limits.js';
import { LagMeasurement, type LagOptions } from '../../run/groups/group-lag.js';
import type { GroupList, GroupStatus } from '../../wire/group-status.js';
import type { AppOptions } from '../app-options.js';
import { catalogOf } from './catalog-change.js';
import { pageOf, queryOf } from './catalog-request.js';
import { groupRouteSchemas } from './openapi-catalog.js';
import { mayDo } from '../auth/permissions.js';
import { logOf } from './reset-offset.js';
import { checkHeaders, sendObject } from './filters.js';
import { scanAccess } from '../auth/scan-access.js';

const NAMES = ['stream', 'topic', 'group'] as const;

export function registerStatusRoute(app: FastifyInstance, options: AppOptions): void {
  app.route({
    method: 'GET',
    url: '/v1/groups',
    config: { label: 'groups', access: ['source:read'] },
    onRequest: checkHeaders,
    schema: groupRouteSchemas.listGroups,
    handler: async (request, reply) => sendObject(request, reply, await listGroups(request, options)),
  });
}

export function lagMeasurementOf(
  { runner, clock, config }: AppOptions,
  more: Pick<LagOptions, 'gone' | 'groupMsMax' | 'checkAccess'>,
): LagMeasurement {
  const defaultPlace: LagOptions['defaultPlace'] = (stream) => {
    try {
      return logOf({}, stream, config);
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) throw thrown;
      return refuse('not_found', "The group's log is not known until it reads from a store or a broker.");
    }
  };
  return new LagMeasurement({ runner: runner(), clock, defaultPlace, ...more });
}

async function listGroups(request: FastifyRequest, options: AppOptions): Promise<GroupList> {
  const { trace } = request;
  const { caller, gone, arrivedAtMs } = trace;
  const { progress } = catalogOf(options);
  const query = queryOf(request, ['page_size', 'before_id', ...NAMES]);
  const { page_size, before_id } = pageOf(query);
  const survey = lagMeasurementOf(options, {
    gone,
    groupMsMax: STATUS_LIST_MS,
    checkAccess: (scan) => scanAccess(trace, scan),
  });
  await options.groupMonitor?.saved();
  const groups: GroupStatus[] = [];
  let lastId: number | undefined;
  for await (const { group, identity } of progress.groups(before_id)) {
    if (NAMES.some((name) => (query[name] ?? group[name]) !== group[name])) continue;
    if (caller !== undefined && !mayDo(caller, 'source:read', group)) continue;
    const isOver = groups.length === page_size || gone.aborted || options.clock.nowMs() > arrivedAtMs + STATUS_LIST_MS;
    if (isOver && lastId !== undefined) return { groups, next_before_id: lastId };
    // The key may have been revoked since the request arrived.
    trace.permit(['source:read'], group);
    const one = await progress.of(group);
    const listener = options.metrics.fetches.ofGroup(group);
    if (one !== undefined) groups.push({ ...(await survey.measure(one)), ...(listener && { listener }) });
    lastId = identity;
  }
  return { groups };
}
