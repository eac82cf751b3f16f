/**
 * The mutations of filters: register, revise, describe, pause, resume, archive and drop (docs/contract/catalog.md §2).
 *
 * All of them treat a dropped filter as `not_found`. An archived filter can still be described, paused, resumed and
 * dropped. It accepts no new revisions, because no group could be bound to them.
 */
import { refuse } from '../../core/error-codes.js';
import type { Definition, FilterObject, FilterWithGroups, GroupKey, Revision } from './catalog.js';
import type { Change } from './change.js';
import { FILTER_COLUMNS } from './db/columns.js';
import type { Sql } from './db/database.js';
import { withGroups } from './filter-use.js';
import { checkDescription, checkFilterName } from './naming.js';
import { checkBytes, type Encoded, encodeDefinition, insertRevision, readRevision } from './revisions.js';
import { filterOf, integerOf } from './rows.js';

/** Ids are u32. */
const FILTER_ID_MAX = 2 ** 32 - 1;

export async function register(
  change: Change,
  { name, description, definition }: { name: string; description: string; definition: Definition },
): Promise<FilterObject> {
  checkFilterName(name);
  checkDescription(description);
  const encoded = encodeDefinition(definition);
  if (await isNameTaken(change.sql, name))
    refuse('conflict', `The filter name ${name} is taken, possibly by a dropped filter. Choose another name.`, {
      field: '/name',
    });
  return createFilter(change, { name, description }, encoded);
}

/** Saves a new filter with its first revision. Throws if that exceeds a limit. */
export async function createFilter(
  change: Change,
  about: { readonly name: string; readonly description: string; readonly owner?: GroupKey },
  encoded: Encoded,
): Promise<FilterObject> {
  const { counters } = change;
  change.limit('definitions', counters.definitions + 1, 'filters');
  checkBytes(change, encoded);
  const id = change.nextFilterId();
  checkId(id);
  const changedAt = change.make();
  counters.definitions += 1;
  counters.last_filter_id = id;
  const { name, description, owner } = about;
  await change.sql.run(
    'INSERT INTO filters (id, name, description, state, owner_stream, owner_topic, owner_group, created_at_micros, ' +
      `revision, revision_bytes, changed_at) VALUES (?, ?, ?, 'active', ?, ?, ?, ?, 1, ?, ?)`,
    id,
    name,
    description,
    owner?.stream ?? null,
    owner?.topic ?? null,
    owner?.group ?? null,
    change.nowMicros,
    encoded.bytes,
    changedAt,
  );
  await insertRevision(change, id, 1, encoded);
  return readFilter(change.sql, id);
}

function checkId(id: number): void {
  if (id <= FILTER_ID_MAX) return;
  refuse('capacity_exhausted', 'The catalog has run out of filter ids. Start a new catalog.', {
    limit: FILTER_ID_MAX,
    retryable: false,
  });
}

export async function revise(
  change: Change,
  request: { readonly filter_id: number; readonly expected_revision: number; readonly definition: Definition },
): Promise<Revision> {
  const filter = await livingFilter(change.sql, request.filter_id);
  const encoded = encodeDefinition(request.definition, await readRevision(change.sql, filter.id, filter.revision));
  if (filter.revision !== request.expected_revision) {
    refuse(
      'conflict',
      `The latest revision is ${filter.revision}, but expected_revision is ${request.expected_revision}. Review ` +
        'the latest revision and try again.',
      {
        field: '/expected_revision',
      },
    );
  }
  return addRevision(change, filter, encoded);
}

/** Adds a revision. Throws if the filter is archived or a limit is exceeded. */
export async function addRevision(change: Change, filter: FilterObject, encoded: Encoded): Promise<Revision> {
  refuseArchived(filter);
  const revision = change.nextRevision(filter);
  checkId(revision);
  const [row] = await change.sql.rows('SELECT revisions_skipped FROM filters WHERE id = ?', filter.id);
  const count = filter.revision - integerOf(row!, 'revisions_skipped') + 1;
  change.limit('revisions_per_filter', count, 'revisions of one filter');
  checkBytes(change, encoded);
  await change.sql.run(
    'UPDATE filters SET revision = ?, revisions_skipped = ?, revision_bytes = revision_bytes + ?, changed_at = ? ' +
      'WHERE id = ?',
    revision,
    revision - count,
    encoded.bytes,
    change.make(),
    filter.id,
  );
  return insertRevision(change, filter.id, revision, encoded);
}

export async function describe(
  change: Change,
  { filter_id, description }: { filter_id: number; description: string },
): Promise<FilterObject> {
  checkDescription(description);
  const filter = await livingFilter(change.sql, filter_id);
  if (filter.description === description) return filter;
  const changedAt = change.make();
  await change.sql.run(
    'UPDATE filters SET description = ?, changed_at = ? WHERE id = ?',
    description,
    changedAt,
    filter_id,
  );
  return { ...filter, description, changed_at: changedAt };
}

/** Pauses or resumes a revision. The policy generation of bound groups doesn't change. */
export async function setRevisionEnabled(
  change: Change,
  request: { readonly filter_id: number; readonly revision: number; readonly enabled: boolean },
): Promise<Revision> {
  const revision = await readRevision(change.sql, request.filter_id, request.revision);
  if (revision.enabled === request.enabled) return revision;
  await change.sql.run('UPDATE filters SET changed_at = ? WHERE id = ?', change.make(), request.filter_id);
  await change.sql.run(
    'UPDATE filter_revisions SET enabled = ? WHERE filter_id = ? AND revision = ?',
    request.enabled ? 1 : 0,
    request.filter_id,
    request.revision,
  );
  return { ...revision, enabled: request.enabled };
}

export async function archive(change: Change, { filter_id }: { filter_id: number }): Promise<FilterObject> {
  const filter = await livingFilter(change.sql, filter_id);
  if (filter.state === 'archived') return filter;
  const changedAt = change.make();
  await change.sql.run(`UPDATE filters SET state = 'archived', changed_at = ? WHERE id = ?`, changedAt, filter_id);
  return { ...filter, state: 'archived', changed_at: changedAt };
}

/** Reads the groups in the drop's own transaction, so that none can be bound between the check and the drop. */
export async function drop(
  change: Change,
  { filter_id, unused = true }: { filter_id: number; unused?: boolean },
): Promise<FilterWithGroups> {
  const filter = await withGroups(change.sql, await livingFilter(change.sql, filter_id));
  const { group_count: given = 0, view_count: views = 0 } = filter;
  if (views > 0) {
    const remedy = {
      cli: `run \`winnow view change\` or \`winnow view delete\`. List the views with: winnow filter show ${filter_id}`,
      console: `press "Change filter" or "Delete" on each view's page.`,
    };
    const fact = `Filter ${filter_id} is used by ${views === 1 ? '1 view' : `${views} views`}, and a view needs a filter.`;
    refuse('conflict', `${fact} First ${remedy.cli}`, { limit: 0, given: views, remedy });
  }
  if (unused && given > 0) {
    const detail =
      `Filter ${filter_id} is used by ${given === 1 ? '1 group' : `${given} groups`}, which would receive every ` +
      'record after a drop. Give each group another filter first, or confirm their release with --yes (unused=false ' +
      `in the API). List the groups with: winnow filter show ${filter_id}`;
    refuse('conflict', detail, { limit: 0, given });
  }
  return { ...filter, ...(await dropFilter(change, filter)) };
}

/** Turns a filter into a tombstone, deletes its revisions and releases all groups bound to it. */
export async function dropFilter(change: Change, filter: FilterObject): Promise<FilterObject> {
  const { sql, counters } = change;
  const changedAt = change.make();
  await sql.run(
    'UPDATE group_identities SET filter_id = NULL, revision = NULL, digest = NULL, bound_at_micros = NULL, ' +
      // As `Change.nextGeneration`.
      'policy_generation = CASE WHEN policy_generation > ? THEN policy_generation ELSE ? END + 1, ' +
      'changed_at = ? WHERE filter_id = ?',
    counters.epoch,
    counters.epoch,
    changedAt,
    filter.id,
  );
  const [bytes] = await sql.rows('SELECT revision_bytes FROM filters WHERE id = ?', filter.id);
  counters.revision_bytes -= Number(bytes!['revision_bytes']);
  await sql.run('DELETE FROM filter_revisions WHERE filter_id = ?', filter.id);
  await sql.run(
    `UPDATE filters SET state = 'dropped', revision_bytes = 0, changed_at = ? WHERE id = ?`,
    changedAt,
    filter.id,
  );
  counters.definitions -= 1;
  counters.tombstones += 1;
  await forgetTombstones(change);
  return { ...filter, state: 'dropped', changed_at: changedAt };
}

/** Deletes the oldest tombstones over the limit. That frees their names, but not their ids. */
async function forgetTombstones({ sql, limits, counters }: Change): Promise<void> {
  const surplus = counters.tombstones - limits.tombstones;
  if (limits.tombstones === 0 || surplus <= 0) return;
  counters.tombstones -= await sql.run(
    `DELETE FROM filters WHERE id IN (SELECT id FROM filters WHERE state = 'dropped' ORDER BY changed_at LIMIT ?)`,
    surplus,
  );
}

export async function isNameTaken(sql: Sql, name: string): Promise<boolean> {
  return (await sql.rows('SELECT id FROM filters WHERE name = ?', name)).length > 0;
}

/** Returns a filter, even a dropped one. Throws `not_found` if the id is unknown or its tombstone was deleted. */
export async function readFilter(sql: Sql, id: number): Promise<FilterObject> {
  const [row] = await sql.rows(`SELECT ${FILTER_COLUMNS} FROM filters WHERE id = ?`, id);
  return row === undefined ? refuse('not_found', `There is no filter ${id}.`) : filterOf(row);
}

async function livingFilter(sql: Sql, id: number): Promise<FilterObject> {
  const filter = await readFilter(sql, id);
  if (filter.state === 'dropped') refuse('not_found', `Filter ${id} was dropped and can no longer be changed.`);
  return filter;
}

/** Throws `conflict` if the filter is archived. */
export function refuseArchived({ id, state }: FilterObject): void {
  if (state === 'archived')
    refuse('conflict', `Filter ${id} is archived and accepts no new revisions or bindings. Save a new filter instead.`);
}
