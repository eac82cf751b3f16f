/**
 * A replica of 0.4.0, built from git's history, shares a catalog with today's. It knows neither `*` nor `hash_context`,
 * and takes a flattened name for another field.
 */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type ServiceProcess, startService } from '../../support/service-process.js';
import { cel, Winnow } from '../../../src/client/client.js';
import { cachedRelease } from '../../support/build-release.js';
import { freePorts } from '../../support/free-ports.js';
import { HASH_SECRET, hashOfText } from '../../support/rewrite/obvious-rewriter.js';
import { SETTINGS_OF_ANY_RELEASE } from '../../support/test-settings.js';
import { eventually } from '../listener/scene.js';
import { BASE, fetchOf, rightsToCreate, Stage } from './stage.js';

const RELEASE = 'a770b6be';
const PLACEHOLDER = '__debezium_unavailable_value';

const STORED = {
  id: 'order-1',
  users: { ann: { pin: 'PIN' } },
  user: { email: 'NESTED' },
  'user.email': 'FLATTENED',
  note: PLACEHOLDER,
};

const NEW_VIEWS = [
  ['every-key', { hide: ['users.*.pin'] }, 'PIN', 'conflict'],
  ['context', { hash: ['user.email'], hash_context: 'team' }, hashOfText('NESTED'), 'unsupported'],
] as const;

const run = promisify(execFile);
let oldCommand: string;
let stage: Stage;
let old: ServiceProcess;
let oldAddress: string;
let next: ServiceProcess;
let nextAddress: string;

beforeAll(async () => {
  oldCommand = await cachedRelease(RELEASE);
  stage = await Stage.start({ users: ['reader'] });
  await stage.scene.official.produce({ topic: BASE, partition: 0, records: [{ value: JSON.stringify(STORED) }] });
  await stage.grant('winnow', ['Read', 'topic', BASE], ...rightsToCreate('view-*'));
  await stage.grant('reader', ['Read', 'topic', 'view-*']);
  // As in an upgrade, the old replica makes the catalog, and runs while the new one migrates it.
  [old, oldAddress] = await startReplica(oldCommand);
  [next, nextAddress] = await startReplica('dist/src/cli/main.js');
  for (const [name, lists] of NEW_VIEWS) await create(name, lists);
}, 600_000);

afterAll(async () => {
  await Promise.all([old.stop(), next.stop()]);
  await stage.scene.stop();
});

async function startReplica(command: string): Promise<[ServiceProcess, kafkaAddress: string]> {
  const [port, nodePort] = await freePorts(2);
  const settings = {
    WINNOW_CATALOG_FILE: join(stage.scene.folder, 'catalog.db'),
    WINNOW_KAFKA_BROKER: stage.brokerUrl(),
    WINNOW_KAFKA_LISTEN: `127.0.0.1:${port}`,
    WINNOW_KAFKA_PORTS: `1=${nodePort}`,
    WINNOW_KAFKA_PRIVATE_BASES: BASE,
    WINNOW_VIEWS_HASH_SECRET: HASH_SECRET,
  };
  return [await startService({ ...SETTINGS_OF_ANY_RELEASE, ...settings }, [], command), settings.WINNOW_KAFKA_LISTEN];
}

type View = ReturnType<Winnow['view']>;

const newView = (name: string): View => new Winnow({ address: next.address }).view(`view-${name}`);
const oldView = (name: string): View => new Winnow({ address: old.address }).view(`view-${name}`);

async function create(name: string, lists: Parameters<View['create']>[1]): Promise<void> {
  await newView(name).create(BASE, lists, { private: true });
}

/** Returns the bytes of the batches that each of these views has from offset 0 on, as a text. */
async function fetched(address: string, names: readonly string[], waitMs?: number): Promise<string[]> {
  const topics = await Promise.all(names.map((name) => stage.topic(`view-${name}`)));
  const reader = await stage.connectAs('reader', address);
  await reader.ask('Metadata', { Topics: topics.map(({ name }) => ({ Name: name })) });
  const { errors, message } = await reader.ask('Fetch', fetchOf(topics, 0, waitMs), 12);
  expect(errors).toEqual([]);
  const replies: { Topic: string; Partitions: { Records: Buffer }[] }[] = message['Responses'];
  return topics.map(({ name }) => String(replies.find(({ Topic }) => Topic === name)!.Partitions[0]!.Records));
}

async function delivered(address: string, name: string): Promise<string> {
  let batches = '';
  // A replica's first answer after a change may be empty.
  for (let round = 0; round < 3 && batches === ''; round++) [batches = ''] = await fetched(address, [name]);
  expect(batches).toContain(STORED.id);
  return batches;
}

/** Returns what the old command prints, also if it fails. */
async function oldCommandSays(address: string, ...words: string[]): Promise<string> {
  const { stdout, stderr } = await run(process.execPath, [oldCommand, 'view', ...words], {
    env: { WINNOW_ADDRESS: address },
  }).catch((failure: { stdout: string; stderr: string }) => failure);
  return stdout + stderr;
}

it.each(NEW_VIEWS)(
  'the old replica delivers nothing of the view "%s", and moves no reader on',
  async (name, _, secret, reason) => {
    expect(await delivered(nextAddress, name)).not.toContain(secret);
    for (let round = 0; round < 3; round++) expect(await fetched(oldAddress, [name], 100)).toEqual(['']);
    const { waiting } = await oldView(name).status();
    expect(waiting).toContainEqual(expect.objectContaining({ offset: 0, reason }));
  },
);

it('the old replica goes on with another view in the same Fetch, also after its restart', async () => {
  await create('plain', { keep: ['id'] });
  await old.stop();
  [old, oldAddress] = await startReplica(oldCommand);
  await delivered(oldAddress, 'plain');
  expect(await fetched(oldAddress, ['every-key', 'context', 'plain'])).toEqual([
    '',
    '',
    expect.stringContaining(STORED.id),
  ]);
});

it('only the old replica delivers a flattened name, and hashes the placeholder of Debezium', async () => {
  await create('flattened', { hide: ['user.email'], hash: ['note'] });
  const found = async (address: string): Promise<string[]> => {
    const batches = await delivered(address, 'flattened');
    return ['NESTED', 'FLATTENED', PLACEHOLDER, hashOfText(PLACEHOLDER)].filter((text) => batches.includes(text));
  };
  expect(await found(nextAddress)).toEqual([PLACEHOLDER]);
  expect(await found(oldAddress)).toEqual(['FLATTENED', hashOfText(PLACEHOLDER)]);
});

it.each(NEW_VIEWS)(
  'the old command changes the view "%s" only through the new replica, and keeps its lists',
  async (name, lists) => {
    const change = ['change', `view-${name}`, '--where', 'id != "x"', '--yes'];
    expect(await oldCommandSays(old.address, ...change)).toMatch(/There are no wildcards|hash_context is not a known/);
    await oldCommandSays(next.address, ...change);
    await oldView(name).pause();
    await oldView(name).resume();
    await expect(oldView(name).change(cel`true`)).rejects.toThrow('Repeat the lists');
    expect((await newView(name).status()).revision).toMatchObject({ filter_text: 'id != "x"', beside: lists });
  },
);

it.each([
  ['every-key', { hide: ['note'] }, 'PIN'],
  ['context', { hash: ['user.email'] }, hashOfText('NESTED')],
])(
  'a request with lists to the old replica takes from the view "%s" what it does not know',
  async (name, lists, shown) => {
    await oldView(name).change({ dialect: 'cel', filter_text: 'true', ...lists });
    for (const address of [oldAddress, nextAddress])
      await eventually(async () => expect(await delivered(address, name)).toContain(shown));
  },
);
