/**
 * The catalog's first schema, in SQL that both databases accept. Don't edit it: change tables by adding a migration in
 * `migrations.ts`.
 *
 * Integers are BIGINT, booleans are SMALLINT 0 or 1, and text is compared by bytes. Every lookup has an index. Released
 * or dropped things are marked by NULL or by `state`, never by a magic number.
 */
export const FIRST_TABLES: readonly string[] = [
  // A single row with the position, the last ids and the totals, so that checking a limit needs no table scan.
  `CREATE TABLE catalog_state (
    one SMALLINT PRIMARY KEY CHECK (one = 1),
    catalog_position BIGINT NOT NULL,
    last_filter_id BIGINT NOT NULL,
    last_group_id BIGINT NOT NULL,
    last_identity BIGINT NOT NULL,
    definitions BIGINT NOT NULL,
    tombstones BIGINT NOT NULL,
    group_identities BIGINT NOT NULL,
    revision_bytes BIGINT NOT NULL
  )`,
  'INSERT INTO catalog_state VALUES (1, 0, 0, 0, 0, 0, 0, 0, 0)',

  // A dropped filter stays as a tombstone that reserves its name. Its revisions are deleted.
  `CREATE TABLE filters (
    id BIGINT PRIMARY KEY,
    name TEXT NOT NULL UNIQUE,
    description TEXT NOT NULL,
    state TEXT NOT NULL CHECK (state IN ('active', 'archived', 'dropped')),
    owner_stream TEXT,
    owner_topic TEXT,
    owner_group TEXT,
    created_at_micros BIGINT NOT NULL,
    revision BIGINT NOT NULL,
    revision_bytes BIGINT NOT NULL,
    changed_at BIGINT NOT NULL
  )`,
  'CREATE INDEX filters_by_state ON filters (state, id)',
  'CREATE INDEX filters_by_change ON filters (state, changed_at)',
  `CREATE UNIQUE INDEX filters_by_owner ON filters (owner_stream, owner_topic, owner_group) WHERE state <> 'dropped'`,

  // "selection" is a hash of everything that decides which records are selected: dialect, digest and options.
  `CREATE TABLE filter_revisions (
    filter_id BIGINT NOT NULL,
    revision BIGINT NOT NULL,
    dialect TEXT NOT NULL,
    filter_text TEXT NOT NULL,
    digest TEXT NOT NULL,
    options TEXT NOT NULL,
    beside TEXT NOT NULL,
    selection TEXT NOT NULL,
    created_at_micros BIGINT NOT NULL,
    enabled SMALLINT NOT NULL,
    PRIMARY KEY (filter_id, revision)
  )`,
  'CREATE INDEX filter_revisions_by_selection ON filter_revisions (filter_id, selection, revision)',

  // All identities that a group ever had. Only the current one has a binding. Old ones are kept to prevent reuse.
  `CREATE TABLE group_identities (
    identity BIGINT PRIMARY KEY,
    stream TEXT NOT NULL,
    topic TEXT NOT NULL,
    group_name TEXT NOT NULL,
    source_generation TEXT NOT NULL,
    group_id BIGINT NOT NULL,
    is_current SMALLINT NOT NULL,
    policy_generation BIGINT NOT NULL,
    filter_id BIGINT,
    revision BIGINT,
    digest TEXT,
    bound_at_micros BIGINT,
    ran_selection TEXT,
    ran_digest TEXT,
    partitions BIGINT NOT NULL,
    changed_at BIGINT NOT NULL,
    UNIQUE (stream, topic, group_name, source_generation, group_id)
  )`,
  `CREATE UNIQUE INDEX current_groups ON group_identities (stream, topic, group_name) WHERE is_current = 1`,
  'CREATE INDEX group_identities_by_filter ON group_identities (filter_id)',
  'CREATE INDEX group_identities_by_group_id ON group_identities (group_id)',

  `CREATE TABLE stored_offsets (
    identity BIGINT NOT NULL,
    partition_id BIGINT NOT NULL,
    stored_offset BIGINT NOT NULL,
    PRIMARY KEY (identity, partition_id)
  )`,

  // "content" is the digest of the mutation, and "outcome" is the reply as JSON.
  `CREATE TABLE operations (
    operation_id TEXT PRIMARY KEY,
    caller TEXT NOT NULL,
    content TEXT NOT NULL,
    outcome TEXT NOT NULL
  )`,
];
