/**
 * The routes that keep a group's consumers going: offsets, acknowledgements and members (docs/contract/catalog.md §4).
 *
 * Invariant: a route that stores something checks its permission again inside the transaction.
 */
import type { OperationOutcome, ResetTarget, StoredOffset } from '../../catalog/catalog.js';
import { Refusal, refuse } from '../../../core/error-codes.js';
import { LEASE_MS_DEFAULT, SHARED_PARTITIONS_MAX } from '../../../core/limits/catalog-limits.js';
import { locateOffset } from '../../run/groups/locate-offset.js';
import { skipRecord } from '../../run/groups/skip-record.js';
import * as wire from '../../../api/groups.js';
import {
  AssignmentSchema,
  HeartbeatRequestSchema,
  LeaveReplySchema,
  LeaveRequestSchema,
} from '../../../api/members.js';
import { scanAccess } from '../../../core/access/scan-access.js';
import { auditOffsetsPage } from '../audit/scan-audit.js';
import { route, type GroupCall, type RouteGroup } from '../route.js';
import { applyChange, describeChangeRoute, authorFields } from './catalog-change.js';
import { BINDING, FREE_GROUP_EXAMPLE, groupExample } from './catalog-examples.js';
import { GROUP } from './catalog-request.js';
import { logOf } from './group-log.js';
import { onlyInKafka, refuseMove, refuseMoveOnView, unmovedMembers } from './kafka-offsets.js';
import { checkNamedLog, namedOrLast } from './named-log.js';

const STORED_REPLY = {
  description: 'The offset that is stored now.',
  schema: wire.AcknowledgeReplySchema,
  example: { offset: 1 },
};

export const OFFSETS: RouteGroup = {
  name: 'Offsets',
  description: 'Track how far a group has read. Requires a catalog.',
  needsCatalog: true,
  routes: [
    route({
      id: 'getOffsets',
      method: 'GET',
      url: `${GROUP}/offsets`,
      label: 'offsets',
      access: ['source:read', 'offset:store'],
      summary: "Get a group's stored offsets",
      reply: {
        description: 'One offset per partition.',
        schema: wire.OffsetsSchema,
        example: { offsets: [{ partition_id: 0, offset: 1 }] },
      },
      handle: async ({ group, catalog }) => ({
        offsets: [...(await catalog().offsets(group))].map(([partition_id, offset]) => ({ partition_id, offset })),
      }),
    }),
    route({
      id: 'resetOffset',
      method: 'POST',
      url: `${GROUP}/offsets/reset`,
      label: 'offsets',
      access: ['offset:store'],
      summary: "Move a group's offset forwards or backwards",
      params: FREE_GROUP_EXAMPLE,
      body: wire.ResetOffsetRequestSchema,
      examples: [
        { partition_id: 0, to: 'earliest', operation_id: '1013' },
        { partition_id: 0, to: { offset: 1 }, operation_id: '1014' },
      ],
      ...describeChangeRoute('1013', 11, { ...groupExample(FREE_GROUP_EXAMPLE, 2, 4, 11), reset: { partition_id: 0 } }),
      handle: (call) => resetOffset(call, call.body),
    }),
    route({
      id: 'acknowledge',
      method: 'POST',
      url: `${GROUP}/acks`,
      label: 'acks',
      access: ['offset:store'],
      countsAs: 'nothing',
      summary: 'Acknowledge records up to an offset',
      body: wire.AcknowledgeRequestSchema,
      examples: [
        { partition_id: 0, offset: 1, group_id: 1, policy_generation: 2, mode: 'filtered', digest: BINDING.digest },
      ],
      reply: STORED_REPLY,
      handle: async (call) => {
        const { group, catalog } = call;
        const { generation = '', ...page } = call.body;
        const completed = call.groupMonitor!.sent.withLogIdentity({ group, generation, ...page });
        // A log's identity shows that a consumer has read this page over HTTP.
        if (completed.log_identity !== undefined) return catalog().acknowledge(completed, permitOf(call));
        const isFirst = (await catalog().offset(group, page.partition_id)) === null;
        if (isFirst && (await onlyInKafka(call))) refuseMove(call, page.partition_id, { offset: page.offset + 1 });
        return { ...(await catalog().acknowledge(completed, permitOf(call))), ...unmovedMembers(call) };
      },
    }),
    route({
      id: 'heartbeat',
      method: 'POST',
      url: `${GROUP}/members/heartbeat`,
      label: 'members',
      access: ['offset:store'],
      countsAs: 'nothing',
      summary: 'Join a group or renew a lease',
      body: HeartbeatRequestSchema,
      examples: [{ member: 'c41f9a', sequence: 0, held: [] }],
      reply: {
        description: "The member's partitions.",
        schema: AssignmentSchema,
        example: { partitions: [], lost: [], heartbeat_ms: 1000, partition_count: 0 },
      },
      handle: async (call) => {
        const { group, body, trace, runner, config, catalog } = call;
        const { member, sequence, held, lease_ms = LEASE_MS_DEFAULT, generation = '' } = body;
        const { logs } = runner();
        await checkNamedLog(call, body);
        const topic = { source: group, ...logOf(body, group.stream, config) };
        // A slow broker or busy workers must not cost a lease, so only a member with no partitions waits here.
        const partitions = held.length === 0 ? await logs.partitions(topic, trace) : logs.knownPartitions(topic, trace);
        if (partitions !== undefined && partitions.length > SHARED_PARTITIONS_MAX) {
          refuse('too_large', `Members can share at most ${SHARED_PARTITIONS_MAX} partitions. Assign them by hand.`, {
            limit: SHARED_PARTITIONS_MAX,
            given: partitions.length,
          });
        }
        const beat = { group, member, sequence, held, lease_ms, generation, partitions };
        return catalog().heartbeat(beat, permitOf(call));
      },
    }),
    route({
      id: 'leaveGroup',
      method: 'POST',
      url: `${GROUP}/members/leave`,
      label: 'members',
      access: ['offset:store'],
      countsAs: 'nothing',
      summary: 'Leave a group',
      body: LeaveRequestSchema,
      examples: [{ member: 'c41f9a' }],
      reply: { description: 'The member that left.', schema: LeaveReplySchema, example: { member: 'c41f9a' } },
      handle: async ({ body: { member }, ...call }) => {
        await call.catalog().leave(call.group, member, permitOf(call));
        return { member };
      },
    }),
    route({
      id: 'skipRecord',
      method: 'POST',
      url: `${GROUP}/offsets/skip`,
      label: 'offsets',
      access: ['offset:store'],
      summary: 'Move a group past its next record',
      body: wire.SkipRequestSchema,
      examples: [{ partition_id: 0, offset: 1 }],
      reply: STORED_REPLY,
      handle: async ({ body: { partition_id, offset, isolation = 'committed', ...given }, ...call }) => {
        const { group, trace, catalog, groupMonitor, runner, config, log } = call;
        await checkNamedLog(call, { ...given, partition_id });
        const named = await namedOrLast(call, given);
        await groupMonitor?.saved();
        const isNew = await catalog().progress.skipInProxy(group, { partition_id, offset }, permitOf(call));
        const skipStored = () =>
          skipRecord(
            catalog(),
            { group, partitionId: partition_id, offset, isolation, log: () => logOf(named, group.stream, config) },
            async (query) => {
              // The answer tells which record matches next, so the caller must be allowed to read the partition.
              scanAccess(trace, { ...query.place, filters: query.filters });
              return auditOffsetsPage(trace.audit, query, await runner().readPage(query, trace, trace.disconnected));
            },
            permitOf(call),
          );
        const stored = isNew === undefined ? await skipStored() : { offset, isMoved: isNew };
        if (stored.isMoved) log.info({ ...authorFields(call), ...group, partition_id, offset }, 'record skipped');
        return { offset: stored.offset };
      },
    }),
  ],
};

function permitOf({ trace, group }: GroupCall): () => void {
  return () => trace.permit(['offset:store'], group);
}

/**
 * Resets the offset in one partition, and logs the old and the new one (docs/contract/logs.md §3). The targets
 * "latest" and a timestamp are found by reading the log.
 */
async function resetOffset(
  call: GroupCall,
  { partition_id, to: wanted, operation_id, ...named }: wire.ResetOffsetRequest,
): Promise<OperationOutcome> {
  const { group, trace, config, runner } = call;
  const to = targetOf(wanted);
  const locate = async (): Promise<StoredOffset | null> => {
    await checkNamedLog(call, { ...named, partition_id });
    await refuseMoveOnView(call, partition_id, to);
    // A request that names a store or broker is meant for HTTP consumers, whose offsets are in the catalog.
    const kafkaProgress = (named.store ?? named.broker) === undefined ? await onlyInKafka(call) : undefined;
    const isUnsticking = to === 'earliest' && kafkaProgress?.faults.get(partition_id)?.isStuck === true;
    if (kafkaProgress !== undefined && !isUnsticking) refuseMove(call, partition_id, to);
    if (to === 'earliest') return null;
    try {
      const log = logOf(await namedOrLast(call, named), group.stream, config);
      const resetTarget = { group, partitionId: partition_id, log, to };
      return await locateOffset(runner(), resetTarget, trace, trace.disconnected);
    } catch (thrown) {
      // An explicit offset doesn't need the log, which may be damaged or only ever sent inline. The next read will
      // record the log's identity.
      if (thrown instanceof Refusal && to !== 'latest' && 'offset' in to) return null;
      throw thrown;
    }
  };
  const outcome = await applyChange(call, {
    operationId: operation_id,
    actions: ['offset:store'],
    resource: group,
    mutation: { kind: 'reset_offset', group, partition_id, to },
    locate,
  });
  if (outcome.status !== 'applied' || !('reset' in outcome.result)) return outcome;
  return { ...outcome, result: { ...outcome.result, reset: { ...outcome.result.reset, ...unmovedMembers(call) } } };
}

function targetOf(to: wire.ResetOffsetRequest['to']): ResetTarget {
  if (typeof to === 'string') return to;
  return 'offset' in to ? { offset: Number(to.offset) } : { timestamp: String(to.timestamp) };
}
