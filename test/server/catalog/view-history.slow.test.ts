/** What the catalog keeps of a view's changes (docs/contract/views.md, "History"). */
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { backupCatalog, restoreCatalog } from '../../../src/server/catalog/backup.js';
import { migrate } from '../../../src/server/catalog/db/migrations.js';
import { type CatalogLocation, openDatabase } from '../../../src/server/catalog/open-catalog.js';
import { sqlCatalog } from '../../../src/server/catalog/sql-catalog.js';
import {
  HISTORY_ENTRIES_MAX,
  HISTORY_REWINDS_MAX,
  SNAPSHOT_BYTES_MAX,
} from '../../../src/core/limits/catalog-limits.js';
import { CatalogScene, OPEN, PAID } from '../../support/catalog/catalog-scene.js';
import { testDatabases } from '../../support/catalog/databases.js';
import { newFolder, removeFolders } from '../../support/scan/column-store.js';

const VIEW = { stream: 'shop', name: 'paid' };
const TOPICS = { topic: 'orders', base_id: 'a'.repeat(32), topic_id: 'b'.repeat(32) };
const CREATE = { kind: 'put_view', ...VIEW, ...TOPICS, use: { definition: PAID } } as const;
const UNDO = { ...CREATE, replace: true } as const;
const CHANGE = { ...UNDO, use: { definition: OPEN } } as const;
const BILLING = { group: 'bill\0ing', has_members: true, offsets: [7, null, 2 ** 53 - 1] };
const SNAPSHOT = { at_micros: 1, end_offsets: [9], groups: [{ ...BILLING, group: 'audit' }, BILLING] };
const REWIND = { author: 'ops', rewind: { group: BILLING.group, to_change: 2, offsets: [3] }, snapshot: SNAPSHOT };

const rateOf = (byte_rate: number | null) => ({ kind: 'set_view_rate', ...VIEW, byte_rate }) as const;

afterAll(removeFolders);

async function open(place: CatalogLocation) {
  const database = (await openDatabase(place))!;
  await migrate(database);
  let nowMicros = 0;
  const scene = new CatalogScene(sqlCatalog(database, undefined, () => ++nowMicros));
  onTestFinished(() => scene.catalog.close());
  const history = () => scene.catalog.history.of(VIEW);
  return {
    scene,
    history,
    outline: async () =>
      (await history()).map(({ number, kind, revision, inferred, after_gap }) =>
        [number, kind, `r${revision}`, inferred && 'inferred', after_gap && 'gap'].filter(Boolean).join(' '),
      ),
    run: (statement: string) => database.write((sql) => sql.run(statement)),
    rows: () => database.read((sql) => sql.rows('SELECT number FROM view_changes')),
  };
}

describe.each(testDatabases())('on %s', (_, databases) => {
  it('has each change and rewind once, and the same after a restore', async () => {
    const [place, restored] = [databases.createPlace(), databases.createPlace()];
    const { scene, history, outline } = await open(place);
    await scene.done(CREATE);
    await scene.apply(CHANGE, { operation_id: '99', author: 'deployer', snapshot: SNAPSHOT });
    await scene.done(CHANGE);
    expect(await scene.apply(CREATE)).toMatchObject({ status: 'rejected' });
    await scene.done(UNDO);
    await scene.apply(CHANGE, { operation_id: '99' });
    expect(await scene.catalog.history.noteRewind(VIEW, REWIND)).toBe(4);
    expect(await outline()).toEqual(['1 create r1', '2 change r2', '3 change r1', '4 rewind r1']);
    const entries = await history();
    expect(entries[1]).toMatchObject({ author: 'deployer', definition: OPEN, snapshot: SNAPSHOT });
    expect(entries[3]).toMatchObject({ ...REWIND, definition: PAID, snapshot: { groups: [BILLING] } });
    const file = join(newFolder(), 'backup');
    await backupCatalog(place, file);
    await restoreCatalog(restored, file);
    expect(await (await open(restored)).history()).toEqual(entries);
  });

  it.each([
    ['a whole view', [CHANGE], 0, ['1 create r1 inferred', '2 change r2 inferred']],
    ['a change and its undoing', [CHANGE, UNDO], 1, ['1 create r1', '2 change r2 inferred', '3 change r1 inferred']],
    ['two old revisions', [CHANGE, UNDO, CHANGE], 2, ['1 create r1', '2 change r2', '3 change r2 inferred gap']],
  ])('infers what an earlier release did, and keeps its numbers: %s', async (_what, changes, recorded, expected) => {
    const { scene, outline, run } = await open(databases.createPlace());
    for (const mutation of [CREATE, ...changes]) await scene.done(mutation);
    await run(`DELETE FROM view_changes WHERE number > ${recorded}`);
    expect(await outline()).toEqual(expected);
    await scene.done(changes.at(-1) === UNDO ? CHANGE : UNDO);
    expect(await outline()).toEqual([...expected, expect.stringMatching(`^${expected.length + 1} change r.$`)]);
  });

  it('ends with its view, and a new view of that name begins its own', async () => {
    const { scene, history, outline, rows, run } = await open(databases.createPlace());
    for (const mutation of [CREATE, CHANGE, { kind: 'delete_view', ...VIEW } as const]) await scene.done(mutation);
    expect(await rows()).toEqual([]);
    await expect(history()).rejects.toMatchObject({ code: 'not_found' });
    // An earlier release leaves the entries when it deletes a view.
    await run(`INSERT INTO view_changes VALUES (1, 5, 2, '{}')`);
    await scene.done(CREATE);
    expect(await outline()).toEqual(['1 create r1']);
  });

  it('says that a dropped filter is gone', async () => {
    const { scene, history } = await open(databases.createPlace());
    const { id } = await scene.done({ kind: 'register', name: 'shared', description: '', definition: PAID });
    await scene.done({ ...CREATE, use: { filter_id: id, revision: 1 } });
    await scene.done(CHANGE);
    await scene.done({ kind: 'drop', filter_id: id });
    expect(await history()).toMatchObject([{ filter_id: id, dropped: true }, { definition: OPEN }]);
  });

  it('has each change of a byte rate, also one that 0.7.0 made without an entry', async () => {
    const { scene, history, run } = await open(databases.createPlace());
    for (const mutation of [CREATE, rateOf(2048), rateOf(2048)]) await scene.done(mutation);
    await run('UPDATE views SET byte_rate = 4096');
    const entries = [
      { number: 1, properties: {} },
      { number: 2, properties: { byte_rate: 2048 }, keeps_filter: true },
      { number: 3, properties: { byte_rate: 4096 }, keeps_filter: true, inferred: true },
    ];
    expect(await history()).toMatchObject(entries);
    await scene.catalog.history.noteRewind(VIEW, REWIND);
    expect(await history()).toMatchObject([...entries, { number: 4, kind: 'rewind' }]);
  });

  it("gives an earlier release's last change the properties that the next change replaces", async () => {
    const { scene, history, run } = await open(databases.createPlace());
    await scene.done({ ...CREATE, byte_rate: 2048 });
    await run('DELETE FROM view_changes');
    expect((await history())[0]).not.toHaveProperty('properties');
    await scene.done(rateOf(null));
    expect((await history()).map(({ properties }) => properties)).toEqual([{ byte_rate: 2048 }, {}]);
  });

  it('keeps its changes of filter through any number of rewinds and rates, and leaves a gap for those', async () => {
    const { scene, history } = await open(databases.createPlace());
    await scene.done(CREATE);
    const { noteRewind } = scene.catalog.history;
    await Promise.all(Array.from({ length: HISTORY_REWINDS_MAX + 1 }, () => noteRewind(VIEW, REWIND)));
    for (let at = 0; at <= HISTORY_ENTRIES_MAX; at++) await scene.done(rateOf(2048 + at));
    const numbers = (await history()).map(({ number }) => number);
    expect(numbers).toHaveLength(1 + HISTORY_REWINDS_MAX + HISTORY_ENTRIES_MAX);
    expect(numbers.filter((number) => !numbers.includes(number - 1))).toEqual([1, 3, HISTORY_REWINDS_MAX + 4]);
  });

  it('removes the oldest changes beyond its limits of count and bytes, with all that is older', async () => {
    const { scene, history, rows } = await open(databases.createPlace());
    await scene.done(CREATE);
    await scene.catalog.history.noteRewind(VIEW, REWIND);
    for (let at = 0; at <= HISTORY_ENTRIES_MAX; at++) await scene.apply(at % 2 ? UNDO : CHANGE);
    expect(await rows()).toHaveLength(HISTORY_ENTRIES_MAX);
    expect((await history())[0]).toMatchObject({ number: 4, definition: PAID });
    const snapshot = { ...SNAPSHOT, incomplete: 'x'.repeat(SNAPSHOT_BYTES_MAX) };
    for (let at = 0; at < 10; at++) await scene.apply(at % 2 ? CHANGE : UNDO, { snapshot });
    expect(await rows()).toHaveLength(8);
  });
});
