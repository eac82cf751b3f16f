/** `winnow ui` on a real broker: from its address to a view that kcat reads, also after the command has ended. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { MAIN } from '../../support/command.js';
import { freePorts } from '../../support/free-ports.js';
import { KAFKA_PASSWORD, KAFKA_USER } from '../../support/kafka/kafka-broker-security.js';
import { newFolder, removeFolders } from '../../support/scan/column-store.js';
import { TEST_SETTINGS } from '../../support/test-settings.js';
import { UiProcess } from '../../support/console/ui-process.js';
import { eventually, FILTER, isWanted, Scene, type Topic } from '../proxy/scene.js';

let scene: Scene;
let topic: Topic;
let other: Topic;
let alarms: string[];

beforeAll(async () => {
  scene = await Scene.start({ isSecured: true });
  [topic, other] = [await scene.topic(2), await scene.topic()];
  await scene.write(topic, '..x.x...x.');
  alarms = (await scene.log(topic)).records
    .filter(isWanted)
    .map(({ value }) => value!)
    .toSorted();
}, 240_000);
afterAll(async () => {
  await scene.stop();
  removeFolders();
});

function started(input: string, XDG_STATE_HOME = newFolder()): Promise<UiProcess> {
  const ui = new UiProcess([input], { env: { XDG_STATE_HOME } });
  onTestFinished(async () => void (await ui.stop()));
  return ui.ready();
}

function proxyOf(ui: UiProcess): Promise<string> {
  return eventually(() => /read views at (\S+)\. /.exec(ui.error)![1]!);
}

async function kcat(address: string, name: string, ...more: string[]): Promise<string[]> {
  const { stdout } = await promisify(execFile)('kcat', ['-C', '-b', address, '-t', name, '-e', '-q', ...more]);
  return stdout.split('\n').slice(0, -1).toSorted();
}

async function topicsOf(ui: UiProcess): Promise<string[]> {
  const names: string[] = [];
  for await (const entry of ui.winnow.topics('kafka')) names.push(entry.topic);
  return names;
}

function secureUrl(password: string): string {
  const { address, ca } = scene.broker.secure!;
  return `kafkas://${KAFKA_USER}:${encodeURIComponent(password)}@${address}?sasl=plain&ca=${ca}`;
}

it('makes a view that kcat reads from two commands at once, and then from the service that they advise', async () => {
  const [state, url] = [newFolder(), `kafka://${scene.broker.address}`];
  const [whole, one] = await Promise.all([started(url, state), started(`${url}/${topic.name}`, state)]);
  expect(whole.url).toContain('/console/#/topics?secret=');
  expect(one.url).toContain(`/console/#/search?broker=kafka&stream=kafka&topic=${topic.name}&secret=`);
  expect([await topicsOf(whole), await topicsOf(one)]).toEqual([[topic.name, other.name], [topic.name]]);
  const place = (name: string) => ({ broker: 'kafka', source: { stream: 'kafka', topic: name } });
  await expect(one.winnow.fields(place(other.name))).rejects.toMatchObject({ code: 'forbidden' });
  const found: string[] = [];
  for await (const record of one.winnow.search({ ...place(topic.name), filter: FILTER }))
    found.push(record.payload_json!);
  expect(found.toSorted()).toEqual(alarms);

  await one.winnow.view('alarms').create(topic.name, FILTER);
  for (const ui of [one, whole]) {
    expect(await kcat(await proxyOf(ui), 'alarms')).toEqual(alarms);
    expect(await ui.winnow.view('alarms').status()).toMatchObject({ problems: [] });
  }
  expect([await whole.stop(), await one.stop()]).toEqual([0, 0]);
  expect(whole.error.split('\n')).toHaveLength(3);
  for (const { error } of [one, whole])
    expect(error.includes('holds only for this run')).toBe(!error.includes('views at 127.0.0.1:9192.'));

  const [, words] = /for good: winnow (.*)/.exec(whole.error)!;
  const env = { ...TEST_SETTINGS, WINNOW_KAFKA_LISTEN: '127.0.0.1:0' };
  const service = spawn(process.execPath, [MAIN, ...words!.split(' ')], { env, stdio: ['ignore', 'pipe', 'ignore'] });
  onTestFinished(() => void service.kill('SIGKILL'));
  const [line] = await once(createInterface(service.stdout), 'line');
  expect(await kcat(JSON.parse(line).kafka, 'alarms')).toEqual(alarms);
});

it('repeats the variable that names its broker in the command that it advises', async () => {
  const url = `kafka://${scene.broker.address}`;
  const ui = new UiProcess([], { env: { WINNOW_BROKERS_MAIN: url } });
  onTestFinished(async () => void (await ui.stop()));
  await ui.ready();
  await eventually(() => expect(ui.error).toContain(`for good: WINNOW_BROKERS_MAIN=${url} winnow serve --kafka main `));
});

it('lends its login to no Kafka client, and prints no password', async () => {
  const ui = await started(secureUrl(KAFKA_PASSWORD));
  expect(await topicsOf(ui)).toContain(topic.name);
  const address = await proxyOf(ui);
  await expect(kcat(address, topic.name, '-m', '2')).rejects.toThrow('Failed to query metadata');
  const login = [
    'security.protocol=sasl_plaintext',
    'sasl.mechanism=PLAIN',
    `sasl.username=${KAFKA_USER}`,
    `sasl.password=${KAFKA_PASSWORD}`,
  ];
  expect(await kcat(address, topic.name, ...login.flatMap((setting) => ['-X', setting]))).toHaveLength(20);
  expect(ui.error).toContain(`WINNOW_KAFKA_BROKER='kafkas://${KAFKA_USER}:***@`);
});

it('runs no proxy with a client certificate, and says why', async () => {
  const { WINNOW_KAFKA_TLS_CERT: cert, WINNOW_KAFKA_TLS_KEY: key } = scene.certificate().settings;
  const ui = await started(`${secureUrl(KAFKA_PASSWORD)}&cert=${cert}&key=${key}`);
  expect(await topicsOf(ui)).toContain(topic.name);
  expect(ui.error).toMatch(/^winnow ui: There are no views, because .*client certificate.*\n$/);
});

it('names a wrong password, a missing topic and a broker that is down in one line each', async () => {
  const [port] = await freePorts(1);
  for (const [input, said] of [
    [secureUrl('wrong'), /password/],
    [`kafka://${scene.broker.address}/nothing`, /has no topic nothing/],
    [`kafka://127.0.0.1:${port}`, /ECONNREFUSED/],
  ] as const) {
    const ui = new UiProcess([input]);
    expect(await ui.ended).toBe(2);
    expect(ui.error.split('\n')).toEqual([expect.stringMatching(said), '']);
  }
});
