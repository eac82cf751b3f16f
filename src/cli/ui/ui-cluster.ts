/** What `winnow ui` needs to know of a broker before it starts: that it answers, and whether it can have views. */
import type { BrokerSettings } from '../../config/broker-url.js';
import { refuse } from '../../core/error-codes.js';
import { Cluster } from '../../kafka/client/cluster.js';
import { type Ask, type ClusterOutline, METADATA_WITH_IDS, OUTLINE } from '../../kafka/client/questions.js';
import { topicList, topicsNamed } from '../../kafka/client/questions.js';
import { BrokerFault } from '../../source/remote/retries.js';

/** A broker that is starting gets a moment, and a wrong address is told at once. */
const RETRY_MS_MAX = 1000;

const LENDS =
  "the listener would lend your client certificate to this machine's other users. Use winnow serve with kafka.tls_ca";
const TOO_OLD = 'the broker gives its topics no ids, as Kafka 3.0 and later do';

export interface VisitedCluster extends ClusterOutline {
  /** Why the Kafka listener must not run for it. */
  readonly obstacle: string | undefined;
}

/** Refuses a broker that can't be reached or turns the login down, and a topic that it doesn't have. */
export async function visitCluster(
  name: string,
  settings: BrokerSettings,
  topics: readonly string[],
): Promise<VisitedCluster> {
  const [cluster, { signal }] = [new Cluster(name, settings), new AbortController()];
  const ask: Ask = (question) => cluster.settled(signal, () => cluster.ask(undefined, question), RETRY_MS_MAX);
  try {
    for (const topic of topics)
      if ((await ask(topicList(topic))).length === 0)
        refuse('not_found', `The broker has no topic ${topic}. Leave it out of the address to see all topics.`);
    const outline = await ask(OUTLINE);
    const withIds = await cluster.ask(undefined, topicsNamed([], METADATA_WITH_IDS)).catch((thrown: unknown) => thrown);
    const isOld = withIds instanceof BrokerFault && withIds.isFinal;
    return { ...outline, obstacle: settings.tls?.cert ? LENDS : isOld ? TOO_OLD : undefined };
  } finally {
    await cluster.close();
  }
}
