/**
 * Lists filters and revisions, newest first (docs/contract/catalog.md §2).
 *
 * A page starts below a given id, and ids only grow. So adding or deleting items never shifts the later pages.
 */
import { LIST_PAGE_MAX } from '../../core/limits/catalog-limits.js';
import { refuse } from '../../core/error-codes.js';
import type { FilterObject, ListQuery, Revision } from './catalog.js';
import { FILTER_COLUMNS, REVISION_COLUMNS } from './db/columns.js';
import type { Sql, SqlValue } from './db/database.js';
import { readFilter } from './filter-mutations.js';
import { checkText } from './naming.js';
import { filterOf, revisionOf } from './rows.js';

/** Lists filters. `name_contains` is case-sensitive. Dropped filters appear only if `state` asks for them. */
export async function listFilters(sql: Sql, query: ListQuery): Promise<readonly FilterObject[]> {
  checkPage(query);
  const { page_size, before_id, name_contains, state, owner } = query;
  const conditions = [state === undefined ? `state <> 'dropped'` : 'state = ?'];
  const values: SqlValue[] = state === undefined ? [] : [state];
  if (before_id !== undefined) {
    conditions.push('id < ?');
    values.push(before_id);
  }
  if (name_contains !== undefined && name_contains !== '') {
    checkText(name_contains, 'name_contains');
    // A portable substring test. The databases name their search functions differently, and SQLite's LIKE ignores case.
    conditions.push(`replace(name, ?, '') <> name`);
    values.push(name_contains);
  }
  if (owner !== undefined) {
    conditions.push('owner_stream = ? AND owner_topic = ? AND owner_group = ?');
    values.push(owner.stream, owner.topic, owner.group);
  }
  const rows = await sql.rows(
    `SELECT ${FILTER_COLUMNS} FROM filters WHERE ${conditions.join(' AND ')} ORDER BY id DESC LIMIT ?`,
    ...values,
    page_size,
  );
  return rows.map(filterOf);
}

/** Lists a filter's revisions. `before_id` is a revision number. `name_contains` and `state` don't apply. */
export async function listRevisions(sql: Sql, filterId: number, query: ListQuery): Promise<readonly Revision[]> {
  checkPage(query);
  const { revision } = await readFilter(sql, filterId);
  const rows = await sql.rows(
    `SELECT ${REVISION_COLUMNS} FROM filter_revisions WHERE filter_id = ? AND revision < ? ORDER BY revision DESC LIMIT ?`,
    filterId,
    query.before_id ?? revision + 1,
    query.page_size,
  );
  return rows.map(revisionOf);
}

function checkPage({ page_size, before_id }: ListQuery): void {
  if (!Number.isInteger(page_size) || page_size < 1 || page_size > LIST_PAGE_MAX) {
    refuse('invalid_request', `page_size must be from 1 to ${LIST_PAGE_MAX}, not ${page_size}.`, {
      field: '/page_size',
      limit: LIST_PAGE_MAX,
      given: page_size,
    });
  }
  if (before_id !== undefined && !Number.isSafeInteger(before_id)) {
    refuse('invalid_request', `before_id must be a whole number, not ${before_id}.`, { field: '/before_id' });
  }
}
