/** The messages in which a member of a consumer group gets its partitions. `messages.ts` explains the conventions. */
import { REQUEST_ITEMS_MAX } from '../../../core/limits/broker-limits.js';
import { api, OUTCOME, UNREAD } from './declare.js';
import { bytes, int8, int16, int32, list, Message, rest, string, struct, uuid } from './fields.js';

export const JOIN_GROUP = api('JoinGroup', {
  request: {
    group: string(),
    sessionMs: int32(),
    rebalanceMs: int32('1+', -1),
    member: string(),
    instanceId: string('5+', null),
    protocolType: string(),
    protocols: list(struct({ name: string(), metadata: bytes() })),
    rest: rest(),
  },
  reply: UNREAD,
});

/** The start of a JoinGroup protocol's `metadata`. In `owned`, a cooperative member lists the partitions it keeps. */
export const OWNING_SUBSCRIPTION = new Message(
  struct({
    version: int16(),
    topics: list(string()),
    userData: bytes(),
    owned: list(struct({ name: string(), partitions: list(int32()) }), '1+'),
  }),
  Infinity,
  REQUEST_ITEMS_MAX,
);

export const SYNC_GROUP = api('SyncGroup', {
  request: { group: string(), generation: int32(), member: string(), instanceId: string('3+', null), rest: rest() },
  reply: {
    throttleMs: int32('1+'),
    error: int16(),
    protocolType: string('5+', null),
    protocol: string('5+', null),
    assignment: bytes(),
  },
});

export const HEARTBEAT = api('Heartbeat', {
  request: { group: string(), generation: int32(), member: string(), instanceId: string('3+', null) },
  reply: { throttleMs: int32('1+'), error: int16() },
});

export const STREAMS_GROUP_HEARTBEAT = api('StreamsGroupHeartbeat', {
  request: {
    group: string(),
    member: string(),
    epoch: int32(),
    endpointsEpoch: int32(),
    instanceId: string('0+', null),
    rest: rest(),
  },
  reply: { throttleMs: int32(), ...OUTCOME, member: string(), epoch: int32(), rest: rest() },
});

const PARTITIONS_BY_ID = struct({ id: uuid(), partitions: list(int32()) });

export const CONSUMER_GROUP_HEARTBEAT = api('ConsumerGroupHeartbeat', {
  request: {
    group: string(),
    member: string(),
    epoch: int32(),
    instanceId: string('0+', null),
    rackId: string('0+', null),
    rebalanceMs: int32(),
    topics: list(string(), '0+', null),
    pattern: string('1+', null),
    assignor: string('0+', null),
    /** The member's partitions, or null if they haven't changed since the last heartbeat. */
    owned: list(PARTITIONS_BY_ID, '0+', null),
  },
  reply: {
    throttleMs: int32(),
    ...OUTCOME,
    member: string('0+', null),
    epoch: int32(),
    intervalMs: int32(),
    /** 1 if `rest` begins with a {@link HEARTBEAT_ASSIGNMENT}, and −1 if the assignment hasn't changed. */
    hasAssignment: int8(),
    rest: rest(),
  },
});

export const HEARTBEAT_ASSIGNMENT = new Message(struct({ topics: list(PARTITIONS_BY_ID) }), 0, REQUEST_ITEMS_MAX);
