/** Where `--ui` writes its records: to a real broker if one can be started, and otherwise to files in Kafka's layout. */
import { appendFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { startKafkaBroker } from '../../test/support/kafka/kafka-broker.js';
import { kafkaBatch } from '../../test/support/kafka/kafka-writer.js';

export interface Written {
  readonly key: string;
  readonly value: Buffer;
  /** In milliseconds. */
  readonly timestamp: number;
}

export interface LiveTopics {
  /** The argument for `winnow ui`. */
  readonly input: string;
  write(topic: string, partition: number, records: readonly Written[]): Promise<void>;
  close(): Promise<void>;
}

export function kafkaClient(address: string): Kafka {
  return new Kafka({ clientId: 'demo', brokers: [address], logLevel: logLevel.NOTHING });
}

export async function topicsOnBroker(partitions: Readonly<Record<string, number>>): Promise<LiveTopics> {
  const broker = await startKafkaBroker();
  const kafka = kafkaClient(broker.address);
  const admin = kafka.admin();
  const topics = Object.entries(partitions).map(([topic, numPartitions]) => ({ topic, numPartitions }));
  // The client's own wait fails if the broker doesn't list a topic at once. The producer asks again by itself.
  await admin.createTopics({ topics, waitForLeaders: false }).finally(() => admin.disconnect());
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  return {
    input: `kafka://${broker.address}`,
    async write(topic, partition, records) {
      const messages = records.map((record) => ({ ...record, partition, timestamp: String(record.timestamp) }));
      await producer.send({ topic, messages });
    },
    close: () => producer.disconnect().finally(() => broker.stop()),
  };
}

export function topicsInFolder(folder: string): LiveTopics {
  const ends = new Map<string, number>();
  return {
    input: folder,
    async write(topic, partition, records) {
      const path = join(folder, `${topic}-${partition}`);
      const baseOffset = ends.get(path) ?? 0;
      mkdirSync(path, { recursive: true });
      appendFileSync(join(path, `${'0'.repeat(20)}.log`), kafkaBatch({ baseOffset, records }));
      ends.set(path, baseOffset + records.length);
    },
    close: () => Promise.resolve(),
  };
}
