/**
 * Schemas for catalog objects, and for the requests and replies of `/v1/filters` and `/v1/operations`
 * (docs/contract/catalog.md §1, §2).
 *
 * A filter is saved with the same members that it has in a scan request, so users can save exactly what they tried out.
 */
import * as Type from 'typebox';
import {
  FILTER_DESCRIPTION_BYTES_MAX,
  FILTER_GROUPS_NAMED_MAX,
  FILTER_NAME_BYTES_MAX,
  LIST_PAGE_MAX,
} from '../core/limits/catalog-limits.js';
import { JSON_SCHEMA_MEMBERS } from './filter-options.js';
import { PAUSE_REASONS } from './pause-reasons.js';
import { PROBLEM_MEMBERS } from './problem.js';
import { anyObjectOf, CLOSED, Uint53, words } from './primitives.js';
import { FILTER_MEMBERS, SCHEMA_MEMBERS } from './scan-request.js';
import { WARNINGS_MEMBER } from './warnings.js';

const OperationId = Type.String({ pattern: '^[1-9][0-9]{0,38}$' });

/** Filter ids and revision numbers are u32. */
const ID_MAX = 0xffffffff;

const Id = (description: string) => Type.Integer({ minimum: 1, maximum: ID_MAX, description });

/** The idempotency key, which every request that changes the catalog accepts. */
export const OPERATION_MEMBER = {
  operation_id: Type.Optional(
    Type.Union([OperationId, Type.Integer({ minimum: 1 })], {
      description:
        'Makes the change safe to retry: the same id with the same content returns the first outcome. A ' +
        'non-zero 128-bit number in decimal. You can send it in the Idempotency-Key header instead. ' +
        'Generated if omitted.',
      'x-published': OperationId,
    }),
  ),
} as const;

const Description = Type.String({
  maxLength: FILTER_DESCRIPTION_BYTES_MAX,
  description: `Free text, at most ${FILTER_DESCRIPTION_BYTES_MAX} bytes.`,
});

/** A filter to save, with the writer schemas that the registry lacks and the JSON Schemas to check it against. */
export const DEFINITION_MEMBERS = {
  ...FILTER_MEMBERS,
  ...SCHEMA_MEMBERS,
  ...JSON_SCHEMA_MEMBERS,
} as const;

export const RegisterRequestSchema = Type.Object(
  {
    name: Type.String({
      maxLength: FILTER_NAME_BYTES_MAX,
      pattern: '^[A-Za-z0-9][A-Za-z0-9._-]*$',
      description: 'Must be unique. The names of dropped filters stay reserved.',
    }),
    description: Type.Optional(Description),
    ...DEFINITION_MEMBERS,
    ...OPERATION_MEMBER,
  },
  { ...CLOSED, $id: 'RegisterRequest' },
);

export const ChangeFilterRequestSchema = Type.Object(
  {
    description: Type.Optional(Description),
    state: Type.Optional(
      words(['archived'], 'An archived filter cannot be bound to more groups. Existing bindings keep working.'),
    ),
    ...OPERATION_MEMBER,
  },
  { ...CLOSED, $id: 'ChangeFilterRequest', description: 'Set exactly one of `description` and `state`.' },
);

export const ReviseRequestSchema = Type.Object(
  {
    expected_revision: Id(
      'The latest revision that you know of. If the latest is a different one, you get `conflict`.',
    ),
    ...DEFINITION_MEMBERS,
    ...OPERATION_MEMBER,
  },
  { ...CLOSED, $id: 'ReviseRequest' },
);

export const RevisionStateRequestSchema = Type.Object(
  {
    enabled: Type.Boolean({
      description: '`false` pauses the revision. Reads that use it then fail; they never run unfiltered.',
    }),
    ...OPERATION_MEMBER,
  },
  { ...CLOSED, $id: 'RevisionStateRequest' },
);

/** The optional body of a change that has no other parameters. */
export const OperationRequestSchema = Type.Object({ ...OPERATION_MEMBER }, { ...CLOSED, $id: 'OperationRequest' });

const GROUP_KEY_MEMBERS = { stream: Type.String(), topic: Type.String(), group: Type.String() } as const;
const VIEW_NAME_MEMBERS = { stream: Type.String(), name: Type.String() } as const;

export const FilterObjectSchema = Type.Object({
  id: Id('Ids are never reused.'),
  name: Type.String(),
  description: Type.String(),
  state: words(
    ['active', 'archived', 'dropped'],
    'An archived filter accepts no new bindings. A dropped filter is deleted, but its name stays reserved.',
  ),
  owner: Type.Optional(Type.Object(GROUP_KEY_MEMBERS, { description: 'The group that owns the filter.' })),
  groups: Type.Optional(
    Type.Array(Type.Object(GROUP_KEY_MEMBERS), {
      maxItems: FILTER_GROUPS_NAMED_MAX,
      description:
        'The groups that run the filter, or that its drop released, oldest first. Only present when you get or ' +
        'drop one filter, and it has groups.',
    }),
  ),
  group_count: Type.Optional(
    Type.Integer({ minimum: 1, description: 'The number of those groups, including any that `groups` leaves out.' }),
  ),
  owner_view: Type.Optional(Type.Object(VIEW_NAME_MEMBERS, { description: 'The view that owns the filter.' })),
  views: Type.Optional(
    Type.Array(Type.Object(VIEW_NAME_MEMBERS), {
      maxItems: FILTER_GROUPS_NAMED_MAX,
      description: 'As `groups`, for views.',
    }),
  ),
  view_count: Type.Optional(Type.Integer({ minimum: 1, description: 'As `group_count`, for views.' })),
  created_at_micros: Uint53,
  revision: Type.Integer({ minimum: 0, maximum: ID_MAX, description: 'The latest revision.' }),
  changed_at: Type.Integer({
    minimum: 0,
    description: 'The catalog position of the last change. Also used as the ETag.',
  }),
});

export const RevisionSchema = Type.Object({
  filter_id: Id('The filter that this revision belongs to.'),
  revision: Id('Revisions are numbered from 1.'),
  dialect: Type.String(),
  filter_text: Type.String({ description: 'The filter in canonical form.' }),
  digest: Type.String({ description: 'The SHA-256 digest of the filter, in hex.' }),
  cel_version: Type.Optional(
    Type.Integer({
      description: 'Present only if it is 1. To send the filter again, add it to the options in `beside`.',
    }),
  ),
  options: Type.String({
    description: 'The other settings that affect the selection, in canonical form: codec, policies, schema hashes.',
  }),
  beside: Type.Unsafe<Readonly<Record<string, unknown>>>({
    type: 'object',
    description: 'The options that were sent next to the filter, such as `codec`, except `cel_version`.',
  }),
  created_at_micros: Uint53,
  created_by: Type.Optional(
    Type.String({ description: "Who saved it, if known: the key's name, or the token's user." }),
  ),
  enabled: Type.Boolean(),
});

export const IdentitySchema = Type.Object(
  {
    source_generation: Type.String({ maxLength: 128 }),
    group_id: Uint53,
  },
  { ...CLOSED, description: 'Distinguishes this group from earlier and later groups with the same name.' },
);

export const BindingSchema = Type.Object({
  filter_id: Id('The filter that the group or view uses.'),
  revision: Id('The revision of that filter.'),
  digest: Type.String(),
  bound_at_micros: Uint53,
});

export const GroupObjectSchema = Type.Object({
  ...GROUP_KEY_MEMBERS,
  identity: IdentitySchema,
  policy_generation: Type.Integer({
    minimum: 0,
    description: 'Increases whenever an offset is reset, or the filter binding changes in more than `validate`.',
  }),
  binding: Type.Optional(BindingSchema),
  changed_at: Type.Integer({
    minimum: 0,
    description: 'The catalog position of the last change. Also used as the ETag.',
  }),
});

export const KafkaUnmovedSchema = Type.Optional(
  Type.Literal(true, { description: 'Consumers that read through the Kafka listener are where they were.' }),
);

export const ResetGroupSchema = Type.Object({
  ...GroupObjectSchema.properties,
  reset: Type.Object(
    {
      partition_id: Type.Integer({ minimum: 0, maximum: 0xffffffff }),
      stored_before: Type.Optional(Uint53),
      stored_offset: Type.Optional(Uint53),
      stuck_cleared: Type.Optional(
        Type.Literal(true, { description: 'No offset has moved. The Kafka listener tries the partition again.' }),
      ),
      kafka_unmoved: KafkaUnmovedSchema,
    },
    { description: 'The stored offset before and after the reset. A missing member means "no offset", not 0.' },
  ),
});

/** The properties of a view that aren't part of its filter's revision (`catalog/views/definition.ts`). */
export const VIEW_PROPERTY_MEMBERS = {
  private: Type.Optional(
    Type.Literal(true, { description: "Its consumers need Read on the view's topic, and no ACL on the base." }),
  ),
  tenant: Type.Optional(
    Type.Object(
      { name: Type.String(), condition: Type.String({ description: 'What its filter begins with, in CEL.' }) },
      { description: 'Present if the view comes from a table with `tenants`, or was given a `tenant_condition`.' },
    ),
  ),
  byte_rate: Type.Optional(
    Type.Integer({ description: 'The bytes a second that each replica sends to all its consumers together.' }),
  ),
} as const;

export type ViewProperties = Readonly<Type.Static<Type.TObject<typeof VIEW_PROPERTY_MEMBERS>>>;

export const ViewObjectSchema = Type.Object({
  ...VIEW_NAME_MEMBERS,
  topic: Type.String({ description: 'The base topic, which has the records.' }),
  base_id: Type.String({ description: "Kafka's id of the base, in 32 hex digits." }),
  topic_id: Type.String({ description: "Kafka's id of the empty topic that has the view's name." }),
  state: words(['active', 'paused', 'deleted'], 'The consumers of a paused or deleted view wait.'),
  states_as_table: Type.Optional(
    Type.Literal(true, {
      description: "A request has given the view's `as_table`, so later changes needn't repeat `none`.",
    }),
  ),
  pause_reason: Type.Optional(
    words(
      PAUSE_REASONS,
      '`restore`: the view may show more than before a restore, so resuming it needs `widen`. `tenant_removed`: ' +
        '`winnow apply` paused the view, and resumes it when its tenant is listed again.',
    ),
  ),
  ...VIEW_PROPERTY_MEMBERS,
  faults_of: Type.Optional(Type.String({ description: 'The view whose faults it delivers.' })),
  binding: GroupObjectSchema.properties.binding,
  policy_generation: GroupObjectSchema.properties.policy_generation,
  changed_at: GroupObjectSchema.properties.changed_at,
});

export type ViewTenant = NonNullable<Type.Static<typeof ViewObjectSchema>['tenant']>;

/**
 * The outcome of a catalog change (docs/contract/catalog.md §2). If the change is rejected, the request that made it
 * gets a problem document instead, with the same `operation_id` and `catalog_position`.
 */
export const OutcomeSchema = Type.Object(
  {
    operation_id: OperationId,
    status: words(['applied', 'rejected'], 'The status is final.'),
    result: Type.Optional(
      anyObjectOf(
        [FilterObjectSchema, RevisionSchema, ResetGroupSchema, GroupObjectSchema, ViewObjectSchema],
        {
          $id: 'ChangedObject',
          description:
            'The changed filter, revision, group or view, if the change was applied. It has only its own members.',
        },
        { state: Type.String({ description: 'As in a filter or a view.' }) },
      ),
    ),
    problem: Type.Optional(Type.Object(PROBLEM_MEMBERS, { description: 'The reason, if the change was rejected.' })),
    catalog_position: Type.Integer({
      minimum: 0,
      description: 'Send this as `min_catalog_position` to make sure that a scan sees the change.',
    }),
    ...WARNINGS_MEMBER,
  },
  { $id: 'Outcome' },
);

export const FilterListSchema = Type.Object(
  {
    filters: Type.Array(FilterObjectSchema, {
      description: 'Newest first. For the next page, send the last id as `before_id`.',
    }),
  },
  { $id: 'FilterList' },
);

export const RevisionListSchema = Type.Object(
  {
    revisions: Type.Array(RevisionSchema, {
      description: 'Newest first. For the next page, send the last revision as `before_id`.',
    }),
  },
  { $id: 'RevisionList' },
);

/** The paging parameters of a list. */
export const LIST_QUERY = {
  page_size: Type.Integer({ minimum: 1, maximum: LIST_PAGE_MAX, description: 'Items per page. Default 50.' }),
  before_id: Id('Returns only older items. Use the last id (or revision) of the previous page.'),
} as const;

export type Binding = Readonly<Type.Static<typeof BindingSchema>>;
export type RegisterRequest = Type.Static<typeof RegisterRequestSchema>;
export type OutcomeReply = Type.Static<typeof OutcomeSchema>;
