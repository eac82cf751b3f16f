/** What `winnow ui` needs to know of a broker before it starts: that it answers, and whether it can have views. */
import type { BrokerSettings } from '../../config/broker-url.js';
import type { RemoteSettings } from '../../config/remote-url.js';
import { Cluster } from '../../connectors/kafka/client/cluster.js';
import {
  type SendRequest,
  type ClusterOutline,
  METADATA_WITH_IDS,
  OUTLINE,
} from '../../connectors/kafka/client/requests.js';
import { topicsNamed } from '../../connectors/kafka/client/requests.js';
import { openRemoteLog } from '../../connectors/open-remote-log.js';
import { BrokerFault } from '../../connectors/remote/retries.js';
import { type BrokerArgument, refuseNoTopic } from '../input/broker-argument.js';

/** A broker that is starting gets a moment, and a wrong address is told at once. */
const RETRY_MS_MAX = 1000;

const LENDS =
  "the listener would lend your client certificate to this machine's other users. Use winnow serve with kafka.tls_ca";
const TOO_OLD = 'the broker gives its topics no ids, as Kafka 3.0 and later do';

export interface VisitedCluster extends ClusterOutline {
  /** Why the Kafka listener must not run for it. */
  readonly obstacle: string | undefined;
}

/** Refuses a broker that can't be reached or turns the login down, and a named stream or topic that it doesn't have. */
export async function visitBroker(
  name: string,
  settings: RemoteSettings,
  all: readonly BrokerArgument[],
): Promise<void> {
  const [remote, { signal }] = [openRemoteLog(name, settings), new AbortController()];
  const named = all.filter(({ broker }) => broker === name);
  const isWhole = named.length === 0 || named.some(({ topic }) => topic === undefined);
  try {
    // Any topic's name shows whether the broker answers, and spares a large cluster the whole list.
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

/** Asks the cluster behind the Kafka listener. */
export async function visitCluster(name: string, settings: BrokerSettings): Promise<VisitedCluster> {
  const [cluster, { signal }] = [new Cluster(name, settings), new AbortController()];
  const send: SendRequest = (request) => cluster.settled(signal, () => cluster.send(undefined, request), RETRY_MS_MAX);
  try {
    const outline = await send(OUTLINE);
    const withIds = await cluster
      .send(undefined, topicsNamed([], METADATA_WITH_IDS))
      .catch((thrown: unknown) => thrown);
    const isOld = withIds instanceof BrokerFault && withIds.isFinal;
    return { ...outline, obstacle: settings.tls?.cert ? LENDS : isOld ? TOO_OLD : undefined };
  } finally {
    await cluster.close();
  }
}
