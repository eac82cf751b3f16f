/**
 * Faults of `@platformatic/kafka` that `platformatic-consumer.ts` works around. Winnow doesn't run here: the library talks
 * straight to the brokers. If a newer version fails one of these tests, remove that workaround and its note in the guide.
 */
import { type EventEmitter, once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { loadPlatformatic } from '../../support/consumers/libraries.js';
import { eventually, Scene, type Topic } from './scene.js';

const TIMEOUT_MS = 300_000;
const SYNC_GROUP = 14;
const { Consumer, connectionsApiChannel } = await loadPlatformatic();

let scene: Scene;
beforeAll(async () => {
  scene = await Scene.start({});
}, TIMEOUT_MS);
afterAll(() => scene.stop(), TIMEOUT_MS);

function open({ name }: Topic, options: object) {
  const common = { bootstrapBrokers: [scene.broker.address], clientId: name, groupId: name, maxWaitTime: 300 };
  const consumer = new Consumer({ ...common, ...options });
  onTestFinished(() => consumer.close(true).catch(() => {}));
  return consumer;
}

it("can't read that its leader epoch is out of date after a broker's restart", { timeout: TIMEOUT_MS }, async () => {
  const topic = await scene.topic(2);
  const consumer = open(topic, { retries: 0 });
  const { id, partitions } = (await consumer.metadata({ topics: [topic.name] })).topics.get(topic.name);
  await scene.broker.restart();
  await scene.log(topic);
  /** Asks as a stream does that got its last records before it saw the new epoch. */
  function fetchOf(numbers: readonly number[]): Promise<unknown> {
    const topics = numbers.map((partition) => {
      const { leaderEpoch } = partitions[partition];
      const epochs = { currentLeaderEpoch: leaderEpoch, lastFetchedEpoch: leaderEpoch };
      return { topicId: id, partitions: [{ partition, fetchOffset: 0n, partitionMaxBytes: 1000, ...epochs }] };
    });
    return consumer.fetch({ node: 1, topics });
  }
  // The broker adds a tagged field to this error. The library doesn't skip it, and takes it for the next partition.
  await expect(fetchOf([0, 1])).rejects.toThrow('Out of bounds');
  await expect(fetchOf([0])).rejects.toMatchObject({ errors: [{ apiId: 'FENCED_LEADER_EPOCH' }] });
});

it('sends no heartbeat after one has failed', { timeout: TIMEOUT_MS }, async () => {
  const consumer = open(await scene.topic(), { retries: 0, heartbeatInterval: 100 });
  await eventually(() => consumer.joinGroup({}));
  const failed = once(consumer, 'consumer:heartbeat:error');
  await scene.broker.kill();
  await failed;
  const later: string[] = [];
  for (const event of ['start', 'error']) consumer.on(`consumer:heartbeat:${event}`, () => later.push(event));
  await scene.broker.restart();
  expect(later).toEqual([]);
});

it('fails a stream before a promise could deliver it, if closed while it joins', { timeout: TIMEOUT_MS }, async () => {
  const topic = await scene.topic();
  const consumer = open(topic, {});
  const closeAtSync = ({ apiKey }: { apiKey: number }): void => {
    if (apiKey === SYNC_GROUP) queueMicrotask(() => consumer.close(true));
  };
  connectionsApiChannel.start.subscribe(closeAtSync);
  onTestFinished(() => void connectionsApiChannel.start.unsubscribe(closeAtSync));
  const errors: Error[] = [];
  await new Promise((resolve, reject) => {
    consumer.consume({ topics: [topic.name] }, (failure: Error | null, stream: EventEmitter) => {
      if (failure) reject(failure);
      else resolve(stream.on('error', (error) => errors.push(error)));
    });
  });
  expect(errors).toMatchObject([{ code: 'PLT_KFK_NETWORK', closed: true }]);
});

it('spends all its retries on the broker that a partition has left', { timeout: TIMEOUT_MS }, async () => {
  await scene.addBrokers(1);
  const topic = await scene.topic();
  const [from] = await scene.official.leaders(topic.name);
  await scene.write(topic, 'x');
  // Even with fresh metadata for every try.
  const consumer = open(topic, { retries: 10, retryDelay: 200, metadataMaxAge: 0 });
  const stream = await consumer.consume({ topics: [topic.name], mode: 'earliest' });
  await once(stream, 'data');
  const failed = once(stream, 'error');
  // The partition leaves once a fetch has chosen its broker. Between two fetches, the library would follow it.
  const fetch = consumer.fetch.bind(consumer);
  const held = await new Promise<unknown[]>((resolve) => (consumer.fetch = (...given: unknown[]) => resolve(given)));
  consumer.fetch = fetch;
  await scene.official.move({ topic: topic.name, nodes: [3 - from!] });
  const folder = join(scene.brokers[from! - 1]!.dataFolder, `${topic.name}-0`);
  await expect.poll(() => existsSync(folder), { timeout: TIMEOUT_MS }).toBe(false);
  fetch(...held);
  const [error] = await failed;
  expect(error.message).toBe('fetch failed 11 times.');
  expect(error.errors.at(-1)).toMatchObject({ errors: [{ apiId: 'NOT_LEADER_OR_FOLLOWER' }] });
});
