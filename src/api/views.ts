/** Schemas for the requests and replies of `/v1/views` (docs/contract/views.md). */
import * as Type from 'typebox';
import { BYTE_RATE_MIN } from '../core/limits/catalog-limits.js';
import { PROBLEM_CODES } from './view-health.js';
import { OPERATION_MEMBER, DEFINITION_MEMBERS, ViewObjectSchema } from './catalog.js';
import { VIEW_MEMBERS, CONSENT_MEMBERS, OVERRULE_MEMBERS, TENANT_MEMBER } from './filter-options.js';
import { RUNNING_MEMBERS, ViewFiguresSchema } from './group-status.js';
import { ConfigureGroupRequestSchema, PartitionId } from './groups.js';
import { CLOSED, Uint53, words } from './primitives.js';
import { RemedySchema, WarningsSchema } from './warnings.js';

const { filter_id, revision } = ConfigureGroupRequestSchema.properties;

const IsPrivate = Type.Optional(
  Type.Boolean({
    description:
      "If true, consumers need Read on the view's topic, and no ACL on the base. The default is false, and " +
      '`replace` keeps what the view has.',
  }),
);

const ByteRate = Type.Optional(
  Type.Unsafe<number | null>({
    type: ['integer', 'null'],
    minimum: BYTE_RATE_MIN,
    maximum: Number.MAX_SAFE_INTEGER,
    description: 'Bytes a second, for each replica. Null removes the rate. If this is absent, the view keeps its rate.',
  }),
);

export const PutViewRequestSchema = Type.Object(
  {
    topic: Type.Optional(Type.String({ description: 'The base topic. Required without `replace` or `faults_of`.' })),
    private: IsPrivate,
    byte_rate: ByteRate,
    ...TENANT_MEMBER,
    filter_id,
    revision,
    ...DEFINITION_MEMBERS,
    ...VIEW_MEMBERS,
    ...CONSENT_MEMBERS,
    ...OVERRULE_MEMBERS,
    ...OPERATION_MEMBER,
  },
  {
    ...CLOSED,
    $id: 'PutViewRequest',
    description: 'Send a filter, the `filter_id` and `revision` of a saved one, or `faults_of`.',
  },
);

const RoleNotes = Type.Optional(
  Type.Array(WarningsSchema.items, {
    description:
      "`roles_not_checked`: a cloud's roles may let others read a private view or its base. It stops nothing.",
  }),
);

export const CheckViewRequestSchema = Type.Object(
  { topic: Type.String(), private: IsPrivate },
  { ...CLOSED, $id: 'CheckViewRequest' },
);
export const CheckViewReplySchema = Type.Object(
  {
    stream: Type.String(),
    warnings: Type.Optional(
      Type.Array(WarningsSchema.items, {
        description:
          '`topic_exists` if the view would take over a topic. `other_winnow` if that may be the view of another Winnow, ' +
          'with `base_differs` or `base_not_checked` if the base may not fit its offsets. ' +
          'For a private view, those of `access` in its status.',
      }),
    ),
    notes: RoleNotes,
  },
  { $id: 'CheckViewReply' },
);

export const ChangeViewRequestSchema = Type.Object(
  {
    paused: Type.Optional(Type.Boolean({ description: 'A paused view delivers nothing.' })),
    pause_reason: Type.Optional(
      Type.Literal('tenant_removed', { description: 'With `paused: true`: lets `winnow apply` resume the view.' }),
    ),
    widen: Type.Optional(
      Type.Boolean({ description: 'With `paused: false`: needed to resume a view that a restore has paused.' }),
    ),
    byte_rate: ByteRate,
    ...OPERATION_MEMBER,
  },
  { ...CLOSED, $id: 'ChangeViewRequest', description: 'Send either `paused` or `byte_rate`.' },
);

export const DeleteViewRequestSchema = Type.Object(OPERATION_MEMBER, { ...CLOSED, $id: 'DeleteViewRequest' });

export const ViewSkipRequestSchema = Type.Object(
  {
    partition_id: PartitionId,
    offset: Uint53,
    all_views: Type.Optional(
      Type.Boolean({
        description: 'If true, each view of the base that the caller may move drops it instead of stopping there.',
      }),
    ),
  },
  { ...CLOSED, $id: 'ViewSkipRequest', description: 'Names the record at which the view is stuck.' },
);

export const ViewSkipReplySchema = Type.Object(
  {
    offset: Uint53,
    views: Type.Optional(Type.Integer({ minimum: 1, description: 'With `all_views`: how many have the skip.' })),
  },
  { $id: 'ViewSkipReply' },
);

const ViewProblemSchema = Type.Object({
  code: words(PROBLEM_CODES, '`unknown` means that the broker could not be asked. `topic` is the empty topic.'),
  detail: Type.String({ description: 'What is wrong, and what to do.' }),
  remedy: Type.Optional(RemedySchema),
});

const OffsetFallSchema = Type.Object(
  {
    partitions: Type.Array(Type.Object({ partition_id: PartitionId, offset: Uint53 }), {
      description: 'Each with the last commit that Winnow saw before. That names the next record to read.',
    }),
    detail: Type.String({ description: 'What has happened, and what to do.' }),
    remedy: Type.Optional(RemedySchema),
    command: Type.String({ description: 'A line for a shell that restores those commits.' }),
  },
  { description: "Present while the group's commit is 0 in a partition where it was higher." },
);

const ViewFetchingSchema = Type.Object(
  {
    mode: words(
      ['once', 'off', 'fallback'],
      "`once`: Winnow's principal fetches the base for all its views. Otherwise each consumer's connection does: " +
        '`off` because `kafka.fetch_once` is off, `fallback` although it is on.',
    ),
    detail: Type.Optional(
      Type.String({
        description:
          "Why Winnow's own fetch fails, and what to do. A private view has no `fallback`, so its readers wait.",
      }),
    ),
    bytes_fetched: Type.Optional({ ...Uint53, description: "What Winnow's principal has fetched of the base." }),
    bytes_spared: Type.Optional({
      ...Uint53,
      description: 'What the broker would have sent beyond that, if each consumer had fetched for itself.',
    }),
  },
  {
    description:
      'How this replica fetches the base. The bytes are those of all its views since the replica started. They are ' +
      'absent with `off`, and for a caller without a permission on the base. A deleted view lacks this member.',
  },
);

const ViewAclSchema = Type.Object({
  principal: Type.String(),
  permission: words(['allow', 'deny'], 'A denial wins.'),
  operations: Type.Array(Type.String(), { description: 'As `kafka-acls` spells them, such as `Read`.' }),
  pattern: Type.String({ description: "The view's name, `*`, or a prefix followed by `*`." }),
  host: Type.String({ description: "The broker compares it with Winnow's address, not with the consumer's." }),
});

const ViewAccessSchema = Type.Object(
  {
    acls: Type.Optional(
      Type.Array(ViewAclSchema, {
        description: "Those that match the view's name. Absent if they can't be listed, or have no effect.",
      }),
    ),
    warnings: Type.Array(WarningsSchema.items, {
      description: '`no_acl`, `open_base`, `wide_acl`, `acls_not_checked` or `acls_not_enforced`.',
    }),
    notes: RoleNotes,
    commands: Type.Array(Type.String(), {
      description:
        "Lines for a shell that give Winnow's principal its ACL, and let the user READER read in the group GROUP. " +
        'Empty if ACLs have no effect.',
    }),
    missing_commands: Type.Optional(
      Type.Array(Type.String(), {
        description: 'The same without the permissions that `acls` give. Only with `acls`.',
      }),
    ),
    policies: Type.Optional(
      Type.Object(
        { login: Type.String(), reader: Type.String() },
        {
          description:
            "With IAM: the policies for Winnow's role and a reader's, as JSON. Replace the words in capitals.",
        },
      ),
    ),
  },
  { description: 'Who may read a private view. Only with `filter:read` or `filter:admin`.' },
);

const { groups } = ViewFiguresSchema.properties;

export const ViewStatusSchema = Type.Object(
  {
    ...ViewObjectSchema.properties,
    address: Type.String({ description: 'The `HOST:PORT` at which consumers read the view.' }),
    ...RUNNING_MEMBERS,
    validate: Type.Optional(
      words(['all', 'candidates'], 'The value that is in effect. A deleted view and a view of faults have none.'),
    ),
    problems: Type.Array(ViewProblemSchema, { description: 'Empty if the view and its topics are in order.' }),
    warnings: Type.Optional(
      Type.Array(WarningsSchema.items, { description: '`not_private` or `tenant_left`. Only with `revision`.' }),
    ),
    taken_over: Type.Optional(
      Type.Literal(true, { description: "The topic accepted writes before it was the view's." }),
    ),
    topic_warning: Type.Optional(
      Type.Object(WarningsSchema.items.properties, {
        description:
          '`other_winnow` or `owner_unknown`: `delete_topic` and `give_back` may harm the view of another Winnow.',
      }),
    ),
    throttled: Type.Optional(
      Type.Literal(true, { description: '`byte_rate` has held a consumer back at this replica in the last 10 s.' }),
    ),
    fetching: Type.Optional(ViewFetchingSchema),
    access: Type.Optional(ViewAccessSchema),
    ...ViewFiguresSchema.properties,
    groups: Type.Array(Type.Object({ ...groups.items.properties, fell_to_zero: Type.Optional(OffsetFallSchema) }), {
      description: 'The Kafka groups that have commits or assigned partitions on the view, by name.',
    }),
  },
  { $id: 'ViewStatus' },
);

export const ViewListSchema = Type.Object(
  {
    views: Type.Array(Type.Object(ViewStatusSchema.properties), { description: 'Sorted by name.' }),
    next_after: Type.Optional(Type.String({ description: 'Present if more views follow. Send it as `after`.' })),
  },
  { $id: 'ViewList' },
);

export type PutViewRequest = Type.Static<typeof PutViewRequestSchema>;
export type ChangeViewRequest = Type.Static<typeof ChangeViewRequestSchema>;
export type ViewCheck = Type.Static<typeof CheckViewReplySchema>;
export type OffsetFall = Type.Static<typeof OffsetFallSchema>;
export type ViewAccess = Type.Static<typeof ViewAccessSchema>;
export type ViewAcl = Type.Static<typeof ViewAclSchema>;
export type ViewFetching = Type.Static<typeof ViewFetchingSchema>;
export type ViewProblem = Type.Static<typeof ViewProblemSchema>;
export type ViewStatus = Type.Static<typeof ViewStatusSchema>;
export type ViewList = Type.Static<typeof ViewListSchema>;
export type ViewObject = Type.Static<typeof ViewObjectSchema>;
