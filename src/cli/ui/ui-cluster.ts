/** Startup checks of `winnow ui`: whether each broker answers, and whether views (filtered topics) can be served. */
import type { BrokerSettings } from '../../config/broker-url.js';
import type { RemoteSettings } from '../../config/remote-url.js';
import { Cluster } from '../../connectors/kafka/client/cluster.js';
import {
  type SendRequest,
  type ClusterOutline,
  METADATA_WITH_IDS,
  CLUSTER_METADATA,
} from '../../connectors/kafka/client/requests.js';
import { topicsNamed } from '../../connectors/kafka/client/requests.js';
import { openRemoteLog } from '../../connectors/open-remote-log.js';
import { BrokerFault } from '../../connectors/remote/retries.js';
import { type BrokerArgument, refuseNoTopic } from '../input/broker-argument.js';

/** Retry only briefly: long enough for a broker that is just starting, yet a wrong address is reported quickly. */
const RETRY_MS_MAX = 1000;

const LENDS =
  "the listener would lend your client certificate to this machine's other users. Use winnow serve with kafka.logins_file";
const TOO_OLD = 'the broker gives its topics no ids, as Kafka 3.0 and later do';

export interface VisitedCluster extends ClusterOutline {
  /** Why the Kafka proxy must not run for this cluster. Undefined if it may. */
  readonly obstacle: string | undefined;
}

/** Throws if the broker is unreachable, rejects the login, or lacks a stream or topic named on the command line. */
export async function visitBroker(
  name: string,
  settings: RemoteSettings,
  all: readonly BrokerArgument[],
): Promise<void> {
  const [remote, { signal }] = [openRemoteLog(name, settings), new AbortController()];
  const named = all.filter(({ broker }) => broker === name);
  const isWhole = named.length === 0 || named.some(({ topic }) => topic === undefined);
  try {
    // Without streams (Kafka), ask for one arbitrary topic name. That shows whether the broker answers, and saves a
    // large cluster from listing all its topics.
    const listed = isWhole ? await remote.topics(remote.hasStreams ? undefined : name, signal) : [];
    for (const { stream, topic } of named) {
      if (stream === undefined) continue;
      const isThere =
        topic === undefined
          ? !remote.hasStreams || listed.some((one) => one.stream === stream)
          : (await remote.partitionCount({ stream, topic }, signal)) > 0;
      const what = topic === undefined ? `in stream ${stream}` : remote.hasStreams ? `${stream}/${topic}` : topic;
      if (!isThere) refuseNoTopic(what);
    }
  } finally {
    await remote.close();
  }
}

/** Fetches the metadata of the cluster behind the Kafka proxy, and checks that it can have views. */
export async function visitCluster(name: string, settings: BrokerSettings): Promise<VisitedCluster> {
  await using cluster = new Cluster(name, settings);
  const { signal } = new AbortController();
  const send: SendRequest = (request) =>
    cluster.withRetries(signal, () => cluster.send(undefined, request), RETRY_MS_MAX);
  const outline = await send(CLUSTER_METADATA);
  const withIds = await cluster.send(undefined, topicsNamed([], METADATA_WITH_IDS)).catch((thrown: unknown) => thrown);
  const isOld = withIds instanceof BrokerFault && withIds.isFinal;
  return { ...outline, obstacle: settings.tls?.cert ? LENDS : isOld ? TOO_OLD : undefined };
}
