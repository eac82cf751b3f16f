/**
 * Rewrites a broker's replies for the client. Brokers' addresses are replaced with the proxy's, and ApiVersions is
 * narrowed to the versions that the proxy supports. Topic ids are cached on the way. All other fields stay as they are.
 * `fetch/` handles Fetch and ShareFetch.
 *
 * Invariant: a reply that can't be parsed is never passed on. With one leaked broker address, the client would connect
 * directly and bypass its filter.
 */
import { APIS_BY_KEY } from '../../connectors/kafka/protocol/apis.js';
import { KAFKA_ERRORS } from '../../connectors/kafka/protocol/error-codes.js';
import { NO_UUID } from '../../connectors/kafka/protocol/fields.js';
import { FIND_COORDINATOR } from '../../connectors/kafka/protocol/group-messages.js';
import {
  API_VERSIONS,
  DESCRIBE_CLUSTER,
  METADATA,
  METADATA_IDS_FROM,
  METADATA_START,
  PRODUCE,
  SHARE_ACKNOWLEDGE,
} from '../../connectors/kafka/protocol/messages.js';
import { ConnectionFault } from './connection-fault.js';
import type { BrokerAddress, FetchCall } from './exchange.js';
import { BROKER_PORTS_MAX } from './limits.js';
import type { TopicMetadata } from './topic-ids.js';

type Advertiser = Pick<FetchCall, 'advertised'>;

export interface ClusterView extends Advertiser {
  /** `id` is 32 hex digits. */
  noteTopic(id: string, name: string): void;
}

/** Reads the topics of a reply to Metadata, and learns their ids. */
export function readTopics(body: Buffer, version: number, cluster: ClusterView): readonly TopicMetadata[] {
  const { topics } = METADATA.reply.read(body, version);
  for (const { id, name } of topics) if (name !== null && name !== '' && id !== NO_UUID) cluster.noteTopic(id, name);
  return topics;
}

interface Broker extends BrokerAddress {
  readonly nodeId: number;
}

/** Returns the body for the client, in parts. */
export type Rewrite = (body: Buffer, version: number, cluster: ClusterView) => Promise<Uint8Array[]> | Uint8Array[];

export const rewriteMetadata: Rewrite = async (body, version, cluster) => {
  if (version >= METADATA_IDS_FROM) readTopics(body, version, cluster);
  const reply = METADATA_START.reply.read(body, version);
  return METADATA_START.reply.parts({ ...reply, brokers: await advertise(reply.brokers, cluster) }, version);
};

export const rewriteCluster: Rewrite = async (body, version, cluster) => {
  const reply = DESCRIBE_CLUSTER.reply.read(body, version);
  return DESCRIBE_CLUSTER.reply.parts({ ...reply, brokers: await advertise(reply.brokers, cluster) }, version);
};

export const rewriteCoordinators: Rewrite = async (body, version, cluster) => {
  const reply = FIND_COORDINATOR.reply.read(body, version);
  const coordinators = [];
  for (const one of reply.coordinators) coordinators.push(await advertiseOne(one, cluster));
  return FIND_COORDINATOR.reply.parts({ ...(await advertiseOne(reply, cluster)), coordinators }, version);
};

export const rewriteShareAcknowledge: Rewrite = async (body, version, cluster) => {
  const reply = SHARE_ACKNOWLEDGE.reply.read(body, version);
  return SHARE_ACKNOWLEDGE.reply.parts({ ...reply, endpoints: await advertise(reply.endpoints, cluster) }, version);
};

export const rewriteProduce: Rewrite = async (body, version, cluster) => {
  const reply = version >= 10 ? PRODUCE.reply.read(body, version) : undefined;
  if (reply?.endpoints === undefined) return [body];
  return PRODUCE.reply.parts({ ...reply, endpoints: await advertise(reply.endpoints, cluster) }, version);
};

/** Returns the brokers with the addresses under which clients reach them through the proxy. */
export async function advertise<One extends Broker>(brokers: readonly One[], cluster: Advertiser): Promise<One[]> {
  if (brokers.length > BROKER_PORTS_MAX) throw new ConnectionFault(`a reply has over ${BROKER_PORTS_MAX} brokers`);
  const advertised: One[] = [];
  for (const broker of brokers) advertised.push(await advertiseOne(broker, cluster));
  return advertised;
}

async function advertiseOne<One extends Broker>(broker: One, cluster: Advertiser): Promise<One> {
  const { nodeId, host, port } = broker;
  // A reply with an error names no broker: its node is −1, or its host is empty.
  if (nodeId < 0 || host === '') return { ...broker, host: '' };
  return { ...broker, ...(await cluster.advertised(nodeId, { host, port })) };
}

export function capVersions(body: Buffer, asked: number): Uint8Array[] {
  // A reply with UNSUPPORTED_VERSION has the layout of version 0, whichever version was requested.
  const version = body.length >= 2 && body.readInt16BE() === KAFKA_ERRORS.unsupportedVersion ? 0 : asked;
  const reply = API_VERSIONS.reply.read(body, version);
  const apis = reply.apis.flatMap(({ key, oldest, newest }) => {
    const ours = APIS_BY_KEY.get(key);
    if (ours === undefined || oldest > ours.newest || newest < ours.oldest) return [];
    return { key, oldest: Math.max(oldest, ours.oldest), newest: Math.min(newest, ours.newest) };
  });
  return API_VERSIONS.reply.parts({ ...reply, apis }, version);
}

/** The reply to an ApiVersions request that is too new for the proxy. It tells the client which versions to use. */
export function askOlderVersion(): Uint8Array[] {
  return API_VERSIONS.reply.parts({ error: KAFKA_ERRORS.unsupportedVersion, apis: [API_VERSIONS.api] }, 0);
}
