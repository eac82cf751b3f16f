/**
 * Looks up the filter that applies to a group's reads (docs/contract/catalog.md §3).
 *
 * Invariant: the result is "unfiltered" only if the group exists and has no binding. Any other missing data is an
 * error. A view is never unfiltered.
 */
import { refuse } from '../../../core/error-codes.js';
import { isViewKey, viewKey } from '../../../core/view-key.js';
import type { GroupKey, GroupPolicy } from '../catalog.js';
import { GROUP_COLUMNS } from '../db/columns.js';
import type { Sql } from '../db/database.js';
import { checkIdentity, refuseMissing } from './groups.js';
import { groupRowOf, integerOf, revisionOf } from '../rows.js';
import { withViewDefaults } from '../selection.js';
import { followedIn } from '../views/fault-views.js';
import { checkFollowing } from '../views/following.js';

/** A single query, to save round trips. The binding comes from the group's row, so a lost revision is noticed. */
const SELECT_POLICY = `SELECT ${GROUP_COLUMNS}, r.dialect, r.filter_text, r.options, r.beside, r.created_at_micros, r.enabled,
    r.cel_version, catalog_position,
    (SELECT o.created_at_micros FROM filter_revisions o WHERE o.filter_id = g.filter_id AND o.revision = 1) AS since
  FROM catalog_state, group_identities g
  LEFT JOIN filter_revisions r ON r.filter_id = g.filter_id AND r.revision = g.revision AND r.digest = g.digest
  WHERE g.stream = ? AND g.topic = ? AND g.group_name = ? AND g.is_current = 1`;

export async function readPolicy(sql: Sql, key: GroupKey, sourceGeneration: string): Promise<GroupPolicy> {
  const [row] = await sql.rows(SELECT_POLICY, key.stream, key.topic, key.group);
  if (row === undefined) refuseMissing(key);
  const { group } = groupRowOf(row);
  const { identity, policy_generation, binding } = group;
  checkIdentity(group, { source_generation: sourceGeneration, group_id: identity.group_id });
  const about = { identity, policy_generation, catalog_position: integerOf(row, 'catalog_position') };
  if (binding === undefined && isViewKey(key)) refuseMissing(key);
  if (binding === undefined) return { ...about, mode: 'unfiltered' };
  // This throws if the revision is missing, because its columns are then NULL.
  const revision = revisionOf(row);
  if (!revision.enabled) {
    refuse(
      'revision_disabled',
      `Revision ${revision.revision} of filter ${revision.filter_id} is paused. Resume it to read again.`,
    );
  }
  if (!isViewKey(key)) return { ...about, mode: 'filtered', revision };
  const followed = followedIn(revision);
  // A table's verdicts depend on when the view got its first revision (`TableTerms.sinceMicros`).
  const aged = { ...revision, created_at_micros: integerOf(row, 'since') };
  if (followed === undefined) return { ...about, mode: 'filtered', revision: withViewDefaults(aged) };
  await checkFollowing(sql, { stream: key.stream, name: key.topic }, followed);
  const other = await readPolicy(sql, viewKey(key.stream, followed), sourceGeneration);
  return {
    ...about,
    mode: 'filtered',
    revision,
    ...(other.mode === 'filtered' && { followed: other.revision }),
  };
}
