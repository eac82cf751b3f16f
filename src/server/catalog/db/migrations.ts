/**
 * The catalog's schema migrations, which only go forward (docs/contract/catalog.md §6).
 *
 * Invariants:
 * - The version and the tables change in one transaction, so a crash leaves a consistent schema.
 * - A released migration is never edited.
 * - An older release uses a newer schema only if its migration says that it may.
 * - A new column is nullable or has a default, so that older backups can still be restored.
 *
 * Each migration declares `oldest`, the oldest schema whose code may still use the catalog. `catalog_migrations` records
 * it, and every transaction checks it. The previous release's code must stay allowed, so a migration only adds:
 * - A new table, with rows and indexes. No foreign key, and no change of rows in an older table.
 * - A column that is nullable or has a constant default, with a name that no allowed schema uses.
 * - A plain or partial index. No other constraint on an older table, and no unique index there.
 *
 * Further rules:
 * - Never drop, rename or retype what allowed code uses. Stop using it in one release, and drop it in the next.
 * - Statements name their columns, in SELECT as in INSERT.
 * - New code must cope with rows that older code writes or deletes after the migration.
 * - Older code doesn't see new columns and tables, so they must never narrow what a reader gets. A new filter option goes
 *   into the revision's `beside` column, where older code refuses it with `unsupported`. A new state of a view or
 *   filter looks like corruption to older code, so one release learns to read it and the next writes it.
 * - Keep a migration short. In PostgreSQL it locks `catalog_schema`, which every transaction reads first.
 *
 * `test/server/catalog/next-release.long.test.ts` enforces what may be added and the named columns, and runs today's code under a
 * made-up next migration. It takes the last release's schema from the newest folder `test/fixtures/release-VERSION`.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { Refusal, refuse } from '../../../core/error-codes.js';
import type { Database, Sql } from './database.js';
import { FIRST_TABLES } from './tables.js';

/** Adds the identity of the log that an offset belongs to. It is NULL until a read finds it (`catalog/groups/acknowledge.ts`). */
const LOG_IDENTITIES: readonly string[] = ['ALTER TABLE stored_offsets ADD COLUMN log_identity TEXT'];

const SCHEMA_3: readonly string[] = [
  // The live members of groups (`catalog/groups/members.ts`). "held" is a JSON list of partitions. Backups leave this out.
  `CREATE TABLE group_members (
    identity BIGINT NOT NULL,
    member TEXT NOT NULL,
    sequence BIGINT NOT NULL,
    stamp TEXT NOT NULL,
    lease_ms BIGINT NOT NULL,
    held TEXT NOT NULL,
    PRIMARY KEY (identity, member)
  )`,
  // Epochs (`catalog/epochs.ts`), and the numbers that they skip (`catalog/change.ts`). Backups leave "catalog_home" out.
  'CREATE TABLE catalog_epochs (epoch BIGINT PRIMARY KEY, kept_position BIGINT NOT NULL)',
  'CREATE TABLE catalog_home (one SMALLINT PRIMARY KEY, home TEXT)',
  'INSERT INTO catalog_home VALUES (1, NULL)',
  'ALTER TABLE catalog_state ADD COLUMN epoch BIGINT NOT NULL DEFAULT 0',
  'ALTER TABLE catalog_state ADD COLUMN id_floor BIGINT NOT NULL DEFAULT 0',
  'ALTER TABLE filters ADD COLUMN revisions_skipped BIGINT NOT NULL DEFAULT 0',
  // Where groups read, and what last stopped them (`catalog/groups/group-progress.ts`). Backups leave both out.
  'CREATE TABLE group_places (identity BIGINT PRIMARY KEY, place TEXT NOT NULL)',
  `CREATE TABLE group_faults (
    identity BIGINT NOT NULL,
    partition_id BIGINT NOT NULL,
    fault_offset BIGINT NOT NULL,
    reason TEXT NOT NULL,
    at_micros BIGINT NOT NULL,
    filter_id BIGINT NOT NULL,
    revision BIGINT NOT NULL,
    is_open SMALLINT NOT NULL,
    is_reset SMALLINT NOT NULL,
    PRIMARY KEY (identity, partition_id)
  )`,
  'CREATE INDEX open_group_faults ON group_faults (is_open)',
  // Finds the oldest groups of a filter without sorting them all (`catalog/filter-use.ts`).
  'DROP INDEX group_identities_by_filter',
  'CREATE INDEX group_identities_by_filter ON group_identities (filter_id, identity)',
];

/** The records that groups may skip in the Kafka proxy (`catalog/groups/proxy-skips.ts`). Backups leave this out. */
const PROXY_SKIPS: readonly string[] = [
  'ALTER TABLE group_faults ADD COLUMN by_listener SMALLINT NOT NULL DEFAULT 0',
  `CREATE TABLE group_skips (
    identity BIGINT NOT NULL,
    partition_id BIGINT NOT NULL,
    skipped_offset BIGINT NOT NULL,
    sequence BIGINT NOT NULL,
    PRIMARY KEY (identity, partition_id, skipped_offset)
  )`,
];

/** A view's binding and its last change are in its row of "group_identities" (`catalog/views/views.ts`). */
const VIEWS: readonly string[] = [
  `CREATE TABLE views (
    stream TEXT NOT NULL,
    name TEXT NOT NULL,
    base TEXT NOT NULL,
    base_id TEXT NOT NULL,
    topic_id TEXT NOT NULL,
    state TEXT NOT NULL CHECK (state IN ('active', 'paused', 'deleted')),
    PRIMARY KEY (stream, name)
  )`,
];

/** Facts that the broker doesn't keep about the empty topic with each view's name (`catalog/views/topic-notes.ts`). */
const TOPIC_NOTES: readonly string[] = [
  'CREATE TABLE taken_topics (topic_id TEXT PRIMARY KEY, former_limit TEXT)',
  // "offsets" is a JSON list. Backups leave this out, because a restore must not bring old offsets back.
  `CREATE TABLE view_commits (
    topic_id TEXT NOT NULL,
    kafka_group TEXT NOT NULL,
    offsets TEXT NOT NULL,
    PRIMARY KEY (topic_id, kafka_group)
  )`,
  'CREATE INDEX views_by_topic_id ON views (topic_id)',
];

/** NULL for an ordinary view (`catalog/views/privacy.ts`). */
const PRIVATE_VIEWS: readonly string[] = ['ALTER TABLE views ADD COLUMN private_seal TEXT'];

/** What deleted views last delivered (`catalog/views/last-delivery.ts`). Backups leave this out. */
const PAST_VIEWS: readonly string[] = [
  // "bytes_through" is a running total of row sizes, so the oldest rows can be found with one range query.
  `CREATE TABLE past_views (
    identity BIGINT PRIMARY KEY,
    bytes_through BIGINT NOT NULL,
    base TEXT NOT NULL,
    was_private SMALLINT NOT NULL,
    dialect TEXT NOT NULL,
    filter_text TEXT NOT NULL,
    digest TEXT NOT NULL,
    options TEXT NOT NULL,
    beside TEXT NOT NULL
  )`,
  'CREATE INDEX past_views_by_age ON past_views (bytes_through)',
];

/** Where Kafka groups start in partitions without a commit (`catalog/groups/group-starts.ts`). Backups leave this out. */
const GROUP_STARTS: readonly string[] = [
  `CREATE TABLE group_starts (
    owner TEXT NOT NULL,
    topic TEXT NOT NULL,
    partition_id BIGINT NOT NULL,
    id TEXT NOT NULL,
    client TEXT NOT NULL,
    software TEXT NOT NULL,
    state TEXT NOT NULL,
    floor_offset BIGINT NOT NULL,
    end_offset BIGINT NOT NULL,
    is_hint SMALLINT NOT NULL,
    is_asked SMALLINT NOT NULL,
    until_ms BIGINT NOT NULL,
    open_ms BIGINT NOT NULL,
    PRIMARY KEY (owner, topic, partition_id)
  )`,
  'CREATE INDEX group_starts_by_client ON group_starts (client, topic, open_ms)',
  'CREATE INDEX group_starts_by_age ON group_starts (until_ms)',
];

/** With these indexes, changing one view, or finding out which view has changed, doesn't read the other views. */
const VIEW_INDEXES: readonly string[] = [
  'CREATE INDEX group_identities_by_change ON group_identities (changed_at)',
  'CREATE INDEX views_by_base ON views (stream, base)',
  `CREATE INDEX fault_revisions ON filter_revisions (filter_id) WHERE beside LIKE '%"faults_of":%'`,
];

/** Who saved a revision. NULL without authentication, and for revisions that an earlier release saves. */
const REVISION_AUTHORS: readonly string[] = ['ALTER TABLE filter_revisions ADD COLUMN created_by TEXT'];

/** Backups leave out both the new column and the new table. */
const START_FACTS: readonly string[] = [
  // JSON: further facts about where a group started, in addition to "state" (`catalog/groups/floor-notes.ts`).
  'ALTER TABLE group_starts ADD COLUMN facts TEXT',
  // It has a row if the catalog was in use before schema 12. Only replicas of 0.9.0 read it.
  'CREATE TABLE catalog_upgrades (to_version BIGINT PRIMARY KEY)',
  'INSERT INTO catalog_upgrades SELECT 12 FROM catalog_home WHERE home IS NOT NULL',
];

/** A view's tenant, as JSON. It isn't a filter option, because earlier releases refuse views with unknown options. */
const VIEW_TENANTS: readonly string[] = ['ALTER TABLE views ADD COLUMN tenant TEXT'];

/** A view's rate limit. An earlier release leaves the column untouched when it changes the view. */
const VIEW_RATES: readonly string[] = ['ALTER TABLE views ADD COLUMN byte_rate BIGINT'];

/** "entry" is JSON, and "bytes_through" is a running total of the entries' sizes (`catalog/views/history.ts`). */
const VIEW_HISTORIES: readonly string[] = [
  `CREATE TABLE view_changes (
    identity BIGINT NOT NULL,
    number BIGINT NOT NULL,
    bytes_through BIGINT NOT NULL,
    entry TEXT NOT NULL,
    PRIMARY KEY (identity, number)
  )`,
];

/**
 * The option `cel_version`. NULL in a row that an earlier release writes, also after this migration (`catalog/rows.ts`).
 * It isn't in `beside`, because a replica of 0.9.0 would then refuse to serve the filter.
 */
const CEL_VERSIONS: readonly string[] = [
  'ALTER TABLE filter_revisions ADD COLUMN cel_version SMALLINT',
  'ALTER TABLE past_views ADD COLUMN cel_version SMALLINT',
];

/** Why Winnow itself paused a view. An earlier release leaves the column as it is, so it counts only while paused. */
const PAUSE_REASONS: readonly string[] = ['ALTER TABLE views ADD COLUMN pause_reason TEXT'];

/** 1 once a request has given the view's `as_table`. A revision doesn't show that, because it omits the value `none`. */
const STATED_TABLES: readonly string[] = ['ALTER TABLE views ADD COLUMN states_as_table SMALLINT'];

/** A row with `note` links a group's OffsetFetch with its client's Fetch (`catalog/groups/note-table.ts`). */
const START_COMMITS: readonly string[] = [
  'ALTER TABLE group_starts ADD COLUMN note TEXT',
  'ALTER TABLE group_starts ADD COLUMN group_digest TEXT',
  'ALTER TABLE group_starts ADD COLUMN due_ms BIGINT',
  'CREATE INDEX group_starts_by_group ON group_starts (group_digest, topic)',
  'CREATE INDEX group_starts_due ON group_starts (due_ms) WHERE due_ms IS NOT NULL',
  "CREATE INDEX group_starts_fetched ON group_starts (state) WHERE note IS NOT NULL AND state <> 'new'",
];

export interface Migration {
  /** They must work in both databases. */
  readonly statements: readonly string[];
  /** The oldest schema whose code may still read and write the catalog afterwards. */
  readonly oldest: number;
}

/** Entry N migrates schema N to N + 1. Code before schema 5 refuses every later schema. */
export const MIGRATIONS: readonly Migration[] = [
  { statements: FIRST_TABLES, oldest: 1 },
  { statements: LOG_IDENTITIES, oldest: 2 },
  { statements: SCHEMA_3, oldest: 3 },
  { statements: PROXY_SKIPS, oldest: 4 },
  { statements: VIEWS, oldest: 5 },
  { statements: TOPIC_NOTES, oldest: 5 },
  { statements: PRIVATE_VIEWS, oldest: 5 },
  { statements: PAST_VIEWS, oldest: 5 },
  { statements: GROUP_STARTS, oldest: 5 },
  { statements: VIEW_INDEXES, oldest: 5 },
  { statements: REVISION_AUTHORS, oldest: 5 },
  { statements: [...START_FACTS, ...VIEW_TENANTS, ...VIEW_RATES, ...VIEW_HISTORIES], oldest: 5 },
  { statements: [...CEL_VERSIONS, ...PAUSE_REASONS, ...STATED_TABLES, ...START_COMMITS], oldest: 5 },
];

/** The first schema that has epochs. */
export const EPOCHS_SCHEMA = 3;

/** The first schema that has views. */
export const VIEWS_SCHEMA = 5;

/** The first schema that has notes about the topics of views. */
export const TOPIC_NOTES_SCHEMA = 6;

/** The first schema that has the histories of views. */
export const HISTORY_SCHEMA = 12;

/** All releases read these tables to learn whether they may use the others, so they never change. */
const SCHEMA_TABLES: readonly string[] = [
  'CREATE TABLE IF NOT EXISTS catalog_schema (one SMALLINT PRIMARY KEY, version BIGINT NOT NULL)',
  'INSERT INTO catalog_schema VALUES (1, 0) ON CONFLICT (one) DO NOTHING',
  'CREATE TABLE IF NOT EXISTS catalog_migrations (version BIGINT PRIMARY KEY, oldest BIGINT NOT NULL)',
];

/** A migration backs off from a long read, such as a backup, and retries for 30 s. Other replicas serve in between. */
const TRIES_MAX = 24;
const TRY_PAUSE_MS = 1_000;

interface Schema {
  readonly version: number;
  readonly oldest: number;
}

class InUse extends Error {}

/**
 * Migrates a database to the current schema, and leaves a later one as it is. Several processes can do this at once.
 * Throws a non-retryable `catalog_unavailable` if our code may not use the schema.
 */
export async function migrate(database: Database, migrations = MIGRATIONS): Promise<void> {
  for (let version = 0, tries = 0; version < migrations.length;) {
    try {
      version = await database.write((sql) => migrateOnce(sql, database, migrations));
    } catch (thrown) {
      if (!(thrown instanceof InUse)) throw thrown;
      if (++tries === TRIES_MAX)
        refuse(
          'catalog_unavailable',
          "The catalog can't be migrated while a long transaction, such as a backup, reads it. Try again when that ends.",
        );
      await pause(TRY_PAUSE_MS);
    }
  }
}

/** Returns the version after one step. */
async function migrateOnce(sql: Sql, database: Database, migrations: readonly Migration[]): Promise<number> {
  for (const statement of SCHEMA_TABLES) await sql.run(statement);
  const schema = await readSchema(sql);
  refuseLater(schema, migrations.length);
  const found = schema.version;
  const next = migrations[found];
  if (next === undefined) return found;
  await database.lockSchema?.(sql).catch(() => Promise.reject(new InUse()));
  for (const statement of next.statements) await sql.run(statement);
  await sql.run('INSERT INTO catalog_migrations VALUES (?, ?)', found + 1, next.oldest);
  await sql.run('UPDATE catalog_schema SET version = ?', found + 1);
  return found + 1;
}

/** Returns the database's schema version, or 0 if it contains no catalog. */
export async function schemaVersion(database: Database): Promise<number> {
  try {
    return await database.read(readVersion);
  } catch (thrown) {
    // Any other error means that the table is missing, which each database reports differently.
    if (thrown instanceof Refusal) throw thrown;
    return 0;
  }
}

export async function readVersion(sql: Sql): Promise<number> {
  const [row] = await sql.rows('SELECT version FROM catalog_schema');
  return Number(row?.['version'] ?? 0);
}

/** Returns the schema's version, and the oldest one whose code may use it. Needs the tables that `migrate` makes. */
export async function readSchema(sql: Sql): Promise<Schema> {
  const [row] = await sql.rows(
    `SELECT s.version, coalesce(m.oldest, s.version) AS oldest FROM catalog_schema s
      LEFT JOIN catalog_migrations m ON m.version = s.version WHERE s.one = 1`,
  );
  return { version: Number(row?.['version'] ?? 0), oldest: Number(row?.['oldest'] ?? 0) };
}

/**
 * Runs `work` and checks the schema in the same transaction, because a newer replica may have migrated the catalog
 * since we opened it. If we may no longer use it, this throws, which discards the results and rolls back the writes.
 */
export async function inKnownSchema<T>(sql: Sql, work: (sql: Sql) => Promise<T>): Promise<T> {
  // Send both at once to save a round trip.
  const [schema, worked] = await Promise.allSettled([readSchema(sql), work(sql)]);
  if (schema.status === 'rejected') throw schema.reason;
  refuseLater(schema.value, MIGRATIONS.length);
  if (worked.status === 'rejected') throw worked.reason;
  return worked.value;
}

function refuseLater({ version, oldest }: Schema, known: number): void {
  if (oldest <= known) return;
  refuse(
    'catalog_unavailable',
    `The catalog was written by a later version of Winnow (schema ${version}; this version supports up to ` +
      `${known}). Run that version, or restore an older backup into an empty catalog.`,
    { retryable: false, limit: known, given: version },
  );
}
