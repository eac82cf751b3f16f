/**
 * The reply of `GET /v1/groups` (docs/contract/catalog.md §8). A figure that isn't known is absent, never 0.
 */
import * as Type from 'typebox';
import { GroupObjectSchema, RevisionSchema } from './catalog.js';
import { FAULT_SCHEMA_MEMBERS, FaultCauseSchema, LeftOutSchema, UNVALIDATED_MEMBER } from './page.js';
import { Uint53, words } from './primitives.js';
import { RemedySchema } from './warnings.js';

const Figure = (description: string) => Type.Optional(Type.Integer({ minimum: 0, description }));

const LagProblemSchema = Type.Object(
  { code: Type.String(), detail: Type.String() },
  { description: 'Why figures are missing.' },
);

const GroupFaultSchema = Type.Object(
  {
    partition_id: Uint53,
    offset: Uint53,
    reason: Type.String(),
    at_micros: Uint53,
    ...FAULT_SCHEMA_MEMBERS,
    detail: Type.Optional(Type.String({ description: 'Like the schema, known only to a replica that met the fault.' })),
    cause: Type.Optional(FaultCauseSchema),
    other_views: Type.Optional(
      Type.Integer({
        minimum: 1,
        description: 'How many more views that the caller may see are stuck at this record.',
      }),
    ),
  },
  { description: 'What last stopped a read, and when it first did. It stays after the group has gone on.' },
);

const PartitionWaitSchema = Type.Object({
  partition_id: Uint53,
  offset: Uint53,
  reason: Type.String({
    description:
      '`schema_pending`, the code of the problem that keeps the filter from running, `stuck` at a fault that the ' +
      "catalog lacks, or `stalled` if the cause isn't known.",
  }),
  ...FAULT_SCHEMA_MEMBERS,
  detail: Type.String(),
});

const SHARED_MEMBERS = {
  lag: Figure('The retained offsets that the group has not acknowledged.'),
  estimated_matches_left: Figure('How many of them the group will receive, estimated from its next records.'),
  stuck: Type.Boolean({
    description: 'True while the group has not passed a fault, or is kept waiting at one offset.',
  }),
  last_fault: Type.Optional(GroupFaultSchema),
  problem: Type.Optional(LagProblemSchema),
} as const;

const OFFSET_MEMBERS = {
  partition_id: Uint53,
  stored_offset: Figure('The last acknowledged offset. A commit in Kafka is one higher.'),
  end_offset: Figure('The offset after the last visible record.'),
} as const;

const PartitionStatusSchema = Type.Object({ ...OFFSET_MEMBERS, ...SHARED_MEMBERS });

const ProxyCountsSchema = Type.Object(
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

/** What only the answering replica knows. */
const REPLICA_MEMBERS = {
  listener: Type.Optional(ProxyCountsSchema),
  waiting: Type.Optional(
    Type.Array(PartitionWaitSchema, { description: "The partitions that wait in this replica's Kafka listener." }),
  ),
  examined: Figure(
    'With `left_out` or `unvalidated`: the records that this replica has evaluated under the present policy.',
  ),
  left_out: Type.Optional(LeftOutSchema),
  ...UNVALIDATED_MEMBER,
  mostly_left_out: Type.Optional(
    Type.Literal(true, { description: 'All or nearly all of the recent records were left out.' }),
  ),
} as const;

const DRIFT_ADVICE_MEMBERS = {
  only_hidden: Type.Optional(
    Type.Literal(true, { description: 'Only hidden fields have changed, so no match was missed.' }),
  ),
  suggested_filter: Type.Optional(
    Type.String({ description: 'A filter that reads both forms. Never for a private view, or for that of a tenant.' }),
  ),
} as const;

const SchemaDriftSchema = Type.Object(
  {
    detail: Type.String(),
    steps: Type.Array(Type.String(), { description: 'What to do, in this order.' }),
    fields: Type.Optional(Type.Array(Type.String(), { description: 'As CEL writes them.' })),
    ...DRIFT_ADVICE_MEMBERS,
    stops_delivery: Type.Optional(
      Type.Literal(true, { description: 'The view is private and might deliver a hidden field, so its readers wait.' }),
    ),
    suggested_hide: Type.Optional(
      Type.Array(Type.String(), { description: "The view's list `hide`, with the new names that were found." }),
    ),
    partition_id: Figure('With `offset` and `at_micros`: about where it began.'),
    offset: Type.Optional(Uint53),
    at_micros: Type.Optional(Uint53),
    accept_command: Type.Optional(Type.String({ description: 'Ends the warning, if it is false or harmless.' })),
  },
  {
    description:
      'The newest records have changed in a field that is tested or hidden. Without `filter:read` and a permission on ' +
      'the topic that has the records, it names no field and no place.',
  },
);

const PastDriftSchema = Type.Object({
  field: Type.String({ description: 'As CEL writes it.' }),
  detail: Type.String({ description: 'What changed, how the warning ended, and which offsets it concerns.' }),
  remedy: Type.Optional(RemedySchema),
  ...DRIFT_ADVICE_MEMBERS,
  ended_by: words(['repair', 'producer', 'acceptance'], '`producer` means that the old form has come back.'),
  at_micros: Figure('About when it began.'),
  ended_at_micros: Uint53,
  ranges: Type.Array(
    Type.Object({
      partition_id: Uint53,
      offset: Uint53,
      end_offset: Figure('The first offset after the range. An accepted drift has none.'),
    }),
    { description: 'The records that may have been missed, or delivered with a hidden field.' },
  ),
});

export const PastDriftsSchema = Type.Optional(
  Type.Array(PastDriftSchema, {
    description: 'The schema drifts that have ended, oldest first. Only with the rights for the details of a drift.',
  }),
);

export const AcceptDriftSchema = Type.Object(
  { fields: Type.Array(Type.String(), { maxItems: 256, description: 'As in `schema_drift.fields`.' }) },
  { $id: 'AcceptDriftRequest', additionalProperties: false },
);

const DriftMembersSchema = Type.Object({
  schema_drift: Type.Optional(SchemaDriftSchema),
  past_drifts: PastDriftsSchema,
  drift_not_watched: Type.Optional(Type.String({ description: "Why this replica can't look for schema drift." })),
});

const GroupMemberSchema = Type.Object({
  member_id: Type.String(),
  client_id: Type.Optional(Type.String({ description: 'Only Kafka knows it, like the host.' })),
  host: Type.Optional(Type.String({ description: "As the broker sees it: the listener's, unless it is bypassed." })),
  partitions: Type.Optional(Type.Array(Uint53, { description: 'Those of this topic. Absent if they are not known.' })),
});

/** The live consumers. Sent only for a single group or view, and then with either `members` or `members_problem`. */
const MembershipSchema = Type.Object({
  members: Type.Optional(Type.Array(GroupMemberSchema, { description: 'The live consumers, by their id.' })),
  members_problem: Type.Optional(Type.Object(LagProblemSchema.properties, { description: 'Why they are unknown.' })),
  kafka_state: Type.Optional(Type.String({ description: "Kafka's word, such as `Stable` or `Empty`." })),
});

/** Only for a Kafka group that reads a view or has a filter. */
const OvertakenSchema = Type.Object({
  overtaken: Type.Optional(
    Type.Object(
      { partitions: Type.Array(Uint53), detail: Type.String() },
      {
        description: "Where retention has passed the commit, and the group will go on at the log's start.",
      },
    ),
  ),
});

/** The filter that a group or view runs. */
export const RUNNING_MEMBERS = {
  revision: Type.Optional(Type.Object(RevisionSchema.properties, { description: 'Requires `filter:read`.' })),
  saved_filter: Type.Optional(
    Type.String({ description: "With `revision`: its filter's name, if it is a saved one." }),
  ),
} as const;

const MeasuredLogSchema = Type.Object(
  {
    store: Type.Optional(Type.String()),
    broker: Type.Optional(Type.String()),
    isolation: Type.Optional(Type.Literal('uncommitted')),
  },
  { description: 'The log that was measured. Absent if the offsets are in Kafka, or the log is not known.' },
);

const GroupStatusSchema = Type.Object({
  ...GroupObjectSchema.properties,
  ...SHARED_MEMBERS,
  ...RUNNING_MEMBERS,
  place: Type.Optional(MeasuredLogSchema),
  partitions: Type.Array(PartitionStatusSchema),
  offsets_in_kafka: Type.Optional(
    Type.Literal(true, { description: 'The group reads through the Kafka listener, so its offsets are its commits.' }),
  ),
  ...OvertakenSchema.properties,
  ...MembershipSchema.properties,
  ...REPLICA_MEMBERS,
  ...DriftMembersSchema.properties,
});

const { lag, problem, stuck, last_fault } = SHARED_MEMBERS;

const ViewReaderSchema = Type.Object({
  group: Type.String(),
  reads_base: Type.Optional(Type.Literal(true, { description: 'The group has commits on the base too.' })),
  further_on: Type.Optional(
    words(['view', 'base'], 'With `reads_base`: the side that has a newer commit, and is behind in no partition.'),
  ),
  lag,
  match_lag: Figure('Only on request: the lag from the first waiting match on, measured within the last minute.'),
  match_lag_problem: Type.Optional(
    Type.Object(LagProblemSchema.properties, {
      description:
        'Why `match_lag` is absent, unless `problem` says so. `unsupported` means that a setting rules it out.',
    }),
  ),
  problem,
  partitions: Type.Array(Type.Object({ ...OFFSET_MEMBERS, lag, problem })),
  ...OvertakenSchema.properties,
  ...MembershipSchema.properties,
});

/** The part of a view's status that is measured. */
export const ViewFiguresSchema = Type.Object({
  stuck,
  last_fault,
  partitions: Type.Array(Type.Object({ partition_id: Uint53, stuck, last_fault }), {
    description: 'The partitions in which the filter has met a fault.',
  }),
  groups: Type.Array(ViewReaderSchema, {
    description: 'The Kafka groups that have commits or assigned partitions on the view, by name.',
  }),
  groups_problem: Type.Optional(
    Type.Object(LagProblemSchema.properties, { description: 'Why groups may be missing.' }),
  ),
  ...REPLICA_MEMBERS,
  ...DriftMembersSchema.properties,
});

export const GroupListSchema = Type.Object(
  {
    groups: Type.Array(GroupStatusSchema, { description: 'Newest first.' }),
    next_before_id: Figure('Present if more groups follow. Send it as `before_id`.'),
  },
  { $id: 'GroupList' },
);

export type LagProblem = Type.Static<typeof LagProblemSchema>;
export type SchemaDrift = Type.Static<typeof SchemaDriftSchema>;
export type PastDrift = Type.Static<typeof PastDriftSchema>;
export type DriftMembers = Type.Static<typeof DriftMembersSchema>;
export type GroupFault = Type.Static<typeof GroupFaultSchema>;
export type PartitionWait = Type.Static<typeof PartitionWaitSchema>;
export type PartitionStatus = Type.Static<typeof PartitionStatusSchema>;
export type GroupMember = Type.Static<typeof GroupMemberSchema>;
export type Membership = Type.Static<typeof MembershipSchema>;
export type Overtaken = Type.Static<typeof OvertakenSchema>;
export type GroupStatus = Type.Static<typeof GroupStatusSchema>;
export type ViewReader = Type.Static<typeof ViewReaderSchema>;
export type ViewFigures = Type.Static<typeof ViewFiguresSchema>;
export type GroupList = Type.Static<typeof GroupListSchema>;
