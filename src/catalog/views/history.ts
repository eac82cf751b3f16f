/**
 * Keeps the history of each view: the filters that it has run, and where its groups stood at each change.
 *
 * Invariants:
 * - An entry is written in the transaction of its change, and the last entry has the present binding.
 * - Entries belong to one identity, so a new view never has those of an earlier one with its name.
 * - Earlier releases write no entries. Their changes are inferred at each read, until the next entry saves them.
 */
import { HISTORY_BYTES_MAX, HISTORY_ENTRIES_MAX } from '../../core/limits/catalog-limits.js';
import { viewKey } from '../../core/view-key.js';
import type { HistoryEntry } from '../../wire/view-history.js';
import type { GroupObject, Revision } from '../catalog.js';
import { REVISION_COLUMNS } from '../db/columns.js';
import type { Database, Sql } from '../db/database.js';
import { findGroupRow } from '../groups/groups.js';
import { type GroupRow, integerOf, revisionOf, textOf } from '../rows.js';
import type { ViewHistories, ViewName } from './view.js';
import { refuseMissingView } from './views.js';

/** An entry is stored as JSON, without its definition. */
interface Stored extends HistoryEntry {
  /** These tell whether the view has changed since, and how often. */
  readonly bound_at_micros: number;
  readonly policy_generation: number;
}

type NewEntry = Pick<HistoryEntry, 'kind' | 'at_micros'> & {
  readonly [Name in 'author' | 'snapshot' | 'rewind']?: HistoryEntry[Name] | undefined;
};

const SELECT_NEWEST = 'SELECT entry, bytes_through FROM view_changes WHERE identity = ? ORDER BY number DESC LIMIT ?';
const SELECT_REVISION = `SELECT ${REVISION_COLUMNS} FROM filter_revisions WHERE filter_id = ? AND revision = ?`;
const SELECT_OWN_REVISIONS = `SELECT ${REVISION_COLUMNS} FROM filter_revisions WHERE filter_id =
  (SELECT id FROM filters WHERE owner_stream = ? AND owner_topic = ? AND owner_group = '' AND state <> 'dropped')
  AND created_at_micros > ? AND created_at_micros <= ? ORDER BY revision DESC LIMIT ${HISTORY_ENTRIES_MAX}`;

export function sqlViewHistories(database: Pick<Database, 'read' | 'write'>, nowMicros: () => number): ViewHistories {
  return {
    of: (view) => database.read((sql) => readHistory(sql, view)),
    noteRewind: (view, { author, rewind, snapshot: whole }) =>
      database.write(async (sql) => {
        const row = await livingRow(sql, view);
        const snapshot = whole && { ...whole, groups: whole.groups.filter(({ group }) => group === rewind.group) };
        return appendEntry(sql, row, row.group, { kind: 'rewind', at_micros: nowMicros(), author, rewind, snapshot });
      }),
  };
}

/** `before` and `after` are the view's key on both sides of the change. Returns the entry's number. */
export async function appendEntry(sql: Sql, before: GroupRow, after: GroupObject, entry: NewEntry): Promise<number> {
  const { identity } = before;
  const [row] = await sql.rows(SELECT_NEWEST, identity, 1);
  const last = row && (JSON.parse(textOf(row, 'entry')) as Stored);
  const inferred = await inferChanges(sql, before.group, last);
  const number = (last?.number ?? 0) + inferred.length + 1;
  let through = row ? integerOf(row, 'bytes_through') : 0;
  for (const one of [...inferred, { number, ...entry, ...boundIn(after) }]) {
    const text = JSON.stringify(one);
    through += Buffer.byteLength(text);
    const insert = 'INSERT INTO view_changes (identity, number, bytes_through, entry) VALUES (?, ?, ?, ?)';
    await sql.run(insert, identity, one.number, through, text);
  }
  if (number > HISTORY_ENTRIES_MAX || through > HISTORY_BYTES_MAX) {
    const trim = 'DELETE FROM view_changes WHERE identity = ? AND (number <= ? OR bytes_through <= ?)';
    await sql.run(trim, identity, number - HISTORY_ENTRIES_MAX, through - HISTORY_BYTES_MAX);
  }
  return number;
}

/** Also drops what is left of views with this name that an earlier release has deleted. */
export async function dropHistory(sql: Sql, { stream, name }: ViewName): Promise<void> {
  const identities = `SELECT identity FROM group_identities WHERE stream = ? AND topic = ? AND group_name = ''`;
  await sql.run(`DELETE FROM view_changes WHERE identity IN (${identities})`, stream, name);
}

async function readHistory(sql: Sql, view: ViewName): Promise<HistoryEntry[]> {
  const { identity, group } = await livingRow(sql, view);
  const rows = await sql.rows(SELECT_NEWEST, identity, HISTORY_ENTRIES_MAX);
  const stored = rows.map((row) => JSON.parse(textOf(row, 'entry')) as Stored).toReversed();
  const entries = [...stored, ...(await inferChanges(sql, group, stored.at(-1)))].slice(-HISTORY_ENTRIES_MAX);
  return Promise.all(
    entries.map(async ({ bound_at_micros: _at, policy_generation: _generation, ...entry }): Promise<HistoryEntry> => {
      const [row] = await sql.rows(SELECT_REVISION, entry.filter_id, entry.revision);
      return row === undefined ? { ...entry, dropped: true } : { ...entry, definition: revisionOf(row) };
    }),
  );
}

/**
 * Returns the changes since `last` that have no entry: one for each new revision of the view's own filter, and the
 * present binding. A return to an old revision leaves no trace but in the policy generation, which counts them all.
 */
async function inferChanges(sql: Sql, group: GroupObject, last: Stored | undefined): Promise<Stored[]> {
  if (group.binding === undefined) return [];
  const bound = boundIn(group);
  const isBound = ({ filter_id, revision }: Stored | Revision, atMicros: number): boolean =>
    filter_id === bound.filter_id && revision === bound.revision && atMicros === bound.bound_at_micros;
  if (last !== undefined && isBound(last, last.bound_at_micros)) return [];
  const span = [last?.at_micros ?? 0, bound.bound_at_micros];
  const own = (await sql.rows(SELECT_OWN_REVISIONS, group.stream, group.topic, ...span)).map(revisionOf).toReversed();
  const changes = own.map(({ filter_id, revision, created_at_micros, created_by }) => ({
    ...bound,
    filter_id,
    revision,
    at_micros: created_at_micros,
    ...(created_by !== undefined && { author: created_by }),
  }));
  const newest = own.at(-1);
  if (newest === undefined || !isBound(newest, newest.created_at_micros))
    changes.push({ ...bound, at_micros: bound.bound_at_micros });
  // An identity has generation 1 until its first binding.
  const isWhole = group.policy_generation - (last?.policy_generation ?? 1) === changes.length;
  return changes.map((change, at) => ({
    number: (last?.number ?? 0) + at + 1,
    kind: last === undefined && at === 0 && isWhole ? 'create' : 'change',
    ...change,
    inferred: true,
    ...(!isWhole && { after_gap: true }),
  }));
}

function boundIn({
  binding,
  policy_generation,
}: GroupObject): Pick<Stored, 'filter_id' | 'revision' | 'bound_at_micros' | 'policy_generation'> {
  // SAFETY: only a living view gets here, and that is bound.
  const { filter_id, revision, bound_at_micros } = binding!;
  return { filter_id, revision, bound_at_micros, policy_generation };
}

async function livingRow(sql: Sql, { stream, name }: ViewName): Promise<GroupRow> {
  const row = await findGroupRow(sql, viewKey(stream, name));
  return row?.group.binding === undefined ? refuseMissingView(name) : row;
}
