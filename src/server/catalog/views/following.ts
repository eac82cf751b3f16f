/** Keeps a view of faults in step with the view that it follows (`fault-views.ts`). */
import { refuse } from '../../../core/error-codes.js';
import { commandText } from '../../../core/shell-word.js';
import { viewKey } from '../../../core/view-key.js';
import type { Change } from '../change.js';
import type { Sql } from '../db/database.js';
import { groupRow } from '../groups/groups.js';
import { obstacleTo } from './fault-views.js';
import type { ViewName } from './view.js';
import { findView, readFollowers, readView } from './views.js';

/** Throws `conflict` if a view of faults has nothing to follow now. A view that is only paused still has its faults. */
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

/** A view's new filter is also a new policy of its views of faults: their stops, counts and continuations end. */
export async function renewFollowers(change: Change, { stream, name }: ViewName): Promise<void> {
  const { sql } = change;
  for (const view of await readFollowers(sql, { stream, name })) {
    const { identity } = await groupRow(sql, viewKey(stream, view.name));
    const generation = change.nextGeneration(view.policy_generation);
    await sql.run('UPDATE group_identities SET policy_generation = ? WHERE identity = ?', generation, identity);
    await sql.run('UPDATE group_faults SET is_reset = 1 WHERE identity = ?', identity);
  }
}
