/** The plug-in of examples/aedes/ in real Aedes, with ordinary MQTT clients and a whole service. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { Subscribers } from '../../../examples/aedes/subscribers.js';
import { Winnow, WinnowError } from '../../../src/client/client.js';
import { eventually, open, serviceWith, stat, stopServices } from '../../support/http-service.js';
import { TEST_SETTINGS } from '../../support/test-settings.js';
import { connect, startAedes } from './aedes-broker.js';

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
  'gives ten subscribers exactly their messages in order, across a 429 and a restart of Winnow (QoS %i)',
  async (qos) => {
    const settings = { WINNOW_ADMISSION_SCANS_PER_SHARD: '1', WINNOW_ADMISSION_QUEUE_PER_SHARD: '10' };
    const first = await serviceWith(settings);
    // Each scan that failed waits here until the test has ended the trouble.
    const retries: (() => void)[] = [];
    const aedes = await startAedes(first.address, () => new Promise((retry) => retries.push(retry)));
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
    const scansRun = (count: number) =>
      eventually(async () => {
        const waiting = await stat(first, 'winnow_admission_queue_depth');
        return waiting + (await stat(first, 'winnow_scans_running')) === count;
      });
    const retryAll = () => retries.splice(0).forEach((retry) => retry());

    publish(0, 500);
    await arrived(500);
    await eventually(() => control.got.length === 500);

    // Scans whose bodies never end take the shard's slot and its whole queue, once the plug-in's have ended.
    await eventually(async () => (await stat(first, 'winnow_records_scanned_total')) === 500);
    await scansRun(0);
    const crowd = Array.from({ length: 11 }, () => open(first, { headers: { 'winnow-shard': 'aedes' } }));
    for (const request of crowd) request.write('{');
    await scansRun(11);
    publish(500, 1000);
    await eventually(() => retries.length === 1);
    expect(await stat(first, 'winnow_shard_refused_total', { shard: 'aedes' })).toBe(1);
    for (const request of crowd) request.destroy();
    await scansRun(0);
    retryAll();
    await arrived(1000);

    // This stop comes in the middle of the scans.
    publish(1000, 1500);
    await arrived(1010);
    await first.close();
    publish(1500, 2000);
    await eventually(() => retries.length > 0);
    await serviceWith({ ...settings, WINNOW_HTTP_PORT: String(first.port) });
    const unreadable = messages.filter(({ tenant }) => tenant === undefined);
    await eventually(() => {
      retryAll();
      return (
        tenants.every(({ got }, tenant) => got.length >= wanted(2000, tenant).length) && control.got.length >= 2000
      );
    });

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

it('refuses a wrong filter at once, and disconnects a subscriber whose scans stay unanswered', async () => {
  const service = await serviceWith();
  const aedes = await startAedes(service.address, async () => undefined);
  await expect(connect(aedes.url, { username: 'n >' })).rejects.toThrow('Not authorized');
  const [filtered, all] = await Promise.all(['n > 0', undefined].map((one) => subscribe(aedes.url, one)));
  await service.close();
  await all.client.publishAsync('orders/a', '{"n":2}');
  await eventually(() => !filtered.client.connected && all.got.length === 1);
  expect([filtered.got.length, aedes.errors.length]).toEqual([0, 2]);
});

it('serves more subscribers than its shard has slots, without a 429', async () => {
  const service = await serviceWith();
  const aedes = await startAedes(service.address);
  const subscribers = await Promise.all(Array.from({ length: 40 }, () => subscribe(aedes.url, 'n > 0')));
  await subscribers[0].client.publishAsync('orders/a', '{"n":1}');
  await eventually(() => subscribers.every(({ got }) => got.length === 1));
  expect(await stat(service, 'winnow_admission_refused_total')).toBe(0);
});

it('splits 4,097 filters into two scans, and has no filter refused for its pattern', async () => {
  const service = await serviceWith();
  const winnow = new Winnow({ address: service.address, shard: 'aedes' });
  // Thousands of calls of `validate` would only slow the test down.
  vi.spyOn(winnow.filters, 'validate').mockResolvedValue({ reads_payload: true, warnings: [] } as never);
  const subscribers = new Subscribers(winnow);
  const failures: string[] = [];
  const add = (filter: string) => subscribers.add(filter, () => void failures.push(filter));
  const all = await Promise.all(
    Array.from({ length: 4097 }, (_, n) => add(n < 65 ? `name.matches("^a+${n}$")` : `n == ${n}`)),
  );
  const wanted = [0, 64, 4095, 4096];
  const records = wanted.map((n, offset) => ({ offset, payload_text: JSON.stringify({ n, name: `a${n}` }) }));
  for (let round = 1; round <= 2; round++) {
    const verdicts = await subscribers.judge(records, () => true);
    expect(verdicts.map(({ selectedBy }) => [...selectedBy])).toEqual(wanted.map((n) => [all[n]]));
    await eventually(async () => (await stat(service, 'winnow_shard_scans_total', { result: 'ok' })) === 2 * round);
    expect(await stat(service, 'winnow_shard_filters_refused_total')).toBe(0);
  }
  await add('n >');
  await subscribers.judge(records, () => true);
  expect(failures).toEqual(['n >']);
});

it('repeats a scan that a shutdown has cancelled, and disconnects nobody', async () => {
  const winnow = new Winnow({ address: (await serviceWith()).address });
  const subscribers = new Subscribers(winnow);
  const failures: Error[] = [];
  const subscriber = await subscribers.add('n > 0', (error) => void failures.push(error));
  const cancelled = new WinnowError('unavailable', 'The scan was cancelled.', { retryable: true });
  vi.spyOn(winnow, 'scanSparse').mockRejectedValueOnce(cancelled);
  const [verdict] = await subscribers.judge([{ offset: 0, payload_text: '{"n":1}' }], () => true);
  expect([[...verdict.selectedBy], failures]).toEqual([[subscriber], []]);
});

it('scans a filter alone that a slow neighbour has kept from the first message', async () => {
  const winnow = new Winnow({ address: (await serviceWith()).address });
  const subscribers = new Subscribers(winnow);
  const failures: Error[] = [];
  await subscribers.add('n < 0', (error) => void failures.push(error));
  const subscriber = await subscribers.add('n > 0', (error) => void failures.push(error));
  const [stopped, none] = [new Map([[subscriber.id, { stop: 'deadline' }]]), new Map()];
  const late = { stopped, leftOut: [], matches: none, warnings: none, hints: none, refused: none };
  vi.spyOn(winnow, 'scanSparse').mockResolvedValueOnce(late as never);
  const [verdict] = await subscribers.judge([{ offset: 0, payload_text: '{"n":1}' }], () => true);
  expect([[...verdict.selectedBy], failures]).toEqual([[subscriber], []]);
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

it('reports a misspelt field once, also if each scan has only one message', async () => {
  const aedes = await startAedes((await serviceWith({ WINNOW_POOL_WORKERS: '1' })).address);
  await subscribe(aedes.url, 'totl > 20');
  const { got } = await subscribe(aedes.url, 'total > 20');
  const publisher = await connect(aedes.url);
  for (let sent = 1; sent <= 20; sent++) {
    await publisher.publishAsync('orders/eu', '{"total": 40}');
    await eventually(() => got.length === sent);
  }
  expect(aedes.hints).toEqual([expect.stringContaining('`total`')]);
});

it('reports a different hint of a later scan, but not the same hint with other counts', async () => {
  const winnow = new Winnow({ address: (await serviceWith({})).address });
  const hints: string[] = [];
  const subscriber = await new Subscribers(winnow).add(
    'a1 > 1 && a2 > 1',
    () => undefined,
    ({ hint }) => hints.push(hint),
  );
  const text = (field: string, count: number) => `\`${field}\` is text in ${count} of 1,000 sampled records.`;
  for (const hint of [text('a1', 3), text('a1', 40), text('a2', 3)])
    subscriber.warn([{ pointer: '', reason: 'no_record_fits', hint }]);
  expect(hints).toEqual([text('a1', 3), text('a2', 3)]);
});
