/** Spreads the orders of a stage over many small partitions: in many topics, as teams share a cluster, and in one. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { KafkaClient } from '../../../test/support/kafka/kafka-broker-client.js';
import { keyedOrderAt, produceBatches } from './produce-batches.js';

export const MANY = { prefix: 'team-', topics: 200, partitionsEach: 10 } as const;
export const WIDE = { topic: 'orders-wide', partitions: MANY.topics * MANY.partitionsEach } as const;

/** About 16 kB, as in the other topics. */
const BATCH_RECORDS = 28;

export async function fillManyTopics(broker: string, records: number): Promise<void> {
  const { prefix, topics, partitionsEach: partitions } = MANY;
  console.error(`Filling kafka://${broker}/${prefix}* and ${WIDE.topic}`);
  const names = Array.from({ length: topics }, (_, at) => `${prefix}${at}`);
  const client = KafkaClient.start(broker);
  try {
    for (const name of names) await client.createTopic(name, {}, partitions);
    await client.createTopic(WIDE.topic, {}, WIDE.partitions);
  } finally {
    await client.stop();
  }
  // The broker opens new partitions after it has answered, and refuses records until then. kcat waits for the last ones.
  await promisify(execFile)('kcat', ['-C', '-b', broker, '-t', WIDE.topic, '-e', '-q']);
  for (const [at, topic] of names.entries()) {
    const share = { broker, topic, partitions, records: Math.ceil((records - at) / topics) };
    await produceBatches(share, BATCH_RECORDS, (index) => keyedOrderAt(index * topics + at));
  }
  await produceBatches({ broker, ...WIDE, records }, BATCH_RECORDS, keyedOrderAt);
}
