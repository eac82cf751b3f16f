/** Finds the groups that run a filter, which are those that a drop releases (docs/contract/catalog.md §2). */
import { FILTER_GROUPS_NAMED_MAX } from '../core/limits/catalog-limits.js';
import type { FilterWithGroups, FilterObject } from './catalog.js';
import type { Sql } from './db/database.js';
import { integerOf, textOf } from './rows.js';

/** Adds the groups that are bound to any revision of the filter, paused ones included. */
export async function withGroups(sql: Sql, filter: FilterObject): Promise<FilterWithGroups> {
  const rows = await sql.rows(
    'SELECT stream, topic, group_name FROM group_identities WHERE filter_id = ? ORDER BY identity LIMIT ?',
    filter.id,
    FILTER_GROUPS_NAMED_MAX,
  );
  if (rows.length === 0) return filter;
  const [all] = await sql.rows('SELECT count(*) AS n FROM group_identities WHERE filter_id = ?', filter.id);
  const groups = rows.map((row) => ({
    stream: textOf(row, 'stream'),
    topic: textOf(row, 'topic'),
    group: textOf(row, 'group_name'),
  }));
  return { ...filter, groups, group_count: integerOf(all!, 'n') };
}
