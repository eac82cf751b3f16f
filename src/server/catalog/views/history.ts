/**
 * Keeps the history of each view: the definitions that it has had, and its consumer groups' offsets at each change.
 *
 * Invariants:
 * - An entry is written in the same transaction as its change. The last entry has the view's current *binding*, which
 *   is the filter id and revision that the view uses.
 * - Entries are stored by *identity*, a number that is new for each creation of a view. So a new view never inherits
 *   the entries of an earlier view with the same name.
 * - Entry numbers are consecutive, except where entries were dropped. The entry for a change of filter is dropped only
 *   together with all older entries.
 * - An upgraded catalog may lack the entries for a view's last changes. Those changes are inferred at each
 *   read, until the next entry saves them.
 */
import { HISTORY_BYTES_MAX, HISTORY_ENTRIES_MAX, HISTORY_REWINDS_MAX } from '../../../core/limits/catalog-limits.js';
import { viewKey } from '../../../core/view-key.js';
import type { HistoryEntry, OffsetSnapshot } from '../../../api/view-history.js';
import type { GroupObject, Revision } from '../catalog.js';
import type { Change } from '../change.js';
import { REVISION_COLUMNS } from '../db/columns.js';
import type { Database, Sql, SqlRow } from '../db/database.js';
import { findGroupRow } from '../groups/groups.js';
import { type GroupRow, integerOf, revisionOf, textOf } from '../rows.js';
import { haveSameProperties, propertiesOf } from './definition.js';
import type { StoredView, ViewHistories, ViewName } from './view.js';
import { livingOf, readView, refuseMissingView } from './views.js';

/** An entry is stored as JSON, without its definition. */
interface Stored extends HistoryEntry {
  /** This time and `policy_generation` show whether the view's filter has changed since this entry, and how often. */
  readonly bound_at_micros: number;
  readonly policy_generation: number;
}

type NewEntry = Pick<HistoryEntry, 'kind' | 'at_micros' | 'properties' | 'keeps_filter'> & {
  readonly [Name in 'author' | 'snapshot' | 'rewind']?: HistoryEntry[Name] | undefined;
};

/** A view's state before the change that is being recorded. `view` is undefined if the change creates the view. */
interface Found {
  readonly row: GroupRow;
  readonly view: StoredView | undefined;
}

/** What an entry records. Each sort of entry has its own limits on count and size (see `trim`). */
type Sort = 'filter' | 'properties' | 'rewind';

/** The SQL equivalent of `sortOf`. JSON escapes quotes inside strings, so no user's text can match these patterns. */
const SORT = `CASE WHEN entry LIKE '%"kind":"rewind"%' THEN 'rewind'
  WHEN entry LIKE '%"keeps_filter":true%' THEN 'properties' ELSE 'filter' END`;

const SELECT_ALL = 'SELECT entry FROM view_changes WHERE identity = ? ORDER BY number';
const SELECT_NEWEST = 'SELECT entry, bytes_through FROM view_changes WHERE identity = ? ORDER BY number DESC LIMIT 1';
const SELECT_CHANGE_BEFORE = `SELECT entry FROM view_changes WHERE identity = ? AND number < ? AND ${SORT} <> 'rewind'
  ORDER BY number DESC LIMIT 1`;
const SELECT_SIZES = `SELECT number, length(entry) AS size FROM view_changes WHERE identity = ? AND ${SORT} = ?
  ORDER BY number DESC`;
const SELECT_REVISION = `SELECT ${REVISION_COLUMNS} FROM filter_revisions WHERE filter_id = ? AND revision = ?`;
const SELECT_OWN_REVISIONS = `SELECT ${REVISION_COLUMNS} FROM filter_revisions WHERE filter_id =
  (SELECT id FROM filters WHERE owner_stream = ? AND owner_topic = ? AND owner_group = '' AND state <> 'dropped')
  AND created_at_micros > ? AND created_at_micros <= ? ORDER BY revision DESC LIMIT ${HISTORY_ENTRIES_MAX}`;

export function sqlViewHistories(database: Pick<Database, 'read' | 'write'>, nowMicros: () => number): ViewHistories {
  return {
    of: (view) => database.read((sql) => readHistory(sql, view)),
    noteRewind: (view, { author, rewind, snapshot: whole }) =>
      database.write(async (sql) => {
        const found = await findLiving(sql, view);
        const snapshot = whole && { ...whole, groups: whole.groups.filter(({ group }) => group === rewind.group) };
        const entry = { kind: 'rewind', at_micros: nowMicros(), author, rewind, snapshot } as const;
        return appendEntry(sql, found, found.row.group, entry);
      }),
  };
}

/** Adds the entry for a view's creation, or for any change of its definition. */
export async function noteChange(
  { sql, nowMicros, author }: Change,
  before: Found,
  after: { readonly group: GroupObject; readonly view: StoredView },
  snapshot: OffsetSnapshot | undefined,
): Promise<void> {
  const number = await appendEntry(sql, before, after.group, {
    kind: before.view ? 'change' : 'create',
    at_micros: nowMicros,
    author,
    properties: propertiesOf(after.view),
    ...(after.group.binding === before.row.group.binding && { keeps_filter: true }),
    snapshot,
  });
  // An undo needs the properties that this change has replaced. If an earlier release wrote the previous entry without
  // properties, add them to that entry now.
  const [row] = await sql.rows(SELECT_CHANGE_BEFORE, before.row.identity, number);
  const previous = row && storedOf(row);
  if (previous === undefined || previous.properties !== undefined || before.view === undefined) return;
  const text = JSON.stringify({ ...previous, properties: propertiesOf(before.view) });
  const update = 'UPDATE view_changes SET entry = ? WHERE identity = ? AND number = ?';
  await sql.run(update, text, before.row.identity, previous.number);
}

/** `after` is the nameless group that holds the view's binding, after the change. Returns the new entry's number. */
async function appendEntry(sql: Sql, before: Found, after: GroupObject, entry: NewEntry): Promise<number> {
  const { identity } = before.row;
  const [row] = await sql.rows(SELECT_NEWEST, identity);
  const last = row && storedOf(row);
  const inferred = await inferChanges(sql, before, last);
  const number = (last?.number ?? 0) + inferred.length + 1;
  // The running total of the entries' sizes. It shows when old entries must be dropped.
  let through = row ? integerOf(row, 'bytes_through') : 0;
  const added = [...inferred, { number, ...entry, ...boundIn(after) }];
  for (const one of added) {
    const text = JSON.stringify(one);
    through += Buffer.byteLength(text);
    const insert = 'INSERT INTO view_changes (identity, number, bytes_through, entry) VALUES (?, ?, ?, ?)';
    await sql.run(insert, identity, one.number, through, text);
  }
  if (number > HISTORY_ENTRIES_MAX || through > HISTORY_BYTES_MAX)
    for (const sort of new Set(added.map(sortOf))) await trim(sql, identity, sort);
  return number;
}

function sortOf({ kind, keeps_filter }: NewEntry): Sort {
  return kind === 'rewind' ? kind : keeps_filter ? 'properties' : 'filter';
}

/** Drops the oldest entries of one sort beyond its limits. */
async function trim(sql: Sql, identity: number, sort: Sort): Promise<void> {
  const countMax = sort === 'rewind' ? HISTORY_REWINDS_MAX : HISTORY_ENTRIES_MAX;
  let newerSize = 0;
  for (const [newerCount, row] of (await sql.rows(SELECT_SIZES, identity, sort)).entries()) {
    if (newerCount >= countMax || newerSize >= HISTORY_BYTES_MAX) {
      const ofSort = sort === 'filter' ? '' : ` AND ${SORT} = '${sort}'`;
      await sql.run(
        `DELETE FROM view_changes WHERE identity = ? AND number <= ?${ofSort}`,
        identity,
        integerOf(row, 'number'),
      );
      return;
    }
    newerSize += integerOf(row, 'size');
  }
}

/**
 * Deletes a view's history, and any history that an earlier release left behind when it deleted a view of this name.
 */
export async function dropHistory(sql: Sql, { stream, name }: ViewName): Promise<void> {
  const identities = `SELECT identity FROM group_identities WHERE stream = ? AND topic = ? AND group_name = ''`;
  await sql.run(`DELETE FROM view_changes WHERE identity IN (${identities})`, stream, name);
}

async function readHistory(sql: Sql, view: ViewName): Promise<HistoryEntry[]> {
  const found = await findLiving(sql, view);
  const stored = (await sql.rows(SELECT_ALL, found.row.identity)).map(storedOf);
  const entries = [...stored, ...(await inferChanges(sql, found, stored.at(-1)))];
  const revisions = new Map<string, Promise<readonly SqlRow[]>>();
  return Promise.all(
    entries.map(async ({ bound_at_micros: _at, policy_generation: _generation, ...entry }): Promise<HistoryEntry> => {
      const key = `${entry.filter_id} ${entry.revision}`;
      const [row] = await revisions.getOrInsertComputed(key, () =>
        sql.rows(SELECT_REVISION, entry.filter_id, entry.revision),
      );
      return row === undefined ? { ...entry, dropped: true } : { ...entry, definition: revisionOf(row) };
    }),
  );
}

/** Returns the changes since `last` that have no entry. */
async function inferChanges(sql: Sql, { row, view }: Found, last: Stored | undefined): Promise<Stored[]> {
  const ofFilter = await inferFilters(sql, row.group, last);
  if (ofFilter.length > 0 || last === undefined || view === undefined) return ofFilter;
  const [ofChange] = last.kind === 'rewind' ? await sql.rows(SELECT_CHANGE_BEFORE, row.identity, last.number) : [];
  const { properties } = ofChange ? storedOf(ofChange) : last;
  if (properties === undefined || haveSameProperties(properties, view)) return [];
  // The time of this change is unknown. Using the previous entry's time keeps the entries in order.
  const change = { number: last.number + 1, kind: 'change', at_micros: last.at_micros, inferred: true } as const;
  return [{ ...change, properties: propertiesOf(view), keeps_filter: true, ...boundIn(row.group) }];
}

/**
 * Infers a change for each revision of the view's own filter that is newer than `last`, and one for the current
 * binding. A switch back to an old revision creates no revision. It shows only in `policy_generation`, which rises with
 * every change of filter.
 */
async function inferFilters(sql: Sql, group: GroupObject, last: Stored | undefined): Promise<Stored[]> {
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
  // True if every change was found. A new view has policy generation 1 until it gets its first filter.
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
  // SAFETY: only a view that isn't deleted gets here, and such a view always has a binding.
  const { filter_id, revision, bound_at_micros } = binding!;
  return { filter_id, revision, bound_at_micros, policy_generation };
}

function storedOf(row: SqlRow): Stored {
  return JSON.parse(textOf(row, 'entry')) as Stored;
}

async function findLiving(sql: Sql, view: ViewName): Promise<Found> {
  const living = livingOf(await readView(sql, view));
  const row = await findGroupRow(sql, viewKey(view.stream, view.name));
  return row?.group.binding === undefined ? refuseMissingView(view.name) : { row, view: living };
}
