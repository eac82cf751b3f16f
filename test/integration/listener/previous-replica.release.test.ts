/** A replica of 0.5.0, built from git's history, shares a catalog with today's. It knows neither floors nor hints. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { type ServiceProcess, startService } from '../../../bench/service-process.js';
import { Winnow } from '../../../src/client/client.js';
import { buildRelease } from '../../support/build-release.js';
import { MAIN } from '../../support/command.js';
import { freePorts } from '../../support/free-ports.js';
import { newFolder, removeFolders } from '../../support/scan/column-store.js';
import { TEST_SETTINGS } from '../../support/test-settings.js';
import { Connection } from '../private-views/connection.js';
import { FILTER, isWanted, Scene, type Topic } from './scene.js';

const RELEASE = '5ee4879b';

const run = promisify(execFile);
let scene: Scene;
let oldCommand: string;
let old: ServiceProcess;
let oldAddress: string;
let oldSettings: Record<string, string>;

beforeAll(async () => {
  oldCommand = await buildRelease(RELEASE, newFolder());
  scene = await Scene.start({});
  const [port, nodePort] = await freePorts(2);
  oldAddress = `127.0.0.1:${port}`;
  oldSettings = {
    ...TEST_SETTINGS,
    WINNOW_CATALOG_FILE: join(scene.folder, 'catalog.db'),
    WINNOW_KAFKA_BROKER: scene.broker.address,
    WINNOW_KAFKA_LISTEN: oldAddress,
    WINNOW_KAFKA_PORTS: `1=${nodePort}`,
  };
  // As in an upgrade, the old replica makes the catalog.
  old = await startService(oldSettings, [], oldCommand);
}, 600_000);

afterAll(async () => {
  await old.stop();
  await scene.stop();
  removeFolders();
});

/** Returns what a command prints. It rejects unless the exit code is 0. */
async function say(command: string, env: Record<string, string>, ...words: string[]): Promise<string> {
  return (await run(process.execPath, [command, ...words], { env })).stdout;
}

/** Runs a member of a group until it has reached the end, and returns the offsets that it got. */
async function readToEnd(address: string, { name }: Topic, group: string, start: string): Promise<number[]> {
  const settings = ['-X', `auto.offset.reset=${start}`, '-X', `client.id=${group}`];
  const { stdout } = await run('kcat', ['-b', address, '-G', group, ...settings, '-e', '-f', '%o\n', name]);
  return stdout.match(/\d+/g)?.map(Number) ?? [];
}

/** Returns the offset and the metadata that Kafka has for a group's only partition. */
async function commitOf(group: string): Promise<[number, string]> {
  const connection = new Connection(scene.broker.address);
  onTestFinished(() => connection.close());
  const { message } = await connection.ask('OffsetFetch', { GroupId: group, Topics: null }, 7);
  const { CommittedOffset, Metadata } = message['Topics'][0].Partitions[0];
  return [CommittedOffset, Metadata];
}

it('the old replica goes on serving a view while the new one migrates the catalog and serves it too', async () => {
  const base = await scene.topic();
  const view = { ...base, name: 'alarms' };
  await new Winnow({ address: old.address }).view(view.name).create(base.name, FILTER);
  const consumer = scene.open('kafkajs', view, { group: 'running', address: oldAddress });
  await scene.write(base, '.x.');
  await scene.expectReceived([consumer], (await scene.log(base)).records.filter(isWanted));

  const migration = { isDone: false };
  const writing = async (): Promise<void> => {
    do await scene.write(base, '.x');
    while (!migration.isDone);
  };
  await Promise.all([scene.listen().finally(() => (migration.isDone = true)), writing()]);
  await scene.write(base, '.x');

  const log = await scene.log(base);
  await scene.expectRead('running', [consumer], log);
  await scene.expectRead('beside', [scene.open('kafkajs', view, { group: 'beside' })], log);
  await scene.closeConsumers();
  expect((await fetch(`${old.address}/readyz`)).status).toBe(200);
});

it('the old release checks the migrated catalog and restarts on it, but refuses to back it up', async () => {
  await say(oldCommand, oldSettings, 'catalog', 'check');
  const backup = say(oldCommand, oldSettings, 'catalog', 'backup', join(scene.folder, 'backup'));
  await expect(backup).rejects.toThrow('supports only up to 8');
  await old.stop();
  old = await startService(oldSettings, [], oldCommand);
  expect((await fetch(`${old.address}/readyz`)).status).toBe(200);
});

describe('a group with a floor from the new replica, and a match that came while it was away', () => {
  async function groupAway(group: string, start: string): Promise<{ base: Topic; view: Topic }> {
    const base = await scene.topic();
    const view = await scene.view(base);
    await scene.write(base, '...');
    expect(await readToEnd(scene.address, view, group, start)).toEqual([]);
    expect(await commitOf(group)).toEqual([-1, 'winnow:3']);
    await scene.write(base, '.x.');
    return { base, view };
  }

  it('gets the match through the old replica with `earliest`, and its commit holds on the new one', async () => {
    const { base, view } = await groupAway('early', 'earliest');
    expect(await readToEnd(oldAddress, view, 'early', 'earliest')).toEqual([4]);
    expect(await commitOf('early')).toEqual([5, '']);
    await scene.write(base, 'x');
    expect(await readToEnd(scene.address, view, 'early', 'earliest')).toEqual([6]);
  });

  it('starts at the end on the old replica with `latest`, and keeps its floor for the new one', async () => {
    const { view } = await groupAway('late', 'latest');
    expect(await readToEnd(oldAddress, view, 'late', 'latest')).toEqual([]);
    expect(await commitOf('late')).toEqual([-1, 'winnow:3']);
    expect(await readToEnd(scene.address, view, 'late', 'latest')).toEqual([4]);
  });

  it('is missing from the status of the old replica, and either command shows the view on either replica', async () => {
    const { view } = await groupAway('shown', 'latest');
    const statusOn = (address: string) => new Winnow({ address }).view(view.name).status();
    expect(await statusOn(old.address)).toMatchObject({ stuck: false, problems: [], groups: [] });
    expect((await statusOn(scene.httpAddress)).groups).toMatchObject([{ group: 'shown', partitions: [{ floor: 3 }] }]);
    for (const command of [oldCommand, MAIN]) {
      const show = (address: string) => say(command, { WINNOW_ADDRESS: address }, 'view', 'show', view.name);
      expect(await show(old.address)).toMatch(/^state +ok$[^]*^groups +none/m);
      expect(await show(scene.httpAddress)).toMatch(/^group +shown, lag 3/m);
    }
  });
});
