/**
 * Encodes the requests that Winnow sends to Kafka brokers and decodes their replies. The comment on each function gives
 * the grammar, leaving out compact lengths and tagged fields.
 *
 * Every broker from 3.0 on supports these versions. Add a newer one only if you need one of its fields.
 */
import type { MessageReader } from './message-reader.js';
import { MessageWriter } from './message-writer.js';

/** A kind of request, and the versions of it that are written here. */
export interface Api {
  readonly name: string;
  readonly key: number;
  readonly oldest: number;
  readonly newest: number;
  /** True if headers end with tagged fields. */
  readonly isFlexible: boolean;
}

export type WriteBody = (version: number) => MessageWriter;
export type ReadBody<Reply> = (reply: MessageReader, version: number) => Reply;
/** Sends a request and reads its reply. */
export type Ask = <Reply>(api: Api, write: WriteBody, read: ReadBody<Reply>) => Promise<Reply>;

export const API_VERSIONS: Api = { name: 'ApiVersions', key: 18, oldest: 0, newest: 0, isFlexible: false };
export const SASL_HANDSHAKE: Api = { name: 'SaslHandshake', key: 17, oldest: 1, newest: 1, isFlexible: false };
export const SASL_AUTHENTICATE: Api = { name: 'SaslAuthenticate', key: 36, oldest: 1, newest: 1, isFlexible: false };
export const METADATA: Api = { name: 'Metadata', key: 3, oldest: 10, newest: 12, isFlexible: true };
export const LIST_OFFSETS: Api = { name: 'ListOffsets', key: 2, oldest: 6, newest: 8, isFlexible: true };
/** Version 13 has the topic's id instead of its name, so that it can't read another topic of the same name. */
export const FETCH: Api = { name: 'Fetch', key: 1, oldest: 12, newest: 13, isFlexible: true };
/** For topics that have no id. */
export const FETCH_BY_NAME: Api = { ...FETCH, newest: 12 };

/** What every broker has to speak. */
export const APIS_NEEDED: readonly Api[] = [METADATA, LIST_OFFSETS, FETCH];

/** The id that old clusters report for every topic: 16 zero bytes. */
const NO_TOPIC_ID = 'A'.repeat(22);

/** The Kafka error codes that Winnow knows by name. */
export const KAFKA_ERRORS = {
  none: 0,
  offsetOutOfRange: 1,
  unknownTopic: 3,
  invalidTopic: 17,
  topicForbidden: 29,
  wrongMechanism: 33,
  wrongPassword: 58,
  unknownTopicId: 100,
  changedTopicId: 103,
} as const;

/** Highest version that both sides speak, by the broker's list of (lowest, highest); undefined if there is none. */
export function sharedVersion(api: Api, versions: ReadonlyMap<number, readonly [number, number]>): number | undefined {
  const [lowest, highest] = versions.get(api.key) ?? [0, -1];
  const version = Math.min(api.newest, highest);
  return version >= Math.max(api.oldest, lowest) ? version : undefined;
}

/** ApiVersions reply: error i16, [key i16, lowest i16, highest i16] */
export function readApiVersions(reply: MessageReader): ReadonlyMap<number, readonly [number, number]> {
  // A broker that is too new for version 0 answers with an error, and with the list all the same.
  reply.int16();
  return new Map(reply.array(() => [reply.int16(), [reply.int16(), reply.int16()] as const]));
}

export interface TopicPlace {
  /** `HOST:PORT` of the partition's leader; undefined while there is none. */
  readonly leader: { readonly host: string; readonly port: number } | undefined;
  /** As Kafka prints it; empty if the cluster has none. */
  readonly topicId: string;
  readonly partitions: number;
}

/** Metadata request: [topic id, name], create it? i8, (10: authorized operations? i8) i8 */
export function writeMetadata(topic: string, version: number): MessageWriter {
  const body = new MessageWriter().compactCount(1).raw(new Uint8Array(16)).compactText(topic).noTags();
  body.int8(0).int8(0);
  if (version < 11) body.int8(0);
  return body.noTags();
}

/**
 * Metadata reply: throttle i32, [node i32, host, port i32, rack], cluster, controller i32, [error i16, name, id,
 * internal i8, [error i16, partition i32, leader i32, leader epoch i32, [replica i32], [in sync i32], [offline i32]],
 * operations i32]
 */
export function readMetadata(reply: MessageReader, partition: number): TopicPlace & { readonly error: number } {
  reply.int32();
  const nodes = new Map(
    reply.compactArray(() => {
      const node = reply.int32();
      const address = { host: reply.compactText(), port: reply.int32() };
      reply.compactText();
      reply.skipTags();
      return [node, address] as const;
    }),
  );
  reply.compactText();
  reply.int32();
  const [topic] = reply.compactArray(() => {
    const error = reply.int16();
    reply.compactText();
    const topicId = reply.uuid();
    reply.int8();
    const leaders = reply.compactArray(() => {
      reply.int16();
      const place = [reply.int32(), reply.int32()] as const;
      reply.int32();
      for (let list = 0; list < 3; list += 1) reply.compactArray(() => reply.int32());
      reply.skipTags();
      return place;
    });
    reply.int32();
    reply.skipTags();
    return { error, topicId, leaders: new Map(leaders) };
  });
  if (topic === undefined) return { error: KAFKA_ERRORS.unknownTopic, topicId: '', partitions: 0, leader: undefined };
  const { error, topicId, leaders } = topic;
  const leader = nodes.get(leaders.get(partition) ?? -1);
  return { error, topicId: topicId === NO_TOPIC_ID ? '' : topicId, partitions: leaders.size, leader };
}

/** A partition, and whether only its committed records are visible. */
export interface PartitionName {
  readonly topic: string;
  readonly partition: number;
  readonly isCommitted: boolean;
}

/** Instead of a time: the first offset that exists, and the one past the last that may be seen. */
export const LOG_START = -2;
export const LOG_END = -1;
/**
 * The first offset that lies on the broker's own disk, not in remote storage (KIP-405). Brokers before version 8 have
 * no such storage, and answer as for a time: with the first offset.
 */
export const LOCAL_START = -4;

/** ListOffsets request: replica i32, isolation i8, [topic, [partition i32, leader epoch i32, time i64]] */
export function writeListOffsets({ topic, partition, isCommitted }: PartitionName, time: number): MessageWriter {
  const body = new MessageWriter().int32(-1).int8(isCommitted ? 1 : 0);
  body.compactCount(1).compactText(topic).compactCount(1);
  return body.int32(partition).int32(-1).int64(time).noTags().noTags().noTags();
}

/** ListOffsets reply: throttle i32, [topic, [partition i32, error i16, time i64, offset i64, leader epoch i32]] */
export function readListOffsets(reply: MessageReader): { readonly error: number; readonly offset: number } {
  reply.int32();
  const [found] = reply.compactArray(() => {
    reply.compactText();
    const [first] = reply.compactArray(() => {
      reply.int32();
      const error = reply.int16();
      reply.int64();
      const offset = reply.offset();
      reply.int32();
      reply.skipTags();
      return { error, offset };
    });
    reply.skipTags();
    return first;
  });
  return found ?? { error: KAFKA_ERRORS.unknownTopic, offset: -1 };
}

export interface FetchAsk extends PartitionName {
  readonly topicId: string;
  readonly fromOffset: number;
  readonly bytesMax: number;
}

/**
 * Fetch request: replica i32, wait i32, bytes min i32, bytes max i32, isolation i8, session i32, session epoch i32,
 * [topic name or id, [partition i32, leader epoch i32, offset i64, last epoch i32, log start i64, bytes max i32]],
 * [forgotten], rack
 */
export function writeFetch(ask: FetchAsk, version: number): MessageWriter {
  // A scan wants only the records that exist now, so the broker must not wait for more.
  const body = new MessageWriter()
    .int32(-1)
    .int32(0)
    .int32(0)
    .int32(ask.bytesMax)
    .int8(ask.isCommitted ? 1 : 0);
  // No session: each fetch says all that it wants.
  body.int32(0).int32(-1).compactCount(1);
  if (version < 13) body.compactText(ask.topic);
  else body.raw(Buffer.from(ask.topicId, 'base64url'));
  body.compactCount(1).int32(ask.partition).int32(-1).int64(ask.fromOffset).int32(-1).int64(-1).int32(ask.bytesMax);
  return body.noTags().noTags().compactCount(0).compactText('').noTags();
}

export interface Fetched {
  readonly error: number;
  readonly highWatermark: number;
  readonly lastStableOffset: number;
  readonly logStart: number;
  /** Transactions that were aborted; the broker doesn't say where they end. */
  readonly aborted: readonly { readonly producerId: bigint; readonly firstOffset: number }[];
  /** Batches as they are stored; the last one may be cut. */
  readonly records: Buffer;
}

/** `throttleMs` is above 0 if a quota is used up. The reply is then usually empty, even if the log has records. */
type FetchReply = (Fetched | { readonly error: number }) & { readonly throttleMs: number };

/**
 * Fetch reply: throttle i32, error i16, session i32, [topic name or id, [partition i32, error i16, high watermark i64,
 * last stable offset i64, log start i64, [producer i64, first offset i64], preferred replica i32, records]]
 */
export function readFetch(reply: MessageReader, version: number): FetchReply {
  const throttleMs = reply.int32();
  const error = reply.int16();
  reply.int32();
  const [fetched] = reply.compactArray(() => {
    if (version < 13) reply.compactText();
    else reply.uuid();
    const [first] = reply.compactArray(() => readFetched(reply));
    reply.skipTags();
    return first;
  });
  return { throttleMs, ...(fetched ?? { error: error === KAFKA_ERRORS.none ? KAFKA_ERRORS.unknownTopic : error }) };
}

function readFetched(reply: MessageReader): Fetched {
  reply.int32();
  const error = reply.int16();
  const [highWatermark, lastStableOffset, logStart] = [reply.offset(), reply.offset(), reply.offset()];
  const aborted = reply.compactArray(() => {
    const transaction = { producerId: reply.int64(), firstOffset: reply.offset() };
    reply.skipTags();
    return transaction;
  });
  reply.int32();
  const records = reply.compactBytes();
  reply.skipTags();
  return { error, highWatermark, lastStableOffset, logStart, aborted, records };
}
