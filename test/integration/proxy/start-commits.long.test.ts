/** What Winnow's commit at a group's start must leave as it was, with a real broker, librdkafka and Kafka's tool (docs/contract/kafka-progress.md). */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { confluentFolder } from '../../support/consumers/libraries.js';
import { releaseTest } from '../../support/release-test.js';
import { writeKafkaTools } from '../../support/kafka/kafka-broker-tools.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';
import { Scene } from './scene.js';

const execute = promisify(execFile);
let scene: Scene;

beforeAll(async () => {
  scene = await Scene.on(sharedBroker());
  await scene.listen();
}, 300_000);
afterAll(() => scene.stop());

/** A view of one partition that starts with these records, and a group that reads it. */
async function groupOn(pattern: string, mode: string, settings: object) {
  const base = await scene.topic();
  if (pattern !== '') await scene.write(base, pattern);
  const { name } = await scene.view(base);
  const run = async (more = {}) => {
    const all = JSON.stringify({ 'group.id': name, ...settings, ...more });
    const words = [join(import.meta.dirname, 'read_once.py'), scene.address, name, mode, all];
    return JSON.parse(
      (await execute('python3', words, { env: { ...process.env, PYTHONPATH: confluentFolder() } })).stdout,
    );
  };
  const passRetention = (before: number) => scene.official.deleteRecords({ topic: base.name, partition: 0, before });
  return { name, run, passRetention, write: (more: string) => scene.write(base, more) };
}

describe.concurrent('librdkafka', { timeout: 300_000 }, () => {
  it.for([
    ['classic', '.....'],
    ['consumer', '.....'],
    ['classic', ''],
  ])('gives a job that reads up to the end each match in its next run (%s, %j)', async ([protocol, pattern]) => {
    const group = await groupOn(pattern!, 'up to the end', {
      'auto.offset.reset': 'earliest',
      'group.protocol': protocol,
    });
    const first = pattern!.length;
    expect(await group.run()).toEqual([]);
    await group.write('x....');
    expect(await group.run()).toEqual([first]);
    await group.passRetention(first + 3);
    await group.write('x');
    expect(await group.run()).toEqual([first + 5]);
  });

  it('still gives the error of auto.offset.reset=error, without a commit and if retention took a match', async () => {
    const group = await groupOn('x....', 'plain', { 'auto.offset.reset': 'error' });
    expect([await group.run(), await group.run()]).toEqual([['_AUTO_OFFSET_RESET'], ['_AUTO_OFFSET_RESET']]);
    expect(await group.run({ 'auto.offset.reset': 'earliest' })).toEqual([0]);
    await group.passRetention(3);
    expect(await group.run()).toEqual([]);
    await group.write('x.');
    await group.passRetention(6);
    expect(await group.run()).toEqual(['_AUTO_OFFSET_RESET']);
  });

  it('gets a match once, if a static member commits it in a transaction', async () => {
    const group = await groupOn('.....', 'transactions', { 'group.instance.id': 'one' });
    expect(await group.run()).toEqual([]);
    await group.write('.x.');
    expect([await group.run(), await group.run()]).toEqual([[6], []]);
    expect(await scene.official.committed(group.name)).toEqual({ 0: 7 });
  });
});

releaseTest("kafka-consumer-groups shows the lag from a group's start, and can reset and delete it", async () => {
  writeKafkaTools(scene.folder);
  const group = await groupOn('x....', 'plain', {});
  const tool = async (...words: string[]) => {
    const all = ['--bootstrap-server', scene.address, '--group', group.name, ...words];
    return (await execute(join(scene.folder, 'kafka-consumer-groups'), all)).stdout;
  };
  expect(await group.run()).toEqual([]);
  await group.write('x.');
  expect(await tool('--describe')).toMatch(new RegExp(`${group.name} +0 +5 +7 +2`));
  await tool('--reset-offsets', '--topic', group.name, '--to-latest', '--execute');
  expect(await tool('--describe')).toMatch(new RegExp(`${group.name} +0 +7 +7 +0`));
  await tool('--delete');
  expect(await group.run()).toEqual([]);
  await group.write('x.');
  await tool('--delete');
  expect(await group.run()).toEqual([]);
  await tool('--delete');
  expect(await group.run({ 'auto.offset.reset': 'earliest' })).toEqual([0, 5, 7]);
});
