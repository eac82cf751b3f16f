/**
 * A fault of `@platformatic/kafka` that `platformatic-consumer.ts` works around. Winnow doesn't run here: the library talks
 * straight to the broker. If a newer version fails this test, remove that workaround and its note in the guide.
 */
import type { EventEmitter } from 'node:events';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { loadPlatformatic } from '../../support/consumers/libraries.js';
import { Scene, type Topic } from './scene.js';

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
