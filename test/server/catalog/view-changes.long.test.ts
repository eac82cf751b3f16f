/** A change of one view, made through another replica, costs the other views nothing (docs/contract/catalog.md §9). */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Mutation } from '../../../src/server/catalog/catalog.js';
import type { Database, Sql } from '../../../src/server/catalog/db/database.js';
import { beginEpoch } from '../../../src/server/catalog/epochs.js';
import { openCatalog, openDatabase } from '../../../src/server/catalog/open-catalog.js';
import { DEFAULT_SETTINGS } from '../../../src/server/catalog/settings.js';
import { sqlCatalog } from '../../../src/server/catalog/sql-catalog.js';
import { PROCESS_CLOCK } from '../../../src/core/clock.js';
import { viewKey } from '../../../src/core/view-key.js';
import { CatalogGrace } from '../../../src/server/run/groups/catalog-grace.js';
import { Policies } from '../../../src/server/run/groups/policies.js';
import { CatalogScene, GROUP, OPEN, PAID, refusalOf } from '../../support/catalog/catalog-scene.js';
import { testDatabases } from '../../support/catalog/databases.js';

const stream = 'shop';

function put(name: string, definition = PAID): Extract<Mutation, { kind: 'put_view' }> {
  const topic_id = Buffer.from(name).toString('hex').padEnd(32, '0');
  return { kind: 'put_view', stream, name, topic: 'orders', base_id: 'a'.repeat(32), topic_id, use: { definition } };
}

function change(name: string): Mutation {
  return { ...put(name, OPEN), replace: true };
}

function onFault(fault: unknown): never {
  expect.unreachable(String(fault));
}

/** Counts the rows that a database's reads return. */
function countRows(database: Database): { rows: number } {
  const count = { rows: 0 };
  const read = database.read.bind(database);
  const counted = (sql: Sql): Sql => ({
    run: (...asked) => sql.run(...asked),
    async rows(...asked) {
      const rows = await sql.rows(...asked);
      count.rows += rows.length;
      return rows;
    },
  });
  database.read = (work) => read((sql) => work(counted(sql)));
  return count;
}

describe.each(testDatabases())('views in %s', (_name, { createPlace }) => {
  /** `other` makes the changes. The rest is of the replica that reads, whose cache of groups has room for one. */
  async function replicas(...mutations: Mutation[]) {
    const place = createPlace();
    const other = new CatalogScene((await openCatalog({ ...place, ...DEFAULT_SETTINGS }))!);
    const database = (await openDatabase(place))!;
    const catalog = sqlCatalog(database);
    onTestFinished(() => Promise.all([other.catalog.close(), catalog.close()]));
    for (const mutation of mutations) await other.done(mutation);
    const policies = new Policies({
      catalog,
      clock: PROCESS_CLOCK,
      metrics: { recordCatalogRead: () => undefined, recordPolicy: () => undefined },
      cache: { cached: 1, age_max: 60_000, unbound_age_max: 1000 },
      confirmMsMax: 60_000,
      answerMsMax: 60_000,
      onFault,
    });
    const views = async () => (await policies.kafkaTopics(stream)).views;
    const readAll = async () => Promise.all((await views()).map((view) => policies.resolveView(view)));
    return { other, database, catalog, policies, views, readAll };
  }

  it('a change makes a replica read as many rows among 40 views as among 2', async () => {
    const rowsAmong = async (length: number): Promise<number> => {
      const { other, database, readAll } = await replicas(...Array.from({ length }, (_, at) => put(`t${at}`)));
      const before = await readAll();
      const count = countRows(database);
      for (const mutation of [change('t0'), put('u')]) await other.done(mutation);
      const renewed = (await readAll()).filter((one) => !before.includes(one));
      expect(renewed.map(({ entry }) => entry.definition)).toMatchObject([OPEN, PAID]);
      return count.rows;
    };
    expect(await rowsAmong(40)).toBe(await rowsAmong(2));
  });

  it('a view becomes a new object only with a change of itself, its filter or the view that it follows', async () => {
    const faults = put('faults', { ...OPEN, beside: { faults_of: 'a' } });
    const { other, catalog, views } = await replicas(put('a'), put('b'), faults);
    const steps: [Mutation, string[]][] = [
      [{ kind: 'create_group', group: GROUP, source_generation: '' }, []],
      [{ ...put('a'), stream: 'other' }, []],
      [change('b'), ['b']],
      [{ kind: 'set_view_paused', stream, name: 'b', paused: true }, ['b']],
      [{ kind: 'archive', filter_id: 2 }, ['b']],
      [{ kind: 'set_revision_enabled', filter_id: 2, revision: 2, enabled: false }, ['b']],
      [{ kind: 'set_revision_enabled', filter_id: 1, revision: 1, enabled: false }, ['a', 'faults']],
      [change('a'), ['a', 'faults']],
      [{ kind: 'delete_view', stream, name: 'a' }, ['a', 'faults']],
      [{ kind: 'delete_view', stream, name: 'a', forget: true }, ['faults']],
      [put('a'), ['a', 'faults']],
    ];
    for (const [mutation, renewed] of steps) {
      const before = await views();
      await other.done(mutation);
      const after = await views();
      expect(after).toEqual(await catalog.views(stream));
      expect(after.filter((view) => !before.includes(view)).map(({ name }) => name)).toEqual(renewed);
    }
  });

  it('a reader that still holds the old object never gets the old filter', async () => {
    const { other, policies, views, readAll } = await replicas(put('a'));
    const [view] = await views();
    await readAll();
    await other.done(change('a'));
    expect((await policies.resolveView(view!)).entry.definition).toMatchObject(OPEN);
    await other.done({ kind: 'set_revision_enabled', filter_id: 1, revision: 2, enabled: false });
    expect(await refusalOf(policies.resolveView(view!))).toMatchObject({ code: 'revision_disabled' });
    await other.done({ kind: 'delete_view', stream, name: 'a', forget: true });
    expect(await refusalOf(policies.resolveView(view!))).toMatchObject({ code: 'not_found' });
  });

  it('a view that was lost before a new epoch is gone, although no row says so', async () => {
    const { database, views } = await replicas(put('a'), put('b'));
    await views();
    await database.write(async (sql) => {
      await sql.run(`DELETE FROM views WHERE name = 'b'`);
      await sql.run(`DELETE FROM group_identities WHERE topic = 'b'`);
      await beginEpoch(sql, 1_000_000);
    });
    expect(await views()).toMatchObject([{ name: 'a' }]);
  });

  it('views that ask for their stops together share one read, and each gets its own', async () => {
    const { catalog, database, policies } = await replicas(put('a'), put('b'), put('c'));
    const fault = { partition_id: 2, offset: 7, reason: 'malformed' };
    const met = { generation: '', policy: undefined, fault: { ...fault, byProxy: true } } as const;
    await catalog.progress.note(['a', 'b'].map((name) => ({ ...met, group: viewKey(stream, name) })));
    await catalog.progress.skipInProxy(viewKey(stream, 'b'), fault, () => undefined);
    const read = vi.spyOn(database, 'read');
    const stops = await Promise.all(['a', 'b', 'c', 'a'].map((name) => policies.proxyStops(viewKey(stream, name))));
    expect(stops.map(({ stuck }) => stuck)).toMatchObject([[fault], [], [], [fault]]);
    expect(stops.map(({ skips }) => [...skips])).toEqual([[], [[2, [7]]], [], []]);
    expect(read).toHaveBeenCalledTimes(1);
  });

  it('catalog.grace looks up only the filter that has changed', async () => {
    const { other, catalog, policies } = await replicas(put('a'), put('b'), put('c'));
    const log = { info: vi.fn(), warn: vi.fn() };
    const grace = new CatalogGrace({ graceMs: 60_000, stream, catalog, policies, clock: PROCESS_CLOCK, log, onFault });
    grace.start();
    onTestFinished(() => grace.stop());
    await grace.renew();
    const lookUp = vi.spyOn(catalog, 'policy');
    await other.done(change('b'));
    // The first call may join a renewal from before the change.
    await grace.renew().then(() => grace.renew());
    expect(lookUp.mock.calls.map(([{ topic }]) => topic)).toEqual(['b']);
  });
});
