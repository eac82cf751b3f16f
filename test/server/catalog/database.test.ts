/**
 * What both databases of the catalog promise (docs/contract/catalog.md §6): all or nothing, one writer at a time, a consistent
 * view for readers, exact integers.
 */
import { existsSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Database, Sql } from '../../../src/server/catalog/db/database.js';
import { migrate } from '../../../src/server/catalog/db/migrations.js';
import { sqlCatalog } from '../../../src/server/catalog/sql-catalog.js';
import { openSqlite } from '../../../src/server/catalog/db/sqlite.js';
import type { Refusal } from '../../../src/core/error-codes.js';
import { testDatabases } from '../../support/catalog/databases.js';

const folder = mkdtempSync(join(tmpdir(), 'winnow-database-'));
afterAll(() => rmSync(folder, { recursive: true }));

describe.each(testDatabases())('%s', (_, { create, open }) => {
  let where: string;
  let database: Database;
  beforeAll(async () => {
    where = create();
    database = open(where);
    await database.write(async (sql) => {
      await sql.run('CREATE TABLE things (id BIGINT PRIMARY KEY, name TEXT UNIQUE, size BIGINT)');
    });
  });
  afterAll(() => database.close());

  const add =
    (id: number, size: number | bigint | null = 0) =>
    (sql: Sql) =>
      sql.run('INSERT INTO things (id, name, size) VALUES (?, ?, ?)', id, `thing ${id}`, size);
  const names = async (from: number, to: number): Promise<unknown[]> => {
    const rows = await database.read((sql) =>
      sql.rows('SELECT id FROM things WHERE id >= ? AND id < ? ORDER BY id', from, to),
    );
    return rows.map(({ id }) => id);
  };

  it('keeps integers exact', async () => {
    const sizes = [0, -1, 2 ** 53 - 1, -(2 ** 53 - 1), 2n ** 53n, 2n ** 63n - 1n, -(2n ** 63n), null];
    await database.write(async (sql) => {
      for (const [id, size] of sizes.entries()) await add(id, size)(sql);
    });
    const rows = await database.read((sql) => sql.rows('SELECT size FROM things WHERE id < 10 ORDER BY id'));
    expect(rows.map(({ size }) => size)).toEqual(sizes);
    const [sum] = await database.read((sql) =>
      sql.rows('SELECT sum(size) AS total, count(*) AS n FROM things WHERE id < 5 AND size > ?', 0),
    );
    expect(sum).toEqual({ total: 2n ** 54n - 1n, n: 2 });
  });

  it('orders texts by their bytes and keeps question marks in them', async () => {
    await database.write(async (sql) => {
      for (const [id, name] of ['b', 'B', 'é', 'a?', 'z'].entries()) {
        await sql.run(`INSERT INTO things (id, name) VALUES (?, 'what? ' || ?)`, 50 + id, name);
      }
    });
    const rows = await database.read((sql) =>
      sql.rows('SELECT name FROM things WHERE id >= ? AND id < 60 ORDER BY name', 50),
    );
    expect(rows.map(({ name }) => name)).toEqual(['B', 'a?', 'b', 'z', 'é'].map((name) => `what? ${name}`));
  });

  it('undoes a write that throws, and none that shares its transaction', async () => {
    const writes = Array.from({ length: 20 }, (__, index) =>
      database.write(async (sql) => {
        await add(100 + index)(sql);
        if (index % 2 === 1) throw new Error(`number ${index}`);
        return index;
      }),
    );
    const settled = await Promise.allSettled(writes);
    expect(settled.map((one) => (one.status === 'fulfilled' ? one.value : (one.reason as Error).message))).toEqual(
      settled.map((__, index) => (index % 2 === 1 ? `number ${index}` : index)),
    );
    expect(await names(100, 200)).toEqual([100, 102, 104, 106, 108, 110, 112, 114, 116, 118]);
  });

  it.each([1, 5])('fails a write whose statement failed, also where it caught that, of %d at once', async (count) => {
    const caught = database.write(async (sql) => {
      await add(200)(sql);
      await add(200)(sql).catch(() => undefined);
      await add(201)(sql).catch(() => undefined);
    });
    const others = Array.from({ length: count - 1 }, (__, index) => database.write(add(210 + 10 * count + index)));
    await expect(caught).rejects.toThrow(/unique/i);
    await Promise.all(others);
    expect(await names(200, 210)).toEqual([]);
    expect(await names(210 + 10 * count, 220 + 10 * count)).toHaveLength(count - 1);
  });

  it('refuses statements after the end of their transaction', async () => {
    let kept: Sql | undefined;
    await database.write(async (sql) => {
      kept = sql;
    });
    await expect(add(300)(kept!)).rejects.toThrow('after the end');
    expect(await names(300, 301)).toEqual([]);
  });

  it('lets a read see one moment, and everything that was written before it', async () => {
    await database.write(add(400));
    await database.read(async (sql) => {
      const count = (): Promise<unknown> => sql.rows('SELECT id FROM things WHERE id >= 400 AND id < 500');
      expect(await count()).toEqual([{ id: 400 }]);
      await database.write(add(401));
      expect(await names(400, 500)).toEqual([400, 401]);
      expect(await count()).toEqual([{ id: 400 }]);
    });
  });

  it('writes nothing in a read', async () => {
    await expect(database.read(add(500))).rejects.toThrow();
    expect(await names(500, 501)).toEqual([]);
  });

  it('lets one writer in at a time, over all that have the catalog open', async () => {
    const others = [database, open(where), open(where)];
    await database.write(add(600, 0));
    const increment = async (sql: Sql): Promise<void> => {
      const [row] = await sql.rows('SELECT size FROM things WHERE id = 600');
      await sql.run('UPDATE things SET size = ? WHERE id = 600', Number(row!['size']) + 1);
    };
    await Promise.all(Array.from({ length: 300 }, (__, index) => others[index % 3]!.write(increment)));
    expect(await database.read((sql) => sql.rows('SELECT size FROM things WHERE id = 600'))).toEqual([{ size: 300 }]);
    await Promise.all(others.slice(1).map((other) => other.close()));
  });

  it('writes what waits when it closes, and refuses what comes later', async () => {
    const other = open(where);
    const last = other.write(add(700));
    const closed = other.close();
    await expect(other.write(add(701))).rejects.toMatchObject({ code: 'catalog_unavailable' });
    await last;
    await closed;
    await expect(other.read(async () => 1)).rejects.toMatchObject({ code: 'catalog_unavailable' });
    expect(await names(700, 702)).toEqual([700]);
  });

  it('makes its tables once, whoever comes first, and refuses those of a later version', async () => {
    const fresh = create();
    const both = [open(fresh), open(fresh)];
    await Promise.all(both.map((one) => migrate(one)));
    const [state] = await both[0]!.read((sql) => sql.rows('SELECT * FROM catalog_state'));
    expect(state).toMatchObject({ catalog_position: 0 });
    await both[1]!.write((sql) => sql.run('UPDATE catalog_schema SET version = 99'));
    await expect(migrate(both[0]!)).rejects.toMatchObject({
      code: 'catalog_unavailable',
      problem: { retryable: false, given: 99 },
    });
    // Also by who had it open before.
    const catalog = sqlCatalog(both[0]!);
    const group = { stream: 's', topic: 't', group: 'g' };
    const mutation = { kind: 'create_group', group, source_generation: '' } as const;
    const asked = [
      catalog.position(),
      catalog.policy(group, ''),
      catalog.apply({ operation_id: '1', caller: 'c', mutation }, () => undefined),
    ];
    const later = { code: 'catalog_unavailable', problem: { retryable: false, given: 99 } };
    await Promise.all(asked.map((one) => expect(one).rejects.toMatchObject(later)));
    expect(await both[1]!.read((sql) => sql.rows('SELECT * FROM group_identities'))).toEqual([]);
    await Promise.all(both.map((one) => one.close()));
  });

  it('leaves no half of a migration', async () => {
    const fresh = open(create());
    const step = (...statements: string[]) => ({ statements, oldest: 1 });
    const first = step('CREATE TABLE one (id BIGINT)');
    await migrate(fresh, [first]);
    await expect(
      migrate(fresh, [first, step('CREATE TABLE two (id BIGINT)', 'CREATE TABLE one (id BIGINT)')]),
    ).rejects.toThrow();
    await migrate(fresh, [first, step('CREATE TABLE two (id BIGINT)')]);
    expect(await fresh.read((sql) => sql.rows('SELECT version FROM catalog_schema'))).toEqual([{ version: 2 }]);
    await fresh.close();
  });
});

it('SQLite answers nothing from a file that was taken away or replaced, and goes on once it is back', async () => {
  const path = join(folder, 'moved.db');
  const database = openSqlite(path);
  await migrate(database);
  const move = (): Promise<unknown> =>
    database.write((sql) => sql.run('UPDATE catalog_state SET catalog_position = 1'));
  const look = (): Promise<unknown> => database.read((sql) => sql.rows('SELECT catalog_position FROM catalog_state'));
  const away = { code: 'catalog_unavailable', problem: { detail: expect.stringContaining('deleted or replaced') } };
  // Two at once, so that one opens the file anew.
  const expectAway = async (): Promise<void> => {
    await Promise.all([move(), look(), look()].map((asked) => expect(asked).rejects.toMatchObject(away)));
  };
  await look();
  renameSync(path, `${path}.old`);
  await expectAway();
  expect(existsSync(path)).toBe(false);
  writeFileSync(path, '');
  await expectAway();
  renameSync(`${path}.old`, path);
  await move();
  expect(await Promise.all([look(), look()])).toEqual([[{ catalog_position: 1 }], [{ catalog_position: 1 }]]);
  await database.close();
});

it('SQLite says what is wrong with a place', () => {
  const refusal = (path: string): string => {
    try {
      openSqlite(path);
    } catch (thrown) {
      return `${(thrown as Refusal).code}: ${(thrown as Refusal).message}`;
    }
    return 'opened';
  };
  writeFileSync(join(folder, 'letter'), 'Dear catalog, '.repeat(1000));
  expect(refusal(join(folder, 'none', 'catalog.db'))).toContain(
    'catalog_unavailable: The catalog is not available: the folder',
  );
  expect(refusal(join(folder, 'letter'))).toContain(
    'catalog_unavailable: The catalog is not available: its file is damaged',
  );
  expect(refusal(folder)).toContain('catalog_unavailable: The catalog is not available: its file cannot be opened');
  expect(refusal(':memory:')).toContain('catalog_unavailable');
});
