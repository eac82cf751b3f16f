/** Real consumers read a topic through a proxy that only forwards the batches of scans (`forwarding-proxy.ts`). */
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { Driver } from '../../support/consumers/driver.js';
import { serviceWith, stopServices } from '../../support/http-service.js';
import { KafkaClient, type ProduceRequest } from '../../support/kafka/kafka-broker-client.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';
import { startForwardingProxy } from './forwarding-proxy.js';

const topic = 'forwarded-pages';
const broker = sharedBroker();
const client = KafkaClient.start(broker.address);
const drivers = {
  java: new Driver('java'),
  librdkafka: new Driver('librdkafka'),
  kafkajs: new Driver('kafkajs'),
  'kafka-go': new Driver('kafka-go'),
};

afterAll(() => Promise.all([client.stop(), ...Object.values(drivers).map((driver) => driver.stop()), stopServices()]));

const WAIT = { timeout: 60_000, interval: 100 };

/** Writes a match for each `x` of the pattern, and a rejected record for each `.`. */
async function produce(pattern: string, more: Partial<ProduceRequest> = {}, padBytes = 20): Promise<void> {
  const records = Array.from(pattern, (mark, at) => ({
    key: `key-${at}`,
    value: JSON.stringify({ isMatch: mark === 'x', pad: 'p'.repeat(padBytes) }),
    headers: [['at', String(at)] as const],
  }));
  await client.produce({ topic, records, ...more });
}

it('gives Java and librdkafka exactly the matches, and leads them to the end of the topic', async () => {
  await client.createTopic(topic);

  // This is longer than the 1 MiB of a Fetch, whose last batch is then cut off.
  await produce('.'.repeat(80), {}, 15_000);
  for (const codec of ['gzip', 'snappy', 'lz4', 'zstd']) {
    await produce('..x...xx..'.repeat(15), { config: { 'compression.type': codec } });
  }
  await produce('.x.x.', { transaction: `${topic}-a` });
  await produce('x..x.', { transaction: `${topic}-b` });
  await client.endTransaction(`${topic}-a`, 'abort');
  await client.endTransaction(`${topic}-b`, 'commit');
  await client.configureTopic(topic, 'message.timestamp.type', 'LogAppendTime');
  for (let batch = 0; batch < 4; batch++) await produce('.x.');
  await produce('.'.repeat(1200));
  await produce('.x.', { transaction: `${topic}-a` });
  await produce('x..');

  // These budgets end pages inside batches, and make a dozen pages in a row that have only a marker.
  const proxy = await startForwardingProxy(broker.address, await serviceWith(), {
    filters: [{ id: 'reader', dialect: 'cel', filter_text: 'isMatch' }],
    count: 20,
    max_examined: 90,
  });
  onTestFinished(proxy.stop);
  const readers = (['java', 'librdkafka'] as const).flatMap((library) =>
    (['read_committed', 'read_uncommitted'] as const).map((isolation) => {
      const group = `${topic}-${library}-${isolation}`;
      // With these values, both libraries commit as they do by default.
      const commits = library === 'java' ? 'position' : 'records';
      const consumer = drivers[library].open({
        address: proxy.address,
        topic,
        clientId: group,
        group,
        isolation,
        commits,
      });
      return { group, consumer, committed: isolation === 'read_committed' };
    }),
  );

  async function expectAllAtEnd(): Promise<void> {
    for (const committed of [true, false]) {
      const { end, records } = await client.read({ topic, committed });
      const matches = records.filter(({ value }) => value!.includes('true')).map((one) => ({ partition: 0, ...one }));
      for (const { group, consumer } of readers.filter((reader) => reader.committed === committed)) {
        await vi.waitFor(() => {
          expect([...proxy.errors, ...consumer.errors]).toEqual([]);
          expect(proxy.fetchOffsets.get(group), consumer.describe()).toBe(end);
          expect(consumer.records).toEqual(matches);
        }, WAIT);
      }
    }
  }

  await expectAllAtEnd();
  await client.endTransaction(`${topic}-a`, 'commit');
  // The producer's next transaction begins only after the marker of the last one is written, so the end is then known.
  await produce('.x...', { transaction: `${topic}-a` });
  await expectAllAtEnd();
});

it('gives kafkajs and kafka-go exactly the matches, if the proxy itself skips pages without a match', async () => {
  const skipped = `${topic}-skipped`;
  await client.createTopic(skipped);
  await produce(`.x.x${'.'.repeat(40)}x${'.'.repeat(40)}`, { topic: skipped });
  const scan = { filters: [{ id: 'reader', dialect: 'cel', filter_text: 'isMatch' }], max_examined: 10 };
  const proxy = await startForwardingProxy(broker.address, await serviceWith(), scan, true);
  onTestFinished(proxy.stop);
  const readers = (['kafkajs', 'kafka-go'] as const).map((library) => {
    const group = `${skipped}-${library}`;
    return {
      group,
      consumer: drivers[library].open({ address: proxy.address, topic: skipped, clientId: group, group }),
    };
  });

  async function expectAllAt(end: number, matches: number[]): Promise<void> {
    for (const { group, consumer } of readers) {
      await vi.waitFor(() => {
        expect([...proxy.errors, ...consumer.errors]).toEqual([]);
        expect(
          consumer.records.map(({ offset }) => offset),
          consumer.describe(),
        ).toEqual(matches);
        expect(proxy.fetchOffsets.get(group), consumer.describe()).toBe(end);
      }, WAIT);
    }
  }

  await expectAllAt(85, [1, 3, 44]);
  await produce('.x.', { topic: skipped });
  await expectAllAt(88, [1, 3, 44, 86]);
});
