/** A replica of 0.5.0, built from git's history, shares a catalog with today's. It doesn't know `**`. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type ServiceProcess, startService } from '../../support/service-process.js';
import { cel, Winnow } from '../../../src/client/client.js';
import { pathsOf } from '../../../src/engine/scan/plan/field-lists.js';
import { cachedRelease } from '../../support/build-release.js';
import { freePorts } from '../../support/free-ports.js';
import { Seeded } from '../../support/random/seeded.js';
import { HASH_SECRET } from '../../support/rewrite/obvious-rewriter.js';
import { SETTINGS_OF_ANY_RELEASE } from '../../support/test-settings.js';
import { eventually } from '../listener/scene.js';
import { BASE, fetchOf, rightsToCreate, Stage } from './stage.js';

const RELEASE = '5ee4879b';
const SECRET = 'SECRET';
const STORED = { id: 'order-1', user: { login: { pin: SECRET } }, '**': { pin: 'QUOTED' } };
const VIEWS = [
  ['view-hide', { hide: ['**.pin'] }, true],
  ['view-hash', { hash: ['user.**.pin'] }, true],
  ['view-ordinary', { hide: ['**.pin'] }, false],
] as const;

interface Replica {
  readonly service: ServiceProcess;
  readonly winnow: Winnow;
  readonly listener: string;
}

let oldCommand: string;
let stage: Stage;
let old: Replica;
let next: Replica;

beforeAll(async () => {
  oldCommand = await cachedRelease(RELEASE);
  stage = await Stage.start({ users: ['reader'] });
  await stage.scene.official.produce({ topic: BASE, partition: 0, records: [{ value: JSON.stringify(STORED) }] });
  await stage.grant('winnow', ['Read', 'topic', BASE], ...rightsToCreate('view-*'));
  await stage.grant('reader', ['Read', 'topic', 'view-*'], ['Read', 'topic', BASE]);
  old = await startReplica(oldCommand);
  await old.winnow.view('view-stored').create(BASE, { hide: ['payload["**"].pin'] }, { private: true });
  next = await startReplica('dist/src/cli/main.js');
  for (const [name, lists, isPrivate] of VIEWS)
    await next.winnow.view(name).create(BASE, lists, { private: isPrivate });
}, 600_000);

afterAll(async () => {
  await Promise.all([old.service.stop(), next.service.stop()]);
  await stage.scene.stop();
});

async function startReplica(command: string): Promise<Replica> {
  const [port, nodePort] = await freePorts(2);
  const settings = {
    WINNOW_CATALOG_FILE: join(stage.scene.folder, 'catalog.db'),
    WINNOW_KAFKA_BROKER: stage.brokerUrl(),
    WINNOW_KAFKA_LISTEN: `127.0.0.1:${port}`,
    WINNOW_KAFKA_PORTS: `1=${nodePort}`,
    WINNOW_KAFKA_PRIVATE_BASES: BASE,
    WINNOW_VIEWS_HASH_SECRET: HASH_SECRET,
  };
  const service = await startService({ ...SETTINGS_OF_ANY_RELEASE, ...settings }, [], command);
  return { service, winnow: new Winnow({ address: service.address }), listener: settings.WINNOW_KAFKA_LISTEN };
}

/** Returns the batches from offset 0 on, as a text. It asks three times, because a first answer may be empty. */
async function fetched({ listener }: Replica, view: string): Promise<string> {
  const topic = await stage.topic(view);
  const reader = await stage.connectAs('reader', listener);
  await reader.ask('Metadata', { Topics: [{ Name: view }] });
  let batches = '';
  for (let round = 0; round < 3; round++) {
    const { errors, message } = await reader.ask('Fetch', fetchOf([topic], 0, 200), 12);
    expect(errors).toEqual([]);
    batches += String(message['Responses'][0].Partitions[0].Records);
  }
  return batches;
}

it.each(VIEWS)('the old replica lets the consumers of %s wait', async (view) => {
  await eventually(async () => expect(await fetched(next, view)).toContain(STORED.id));
  expect(await fetched(next, view)).not.toContain(SECRET);
  expect(await fetched(old, view)).toBe('');
  const { waiting } = await old.winnow.view(view).status();
  expect(waiting).toContainEqual(expect.objectContaining({ offset: 0, reason: 'conflict' }));
});

it.each(VIEWS)('the old replica shows nothing of %s over HTTP, and does not drop its lists', async (view) => {
  const place = { broker: 'kafka', source: { stream: 'kafka', topic: view } };
  const filter = { dialect: 'cel', filter_text: 'true' };
  const requests = {
    search: { ...place, ...filter },
    fields: place,
    'filters/preview': { ...place, ...filter, partition_id: 0, from_offset: 0 },
    'filters/diff': { ...place, a: filter, b: { ...filter, filter_text: 'false' } },
  };
  for (const [route, body] of Object.entries(requests)) {
    const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
    const ask = async ({ service }: Replica): Promise<string> =>
      (await fetch(`${service.address}/v1/${route}`, request)).text();
    expect(await ask(next), route).not.toMatch(/"code"|SECRET/);
    expect(await ask(old), route).toContain('"conflict"');
    expect(await ask(old), route).not.toMatch(/order-1|SECRET/);
  }
  for (const change of [cel`true`, { dialect: 'cel', filter_text: 'true', hide: ['id'], hash: [] } as const])
    await expect(old.winnow.view(view).change(change)).rejects.toThrow("can't take the path");
});

it('the old replica does not deliver the records as the faults of such a view', async () => {
  await next.winnow.view('view-faults').create(BASE, { faults_of: 'view-hide' });
  expect(await fetched(old, 'view-faults')).toBe('');
});

it('both serve a stored path with "**" in quotes alike, and the old replica stops once the view gets **', async () => {
  for (const replica of [old, next])
    await eventually(async () =>
      expect(await fetched(replica, 'view-stored')).toContain(JSON.stringify({ ...STORED, '**': {} })),
    );
  await next.winnow.view('view-stored').change({ dialect: 'cel', filter_text: 'true', hide: ['**.pin'] });
  await eventually(async () => expect(await fetched(old, 'view-stored')).toBe(''));
});

it('every path that the old release takes has the same steps today', async () => {
  const earlier = await import(pathToFileURL(join(oldCommand, '../../scan/plan/field-lists.js')).href);
  const pieces = ['.a', '.*', '.**', '*', '["**"]', "['.**']", '[r"\\"]', '[""".**"""]', '.`**`', ' ', '//', '\n', '"'];
  const random = new Seeded(1);
  let taken = 0;
  for (let round = 0; round < 20_000; round++) {
    const rest = Array.from({ length: random.below(5) }, () => random.pick(pieces));
    const lists = { hide: [random.pick(['a', '*', '**', 'headers', 'record.key']) + rest.join('')] };
    const paths = await Promise.resolve(lists)
      .then(earlier.pathsOf)
      .catch(() => undefined);
    if (paths === undefined) continue;
    expect(pathsOf(lists)).toEqual(paths);
    taken++;
  }
  expect(taken).toBeGreaterThan(2000);
});
