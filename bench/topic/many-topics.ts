/** Spreads the orders of a stage over many small topics, as in a cluster that many teams share. */
import { KafkaClient } from '../../test/support/kafka/kafka-broker-client.js';
import { keyedOrderAt, produceBatches } from './produce-batches.js';

export const MANY = { prefix: 'team-', topics: 200, partitionsEach: 10 } as const;

/** About 16 kB, as in the other topics. */
const BATCH_RECORDS = 28;

export async function fillManyTopics(broker: string, records: number): Promise<void> {
  const { prefix, topics, partitionsEach: partitions } = MANY;
  console.error(`Filling kafka://${broker}/${prefix}*`);
  const names = Array.from({ length: topics }, (_, at) => `${prefix}${at}`);
  const client = KafkaClient.start(broker);
  try {
    for (const name of names) await client.createTopic(name, {}, partitions);
  } finally {
    await client.stop();
  }
  for (const [at, topic] of names.entries()) {
    const share = { broker, topic, partitions, records: Math.ceil((records - at) / topics) };
    await produceBatches(share, BATCH_RECORDS, (index) => keyedOrderAt(index * topics + at));
  }
}
