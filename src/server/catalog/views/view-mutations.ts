/**
 * The mutations of views: create or change, pause, resume, limit and delete (docs/contract/catalog.md §9).
 *
 * Invariants:
 * - Every view has a current row in `group_identities` (its *identity*), as a group without a name. So the limit
 *   `catalog.group_identities` counts views too.
 * - A view has a filter unless it is deleted.
 * - A view keeps its source topic (*base*) while the empty topic with the view's name exists, because the offsets that
 *   groups commit on the empty topic are offsets of the base.
 * - A view can't be the base of another view.
 * - A view's privacy is fixed at its creation. A private view has no `pass` policy (to deliver unevaluated records).
 * - A view stops hiding fields only if the request gives `keep`, `hide` or `hash`, and loses its `hash_context` only if
 *   the request gives that option.
 * - `as_table` changes only if the request gives it. A view leaves its tenant only if the request has `leave_tenant`.
 *
 * `put_view` carries the identity and filter revision that the new definition was compared with,
 * and its transaction confirms that both are still current. If the name has had another filter or view since, the
 * request fails with `unavailable`, and no outcome is stored for it. Pausing the view doesn't count as such a change.
 */
import { refuse } from '../../../core/error-codes.js';
import { FIELD_LIST_NAMES } from '../../../core/options/filter-options.js';
import { viewDeletion } from '../../../core/remedy.js';
import { viewKey } from '../../../core/view-key.js';
import { mistake } from '../../../api/findings.js';
import type { OffsetSnapshot } from '../../../api/view-history.js';
import type { Mutation, ViewUse } from '../catalog.js';
import type { Change } from '../change.js';
import type { Sql } from '../db/database.js';
import { chooseFilter, deleteGroup, deleteGroupFilter, setBinding } from '../groups/group-mutations.js';
import { beginIdentity, checkCanAddGroup, findGroupRow, groupRow } from '../groups/groups.js';
import { checkView } from '../naming.js';
import { readRevision } from '../revisions.js';
import { textOf } from '../rows.js';
import { haveSameProperties } from './definition.js';
import { checkFollowable, checkSameKind, followedIn } from './fault-views.js';
import { renewFollowers } from './following.js';
import { checkListsNamed } from './hiding.js';
import { dropHistory, noteChange } from './history.js';
import { readLastDelivery, rememberDelivery } from './last-delivery.js';
import { checkPrivateFilter, checkSamePrivacy, sealOf } from './privacy.js';
import { checkSameForm } from './table-form.js';
import { dropDriftNote, inheritDriftNote } from '../groups/drift-notes.js';
import { dropTopicNotes } from './topic-notes.js';
import type { ViewName, StoredView, ViewTopics } from './view.js';
import { findView, livingOf, readView, refuseMissingView } from './views.js';

type Asked<Kind extends Mutation['kind']> = Extract<Mutation, { kind: Kind }>;

type SavedView = Omit<StoredView, 'policy_generation' | 'changed_at' | 'byte_rate' | 'pause_reason'> &
  Pick<ViewUse, 'byte_rate'> & { readonly pause_reason?: StoredView['pause_reason'] };

const SAVE_VIEW = `INSERT INTO views
  (stream, name, base, base_id, topic_id, state, pause_reason, private_seal, tenant, byte_rate, states_as_table)
  VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)
  ON CONFLICT (stream, name) DO UPDATE
  SET base = excluded.base, base_id = excluded.base_id, topic_id = excluded.topic_id, state = excluded.state,
    pause_reason = excluded.pause_reason, private_seal = excluded.private_seal, tenant = excluded.tenant,
    byte_rate = excluded.byte_rate, states_as_table = excluded.states_as_table`;

export async function putView(
  change: Change,
  asked: Asked<'put_view'>,
  snapshot: OffsetSnapshot | undefined,
): Promise<StoredView> {
  checkView(asked);
  const { sql } = change;
  const before = await findView(sql, asked);
  const living = before?.state === 'deleted' ? undefined : before;
  if (asked.replace && living === undefined) refuseMissingView(asked.name);
  if (before !== undefined) checkSameTopics(before, asked);
  if (living !== undefined) checkSamePrivacy(living, asked.private ?? false);
  // The HTTP route has checked the filter against the view's tenant, so the view got this tenant after that check.
  if (before?.tenant && before.tenant.name !== asked.tenant?.name && !asked.leave_tenant)
    refuse('conflict', `The view ${asked.name} now belongs to the tenant ${before.tenant.name}. Look at it again.`);
  await checkNotNested(sql, asked);
  await checkFilter(sql, living, asked);
  const key = viewKey(asked.stream, asked.name);
  const current = await findGroupRow(sql, key);
  if (current === undefined) await checkCanAddGroup(change, key);
  const kept = living && current;
  const deleted = living ? undefined : (await readLastDelivery(sql, asked)).delivery?.definition;
  const chosen = await chooseFilter(change, key, kept, asked, deleted);
  const { byte_rate = living?.byte_rate ?? null } = asked;
  const view = {
    ...asked,
    byte_rate,
    state: living?.state ?? 'active',
    pause_reason: living?.pause_reason,
    ...((asked.names_table ?? living?.states_as_table) && { states_as_table: true as const }),
  };
  if (chosen === undefined) return setProperties(change, living!, view, snapshot);
  const row = kept ?? (await beginIdentity(change, key, '', current));
  if (kept === undefined && asked.private) await inheritDriftNote(sql, asked, row.identity);
  const bound = await setBinding(change, row, chosen);
  const saved = await saveView(change, view);
  await noteChange(change, { row, view: living }, { group: bound, view: saved }, snapshot);
  await renewFollowers(change, asked);
  return saved;
}

/** Changes only a view's properties, such as its byte rate, and keeps its filter. */
async function setProperties(
  change: Change,
  before: StoredView,
  wanted: SavedView,
  snapshot: OffsetSnapshot | undefined,
): Promise<StoredView> {
  const { byte_rate, ...others } = wanted;
  if (haveSameProperties(before, { ...others, ...(byte_rate && { byte_rate }) }))
    return before.states_as_table === wanted.states_as_table ? before : saveView(change, wanted);
  const row = await groupRow(change.sql, viewKey(before.stream, before.name));
  const saved = await saveView(change, wanted);
  await noteChange(change, { row, view: before }, { group: row.group, view: saved }, snapshot);
  return saved;
}

async function checkFilter(sql: Sql, living: StoredView | undefined, asked: Asked<'put_view'>): Promise<void> {
  const { stream, name, use } = asked;
  const definition = 'definition' in use ? use.definition : await readRevision(sql, use.filter_id, use.revision);
  const followed = followedIn(definition);
  if (asked.private) checkPrivateFilter(definition);
  if (living !== undefined) checkSameKind(living, followed);
  if (followed !== undefined) checkFollowable(asked, livingOf(await readView(sql, { stream, name: followed })));
  // Without `replace`, different field lists count as a different filter, and the request is refused for that reason.
  if (living?.binding === undefined || !asked.replace) return;
  const bound = await readRevision(sql, living.binding.filter_id, living.binding.revision);
  // A definition omits empty lists, so only the request's flags show that a list was emptied on purpose.
  const emptied = {
    ...(asked.names_list && Object.fromEntries(FIELD_LIST_NAMES.map((list) => [list, []]))),
    ...(asked.names_context && { hash_context: '' }),
  };
  checkListsNamed(name, bound.beside, { ...emptied, ...definition.beside });
  if (!asked.names_table) checkSameForm(name, bound.beside, definition.beside);
}

/**
 * An operator's pause replaces that of `winnow apply`, and never the other way round. So `apply` resumes only a view
 * that nobody else wants paused. The pause of a restore ends only with `widen`.
 */
export async function setViewPaused(change: Change, asked: Asked<'set_view_paused'>): Promise<StoredView> {
  const view = livingOf(await readView(change.sql, asked));
  const { paused, pause_reason, widen } = asked;
  if (view.state === 'active') return paused ? saveView(change, { ...view, state: 'paused', pause_reason }) : view;
  if (paused) {
    const replacesReason = view.pause_reason === 'tenant_removed' && pause_reason === undefined;
    return replacesReason ? saveView(change, { ...view, pause_reason }) : view;
  }
  if (view.pause_reason === 'restore' && !widen) refuseRestoredView(view);
  return saveView(change, { ...view, state: 'active' });
}

function refuseRestoredView({ name }: ViewName): never {
  const remedy = { cli: ' Then add --widen ("widen": true).', console: '' };
  const hint =
    `A restore paused the view ${name}, because it may show more than before the restore. Check that its readers may ` +
    `get what its filter and lists of fields now deliver.${remedy.cli}`;
  const finding = { ...mistake('shows_more', hint), remedy };
  refuse('conflict', hint, { remedy, findings: [finding] });
}

export async function setViewRate(
  change: Change,
  asked: Asked<'set_view_rate'>,
  snapshot: OffsetSnapshot | undefined,
): Promise<StoredView> {
  const view = livingOf(await readView(change.sql, asked));
  return setProperties(change, view, { ...view, byte_rate: asked.byte_rate }, snapshot);
}

/** Drops the view's own filter and its history, remembers what it delivered, and returns the view's last state. */
export async function deleteView(change: Change, asked: Asked<'delete_view'>): Promise<StoredView> {
  let view = await readView(change.sql, asked);
  const group = viewKey(view.stream, view.name);
  if (view.state !== 'deleted') {
    change.make();
    await rememberDelivery(change.sql, view);
    await dropHistory(change.sql, view);
    await dropDriftNote(change.sql, (await groupRow(change.sql, group)).identity);
    await deleteGroupFilter(change, { group });
    view = await saveView(change, { ...view, state: 'deleted', byte_rate: null });
  }
  if (!asked.forget) return view;
  await deleteGroup(change, { kind: 'delete_group', group });
  await change.sql.run('DELETE FROM views WHERE stream = ? AND name = ?', view.stream, view.name);
  await dropTopicNotes(change.sql, view.topic_id);
  return view;
}

async function saveView(change: Change, view: SavedView): Promise<StoredView> {
  const { stream, name, topic, base_id, topic_id, state } = view;
  await change.sql.run(
    `UPDATE group_identities SET changed_at = ? WHERE stream = ? AND topic = ? AND group_name = '' AND is_current = 1`,
    change.make(),
    stream,
    name,
  );
  const seal = view.private ? sealOf(await groupRow(change.sql, viewKey(stream, name))) : null;
  await change.sql.run(
    SAVE_VIEW,
    stream,
    name,
    topic,
    base_id,
    topic_id,
    state,
    (state === 'paused' && view.pause_reason) || null,
    seal,
    view.tenant ? JSON.stringify(view.tenant) : null,
    view.byte_rate ?? null,
    view.states_as_table ? 1 : null,
  );
  return readView(change.sql, view);
}

/** Throws `conflict` unless a view with these topics may take the place of `before`. */
export function checkSameTopics(before: StoredView, { topic, base_id, topic_id }: ViewTopics): void {
  const { name } = before;
  if (before.topic_id !== topic_id) {
    if (before.state === 'deleted') return;
    const { command, button } = viewDeletion(name);
    const remedy = { cli: `run \`${command}\``, console: `press ${button}` };
    refuse('conflict', `The view ${name} exists with another empty topic. First ${remedy.cli}.`, { remedy });
  }
  if (before.topic === topic && before.base_id === base_id) return;
  const old = before.topic === topic ? `an earlier topic ${topic}` : before.topic;
  const { command, button } = viewDeletion(name, '--delete-topic');
  const remedy = { cli: `\`${command}\``, console: `press ${button}` };
  const detail =
    `The groups of the view ${name} have offsets of ${old}, which would mean other records in ${topic}. ` +
    `Choose another name, or first delete the view with those offsets: ${remedy.cli}.`;
  refuse('conflict', detail, { field: '/topic', remedy });
}

async function checkNotNested(sql: Sql, { stream, name, topic }: ViewName & { readonly topic: string }): Promise<void> {
  const base = await findView(sql, { stream, name: topic });
  if (base !== undefined) {
    const detail = `The topic ${topic} belongs to a view, and has no records. Use its base, ${base.topic}.`;
    refuse('conflict', detail, { field: '/topic' });
  }
  const [user] = await sql.rows('SELECT name FROM views WHERE stream = ? AND base = ? LIMIT 1', stream, name);
  if (user !== undefined)
    refuse('conflict', `The topic ${name} is the base of the view ${textOf(user, 'name')}. Choose another name.`);
}
