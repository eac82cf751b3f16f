/**
 * A replica of 0.6.0, built from git's history, shares a catalog with today's. Its floors are commits of -1, and it takes
 * today's for commits at the log's start. The tests follow an upgrade and a rollback, so they depend on their order.
 */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { type ServiceProcess, startService } from '../../support/service-process.js';
import { Winnow } from '../../../src/client/client.js';
import { cachedRelease } from '../../support/build-release.js';
import { MAIN } from '../../support/command.js';
import { freePorts } from '../../support/free-ports.js';
import { SETTINGS_OF_ANY_RELEASE } from '../../support/test-settings.js';
import { Connection } from '../private-views/connection.js';
import { runMember } from '../tools/run-member.js';
import { eventually, FILTER, isWanted, Scene, type Topic } from './scene.js';

const RELEASE = '2df398ad';
const OLD_FLOOR = [-1, 'winnow:3'];
const NEW_FLOOR = [0, 'winnow:3@0'];
/** An old replica counts as gone if it hasn't shown itself for this long. */
const OLD_REPLICA_GONE_MS = 30_000;

/** The group has its view's name. */
interface Group {
  readonly base: Topic;
  readonly view: Topic;
}

const run = promisify(execFile);
let scene: Scene;
let oldCommand: string;
let old: ServiceProcess;
let oldAddress: string;
let oldSettings: Record<string, string>;

beforeAll(async () => {
  oldCommand = await cachedRelease(RELEASE);
  scene = await Scene.start({});
  const [port, nodePort] = await freePorts(2);
  oldAddress = `127.0.0.1:${port}`;
  oldSettings = {
    ...SETTINGS_OF_ANY_RELEASE,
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
});

/** Returns what a command prints. It rejects unless the exit code is 0. */
async function say(command: string, env: Record<string, string>, ...words: string[]): Promise<string> {
  return (await run(process.execPath, [command, ...words], { env })).stdout;
}

/** Returns the offset and the metadata that Kafka has for a group's only partition. */
async function commitOf(group: string): Promise<[number, string]> {
  const connection = new Connection(scene.broker.address);
  onTestFinished(() => connection.close());
  const { message } = await connection.ask('OffsetFetch', { GroupId: group, Topics: null }, 7);
  const { CommittedOffset, Metadata } = message['Topics'][0].Partitions[0];
  return [CommittedOffset, Metadata];
}

async function read(address: string, view: Topic, ...settings: string[]): Promise<number[]> {
  return (await runMember(address, view, view.name, ...settings)).flat();
}

/** Returns a stopped `latest` group with a floor at 3. The match at 0 is from before its time. */
async function groupAway(address: string): Promise<Group> {
  const base = await scene.topic();
  const view = await scene.view(base);
  await scene.write(base, 'x..');
  expect(await read(address, view)).toEqual([]);
  return { base, view };
}

async function expectSoundCatalog(name: string): Promise<void> {
  const catalog = join(scene.folder, 'catalog.db');
  const [backup, restored] = [join(scene.folder, `${name}.backup`), join(scene.folder, `${name}.db`)];
  await say(MAIN, {}, 'catalog', 'backup', backup, '--catalog', catalog);
  await say(MAIN, {}, 'catalog', 'restore', backup, '--catalog', restored, '--replaces', catalog);
  for (const command of [oldCommand, MAIN])
    for (const file of [catalog, restored]) await say(command, {}, 'catalog', 'check', '--catalog', file);
  const service = await scene.serve({
    WINNOW_CATALOG_FILE: restored,
    WINNOW_KAFKA_LISTEN: '127.0.0.1:0',
    WINNOW_KAFKA_PORTS: `1=${(await freePorts(1))[0]}`,
  });
  onTestFinished(() => service.stop());
  const exportOf = (address: string): Promise<string> => say(MAIN, { WINNOW_ADDRESS: address }, 'export');
  expect(await exportOf(service.address)).toBe(await exportOf(scene.httpAddress));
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

it("the old replica keeps a view's byte rate when it changes the filter", async () => {
  const { name } = await scene.view(await scene.topic());
  await scene.winnow.view(name).setByteRate(2048);
  await new Winnow({ address: old.address }).view(name).change({ dialect: 'cel', filter: 'n > 1' });
  expect(await scene.winnow.view(name).status()).toMatchObject({ byte_rate: 2048, binding: { revision: 2 } });
});

it("a change through the old replica is in the view's history, with unknown offsets", async () => {
  const { name } = await scene.view(await scene.topic());
  await new Winnow({ address: old.address }).view(name).change({ dialect: 'cel', filter: 'n > 1' });
  await scene.winnow.view(name).change({ dialect: 'cel', filter: 'n > 2' });
  const { changes } = await scene.winnow.view(name).history();
  expect(changes.map(({ revision, inferred, snapshot }) => [revision, inferred, snapshot?.groups])).toEqual([
    [1, undefined, []],
    [2, true, undefined],
    [3, undefined, []],
  ]);
});

describe('while both serve', () => {
  it.each([
    ['old', 'new'],
    ['new', 'old'],
  ] as const)('a `latest` group that moves from the %s to the %s one gets only its new matches', async (from, to) => {
    const addresses = { old: oldAddress, new: scene.address };
    const { base, view } = await groupAway(addresses[from]);
    expect(await commitOf(view.name)).toEqual(OLD_FLOOR);
    expect(await read(addresses[to], view)).toEqual([]);
    expect(await commitOf(view.name)).toEqual(OLD_FLOOR);
    await scene.write(base, '.x.');
    expect(await read(addresses[to], view)).toEqual([4]);
    await scene.write(base, 'x');
    expect(await read(addresses[from], view)).toEqual([6]);
  });

  it('an `earliest` group that stopped before its first commit gets all matches on either', async () => {
    const base = await scene.topic();
    const view = await scene.view(base);
    await scene.write(base, 'x..');
    for (const address of [scene.address, oldAddress, scene.address])
      expect(await read(address, view, 'auto.offset.reset=earliest', 'enable.auto.offset.store=false')).toEqual([0]);
  });

  it('floors keep the old form, however long the old replica has had no client', async () => {
    const { base, view } = await groupAway(scene.address);
    const until = performance.now() + 1.5 * OLD_REPLICA_GONE_MS;
    while (performance.now() < until) {
      expect(await read(scene.address, view, 'fetch.wait.max.ms=2000')).toEqual([]);
      expect(await commitOf(view.name)).toEqual(OLD_FLOOR);
    }
    await scene.write(base, '.x.');
    expect(await read(oldAddress, view)).toEqual([4]);
  });

  it('either command shows a group with a floor on either replica', async () => {
    const { base, view } = await groupAway(scene.address);
    await scene.write(base, '.x.');
    for (const command of [oldCommand, MAIN])
      for (const address of [old.address, scene.httpAddress])
        await eventually(async () => {
          const shown = await say(command, { WINNOW_ADDRESS: address }, 'view', 'show', view.name);
          expect(shown).toMatch(new RegExp(`^group +${view.name}, lag (3$|3;|.*all records: 3)`, 'm'));
        });
  });

  it('neither replica lists the probe for old replicas as a group, or has a metric for it', async () => {
    for (const address of [old.address, scene.httpAddress]) {
      for (const words of [['export'], ['group', 'list']])
        expect(await say(MAIN, { WINNOW_ADDRESS: address }, ...words)).not.toContain('upgrade-probe');
      expect(await (await fetch(`${address}/metrics`)).text()).not.toContain('upgrade-probe');
    }
  });

  it('the old release refuses to back up the migrated catalog', async () => {
    const backup = say(oldCommand, oldSettings, 'catalog', 'backup', join(scene.folder, 'backup'));
    await expect(backup).rejects.toThrow('supports only up to 11');
  });

  it('both releases check the catalog, and the new one backs it up and restores it', () => expectSoundCatalog('mixed'));
});

describe('after the old replica has gone', () => {
  let returning: Group;
  let dormant: Group;
  let oldFloor: Group;

  beforeAll(async () => {
    returning = await groupAway(oldAddress);
    dormant = await groupAway(oldAddress);
    oldFloor = await groupAway(oldAddress);
    await old.stop();
  });

  it('an assignment rewrites an old floor, and keeps its place', async () => {
    const { base, view } = returning;
    await scene.write(base, '..');
    const received: number[] = [];
    await eventually(async () => {
      received.push(...(await read(scene.address, view, 'fetch.wait.max.ms=1000')));
      expect(await commitOf(view.name)).toEqual(NEW_FLOOR);
    });
    await scene.write(base, 'x.');
    expect([...received, ...(await read(scene.address, view))]).toEqual([5]);
  });

  it('a group that was away during the whole upgrade gets the match after its old floor', async () => {
    await scene.write(dormant.base, '.x.');
    expect(await commitOf(dormant.view.name)).toEqual(OLD_FLOOR);
    expect(await read(scene.address, dormant.view)).toEqual([4]);
  });

  it('both releases check the catalog, and the new one backs it up and restores it', () => expectSoundCatalog('new'));

  it('a rollback skips no match, and after commit-floors it brings no history either', async () => {
    const [newFloor, forgotten] = [await groupAway(scene.address), await groupAway(scene.address)];
    expect(await commitOf(newFloor.view.name)).toEqual(NEW_FLOOR);
    for (const { base } of [oldFloor, newFloor, forgotten]) await scene.write(base, '.x.');
    for (const { name } of [oldFloor.view, newFloor.view]) {
      const options = [`--group=${name}`, '--topic', name, '--auto-offset-reset', 'latest'];
      await say(MAIN, { WINNOW_ADDRESS: scene.httpAddress }, 'kafka', 'commit-floors', ...options);
      expect(await commitOf(name)).toEqual([3, '']);
    }

    old = await startService(oldSettings, [], oldCommand);
    expect(await read(oldAddress, oldFloor.view)).toEqual([4]);
    expect(await read(oldAddress, newFloor.view)).toEqual([4]);
    expect(await read(oldAddress, forgotten.view)).toEqual([0, 4]);
    // The commit that the old replica passed on is no floor to the new one.
    await scene.write(forgotten.base, 'x');
    expect(await read(scene.address, forgotten.view)).toEqual([6]);
  });
});
