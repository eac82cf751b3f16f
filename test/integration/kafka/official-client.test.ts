/**
 * The broker and the official client that other tests stand on: what the client writes comes back, with transactions,
 * deleted records and a crash.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { KafkaClient } from '../../support/kafka/kafka-broker-client.js';
import { type KafkaBroker, startKafkaBroker } from '../../support/kafka/kafka-broker.js';

let broker: KafkaBroker;
let client: KafkaClient;

beforeAll(async () => {
  broker = await startKafkaBroker();
  client = KafkaClient.start(broker.address);
});

afterAll(async () => {
  await client.stop();
  await broker.stop();
});

it('gives back keys, values, headers and nulls as they were written', async () => {
  const topic = 'kept';
  await client.createTopic(topic);
  const records = [
    {
      key: 'a',
      value: '{"n":1}',
      headers: [
        ['h', 'x'],
        ['h', null],
      ],
      timestamp: 1000,
    },
    { key: null, value: null, headers: [], timestamp: 2000 },
  ] as const;
  expect(await client.produce({ topic, records, config: { 'compression.type': 'lz4' } })).toEqual([0, 1]);
  const read = await client.read({ topic });
  expect(read).toEqual({ start: 0, end: 2, records: records.map((record, offset) => ({ offset, ...record })) });
  expect(await client.offsetForTime({ topic, time: 1500 })).toBe(1);
  expect(existsSync(join(broker.dataFolder, 'kept-0', '00000000000000000000.log'))).toBe(true);
});

it('shows aborted and open transactions only to readers that ask for them', async () => {
  const topic = 'transactions';
  await client.createTopic(topic);
  for (const end of ['abort', 'commit'] as const) {
    await client.produce({ topic, records: [{ value: end }], transaction: end });
    await client.endTransaction(end, end);
  }
  await client.produce({ topic, records: [{ value: 'open' }], transaction: 'open' });
  const values = async (committed: boolean) =>
    (await client.read({ topic, committed })).records.map(({ value }) => value);
  expect(await values(true)).toEqual(['commit']);
  expect(await values(false)).toEqual(['abort', 'commit', 'open']);
});

it('begins at the first record that is left, and keeps what it was given over a crash', async () => {
  const topic = 'deleted';
  await client.createTopic(topic);
  await client.produce({ topic, records: [{ value: '0' }, { value: '1' }, { value: '2' }] });
  expect(await client.deleteRecords({ topic, before: 2 })).toBe(2);
  expect(await client.read({ topic })).toMatchObject({ start: 2, end: 3, records: [{ offset: 2, value: '2' }] });
  await broker.restart();
  // The new start of the log was not on disk yet: Kafka writes it once a minute, and forgets it in a crash.
  expect(await client.read({ topic })).toMatchObject({ start: 0, end: 3 });
});

it('refuses with the reason of the broker', async () => {
  await expect(
    client.produce({ topic: 'nobody', records: [{ value: '' }], config: { 'max.block.ms': 500 } }),
  ).rejects.toThrow(/nobody/);
});
