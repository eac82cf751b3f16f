/**
 * Describes the routes for saved filters, groups and offsets in `/openapi.json` (docs/contract/catalog.md §2).
 */
import {
  ChangeFilterRequestSchema,
  FilterListSchema,
  FilterObjectSchema,
  GroupObjectSchema,
  LIST_QUERY,
  OperationRequestSchema,
  OutcomeSchema,
  RegisterRequestSchema,
  ReviseRequestSchema,
  RevisionListSchema,
  RevisionStateRequestSchema,
} from '../../wire/catalog.js';
import { PreviewReplySchema } from '../../wire/preview.js';
import { TestReplySchema } from '../../wire/filter-request.js';
import {
  AcknowledgeReplySchema,
  AcknowledgeRequestSchema,
  ConfigureGroupRequestSchema,
  CreateGroupRequestSchema,
  DeleteGroupRequestSchema,
  GroupFilterSchema,
  GroupPreviewRequestSchema,
  GroupTestRequestSchema,
  OffsetsSchema,
  RemoveGroupFilterRequestSchema,
  ResetOffsetRequestSchema,
  SkipRequestSchema,
} from '../../wire/groups.js';
import { GroupListSchema } from '../../wire/group-status.js';
import { AssignmentSchema, HeartbeatRequestSchema, LeaveReplySchema, LeaveRequestSchema } from '../../wire/members.js';
import * as examples from './catalog-examples.js';
import { BODY_TYPES, type NamedSchema, objectReply, PROBLEMS, ref, SHARD_HEADER, tagged } from '../openapi.js';
import * as replies from './openapi-replies.js';

const FILTER: NamedSchema = { ...FilterObjectSchema, $id: 'Filter' };
const GROUP: NamedSchema = { ...GroupObjectSchema, $id: 'Group' };
const REVISE_GROUP_FILTER: NamedSchema = { ...ReviseRequestSchema, $id: 'ReviseGroupFilterRequest' };

/** Every named schema of these routes. */
export const CATALOG_SCHEMAS: readonly NamedSchema[] = [
  FILTER,
  GROUP,
  FilterListSchema,
  RevisionListSchema,
  GroupListSchema,
  OutcomeSchema,
  GroupFilterSchema,
  OffsetsSchema,
  AcknowledgeReplySchema,
  { ...RegisterRequestSchema, examples: examples.REGISTER_EXAMPLES },
  { ...ChangeFilterRequestSchema, examples: examples.CHANGE_FILTER_EXAMPLES },
  { ...ReviseRequestSchema, examples: examples.REVISE_EXAMPLES },
  { ...RevisionStateRequestSchema, examples: examples.REVISION_STATE_EXAMPLES },
  { ...OperationRequestSchema, examples: examples.OPERATION_EXAMPLES },
  { ...CreateGroupRequestSchema, examples: examples.CREATE_GROUP_EXAMPLES },
  { ...DeleteGroupRequestSchema, examples: examples.DELETE_GROUP_EXAMPLES },
  { ...ConfigureGroupRequestSchema, examples: examples.CONFIGURE_GROUP_EXAMPLES },
  { ...RemoveGroupFilterRequestSchema, examples: examples.REMOVE_GROUP_FILTER_EXAMPLES },
  { ...REVISE_GROUP_FILTER, examples: examples.REVISE_GROUP_FILTER_EXAMPLES },
  { ...GroupTestRequestSchema, examples: examples.GROUP_TEST_EXAMPLES },
  { ...GroupPreviewRequestSchema, examples: examples.GROUP_PREVIEW_EXAMPLES },
  { ...AcknowledgeRequestSchema, examples: examples.ACKNOWLEDGE_EXAMPLES },
  { ...ResetOffsetRequestSchema, examples: examples.RESET_OFFSET_EXAMPLES },
  { ...SkipRequestSchema, examples: examples.SKIP_EXAMPLES },
  { ...HeartbeatRequestSchema, examples: examples.HEARTBEAT_EXAMPLES },
  { ...LeaveRequestSchema, examples: examples.LEAVE_EXAMPLES },
  AssignmentSchema,
  LeaveReplySchema,
];

const MATCH_HEADER = {
  'if-match': { type: 'string', description: 'Fail with `conflict` unless the object still has one of these ETags.' },
};
const CHANGE_HEADERS = {
  type: 'object',
  properties: {
    ...SHARD_HEADER.properties,
    'idempotency-key': {
      type: 'string',
      description: 'An alternative to `operation_id` in the body: that number, a UUID, or a text in double quotes.',
    },
    ...MATCH_HEADER,
  },
};
const READ_HEADERS = {
  type: 'object',
  properties: { 'if-none-match': { type: 'string', description: 'Return 304 if the object still has this ETag.' } },
};

/** Parameters of a path, each with an example. */
function params(values: Readonly<Record<string, string | number>>): object {
  const properties = Object.fromEntries(
    Object.entries(values).map(([name, example]) => [
      name,
      { type: typeof example === 'number' ? 'integer' : 'string', example },
    ]),
  );
  return { type: 'object', required: Object.keys(values), properties };
}

/** Describes a route that changes the catalog and returns an outcome. */
function change(
  summary: string,
  body: NamedSchema,
  path: Readonly<Record<string, string | number>>,
  outcome: object,
  more: object = {},
) {
  return {
    summary,
    consumes: BODY_TYPES,
    headers: CHANGE_HEADERS,
    ...(Object.keys(path).length === 0 ? {} : { params: params(path) }),
    body: ref(body),
    response: {
      200: objectReply('The change was applied. A rejected change returns an error.', OutcomeSchema, outcome),
      ...PROBLEMS,
    },
    ...more,
  };
}

/** Describes a GET route. */
function read(
  summary: string,
  path: Readonly<Record<string, string | number>>,
  reply: ReturnType<typeof objectReply>,
  more: object = {},
) {
  const named = Object.keys(path).length === 0 ? {} : { params: params(path) };
  return { summary, ...named, response: { 200: reply, ...PROBLEMS }, ...more };
}

/** Describes a POST route on a group that has no operation id. */
function ask(summary: string, body: NamedSchema, reply: ReturnType<typeof objectReply>) {
  return {
    summary,
    consumes: BODY_TYPES,
    headers: SHARD_HEADER,
    params: params(examples.GROUP_EXAMPLE),
    body: ref(body),
    response: { 200: reply, ...PROBLEMS },
  };
}

const ONE = { id: 1 };
const GROUP_PATH = examples.GROUP_EXAMPLE;

const { OUTCOMES } = replies;

export const savedFilterRouteSchemas = tagged('Saved filters', {
  listFilters: read(
    'List saved filters',
    {},
    objectReply('The filters that you may see, newest first. Dropped ones need `state=dropped`.', FilterListSchema, {
      filters: [replies.FILTER],
    }),
    {
      querystring: {
        type: 'object',
        properties: {
          ...LIST_QUERY,
          name_contains: { type: 'string', description: 'A case-sensitive part of the name.' },
          state: FilterObjectSchema.properties.state,
        },
      },
    },
  ),
  createFilter: change('Save a filter', RegisterRequestSchema, {}, OUTCOMES.createFilter),
  getFilter: read(
    'Get a saved filter',
    ONE,
    objectReply('The filter. Its text is in its revisions.', FILTER, replies.FILTER),
    { headers: READ_HEADERS },
  ),
  changeFilter: change('Describe or archive a filter', ChangeFilterRequestSchema, ONE, OUTCOMES.changeFilter),
  dropFilter: change(
    'Drop a filter and release every group bound to it',
    OperationRequestSchema,
    { id: 2 },
    OUTCOMES.dropFilter,
    {
      querystring: {
        type: 'object',
        properties: { unused: { type: 'boolean', description: 'Fail with `conflict` if any group runs the filter.' } },
      },
    },
  ),
  listRevisions: read(
    'List the revisions of a filter',
    ONE,
    objectReply('The revisions with their text, newest first.', RevisionListSchema, { revisions: [replies.REVISION] }),
    { querystring: { type: 'object', properties: LIST_QUERY } },
  ),
  reviseFilter: change('Add a revision (bound groups keep theirs)', ReviseRequestSchema, ONE, OUTCOMES.reviseFilter),
  setRevisionState: change(
    'Pause or resume a revision',
    RevisionStateRequestSchema,
    { id: 1, revision: 1 },
    OUTCOMES.setRevisionState,
  ),
  getOperation: read(
    'Get the outcome of one of your changes',
    { operation: '1001' },
    objectReply('The outcome. It is kept forever.', OutcomeSchema, OUTCOMES.createFilter),
  ),
});

export const groupRouteSchemas = tagged('Groups', {
  listGroups: read(
    'List groups with their lag and faults',
    {},
    objectReply('The groups that the caller may read.', GroupListSchema, { groups: [] }),
    {
      querystring: {
        type: 'object',
        properties: {
          page_size: LIST_QUERY.page_size,
          before_id: { ...LIST_QUERY.before_id, description: 'The `next_before_id` of the previous page.' },
          stream: { type: 'string', description: 'Only groups of this stream.' },
          topic: { type: 'string', description: 'Only groups of topics with this name.' },
          group: { type: 'string', description: 'Only groups with this name.' },
        },
      },
    },
  ),
  getGroup: read('Get a group', GROUP_PATH, objectReply('The group.', GROUP, replies.GROUP), { headers: READ_HEADERS }),
  getGroupById: read(
    'Get a group by its id',
    { stream: GROUP_PATH.stream, topic: GROUP_PATH.topic, id: 1 },
    objectReply('The group.', GROUP, replies.GROUP),
    { headers: READ_HEADERS },
  ),
  createGroup: change('Create a group unless it exists', CreateGroupRequestSchema, GROUP_PATH, OUTCOMES.createGroup),
  deleteGroup: change(
    'Delete a group, its offsets and its own filter',
    DeleteGroupRequestSchema,
    examples.PAST_GROUP_EXAMPLE,
    OUTCOMES.deleteGroup,
  ),
  getGroupFilter: read(
    "Get a group's filter",
    GROUP_PATH,
    objectReply('The filter and the revision.', GroupFilterSchema, replies.GROUP_FILTER),
    { headers: READ_HEADERS },
  ),
  configureGroup: change("Set a group's filter", ConfigureGroupRequestSchema, GROUP_PATH, OUTCOMES.configureGroup),
  removeGroupFilter: change(
    "Delete or release a group's filter",
    RemoveGroupFilterRequestSchema,
    examples.FREE_GROUP_EXAMPLE,
    OUTCOMES.removeGroupFilter,
    {
      querystring: {
        type: 'object',
        properties: { release: { type: 'boolean', description: 'If true, the filter stays saved. Default false.' } },
      },
    },
  ),
  reviseGroupFilter: change(
    "Add a revision to a group's filter",
    REVISE_GROUP_FILTER,
    GROUP_PATH,
    OUTCOMES.reviseGroupFilter,
  ),
  testGroupFilter: ask(
    "Test a group's filter on one record",
    GroupTestRequestSchema,
    objectReply('The verdict and its explanation.', TestReplySchema, replies.TEST),
  ),
  previewGroupFilter: ask(
    "Preview a group's filter on a range of records",
    GroupPreviewRequestSchema,
    objectReply('Counts, sample records and the funnel.', PreviewReplySchema, replies.PREVIEW),
  ),
});

export const offsetRouteSchemas = tagged('Offsets', {
  getOffsets: read(
    "Get a group's stored offsets",
    GROUP_PATH,
    objectReply('One offset per partition.', OffsetsSchema, { offsets: [{ partition_id: 0, offset: 1 }] }),
  ),
  resetOffset: change(
    "Move a group's offset forwards or backwards",
    ResetOffsetRequestSchema,
    examples.FREE_GROUP_EXAMPLE,
    OUTCOMES.resetOffset,
  ),
  acknowledge: ask(
    'Acknowledge records up to an offset',
    AcknowledgeRequestSchema,
    objectReply('The offset that is stored now.', AcknowledgeReplySchema, { offset: 1 }),
  ),
  skipRecord: ask(
    'Move a group past its next record',
    SkipRequestSchema,
    objectReply('The offset that is stored now.', AcknowledgeReplySchema, { offset: 1 }),
  ),
  heartbeat: ask(
    'Join a group or renew a lease',
    HeartbeatRequestSchema,
    objectReply("The member's partitions.", AssignmentSchema, {
      partitions: [],
      lost: [],
      heartbeat_ms: 1000,
      partition_count: 0,
    }),
  ),
  leaveGroup: ask(
    'Leave a group',
    LeaveRequestSchema,
    objectReply('The member that left.', LeaveReplySchema, { member: 'c41f9a' }),
  ),
});
