/**
 * Schemas for the requests and replies of `/v1/groups/…`: consumer groups, their filters and their offsets
 * (docs/contract/catalog.md §2, §4).
 */
import * as Type from 'typebox';
import { OFFSET_MAX } from '../core/limits/limits.js';
import { LOG_IDENTITY_BYTES_MAX } from '../core/log-identity.js';
import {
  BindingSchema,
  DEFINITION_MEMBERS,
  FilterObjectSchema,
  GroupObjectSchema,
  IdentitySchema,
  KafkaUnmovedSchema,
  OPERATION_MEMBER,
  RevisionSchema,
  ReviseRequestSchema,
} from './catalog.js';
import { OVERRULE_MEMBERS } from './filter-options.js';
import { TestRequestSchema } from './filter-request.js';
import { PreviewRequestSchema, RANGE_MEMBERS } from './preview.js';
import { CLOSED, Uint53, words } from './primitives.js';
import { AtOffsetSchema, AtTimeSchema, ISOLATIONS } from './scan-request.js';

export const PartitionId = Type.Integer({ minimum: 0, maximum: 0xffffffff });
export const Generation = Type.String({
  maxLength: 128,
  description: 'The same value as `source.generation` in a scan. Empty by default.',
});
export const MemberId = Type.String({
  pattern: '^[A-Za-z0-9._-]{1,64}$',
  description: 'An id that the member chooses at random when it joins.',
});
const Digest = Type.String({ pattern: '^[0-9a-fA-F]{64}$' });

export const CreateGroupRequestSchema = Type.Object(
  {
    source_generation: Type.Optional(Generation),
    group_id: Type.Optional(
      Type.Integer({
        minimum: 0,
        maximum: OFFSET_MAX,
        description:
          'The id that the broker uses for the group. Requires the `broker` permission. Allocated if omitted.',
      }),
    ),
    ...OPERATION_MEMBER,
  },
  { ...CLOSED, $id: 'CreateGroupRequest' },
);

export const DeleteGroupRequestSchema = Type.Object(
  { expected_identity: Type.Optional(IdentitySchema), ...OPERATION_MEMBER },
  { ...CLOSED, $id: 'DeleteGroupRequest' },
);

export const ConfigureGroupRequestSchema = Type.Object(
  {
    filter_id: Type.Optional(Type.Integer({ minimum: 1, maximum: 0xffffffff, description: 'A saved filter.' })),
    revision: Type.Optional(
      Type.Integer({ minimum: 1, maximum: 0xffffffff, description: 'The revision of that filter.' }),
    ),
    rebind: Type.Optional(
      Type.Boolean({
        description:
          'Use with `filter_id` and `revision`. If the group already uses another revision with the same ' +
          'selection, `true` switches it to this one. By default it keeps its revision.',
      }),
    ),
    expected_identity: Type.Optional(IdentitySchema),
    source_generation: Type.Optional(Generation),
    ...DEFINITION_MEMBERS,
    ...OVERRULE_MEMBERS,
    ...OPERATION_MEMBER,
  },
  {
    ...CLOSED,
    $id: 'ConfigureGroupRequest',
    description:
      'Send either a filter, which the group will own, or the `filter_id` and `revision` of a saved one. ' +
      '`source_generation` requires `?create=true`.',
  },
);

export const GroupFilterListSchema = Type.Object(
  {
    groups: Type.Array(
      Type.Object({
        ...GroupObjectSchema.properties,
        revision: Type.Optional(Type.Object(RevisionSchema.properties, { description: 'The revision that it runs.' })),
        has_offsets: Type.Boolean({ description: 'True if Winnow stores an offset for it.' }),
      }),
    ),
    next_before_id: Type.Optional(Type.Integer({ description: 'Present if more groups follow.' })),
  },
  { $id: 'GroupFilterList' },
);
export type GroupFilterList = Type.Static<typeof GroupFilterListSchema>;

export const RemoveGroupFilterRequestSchema = Type.Object(
  {
    expected_digest: Type.Optional(Digest),
    expected_identity: Type.Optional(IdentitySchema),
    ...OPERATION_MEMBER,
  },
  {
    ...CLOSED,
    $id: 'RemoveGroupFilterRequest',
    description: '`expected_digest` requires `?release=true`. `expected_identity` requires both.',
  },
);

const { record, limits, schemas, registry } = TestRequestSchema.properties;

export const ReviseGroupFilterRequestSchema = Type.Object(ReviseRequestSchema.properties, {
  ...CLOSED,
  $id: 'ReviseGroupFilterRequest',
});

export const GroupTestRequestSchema = Type.Object(
  { record, limits, schemas, registry },
  { ...CLOSED, $id: 'GroupTestRequest' },
);

const { source: _source, ...RANGE } = RANGE_MEMBERS;
const { max_records, explain } = PreviewRequestSchema.properties;

export const GroupPreviewRequestSchema = Type.Object(
  { ...RANGE, max_records, explain },
  { ...CLOSED, $id: 'GroupPreviewRequest' },
);

export const AcknowledgeRequestSchema = Type.Object(
  {
    partition_id: PartitionId,
    offset: Uint53,
    generation: Type.Optional(Generation),
    group_id: Uint53,
    policy_generation: Uint53,
    mode: words(
      ['filtered', 'unfiltered', 'diagnostic'],
      'Copy this from the `policy` of the page. Diagnostic pages cannot be acknowledged.',
    ),
    digest: Type.Optional(Digest),
    member: Type.Optional(MemberId),
    log_identity: Type.Optional(
      Type.String({
        maxLength: LOG_IDENTITY_BYTES_MAX,
        description: 'Copy `log_mark`, or else `log_identity`, from the page. If omitted, the stored identity is kept.',
      }),
    ),
  },
  {
    ...CLOSED,
    $id: 'AcknowledgeRequest',
    description: 'Repeats values from the page, so that the service can refuse a page that is out of date.',
  },
);

export const AcknowledgeReplySchema = Type.Object(
  {
    offset: Type.Integer({
      minimum: 0,
      maximum: OFFSET_MAX,
      description: 'The stored offset. An acknowledgment never lowers it.',
    }),
    kafka_unmoved: KafkaUnmovedSchema,
  },
  { $id: 'AcknowledgeReply' },
);

export const OffsetsSchema = Type.Object(
  {
    offsets: Type.Array(Type.Object({ partition_id: PartitionId, offset: Uint53 }), {
      description: 'Sorted by partition. Partitions without a stored offset are left out, which does not mean 0.',
    }),
  },
  { $id: 'Offsets' },
);

export const ResetOffsetRequestSchema = Type.Object(
  {
    partition_id: PartitionId,
    to: Type.Union(
      [
        words(
          ['earliest', 'latest'],
          '`earliest` is the oldest retained record. `latest` is the next record to be written.',
        ),
        AtOffsetSchema,
        AtTimeSchema,
      ],
      {
        description:
          'The record that the group reads next: "earliest", "latest", {"offset": n} or {"timestamp": microseconds} (the ' +
          'first record at or after it).',
      },
    ),
    store: Type.Optional(
      Type.String({
        minLength: 1,
        maxLength: 255,
        description:
          'The store in which to look up "latest" or a timestamp. Defaults to the store named like the ' +
          'stream, or else the only store.',
      }),
    ),
    broker: Type.Optional(
      Type.String({
        minLength: 1,
        maxLength: 255,
        description:
          'The broker to ask instead of a store. Defaults to the Iggy server that the group last read, the broker named like the stream, or an Iggy server that is the only source with streams.',
      }),
    ),
    ...OPERATION_MEMBER,
  },
  { ...CLOSED, $id: 'ResetOffsetRequest' },
);

/** Says where a topic's partitions are. */
export const LOG_MEMBERS = {
  store: Type.Optional(
    Type.String({
      minLength: 1,
      maxLength: 255,
      description: 'The store that has the topic. Defaults to the store named like the stream, or else the only store.',
    }),
  ),
  broker: ResetOffsetRequestSchema.properties.broker,
};

export const SkipRequestSchema = Type.Object(
  {
    partition_id: PartitionId,
    offset: Uint53,
    ...LOG_MEMBERS,
    isolation: Type.Optional(words(ISOLATIONS, "Kafka only: how the group's consumers read. Default `committed`.")),
  },
  { ...CLOSED, $id: 'SkipRequest', description: 'Names the next record that the group would receive or stop at.' },
);

export const GroupFilterSchema = Type.Object(
  {
    binding: Type.Optional(BindingSchema),
    filter: FilterObjectSchema,
    revision: RevisionSchema,
  },
  {
    $id: 'GroupFilter',
    description: 'If `binding` is missing, the group still owns this filter but has released it and reads unfiltered.',
  },
);

export type ConfigureGroupRequest = Type.Static<typeof ConfigureGroupRequestSchema>;
export type ResetOffsetRequest = Type.Static<typeof ResetOffsetRequestSchema>;
