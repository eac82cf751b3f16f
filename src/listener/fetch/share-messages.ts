/**
 * Reads and writes the bodies of ShareFetch, versions 1 and 2.
 *
 *   request    group, member, session epoch, wait, min bytes, max bytes, max records, batch size,
 *              acquire mode and "is renewal" (version 2), topics, forgotten topics
 *   partition  index, acknowledgments (first offset, last offset, types)
 *
 *   reply      throttle, error, message, lock timeout, topics, endpoints
 *   partition  index, error, message, error and message of the acknowledgments, leader, records,
 *              acquired ranges (first offset, last offset, deliveries)
 */
import { FETCH_REPLY_ITEMS_MAX, FETCH_REQUEST_ITEMS_MAX } from '../../core/limits/fetch-limits.js';
import { type Encoding, type Endpoint, FieldReader, FieldWriter, NO_BYTES, type PartitionName } from './fields.js';

const ENCODING: Encoding = { isFlexible: true, hasTopicIds: true };

/** The length of a text that is null. */
const NULL_TEXT = 0;

export interface SharePartition extends PartitionName {
  /** The encoded list, unless it is empty. */
  readonly acknowledgments?: Buffer | undefined;
}

export interface ShareRequest {
  readonly group: string;
  readonly member: string;
  /** 0 opens a session. */
  readonly epoch: number;
  readonly waitMs: number;
  /** Everything before the topics. */
  readonly head: Buffer;
  readonly partitions: readonly SharePartition[];
  readonly forgotten: readonly PartitionName[];
}

/** `last` is included. */
export interface AcquiredRange {
  readonly first: number;
  readonly last: number;
  readonly deliveries: number;
}

export interface AcquiredPartition extends PartitionName {
  readonly error: number;
  /** The fields between the error and the records. */
  readonly head: Uint8Array;
  readonly records: Uint8Array;
  readonly acquired: readonly AcquiredRange[];
}

export interface ShareReply {
  /** Everything before the topics. */
  readonly head: Uint8Array;
  readonly partitions: readonly AcquiredPartition[];
  readonly endpoints: readonly Endpoint[];
}

export function readShareRequest(body: Buffer, version: number): ShareRequest {
  const reader = new FieldReader(body, ENCODING, FETCH_REQUEST_ITEMS_MAX);
  const asker = { group: reader.string(), member: reader.string(), epoch: reader.int32(), waitMs: reader.int32() };
  reader.raw(version >= 2 ? 18 : 16);
  const head = reader.since(0);
  const partitions = reader.partitions(() => {
    const start = reader.position;
    const { length } = reader.list(() => [reader.int64(), reader.int64(), reader.compactBytes(), reader.tags()]);
    const acknowledgments = length === 0 ? undefined : reader.since(start);
    reader.tags();
    return { acknowledgments };
  });
  const forgotten = reader.partitions(() => ({}));
  reader.tags();
  return { ...asker, head, partitions, forgotten };
}

export function writeShareRequest({ head, partitions, forgotten }: ShareRequest): Uint8Array {
  const writer = new FieldWriter(ENCODING).raw(head);
  writer.partitions(byTopic(partitions), ({ acknowledgments }) =>
    (acknowledgments === undefined ? writer.count(0) : writer.raw(acknowledgments)).noTags(),
  );
  return writer.partitions(byTopic(forgotten)).noTags().finish();
}

export function readShareReply(body: Buffer): ShareReply {
  const reader = new FieldReader(body, ENCODING, FETCH_REPLY_ITEMS_MAX);
  const tagged = <Fields>(fields: Fields): Fields => {
    reader.tags();
    return fields;
  };
  return tagged({
    head: reader.span(() => [reader.int32(), reader.int16(), reader.string(), reader.int32()]),
    partitions: reader.partitions(() =>
      tagged({
        error: reader.int16(),
        head: reader.span(() => tagged([reader.string(), reader.int16(), reader.string(), reader.raw(8)])),
        records: reader.records(),
        acquired: reader.list(() =>
          tagged({ first: reader.offset(), last: reader.offset(), deliveries: reader.int16() }),
        ),
      }),
    ),
    endpoints: reader.endpoints(),
  });
}

export function writeShareReply(reply: ShareReply): Uint8Array[] {
  const writer = new FieldWriter(ENCODING).raw(reply.head);
  writer.partitions(byTopic(reply.partitions), ({ error, head, records, acquired }) => {
    writer.int16(error).raw(head).records(records).count(acquired.length);
    for (const { first, last, deliveries } of acquired) writer.int64(first).int64(last).int16(deliveries).noTags();
    writer.noTags();
  });
  return writer.endpoints(reply.endpoints).noTags().parts();
}

export function refusedShareReply(error: number): ShareReply {
  const head = new FieldWriter(ENCODING).int32(0).int16(error).varint(NULL_TEXT).int32(0).finish();
  return { head, partitions: [], endpoints: [] };
}

/** A partition that the broker wasn't asked for. */
export function unacquired({ topic, index }: PartitionName, error: number): AcquiredPartition {
  const head = new FieldWriter(ENCODING).varint(NULL_TEXT).int16(0).varint(NULL_TEXT).int32(-1).int32(-1).noTags();
  return { topic, index, error, head: head.finish(), records: NO_BYTES, acquired: [] };
}

/** Topics are the keys of a map in these messages, so each may come only once. */
function byTopic<One extends PartitionName>(partitions: readonly One[]): One[] {
  return partitions.toSorted((a, b) => Number(a.topic > b.topic) - Number(a.topic < b.topic));
}
