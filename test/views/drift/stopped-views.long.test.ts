/** A private view stops while it might deliver a hidden field under a new name (docs/operating/schema-drift.md). */
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { FilterDefinition } from '../../../src/client/client.js';
import { winnow } from '../../support/command.js';
import { ask } from '../../support/http-service.js';
import { newFolder, removeFolders } from '../../support/scan/column-store.js';
import { Consumer } from '../proxy/view-logs/consumer.js';
import { Scene, times, where, write } from './scene.js';

const scene = new Scene();
const { stage } = scene;

const READER = { user: 'alice' };

const order = (id: number) => ({ id, region: 'eu', shop: id % 3, email: `u${id}@a.test`, total: id });
const renamed = (id: number) => ({ ...order(id), email: undefined, contact: `new${id}@a.test` });
const nested = (id: number) => ({ id, buyer: order(id) });
const nestedRenamed = (id: number) => ({ id, buyer: renamed(id) });
const EVERY_FIELD = where('id >= 0', { keep: ['*'], hide: ['email'] });

/** A reader has read 40 records. Then the producer writes 60 in the new form, and the watch looks. */
async function drifted(
  filter: FilterDefinition,
  before: (id: number) => object = order,
  after: typeof before = renamed,
) {
  const base = stage.base();
  write(base, times(40, before));
  const name = await scene.view(base, filter, true);
  const reader = await stage.open({ [name]: 0 }, READER);
  await reader.read(40);
  await scene.round();
  write(base, times(60, after));
  await scene.round();
  return { base, name, reader, view: stage.winnow.view(name) };
}

async function expectToWait(reader: Consumer): Promise<void> {
  const { offset } = reader.place;
  for (let polls = 0; polls < 3; polls++)
    expect(await reader.poll()).toMatchObject([{ error: 0, records: [], next: offset }]);
}

/** Reads up to offset 100, and returns the values as text. */
async function readRest(reader: Consumer): Promise<string[]> {
  const values: string[] = [];
  while (reader.place.offset < 100)
    for (const { records } of await reader.poll())
      values.push(...records.map(({ value }) => Buffer.from(value!).toString()));
  return values;
}

describe('a private view that delivers future fields', () => {
  it.each([
    ['hidden', EVERY_FIELD, order, renamed, ['email', 'contact']],
    ['hashed', where('id >= 0', { keep: ['*'], hash: ['email'] }), order, renamed, ['contact']],
    [
      'hidden, inside an object',
      where('id >= 0', { keep: ['id', 'buyer.*'], hide: ['buyer.email'] }),
      nested,
      nestedRenamed,
      ['buyer.email', 'buyer.contact'],
    ],
  ])(
    'stops at a renamed field that is %s, and loses nothing until it hides the new name',
    async (_, filter, before, after, hide) => {
      const { reader, view } = await drifted(filter, before, after);
      await expectToWait(reader);
      expect((await view.status()).schema_drift).toMatchObject({ stops_delivery: true, offset: 40 });
      await view.change({ ...filter, hide });
      expect((await readRest(reader)).join()).not.toContain('@');
      expect(reader.got).toEqual(times(100, (offset) => offset));
    },
  );

  it('stops on replicas that never look, whether they ran before or start later, and goes on there once accepted', async () => {
    const base = stage.base();
    write(base, times(40, order));
    const name = await scene.view(base, EVERY_FIELD, true);
    const running = await Consumer.open((await scene.replica()).service.kafkaAddress!, { [name]: 0 }, READER);
    await running.read(40);
    write(base, times(60, renamed));
    await scene.round();
    const started = await Consumer.open((await scene.replica()).service.kafkaAddress!, { [name]: 40 }, READER);
    for (const reader of [running, started]) await expectToWait(reader);
    await stage.winnow.view(name).acceptDrift(['email']);
    for (const reader of [running, started])
      expect(await readRest(reader)).toEqual(times(60, () => expect.stringContaining('contact')));
  });

  it('stays stopped if its new list keeps the new name, and stops again if its repair is taken back', async () => {
    const { base, reader, view } = await drifted(EVERY_FIELD);
    await view.change({ ...EVERY_FIELD, keep: ['id', 'contact'] });
    await expectToWait(reader);
    await view.change({ ...EVERY_FIELD, keep: ['id'] });
    await readRest(reader);
    await scene.round();
    await view.change(EVERY_FIELD, { widen: true });
    write(base, times(1, renamed));
    await expectToWait(reader);
  });

  it('takes the old and the new name under a strict check, although no recent record has the old name', async () => {
    const { base, reader, view } = await drifted(EVERY_FIELD);
    write(base, times(1000, renamed));
    await view.change({ ...EVERY_FIELD, hide: ['email', 'contact'] }, { strict: true });
    await reader.read(1100);
    await expect(view.change({ ...EVERY_FIELD, hide: ['email', 'contact', 'emial'] })).rejects.toThrow('emial');
  });

  it('stops if the hidden field has vanished without a known new name', async () => {
    const { reader } = await drifted(EVERY_FIELD, order, (id) => ({ ...order(id), email: undefined }));
    await expectToWait(reader);
  });

  it("can't be searched while it is stopped, and shows as stopped in the command and the metrics", async () => {
    const { name } = await drifted(EVERY_FIELD);
    const { address } = stage.service;
    const searched = await winnow(['grep', 'true', `kafka/${name}`, '--address', address]);
    expect([searched.out, searched.error]).toEqual(['', expect.stringContaining('has stopped')]);
    expect((await winnow(['view', 'show', name, '--address', address])).out).toMatch(
      /^state .*stopped[^]*--hide '?email,contact/m,
    );
    const { text } = await ask(stage.service, { method: 'GET', path: '/metrics' });
    expect(text).toMatch(/^winnow_view_conditions.*hidden_field_moved.* 1$/m);
  });

  const PRIVATE = { private: true, overrule: ['no_acl'] };

  it.each([false, true])(
    'stays stopped if it is deleted and created again (with its topic: %s)',
    async (deleteTopic) => {
      const { base, name, view } = await drifted(EVERY_FIELD);
      await view.delete({ deleteTopic });
      await scene.round();
      await view.create(base.name, EVERY_FIELD, PRIVATE);
      const reader = await stage.open({ [name]: 0 }, READER);
      await expectToWait(reader);
      await view.acceptDrift(['email']);
      expect(await readRest(reader)).toHaveLength(100);
    },
  );

  it('keeps another view from delivering the moved field', async () => {
    const { base, name } = await drifted(EVERY_FIELD);
    const other = stage.winnow.view(`${name}-other`);
    await expect(other.create(base.name, EVERY_FIELD, PRIVATE)).rejects.toThrow('field_renamed');
    await other.create(base.name, { ...EVERY_FIELD, hide: ['email', 'contact'] }, PRIVATE);
    await other.delete({ deleteTopic: true });
  });

  it('is paused by a restore, which drops the drift', async () => {
    const { name } = await drifted(EVERY_FIELD);
    const [old, backup, restored] = [
      stage.env['WINNOW_CATALOG_FILE']!,
      ...['backup', 'new.db'].map((file) => join(newFolder(), file)),
    ];
    onTestFinished(removeFolders);
    await winnow(['catalog', 'backup', backup!, '--catalog', old]);
    const { out } = await winnow(['catalog', 'restore', backup!, '--catalog', restored!, '--replaces', old]);
    expect(out).toContain(`paused: ${name}`);
  });

  it('is refused while the topic has no record to confirm its hidden paths', async () => {
    const base = stage.base();
    const creation = stage.winnow
      .view(`of-${base.name}`)
      .create(base.name, { ...EVERY_FIELD, hide: ['emial'] }, PRIVATE);
    await expect(creation).rejects.toThrow(/path_not_found.*emial/);
  });
});

it('a private view that lists its fields goes on through the rename, without the new field', async () => {
  const { reader, view } = await drifted(where('id >= 0', { keep: ['id', 'total'], hash: ['email'] }));
  expect((await readRest(reader)).join()).not.toContain('@');
  expect(await view.status()).not.toHaveProperty('schema_drift');
});
