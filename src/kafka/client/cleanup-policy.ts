/** Asks a broker whether it compacts a topic. */
import { LOOKUP_RETRY_MS_MAX } from '../../core/limits/status-limits.js';
import { BrokerFault } from '../../source/remote/retries.js';
import { DESCRIBE_CONFIGS } from '../protocol/admin-messages.js';
import { KAFKA_ERRORS } from '../protocol/error-codes.js';
import { faultOf } from './broker-fault.js';
import type { Cluster } from './cluster.js';
import { speak } from './questions.js';
import { TOPIC_RESOURCE } from './view-topics.js';

const DESCRIBE = speak(DESCRIBE_CONFIGS, 1, 4);

/** A list of `delete`, `compact` or both. The reply has the broker's default if the topic sets none. */
const CLEANUP_POLICY = 'cleanup.policy';

/** Refuses with `unavailable` if the broker is down or won't tell. */
export function isCompacted(cluster: Cluster, name: string, signal: AbortSignal): Promise<boolean> {
  const resources = [{ type: TOPIC_RESOURCE, name, keys: [CLEANUP_POLICY] }];
  const question = DESCRIBE.question({ resources }, ({ results }) => results[0]);
  const ask = async (): Promise<boolean> => {
    const { error = KAFKA_ERRORS.unknownTopic, settings = [] } = (await cluster.ask(undefined, question)) ?? {};
    if (error === KAFKA_ERRORS.topicForbidden)
      throw new BrokerFault("hides the topic's settings. Grant Winnow's Kafka user DescribeConfigs on the topic", true);
    if (error !== KAFKA_ERRORS.none) throw faultOf(error);
    return settings.some((one) => one.name === CLEANUP_POLICY && one.value?.includes('compact') === true);
  };
  return cluster.settled(signal, ask, LOOKUP_RETRY_MS_MAX);
}
