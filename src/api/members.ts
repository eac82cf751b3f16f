/**
 * Schemas for the requests and replies by which members share a group's partitions (docs/contract/catalog.md §4).
 */
import * as Type from 'typebox';
import { LEASE_MS_DEFAULT, LEASE_MS_MAX, LEASE_MS_MIN, SHARED_PARTITIONS_MAX } from '../core/limits/catalog-limits.js';
import { OFFSET_MAX } from '../core/limits/limits.js';
import { Generation, LOG_MEMBERS, MemberId, PartitionId } from './groups.js';
import { CLOSED } from './primitives.js';

export const HeartbeatRequestSchema = Type.Object(
  {
    member: MemberId,
    sequence: Type.Integer({
      minimum: 0,
      maximum: OFFSET_MAX,
      description: 'Raise it with every request, so that a delayed heartbeat can be refused.',
    }),
    held: Type.Array(PartitionId, {
      maxItems: SHARED_PARTITIONS_MAX,
      description: 'The partitions that the member still works on. Leaving one out releases it.',
    }),
    lease_ms: Type.Optional(
      Type.Integer({
        minimum: LEASE_MS_MIN,
        maximum: LEASE_MS_MAX,
        description: `How long the member may be silent. Default ${LEASE_MS_DEFAULT}.`,
      }),
    ),
    generation: Type.Optional(Generation),
    ...LOG_MEMBERS,
  },
  { ...CLOSED, $id: 'HeartbeatRequest' },
);

export const AssignmentSchema = Type.Object(
  {
    partitions: Type.Array(PartitionId, { description: 'The partitions to read. Acknowledge and release all others.' }),
    lost: Type.Array(PartitionId, { description: 'Partitions in `held` that were taken away. Drop their records.' }),
    heartbeat_ms: Type.Integer({ minimum: 1, description: 'How long to wait before the next heartbeat.' }),
    partition_count: Type.Optional(Type.Integer({ minimum: 0, description: 'How many partitions the topic has.' })),
  },
  { $id: 'Assignment' },
);

export const LeaveRequestSchema = Type.Object({ member: MemberId }, { ...CLOSED, $id: 'LeaveRequest' });
export const LeaveReplySchema = Type.Object({ member: MemberId }, { $id: 'LeaveReply' });

export type HeartbeatRequest = Type.Static<typeof HeartbeatRequestSchema>;
export type Assignment = Type.Static<typeof AssignmentSchema>;
