/**
 * Views of faults in the catalog (docs/contract/hidden-fields.md, "A view of faults"). Such a view's own revision only
 * names the view that it *follows*, and never runs.
 *
 * Invariants:
 * - A view is one of faults or not from its creation to its deletion, and one of faults is never private.
 * - It runs only the filter of a living view with the same base. That is checked at each lookup, because the name that
 *   it follows can be deleted and used again.
 */
import { refuse } from '../../core/error-codes.js';
import { commandText } from '../../core/shell-word.js';
import { viewKey } from '../../core/view-key.js';
import type { Definition } from '../catalog.js';
import type { Change } from '../change.js';
import type { Sql } from '../db/database.js';
import { groupRow } from '../groups/groups.js';
import type { StoredView, ViewName } from './view.js';
import { findView, readFaultViews, readView } from './views.js';

/** A view that is yet to be created doesn't know the id of its base. */
type FaultView = Pick<StoredView, 'topic' | 'private'> & Partial<Pick<StoredView, 'base_id'>>;

const field = '/faults_of';

export function followedIn({ beside }: Pick<Definition, 'beside'>): string | undefined {
  return beside['faults_of'] as string | undefined;
}

/** Throws unless `view` may deliver the faults of `other`. */
export function checkFollowable(view: FaultView, other: StoredView): void {
  if (view.private) refusePrivateFaults();
  const obstacle = obstacleTo(view, other);
  if (obstacle !== undefined)
    refuse('conflict', `A view of ${view.topic} can't have the faults of ${other.name}, which ${obstacle}.`, { field });
}

export function refusePrivateFaults(): never {
  const detail =
    "A view of faults can't be private, because it delivers records as they are stored, with nothing hidden. " +
    'Give its readers Read on the base.';
  refuse('invalid_request', detail, { field: '/private' });
}

function obstacleTo({ topic, base_id }: FaultView, other: StoredView | undefined): string | undefined {
  if (other === undefined || other.state === 'deleted') return 'is deleted';
  if (other.faults_of !== undefined) return `is itself a view of the faults of ${other.faults_of}`;
  if (other.topic !== topic) return `has the base ${other.topic}`;
  return (base_id ?? other.base_id) === other.base_id ? undefined : `reads another topic of the name ${topic}`;
}

/** The consumers of a view that hides fields must not come to get stored records, and those of faults expect no others. */
export function checkSameKind({ name, faults_of: before }: StoredView, after: string | undefined): void {
  if ((before === undefined) === (after === undefined)) return;
  const detail =
    before === undefined
      ? `The view ${name} has a filter, and can't become a view of faults. Choose another name.`
      : `The view ${name} delivers the faults of ${before}, and has no filter or options of its own. ` +
        `To change that view, use \`${commandText('winnow view change', [before])}\`.`;
  refuse('conflict', detail);
}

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
  for (const view of await readFaultViews(sql, stream)) {
    if (view.faults_of !== name) continue;
    const { identity } = await groupRow(sql, viewKey(stream, view.name));
    const generation = change.nextGeneration(view.policy_generation);
    await sql.run('UPDATE group_identities SET policy_generation = ? WHERE identity = ?', generation, identity);
    await sql.run('UPDATE group_faults SET is_reset = 1 WHERE identity = ?', identity);
  }
}
