/**
 * Checks the consistency rules between tables that the database doesn't enforce (docs/contract/catalog.md §6). Each
 * entry describes one kind of damage and has a query that counts it. In a healthy catalog, all counts are 0.
 */
import type { Sql } from './db/database.js';
import { EPOCHS_SCHEMA, MIGRATIONS, VIEWS_SCHEMA } from './db/migrations.js';

const faultsIn = (schema: number): readonly (readonly [string, string])[] => [
  ['the counters are missing', 'SELECT 1 - count(*) AS n FROM catalog_state'],
  [
    'filters with an id above the id counter (ids would be reused)',
    'SELECT count(*) AS n FROM filters, catalog_state WHERE id > last_filter_id',
  ],
  [
    'groups with an identity above the identity counter (ids would be reused)',
    'SELECT count(*) AS n FROM group_identities, catalog_state WHERE identity > last_identity',
  ],
  [
    'filters or groups changed after the last position',
    `SELECT (SELECT count(*) FROM filters WHERE changed_at > catalog_position) +
      (SELECT count(*) FROM group_identities WHERE changed_at > catalog_position) AS n FROM catalog_state`,
  ],
  [
    'groups bound to a revision that is missing or has another digest',
    `SELECT count(*) AS n FROM group_identities g WHERE g.filter_id IS NOT NULL AND NOT EXISTS (
      SELECT 1 FROM filter_revisions r
      WHERE r.filter_id = g.filter_id AND r.revision = g.revision AND r.digest = g.digest)`,
  ],
  [
    'deleted or replaced groups that are still bound',
    'SELECT count(*) AS n FROM group_identities WHERE is_current = 0 AND filter_id IS NOT NULL',
  ],
  [
    'groups whose policy generation is too low for their binding',
    'SELECT count(*) AS n FROM group_identities WHERE policy_generation < 1 OR (filter_id IS NOT NULL AND policy_generation < 2)',
  ],
  [
    'bound groups whose digest restriction is missing or wrong',
    'SELECT count(*) AS n FROM group_identities WHERE filter_id IS NOT NULL AND (ran_digest IS NULL OR ran_digest <> digest)',
  ],
  [
    'filters with missing revisions',
    `SELECT count(*) AS n FROM filters f WHERE state <> 'dropped' AND
      revision - ${schema < EPOCHS_SCHEMA ? 0 : 'revisions_skipped'} <>
      (SELECT count(*) FROM filter_revisions r WHERE r.filter_id = f.id AND r.revision <= f.revision)`,
  ],
  [
    'revisions without a filter',
    `SELECT count(*) AS n FROM filter_revisions r WHERE NOT EXISTS (
      SELECT 1 FROM filters f WHERE f.id = r.filter_id AND f.state <> 'dropped' AND f.revision >= r.revision)`,
  ],
  [
    'offsets without a group',
    `SELECT count(*) AS n FROM stored_offsets o WHERE NOT EXISTS (
      SELECT 1 FROM group_identities g WHERE g.identity = o.identity AND g.is_current = 1)`,
  ],
  [
    'groups with a wrong partition count',
    `SELECT count(*) AS n FROM group_identities g
      WHERE partitions <> (SELECT count(*) FROM stored_offsets o WHERE o.identity = g.identity)`,
  ],
  [
    'wrong totals of filters, groups or bytes',
    `SELECT count(*) AS n FROM catalog_state
      WHERE definitions <> (SELECT count(*) FROM filters WHERE state <> 'dropped')
      OR tombstones <> (SELECT count(*) FROM filters WHERE state = 'dropped')
      OR group_identities <> (SELECT count(*) FROM group_identities WHERE is_current = 1)
      OR catalog_state.revision_bytes <> (SELECT coalesce(sum(f.revision_bytes), 0) FROM filters f)`,
  ],
  ...(schema < VIEWS_SCHEMA ? [] : VIEW_FAULTS),
];

const VIEW_FAULTS: readonly (readonly [string, string])[] = [
  [
    'views without an identity, or whose binding does not fit their state',
    `SELECT count(*) AS n FROM views v WHERE NOT EXISTS (
      SELECT 1 FROM group_identities g WHERE g.stream = v.stream AND g.topic = v.name AND g.group_name = ''
      AND g.is_current = 1 AND (g.filter_id IS NULL) = (v.state = 'deleted'))`,
  ],
  [
    'identities of views that are missing',
    `SELECT count(*) AS n FROM group_identities g WHERE g.group_name = '' AND g.is_current = 1 AND NOT EXISTS (
      SELECT 1 FROM views v WHERE v.stream = g.stream AND v.name = g.topic)`,
  ],
];

/** Returns a description and a count for each kind of damage found. */
export async function findDamage(sql: Sql, schema = MIGRATIONS.length): Promise<readonly string[]> {
  const found: string[] = [];
  for (const [fault, query] of faultsIn(schema)) {
    const [row] = await sql.rows(query);
    // Some queries return no row if `catalog_state` is empty.
    const count = row?.['n'] ?? 0;
    if (count !== 0) found.push(`${fault}: ${count}`);
  }
  return found;
}
