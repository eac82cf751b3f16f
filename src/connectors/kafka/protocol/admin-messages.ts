/**
 * Kafka's messages that create, grow, configure and delete topics, and list their ACLs and sizes. `messages.ts`
 * explains the conventions.
 */
import { api, OUTCOME } from './declare.js';
import { boolean, int8, int16, int32, int64, lazy, list, string, struct, uuid } from './fields.js';

const SETTING = { name: string(), value: string('0+', null) };
const RESOURCE = { type: int8(), name: string() };
const TIMING = { timeoutMs: int32(), isTrial: boolean() };

const NEW_TOPIC = struct({
  name: string(),
  partitions: int32(),
  replicas: int16(),
  assignments: list(struct({ index: int32(), nodeIds: list(int32()) })),
  settings: list(struct(SETTING)),
});
const DESCRIBED = { ...SETTING, isReadOnly: boolean(), source: int8(), isSensitive: boolean() };
const CREATED_TOPIC = struct({
  name: string(),
  id: uuid('7+'),
  ...OUTCOME,
  partitions: int32('5+'),
  replicas: int16('5+'),
  settings: list(struct(DESCRIBED), '5+', null),
});
export const CREATE_TOPICS = api('CreateTopics', {
  request: { topics: list(NEW_TOPIC), ...TIMING },
  reply: { throttleMs: int32('2+'), results: list(CREATED_TOPIC) },
});

const GROWN_TOPIC = struct({
  name: string(),
  partitions: int32(),
  assignments: list(struct({ nodeIds: list(int32()) }), '0+', null),
});
export const CREATE_PARTITIONS = api('CreatePartitions', {
  request: { topics: list(GROWN_TOPIC), ...TIMING },
  reply: { throttleMs: int32(), results: list(struct({ name: string(), ...OUTCOME })) },
});

const DELETED_TOPIC = { name: string('0+', null), id: uuid('6+') };
export const DELETE_TOPICS = api('DeleteTopics', {
  request: { topics: list(struct(DELETED_TOPIC), '6+'), names: list(string(), '0-5'), timeoutMs: int32() },
  reply: {
    throttleMs: int32('1+'),
    results: list(struct({ ...DELETED_TOPIC, error: int16(), errorMessage: string('5+', null) })),
  },
});

/** Version 0 has a flag for defaults in the place of `source`. */
const DESCRIBED_SETTING = struct({
  ...DESCRIBED,
  synonyms: list(struct({ ...SETTING, source: int8() }), '1+'),
  type: int8('3+'),
  documentation: string('3+', null),
});
const WANTED_SETTINGS = {
  resources: list(struct({ ...RESOURCE, keys: list(string(), '0+', null) })),
  wantsSynonyms: boolean('1+'),
  wantsDocumentation: boolean('3+'),
};
export const DESCRIBE_CONFIGS = api('DescribeConfigs', {
  request: WANTED_SETTINGS,
  reply: { throttleMs: int32(), results: list(struct({ ...OUTCOME, ...RESOURCE, settings: list(DESCRIBED_SETTING) })) },
});

/** DescribeConfigs for the proxy. A tool may ask for thousands of topics, so their settings are decoded lazily. */
export const DESCRIBE_MANY_CONFIGS = api('DescribeConfigs', {
  request: WANTED_SETTINGS,
  reply: {
    throttleMs: int32(),
    results: list(struct({ ...OUTCOME, ...RESOURCE, settings: lazy(list(DESCRIBED_SETTING)) })),
  },
});

const ALTERED_SETTING = struct({ name: string(), operation: int8(), value: string('0+', null) });
export const ALTER_CONFIGS = api('IncrementalAlterConfigs', {
  request: { resources: list(struct({ ...RESOURCE, settings: list(ALTERED_SETTING) })), isTrial: boolean() },
  reply: { throttleMs: int32(), results: list(struct({ ...OUTCOME, ...RESOURCE })) },
});

/** The older request, which removes every setting that it doesn't name. */
export const REPLACE_CONFIGS = api('AlterConfigs', {
  request: { resources: list(struct({ ...RESOURCE, settings: list(struct(SETTING)) })), isTrial: boolean() },
  reply: { throttleMs: int32(), results: list(struct({ ...OUTCOME, ...RESOURCE })) },
});

const ACL = struct({ principal: string(), host: string(), operation: int8(), permissionType: int8() });
export const DESCRIBE_ACLS = api('DescribeAcls', {
  /** In this filter, null matches any value. */
  request: {
    type: int8(),
    name: string('0+', null),
    patternType: int8('1+'),
    principal: string('0+', null),
    host: string('0+', null),
    operation: int8(),
    permissionType: int8(),
  },
  reply: {
    throttleMs: int32(),
    ...OUTCOME,
    resources: list(struct({ ...RESOURCE, patternType: int8('1+'), acls: list(ACL) })),
  },
});

const QUOTA = struct({
  entity: list(struct({ type: string(), name: string('0+', null) })),
  /** Each value is a float of 64 bits. */
  values: list(struct({ key: string(), floatBits: int64() })),
});
export const DESCRIBE_CLIENT_QUOTAS = api('DescribeClientQuotas', {
  request: {
    components: list(struct({ type: string(), matchType: int8(), name: string('0+', null) })),
    isStrict: boolean(),
  },
  reply: { throttleMs: int32(), ...OUTCOME, entries: list(QUOTA, '0+', null) },
});

/** A replica that moves to another folder of its broker is listed in both. The new one `isFuture`. */
const STORED_REPLICA = struct({ index: int32(), bytes: int64(), lag: int64(), isFuture: boolean() });
const LOG_FOLDER = struct({
  error: int16(),
  path: string(),
  topics: list(struct({ name: string(), partitions: list(STORED_REPLICA) })),
  totalBytes: int64('4+'),
  usableBytes: int64('4+'),
  isCordoned: boolean('5+'),
});
export const DESCRIBE_LOG_DIRS = api('DescribeLogDirs', {
  request: { topics: list(struct({ name: string(), partitions: list(int32()) }), '0+', null) },
  reply: { throttleMs: int32(), error: int16('3+'), folders: list(LOG_FOLDER) },
});
