/** The requests of Winnow's own Kafka client. Each writes its body, and reads what its sender needs from the reply. */
import type { BrokerAddress } from '../../../config/broker-url.js';
import { TIME_LOOKUP_MS_MAX } from '../../../core/limits/broker-limits.js';
import type { EpochEnd } from '../../../core/same-log.js';
import type { ReplyMemory } from '../../remote/reply-socket.js';
import { BrokerFault } from '../../remote/retries.js';
import { type Commit, isReset, nextOffsetOf } from '../floor.js';
import type { Api } from '../protocol/apis.js';
import type { Messages } from '../protocol/declare.js';
import { KAFKA_ERRORS } from '../protocol/error-codes.js';
import { type Writable, NO_UUID, offsetOf, type ValueOf } from '../protocol/fields.js';
import * as groupMessages from '../protocol/group-messages.js';
import * as messages from '../protocol/messages.js';
import { faultOf } from './broker-fault.js';
import { REMOTE_WAIT, STORAGE_WAIT } from './fetch-pace.js';

export interface BrokerRequest<Answer> {
  /** With the versions in which the request may be sent. */
  readonly api: Api;
  write(version: number): Uint8Array;
  /** Calls `onThrottle` if the reply says that a quota is used up, and `onClusterId` if it names its cluster. */
  read(body: Buffer, version: number, onThrottle?: (ms: number) => void, onClusterId?: (id: string) => void): Answer;
  /** The memory that receives the reply. By default a new buffer is allocated. */
  readonly memory?: ReplyMemory | undefined;
  /** The timeout for the reply, if it isn't the connection's. */
  readonly answerMsMax?: number | undefined;
  /** The fallback for a broker that supports none of the versions in `api`. Without a fallback, the request fails. */
  readonly otherwise?: (send: SendRequest) => Answer | Promise<Answer>;
}

/** Sends a request and reads its reply. */
export type SendRequest = <Answer>(request: BrokerRequest<Answer>) => Promise<Answer>;

/** Narrows an API to some versions, and creates requests in those versions. */
export function withVersions<Request, Reply>(
  { api, request, reply }: Messages<Request, Reply>,
  oldest: number,
  newest: number,
) {
  const spoken = { ...api, oldest, newest };
  const createRequest = <Answer>(
    value: Writable<Request>,
    answer: (reply: Reply) => Answer,
  ): BrokerRequest<Answer> => ({
    api: spoken,
    write: (version) => request.write(value, version),
    read(body, version, onThrottle, onClusterId) {
      const read = reply.read(body, version);
      const { throttleMs = 0, clusterId } = read as { throttleMs?: number; clusterId?: string | null };
      if (throttleMs > 0) onThrottle?.(throttleMs);
      if (clusterId) onClusterId?.(clusterId);
      return answer(read);
    },
  });
  return { api: spoken, createRequest };
}

// The oldest versions are those of Kafka 1.0, which Event Hubs speaks. Raise a newest one only if you need its fields.
const API_VERSIONS = withVersions(messages.API_VERSIONS, 0, 0);
const METADATA = withVersions(messages.METADATA, 4, 12);
export const METADATA_WITH_IDS = withVersions(messages.METADATA, messages.METADATA_IDS_FROM, 12);
export const LIST_OFFSETS = withVersions(messages.LIST_OFFSETS, 2, 8);
const EPOCH_ENDS = withVersions(messages.OFFSET_FOR_LEADER_EPOCH, 2, 3);
export const FETCH_BY_NAME = withVersions(messages.FETCH, 5, 12);
/** Version 13 has the topic's id instead of its name, so that it can't read another topic of the same name. */
const FETCH = withVersions(messages.FETCH, 5, 13);
/** From version 11 on, a leader may name a preferred replica in place of records, even for a client without a rack. */
export const FETCH_FROM_LEADER = withVersions(messages.FETCH, 5, 10);
const FIND_COORDINATOR = withVersions(groupMessages.FIND_COORDINATOR, 1, 2);
const OFFSET_FETCH = withVersions(groupMessages.OFFSET_FETCH_FULL, 8, 8);
const OFFSET_FETCH_OF_ONE = withVersions(groupMessages.OFFSET_FETCH_FULL, 3, 7);
const LIST_GROUPS = withVersions(groupMessages.LIST_GROUPS, 1, 4);
export const SASL_HANDSHAKE = withVersions(messages.SASL_HANDSHAKE, 1, 1);
export const SASL_AUTHENTICATE = withVersions(messages.SASL_AUTHENTICATE, 0, 1);

/** What every broker has to speak. */
export const APIS_NEEDED: readonly Api[] = [METADATA.api, LIST_OFFSETS.api, FETCH.api];

/** The versions that a broker supports, by API key. */
export type Versions = ReadonlyMap<number, { readonly oldest: number; readonly newest: number }>;

/** A broker that is too new for version 0 answers with an error, and with the list all the same. */
export const VERSIONS: BrokerRequest<Versions> = API_VERSIONS.createRequest(
  {},
  ({ apis }) => new Map(apis.map((api) => [api.key, api])),
);

export interface ClusterOutline {
  readonly id: string;
  readonly nodes: ReadonlyMap<number, BrokerAddress>;
  /** The node that takes requests to create and delete topics. */
  readonly controllerId: number;
}

export const CLUSTER_METADATA: BrokerRequest<ClusterOutline> = METADATA.createRequest(
  { topics: [], createsTopics: false },
  (reply) => ({
    id: reply.clusterId ?? '',
    controllerId: reply.controllerId,
    nodes: new Map(reply.brokers.map(({ nodeId, host, port }) => [nodeId, { host, port }])),
  }),
);

export interface TopicOutline {
  readonly error: number;
  /** As 32 hex digits. `NO_UUID` if the cluster gives topics none. */
  readonly id: string;
  /** How many copies its first partition has. */
  readonly replicas: number;
  /** One for each partition, in their order. Undefined while a partition has none. */
  readonly leaders: readonly (BrokerAddress | undefined)[];
  /** The epoch of each of those leaders, or −1 if the cluster doesn't tell. */
  readonly leaderEpochs?: readonly number[];
  /** All brokers that the cluster takes to be alive. */
  readonly brokers?: readonly BrokerAddress[];
}

const NO_TOPIC: TopicOutline = { error: KAFKA_ERRORS.unknownTopic, id: NO_UUID, replicas: 0, leaders: [] };

/** Answers in the order of `names`. Creates no topic. */
export function topicsNamed(names: readonly string[], metadata = METADATA): BrokerRequest<readonly TopicOutline[]> {
  const asked = [...new Set(names)].map((name) => ({ name }));
  return metadata.createRequest({ topics: asked, createsTopics: false }, ({ brokers, topics }) => {
    const nodes = new Map(brokers.map(({ nodeId, host, port }) => [nodeId, { host, port }]));
    const alive = [...nodes.values()];
    const found = new Map<string | null, TopicOutline>();
    for (const { error, name, id, partitions } of topics) {
      const byIndex = new Map(partitions.decode().map((one) => [one.index, one]));
      const leaders = Array.from({ length: byIndex.size }, (_, index) => nodes.get(byIndex.get(index)?.leaderId ?? -1));
      const leaderEpochs = leaders.map((_, index) => byIndex.get(index)?.leaderEpoch ?? -1);
      const replicas = byIndex.get(0)?.replicas.length ?? 0;
      found.set(name, { error, id, replicas, leaders, leaderEpochs, brokers: alive });
    }
    return names.map((name) => found.get(name) ?? NO_TOPIC);
  });
}

export interface ListedTopic {
  readonly name: string;
  readonly partitions: number;
}

/** Lists the topics that the user may describe: all of them, or only the one that is named. */
export function topicList(only?: string): BrokerRequest<readonly ListedTopic[]> {
  const asked = { topics: only === undefined ? null : [{ name: only }], createsTopics: false };
  return METADATA.createRequest(asked, ({ topics }) =>
    topics
      .filter(({ error }) => !isNoTopic(error))
      .map(({ name, partitions }) => ({ name: name ?? '', partitions: partitions.decode().length })),
  );
}

/** A name that Kafka doesn't allow counts as missing. */
export function isNoTopic(error: number): boolean {
  return error === KAFKA_ERRORS.unknownTopic || error === KAFKA_ERRORS.invalidTopic;
}

/** Returns a topic's id as Kafka prints it: base64 for URLs. Empty if the cluster gives topics none. */
export function printedId(id: string): string {
  return id === NO_UUID ? '' : Buffer.from(id, 'hex').toString('base64url');
}

/** A partition, and whether only its committed records are visible. */
export interface KafkaPartition {
  readonly topic: string;
  readonly partition: number;
  readonly isCommitted: boolean;
}

/** Special timestamps for ListOffsets: the first offset that exists, and the offset after the last visible record. */
export const LOG_START = -2;
export const LOG_END = -1;
/** The first offset that lies on the broker's own disk, not in remote storage (KIP-405). */
export const LOCAL_START = -4;

/** The record with the highest time. */
export const NEWEST = -3;

/** False for special values such as `LOG_END`. Only a real timestamp can make a broker read its remote storage. */
export function isTime(timeMs: number): boolean {
  return timeMs >= 0;
}

/** Older versions would take NEWEST and LOCAL_START for real timestamps, and answer with the first record. */
const LIST_NEWEST = withVersions(messages.LIST_OFFSETS, 7, 8);
const LIST_LOCAL_START = withVersions(messages.LIST_OFFSETS, 8, 8);

export type ListedOffset = { readonly error: number; readonly offset: number; readonly timeMs?: bigint };

export interface TopicPartitions {
  readonly topic: string;
  readonly indexes: readonly number[];
}

/** Gives a partition's offset, or −1. */
export type ListedOffsets = (index: number) => ListedOffset;

/** A ListOffsets request for one timestamp in several distinct topics. The answers are in the order of `asked`. */
export function createListOffsetsRequest(
  asked: readonly TopicPartitions[],
  isCommitted: boolean,
  timeMs: number,
): BrokerRequest<ListedOffsets[]> {
  const topics = asked.map(({ topic, indexes }) => ({
    name: topic,
    partitions: indexes.map((index) => ({ index, timeMs: BigInt(timeMs) })),
  }));
  const api = timeMs === NEWEST ? LIST_NEWEST : timeMs === LOCAL_START ? LIST_LOCAL_START : LIST_OFFSETS;
  const request = api.createRequest({ isCommitted, topics }, (reply) =>
    asked.map(({ topic }): ListedOffsets => {
      const found = byIndexIn(reply.topics.filter(({ name }) => asked.length === 1 || name === topic));
      return (index) => {
        const listed = found.get(index) ?? { error: KAFKA_ERRORS.unknownTopic, offset: -1 };
        // Every log has an end. If −1 were accepted as the end, a scan would wrongly report "no match".
        const isUntold = timeMs === LOG_END && listed.error === KAFKA_ERRORS.none && listed.offset < 0;
        return isUntold ? { error: KAFKA_ERRORS.leaderNotAvailable, offset: -1 } : listed;
      };
    }),
  );
  return {
    ...request,
    answerMsMax: isTime(timeMs) ? TIME_LOOKUP_MS_MAX : undefined,
    otherwise: () => asked.map(() => () => ({ error: KAFKA_ERRORS.none, offset: -1 })),
  };
}

/** Like {@link createListOffsetsRequest}, for one topic. */
export function offsetsAt(
  { topic, isCommitted }: Omit<KafkaPartition, 'partition'>,
  indexes: readonly number[],
  timeMs: number,
): BrokerRequest<ListedOffsets> {
  return forOne(createListOffsetsRequest([{ topic, indexes }], isCommitted, timeMs));
}

/** A reply may have several entries for one topic. */
function byIndexIn<One extends { index: number }>(
  entries: readonly { partitions: readonly One[] }[],
): Map<number, One> {
  return new Map(entries.flatMap(({ partitions }) => partitions).map((one) => [one.index, one]));
}

function forOne<Answer>({ read, otherwise, ...request }: BrokerRequest<Answer[]>): BrokerRequest<Answer> {
  return {
    ...request,
    read: (body, version, onThrottle) => read(body, version, onThrottle)[0]!,
    ...(otherwise && { otherwise: async (send: SendRequest) => (await otherwise(send))[0]! }),
  };
}

/** Asks the leader of `leaderEpoch` where an earlier epoch ends. The answer is undefined if it can't tell. */
export function epochEnd(
  { topic, partition: index }: KafkaPartition,
  leaderEpoch: number,
  asked: number,
): BrokerRequest<EpochEnd | undefined> {
  const fields = { topics: [{ name: topic, partitions: [{ index, leaderEpoch, epoch: asked }] }] };
  const request = EPOCH_ENDS.createRequest(fields, ({ topics }) => {
    const found = topics[0]?.partitions[0];
    if (found?.error !== KAFKA_ERRORS.none) throw faultOf(found?.error ?? KAFKA_ERRORS.unknownTopic);
    return found.endOffset < 0n ? undefined : { asked, epoch: found.epoch, end: offsetOf(found.endOffset) };
  });
  return { ...request, otherwise: () => undefined };
}

export interface Fetched {
  readonly error: number;
  readonly highWatermark: number;
  readonly lastStableOffset: number;
  readonly logStart: number;
  /** The node id of the preferred read replica, or −1. A reply that names a replica has no records. */
  readonly preferredReplica: number;
  /** Transactions that were aborted; the broker doesn't say where they end. */
  readonly aborted: readonly { readonly producerId: bigint; readonly firstOffset: number }[];
  /** Batches as they are stored; the last one may be cut. */
  readonly records: Uint8Array;
}

/** `throttleMs` is above 0 if a quota is used up. The reply is then usually empty, even if the log has records. */
export type FetchAnswer = (Fetched | { readonly error: number }) & { readonly throttleMs: number };

export type FetchedTopic = Omit<KafkaPartition, 'partition'> & { readonly topicId: string };

export interface PartitionFetch extends FetchedTopic {
  readonly partition: number;
  readonly fromOffset: number;
  readonly bytesMax: number;
  /** The broker rejects the fetch unless it is the leader in this epoch. −1 turns that check off. */
  readonly leaderEpoch: number;
}

export interface FetchOptions {
  /** Waits longer for remote storage. */
  readonly isSlowed?: boolean;
  /** Keeps the leader from naming a preferred replica. The request then has no topic id, so check the id afterwards. */
  readonly insistsOnLeader?: boolean;
}

/**
 * A Fetch request for several partitions, answered in the order of `fetches`. All must have the same isolation, and
 * either all or none a topic id. It never waits for new records, because a scan wants only those that exist now.
 */
export function createFetchRequest(
  fetches: readonly PartitionFetch[],
  { isSlowed, insistsOnLeader }: FetchOptions = {},
): BrokerRequest<FetchAnswer[]> {
  const ids = new Map(fetches.map(({ topic, topicId }) => [topic, topicId]));
  const asked = [...ids].map(([name, topicId]) => ({
    name,
    id: Buffer.from(topicId, 'base64url').toString('hex'),
    partitions: fetches
      .filter(({ topic }) => topic === name)
      .map(({ partition, fromOffset, bytesMax, leaderEpoch }) => ({
        index: partition,
        offset: BigInt(fromOffset),
        bytesMax,
        leaderEpoch,
      })),
  }));
  const bytesMax = fetches.reduce((sum, fetch) => sum + fetch.bytesMax, 0);
  const { topicId, isCommitted } = fetches[0]!;
  const api = insistsOnLeader ? FETCH_FROM_LEADER : topicId === '' ? FETCH_BY_NAME : FETCH;
  const fields = { bytesMax, isCommitted, topics: asked, ...(isSlowed ? REMOTE_WAIT : STORAGE_WAIT) };
  return api.createRequest(fields, ({ throttleMs, error, topics }) => {
    // A reply has either names or ids.
    const entriesOf = (name: string, id: string): typeof topics =>
      asked.length === 1 ? topics : topics.filter((one) => one.name === name || one.id === id);
    const byTopic = new Map(asked.map(({ name, id }) => [name, byIndexIn(entriesOf(name, id))]));
    return fetches.map(({ topic, partition }) => {
      const fetched = byTopic.get(topic)!.get(partition);
      if (fetched === undefined) return { throttleMs, error: error || KAFKA_ERRORS.unknownTopic };
      return {
        throttleMs,
        ...fetched,
        highWatermark: offsetOf(fetched.highWatermark),
        lastStableOffset: offsetOf(fetched.lastStableOffset),
        logStart: offsetOf(fetched.logStart),
      };
    });
  });
}

/** Like {@link createFetchRequest}, for one partition. */
export function createPartitionFetchRequest(
  partition: KafkaPartition & FetchedTopic,
  fromOffset: number,
  bytesMax: number,
  leaderEpoch = -1,
  manner: FetchOptions = {},
): BrokerRequest<FetchAnswer> {
  return forOne(createFetchRequest([{ ...partition, fromOffset, bytesMax, leaderEpoch }], manner));
}

/** The protocol types of groups that read topics, unlike Kafka Connect's. A group that only commits has the type ''. */
const READING_PROTOCOLS: readonly string[] = ['consumer', 'share', 'streams', ''];

export interface ListedGroup {
  readonly group: string;
  /** Such as `Stable` or `Empty`. A broker before Kafka 2.6 leaves it blank. */
  readonly state: string;
}

/** The groups that a broker coordinates, as far as the user may see them. */
export const GROUP_LIST: BrokerRequest<readonly ListedGroup[]> = LIST_GROUPS.createRequest({}, ({ error, groups }) => {
  if (error !== KAFKA_ERRORS.none) throw new BrokerFault(`doesn't list its groups (Kafka error ${error})`);
  return groups.filter(({ protocolType }) => READING_PROTOCOLS.includes(protocolType));
});

export function coordinatorOf(group: string): BrokerRequest<{ readonly error: number } & BrokerAddress> {
  return FIND_COORDINATOR.createRequest({ key: group }, (reply) => reply);
}

/** By partition: the group's committed offset. */
export type Commits = ReadonlyMap<number, number>;

/** Returns the offset that counts for a partition, or undefined to leave the partition out. */
type OffsetOfStored = (stored: Commit & { readonly index: number }) => number | undefined;

/** Decodes a group's commits on one topic. By default, a floor (../floor.ts) counts as the offset that Kafka stores. */
export type ReadCommits = (offsetIn?: OffsetOfStored) => Commits;

export interface GroupCommits {
  readonly group: string;
  readonly error: number;
  /** By name. Most topics are of no interest, so each is decoded only on demand. */
  readonly topics: ReadonlyMap<string, ReadCommits>;
  /** For the same topics: the commits that are marked as deliberate resets to 0. */
  readonly resets: ReadonlyMap<string, () => Commits>;
}

/** An OffsetFetch request for a coordinator. Topics that we may not describe are omitted. An unknown group has none. */
export function createOffsetFetchRequest(groups: readonly string[]): BrokerRequest<readonly GroupCommits[]> {
  const one = (group: string) =>
    OFFSET_FETCH_OF_ONE.createRequest({ group }, (reply) => groupCommits({ ...reply, group }));
  return {
    ...OFFSET_FETCH.createRequest({ groups: groups.map((group) => ({ group })) }, (reply) =>
      reply.groups.map(groupCommits),
    ),
    otherwise: (send) => Promise.all(groups.map((group) => send(one(group)))),
  };
}

function groupCommits({
  group,
  error,
  topics,
}: ValueOf<typeof groupMessages.OFFSET_FETCH_FULL.reply>['groups'][number]): GroupCommits {
  const byTopic = (byDefault: OffsetOfStored): Map<string, ReadCommits> =>
    new Map(topics.map(({ name, partitions }) => [name, (decode = byDefault) => decoded(partitions.decode(), decode)]));
  return {
    group,
    error: error === KAFKA_ERRORS.groupNotFound ? KAFKA_ERRORS.none : error,
    topics: byTopic((stored) => nextOffsetOf(stored, undefined)),
    resets: byTopic((stored) => (isReset(stored) ? 0 : undefined)),
  };
}

function decoded(
  partitions: readonly (Commit & { readonly index: number })[],
  decode: OffsetOfStored,
): ReadonlyMap<number, number> {
  const offsets = new Map<number, number>();
  for (const stored of partitions) {
    const offset = decode(stored);
    if (offset !== undefined) offsets.set(stored.index, offset);
  }
  return offsets;
}
