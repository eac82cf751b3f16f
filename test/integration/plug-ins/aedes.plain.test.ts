/** The plug-in of examples/aedes/ in real Aedes, with ordinary MQTT clients and a whole service. */
import { spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { WebSocketServer } from 'ws';
import { filterByContent } from '../../../examples/aedes/content-filter.js';
import { eventually, serviceWith, stat, stopServices } from '../../support/http-service.js';
import { TEST_SETTINGS } from '../../support/test-settings.js';
import { connect, startAedes } from './aedes-broker.js';
import { KEYS } from './keys.js';
import { Relay } from './relay.js';

afterEach(stopServices);

async function subscribe(url: string, username: string | undefined, qos: 0 | 1 | 2 = 0) {
  const client = await connect(url, { username });
  const got: string[] = [];
  client.on('message', (topic, payload) => got.push(`${topic} ${payload.toString('hex')}`));
  await client.subscribeAsync('orders/#', { qos });
  return { client, got };
}

const shown = (topic: string, payload: string | Buffer) => `${topic} ${Buffer.from(payload).toString('hex')}`;

it.each([0, 1] as const)(
  'gives ten subscribers exactly their messages in order, and slows the publisher, while Winnow restarts (QoS %i)',
  async (qos) => {
    const relay = await Relay.start();
    const aedes = await startAedes(relay.address);
    const tenants = await Promise.all(
      Array.from({ length: 10 }, (_, n) => subscribe(aedes.url, `tenant == ${n}`, qos)),
    );
    const control = await subscribe(aedes.url, undefined, qos);
    const publisher = await connect(aedes.url);

    const messages = Array.from({ length: 2000 }, (_, n) => {
      const topic = `orders/${n % 3}`;
      if (n % 97 === 5) return { topic, payload: '' };
      if (n % 89 === 7) return { topic, payload: Buffer.from([0xff, 0x0a, 0x00, n % 256]) };
      const tenant = (n * 7 + (n >> 4)) % 10;
      return { topic, tenant, payload: JSON.stringify({ tenant, n }, null, n % 13 === 0 ? 2 : 0) };
    });
    const wanted = (count: number, tenant?: number) =>
      messages
        .slice(0, count)
        .filter((one) => tenant === undefined || one.tenant === tenant)
        .map(({ topic, payload }) => shown(topic, payload));
    const publish = (from: number, to: number) => {
      for (const { topic, payload } of messages.slice(from, to)) publisher.publish(topic, payload, { qos });
    };
    const arrived = (count: number) =>
      eventually(() => tenants.every(({ got }, tenant) => got.length >= wanted(count, tenant).length));

    // This stop comes in the middle of the batches.
    publish(0, 1000);
    await arrived(100);
    await relay.service.close();
    publish(1000, 2000);
    await eventually(() => aedes.losses.length > 0);
    expect(control.got.length).toBeLessThan(2000);
    await relay.startService();
    await arrived(2000);
    await eventually(() => control.got.length >= 2000);

    const unreadable = messages.filter(({ tenant }) => tenant === undefined);
    expect(tenants.map(({ got }) => got)).toEqual(tenants.map((_, tenant) => wanted(2000, tenant)));
    expect(control.got).toEqual(wanted(2000));
    expect(aedes.errors).toEqual([]);
    expect(aedes.leftOut).toEqual(
      unreadable.map(({ topic, payload }) => ({ topic, bytes: payload.length, reason: 'malformed', filterCount: 10 })),
    );
  },
);

it('filters retained messages, delivers any bytes by their topic, and names each message that a filter could not judge', async () => {
  const aedes = await startAedes((await serviceWith()).address);
  const publisher = await connect(aedes.url);
  for (const total of [15, 40])
    await publisher.publishAsync(`orders/${total}`, `{"total":${total}}`, { qos: 2, retain: true });
  const large = await subscribe(aedes.url, 'total > 20');
  const raw = await subscribe(aedes.url, 'record.key == "orders/raw"', 2);
  const small = await subscribe(aedes.url, 'record.size < 10 && record.key == "orders/raw"', 2);
  await eventually(() => large.got.length === 1);
  const payloads = [Buffer.alloc(9 * 2 ** 20), Buffer.alloc(2 * 2 ** 20), Buffer.alloc(0), Buffer.from([0xff, 0])];
  for (const payload of payloads) await publisher.publishAsync('orders/raw', payload, { qos: 2 });
  await eventually(() => raw.got.length === 4 && small.got.length === 2);
  expect(large.got).toEqual([shown('orders/40', '{"total":40}')]);
  // A failed comparison of the texts would print megabytes.
  expect(payloads.map((payload, at) => raw.got[at] === shown('orders/raw', payload))).toEqual([true, true, true, true]);
  expect(small.got).toEqual(raw.got.slice(2));
  expect(aedes.leftOut.map(({ bytes, reason, filterCount }) => [bytes, reason, filterCount])).toEqual([
    [9 * 2 ** 20, 'too_large', 2],
    [2 * 2 ** 20, 'malformed', 1],
    [0, 'malformed', 1],
    [2, 'malformed', 1],
  ]);
});

it('gives a message that is too large to send to no filter that negates a test of the payload', async () => {
  const aedes = await startAedes((await serviceWith()).address);
  const filters = ['!has(secret)', '!search("secret")', 'payload != null', 'size(payload) < 2'];
  const subscribers = await Promise.all(filters.map((filter) => subscribe(aedes.url, filter)));
  const byTopic = await subscribe(aedes.url, 'record.key == "orders/a"');
  await byTopic.client.publishAsync('orders/a', JSON.stringify({ secret: 1, padding: 'x'.repeat(5 * 2 ** 20) }));
  await eventually(() => byTopic.got.length === 1);
  expect(aedes.leftOut).toMatchObject([{ reason: 'too_large', filterCount: filters.length }]);
  expect(subscribers.map(({ got }) => got.length)).toEqual([0, 0, 0, 0]);
});

it('judges each message once if the budget of a scan would stop all filters in the middle of a batch', async () => {
  const service = await serviceWith({ WINNOW_LIMITS_MAX_EXAMINED: '40' });
  const aedes = await startAedes(service.address);
  const payloads = Array.from({ length: 100 }, (_, n) => `{"tenant":"t${n}"}`);
  const subscribers = await Promise.all(payloads.map((_, n) => subscribe(aedes.url, `tenant == "t${n}"`)));
  const publisher = await connect(aedes.url);
  for (const payload of payloads) publisher.publish('orders/eu', payload);
  await eventually(() => subscribers.every(({ got }) => got.length > 0));
  expect(subscribers.map(({ got }) => got)).toEqual(payloads.map((payload) => [shown('orders/eu', payload)]));
  await eventually(async () => (await stat(service, 'winnow_records_scanned_total')) >= 100);
  expect(await stat(service, 'winnow_records_scanned_total')).toBe(100);
  expect(await stat(service, 'winnow_shard_scans_total')).toBeLessThanOrEqual(15);
});

it('disconnects nobody if a batch arrives after the deadline of a scan', async () => {
  const relay = await Relay.start({ WINNOW_LIMITS_DEADLINE_MS: '1ms' });
  const aedes = await startAedes(relay.address);
  const payloads = Array.from({ length: 20 }, (_, n) => `{"tenant":"t${n}"}`);
  const subscribers = await Promise.all(payloads.map((_, n) => subscribe(aedes.url, `tenant == "t${n}"`)));
  relay.holdMessages();
  for (const payload of payloads) subscribers[0].client.publish('orders/eu', payload);
  await eventually(() => relay.troubledBytes > 0);
  await pause(10);
  relay.release();
  await eventually(() => subscribers.every(({ got }) => got.length > 0));
  expect(subscribers.map(({ got }) => got)).toEqual(payloads.map((payload) => [shown('orders/eu', payload)]));
  expect([aedes.errors, aedes.losses]).toEqual([[], []]);
});

it('sends smaller batches while there are so many filters that a reply could be too large', async () => {
  const sizes: number[] = [];
  const channel = {
    add: (_id: string, _filter: string, onReply: (reply: object) => void) => onReply({}),
    remove: () => undefined,
    match: (records: object[]) => sizes.push(records.length),
  };
  const broker = { authenticate: (...parameters: any[]) => parameters.at(-1)(null, true) };
  filterByContent(broker as never, { channel: channel as never, filterOf: () => 'n > 0', onLeftOut: () => undefined });
  const conn = new EventEmitter().setMaxListeners(0);
  const deliver = (..._parameters: unknown[]) => undefined;
  const clients = Array.from({ length: 5000 }, () => ({ clean: true, conn, deliver0: deliver, deliverQoS: deliver }));
  for (const client of clients) broker.authenticate(client, '', '', () => undefined);
  const publish = async () => {
    for (let n = 0; n < 1000; n++) clients[0].deliver0({ topic: 'orders/a', payload: `${n}` });
    await new Promise(setImmediate);
  };
  await publish();
  conn.emit('close');
  await publish();
  expect(sizes).toEqual([400, 400, 200, 1000]);
});

it('refuses a wrong filter at once, and reports the warning of a doubtful one', async () => {
  const aedes = await startAedes((await serviceWith()).address);
  await expect(connect(aedes.url, { username: 'n >' })).rejects.toThrow('Not authorized');
  await connect(aedes.url, { username: 'n > 5 && n < 3' });
  expect([aedes.errors.length, aedes.warnings.length]).toEqual([1, 1]);
});

it('disconnects a subscriber whose filter is refused after a reconnection, and serves the others', async () => {
  const [kept, lost] = ['n > 0', 'n > 1'];
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  onTestFinished(() => server.close());
  let connections = 0;
  server.on('connection', (socket) => {
    const isSecond = ++connections === 2;
    socket.on('message', (bytes) => {
      const { add, remove, records } = JSON.parse(String(bytes));
      if (records !== undefined && !isSecond) return socket.close(1001);
      const isRefused = isSecond && add?.filter_text === lost;
      const matches = records && [{ id: '0', offsets: [0] }];
      const reply = isRefused ? { problem: { detail: 'No longer.' } } : { added: add?.id, removed: remove, matches };
      socket.send(JSON.stringify(reply));
    });
  });
  await once(server, 'listening');
  const aedes = await startAedes(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  const [first, second] = [await subscribe(aedes.url, kept), await subscribe(aedes.url, lost)];
  await first.client.publishAsync('orders/a', '{"n":1}');
  await eventually(() => first.got.length === 1 && !second.client.connected);
  expect([second.got, aedes.errors]).toEqual([[], ['No longer.']]);
});

it('reports each attempt to connect with a key that Winnow refuses', async () => {
  const service = await serviceWith(KEYS);
  const aedes = await startAedes(service.address, { authorization: 'Bearer wrong' });
  await eventually(() => aedes.losses.length === 2);
  expect(aedes.losses).toEqual(Array(2).fill(expect.stringContaining('refuses the key')));
});

it('refuses a stored session with a filter, whose waiting messages would pass unfiltered', async () => {
  const aedes = await startAedes((await serviceWith()).address);
  await expect(connect(aedes.url, { username: 'n > 0', clean: false, clientId: 'a' })).rejects.toThrow(
    'Not authorized',
  );
  await eventually(() => aedes.errors.includes('A filter needs a clean session.'));
});

it('runs with one command, whose Winnow ends with it', async () => {
  const env = { ...process.env, ...TEST_SETTINGS, MQTT_PORT: '0' };
  const child = spawn(process.execPath, ['dist/examples/aedes/main.js'], { env, stdio: ['ignore', 'pipe', 'pipe'] });
  onTestFinished(() => void child.kill());
  const [line] = await once(createInterface(child.stdout), 'line');
  const [url, address] = line.match(/\w+:\/\/[\d.]+:\d+/g);
  const { client, got } = await subscribe(url, 'total > 20');
  for (const total of [15, 40]) await client.publishAsync('orders/eu', `{"total":${total}}`);
  await eventually(() => got.length > 0);
  expect(got).toEqual([shown('orders/eu', '{"total":40}')]);
  const large = JSON.stringify({ total: 40, note: 'x'.repeat(3 * 2 ** 20) });
  await client.publishAsync('orders/eu', large);
  await eventually(() => got.length > 1);
  expect(got[1] === shown('orders/eu', large)).toBe(true);
  child.kill();
  // The service shares the pipe, so it closes only when both have ended.
  await once(child.stderr.resume(), 'close');
  await expect(fetch(`${address}/livez`)).rejects.toThrow();
});
