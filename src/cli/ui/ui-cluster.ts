/** What `winnow ui` needs to know of a broker before it starts: that it answers, and whether it can have views. */
import { addressText, type BrokerSettings } from '../../config/broker-url.js';
import { refuse } from '../../core/error-codes.js';
import { Cluster } from '../../kafka/client/cluster.js';
import { type ClusterOutline, METADATA_WITH_IDS, OUTLINE, topicList } from '../../kafka/client/questions.js';

/** A broker that is starting gets a moment, and a wrong address is told at once. */
const RETRY_MS_MAX = 1000;

export interface VisitedCluster extends ClusterOutline {
  /** Why the Kafka listener must not run for it. */
  readonly obstacle: string | undefined;
}

/** Refuses a broker that can't be reached or turns the login down, and a topic that it doesn't have. */
export async function visitCluster(settings: BrokerSettings, topics: readonly string[]): Promise<VisitedCluster> {
  const cluster = new Cluster('at', settings);
  const ask: Cluster['ask'] = (address, question) =>
    cluster.settled(new AbortController().signal, () => cluster.ask(address, question), RETRY_MS_MAX);
  try {
    const outline = await ask(undefined, OUTLINE);
    for (const topic of topics)
      if ((await ask(undefined, topicList(topic))).length === 0)
        refuse('not_found', `The broker at ${addressText(settings.addresses[0]!)} has no topic ${topic}.`);
    const isOld = await cluster
      .ask(
        undefined,
        METADATA_WITH_IDS.question({ topics: [], createsTopics: false }, () => false),
      )
      .catch(() => true);
    const lends =
      "it would lend your client certificate to this machine's other users. Run winnow serve with kafka.tls_ca";
    return { ...outline, obstacle: settings.tls?.cert ? lends : isOld ? 'they need Kafka 3.0 or later' : undefined };
  } finally {
    await cluster.close();
  }
}
