/**
 * Implements `If-Match`: a change is applied only if the object hasn't changed since the caller read it
 * (docs/contract/catalog.md §2).
 */
import { refuse } from '../../core/error-codes.js';
import type { Mutation } from './catalog.js';
import type { Sql } from './db/database.js';
import { findGroupRow } from './groups/groups.js';
import { integerOf } from './rows.js';
import { findView } from './views/views.js';

/**
 * Throws `conflict` unless the mutation's group, view or filter was last changed at one of `positions`. A missing
 * object is left for the mutation to report. But if the mutation would create the object, it counts as having position
 * 0.
 */
export async function checkUnchanged(
  sql: Sql,
  mutation: Mutation,
  positions: readonly number[] | undefined,
): Promise<void> {
  if (positions === undefined) return;
  const given = await lastChange(sql, mutation);
  const isMaking = ['register', 'create_group', 'put_view'].includes(mutation.kind) || 'create' in mutation;
  if (given === undefined ? !isMaking || positions.includes(0) : positions.includes(given)) return;
  refuse(
    'conflict',
    'If-Match does not match: the object has changed or does not exist. Fetch it again and use its new ETag.',
    {
      limit: positions[0] ?? 0,
      given: given ?? 0,
    },
  );
}

async function lastChange(sql: Sql, mutation: Mutation): Promise<number | undefined> {
  if ('group' in mutation) return (await findGroupRow(sql, mutation.group))?.group.changed_at;
  if ('stream' in mutation) return (await findView(sql, mutation))?.changed_at;
  if (!('filter_id' in mutation)) return undefined;
  const [row] = await sql.rows('SELECT changed_at FROM filters WHERE id = ?', mutation.filter_id);
  return row === undefined ? undefined : integerOf(row, 'changed_at');
}
