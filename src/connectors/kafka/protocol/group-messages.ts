/** Kafka's messages about consumer groups. `messages.ts` explains the conventions. */
import { GROUPS_READ_MAX, REPLY_ITEMS_MAX } from '../../../core/limits/broker-limits.js';
import type { ApiName } from './apis.js';
import { ADDRESS, api, OUTCOME, UNREAD } from './declare.js';
import {
  boolean,
  bytes,
  type MessageField,
  int8,
  int16,
  int32,
  int64,
  lazy,
  list,
  listStart,
  Message,
  rest,
  string,
  struct,
  uuid,
} from './fields.js';

export const FIND_COORDINATOR = api('FindCoordinator', {
  request: { key: string('0-3'), keyType: int8('1+'), keys: listStart(string(), GROUPS_READ_MAX, '4+'), rest: rest() },
  reply: {
    throttleMs: int32('1+'),
    error: int16('0-3'),
    errorMessage: string('1-3', null),
    nodeId: int32('0-3', -1),
    host: string('0-3'),
    port: int32('0-3'),
    coordinators: list(struct({ key: string(), ...ADDRESS, ...OUTCOME }), '4+'),
    rest: rest(),
  },
});

const GROUP_FIRST = { group: string(), rest: rest() };
export const OFFSET_FETCH = api('OffsetFetch', {
  request: { group: string('0-7'), groups: listStart(struct(GROUP_FIRST), 1, '8+'), rest: rest() },
  reply: UNREAD,
});

const COMMIT = struct({
  index: int32(),
  offset: int64(),
  leaderEpoch: int32('5+', -1),
  metadata: string('0+', null),
  error: int16(),
});
const TOPIC = { name: string('0-9'), id: uuid('10+') };
/** A null list asks for all topics. */
const askedTopics = (versions: string) => list(struct({ ...TOPIC, partitions: list(int32()) }), versions, null);
const committedTopics = (versions: string) => list(struct({ ...TOPIC, partitions: lazy(list(COMMIT)) }), versions);
/** All fields of OffsetFetch. The proxy uses `OFFSET_FETCH` above instead, because a client's request can be huge. */
export const OFFSET_FETCH_FULL = api('OffsetFetch', {
  request: {
    group: string('0-7'),
    topics: askedTopics('0-7'),
    groups: list(
      struct({ group: string(), member: string('9+', null), epoch: int32('9+', -1), topics: askedTopics('0+') }),
      '8+',
    ),
    isStable: boolean('7+'),
  },
  reply: {
    throttleMs: int32('3+'),
    topics: committedTopics('0-7'),
    error: int16('2-7'),
    groups: list(struct({ group: string(), topics: committedTopics('0+'), error: int16() }), '8+'),
  },
});

/** The requests that begin with the sender's group. */
export const MEMBER_APIS = new Map(
  (
    [
      'JoinGroup',
      'SyncGroup',
      'Heartbeat',
      'LeaveGroup',
      'OffsetCommit',
      'ConsumerGroupHeartbeat',
      'StreamsGroupHeartbeat',
    ] as const
  ).map((name: ApiName) => [name, api(name, { request: GROUP_FIRST, reply: UNREAD })]),
);

export const LIST_GROUPS = api('ListGroups', {
  request: { states: list(string(), '4+'), types: list(string(), '5+') },
  reply: {
    throttleMs: int32('1+'),
    error: int16(),
    groups: list(struct({ group: string(), protocolType: string(), state: string('4+'), type: string('5+') })),
  },
});

const GROUP_MEMBER = struct({
  memberId: string(),
  instanceId: string('4+', null),
  clientId: string(),
  clientHost: string(),
  metadata: bytes(),
  assignment: bytes(),
});
const GROUP = struct({
  error: int16(),
  errorMessage: string('6+', null),
  group: string(),
  state: string(),
  protocolType: string(),
  protocol: string(),
  members: list(GROUP_MEMBER),
  operations: int32('3+', -(2 ** 31)),
});
export const DESCRIBE_GROUPS = api('DescribeGroups', {
  request: { groups: list(string()), wantsOperations: boolean('3+') },
  reply: { throttleMs: int32('1+'), groups: list(GROUP) },
});

/** How the `metadata` and the `assignment` of a classic consumer begin, in every version. */
const topicsFirst = <Topic>(topic: MessageField<Topic>): Message<{ version: number; topics: readonly Topic[] }> =>
  new Message(struct({ version: int16(), topics: list(topic) }), Infinity, REPLY_ITEMS_MAX);
export const CLASSIC_SUBSCRIPTION = topicsFirst(string());
export const CLASSIC_ASSIGNMENT = topicsFirst(struct({ name: string(), partitions: list(int32()) }));

const ASSIGNMENT = struct({ topics: list(struct({ id: uuid(), name: string(), partitions: list(int32()) })) });
const CONSUMER = struct({
  memberId: string(),
  instanceId: string('0+', null),
  rackId: string('0+', null),
  epoch: int32(),
  clientId: string(),
  clientHost: string(),
  topics: list(string()),
  pattern: string('0+', null),
  assignment: ASSIGNMENT,
  target: ASSIGNMENT,
  type: int8('1+', -1),
});
export const CONSUMER_GROUP_DESCRIBE = api('ConsumerGroupDescribe', {
  request: { groups: list(string()), wantsOperations: boolean() },
  reply: {
    throttleMs: int32(),
    groups: list(
      struct({
        ...OUTCOME,
        group: string(),
        state: string(),
        epoch: int32(),
        assignmentEpoch: int32(),
        assignor: string(),
        members: list(CONSUMER),
        operations: int32(),
      }),
    ),
  },
});
