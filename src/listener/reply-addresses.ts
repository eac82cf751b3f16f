/**
 * Replaces the brokers' addresses in replies, and learns topic ids on the way. All other bytes stay as they are. Fetch
 * and ShareFetch have their own code in `fetch/`.
 *
 * Invariant: a reply that can't be read is never passed on. One leaked address would lead the client round its filter.
 */
import { MessageWriter } from '../kafka/protocol/message-writer.js';
import { BROKER_PORTS_MAX } from './limits.js';
import { ConnectionFault } from './connection-fault.js';
import type { BrokerAddress, FetchCall } from './exchange.js';
import { FieldWalk } from './field-walk.js';
import type { Request } from './request.js';

export interface ClusterView extends Pick<FetchCall, 'advertised'> {
  /** `id` is 32 hex digits. */
  noteTopic(id: string, name: string): void;
}

/** A broker's host and port, and the span in which they stand. */
interface Mention {
  readonly nodeId: number;
  readonly address: BrokerAddress;
  readonly from: number;
  readonly to: number;
}

const UUID_BYTES = 16;
const NODE_ENDPOINTS_TAG = 0;

/** Returns the body for the client, in parts. */
export async function rewriteAddresses(
  { name, version, isFlexible }: Pick<Request, 'name' | 'version' | 'isFlexible'>,
  body: Buffer,
  cluster: ClusterView,
): Promise<readonly Uint8Array[]> {
  const walk = new FieldWalk(body, isFlexible);
  if (name === 'Metadata') return replace(walk, inMetadata(walk, version, cluster), cluster);
  if (name === 'FindCoordinator') return replace(walk, inFindCoordinator(walk, version), cluster);
  if (name === 'DescribeCluster') return replace(walk, inDescribeCluster(walk, version), cluster);
  if (name === 'ShareAcknowledge') return replace(walk, inShareAcknowledge(walk, version), cluster);
  if (name === 'Produce' && version >= 10) return rewriteProduce(walk, version, cluster);
  return [body];
}

async function replace(walk: FieldWalk, mentions: readonly Mention[], cluster: ClusterView): Promise<Uint8Array[]> {
  const changed = new MessageWriter();
  let at = 0;
  for (const { nodeId, address, from, to } of mentions) {
    // A reply with an error names no broker: its node is −1, or its host is empty.
    const isBroker = nodeId >= 0 && address.host !== '';
    const { host, port } = isBroker ? await cluster.advertised(nodeId, address) : { ...address, host: '' };
    changed.raw(walk.buffer.subarray(at, from));
    (walk.isFlexible ? changed.compactText(host) : changed.text(host)).int32(port);
    at = to;
  }
  return [changed.finish(), walk.buffer.subarray(at)];
}

/** node i32, host, port i32 */
function readMention(walk: FieldWalk): Mention {
  const nodeId = walk.int32();
  const from = walk.position;
  const address = { host: walk.string(), port: walk.int32() };
  return { nodeId, address, from, to: walk.position };
}

/** [mention, rack], unless `skipRest` reads something else than the rack. */
function readBrokers(walk: FieldWalk, skipRest: () => unknown = () => walk.string()): Mention[] {
  const mentions: Mention[] = [];
  walk.each(() => {
    if (mentions.length === BROKER_PORTS_MAX) throw new ConnectionFault(`a reply has over ${BROKER_PORTS_MAX} brokers`);
    mentions.push(readMention(walk));
    skipRest();
  });
  return mentions;
}

/**
 * (3: throttle i32), [mention, (1: rack)]. From 10 on we also read: cluster, controller i32, [error i16, name, id,
 * internal i8, [error i16, partition i32, leader i32, epoch i32, three lists of i32], operations i32]
 */
function inMetadata(walk: FieldWalk, version: number, cluster: ClusterView): Mention[] {
  if (version >= 3) walk.int32();
  const brokers = readBrokers(walk, () => version >= 1 && walk.string());
  if (version < 10) return brokers;
  walk.string();
  walk.int32();
  walk.each(() => {
    walk.int16();
    const name = walk.string();
    const id = walk.buffer.toString('hex', walk.take(UUID_BYTES), walk.position);
    if (name !== '' && /[^0]/.test(id)) cluster.noteTopic(id, name);
    walk.int8();
    walk.each(() => {
      walk.take(2 + 4 + 4 + 4);
      for (let list = 0; list < 3; list += 1) walk.take(4 * walk.listLength());
    });
    walk.int32();
  });
  return brokers;
}

/** (1: throttle i32), error i16, (1: message), mention. From 4 on: throttle i32, [key, mention, error i16, message] */
function inFindCoordinator(walk: FieldWalk, version: number): Mention[] {
  if (version >= 1) walk.int32();
  if (version < 4) {
    walk.int16();
    if (version >= 1) walk.string();
    return [readMention(walk)];
  }
  const mentions: Mention[] = [];
  walk.each(() => {
    walk.string();
    mentions.push(readMention(walk));
    walk.int16();
    walk.string();
  });
  return mentions;
}

/** throttle i32, error i16, message, (1: endpoint type i8), cluster, controller i32, [mention, rack, (2: fenced i8)] */
function inDescribeCluster(walk: FieldWalk, version: number): Mention[] {
  walk.take(4 + 2);
  walk.string();
  if (version >= 1) walk.int8();
  walk.string();
  walk.int32();
  return readBrokers(walk, () => {
    walk.string();
    if (version >= 2) walk.int8();
  });
}

/**
 * throttle i32, error i16, message, (2: lock timeout i32), [id, [partition i32, error i16, message, {leader i32, epoch
 * i32}]], [mention, rack]
 */
function inShareAcknowledge(walk: FieldWalk, version: number): Mention[] {
  walk.take(4 + 2);
  walk.string();
  if (version >= 2) walk.int32();
  walk.each(() => {
    walk.take(UUID_BYTES);
    walk.each(() => {
      walk.take(4 + 2);
      walk.string();
      walk.take(4 + 4);
      walk.skipTags();
    });
  });
  return readBrokers(walk);
}

/**
 * [name or (13: id), [partition i32, error i16, three i64, [index i32, message], message]], throttle i32, and in a
 * tagged field: [mention, rack]
 */
async function rewriteProduce(walk: FieldWalk, version: number, cluster: ClusterView): Promise<Uint8Array[]> {
  walk.each(() => {
    if (version >= 13) walk.take(UUID_BYTES);
    else walk.string();
    walk.each(() => {
      walk.take(4 + 2 + 3 * 8);
      walk.each(() => {
        walk.int32();
        walk.string();
      });
      walk.string();
    });
  });
  walk.int32();
  const { buffer } = walk;
  // Tags are in ascending order, so this one can only be the first.
  if (walk.varint() === 0 || walk.varint() !== NODE_ENDPOINTS_TAG) return [buffer];
  const before = buffer.subarray(0, walk.position);
  const field = new FieldWalk(buffer.subarray(walk.take(walk.varint()), walk.position), true);
  const endpoints = Buffer.concat(await replace(field, readBrokers(field), cluster));
  return [before, new MessageWriter().varint(endpoints.length).finish(), endpoints, buffer.subarray(walk.position)];
}
