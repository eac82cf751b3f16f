/**
 * Keeps a view of faults in step with the view that it *follows*. A view of faults delivers the records that the
 * followed view's filter can't evaluate (`fault-views.ts`).
 */
import { refuse } from '../../../core/error-codes.js';
import { commandText } from '../../../core/shell-word.js';
import { viewKey } from '../../../core/view-key.js';
import type { Change } from '../change.js';
import type { Sql } from '../db/database.js';
import { groupRow } from '../groups/groups.js';
import { obstacleTo } from './fault-views.js';
import type { ViewName } from './view.js';
import { findView, readFollowers, readView } from './views.js';

/** Throws `conflict` if `followed` can't be followed now, as when it is deleted. A paused view can be followed. */
export async function checkFollowing(sql: Sql, named: ViewName, followed: string): Promise<void> {
  const view = await readView(sql, named);
  const obstacle = obstacleTo(view, await findView(sql, { stream: view.stream, name: followed }));
  if (obstacle === undefined) return;
  const change = commandText('winnow view change', [view.name], '--faults-of VIEW');
  const detail =
    `The view ${view.name} delivers the faults of ${followed}, which ${obstacle}. Its consumers wait until ` +
    `${followed} filters ${view.topic} again. To follow another view of ${view.topic}, run \`${change}\`.`;
  refuse('conflict', detail);
}

/**
 * Call this when a view gets a new filter, which also changes what its views of faults deliver. Raises their policy
 * generations and resets their recorded faults, so their stops at a record, their counts and their continuation tokens
 * no longer apply.
 */
export async function renewFollowers(change: Change, { stream, name }: ViewName): Promise<void> {
  const { sql } = change;
  for (const view of await readFollowers(sql, { stream, name })) {
    const { identity } = await groupRow(sql, viewKey(stream, view.name));
    const generation = change.nextGeneration(view.policy_generation);
    await sql.run('UPDATE group_identities SET policy_generation = ? WHERE identity = ?', generation, identity);
    await sql.run('UPDATE group_faults SET is_reset = 1 WHERE identity = ?', identity);
  }
}
