/** Reads what the proxy must know of a request: its header, the groups that it names, and whether it has a reply. */
import { type ApiName, APIS, APIS_BY_KEY, headerVersions } from '../../connectors/kafka/protocol/apis.js';
import { FIND_COORDINATOR, MEMBER_APIS, OFFSET_FETCH } from '../../connectors/kafka/protocol/group-messages.js';
import {
  API_VERSIONS,
  PRODUCE,
  SASL_AUTHENTICATE,
  REPLY_HEADER,
  REQUEST_HEADER,
  REQUEST_START,
} from '../../connectors/kafka/protocol/messages.js';
import { ConnectionFault } from './connection-fault.js';
import { HEADER_TAGS_MAX, SHOWN_BYTES_MAX } from './limits.js';

export interface Request {
  readonly name: ApiName;
  readonly version: number;
  /** True if the version is newer than we support. Only for ApiVersions, which has a defined reply for that case. */
  readonly isTooNew: boolean;
  readonly correlationId: number;
  readonly clientId: string;
  readonly header: Buffer;
  readonly body: Buffer;
}

/** The key type of FindCoordinator for groups. The others are transactions and share partitions. */
const GROUP_KEY = 0;

/**
 * The first message of SCRAM is `n,as,[m=reserved,]n=user,r=nonce[,name=value…]`, and that of PLAIN is `as NUL user NUL
 * password`. `as` is the authorization id, which is usually empty.
 */
const SCRAM_START = /^[ny],[^,]*,(?:m=[^,]*,)?n=([^,]+),r=/;
const PLAIN_PARTS = 3;

/** Throws if the request is broken, or isn't in the table of APIs. */
export function readRequest(message: Buffer): Request {
  const { key, version, correlationId } = REQUEST_START.read(message, 0);
  const api = APIS_BY_KEY.get(key);
  if (api === undefined) throw new ConnectionFault(`requests with key ${key} aren't supported`);
  const { name } = api;
  const isTooNew = version > api.newest;
  // After SaslHandshake version 0, SASL messages have no Kafka header that we could check. librdkafka requires version
  // 0 to be advertised, but uses version 1.
  if (version < api.oldest || (isTooNew && name !== 'ApiVersions') || (name === 'SaslHandshake' && version === 0)) {
    throw new ConnectionFault(`version ${version} of ${name} isn't supported`);
  }
  const [{ clientId, tags }, body] = REQUEST_HEADER.split(message, headerVersions(api, isTooNew ? 0 : version).request);
  if (tags !== undefined && tags.length > HEADER_TAGS_MAX) {
    throw new ConnectionFault(`a header has more than ${HEADER_TAGS_MAX} tagged fields`);
  }
  const header = message.subarray(0, message.length - body.length);
  return { name, version, isTooNew, correlationId, clientId, header, body };
}

/** Builds a request of the proxy's own, with the client id and correlation id of the client's `request`. */
export function requestAfter(request: Request, name: ApiName, version: number, body: Uint8Array): Request {
  const { correlationId, clientId } = request;
  const start = { key: APIS[name].key, version, correlationId, clientId };
  const header = Buffer.from(REQUEST_HEADER.write(start, headerVersions(APIS[name], version).request));
  return { ...request, name, version, header, body: Buffer.from(body) };
}

/** Checks that a reply belongs to the request, and returns its body. */
export function replyBody({ name, version, correlationId }: Request, reply: Buffer): Buffer {
  const [header, body] = REPLY_HEADER.split(reply, headerVersions(APIS[name], version).reply);
  if (header.correlationId !== correlationId) throw new ConnectionFault('the broker answered another request');
  return body;
}

export function replyHeader({ name, version, correlationId }: Request): Uint8Array {
  return REPLY_HEADER.write({ correlationId }, headerVersions(APIS[name], version).reply);
}

/** False for a Produce with acks=0. */
export function hasReply({ name, version, body }: Request): boolean {
  return name !== 'Produce' || PRODUCE.request.read(body, version).acks !== 0;
}

/** The client's library, if the request is an ApiVersions that names it. */
export function softwareNamed({ name, version, body }: Request): { name: string; version: string } | undefined {
  if (name !== 'ApiVersions') return undefined;
  const { software, softwareVersion } = API_VERSIONS.request.read(body, version);
  return software === '' ? undefined : { name: shortened(software), version: shortened(softwareVersion) };
}

/**
 * Returns the body of an ApiVersions request with the expected cluster id and node id cleared. Otherwise any broker but
 * the expected one would tell the client to bootstrap again (KIP-1242). Java 4.4 then closes all its connections, and
 * `poll` throws if one of them had a reply waiting.
 */
export function forAnyBroker({ version, body }: Request): Uint8Array {
  const { request } = API_VERSIONS;
  return request.write({ ...request.read(body, version), clusterId: null, nodeId: -1 }, version);
}

/**
 * The user in the first message of a login. Only PLAIN and SCRAM name one. Call it only for a message that the broker
 * has accepted, which limits the size. The whole message is parsed, or a client could hide its name with padding.
 */
export function userNamed({ version, body }: Request, mechanism: string): string | undefined {
  const message = Buffer.from(SASL_AUTHENTICATE.request.read(body, version).bytes).toString();
  const user =
    mechanism === 'PLAIN' ? plainUser(message) : mechanism.startsWith('SCRAM-') ? scramUser(message) : undefined;
  return user ? shortened(user) : undefined;
}

function plainUser(message: string): string | undefined {
  const parts = message.split('\0');
  return parts.length === PLAIN_PARTS ? parts[1] : undefined;
}

/**
 * With `tokenauth=true`, the name is the id of a delegation token, and only the broker knows its owner. As in Kafka,
 * the last `tokenauth` counts, and only its value may have capitals.
 */
function scramUser(message: string): string | undefined {
  const extension = message.split(',').findLast((part) => part.startsWith('tokenauth='));
  if (extension?.toLowerCase() === 'tokenauth=true') return undefined;
  return SCRAM_START.exec(message)?.[1]!.replaceAll('=2C', ',').replaceAll('=3D', '=');
}

/** Truncates and copies `text`. In V8, a mere slice would keep the whole string alive, with any password in it. */
export function shortened(text: string): string {
  return Buffer.from(text.slice(0, SHOWN_BYTES_MAX)).toString();
}

/** The group in an OffsetFetch. A request for several groups is ignored: only tools send that, and don't consume. */
export function fetchedGroups({ version, body }: Request): readonly string[] {
  const { group, groups } = OFFSET_FETCH.request.read(body, version);
  return groups.length === 1 ? groups.items.map((one) => one.group) : [group];
}

/** The consumer groups in a FindCoordinator request. */
export function coordinatedGroups({ version, body }: Request): readonly string[] {
  const { key, keyType, keys } = FIND_COORDINATOR.request.read(body, version);
  return keyType === GROUP_KEY ? [key, ...keys.items] : [];
}

/** The group in a request whose first field is the group id, such as JoinGroup or Heartbeat. */
export function memberGroup({ name, version, body }: Request): readonly string[] {
  return [MEMBER_APIS.get(name)!.request.read(body, version).group];
}
