/** What the SQLite driver must do for the catalog, beyond what database.test.ts asks of both databases. */
import { readdirSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { expect, it } from 'vitest';
import { sqliteDatabases } from '../../support/catalog/databases.js';

const { create, open } = sqliteDatabases();

it('SQLite keeps a text with a NUL whole, and never takes it for its first part', async () => {
  const database = open(create());
  await database.write(async (sql) => {
    await sql.run('CREATE TABLE texts (text TEXT)');
    await sql.run('INSERT INTO texts VALUES (?), (?)', 'a', 'a\0b');
    expect(await sql.rows('SELECT text FROM texts WHERE text = ?', 'a\0b')).toEqual([{ text: 'a\0b' }]);
    expect(await sql.rows('SELECT text FROM texts WHERE text = ?', 'a\0c')).toEqual([]);
  });
  await database.close();
});

it('SQLite leaves all in one file when it closes, whatever characters its name has', async () => {
  const file = `${create()}?mode=ro #%41`;
  const database = open(file);
  await database.write((sql) => sql.run('CREATE TABLE texts (text TEXT)'));
  await database.read((sql) => sql.rows('SELECT text FROM texts'));
  await database.close();
  await expect(database.close()).resolves.toBeUndefined();
  expect(readdirSync(dirname(file)).filter((name) => name.startsWith(basename(file)))).toEqual([basename(file)]);
});
