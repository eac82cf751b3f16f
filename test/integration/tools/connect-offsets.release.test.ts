/** Connect's offsets API works for a sink on a sparse view as for one on the base, whichever address its `Admin` has. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { freePorts } from '../../support/free-ports.js';
import { INSTALLS } from '../clients/installs.js';
import { Reader } from '../clients/reader.js';
import { eventually, Scene } from '../proxy/scene.js';

interface Offsets {
  readonly offsets: readonly { partition: { kafka_partition: number }; offset: { kafka_offset: number } }[];
}

let scene: Scene;
let worker: Reader;
let url: string;

beforeAll(async () => {
  scene = await Scene.start({});
  await scene.listen();
  url = `http://127.0.0.1:${(await freePorts(1))[0]}`;
  const client = { name: 'Connect', ...INSTALLS.connect, commits: 'match', settings: [`listeners=${url}`] } as const;
  // The program always starts with one sink.
  worker = new Reader(client, scene.broker.address, (await scene.topic()).name, 'idle');
  await eventually(() => ask('GET', 'idle/status'));
}, 300_000);

afterAll(async () => {
  await worker.stop('SIGKILL');
  await scene.stop();
});

async function ask(method: string, path: string, body?: object): Promise<string> {
  const sent = body && { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
  const reply = await fetch(`${url}/connectors/${path}`, { method, ...sent });
  const text = await reply.text();
  expect(reply.ok, `${method} ${path}: ${text}`).toBe(true);
  return text;
}

/** Returns the matches that the sink has received in all its runs, as `PARTITION@OFFSET`. */
function matchesOf(topic: string): string[] {
  const lines = worker.lines.filter((line) => line.startsWith(`${topic} `) && line.includes('alarm'));
  return lines.map((line) => line.split(' ').slice(1, 3).join('@'));
}

it.each([
  ['base', 'broker'],
  ['base', 'proxy'],
  ['view', 'broker'],
  ['view', 'proxy'],
])('lists, resets and restores the offsets of a sink on the %s, at the %s', async (kind, place) => {
  const base = await scene.topic(2);
  const { name } = kind === 'view' ? await scene.view(base) : base;
  await scene.write(base, '...');
  await scene.write({ ...base, partitions: [0] }, 'x');
  await ask('PUT', `${name}/config`, {
    'connector.class': 'ConnectReader',
    topics: name,
    'consumer.override.bootstrap.servers': kind === 'view' ? scene.address : scene.broker.address,
    'admin.override.bootstrap.servers': place === 'proxy' ? scene.address : scene.broker.address,
  });
  const list = async (): Promise<Offsets> => JSON.parse(await ask('GET', `${name}/offsets`)) as Offsets;
  const stopAfter = async (...matches: string[]): Promise<void> => {
    await eventually(() => expect(matchesOf(name)).toEqual(matches));
    await ask('PUT', `${name}/stop`);
    await eventually(async () => expect(await ask('GET', `${name}/status`)).toContain('"tasks":[]'));
  };

  await stopAfter('0@3');
  const saved = await list();
  const byPartition = saved.offsets.map(({ partition, offset }) => [partition.kafka_partition, offset.kafka_offset]);
  // A sink starts at `earliest`, so its first commit is the log's start.
  expect(Object.fromEntries(byPartition)).toEqual({ 0: 4, 1: kind === 'view' ? 0 : 3 });

  await scene.write(base, '.x');
  await ask('DELETE', `${name}/offsets`);
  expect(await list()).toEqual({ offsets: [] });
  await ask('PATCH', `${name}/offsets`, saved);
  await ask('PUT', `${name}/resume`);
  await stopAfter('0@3', '0@5', '1@4');
});
