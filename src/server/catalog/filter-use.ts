/** Finds the groups and views that run a filter (docs/contract/catalog.md §2). Dropping it unbinds the groups. */
import { FILTER_GROUPS_NAMED_MAX } from '../../core/limits/catalog-limits.js';
import { viewKey } from '../../core/view-key.js';
import type { FilterWithGroups, FilterObject, GroupKey } from './catalog.js';
import type { Sql } from './db/database.js';
import { integerOf, textOf } from './rows.js';

/** Returns the key of the group or view that owns a filter. Permissions on the filter are checked against that key. */
export function ownerKey({ owner, owner_view: view }: FilterObject): GroupKey | undefined {
  return view === undefined ? owner : viewKey(view.stream, view.name);
}

/** Adds the groups and views that are bound to any revision of the filter, paused ones included. */
export async function withGroups(sql: Sql, filter: FilterObject): Promise<FilterWithGroups> {
  const [groups, group_count] = await readUsers(sql, filter.id, `group_name <> ''`);
  const [views, view_count] = await readUsers(sql, filter.id, `group_name = ''`);
  return {
    ...filter,
    ...(group_count > 0 && { groups, group_count }),
    ...(view_count > 0 && { views: views.map(({ stream, topic }) => ({ stream, name: topic })), view_count }),
  };
}

/** Returns the oldest keys that meet the condition, and how many there are in all. */
async function readUsers(sql: Sql, filterId: number, condition: string): Promise<[GroupKey[], number]> {
  const from = `FROM group_identities WHERE filter_id = ? AND ${condition}`;
  const rows = await sql.rows(
    `SELECT stream, topic, group_name ${from} ORDER BY identity LIMIT ?`,
    filterId,
    FILTER_GROUPS_NAMED_MAX,
  );
  const [all] = await sql.rows(`SELECT count(*) AS n ${from}`, filterId);
  const keys = rows.map((row) => ({
    stream: textOf(row, 'stream'),
    topic: textOf(row, 'topic'),
    group: textOf(row, 'group_name'),
  }));
  return [keys, integerOf(all!, 'n')];
}
