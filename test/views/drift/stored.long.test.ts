/** A schema drift is stored in the catalog, and only evidence ends it (docs/operating/schema-drift.md). */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { backupCatalog, restoreCatalog } from '../../../src/server/catalog/backup.js';
import { openDatabase } from '../../../src/server/catalog/open-catalog.js';
import { type FilterDefinition, Winnow } from '../../../src/client/client.js';
import { DRIFT_QUIET_MS, DRIFT_STORED } from '../../../src/core/limits/drift-limits.js';
import { winnow } from '../../support/command.js';
import { ask } from '../../support/http-service.js';
import { Scene, times, where, write } from './scene.js';

const scene = new Scene();
const { stage } = scene;

const order = (id: number) => ({ id, region: id % 10 ? 'us' : 'eu', shop: id % 3, email: `u${id}@a.test`, total: id });
const renamed = (id: number) => ({ ...order(id), region: undefined, area: order(id).region });
const leaking = (id: number) => ({ ...order(id), email: undefined, contact: `new${id}@a.test` });
const quoted = (id: number) => ({ ...order(id), shop: String(id % 3) });
const [EU, BOTH] = [where('region == "eu"'), where('(has(region) ? region : area) == "eu"')];
const HIDING = where('total > 5', { keep: ['*'], hide: ['email'] });

/** The log has 40 records in the old form, and then 100 in the new one. */
async function drifted(filter: FilterDefinition, after: (id: number) => object, before: typeof after = order) {
  const base = stage.base();
  write(base, times(40, before));
  const name = await scene.view(base, filter, filter === HIDING);
  await scene.round();
  write(base, times(100, after));
  const drift = (await scene.driftOf(name))!;
  expect(drift).toMatchObject({ offset: 40 });
  return { base, name, drift, view: stage.winnow.view(name) };
}

function run(command: string) {
  const words = execFileSync('sh', ['-c', `printf '%s\\n' ${command}`], { encoding: 'utf8' });
  return winnow([...words.trimEnd().split('\n').slice(1), '--address', stage.service.address]);
}

async function storedRows() {
  const database = (await openDatabase({ file: stage.env['WINNOW_CATALOG_FILE']!, url: '' }))!;
  const rows = database.read((sql) => sql.rows("SELECT * FROM taken_topics WHERE topic_id LIKE 'drift %' ORDER BY 1"));
  return rows.finally(() => database.close());
}

describe('a stored drift', () => {
  it.each([
    ['whose watch is off', { WINNOW_KAFKA_DRIFT_INTERVAL: '0s' }],
    ['that may not read the base', { WINNOW_KAFKA_FETCH_ONCE: 'false', WINNOW_KAFKA_PRIVATE_BASES: 'other' }],
  ])('is reported by a replica %s', async (_, env) => {
    const { service } = await scene.replica(env);
    const { name, drift } = await drifted(EU, renamed);
    expect((await new Winnow({ address: service.address }).view(name).status()).schema_drift).toEqual(drift);
  });

  it.each([
    ['a rename', EU, renamed],
    ['another type', where('shop == 1'), quoted],
    ['a leak', HIDING, leaking],
  ])('of %s survives a restart after retention has removed the old form', async (_, filter, after) => {
    const { base, name, drift } = await drifted(filter, after);
    base.log().start = 60;
    const replica = await scene.replica();
    for (let round = 0; round < 3; round++) {
      write(base, times(50, after));
      expect(await scene.driftOf(name, replica)).toEqual(drift);
      stage.skipTime(DRIFT_QUIET_MS);
    }
  });

  it('stays, and is written and logged only once, while two producers take turns', async () => {
    const { base, name, drift } = await drifted(EU, renamed);
    const rows = await storedRows();
    for (let turn = 0; turn < 9; turn++) {
      write(base, times(50, turn % 3 === 2 ? renamed : order));
      stage.skipTime(DRIFT_QUIET_MS / 3);
      expect(await scene.driftOf(name)).toEqual(drift);
    }
    expect(await storedRows()).toEqual(rows);
    expect(stage.service.lines.filter(({ message }) => message === 'schema drift')).toHaveLength(1);
  });

  it('survives a change of another condition, even if only the time format has drifted', async () => {
    const at = (factor: number) => (id: number) => ({ ...order(id), at: 1_767_225_600 * factor });
    const { name, view } = await drifted(where('at > 1767225000 && total > 5'), at(1000), at(1));
    await view.change(where('at > 1767225000 && total > 6'));
    expect(await scene.driftOf(name)).toMatchObject({ fields: ['at'], offset: 40 });
  });

  it('goes with its view', async () => {
    const { base, view, name } = await drifted(EU, renamed);
    const { length } = await storedRows();
    base.log().start = 60;
    await view.delete();
    expect(await storedRows()).toHaveLength(length - 1);
    await view.create(base.name, EU, { overrule: ['no_record_fits'] });
    expect(await scene.driftOf(name, await scene.replica())).toBeUndefined();
  });

  it('goes when the topic is created again', async () => {
    const { base, name, view } = await drifted(EU, renamed);
    stage.broker.add(base.name, { partitions: 1 });
    expect(await scene.driftOf(name)).toBeUndefined();
    expect(await view.status()).not.toHaveProperty('past_drifts');
  });

  it('is in a backup', async () => {
    const { name, drift } = await drifted(EU, renamed);
    const file = stage.env['WINNOW_CATALOG_FILE']!;
    await backupCatalog({ file, url: '' }, `${file}.backup`);
    await restoreCatalog({ file: `${file}.restored`, url: '' }, `${file}.backup`);
    const { service } = await scene.replica({ WINNOW_CATALOG_FILE: `${file}.restored` });
    expect((await new Winnow({ address: service.address }).view(name).status()).schema_drift).toEqual(drift);
  });

  it('keeps a bounded number of partitions, and says that there are more', async () => {
    const partitions = DRIFT_STORED.partitions + 2;
    const base = stage.base(partitions);
    const name = await scene.view(base, EU);
    for (let at = 0; at < partitions; at++) write(base, [...times(20, order), ...times(20, renamed)], at);
    await scene.round();
    await stage.winnow.view(name).change(BOTH);
    const [past] = (await stage.winnow.view(name).status()).past_drifts!;
    expect(past!.ranges).toHaveLength(DRIFT_STORED.partitions);
    expect(past!.detail).toContain('and in more partitions');
  });
});

describe('an ended drift', () => {
  it('says in the status and the history which offsets a repaired filter has missed, and returns with an undo', async () => {
    const { base, name, view, drift } = await drifted(EU, renamed);
    await view.change(BOTH);
    expect(await view.status()).toMatchObject({ past_drifts: [{ field: 'region', ended_by: 'repair' }] });
    expect(await scene.driftOf(name)).toBeUndefined();
    write(base, times(50, renamed));
    await scene.round();
    for (const verb of ['show', 'history'])
      expect((await run(`winnow view ${verb} ${name}`)).out).toMatch(/missed at offsets (39|40) to 139 of partition 0/);
    base.log().start = 60;
    await view.change(EU, { overrule: ['no_record_fits'] });
    expect(await scene.driftOf(name, await scene.replica())).toEqual(drift);
  });

  it("keeps its offsets after the producer's return, and a replica that lags doesn't raise it again", async () => {
    const { base, name, view } = await drifted(EU, renamed);
    const other = await scene.replica();
    await scene.round(other.watch);
    write(base, times(60, order));
    await scene.round();
    stage.skipTime(DRIFT_QUIET_MS);
    expect(await scene.driftOf(name)).toBeUndefined();
    expect(await scene.driftOf(name, other)).toBeUndefined();
    expect((await view.history()).past_drifts).toMatchObject([{ ended_by: 'producer', ranges: [{ end_offset: 200 }] }]);
  });
});

describe("a leak's warning", () => {
  it("outlasts other changes and the producer's return, and ends when the new name is hidden", async () => {
    const { base, name, view } = await drifted(HIDING, leaking);
    await view.change(where('total > 6', { keep: ['*'], hide: ['**.email'] }));
    expect((await view.status()).schema_drift).toMatchObject({ fields: ['email'], offset: 40 });
    write(base, times(100, order));
    await scene.round();
    stage.skipTime(DRIFT_QUIET_MS);
    expect(await scene.driftOf(name)).toMatchObject({ fields: ['email'] });
    await view.change(where('total > 6', { keep: ['*'], hide: ['**.email', 'contact'] }));
    expect(await scene.driftOf(name)).toBeUndefined();
    expect((await view.status()).past_drifts![0]!.detail).toContain('The hidden field may have been delivered');
  });

  it('is raised for a view that is made after the rename, against the refusal', async () => {
    const { base } = await drifted(HIDING, leaking);
    expect(await scene.driftOf(await scene.view(base, HIDING, true, ['field_renamed']))).toMatchObject({
      fields: ['email'],
    });
  });

  it('can be accepted, or seen once it has ended, only with rights on the base', async () => {
    const { name, view } = await drifted(HIDING, leaking);
    const grants = `filter:read:kafka/${name}/* filter:admin:kafka/${name}/*`;
    const digest = createHash('sha256').update('owner').digest('hex');
    const { service } = await scene.replica({ WINNOW_AUTH_KEYS: `owner sha256:${digest} ${grants}` });
    const headers = { authorization: 'Bearer owner', 'content-type': 'application/json' };
    const path = `/v1/views/${name}`;
    const refused = await ask(service, { path: `${path}/accept-drift`, headers, body: '{"fields":["email"]}' });
    expect(refused.status).toBe(403);
    expect(await view.acceptDrift(['email'])).toEqual(['email']);
    for (const one of [path, `${path}/history`]) {
      const { status, text } = await ask(service, { method: 'GET', path: one, headers });
      expect([status, text]).toEqual([200, expect.not.stringMatching(/drift|contact/)]);
    }
  });
});

describe('an accepted drift', () => {
  it.each([
    ['a tested field', EU, renamed],
    ['a hidden field', HIDING, leaking],
  ])('of %s stays dismissed on every replica, and after a change of the view', async (_, filter, after) => {
    const { base, name, view, drift } = await drifted(filter, after);
    expect((await run(`winnow view show ${name}`)).out).toContain(drift.accept_command);
    expect(await run(drift.accept_command!)).toMatchObject({ code: 0 });
    await view.change({ ...filter, filter_text: 'region == "eu" && total > 7' });
    write(base, [...times(100, order), ...times(100, after)]);
    expect(await scene.driftOf(name)).toBeUndefined();
    expect(await scene.driftOf(name, await scene.replica())).toBeUndefined();
    expect((await view.status()).past_drifts).toMatchObject([{ ended_by: 'acceptance' }]);
  });

  it('leaves the warnings of other fields and views, and a wrong field is an error', async () => {
    const both = (id: number) => ({ data: order(id) });
    const { base, name, drift } = await drifted(where('region == "eu" && total > 1'), both);
    expect(drift.fields).toEqual(['region', 'total']);
    const other = await scene.view(base, EU);
    await scene.round();
    expect((await run(`winnow view accept-drift ${name} --field regio`)).error).toContain('no warning');
    await run(`winnow view accept-drift ${name} --field region`);
    expect(await scene.driftOf(name)).toMatchObject({ fields: ['total'] });
    expect(await scene.driftOf(other)).toMatchObject({ fields: ['region'] });
  });

  it("of a group's filter ends with the printed command", async () => {
    const base = stage.base();
    write(base, [...times(50, order), ...times(50, renamed)]);
    const group = `kafka ${base.name} billing`;
    await run(`winnow group create ${group} --where 'region == "eu"'`);
    await scene.round();
    const [command] = /winnow group accept-drift .*/.exec((await run(`winnow group show ${group}`)).out)!;
    expect(await run(command)).toMatchObject({ code: 0 });
    await scene.round();
    expect((await run(`winnow group show ${group}`)).out).not.toMatch(/^drift/m);
  });
});
