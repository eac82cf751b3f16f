/** Runs `winnow kafka check` against a real broker and the built service. Each test undoes the problem that it makes. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Kafka, logLevel } from 'kafkajs';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { type ServiceProcess, startService } from '../../support/service-process.js';
import type { CheckReport } from '../../../src/cli/admin/kafka-report.js';
import { Winnow } from '../../../src/client/winnow.js';
import { MAIN, winnow } from '../../support/command.js';
import { KafkaClient } from '../../support/kafka/kafka-broker-client.js';
import { freePorts } from '../../support/free-ports.js';
import { type KafkaBroker, startKafkaBroker } from '../../support/kafka/kafka-broker.js';
import { TEST_SETTINGS } from '../../support/test-settings.js';

const SAFE = { dialect: 'cel', filter: 'mode == "safe"' } as const;
const folder = mkdtempSync(join(tmpdir(), 'winnow-kafka-check-'));
let broker: KafkaBroker;
let service: ServiceProcess;
let client: Winnow;
let listen: string;
let advertised: string;
let closed: string;

beforeAll(async () => {
  // The command reports on every group of the broker, so no other test may use this one.
  broker = await startKafkaBroker();
  const official = KafkaClient.start(broker.address);
  await official.createTopic('changes');
  // The broken record holds the wanted value, so it stops a view too.
  await official.produce({ topic: 'changes', records: [{ value: '{"mode":"safe"' }, { value: '{"mode":"safe"}' }] });
  await official.stop();
  const ports = await freePorts(3);
  [listen, advertised, closed] = ports.map((port) => `127.0.0.1:${port}`) as [string, string, string];
  const settings = {
    WINNOW_CATALOG_FILE: join(folder, 'catalog.db'),
    WINNOW_POOL_WORKERS: '1',
    WINNOW_KAFKA_LISTEN: listen,
    WINNOW_KAFKA_BROKER: broker.address,
    WINNOW_KAFKA_PORTS: `1=${ports[1]}`,
  };
  service = await startService({ ...TEST_SETTINGS, ...settings }, [], MAIN);
  client = new Winnow({ address: service.address });
}, 180_000);

afterAll(async () => {
  await Promise.all([service?.stop(), broker?.stop()]);
  rmSync(folder, { recursive: true });
}, 60_000);

async function check(keys: object = {}, ...more: string[]): Promise<CheckReport & { code: number }> {
  const file = join(folder, 'check.toml');
  const lines = Object.entries({ listen, broker: broker.address, ...keys }).map(
    ([key, value]) => `${key} = ${JSON.stringify(value)}`,
  );
  writeFileSync(file, ['[kafka]', ...lines].join('\n'));
  const { code, out } = await winnow([
    'kafka',
    'check',
    '--json',
    '--config',
    file,
    '--address',
    service.address,
    ...more,
  ]);
  return { code, ...(JSON.parse(out) as CheckReport) };
}

/** Returns the id of the group's filter. */
async function createGroup(stream: string, topic: string, name: string, overrule: string[] = []): Promise<number> {
  const group = client.stream(stream).topic(topic).consumerGroup(name);
  onTestFinished(async () => void (await group.delete()));
  return (await group.create({ filter: SAFE, overrule })).binding!.filter_id;
}

/** Returns the offsets that arrive. */
async function consume(address: string, groupId: string, topic = 'changes', clientId = 'kafkajs'): Promise<string[]> {
  const consumer = new Kafka({ brokers: [address], clientId, logLevel: logLevel.NOTHING }).consumer({
    groupId,
    maxWaitTimeInMs: 200,
  });
  onTestFinished(() => consumer.disconnect());
  const offsets: string[] = [];
  await consumer.subscribe({ topic, fromBeginning: true });
  // `run` also returns if the first try to join has failed, as it can on a new broker.
  const joined = new Promise((resolve) => consumer.on(consumer.events.GROUP_JOIN, resolve));
  await consumer.run({ eachMessage: async ({ message }) => void offsets.push(message.offset) });
  await joined;
  return offsets;
}

/** Runs the command that ends a problem's text. */
async function follow(problem: string): Promise<void> {
  const command = problem.split(': winnow ')[1]!.split(' ');
  expect(await winnow([...command, '--address', service.address])).toMatchObject({ code: 0, error: '' });
}

it('names the advertised address, and what groups and named clients receive', async () => {
  await createGroup('kafka', 'changes', 'alerts');
  await client.filters.register({ name: 'safe-mode', ...SAFE });
  expect(await check({ clients: ['board=safe-mode', 'backup=*'] })).toEqual({
    code: 0,
    bootstrap_servers: listen,
    brokers: [{ node_id: 1, address: broker.address, advertised }],
    features: expect.arrayContaining([{ name: 'views', works: 'yes' }]),
    readers: [
      { kind: 'group', name: 'alerts', topic: 'changes', receives: 'matches', filter_text: SAFE.filter },
      { kind: 'client', name: 'board', receives: 'matches', filter_text: SAFE.filter },
      { kind: 'client', name: 'backup', receives: 'everything' },
    ],
    problems: [],
    warnings: [],
    findings: [],
  });
});

it("doesn't take a broker for the proxy", async () => {
  expect(await check({}, broker.address)).toMatchObject({
    code: 1,
    problems: [expect.stringContaining("is a broker, not Winnow's listener")],
  });
});

it('says whether the proxy is down, or the broker too', async () => {
  const down = expect.stringMatching(/^The listener .*ECONNREFUSED.*winnow serve/);
  expect(await check({ listen: closed })).toMatchObject({ code: 1, problems: [down] });
  expect((await check({ listen: closed, broker: `127.0.0.1:${(await freePorts(1))[0]}` })).problems).toEqual([
    down,
    expect.stringMatching(/^The broker .*ECONNREFUSED/),
  ]);
});

it('warns of a misspelt topic, a filter in another stream and a shared client id', async () => {
  await createGroup('kafka', 'chnages', 'one', ['topic_missing']);
  await createGroup('main', 'changes', 'two', ['stream_missing']);
  await Promise.all([consume(broker.address, 'one'), consume(broker.address, 'two')]);
  const { code, warnings, readers } = await check();
  expect(code).toBe(0);
  expect(readers).toContainEqual({ kind: 'group', name: 'two', receives: 'everything' });
  expect(warnings).toEqual([
    expect.stringContaining('Group two has a filter in the stream main'),
    expect.stringContaining('The groups one, two share the client id "kafkajs"'),
    expect.stringContaining(`Group one has its library's default client id, "kafkajs"`),
    expect.stringContaining('Kafka has no topic chnages'),
  ]);
  expect((await check({ clients: ['kafkajs=*'] })).warnings).toContain(
    'Client kafkajs is in the group two, which has no filter, so kafkajs in kafka.clients decides what it receives.',
  );
});

it("calls no group unfiltered while the catalog can't be read", async () => {
  expect(await check({ clients: ['backup=*'] }, '--address', `http://${closed}`)).toMatchObject({
    code: 1,
    readers: [],
    problems: [expect.stringContaining("The catalog can't be read")],
  });
});

it('finds a client whose saved filter is missing or archived', async () => {
  await client.filters.archive((await client.filters.register({ name: 'old', ...SAFE })).id);
  expect(await check({ clients: ['board=safe', 'report=old'] })).toMatchObject({
    code: 1,
    problems: [
      expect.stringContaining('no active filter is called safe.'),
      expect.stringContaining('no active filter is called old.'),
    ],
  });
});

it('gives the command that resumes a paused filter', async () => {
  await client.filters.setRevisionEnabled(await createGroup('kafka', 'changes', 'paused'), 1, false);
  const { problems, readers } = await check();
  expect(readers).toContainEqual({ kind: 'group', name: 'paused', topic: 'changes', receives: 'nothing' });
  await follow(problems[0]!);
  expect((await check()).problems).toEqual([]);
});

it('gives the command that moves a stuck group on', async () => {
  await createGroup('kafka', 'changes', 'stuck');
  const offsets = await consume(listen, 'stuck', 'changes', 'stuck');
  await follow(await vi.waitUntil(async () => (await check()).problems[0], 30_000));
  await vi.waitFor(() => expect(offsets).toEqual(['1']), 30_000);
  expect((await check()).problems).toEqual([]);
});

it('needs no configuration, because the service tells its proxy', async () => {
  const { code, out } = await winnow(['kafka', 'check', '--address', service.address]);
  expect([code, out]).toEqual([
    0,
    expect.stringContaining(`bootstrap.servers=${listen}\n\nBroker 1 is advertised as ${advertised}.`),
  ]);
});

it('lists a view, and gives the commands that get it going', async () => {
  const view = (...words: string[]) => winnow(['view', ...words, '--address', service.address]);
  const created = await view('create', 'safe', '--topic', 'changes', '--where', SAFE.filter);
  expect(created).toMatchObject({ code: 0, out: expect.stringContaining(`kcat -C -b ${listen} -t safe\n`) });
  expect(created.error).toMatch(/can't evaluate 1 of \d+ recent records \(malformed: /);
  onTestFinished(async () => void (await client.view('safe').delete({ deleteTopic: true })));
  const offsets = await consume(listen, 'viewer', 'safe');
  await follow(await vi.waitUntil(async () => (await check()).problems[0], 30_000));
  await vi.waitFor(() => expect(offsets).toEqual(['1']), 30_000);
  await vi.waitFor(async () => expect((await view('show', 'safe')).out).toMatch(/^group +viewer, lag 0$/m), 30_000);
  await client.view('safe').pause();
  await follow((await check()).problems[0]!);
  const { problems, readers } = await check();
  expect(problems).toEqual([]);
  expect(readers.filter(({ view: name }) => name === 'safe').map(({ name }) => name)).toEqual(['safe', 'viewer']);
});

/** Starts another service on `catalog`, until the test ends. */
async function serveAgain(catalog: string, fetchOnce: boolean) {
  const settings = {
    WINNOW_CATALOG_FILE: join(folder, catalog),
    WINNOW_POOL_WORKERS: '1',
    WINNOW_KAFKA_LISTEN: '127.0.0.1:0',
    WINNOW_KAFKA_BROKER: broker.address,
    WINNOW_KAFKA_SETTLE_TIME: '0ms',
    WINNOW_KAFKA_FETCH_ONCE: String(fetchOnce),
  };
  const started = await startService({ ...TEST_SETTINGS, ...settings }, [], MAIN);
  onTestFinished(async () => void (await started.stop()));
  const { address } = started;
  const run = async (...words: string[]): Promise<string> => (await winnow([...words, '--address', address])).out;
  const report = async () => JSON.parse(await run('kafka', 'check', '--json')) as CheckReport;
  return {
    client: new Winnow({ address }),
    proxy: (await report()).bootstrap_servers,
    run,
    advice: async () => (await report()).warnings.filter((warning) => warning.includes('separately')),
    fetched: async (login: string): Promise<number> => {
      const text = await (await fetch(`${address}/metrics`)).text();
      return Number(text.split(`winnow_kafka_bytes_fetched_total{login="${login}"} `)[1]!.split('\n')[0]);
    },
  };
}

it('advises to fetch once for views that read one base, and the broker is then spared', async () => {
  const official = KafkaClient.start(broker.address);
  onTestFinished(() => official.stop());
  await official.createTopic('orders');
  const write = () => official.produce({ topic: 'orders', records: [{ value: '{"mode":"safe"}' }] });
  const views = ['orders-a', 'orders-b', 'orders-c'];

  const before = await serveAgain('spared.db', false);
  for (const view of views) await before.client.view(view).create('orders', SAFE);
  const first = await Promise.all(views.map((view) => consume(before.proxy, `before-${view}`, view)));
  await write();
  await vi.waitFor(() => expect(first).toEqual(views.map(() => ['0'])), 30_000);
  expect(await before.advice()).toEqual([
    expect.stringMatching(/view orders-a, view orders-b, view orders-c\. Set kafka\.fetch_once = true /),
  ]);
  const batchBytes = (await before.fetched('client')) / views.length;
  expect([await before.fetched('own'), batchBytes > 0]).toEqual([0, true]);

  const after = await serveAgain('spared.db', true);
  const second = await Promise.all(views.map((view) => consume(after.proxy, `after-${view}`, view)));
  await vi.waitFor(() => expect(second).toEqual(views.map(() => ['0'])), 30_000);
  // A reader that starts costs the broker one batch more, so it takes a few to make up for that.
  for (let count = 0; count < 3; count++) await write();
  await vi.waitFor(() => expect(second).toEqual(views.map(() => ['0', '1', '2', '3'])), 30_000);
  const { mode, bytes_fetched, bytes_spared } = (await after.client.view('orders-a').status()).fetching!;
  expect([mode, bytes_spared! > 0, bytes_fetched! + bytes_spared!]).toEqual([
    'once',
    true,
    views.length * 4 * batchBytes,
  ]);
  expect([await after.fetched('own'), await after.fetched('client')]).toEqual([bytes_fetched, 0]);
  expect(await after.run('view', 'show', 'orders-b')).toContain(`saved ${bytes_spared}\n`);
  expect(await after.advice()).toEqual([]);
});
