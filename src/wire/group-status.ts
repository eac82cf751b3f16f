/**
 * The reply of `GET /v1/groups` (docs/contract/catalog.md §8). A figure that isn't known is absent, never 0.
 */
import Type from 'typebox';
import { GroupObjectSchema } from './catalog.js';
import { Uint53 } from './primitives.js';

const Figure = (description: string) => Type.Optional(Type.Integer({ minimum: 0, description }));

const LagProblemSchema = Type.Object(
  { code: Type.String(), detail: Type.String() },
  { description: 'Why figures are missing.' },
);

const GroupFaultSchema = Type.Object(
  { partition_id: Uint53, offset: Uint53, reason: Type.String(), at_micros: Uint53 },
  { description: 'What last stopped a read, and when it first did. It stays after the group has gone on.' },
);

const SHARED_MEMBERS = {
  lag: Figure('The retained offsets that the group has not acknowledged.'),
  estimated_matches_left: Figure('How many of them the group will receive, judged by its next records.'),
  stuck: Type.Boolean({ description: 'True while the group has not passed a fault.' }),
  last_fault: Type.Optional(GroupFaultSchema),
  problem: Type.Optional(LagProblemSchema),
} as const;

const PartitionStatusSchema = Type.Object({
  partition_id: Uint53,
  stored_offset: Figure('The last acknowledged offset.'),
  end_offset: Figure('The offset after the last visible record.'),
  ...SHARED_MEMBERS,
});

const ListenerCountsSchema = Type.Object(
  {
    reads: Uint53,
    records_examined: Uint53,
    records_matched: Uint53,
    bytes_examined: Uint53,
    bytes_returned: Uint53,
    bytes_avoided: Uint53,
    last_offsets: Type.Array(Type.Object({ partition_id: Uint53, offset: Uint53 })),
  },
  { description: "What this replica's Kafka listener has filtered for the group since it started." },
);

const GroupStatusSchema = Type.Object({
  ...GroupObjectSchema.properties,
  ...SHARED_MEMBERS,
  partitions: Type.Array(PartitionStatusSchema),
  offsets_in_kafka: Type.Optional(
    Type.Literal(true, { description: 'The group reads through the Kafka listener, so it has no lag here.' }),
  ),
  listener: Type.Optional(ListenerCountsSchema),
});

export const GroupListSchema = Type.Object(
  {
    groups: Type.Array(GroupStatusSchema, { description: 'Newest first.' }),
    next_before_id: Figure('Present if more groups follow. Send it as `before_id`.'),
  },
  { $id: 'GroupList' },
);

export type LagProblem = Type.Static<typeof LagProblemSchema>;
export type GroupFault = Type.Static<typeof GroupFaultSchema>;
export type PartitionStatus = Type.Static<typeof PartitionStatusSchema>;
export type GroupStatus = Type.Static<typeof GroupStatusSchema>;
export type GroupList = Type.Static<typeof GroupListSchema>;
