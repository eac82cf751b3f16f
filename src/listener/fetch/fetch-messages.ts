/**
 * Reads and writes the bodies of Fetch, versions 4 to 18. A field's versions stand in brackets.
 *
 *   request    replica id (–14), wait, min bytes, max bytes, isolation, session id and epoch (7–), topics,
 *              forgotten topics (7–), rack (11–), tag 1: replica (15–)
 *   partition  index, leader epoch (9–), offset, last epoch (12–), log start (5–), max bytes
 *
 *   reply      throttle, error and session id (7–), topics, tag 0: endpoints (16–)
 *   partition  index, error, high watermark, last stable offset, log start (5–), aborted transactions,
 *              preferred replica (11–), records
 */
import { BrokenReply, MessageReader } from '../../kafka/protocol/message-reader.js';
import { FETCH_REPLY_ITEMS_MAX, FETCH_REQUEST_ITEMS_MAX } from '../../core/limits/fetch-limits.js';
import type { FetchFilterRequest } from '../filtering/filter-request.js';
import { type Encoding, type Endpoint, FieldReader, FieldWriter, NO_BYTES, type PartitionName } from './fields.js';

const CONSUMER_ID = -1;
const NO_SESSION_ID = 0;
const NO_SESSION_EPOCH = -1;
const REPLICA_TAG = 1;
const ENDPOINTS_TAG = 0;

export interface AskedPartition extends PartitionName {
  readonly offset: number;
  readonly bytesMax: number;
  /** Everything after the index. */
  readonly fields: Buffer;
}

export interface FetchRequest {
  readonly waitMs: number;
  readonly bytesMin: number;
  readonly bytesMax: number;
  readonly isCommitted: boolean;
  /** True if it lists only what changed in a session. */
  readonly isIncremental: boolean;
  readonly partitions: readonly AskedPartition[];
  /** The rack and the tagged fields. */
  readonly tail: Buffer;
}

export interface FetchedPartition extends PartitionName {
  readonly error: number;
  /** The high watermark, the last stable offset and the log's start. */
  readonly marks: Buffer;
  readonly aborted: NonNullable<FetchFilterRequest['aborted']>;
  readonly preferredReplica: number;
  readonly records: Uint8Array;
  readonly tags: Buffer;
}

export interface FetchReply {
  readonly throttleMs: number;
  readonly error: number;
  readonly partitions: readonly FetchedPartition[];
  readonly endpoints: readonly Endpoint[];
}

export function encodingOf(version: number): Encoding {
  return { isFlexible: version >= 12, hasTopicIds: version >= 13 };
}

/** Throws for the fetch of a replica, which would store a filtered log as if it were whole. */
export function readFetchRequest(body: Buffer, version: number): FetchRequest {
  const reader = new FieldReader(body, encodingOf(version), FETCH_REQUEST_ITEMS_MAX);
  if (version <= 14) checkConsumer(reader.int32());
  const limits = { waitMs: reader.int32(), bytesMin: reader.int32(), bytesMax: reader.int32() };
  const isCommitted = reader.int8() !== 0;
  const session = version >= 7 ? { id: reader.int32(), epoch: reader.int32() } : undefined;
  const partitions = reader.partitions(() => {
    const start = reader.position;
    if (version >= 9) reader.int32();
    // An offset beyond 2^53 is rounded here. The broker gets it unchanged, and answers that it is out of range.
    const offset = Number(reader.int64());
    if (version >= 12) reader.int32();
    if (version >= 5) reader.int64();
    const bytesMax = reader.int32();
    reader.tags();
    return { offset, bytesMax, fields: reader.since(start) };
  });
  if (version >= 7) reader.partitions(() => ({}));
  const tail = reader.span(() => {
    if (version >= 11) reader.string();
    const replica = reader.tags(REPLICA_TAG);
    if (replica !== undefined) checkConsumer(new MessageReader(replica).int32());
  });
  return { ...limits, isCommitted, isIncremental: (session?.epoch ?? 0) > 0, partitions, tail };
}

/** Asks for no session. The client then lists all its offsets in every request. */
export function writeFetchRequest(request: FetchRequest, version: number): Uint8Array {
  const writer = new FieldWriter(encodingOf(version));
  if (version <= 14) writer.int32(CONSUMER_ID);
  writer.int32(request.waitMs).int32(request.bytesMin).int32(request.bytesMax).int8(Number(request.isCommitted));
  if (version >= 7) writer.int32(NO_SESSION_ID).int32(NO_SESSION_EPOCH);
  writer.partitions(request.partitions, ({ fields }) => writer.raw(fields));
  if (version >= 7) writer.partitions([]);
  return writer.raw(request.tail).finish();
}

export function readFetchReply(body: Buffer, version: number): FetchReply {
  const encoding = encodingOf(version);
  const reader = new FieldReader(body, encoding, FETCH_REPLY_ITEMS_MAX);
  const throttleMs = reader.int32();
  const error = version >= 7 ? reader.int16() : 0;
  if (version >= 7) reader.int32();
  const partitions = reader.partitions(() => ({
    error: reader.int16(),
    marks: reader.raw(marksBytes(version)),
    aborted: reader.list(() => {
      const transaction = { producerId: reader.int64(), firstOffset: reader.offset() };
      reader.tags();
      return transaction;
    }),
    preferredReplica: version >= 11 ? reader.int32() : -1,
    records: reader.records(),
    tags: reader.span(() => reader.tags()),
  }));
  const tagged = reader.tags(ENDPOINTS_TAG);
  const endpoints = tagged === undefined ? [] : new FieldReader(tagged, encoding, FETCH_REPLY_ITEMS_MAX).endpoints();
  return { throttleMs, error, partitions, endpoints };
}

export function writeFetchReply(reply: FetchReply, version: number): Uint8Array[] {
  const encoding = encodingOf(version);
  const writer = new FieldWriter(encoding).int32(reply.throttleMs);
  if (version >= 7) writer.int16(reply.error).int32(NO_SESSION_ID);
  writer.partitions(reply.partitions, ({ error, marks, aborted, preferredReplica, records, tags }) => {
    writer.int16(error).raw(marks).count(aborted.length);
    for (const { producerId, firstOffset } of aborted) writer.int64(producerId).int64(firstOffset).endStructure();
    if (version >= 11) writer.int32(preferredReplica);
    writer.records(records).raw(tags);
  });
  if (reply.endpoints.length === 0) return writer.endStructure().parts();
  const endpoints = new FieldWriter(encoding).endpoints(reply.endpoints).finish();
  return writer.varint(1).varint(ENDPOINTS_TAG).varint(endpoints.length).raw(endpoints).parts();
}

/** A partition that the broker wasn't asked for. Its marks are −1, so no client believes that it has read it all. */
export function unfetched({ topic, index }: PartitionName, error: number, version: number): FetchedPartition {
  const marks = Buffer.alloc(marksBytes(version), 0xff);
  const tags = encodingOf(version).isFlexible ? Buffer.of(0) : NO_BYTES;
  return { topic, index, error, marks, aborted: [], preferredReplica: -1, records: NO_BYTES, tags };
}

function marksBytes(version: number): number {
  return version >= 5 ? 24 : 16;
}

function checkConsumer(replicaId: number): void {
  if (replicaId !== CONSUMER_ID) throw new BrokenReply(`a fetch of replica ${replicaId}, which must use the broker`);
}
