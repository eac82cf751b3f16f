/**
 * One set of scenarios for all clients, against the real service. Each failure strikes while a
 * chosen record is in hand or the reader is at the end, so a scenario can say exactly which records must arrive.
 */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { newOperationId } from '../../../../src/client/change.js';
import { cel } from '../../../../src/client/client.js';
import { CLIENTS, type Driver } from './driver.js';
import { type Cast, eventually, Scene, Stage } from './stage.js';

const CASTS = CLIENTS.flatMap((client): Cast[] => [
  { client, role: 'consumer' },
  { client, role: 'reader' },
]);

/** Each client is paired with the next, so it plays both parts once, and the pairs grow only as the clients do. */
const RING = CLIENTS.map((client, at) => [client, CLIENTS[(at + 1) % CLIENTS.length]!] as const);

const stage = new Stage();
beforeAll(() => stage.start());
afterAll(() => stage.stop());

function reaches(driver: Driver, name: string): Promise<void> {
  return eventually(() => expect(driver.seen('records')).toContain(name));
}

/** Stops the driver, and returns its records and the changes that it heard of, in order. */
async function storyOf(driver: Driver): Promise<string> {
  await driver.stop();
  const told = driver.events.filter(([kind]) => kind === 'records' || kind === 'changes');
  return told.map(([, value]) => value).join(' ');
}

// All share one test, because each start of the service takes a second.
it('no consumer or reader loses or repeats a record when the service is killed, in a batch or at the end', async () => {
  const scenes = await Promise.all(CASTS.map((cast) => stage.scene(cast, 'a0 b1 a2 a3')));
  const drivers = scenes.map((scene) => scene.start({ heldAt: 'a2' }));
  await Promise.all(drivers.map((driver) => reaches(driver, 'a2')));
  await stage.crash(() => drivers.forEach((driver) => driver.resume()));
  await Promise.all(scenes.map((scene) => scene.stored()));
  await stage.crash(() => scenes.forEach((scene) => scene.append(0, 'a4 b5')));
  await Promise.all(scenes.map((scene) => scene.stored()));
  for (const [at, driver] of drivers.entries()) {
    expect(await storyOf(driver), JSON.stringify(CASTS[at])).toBe('a0 a2 a3 a4');
  }
});

it('all tell a cut log from a sound one after a kill, even a reader that has acknowledged nothing', async () => {
  const scenes = await Promise.all(CASTS.map((cast) => stage.scene(cast, 'ajar a1')));
  const drivers = scenes.map((scene) => scene.start({ heldAt: 'a2' }));
  await Promise.all(drivers.map((driver) => reaches(driver, 'a1')));
  await stage.crash(() => scenes.forEach((scene) => scene.append(0, 'a2')));
  await Promise.all(drivers.map((driver) => reaches(driver, 'a2')));
  await stage.crash(() => {
    for (const scene of scenes) {
      scene.log(0).cutAt(2);
      scene.append(0, 'again2 again3');
    }
  });
  for (const [at, driver] of drivers.entries()) {
    const who = JSON.stringify(CASTS[at]);
    driver.resume();
    await eventually(() => expect(driver.events.at(-1), who).toEqual(['errors', 'source_changed']));
    await scenes[at]!.group.reset(0, 2);
    await scenes[at]!.stored();
    expect(await storyOf(driver), who).toBe('ajar a1 a2 changed again2 again3');
  }
});

describe.concurrent.each(CASTS)('the $client $role', (cast) => {
  it('hears of a changed and a released filter, and then gets what the old one had rejected', async () => {
    const scene = await stage.scene(cast, 'b0 a1 b2');
    const driver = scene.start({ heldAt: 'a1' });
    await reaches(driver, 'a1');
    await scene.group.filter().configure(cel`name.startsWith("b")`, { replace: true });
    driver.resume('b4');
    await scene.stored();
    scene.append(0, 'c3 b4 c5');
    await reaches(driver, 'b4');
    await scene.group.filter().release();
    driver.resume();
    await scene.stored();
    expect(await storyOf(driver)).toBe('a1 changed b0 b2 b4 released c3 b4 c5');
    expect(driver.seen('errors')).toEqual([]);
  });

  it('reads on beside a stuck partition, which goes on after a skip', async () => {
    const scene = await stage.scene(cast, 'a0 broken a2', 'b0');
    const driver = scene.start();
    await eventually(() => expect(driver.seen('errors')).toContain('conflict'));
    scene.append(1, 'aside');
    await scene.stored([0, 1]);
    await scene.group.skip(0, 1);
    await scene.stored();
    expect(await storyOf(driver)).toBe('a0 aside a2');
  });

  it.each(['at the end', 'with a record in hand'])('stops until a reset if the log is cut %s', async (when) => {
    const scene = await stage.scene(cast, 'a0 a1 a2');
    const driver = scene.start({ heldAt: 'a2' });
    await reaches(driver, 'a2');
    if (when === 'at the end') {
      driver.resume();
      await scene.stored();
    }
    scene.log(0).cutAt(1);
    scene.append(0, 'again1 again2 again3');
    if (when !== 'at the end') driver.resume();
    await eventually(() => expect(driver.seen('errors')).toContain('source_changed'));
    await scene.group.reset(0, 1);
    await scene.stored();
    expect(await storyOf(driver)).toBe('a0 a1 a2 changed again1 again2 again3');
  });

  it('counts the records that retention deleted before it read them', async () => {
    const scene = await stage.scene(cast, 'a0');
    const driver = scene.start({ heldAt: 'a0' });
    await reaches(driver, 'a0');
    scene.append(0, 'a1 a2 a3');
    scene.log(0).deleteBefore(3);
    driver.resume();
    await scene.stored();
    expect(await storyOf(driver)).toBe('a0 a3');
    expect(driver.seen('skipped')).toEqual([2]);
  });
});

describe.concurrent.each(CLIENTS)("a group's filter in %s", (client) => {
  it('goes from its creation to its deletion, and two joined readers miss no record although one dies', async () => {
    const scene = new Scene(stage, { client, role: 'reader' }, ['a0 b1', 'b0']);
    const admin = scene.start({ role: 'admin' });
    const [onlyA, onlyB, operationId] = ['name.startsWith("a")', 'name.startsWith("b")', newOperationId()];
    const groupId = await admin.call('create', onlyA, operationId);
    expect(groupId).toBe((await scene.group.info()).identity.group_id);
    expect(await admin.call('create', onlyA, operationId)).toBe(groupId);

    const survivor = scene.start({ joins: true });
    await scene.stored();
    const victim = scene.start({ joins: true, heldAt: 'abandoned', leaseMs: 3000 });
    await eventually(async () => expect(await scene.shares()).toEqual([[0], [1]]));
    scene.append(0, 'a2');
    scene.append(1, 'acked abandoned b3 after');
    await Promise.all([reaches(survivor, 'a2'), reaches(victim, 'abandoned')]);
    await victim.kill();
    await scene.stored();
    expect(victim.seen('records')).toEqual(['acked', 'abandoned']);

    // A new revision is a draft, so the group keeps running the first.
    expect(await admin.call('revise', 1, onlyB)).toBe(2);
    expect(await admin.call('revise', 1, 'name == "late"')).toBe('conflict');
    expect(await admin.call('revisions')).toEqual([2, 1]);

    expect(await admin.call('pause', 1)).toBeNull();
    await eventually(() => expect(survivor.seen('errors')).toContain('revision_disabled'));
    scene.append(0, 'a3 b4');
    expect(await admin.call('resume', 1)).toBeNull();
    await scene.stored();

    expect(await admin.call('release')).toBeNull();
    await eventually(() => expect(survivor.seen('changes')).toEqual(['released']));
    scene.append(1, 'b5');
    await scene.stored();
    expect(await storyOf(survivor)).toBe('a0 a2 abandoned after a3 released b5');
    expect(new Set(survivor.seen('errors'))).toEqual(new Set(['revision_disabled']));
    expect(await scene.shares()).toEqual([]);

    expect(await admin.call('revisions')).toEqual([2, 1]);
    expect(await admin.call('delete')).toBeNull();
    // With any other operation id, this would bring the filter back.
    expect(await admin.call('create', onlyA, operationId)).toBe(groupId);
    expect(await admin.call('revisions')).toBe('not_found');
  });
});

describe.concurrent.each(RING)('a %s member, beside one in %s,', (client, other) => {
  it('hands over one partition when the other joins, and the rest when it leaves, without a repeat', async () => {
    const scene = await stage.scene({ client, role: 'consumer' }, 'a0', 'b0');
    const first = scene.start({ heldAt: 'a2' });
    await scene.stored();
    const second = scene.start({ client: other });
    await eventually(async () => expect(await scene.shares()).toEqual([[0], [1]]));
    scene.append(0, 'a1 a2 a3');
    scene.append(1, 'aside');
    await Promise.all([reaches(first, 'a2'), reaches(second, 'aside')]);
    const leaving = first.stop();
    await eventually(() => expect(first.seen('signals')).toHaveLength(1));
    first.resume();
    await leaving;
    await scene.stored();
    expect([await storyOf(first), await storyOf(second)]).toEqual(['a0 a1 a2', 'aside a3']);
  });

  it('leaves its unfinished batch to the other when it is killed', async () => {
    const scene = await stage.scene({ client, role: 'consumer' }, 'a0');
    const first = scene.start({ heldAt: 'a1', leaseMs: 3000 });
    await scene.stored();
    scene.append(0, 'a1 a2');
    await reaches(first, 'a1');
    await first.kill();
    const second = scene.start({ client: other });
    await scene.stored();
    expect(await storyOf(second)).toBe('a1 a2');
  });

  it('gives up its partition when it hangs with a record in hand, and gets a share when it comes back', async () => {
    const scene = await stage.scene({ client, role: 'consumer' }, 'a0 a1 a2');
    const first = scene.start({ heldAt: 'a1', maxPollIntervalMs: 3000 });
    await reaches(first, 'a1');
    const second = scene.start({ client: other });
    await scene.stored();
    await eventually(() => expect(first.seen('given_up')).toEqual([[0]]));
    expect(await scene.shares()).toEqual([[0]]);
    first.resume();
    await eventually(async () => expect(await scene.shares()).toEqual([[], [0]]));
    expect(await storyOf(second)).toBe('a1 a2');
    scene.append(0, 'a3');
    await scene.stored();
    expect(await storyOf(first)).toBe('a0 a1 a3');
    expect([first.seen('given_up'), first.seen('errors')]).toEqual([[[0]], []]);
  });
});
