/** `winnow grep`, `winnow scan` and a search on all partitions of a topic on a real broker. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { MAIN, winnow } from '../../support/command.js';
import { serviceWith, stopServices } from '../../support/http-service.js';
import { KafkaClient } from '../../support/kafka/kafka-broker-client.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';

const broker = sharedBroker();
let client: KafkaClient;
let address: string;

/** Record `n` is in partition `n % 3`, and is `10 - n` hours old. */
const send = (n: number, value = `{"n":${n}}`) =>
  client.produce({ topic: 'orders', partition: n % 3, records: [{ value, timestamp: Date.now() - (10 - n) * 3.6e6 }] });
const grep = (...words: string[]) => winnow(['grep', ...words, address]);

beforeAll(async () => {
  client = KafkaClient.start(broker.address);
  address = `kafka://${broker.address}/orders`;
  await client.createTopic('orders', {}, 4);
  for (let n = 0; n < 7; n++) await send(n);
});

afterAll(async () => {
  await client.stop();
});

it('counts and limits over the whole topic, and says where each record is', async () => {
  expect(await grep('-c', 'n > 1')).toEqual({ code: 0, out: '5\n', error: '' });
  expect((await grep('-vnm3', '--newest', 'n == 5')).out).toBe('0:2:{"n":6}\n1:1:{"n":4}\n0:1:{"n":3}\n');
  const { out } = await grep('--json', 'true', '--since', '5h30m', '--until', '4h30m');
  expect(JSON.parse(out)).toMatchObject({ file: address, partition: 2, offset: 1, payload: { n: 5 } });
});

it('lets scan read each partition', async () => {
  const { out, error } = await winnow(['scan', '--count', '--where', 'n > 1', address]);
  expect(out).toBe('5\n');
  expect(error).toContain(`${address}/3: examined 0 `);
});

it('names the partition of a bad record, also while it only counts', async () => {
  await send(7, '{');
  expect(await grep('-c', 'n > 1')).toMatchObject({
    code: 2,
    out: '5\n',
    error: expect.stringContaining('orders: partition 1, offset 2, byte 2: '),
  });
});

it('follows all partitions', async () => {
  const child = spawn(process.execPath, [MAIN, 'grep', '-nm2', 'true', address, '--since', '3h30m', '--follow']);
  onTestFinished(() => void child.kill());
  const closed = once(child, 'close');
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  expect((await lines.next()).value).toBe('1:2:{');
  await send(8);
  expect((await lines.next()).value).toBe('2:2:{"n":8}');
  expect((await closed)[0]).toBe(0);
});

it('says so if there are no records, or an open transaction hides some', async () => {
  await client.createTopic('payments', {}, 2);
  const search = () => winnow(['grep', 'true', `kafka://${broker.address}/payments`]);
  expect(await search()).toMatchObject({ code: 1, error: expect.stringContaining('payments: there are no records.') });
  await client.produce({ topic: 'payments', partition: 1, transaction: 'open', records: [{ value: '{}' }] });
  expect(await search()).toMatchObject({
    code: 2,
    error: expect.stringContaining('an open transaction hides the newest records of partition 1'),
  });
});

it('finds the present states after the topic got another partition', async () => {
  await client.createTopic('states', {}, 1);
  const write = (partition: number, key: string, value: string | null) =>
    client.produce({ topic: 'states', partition, records: [{ key, value }] });
  for (const key of ['a', 'b', 'c']) await write(0, key, `"${key} open"`);
  await client.grow('states', 2);
  await write(1, 'a', '"a paid"');
  await write(1, 'b', null);
  const latest = async (...words: string[]) =>
    (await winnow(['grep', 'true', `kafka://${broker.address}/states`, '--latest', ...words])).out;
  expect([await latest(), await latest('--key', 'a')]).toEqual(['"c open"\n"a paid"\n', '"a paid"\n']);
});

it('finds a late record that was written after the broker had stopped setting the times', async () => {
  await client.createTopic('readings', { 'message.timestamp.type': 'LogAppendTime' }, 1);
  const write = (count: number, timestamp: number) =>
    client.produce({
      topic: 'readings',
      partition: 0,
      records: Array.from({ length: count }, () => ({ value: '{}', timestamp })),
    });
  const hourAgo = Date.now() - 3.6e6;
  await write(10_000, hourAgo);
  await client.configureTopic('readings', 'message.timestamp.type', 'CreateTime');
  const count = async () =>
    (await winnow(['grep', '-c', 'true', `kafka://${broker.address}/readings`, '--until', '30m'])).out;
  expect(await count()).toBe('0\n');
  await write(1, hourAgo);
  await write(1, Date.now());
  expect(await count()).toBe('1\n');
});

it('tells of an open transaction also with a match, in grep, scan and preview', async () => {
  await client.createTopic('quotes', {}, 1);
  await client.produce({ topic: 'quotes', partition: 0, records: [{ value: '{}' }] });
  await client.produce({ topic: 'quotes', partition: 0, transaction: 'open', records: [{ value: '{}' }] });
  for (const words of [
    ['grep', '--until', 'now', 'true'],
    ['scan', '--where', 'true'],
    ['preview', '--where', 'true'],
  ]) {
    const { code, out, error } = await winnow([...words, `kafka://${broker.address}/quotes`]);
    // A preview reads only a sample anyway.
    expect([code, out + error]).toEqual([
      words[0] === 'preview' ? 0 : 2,
      expect.stringContaining('an open transaction hides the'),
    ]);
  }
});

it('names the partitions with an open transaction to a search over HTTP that found nothing', async () => {
  await client.createTopic('refunds', {}, 2);
  await client.produce({ topic: 'refunds', partition: 1, transaction: 'open', records: [{ value: '{}' }] });
  const service = await serviceWith({ WINNOW_BROKERS_MAIN: `kafka://${broker.address}` });
  onTestFinished(stopServices);
  const lastFrame = async (more = {}) => {
    const source = { stream: 'main', topic: 'refunds' };
    const body = JSON.stringify({ source, broker: 'main', dialect: 'cel', filter_text: 'false', ...more });
    const headers = { 'content-type': 'application/json' };
    const reply = await fetch(`${service.address}/v1/search`, { method: 'POST', headers, body });
    return JSON.parse((await reply.text()).trim().split('\n').at(-1)!);
  };
  expect(await lastFrame()).toMatchObject({ frame: 'end', is_complete: false, held_back: [1] });
  const uncommitted = await lastFrame({ isolation: 'uncommitted' });
  expect([uncommitted.totals.examined, uncommitted.held_back]).toEqual([1, undefined]);
});

it('counts the offsets that an open transaction hides in the page and the last frame of a scan', async () => {
  await client.createTopic('bids', {}, 1);
  await client.produce({ topic: 'bids', partition: 0, records: [{ value: '{}' }] });
  await client.produce({ topic: 'bids', partition: 0, transaction: 'open', records: [{ value: '{}' }] });
  await client.produce({ topic: 'bids', partition: 0, records: [{ value: '{}' }] });
  const service = await serviceWith({ WINNOW_BROKERS_MAIN: `kafka://${broker.address}` });
  onTestFinished(stopServices);
  const lastLine = async (more = {}, accept = 'application/json') => {
    const place = { source: { stream: 'main', topic: 'bids' }, broker: 'main', partition_id: 0 };
    const filters = [{ id: 'f', dialect: 'cel', filter_text: 'true' }];
    const body = JSON.stringify({ v: 1, ...place, filters, start: 'first', ...more });
    const headers = { 'content-type': 'application/json', accept };
    const reply = await fetch(`${service.address}/v1/scan`, { method: 'POST', headers, body });
    return JSON.parse((await reply.text()).trim().split('\n').at(-1)!);
  };
  expect(await lastLine()).toMatchObject({ matched: 1, held_back: 2 });
  expect(await lastLine({ start: { offset: 1 }, wait_ms: 50 })).toMatchObject({ matched: 0, held_back: 2 });
  expect(await lastLine({ start: { timestamp: Date.now() * 2000 } })).toMatchObject({ matched: 0, held_back: 2 });
  expect(await lastLine({ pages: 0 }, 'application/x-ndjson')).toMatchObject({
    frame: 'end',
    filters: [{ held_back: 2 }],
  });
  expect(await lastLine({ isolation: 'uncommitted' })).not.toHaveProperty('held_back');
});
