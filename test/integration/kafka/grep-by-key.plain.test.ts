/** `--key` knows where kcat's three partitioners put a key, which are those of librdkafka, Java and sarama. */
import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { usualPartitions } from '../../../src/search/by-key/partitioners.js';
import { winnow } from '../../support/command.js';
import { KafkaClient } from '../../support/kafka/kafka-broker-client.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';

const broker = sharedBroker();
let client: KafkaClient;

beforeAll(() => void (client = KafkaClient.start(broker.address)));
afterAll(() => client.stop());

/** Keys have each length modulo 4, and bytes with their top bit. */
function produce(topic: string, partitioner: string): void {
  const input = Array.from({ length: 2000 }, (_, n) => `${'é'.repeat(n % 2)}${n}={"by":"${partitioner}"}\n`).join('');
  execFileSync('kcat', ['-P', '-b', broker.address, '-t', topic, '-K=', '-X', `partitioner=${partitioner}`], { input });
}

const grep = (topic: string) => winnow(['grep', 'true', `kafka://${broker.address}/${topic}`, '--key', 'é777', '-n']);

it.each(['consistent', 'murmur2', 'fnv1a'])(
  'expects the key where %s puts it, and finds all its records once partitions were added',
  async (partitioner) => {
    const topic = `keyed-${partitioner}`;
    await client.createTopic(topic, {}, 13);
    produce(topic, partitioner);
    const { out } = await grep(topic);
    expect(usualPartitions(Buffer.from('é777'), 13)).toContain(Number.parseInt(out));
    await client.grow(topic, 17);
    await expect.poll(() => client.leaders(topic), { timeout: 30_000 }).toHaveLength(17);
    produce(topic, partitioner);
    expect(await grep(topic)).toEqual({
      code: 0,
      out: expect.stringMatching(`^${out.slice(0, out.indexOf('{'))}.*\n.*\n$`),
      error: '',
    });
  },
);
