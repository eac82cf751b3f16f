/** Each well-known mistake in each way of changing a view, on a real broker. The reader has Read on the view alone. */
import kafkajs from 'kafkajs';
import { describe } from 'vitest';
import { freePorts } from '../../support/free-ports.js';
import { testSize } from '../../support/fuzz-mode.js';
import { brokerUrl, grantRights, guardedBroker, reading, USERS } from '../../support/kafka/guarded-broker.js';
import { startKafkaBroker } from '../../support/kafka/kafka-broker.js';
import type { Cluster } from '../../views/life/cluster.js';
import { READER, testMistakes } from '../../views/life/mistakes.js';
import { realCluster } from '../../views/life/real-cluster.js';

/** The tests' consumer always logs in with the password `secret`. */
const LOGINS =
  'listener.name.guarded.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required ' +
  `user_${USERS.winnow}="${USERS.winnow}" user_${READER}="secret";`;

async function clusterWithAcls(): Promise<Cluster> {
  const [port] = await freePorts(1);
  const guarded = guardedBroker(port!, true, undefined);
  const broker = await startKafkaBroker({ ...guarded, settings: [...guarded.settings!, LOGINS] });
  await grantRights(broker.address, []);
  const admin = new kafkajs.Kafka({ brokers: [broker.address], logLevel: kafkajs.logLevel.NOTHING }).admin();
  await admin.connect();
  const cluster = await realCluster(broker.address);
  return {
    ...cluster,
    url: brokerUrl(`localhost:${port}`, true, undefined),
    async createTopic(base, view, partitions) {
      await admin.createAcls({ acl: [reading(READER, view)] });
      await cluster.createTopic(base, view, partitions);
    },
    stop: () => Promise.all([admin.disconnect(), cluster.stop()]).then(() => broker.stop()),
  };
}

describe('a private view on a real broker that is changed', () => testMistakes(clusterWithAcls, testSize === 'quick'));
