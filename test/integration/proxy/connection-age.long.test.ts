/** What `kafka.connection_age` does to real clients, on two brokers and on one. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { KafkaClient } from '../../support/kafka/kafka-broker-client.js';
import { startBalancer } from './balancer.js';
import { isWanted, Scene } from './scene.js';

const HOST = '127.0.0.2';
const MOVES = 6;

/** Puts a balancer before the proxy. Returns how many connections the proxy has closed, by their client ids. */
async function listenWithAge(scene: Scene, clientIds: readonly string[]): Promise<Record<string, number>> {
  const moved = Object.fromEntries(clientIds.map((id) => [id, 0]));
  await scene.listen({
    WINNOW_KAFKA_LISTEN: `${HOST}:${scene.ports[0]}`,
    WINNOW_KAFKA_ADVERTISED_HOST: '127.0.0.1',
    WINNOW_KAFKA_CONNECTION_AGE: '2s',
  });
  const stop = await startBalancer(scene.ports, [HOST], (client, server) =>
    client.once('data', (first: Buffer) => {
      const id = clientIds.find((one) => first.includes(one));
      server.on('end', () => id && !client.readableEnded && !client.destroyed && moved[id]++);
    }),
  );
  onTestFinished(stop);
  return moved;
}

/** The coordinator stores a record for each generation, whose key has version 2. */
async function generationsOf(scene: Scene, group: string): Promise<number> {
  const { records } = await scene.official.read({ topic: '__consumer_offsets', partition: 0 });
  return records.filter(({ key }) => key?.startsWith('\0\x02') && key.endsWith(group)).length;
}

it.each([2, 1])('on %i brokers, no group rebalances and no producer moves', { timeout: 300_000 }, async (brokers) => {
  const scene = await Scene.start({ brokers });
  onTestFinished(() => scene.stop());
  const moved = await listenWithAge(scene, ['of-java', 'of-librdkafka', 'of-kafkajs', 'of-producer']);
  const base = await scene.topic(2);
  const view = await scene.view(base);
  const libraries = ['java', 'librdkafka', 'kafkajs'] as const;
  const consumers = libraries.map((group) => scene.open(group, view, { group, clientId: `of-${group}` }));
  const generations = (): Promise<number[]> => Promise.all(libraries.map((group) => generationsOf(scene, group)));
  await vi.waitUntil(() => consumers.every(({ assigned }) => assigned.length > 0), 60_000);
  const atStart = await generations();
  expect(atStart).not.toContain(0);
  const producer = KafkaClient.start(scene.address);
  onTestFinished(() => producer.stop());
  const config = { 'client.id': 'of-producer' };
  const isOver = async (): Promise<boolean> => {
    for (const partition of base.partitions)
      await producer.produce({ topic: base.name, partition, records: scene.records('x.'), config });
    return moved['of-librdkafka'] >= MOVES && (brokers === 1 || moved['of-java'] >= MOVES);
  };
  await vi.waitUntil(isOver, { timeout: 120_000, interval: 200 });

  const wanted = (await scene.log(base)).records.filter(isWanted);
  for (const { records } of consumers) await vi.waitFor(() => expect(records).toHaveLength(wanted.length), 60_000);
  expect(await generations()).toEqual(atStart);
  expect(moved).toMatchObject({ 'of-producer': 0, 'of-kafkajs': 0, ...(brokers === 1 && { 'of-java': 0 }) });
});
