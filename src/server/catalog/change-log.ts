/**
 * Describes a change for the service's log (docs/operating/audit.md). It runs in the change's transaction, so
 * the line has the filter that this very change saved, bound or removed.
 */
import { namesOf, viewKey } from '../../core/view-key.js';
import type { Mutation, OperationOutcome } from './catalog.js';
import type { Sql, SqlRow } from './db/database.js';
import { celVersionOfRow } from './rows.js';

/** Fits any hand-written filter. Log collectors split or drop lines over 16 KiB, and a character can take 6 bytes. */
const LOGGED_CHARACTERS_MAX = 2000;

export type LogLine = readonly [fields: object, message: string];

const REMOVALS = new Set(['drop', 'unbind', 'release', 'delete_group_filter', 'delete_group', 'delete_view']);

const SELECT_TEXT = `SELECT f.name, r.filter_id, r.revision, r.dialect, r.filter_text, r.beside, r.cel_version
  FROM filter_revisions r JOIN filters f ON f.id = r.filter_id`;

/** Call this before a mutation. It returns the filter that the mutation would remove. */
export async function removedBy(sql: Sql, mutation: Mutation): Promise<SqlRow | undefined> {
  return REMOVALS.has(mutation.kind) ? readAffectedFilter(sql, mutation) : undefined;
}

export async function changeLine(
  sql: Sql,
  mutation: Mutation,
  { operation_id, catalog_position, result }: Extract<OperationOutcome, { status: 'applied' }>,
  removed: SqlRow | undefined,
): Promise<LogLine> {
  const key = keyOf(mutation);
  const fields = { operation_id, catalog_position, change: mutation.kind, ...(key && namesOf(key)) };
  if ('reset' in result) {
    const { stored_before = null, stored_offset = null } = result.reset;
    return [{ ...fields, ...result.reset, stored_before, stored_offset }, 'offset reset'];
  }
  const saved = 'id' in result ? { filter_id: result.id } : {};
  const filter = removed ?? (await readAffectedFilter(sql, { ...mutation, ...saved }));
  const details = Object.entries(mutation).filter(([name]) =>
    /^(description|enabled|paused|pause_reason|widen|forget|topic|private|byte_rate)$/.test(name),
  );
  return [{ ...fields, ...Object.fromEntries(details), ...(filter && filterFields(filter)) }, 'catalog changed'];
}

function keyOf(mutation: Mutation): ReturnType<typeof viewKey> | undefined {
  if ('group' in mutation) return mutation.group;
  return 'stream' in mutation ? viewKey(mutation.stream, mutation.name) : undefined;
}

/** Returns no row for a damaged binding, rather than throw: the change may be what repairs it. */
async function readAffectedFilter(sql: Sql, mutation: Mutation): Promise<SqlRow | undefined> {
  const key = keyOf(mutation);
  if (key !== undefined) {
    const bound = `${SELECT_TEXT} JOIN group_identities g ON g.filter_id = r.filter_id AND g.revision = r.revision
      WHERE g.stream = ? AND g.topic = ? AND g.group_name = ? AND g.is_current = 1`;
    return (await sql.rows(bound, key.stream, key.topic, key.group))[0];
  }
  if (!('filter_id' in mutation)) return undefined;
  const saved = `${SELECT_TEXT} WHERE f.id = ? AND r.revision = COALESCE(?, f.revision)`;
  return (await sql.rows(saved, mutation.filter_id, 'revision' in mutation ? mutation.revision : null))[0];
}

function filterFields(row: SqlRow): object {
  const { name, filter_text, beside, cel_version: _version, ...more } = row;
  const text = String(filter_text);
  const shown = text.slice(0, LOGGED_CHARACTERS_MAX).replace(/\p{Surrogate}$/u, '');
  return {
    filter: name,
    ...more,
    options: beside,
    ...celVersionOfRow(row),
    filter_text: shown,
    ...(shown !== text && { filter_text_cut: true }),
  };
}
