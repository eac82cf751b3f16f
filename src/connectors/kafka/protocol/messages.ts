/**
 * Kafka's messages about connections, the cluster and records. To add a field, add its line; `fields.ts` explains the
 * notation.
 *
 * Fields have the order and the versions of Kafka's own definitions, and a test compares the two. Names are ours, and
 * the same everywhere: a topic has `name`, `id` and `partitions`, and a broker has `nodeId`, `host` and `port`. A
 * message ends in `rest` where Winnow reads no further. Some structures that Winnow's proxy rewrites drop unknown
 * tagged fields, because those could contradict the rewrite or reveal a broker's address.
 */
import { ASKED_PARTITION, FETCHED_PARTITION } from './fetch-partitions.js';
import { REPLY_ITEMS_MAX, REQUEST_ITEMS_MAX } from '../../../core/limits/broker-limits.js';
import { ADDRESS, api, OUTCOME, topics, UNREAD } from './declare.js';
import { boolean, bytes, DROPPED, int8, int16, int32, int64, offset, string, uuid } from './fields.js';
import { lazy, list, Message, neverCompact, rest, struct, tagged } from './fields.js';

/** What a consumer sends in place of a replica's id. */
export const CONSUMER_ID = -1;

const START = { key: int16(), version: int16(), correlationId: int32() };
const ENDPOINTS = list(struct({ ...ADDRESS, rack: string('0+', null) }));
const LEADER = struct({ nodeId: int32('0+', -1), epoch: int32('0+', -1) });

/** The start of a request's header, which tells the version of the whole. */
export const REQUEST_START = new Message(struct(START), Infinity, 0);
export const REQUEST_HEADER = new Message(struct({ ...START, clientId: neverCompact(string()) }), 2, REQUEST_ITEMS_MAX);
export const REPLY_HEADER = new Message(struct({ correlationId: int32() }), 1, REPLY_ITEMS_MAX);

// Connecting

export const API_VERSIONS = api('ApiVersions', {
  request: {
    software: string('3+'),
    softwareVersion: string('3+'),
    clusterId: string('5+', null),
    nodeId: int32('5+', -1),
    rest: rest(),
  },
  reply: {
    error: int16(),
    apis: list(struct({ key: int16(), oldest: int16(), newest: int16(), tags: DROPPED })),
    rest: rest(),
  },
});

export const SASL_HANDSHAKE = api('SaslHandshake', {
  request: { mechanism: string() },
  reply: { error: int16(), mechanisms: list(string()) },
});

export const SASL_LIFE_FROM = 1;
export const SASL_AUTHENTICATE = api('SaslAuthenticate', {
  request: { bytes: bytes() },
  reply: { ...OUTCOME, bytes: bytes(), lifeMs: int64('1+') },
});

// The cluster

const METADATA_BROKERS = { throttleMs: int32('3+'), brokers: list(struct({ ...ADDRESS, rack: string('1+', null) })) };
const LED_PARTITION = {
  error: int16(),
  index: int32(),
  leaderId: int32(),
};
const REPLICAS = { replicas: list(int32()), inSyncReplicas: list(int32()) };
const METADATA_PARTITION = struct({
  ...LED_PARTITION,
  leaderEpoch: int32('7+', -1),
  ...REPLICAS,
  offlineReplicas: list(int32(), '5+'),
});
const METADATA_TOPIC = struct({
  error: int16(),
  name: string('0+', null),
  id: uuid('10+'),
  isInternal: boolean('1+'),
  partitions: lazy(list(METADATA_PARTITION)),
  operations: int32('8+', -(2 ** 31)),
});
/** Metadata replies have topic ids from version 10 on. Brokers answer a request by topic id from version 12 on. */
export const METADATA_IDS_FROM = 10;
export const METADATA_BY_ID_FROM = 12;
/** Reads only a Metadata reply's brokers. Its topics can have many MB, and stay undecoded in `rest`. */
export const METADATA_START = api('Metadata', { request: UNREAD, reply: { ...METADATA_BROKERS, rest: rest() } });
export const METADATA = api('Metadata', {
  request: {
    /** Null asks for all. */
    topics: list(struct({ id: uuid('10+'), name: string('0+', null) }), '0+', null),
    createsTopics: boolean('4+', true),
    wantsClusterOperations: boolean('8-10'),
    wantsTopicOperations: boolean('8+'),
  },
  reply: {
    ...METADATA_BROKERS,
    clusterId: string('2+', null),
    controllerId: int32('1+', -1),
    topics: list(METADATA_TOPIC),
    rest: rest(),
  },
});

const DESCRIBED_PARTITION = struct({
  ...LED_PARTITION,
  leaderEpoch: int32(),
  ...REPLICAS,
  eligible: list(int32(), '0+', null),
  lastEligible: list(int32(), '0+', null),
  offlineReplicas: list(int32()),
});
const DESCRIBED_TOPIC = { error: int16(), name: string('0+', null), id: uuid(), isInternal: boolean() };
export const DESCRIBE_TOPIC_PARTITIONS = api('DescribeTopicPartitions', {
  request: { topics: list(struct({ name: string() })), rest: rest() },
  reply: {
    throttleMs: int32(),
    topics: list(struct({ ...DESCRIBED_TOPIC, partitions: lazy(list(DESCRIBED_PARTITION)), operations: int32() })),
    rest: rest(),
  },
});

export const DESCRIBE_CLUSTER = api('DescribeCluster', {
  request: UNREAD,
  reply: {
    throttleMs: int32(),
    ...OUTCOME,
    endpointType: int8('1+', 1),
    clusterId: string(),
    controllerId: int32('0+', -1),
    brokers: list(struct({ ...ADDRESS, rack: string('0+', null), isFenced: int8('2+') })),
    rest: rest(),
  },
});

// Records

const PRODUCED_PARTITION = struct({
  index: int32(),
  error: int16(),
  baseOffset: int64(),
  appendedAtMs: int64('2+', -1n),
  logStart: int64('5+', -1n),
  recordErrors: list(struct({ batchIndex: int32(), errorMessage: string('0+', null) }), '8+'),
  errorMessage: string('8+', null),
});
const PRODUCE_START = { transactionalId: string('3+', null), acks: int16() };
export const PRODUCE = api('Produce', {
  request: { ...PRODUCE_START, rest: rest() },
  reply: { topics: lazy(topics(PRODUCED_PARTITION, 13)), throttleMs: int32('1+'), endpoints: tagged(0, ENDPOINTS) },
});

const WRITTEN_PARTITIONS = list(struct({ index: int32(), records: bytes() }));
export const PRODUCE_TOPICS = api('Produce', {
  request: {
    ...PRODUCE_START,
    timeoutMs: int32(),
    topics: list(struct({ name: string('0-12'), id: uuid('13+'), partitions: WRITTEN_PARTITIONS })),
  },
  reply: UNREAD,
});

/** Only brokers send version 4 and later, whose fields stay in `rest`. */
export const ADD_PARTITIONS_TO_TXN = api('AddPartitionsToTxn', {
  request: {
    transactionalId: string('0-3'),
    producerId: int64('0-3'),
    epoch: int16('0-3'),
    topics: topics(int32(), Infinity, '0-3'),
    rest: rest(),
  },
  reply: {
    throttleMs: int32(),
    topics: topics(struct({ index: int32(), error: int16() }), Infinity, '0-3'),
    rest: rest(),
  },
});

export const DELETE_RECORDS = api('DeleteRecords', {
  request: UNREAD,
  reply: {
    throttleMs: int32(),
    topics: topics(struct({ index: int32(), logStart: int64('0+', -1n), error: int16() })),
  },
});

const PRODUCER = struct({
  id: int64(),
  epoch: int32(),
  sequence: int32(),
  timeMs: int64(),
  coordinatorEpoch: int32(),
  openFrom: int64(),
});
export const DESCRIBE_PRODUCERS = api('DescribeProducers', {
  request: UNREAD,
  reply: { throttleMs: int32(), topics: topics(struct({ index: int32(), ...OUTCOME, producers: list(PRODUCER) })) },
});

const LISTED_PARTITION = struct({
  index: int32(),
  error: int16(),
  offsets: list(int64(), '0'),
  timeMs: int64('1+', -1n),
  offset: offset('1+', -1),
  leaderEpoch: int32('4+', -1),
});
export const LIST_OFFSETS = api('ListOffsets', {
  request: {
    replicaId: int32('0+', -1),
    isCommitted: boolean('2+'),
    topics: topics(struct({ index: int32(), leaderEpoch: int32('4+', -1), timeMs: int64(), offsetsMax: int32('0') })),
    timeoutMs: int32('10+'),
  },
  reply: { throttleMs: int32('2+'), topics: topics(LISTED_PARTITION) },
});

const EPOCH_END = struct({ error: int16(), index: int32(), epoch: int32('1+', -1), endOffset: int64('0+', -1n) });
export const OFFSET_FOR_LEADER_EPOCH = api('OffsetForLeaderEpoch', {
  request: {
    replicaId: int32('3+', -1),
    topics: topics(struct({ index: int32(), leaderEpoch: int32('2+', -1), epoch: int32() })),
  },
  reply: { throttleMs: int32('2+'), topics: topics(EPOCH_END) },
});

export const FETCH_TOPIC_IDS_FROM = 13;
/** The request's defaults are those of a consumer without a session. */
export const FETCH = api('Fetch', {
  request: {
    replicaId: int32('0-14', -1),
    waitMs: int32(),
    bytesMin: int32(),
    bytesMax: int32('3+', 2 ** 31 - 1),
    isCommitted: boolean('4+'),
    sessionId: int32('7+'),
    sessionEpoch: int32('7+', -1),
    topics: topics(ASKED_PARTITION, FETCH_TOPIC_IDS_FROM),
    forgotten: topics(int32(), FETCH_TOPIC_IDS_FROM, '7+'),
    rack: string('11+'),
    replica: tagged(1, struct({ replicaId: int32(), rest: rest() })),
  },
  reply: {
    throttleMs: int32('1+'),
    error: int16('7+'),
    sessionId: int32('7+'),
    topics: topics(FETCHED_PARTITION, FETCH_TOPIC_IDS_FROM),
    endpoints: tagged(0, ENDPOINTS),
    tags: DROPPED,
  },
});

// Share groups

const ACKNOWLEDGMENTS = list(struct({ first: int64(), last: int64(), types: bytes() }));
const ACQUIRED_PARTITION = struct({
  index: int32(),
  ...OUTCOME,
  acknowledgeError: int16(),
  acknowledgeErrorMessage: string('0+', null),
  leader: LEADER,
  records: bytes(),
  /** `last` is included. */
  acquired: list(struct({ first: offset(), last: offset(), deliveries: int16(), tags: DROPPED })),
  tags: DROPPED,
});
export const SHARE_FETCH = api('ShareFetch', {
  request: {
    group: string('0+', null),
    member: string('0+', null),
    /** 0 opens a session, and −1 closes it. */
    epoch: int32(),
    waitMs: int32(),
    bytesMin: int32(),
    bytesMax: int32(),
    recordsMax: int32('1+'),
    batchSize: int32('1+'),
    acquireMode: int8('2+'),
    isRenewal: int8('2+'),
    topics: topics(struct({ index: int32(), acknowledgments: ACKNOWLEDGMENTS, tags: DROPPED }), 0),
    forgotten: topics(int32(), 0),
    tags: DROPPED,
  },
  reply: {
    throttleMs: int32(),
    ...OUTCOME,
    lockMs: int32('1+'),
    topics: topics(ACQUIRED_PARTITION, 0),
    endpoints: ENDPOINTS,
    tags: DROPPED,
  },
});

export const SHARE_ACKNOWLEDGE = api('ShareAcknowledge', {
  request: UNREAD,
  reply: {
    throttleMs: int32(),
    ...OUTCOME,
    lockMs: int32('2+'),
    topics: lazy(topics(struct({ index: int32(), ...OUTCOME, leader: LEADER }), 0)),
    endpoints: ENDPOINTS,
    rest: rest(),
  },
});
