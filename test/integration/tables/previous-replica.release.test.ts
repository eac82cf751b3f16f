/** A replica of 0.6.0, built from git's history, shares a catalog with today's. It doesn't know `as_table`. */
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type ServiceProcess, startService } from '../../support/service-process.js';
import { cel, Winnow } from '../../../src/client/client.js';
import { cachedRelease } from '../../support/build-release.js';
import { MAIN } from '../../support/command.js';
import { freePorts } from '../../support/free-ports.js';
import { SETTINGS_OF_ANY_RELEASE } from '../../support/test-settings.js';
import { eventually } from '../listener/scene.js';
import { BASE, fetchOf, rightsToCreate, Stage } from '../private-views/stage.js';

const RELEASE = '2df398ad';
const FILTER = cel`record.key != null && after.org == "acme"`;
const [OWN, FOREIGN] = [
  { id: 1, org: 'acme', note: 'OWN-ROW' },
  { id: 1, org: 'birch', note: 'FOREIGN-ROW' },
];
const EVENTS = [
  { before: null, after: FOREIGN, op: 'c' },
  { before: FOREIGN, after: OWN, op: 'u' },
  { before: OWN, after: FOREIGN, op: 'u' },
];
const VIEWS = [
  ['view-events', 'debezium', false],
  ['view-private-events', 'debezium', true],
  ['view-upserts', 'upsert', false],
  ['view-private-upserts', 'upsert', true],
] as const;

interface Replica {
  readonly service: ServiceProcess;
  readonly winnow: Winnow;
  readonly listener: string;
}

const started: ServiceProcess[] = [];
/** By `kafka.fetch_once`. */
const olds = new Map<boolean, Replica>();
let stage: Stage;
let next: Replica;

beforeAll(async () => {
  const oldCommand = await cachedRelease(RELEASE);
  stage = await Stage.start({ users: ['reader'] });
  const records = EVENTS.map((event) => ({ key: '{"id":1}', value: JSON.stringify({ ...event, source: {} }) }));
  await stage.scene.official.produce({ topic: BASE, partition: 0, records });
  await stage.grant('winnow', ['Read', 'topic', BASE], ...rightsToCreate('view-*'));
  await stage.grant('reader', ['Read', 'topic', 'view-*'], ['Read', 'topic', BASE]);
  for (const fetchesOnce of [true, false]) olds.set(fetchesOnce, await startReplica(oldCommand, fetchesOnce));
  next = await startReplica(MAIN, true);
  for (const [name, as_table, isPrivate] of VIEWS)
    await next.winnow.view(name).create(BASE, { ...FILTER, as_table }, { private: isPrivate });
}, 600_000);

afterAll(async () => {
  await Promise.all(started.map((service) => service.stop()));
  await stage.scene.stop();
});

async function startReplica(command: string, fetchesOnce: boolean, more = {}): Promise<Replica> {
  const [port, nodePort] = await freePorts(2);
  const settings = {
    WINNOW_CATALOG_FILE: join(stage.scene.folder, 'catalog.db'),
    WINNOW_KAFKA_BROKER: stage.brokerUrl(),
    WINNOW_KAFKA_FETCH_ONCE: String(fetchesOnce),
    WINNOW_KAFKA_LISTEN: `127.0.0.1:${port}`,
    WINNOW_KAFKA_PORTS: `1=${nodePort}`,
    WINNOW_KAFKA_PRIVATE_BASES: BASE,
  };
  const service = await startService({ ...SETTINGS_OF_ANY_RELEASE, ...settings, ...more }, [], command);
  started.push(service);
  const winnow = new Winnow({ address: service.address, onWarning: () => undefined });
  return { service, winnow, listener: settings.WINNOW_KAFKA_LISTEN };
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

describe.each([true, false])('an old replica with kafka.fetch_once %s', (fetchesOnce) => {
  it.each(VIEWS)('sends no batch of %s, and says that its readers wait', async (view) => {
    const old = olds.get(fetchesOnce)!;
    await eventually(async () => expect(await fetched(next, view)).toContain(OWN.note));
    expect(await fetched(old, view)).toBe('');
    const { waiting } = await old.winnow.view(view).status();
    expect(waiting).toContainEqual(expect.objectContaining({ offset: 0, reason: 'unsupported' }));
  });

  it('serves an ordinary view until that becomes a table', async () => {
    const [old, view] = [olds.get(fetchesOnce)!, `view-changed-${fetchesOnce}`];
    await old.winnow.view(view).create(BASE, FILTER);
    await eventually(async () => expect(await fetched(old, view)).toContain(FOREIGN.note));
    await next.winnow.view(view).change({ ...FILTER, as_table: 'debezium' });
    await eventually(async () => expect(await fetched(old, view)).toBe(''));
    await eventually(async () => expect(await fetched(next, view)).toContain('"op":"d"'));
    expect(await fetched(next, view)).not.toContain(FOREIGN.note);
  });
});

it.each(VIEWS)('a search of %s on the old replica shows no stored record', async (topic) => {
  const body = JSON.stringify({
    broker: 'kafka',
    source: { stream: 'kafka', topic },
    dialect: 'cel',
    filter_text: 'true',
  });
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body };
  const search = async ({ service }: Replica): Promise<string> =>
    (await fetch(`${service.address}/v1/search`, request)).text();
  expect(await search(next)).toContain(OWN.note);
  expect(await search(olds.get(true)!)).not.toContain('-ROW');
});

it('a change through an old replica removes as_table with a warning, and views.strict refuses it', async () => {
  const strict = await startReplica(await cachedRelease(RELEASE), true, { WINNOW_VIEWS_STRICT: 'true' });
  await next.winnow.view('view-kept').create(BASE, { ...FILTER, as_table: 'debezium' }, { private: true });
  await expect(strict.winnow.view('view-kept').change(FILTER)).rejects.toThrow('may show more');
  expect(await fetched(strict, 'view-kept')).toBe('');
  const { warnings } = await olds.get(true)!.winnow.view('view-kept').change(FILTER);
  expect(warnings).toContainEqual(expect.objectContaining({ reason: 'shows_more' }));
  await eventually(async () => expect(await fetched(next, 'view-kept')).toContain(FOREIGN.note));
});
