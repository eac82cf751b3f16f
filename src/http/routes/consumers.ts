/**
 * The routes that keep a group's consumers going: heartbeats, leaving, and skipping a record
 * (docs/contract/catalog.md §4).
 */
import type { FastifyInstance, FastifyRequest, FastifySchema } from 'fastify';
import { LEASE_MS_DEFAULT, SHARED_PARTITIONS_MAX } from '../../core/limits/catalog-limits.js';
import { refuse } from '../../core/error-codes.js';
import type { RouteLabel } from '../../metrics/table.js';
import { scanPage } from '../../run/scan-page.js';
import { skipRecord } from '../../run/groups/skip-record.js';
import { checked } from '../../wire/check.js';
import { SkipRequestSchema } from '../../wire/groups.js';
import { type Assignment, HeartbeatRequestSchema, LeaveRequestSchema } from '../../wire/members.js';
import type { AppOptions } from '../app-options.js';
import { catalogOf } from './catalog-change.js';
import { groupOf, queryOf } from './catalog-request.js';
import { offsetRouteSchemas } from './openapi-catalog.js';
import { logOf } from './reset-offset.js';
import { checkHeaders, sendObject } from './filters.js';
import { scanAccess } from '../auth/scan-access.js';

type Answer = (request: FastifyRequest, options: AppOptions) => Promise<object>;

export function registerConsumerRoutes(app: FastifyInstance, options: AppOptions): void {
  const post = (path: string, label: RouteLabel, schema: FastifySchema, answer: Answer): void => {
    app.route({
      method: 'POST',
      url: `/v1/groups/:stream/:topic/:group/${path}`,
      config: { label, access: ['offset:store'] },
      onRequest: [
        checkHeaders,
        async (request) => {
          authorize(request);
          catalogOf(options);
        },
      ],
      schema,
      handler: async (request, reply) => {
        queryOf(request, []);
        return sendObject(request, reply, await answer(request, options));
      },
    });
  };
  post('members/heartbeat', 'members', offsetRouteSchemas.heartbeat, heartbeat);
  post('members/leave', 'members', offsetRouteSchemas.leaveGroup, leave);
  post('offsets/skip', 'offsets', offsetRouteSchemas.skipRecord, skip);
}

function authorize(request: FastifyRequest): void {
  request.trace.permit(['offset:store'], groupOf(request));
}

async function heartbeat(request: FastifyRequest, options: AppOptions): Promise<Assignment> {
  const body = checked(HeartbeatRequestSchema, request.body);
  const { member, sequence, held, lease_ms = LEASE_MS_DEFAULT, generation = '' } = body;
  const group = groupOf(request);
  const { shard } = request.trace;
  const { topics } = options.runner();
  const topic = { ...group, log: logOf(body, group.stream, options.config) };
  // A slow broker or busy workers must not cost a lease, so only a member that holds nothing waits for the listing.
  const partitions = held.length === 0 ? await topics.list(topic, shard) : topics.known(topic, shard);
  if (partitions !== undefined && partitions.length > SHARED_PARTITIONS_MAX) {
    refuse('too_large', `Members can share at most ${SHARED_PARTITIONS_MAX} partitions. Assign them by hand.`, {
      limit: SHARED_PARTITIONS_MAX,
      given: partitions.length,
    });
  }
  const beat = { group, member, sequence, held, lease_ms, generation, partitions };
  return catalogOf(options).heartbeat(beat, () => authorize(request));
}

async function leave(request: FastifyRequest, options: AppOptions): Promise<object> {
  const { member } = checked(LeaveRequestSchema, request.body);
  await catalogOf(options).leave(groupOf(request), member, () => authorize(request));
  return { member };
}

async function skip(request: FastifyRequest, options: AppOptions): Promise<object> {
  const { partition_id, offset, isolation = 'committed', ...named } = checked(SkipRequestSchema, request.body);
  const { trace } = request;
  const group = groupOf(request);
  await options.groupMonitor?.saved();
  const isNew = await catalogOf(options).progress.skipInListener(group, { partition_id, offset }, () =>
    authorize(request),
  );
  const skipStored = () =>
    skipRecord(
      catalogOf(options),
      { group, partitionId: partition_id, offset, isolation, log: logOf(named, group.stream, options.config) },
      (scan) => {
        // The answer tells which record matches next, so the caller must be allowed to read the partition.
        scanAccess(trace, scan);
        return scanPage(options.runner(), { request: scan }, trace, trace.gone);
      },
      () => authorize(request),
    );
  const stored = isNew === undefined ? await skipStored() : { offset, isMoved: isNew };
  if (stored.isMoved)
    options.log.info({ request_id: trace.requestId, ...group, partition_id, offset }, 'record skipped');
  return { offset: stored.offset };
}
