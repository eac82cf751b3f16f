/** No change of the catalog walks through a table: its cost does not grow with what is saved. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { Database, Sql, SqlValue } from '../../../src/server/catalog/db/database.js';
import { migrate } from '../../../src/server/catalog/db/migrations.js';
import { sqlCatalog } from '../../../src/server/catalog/sql-catalog.js';
import { openSqlite } from '../../../src/server/catalog/db/sqlite.js';
import { CatalogTrial, TIGHT_LIMITS } from '../../support/catalog/catalog-trial.js';
import { Seeded } from '../../support/random/seeded.js';

/** The index `fault_revisions` has only the views of faults. */
const WALK = /^SCAN (?!catalog_state|.* INDEX fault_revisions$)|TEMP B-TREE/;

/** Every statement of both kinds of transactions, with values it was run with. */
class Overheard implements Database {
  readonly statements = new Map<string, readonly SqlValue[]>();
  readonly witness: Database['witness'];
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
    this.witness = database.witness;
  }

  read<T>(work: (sql: Sql) => Promise<T>): Promise<T> {
    return this.#database.read((sql) => work(this.#listen(sql)));
  }

  write<T>(work: (sql: Sql) => Promise<T>): Promise<T> {
    return this.#database.write((sql) => work(this.#listen(sql)));
  }

  close(): Promise<void> {
    return this.#database.close();
  }

  #listen(sql: Sql): Sql {
    return {
      rows: (statement, ...values) => {
        this.statements.set(statement, values);
        return sql.rows(statement, ...values);
      },
      run: (statement, ...values) => {
        this.statements.set(statement, values);
        return sql.run(statement, ...values);
      },
    };
  }
}

it('every statement finds its rows by an index', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'winnow-statements-'));
  const database = new Overheard(openSqlite(join(folder, 'catalog.db')));
  await migrate(database);
  database.statements.clear();
  const random = new Seeded(1);
  const catalog = sqlCatalog(database, { limits: TIGHT_LIMITS, outcomes_cached: 0 });
  const trial = new CatalogTrial(random, catalog);
  for (let left = 100; left > 0; left--) await trial.batch(4);
  await trial.compareAll();
  await catalog.progress.ofViews('s', ['a']);
  await catalog.progress.stopsOfViews('s', ['a']);
  await catalog.topicNotes.historyOf(['a']);
  const scans: unknown[] = [];
  const heard = [...database.statements];
  for (const [statement, values] of heard) {
    const plan = await database.read((sql) => sql.rows(`EXPLAIN QUERY PLAN ${statement}`, ...values));
    // A list walks in its own order, until its page is full.
    if (statement.includes('ORDER BY id DESC')) {
      expect(plan).not.toContainEqual(expect.objectContaining({ detail: expect.stringContaining('TEMP') }));
      continue;
    }
    // An index that only narrows the rows to a stream is a walk too, which only the read of a whole snapshot may take.
    const isOfSnapshot = /^SELECT topic, group_name FROM|WHERE v.stream = \?$/.test(statement);
    const walks = plan.filter(
      ({ detail }) => WALK.test(String(detail)) || (!isOfSnapshot && String(detail).endsWith('(stream=?)')),
    );
    if (walks.length > 0) scans.push([statement, plan.map(({ detail }) => detail)]);
  }
  expect(heard.length).toBeGreaterThan(30);
  expect(scans).toEqual([]);
  await database.close();
  rmSync(folder, { recursive: true });
});
