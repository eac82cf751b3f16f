/**
 * Reads a snapshot of the views of a stream (for Kafka, a cluster), and of the groups that have a filter.
 * Given an earlier snapshot, it reads only what has changed since (docs/contract/catalog.md §9). Changes are found by
 * the column `changed_at`, which every release writes, so a replica of any release may make them.
 *
 * Invariants:
 * - Two snapshots share a view's object only if the view still filters in the same way. The object is replaced when the
 *   view changes, when its filter changes, when the view whose faults it delivers changes, and in a new catalog
 *   *epoch*, which begins when the catalog has gone back in time, as after a restore.
 * - A group stays among the filtered groups until somebody changes that group. So it stays if the catalog has lost its
 *   filter, and the proxy makes its readers wait.
 */
import { isViewKey } from '../../../core/view-key.js';
import type { StreamTopics } from '../catalog.js';
import { readCounters } from '../change.js';
import type { Sql, SqlRow } from '../db/database.js';
import { textOf } from '../rows.js';
import type { StoredView } from './view.js';
import { findView, inNameOrder, readViews } from './views.js';

/** `group_identities` keeps the rows of removed views, so this also finds a view that is gone from `views`. */
const SELECT_CHANGED =
  'SELECT stream, topic, group_name, is_current, filter_id FROM group_identities WHERE changed_at > ?';

/** Needed because pausing a filter revision updates `changed_at` only in `filters`, not in `group_identities`. */
const SELECT_WITH_CHANGED_FILTER = `SELECT stream, topic, group_name, is_current, filter_id FROM group_identities
  WHERE filter_id IN (SELECT id FROM filters WHERE state IN ('active', 'archived') AND changed_at > ?)`;

const SELECT_FILTERED = `SELECT topic, group_name FROM group_identities
  WHERE stream = ? AND is_current = 1 AND group_name <> '' AND filter_id IS NOT NULL`;

export async function readStreamTopics(sql: Sql, stream: string, known?: StreamTopics): Promise<StreamTopics> {
  const { catalog_position: position, epoch } = await readCounters(sql);
  const rows =
    known &&
    (await sql.rows(`${SELECT_CHANGED} UNION ALL ${SELECT_WITH_CHANGED_FILTER}`, known.position, known.position));
  const changed = rows?.filter((row) => row['stream'] === stream) ?? [];
  const groups = changed.filter((row) => !isOfView(row));
  // Read everything in a new epoch, because `changed_at` doesn't show which changes the catalog has lost.
  if (known?.epoch !== epoch) {
    const filtered = renewFiltered(known?.filtered, groups, await sql.rows(SELECT_FILTERED, stream));
    return { position, epoch, views: await readViews(sql, stream), filtered };
  }
  return {
    position,
    epoch,
    views: await renewViews(sql, stream, known.views, topicsOf(changed.filter(isOfView))),
    filtered: groups.length === 0 ? known.filtered : renewFiltered(known.filtered, groups, groups.filter(hasFilter)),
  };
}

async function renewViews(
  sql: Sql,
  stream: string,
  views: readonly StoredView[],
  changed: ReadonlySet<string>,
): Promise<StoredView[]> {
  const followers = views.filter(({ faults_of }) => faults_of !== undefined && changed.has(faults_of));
  const names = new Set([...changed, ...followers.map(({ name }) => name)]);
  const renewed = await Promise.all(Array.from(names, (name) => findView(sql, { stream, name })));
  return inNameOrder([
    ...views.filter(({ name }) => !names.has(name)),
    ...renewed.filter((view) => view !== undefined),
  ]);
}

/** Returns the groups that have a filter now, and those of `known` that haven't `changed` since. */
function renewFiltered(
  known: StreamTopics['filtered'] | undefined,
  changed: readonly SqlRow[],
  withFilter: readonly SqlRow[],
): StreamTopics['filtered'] {
  const filtered = new Map(Array.from(known ?? [], ([topic, groups]) => [topic, new Set(groups)]));
  for (const row of changed) filtered.get(textOf(row, 'topic'))?.delete(textOf(row, 'group_name'));
  for (const row of withFilter) {
    const topic = textOf(row, 'topic');
    filtered.set(topic, (filtered.get(topic) ?? new Set<string>()).add(textOf(row, 'group_name')));
  }
  return new Map([...filtered].filter(([, groups]) => groups.size > 0));
}

function hasFilter(row: SqlRow): boolean {
  return row['is_current'] === 1 && row['filter_id'] !== null;
}

function isOfView(row: SqlRow): boolean {
  return isViewKey({ group: textOf(row, 'group_name') });
}

function topicsOf(rows: readonly SqlRow[]): Set<string> {
  return new Set(rows.map((row) => textOf(row, 'topic')));
}
