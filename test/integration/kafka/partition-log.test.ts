/**
 * Reading partitions over the Kafka protocol, from a real broker: what its own client says of a partition, ours says too.
 */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { KafkaLog } from '../../../src/connectors/kafka/client/kafka-log.js';
import { PartitionLog } from '../../../src/connectors/kafka/client/partition-log.js';
import { CLUSTER_METADATA } from '../../../src/connectors/kafka/client/requests.js';
import { BROKER_CHUNK_BYTES } from '../../../src/core/limits/broker-limits.js';
import { type BrokerSettings, readBrokerUrl } from '../../../src/config/broker-url.js';
import { KafkaClient } from '../../support/kafka/kafka-broker-client.js';
import { KAFKA_PASSWORD, KAFKA_USER } from '../../support/kafka/kafka-broker-security.js';
import { type KafkaBroker, startKafkaBroker } from '../../support/kafka/kafka-broker.js';

let broker: KafkaBroker;
let client: KafkaClient;
let cluster: KafkaLog;
const { signal } = new AbortController();

beforeAll(async () => {
  broker = await startKafkaBroker({ isSecured: true });
  client = KafkaClient.start(broker.address);
  cluster = clusterAt(`kafka://${broker.address}`);
});

afterAll(async () => {
  await cluster.close();
  await client.stop();
  await broker.stop();
});

function clusterAt(url: string): KafkaLog {
  return new KafkaLog('main', readBrokerUrl(url) as BrokerSettings);
}

function open(topic: string, isCommitted = true, partition = 0): Promise<PartitionLog> {
  return PartitionLog.open(cluster, { topic, partition, isCommitted }, signal);
}

it('a topic has no partitions until it is created', async () => {
  expect(await cluster.partitionCount({ stream: 'main', topic: 'later' }, signal)).toBe(0);
  await client.createTopic('later');
  await expect
    .poll(() => cluster.partitionCount({ stream: 'main', topic: 'later' }, signal), { timeout: 10_000 })
    .toBe(1);
});

describe('a partition', () => {
  it('begins and ends where the official client says', async () => {
    const topic = 'ends';
    const topicId = await client.createTopic(topic);
    await client.produce({ topic, records: [1, 2, 3, 4].map((timestamp) => ({ value: 'x', timestamp })) });
    await client.produce({ topic, records: [{ value: 'open' }], transaction: 'ends' });
    await client.deleteRecords({ topic, before: 2 });
    for (const isCommitted of [true, false]) {
      const log = await open(topic, isCommitted);
      const { start, end } = await client.read({ topic, committed: isCommitted });
      expect([log.topicId, await log.start(signal), await log.end(signal)]).toEqual([topicId, start, end]);
      expect(await log.highWatermark(signal)).toBe(5);
      expect(await log.offsetAt(4000, signal)).toBe(3);
      // The record of now is in another segment than those of 1970, and a reply never holds two.
      expect(await log.read(2, BROKER_CHUNK_BYTES, signal)).toMatchObject({ logStart: start, end, nextOffset: 4 });
    }
  });

  it('tells which transactions were aborted, and where they end', async () => {
    const topic = 'aborted';
    await client.createTopic(topic);
    for (const end of ['abort', 'commit', 'abort'] as const) {
      await client.produce({ topic, records: [{ value: 'a' }, { value: 'b' }], transaction: 'same' });
      await client.endTransaction('same', end);
    }
    // The broker writes a transaction's marker after it has answered.
    await expect.poll(async () => (await open(topic)).end(signal), { timeout: 30_000 }).toBe(9);
    const { aborted, nextOffset } = await (await open(topic)).read(0, BROKER_CHUNK_BYTES, signal);
    expect(nextOffset).toBe(9);
    expect(aborted).toMatchObject([
      { firstOffset: 0, lastOffset: 2 },
      { firstOffset: 6, lastOffset: 8 },
    ]);
    expect((await (await open(topic, false)).read(0, BROKER_CHUNK_BYTES, signal)).aborted).toEqual([]);
  });

  it('is read in chunks of whole batches', async () => {
    const topic = 'chunks';
    await client.createTopic(topic);
    const records = Array.from({ length: 1_000 }, (_, index) => ({ value: `${index} `.repeat(2_000) }));
    for (let round = 0; round < 2; round += 1) await client.produce({ topic, records });
    const log = await open(topic);
    let [offset, bytes, chunks] = [0, 0, 0];
    for (;;) {
      const chunk = await log.read(offset, BROKER_CHUNK_BYTES, signal);
      if (chunk.nextOffset === offset) break;
      bytes += chunk.bytes.length;
      offset = chunk.nextOffset;
      chunks += 1;
    }
    expect(offset).toBe(2_000);
    expect(chunks).toBeGreaterThan(2);
    expect(bytes).toBeGreaterThan(10_000_000);
  });

  it('ends with its topic: another one of the same name is not read on', async () => {
    const topic = 'anew';
    await client.createTopic(topic);
    const log = await open(topic);
    await client.produce({ topic, records: [{ value: 'old' }] });
    expect((await log.read(0, BROKER_CHUNK_BYTES, signal)).nextOffset).toBe(1);
    await client.deleteTopic(topic);
    await client.createTopic(topic);
    await client.produce({ topic, records: [{ value: 'new' }] });
    await expect(log.read(0, BROKER_CHUNK_BYTES, signal)).rejects.toMatchObject({ code: 'source_changed' });
  });

  it('is refused beyond its end, and where there is none', async () => {
    const topic = 'short';
    await client.createTopic(topic);
    await expect((await open(topic)).read(7, BROKER_CHUNK_BYTES, signal)).rejects.toMatchObject({
      code: 'source_changed',
      message: 'Partition 0 of topic short ends at offset 0, before offset 7. Start at an earlier offset.',
    });
    await expect(open(topic, true, 3)).rejects.toMatchObject({
      code: 'not_found',
      message: /no partition 3: it has 1/,
    });
    await expect(open('nowhere')).rejects.toMatchObject({ code: 'not_found', message: /no topic nowhere/ });
  });
});

describe('a login', () => {
  const url = (user: string, password: string, sasl: string): string =>
    `kafkas://${encodeURIComponent(user)}:${encodeURIComponent(password)}@${broker.secure!.address}?sasl=${sasl}&ca=${broker.secure!.ca}`;

  async function topicSeenBy(address: string): Promise<number> {
    const other = clusterAt(address);
    try {
      const name = { topic: 'guarded', partition: 0, isCommitted: true };
      return await (await PartitionLog.open(other, name, signal)).end(signal);
    } finally {
      await other.close();
    }
  }

  beforeAll(async () => {
    await client.createTopic('guarded');
    await client.createUser('a=b,c', 'üµ²%/:@');
  });

  it('opens the cluster by PLAIN and SCRAM, over TLS', async () => {
    expect(await topicSeenBy(url(KAFKA_USER, KAFKA_PASSWORD, 'plain'))).toBe(0);
    expect(await topicSeenBy(url('a=b,c', 'üµ²%/:@', 'scram-sha-256'))).toBe(0);
    expect(await topicSeenBy(url('a=b,c', 'üµ²%/:@', 'scram-sha-512'))).toBe(0);
  });

  it('is refused with the name of the user, and never with the password', async () => {
    const reasons = {
      plain: 'Authentication failed: Invalid username or password',
      'scram-sha-512':
        'Authentication failed during authentication due to invalid credentials with SASL mechanism SCRAM-SHA-512',
    };
    for (const [sasl, reason] of Object.entries(reasons)) {
      const refused = topicSeenBy(url('mallory', 'hunter2', sasl));
      await expect(refused).rejects.toMatchObject({
        code: 'unavailable',
        message: `Broker main (${broker.secure!.address}) refuses the user mallory or the password. Check both in the broker's URL or client file. The broker says: "${reason}".`,
      });
    }
  });

  it('says what is wrong with the way to the broker', async () => {
    const { address, ca } = broker.secure!;
    await expect(topicSeenBy(`kafka://${address}`)).rejects.toThrow(/speaks TLS: write kafkas:/);
    const withoutTls = clusterAt(`kafkas://${broker.address}`);
    const asked = withoutTls.send(undefined, CLUSTER_METADATA);
    await expect(asked).rejects.toThrow(/If it doesn't use TLS, write kafka:/);
    await expect(topicSeenBy(`kafkas://${address}`)).rejects.toThrow(/certificate that isn't trusted/);
    const byAddress = address.replace('localhost', '127.0.0.1');
    await expect(topicSeenBy(`kafkas://${byAddress}?ca=${ca}`)).rejects.toThrow(/certificate for another host/);
  });
});
