/** A replica of 0.3.0, built from git's history, shares a catalog with today's. It knows nothing of private views or lists. */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type ServiceProcess, startService } from '../../support/service-process.js';
import { cel, Winnow } from '../../../src/client/client.js';
import { cachedRelease } from '../../support/build-release.js';
import { freePorts } from '../../support/free-ports.js';
import { SETTINGS_OF_ANY_RELEASE } from '../../support/test-settings.js';
import type { Connection } from './connection.js';
import { BASE, expectRefused, fetchOf, type NamedTopic, ordersIn, readAll, rightsToCreate, Stage } from './stage.js';

const RELEASE = '33f4fbed';

let oldCommand: string;
let stage: Stage;
let old: ServiceProcess;
let oldAddress: string;
let view: NamedTopic;

beforeAll(async () => {
  oldCommand = await cachedRelease(RELEASE);
  stage = await Stage.start({ users: ['reader', 'owner'] });
  await stage.write('us', 'eu', 'us');
  // As in an upgrade, the old replica makes the catalog, and runs while the new one migrates it.
  await startOld();
  await stage.listen();
  view = await stage.view('team-eu', 'eu');
  await stage.grant('reader', ['Read', 'topic', view.name]);
  await stage.grant('owner', ['Read', 'topic', view.name], ['Read', 'topic', BASE]);
}, 600_000);

afterAll(async () => {
  await old.stop();
  await stage.scene.stop();
});

async function startOld(): Promise<void> {
  const [port, nodePort] = await freePorts(2);
  oldAddress = `127.0.0.1:${port}`;
  const settings = {
    WINNOW_CATALOG_FILE: join(stage.scene.folder, 'catalog.db'),
    WINNOW_KAFKA_BROKER: stage.brokerUrl(),
    WINNOW_KAFKA_LISTEN: oldAddress,
    WINNOW_KAFKA_PORTS: `1=${nodePort}`,
  };
  old = await startService({ ...SETTINGS_OF_ANY_RELEASE, ...settings }, [], oldCommand);
}

function oldView(): ReturnType<Winnow['view']> {
  return new Winnow({ address: old.address }).view(view.name);
}

/** A replica's first answer after a change may be empty, but none may have a record. */
async function expectShutOut(reader: Connection): Promise<void> {
  expect(ordersIn(await reader.ask('Fetch', fetchOf([view], 0, 100), 12))).toEqual([]);
  await expectRefused(reader, view);
}

async function expectOrdinary(address: string, ...regions: string[]): Promise<void> {
  await expectShutOut(await stage.connectAs('reader', address));
  expect(await readAll(await stage.connectAs('owner', address), view)).toEqual(stage.values(...regions));
}

async function expectOrdinaryOnBoth(...regions: string[]): Promise<void> {
  for (const address of [stage.scene.address, oldAddress]) await expectOrdinary(address, ...regions);
  expect(await stage.scene.winnow.view(view.name).status()).not.toHaveProperty('private');
}

async function expectPrivate(): Promise<void> {
  expect(await stage.scene.winnow.view(view.name).status()).toMatchObject({ private: true });
  expect(await readAll(await stage.connectAs('reader'), view)).toEqual(stage.values('eu'));
  await expectOrdinary(oldAddress, 'eu');
}

it('the old replica serves a private view only to those who may read its base', expectPrivate);

it('the view stays private when the old replica restarts, pauses it and resumes it', async () => {
  await old.stop();
  await startOld();
  await oldView().pause();
  await oldView().resume();
  await expectPrivate();
});

it('the view is ordinary on both once the old replica has changed its filter, also for a Fetch that waits', async () => {
  const reader = await stage.connectAs('reader');
  await readAll(reader, view);
  const waiting = reader.ask('Fetch', fetchOf([view], stage.end, 5000));
  await oldView().change(cel`true`);
  await stage.write('us');
  expect(ordersIn(await waiting)).toEqual([]);
  await expectShutOut(reader);
  await expectOrdinaryOnBoth('eu', 'us');
});

it('it stays ordinary when the old replica restores the filter, and when the new one restarts or changes it', async () => {
  await oldView().change(cel`region == ${'eu'}`);
  await stage.listen();
  await expectOrdinaryOnBoth('eu');
  await stage.scene.winnow.view(view.name).change(cel`region == "us"`);
  await expectOrdinaryOnBoth('us');
});

it('it is private again after the new replica has deleted and created it', async () => {
  await stage.scene.winnow.view(view.name).delete();
  await stage.view(view.name, 'eu');
  await expectPrivate();
});

it('it is ordinary after the old replica has deleted and created it', async () => {
  // That release locks an empty topic with another limit.
  await stage.grant('winnow', ['AlterConfigs', 'topic', view.name]);
  await oldView().delete();
  await oldView().create(BASE, cel`true`);
  await expectOrdinaryOnBoth('eu', 'us');
});

it.each([
  ['hiding', { hide: ['region'] }, (order: string) => order.replace(/,"region":"\w+"/, '')],
  ['keeping', { keep: ['id'] }, (order: string) => order.replace(/,"region":"\w+"/, '')],
  ['faults', { faults_of: 'unfit' }, (order: string) => order],
])('the old replica delivers nothing of the view "%s", and moves no consumer on', async (name, filter, asDelivered) => {
  await stage.grant('winnow', ...rightsToCreate(name), ...rightsToCreate('unfit'));
  await stage.grant('owner', ['Read', 'topic', name]);
  // A region has no fields, so every order is a fault.
  await stage.scene.winnow.view('unfit').create(BASE, { hide: ['region.code'] });
  await stage.scene.winnow.view(name).create(BASE, filter);
  const topic = await stage.topic(name);
  expect(await readAll(await stage.connectAs('owner'), topic)).toEqual(stage.values('eu', 'us').map(asDelivered));

  const owner = await stage.connectAs('owner', oldAddress);
  await owner.ask('Metadata', { Topics: [{ Name: name }] });
  for (let round = 0; round < 3; round++) {
    const { errors, message } = await owner.ask('Fetch', fetchOf([topic], 0, 100), 12);
    expect([errors, message['Responses'][0].Partitions[0].Records.length]).toEqual([[], 0]);
  }
  const { waiting } = await new Winnow({ address: old.address }).view(name).status();
  expect(waiting).toContainEqual(expect.objectContaining({ offset: 0, reason: 'unsupported' }));
});

it('the old replica takes a private view from its readers if it drops the lists', async () => {
  await stage.scene.winnow.view(view.name).delete();
  await stage.scene.winnow.view(view.name).create(BASE, { keep: ['id'] }, { private: true });
  await oldView().change(cel`true`);
  await expectOrdinaryOnBoth('eu', 'us');
});
