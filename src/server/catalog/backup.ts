/**
 * Backs up, restores and checks a catalog (docs/contract/catalog.md §6). Backups and checks work while the catalog is
 * in use.
 *
 * A backup is JSON lines: a header, one line per row, and a last line with the digest of the others. Both databases use
 * this format, so it also moves a catalog from SQLite to PostgreSQL.
 *
 * Invariants:
 * - A backup is a consistent snapshot. A catalog with a newer schema isn't backed up, as we don't know all its tables.
 * - A restore is atomic. It needs an undamaged backup and a catalog that was never used, and begins a new epoch
 *   (`epochs.ts`).
 * - A catalog with an older schema is backed up and checked without migrating it, so that this can be done before an
 *   upgrade. Its rows fit the current tables (see `catalog/db/migrations.ts`).
 */
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { open, rename, rm, stat } from 'node:fs/promises';
import { WALL_CLOCK } from '../../core/clock.js';
import { Refusal, refuse } from '../../core/error-codes.js';
import { tryParseJson } from '../../core/json/is-json.js';
import { findDamage } from './check.js';
import type { Database, Sql, SqlRow, SqlValue } from './db/database.js';
import { beginEpoch, type NewEpoch } from './epochs.js';
import {
  EPOCHS_SCHEMA,
  HISTORY_SCHEMA,
  migrate,
  MIGRATIONS,
  readSchema,
  readVersion,
  schemaVersion,
  TOPIC_NOTES_SCHEMA,
  VIEWS_SCHEMA,
} from './db/migrations.js';
import { type CatalogLocation, openDatabase } from './open-catalog.js';
import { type SavedView, type TableRow, VIEW_TABLES, viewsAmong } from './views/saved-views.js';
import type { ViewName } from './views/view.js';
import { jsonWithBigints } from '../../core/json/bigints.js';

const FORMAT = 'winnow-catalog';

/** The primary key of each table. Rows are read in key order. */
const TABLES: Readonly<Record<string, readonly string[]>> = {
  catalog_state: ['one'],
  filters: ['id'],
  filter_revisions: ['filter_id', 'revision'],
  group_identities: ['identity'],
  stored_offsets: ['identity', 'partition_id'],
  operations: ['operation_id'],
  catalog_epochs: ['epoch'],
  views: ['stream', 'name'],
  taken_topics: ['topic_id'],
  view_changes: ['identity', 'number'],
};

/** The schema version that added each table. Tables of the first version aren't listed. */
const ADDED_IN: Readonly<Record<string, number>> = {
  catalog_epochs: EPOCHS_SCHEMA,
  views: VIEWS_SCHEMA,
  taken_topics: TOPIC_NOTES_SCHEMA,
  view_changes: HISTORY_SCHEMA,
};

/** Rows per query. Kept small because a revision can have tens of kilobytes. */
const ROWS_READ_MAX = 200;

/** Writes a backup and returns its row count once it is on disk. Never overwrites `file`. */
export async function backupCatalog(location: CatalogLocation, file: string): Promise<number> {
  if (existsSync(file)) refuse('conflict', `${file} already exists. Choose another name for the backup.`);
  const temporary = `${file}.tmp`;
  const output = await open(temporary, 'w', 0o600);
  try {
    const rows = await withCatalog(location, (database) =>
      database.read((sql) => writeBackup(sql, (text) => output.appendFile(text))),
    );
    await output.sync();
    await output.close();
    await rename(temporary, file);
    return rows;
  } catch (thrown) {
    await output.close();
    await rm(temporary);
    throw thrown;
  }
}

/** Gets the views of a backup before anything is changed. Returns those to restore as paused, or throws. */
export type RestoreApproval = (views: readonly SavedView[]) => Promise<readonly ViewName[]>;

/**
 * Restores a backup into a new or unused catalog and returns the row count. Throws `conflict` if the catalog was used,
 * and `invalid_request` if the backup is incomplete or damaged. On error, no rows are changed.
 */
export async function restoreCatalog(
  location: CatalogLocation,
  file: string,
  approve?: RestoreApproval,
): Promise<number> {
  if (!existsSync(file)) refuse('not_found', `There is no backup at ${file}. Check the path.`);
  const linesOfBackup = await rereadable(file);
  // Create a new file only after the approval. Otherwise a service could meanwhile start on an empty catalog.
  let database = location.file !== '' && !existsSync(location.file) ? undefined : await openUnused(location);
  try {
    // The approval may prompt a person, so it runs outside the transaction.
    const paused = (await approve?.(await viewsAmong(rowsOfBackup(linesOfBackup())))) ?? [];
    database ??= await openUnused(location);
    return await database.write((sql) => restoreRows(sql, rowsOfBackup(linesOfBackup()), paused));
  } finally {
    await database?.close();
  }
}

/** Returns the views of an existing catalog, deleted ones too. Changes nothing. */
export function viewsOfCatalog(location: CatalogLocation): Promise<SavedView[]> {
  return withCatalog(location, (database) => database.read((sql) => viewsAmong(viewRows(sql))));
}

/** Begins a new epoch on request, for a catalog that was rolled back undetectably, such as from a disk snapshot. */
export function beginCatalogEpoch(location: CatalogLocation): Promise<NewEpoch> {
  return withCatalog(location, async (database) => {
    await migrate(database);
    return database.write((sql) => beginEpoch(sql, WALL_CLOCK.unixMs() * 1000));
  });
}

/** Returns a description of each kind of damage in the catalog. Changes nothing. */
export async function checkCatalog(location: CatalogLocation): Promise<readonly string[]> {
  return withCatalog(location, (database) =>
    database.read(async (sql) => {
      const schema = await readVersion(sql);
      // PostgreSQL has its own tools for its files.
      const pages = location.url === '' ? await sql.rows('PRAGMA integrity_check') : [];
      const torn = pages.map((row) => String(Object.values(row)[0])).filter((text) => text !== 'ok');
      return torn.length > 0 ? torn : findDamage(sql, schema);
    }),
  );
}

/** Runs `work` on an existing catalog without migrating it. Our code must be allowed to use its schema. */
async function withCatalog<T>(location: CatalogLocation, work: (database: Database) => Promise<T>): Promise<T> {
  if (location.file !== '' && !existsSync(location.file))
    refuse('not_found', `There is no catalog at ${location.file}. Check catalog.file.`);
  const database = await openNamed(location);
  try {
    const schema = await schemaVersion(database);
    if (schema === 0)
      refuse('version_skew', 'There is no catalog in this database. Check catalog.file or catalog.url.');
    if (schema > MIGRATIONS.length && (await database.read(readSchema)).oldest > MIGRATIONS.length)
      checkSchema('catalog', schema);
    return await work(database);
  } finally {
    await database.close();
  }
}

async function openNamed(location: CatalogLocation): Promise<Database> {
  return (
    (await openDatabase(location)) ??
    refuse('invalid_request', 'No catalog is configured. Set catalog.file or catalog.url.')
  );
}

/** Throws `version_skew` if the schema is from a later release. */
function checkSchema(what: 'catalog' | 'backup', schema: number): void {
  if (schema <= MIGRATIONS.length) return;
  const known = `but this version of Winnow supports only up to ${MIGRATIONS.length}`;
  refuse('version_skew', `The ${what} has schema ${schema}, ${known}: use the version that wrote it.`);
}

async function writeBackup(sql: Sql, write: (text: string) => Promise<void>): Promise<number> {
  const schema = await readVersion(sql);
  checkSchema('catalog', schema);
  const hash = createHash('sha256');
  let count = 0;
  const writeLines = async (values: readonly unknown[]): Promise<void> => {
    // Only a damaged catalog contains bigints.
    const text = values.map((value) => `${jsonWithBigints(value)}\n`).join('');
    hash.update(text);
    await write(text);
  };
  await writeLines([{ format: FORMAT, schema }]);
  for (const [table, key] of Object.entries(TABLES)) {
    if (schema < (ADDED_IN[table] ?? 1)) continue;
    for await (const rows of readTablePages(sql, table, key)) {
      await writeLines(rows.map((row) => [table, row]));
      count += rows.length;
    }
  }
  await write(`${JSON.stringify({ rows: count, sha256: hash.digest('hex') })}\n`);
  return count;
}

async function* readTablePages(sql: Sql, table: string, key: readonly string[]): AsyncGenerator<readonly SqlRow[]> {
  const columns = key.join(', ');
  const marks = key.map(() => '?').join(', ');
  let rows = await sql.rows(`SELECT * FROM ${table} ORDER BY ${columns} LIMIT ${ROWS_READ_MAX}`);
  while (rows.length > 0) {
    yield rows;
    const last = rows.at(-1)!;
    rows = await sql.rows(
      `SELECT * FROM ${table} WHERE (${columns}) > (${marks}) ORDER BY ${columns} LIMIT ${ROWS_READ_MAX}`,
      ...key.map((column) => last[column]!),
    );
  }
}

async function refuseUsed(sql: Sql): Promise<void> {
  const [state] = await sql.rows(
    'SELECT catalog_position - epoch AS changes, (SELECT count(*) FROM operations) AS asked FROM catalog_state',
  );
  if (state!['changes'] !== 0 || state!['asked'] !== 0) {
    refuse('conflict', 'The catalog is in use. Restore into a new file or an empty database.');
  }
}

async function openUnused(location: CatalogLocation): Promise<Database> {
  const database = await openNamed(location);
  try {
    await migrate(database);
    await database.read(refuseUsed);
    return database;
  } catch (thrown) {
    await database.close();
    throw thrown;
  }
}

async function restoreRows(sql: Sql, rows: AsyncIterable<TableRow>, paused: readonly ViewName[]): Promise<number> {
  await refuseUsed(sql);
  await sql.run('DELETE FROM catalog_state');
  await sql.run('DELETE FROM catalog_epochs');
  await sql.run('DELETE FROM taken_topics');
  let count = 0;
  for await (const row of rows) {
    await insert(sql, row);
    count++;
  }
  const damage = await findDamage(sql);
  if (damage.length > 0)
    refuse('invalid_request', `The backup contains a damaged catalog: ${damage.join('; ')}. Use an earlier backup.`);
  for (const { stream, name } of paused)
    await sql.run(
      "UPDATE views SET state = 'paused', pause_reason = 'restore' WHERE stream = ? AND name = ?",
      stream,
      name,
    );
  await beginEpoch(sql, WALL_CLOCK.unixMs() * 1000);
  return count;
}

async function* viewRows(sql: Sql): AsyncGenerator<TableRow> {
  const version = await readVersion(sql);
  if (version < VIEWS_SCHEMA) return;
  for (const table of VIEW_TABLES.filter((name) => (ADDED_IN[name] ?? 1) <= version)) {
    for await (const rows of readTablePages(sql, table, TABLES[table]!))
      yield* rows.map((row) => [table, row] as const);
  }
}

/** A pipe can be read only once, so its lines are kept in memory. */
async function rereadable(file: string): Promise<() => AsyncIterable<string> | Iterable<string>> {
  if ((await stat(file)).isFile()) return () => linesOf(file);
  const lines = await Array.fromAsync(linesOf(file));
  return () => lines;
}

async function* linesOf(file: string): AsyncGenerator<string> {
  await using input = await open(file);
  yield* input.readLines();
}

/** Throws after the last row if the backup is incomplete or its digest is wrong. */
async function* rowsOfBackup(lines: AsyncIterable<string> | Iterable<string>): AsyncGenerator<TableRow> {
  const hash = createHash('sha256');
  let count = -1;
  for await (const saved of lines) {
    const line = count === -1 ? saved.replace(/^\uFEFF/, '') : saved;
    if (count === -1 && /^\uFFFD{2}\0?\{/.test(line))
      refuse('invalid_request', 'The backup is saved as UTF-16. Save it as UTF-8.');
    const value = tryParseJson(line) ?? refuseBroken();
    if (count === -1) checkHeader(value);
    else if (Array.isArray(value)) yield checkedRow(value);
    else {
      const { rows, sha256 } = value as { rows?: unknown; sha256?: unknown };
      if (rows === count && sha256 === hash.digest('hex')) return;
      break;
    }
    hash.update(`${line}\n`);
    count++;
  }
  refuseBroken();
}

function checkHeader(value: unknown): void {
  const { format, schema } = value as { format?: unknown; schema?: unknown };
  if (format !== FORMAT || !Number.isInteger(schema) || Number(schema) < 1) refuseBroken();
  checkSchema('backup', Number(schema));
}

function checkedRow([table, row]: readonly unknown[]): TableRow {
  const isKnown = typeof table === 'string' && Object.hasOwn(TABLES, table) && typeof row === 'object' && row !== null;
  const columns = isKnown ? Object.keys(row) : [];
  if (columns.length === 0 || columns.some((column) => !/^[a-z_]+$/.test(column))) refuseBroken();
  return [table as string, row as SqlRow];
}

async function insert(sql: Sql, [table, row]: TableRow): Promise<void> {
  const columns = Object.keys(row);
  const marks = columns.map(() => '?').join(', ');
  try {
    await sql.run(
      `INSERT INTO ${table} (${columns.join(', ')}) VALUES (${marks})`,
      ...(Object.values(row) as SqlValue[]),
    );
  } catch (thrown) {
    // The row doesn't fit its table.
    throw thrown instanceof Refusal ? thrown : brokenBackup();
  }
}

function refuseBroken(): never {
  throw brokenBackup();
}

function brokenBackup(): Refusal {
  return new Refusal({
    code: 'invalid_request',
    detail:
      'The file is incomplete, damaged or not a catalog backup. Use an unchanged file from "winnow catalog backup".',
  });
}
