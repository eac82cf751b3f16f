/** `--key` knows where kcat's three partitioners put a key, which are those of librdkafka, Java and sarama. */
import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, expect, it } from 'vitest';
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

const grep = (topic: string) => winnow(['grep', 'true', `kafka://${broker.address}/${topic}`, '--key', 'é777', '-c']);

it.each(['consistent', 'murmur2', 'fnv1a'])(
  'reads few partitions after %s, and all once some were added',
  async (partitioner) => {
    const topic = `keyed-${partitioner}`;
    await client.createTopic(topic, {}, 13);
    produce(topic, partitioner);
    expect(await grep(topic)).toMatchObject({
      code: 0,
      out: '1\n',
      error: expect.stringContaining('covers only partitions'),
    });
    await client.grow(topic, 17);
    await expect.poll(async () => (await grep(topic)).error, { timeout: 30_000 }).toContain('So all are read');
    produce(topic, partitioner);
    expect(await grep(topic)).toMatchObject({ code: 0, out: '2\n' });
  },
);
