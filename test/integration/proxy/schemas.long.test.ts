/** Real consumers behind the proxy, while a producer's schema evolves and the registry fails. Nobody intervenes. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import kafkajs, { type Message } from 'kafkajs';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { winnow } from '../../support/command.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';
import { MockRegistry } from '../../support/mock-registry.js';
import { eventually, Scene } from './scene.js';

const TIMEOUT_MS = 300_000;
const LIBRARIES = ['java', 'librdkafka', 'kafkajs'] as const;
const QUANTITIES = [1, 9, 5, 6];

const registry = new MockRegistry();
let scene: Scene;
beforeAll(async () => {
  scene = await Scene.on(sharedBroker());
  await scene.listen({ WINNOW_SCHEMAS_REGISTRY_URL: (await registry.start()).url });
}, TIMEOUT_MS);
afterAll(async () => {
  await scene.closeConsumers();
  await Promise.all([scene.stop(), registry.stop()]);
}, TIMEOUT_MS);

/**
 * Registers a version, and returns a record for each quantity. Each version has one more field before `qty`, and they
 * are all 1, so another version's schema finds the wrong quantity.
 */
function release(version: number): Message[] {
  const id = 100 + version;
  const guid = `00000000-0000-4000-0000-${String(version).padStart(12, '0')}`;
  const names = [...Array.from({ length: version }, (_, index) => `added${index}`), 'qty'];
  const schema = { type: 'record', name: 'Order', fields: names.map((name) => ({ name, type: 'int' })) };
  registry.add(id, JSON.stringify(schema), [], undefined, { guid });
  const frames = [Buffer.of(0, 0, 0, 0, id), Buffer.from(`01${guid.replaceAll('-', '')}`, 'hex')];
  return QUANTITIES.map((qty, index) => {
    const datum = Buffer.concat([Buffer.alloc(version, 2), Buffer.of(2 * qty)]);
    const place = (version + index) % 3;
    if (place === 2) return { value: Buffer.concat([frames[0]!, datum]) };
    return { value: datum, headers: { __value_schema_id: frames[place]! } };
  });
}

it('consumers get every match once, through 20 versions and an outage', { timeout: TIMEOUT_MS }, async () => {
  const topic = await scene.topic(2);
  const filter = { dialect: 'cel', filter: 'qty > 5' } as const;
  const groups = await Promise.all(LIBRARIES.map((library) => scene.group(topic, library, filter)));
  const consumers = LIBRARIES.map((library, index) => scene.open(library, topic, { group: groups[index]! }));
  const { Kafka, logLevel, Partitioners } = kafkajs;
  const producer = new Kafka({ brokers: [scene.broker.address], logLevel: logLevel.NOTHING }).producer({
    createPartitioner: Partitioners.DefaultPartitioner,
  });
  await producer.connect();
  onTestFinished(() => producer.disconnect());

  const ends = [0, 0];
  const write = async (partition: number, version: number): Promise<void> => {
    await producer.send({ topic: topic.name, messages: release(version).map((one) => ({ ...one, partition })) });
    ends[partition]! += QUANTITIES.length;
  };
  /** In each partition, the matches are the odd offsets. */
  const expectMatchesBelow = (...bounds: number[]) =>
    eventually(() => {
      const wanted = bounds.map((bound) => Array.from({ length: bound / 2 }, (_, index) => 2 * index + 1));
      for (const { records, errors } of consumers) {
        const got = topic.partitions.map((id) => records.filter(({ partition }) => partition === id));
        expect([got.map((some) => some.map(({ offset }) => offset)), errors]).toEqual([wanted, []]);
      }
    });

  for (let version = 1; version <= 10; version++) await write(0, version);
  await expectMatchesBelow(...ends);

  registry.isDown = true;
  await write(0, 10);
  const waitsAt = ends[0]!;
  for (let version = 11; version <= 15; version++) await write(0, version);
  await eventually(async () => {
    const metrics = await (await fetch(`${scene.httpAddress}/metrics`)).text();
    const waiting = new RegExp(
      `^winnow_group_waiting_offset.*partition="0",reason="schema_pending"} ${waitsAt}$`,
      'gm',
    );
    expect(metrics.match(waiting)).toHaveLength(groups.length);
  });
  await write(1, 3);
  await expectMatchesBelow(waitsAt, ends[1]!);
  const config = join(scene.folder, 'kafka.toml');
  writeFileSync(config, `[kafka]\nlisten = "${scene.address}"\nbroker = "${scene.broker.address}"\n`);
  const checked = await winnow(['kafka', 'check', '--address', scene.httpAddress, '--config', config]);
  expect(checked).toMatchObject({
    code: 1,
    out: expect.stringMatching(/waits in .*schema_pending.*goes on by itself/),
  });

  registry.isDown = false;
  for (let version = 16; version <= 20; version++) await write(version % 2, version);
  await expectMatchesBelow(...ends);
  for (const group of groups) await scene.expectCommitted(group, { 0: ends[0]!, 1: ends[1]! });
  await expectMatchesBelow(...ends);
  for await (const status of scene.winnow.groups()) {
    expect([status.last_fault, status.waiting, status.left_out]).toEqual([undefined, undefined, undefined]);
  }
});
