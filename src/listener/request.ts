/**
 * Reads what the listener must know of a request: its header, the groups that it names, and whether it has a reply.
 *
 *   header: key i16, version i16, correlation id i32, client id (never compact), tagged fields if flexible
 */
import { MessageReader } from '../kafka/protocol/message-reader.js';
import { MessageWriter } from '../kafka/protocol/message-writer.js';
import { METADATA } from '../kafka/protocol/requests.js';
import { GROUPS_READ_MAX, HEADER_TAGS_MAX } from './limits.js';
import { type ApiName, PASSED_APIS } from './apis.js';
import { ConnectionFault } from './connection-fault.js';
import { FieldWalk } from './field-walk.js';

export interface Request {
  readonly name: ApiName;
  readonly version: number;
  readonly isFlexible: boolean;
  /** Only for ApiVersions, where the protocol has an answer to a version that is too new. */
  readonly isTooNew: boolean;
  readonly correlationId: number;
  readonly clientId: string;
  readonly header: Buffer;
  readonly body: Buffer;
}

/** The key type of FindCoordinator for groups. The others are transactions and share partitions. */
const GROUP_KEY = 0;

/** Kafka's limit on any string. */
const STRING_LENGTH_MAX = 0x7fff;

/** Their bodies begin with the sender's group. */
const MEMBER_APIS: ReadonlySet<ApiName> = new Set([
  'JoinGroup',
  'SyncGroup',
  'Heartbeat',
  'OffsetCommit',
  'ConsumerGroupHeartbeat',
  'StreamsGroupHeartbeat',
]);

/** Throws if the request is broken, or isn't in the table. */
export function readRequest(message: Buffer): Request {
  const reader = new MessageReader(message);
  const [key, version, correlationId] = [reader.int16(), reader.int16(), reader.int32()];
  const api = PASSED_APIS.get(key);
  if (api === undefined) throw new ConnectionFault(`requests with key ${key} aren't supported`);
  const { name } = api;
  const isTooNew = version > api.newest;
  // After SaslHandshake 0, messages have no header that we could check. librdkafka wants it offered, but uses 1.
  if (version < api.oldest || (isTooNew && name !== 'ApiVersions') || (name === 'SaslHandshake' && version === 0)) {
    throw new ConnectionFault(`version ${version} of ${name} isn't supported`);
  }
  const clientId = reader.text();
  const isFlexible = version >= api.flexibleFrom;
  const tags = isFlexible && !isTooNew ? reader.varint() : 0;
  if (tags > HEADER_TAGS_MAX) throw new ConnectionFault(`a header has more than ${HEADER_TAGS_MAX} tagged fields`);
  for (let tag = 0; tag < tags; tag += 1) {
    reader.varint();
    reader.take(reader.varint());
  }
  const [header, body] = [message.subarray(0, reader.position), message.subarray(reader.position)];
  return { name, version, isFlexible, isTooNew, correlationId, clientId, header, body };
}

/** A request in the same client's name that needs no rights and changes nothing: Metadata 4 for no topics. */
export function emptyQuestion({ correlationId, clientId }: Request): Request {
  const header = new MessageWriter().int16(METADATA.key).int16(4).int32(correlationId).text(clientId);
  return readRequest(Buffer.from(header.int32(0).int8(0).finish()));
}

/** Checks that a reply belongs to the request, and returns its body. */
export function replyBody(request: Request, reply: Buffer): Buffer {
  const reader = new MessageReader(reply);
  if (reader.int32() !== request.correlationId) throw new ConnectionFault('the broker answered another request');
  if (hasReplyTags(request)) reader.skipTags();
  return reply.subarray(reader.position);
}

export function replyHeader(request: Request): Buffer {
  const header = Buffer.alloc(hasReplyTags(request) ? 5 : 4);
  header.writeInt32BE(request.correlationId);
  return header;
}

function hasReplyTags({ name, isFlexible }: Request): boolean {
  return isFlexible && name !== 'ApiVersions';
}

/** False for a Produce with acks=0. */
export function hasReply({ name, version, isFlexible, body }: Request): boolean {
  if (name !== 'Produce') return true;
  const walk = new FieldWalk(body, isFlexible);
  if (version >= 3) walk.string();
  return walk.int16() !== 0;
}

/** The groups for which the sender of this request may be reading. */
export function groupsNamed(request: Request): readonly string[] {
  const groups = readGroups(request, new FieldWalk(request.body, request.isFlexible));
  if (groups.some((group) => group.length > STRING_LENGTH_MAX)) throw new ConnectionFault("a group's name is too long");
  return groups.filter((group) => group !== '');
}

function readGroups({ name, version }: Request, walk: FieldWalk): readonly string[] {
  if (MEMBER_APIS.has(name)) return [walk.string()];
  if (name === 'OffsetFetch') {
    // Only tools ask for several groups at once, and they don't read for them.
    return version < 8 || walk.listLength() === 1 ? [walk.string()] : [];
  }
  if (name !== 'FindCoordinator') return [];
  if (version < 4) {
    const key = walk.string();
    return version === 0 || walk.int8() === GROUP_KEY ? [key] : [];
  }
  if (walk.int8() !== GROUP_KEY) return [];
  return Array.from({ length: Math.min(walk.listLength(), GROUPS_READ_MAX) }, () => walk.string());
}
