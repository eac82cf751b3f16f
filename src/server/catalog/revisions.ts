/**
 * Stores and reads revisions (docs/contract/catalog.md §1). A revision is a saved definition, numbered from 1 within
 * its filter. Only its `enabled` flag ever changes.
 */
import { refuse } from '../../core/error-codes.js';
import { withKeptCelVersion } from '../../core/options/cel-version.js';
import type { Definition, Revision } from './catalog.js';
import type { Change } from './change.js';
import { REVISION_COLUMNS } from './db/columns.js';
import type { Sql, SqlRow } from './db/database.js';
import { checkText, storableText } from './naming.js';
import { optionColumnsOf, revisionOf } from './rows.js';
import { selectionOf } from './selection.js';

/** A definition prepared for storage. */
export interface Encoded {
  readonly definition: Definition;
  /** `definition.beside` as JSON: the options that accompany the filter's text, such as `codec`. */
  readonly beside: string;
  readonly celVersion: number | null;
  /** The size that counts towards the `revision_bytes` limit. */
  readonly bytes: number;
  readonly selection: string;
}

/** `present` is the definition that `sent` replaces, if any. */
export function encodeDefinition(sent: Definition, present?: Definition): Encoded {
  const definition = withKeptCelVersion(sent, present);
  const { dialect, filter_text, digest, options } = definition;
  const [beside, celVersion] = optionColumnsOf(definition);
  const texts = { dialect, filter_text, digest, options, beside };
  let bytes = 0;
  for (const [field, text] of Object.entries(texts)) {
    checkText(text, field);
    bytes += Buffer.byteLength(text, 'utf8');
  }
  return { definition, beside, celVersion, bytes, selection: selectionOf(definition) };
}

/** Throws if saving the definition would exceed `revision_bytes`. */
export function checkBytes(change: Change, { bytes }: Encoded): void {
  change.limit('revision_bytes', change.counters.revision_bytes + bytes, 'bytes of revisions');
}

/** Inserts a revision without binding it. The caller must update the filter's row. */
export async function insertRevision(
  change: Change,
  filterId: number,
  revision: number,
  { definition, beside, celVersion, bytes, selection }: Encoded,
): Promise<Revision> {
  const { dialect, filter_text, digest, options } = definition;
  const created_by = change.author && storableText(change.author);
  await change.sql.run(
    'INSERT INTO filter_revisions (filter_id, revision, dialect, filter_text, digest, options, beside, selection, ' +
      'cel_version, created_at_micros, created_by, enabled) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, 1)',
    filterId,
    revision,
    dialect,
    filter_text,
    digest,
    options,
    beside,
    selection,
    celVersion,
    change.nowMicros,
    created_by ?? null,
  );
  change.counters.revision_bytes += bytes;
  return {
    filter_id: filterId,
    revision,
    dialect,
    filter_text,
    digest,
    options,
    beside: definition.beside,
    ...(celVersion === 1 && { cel_version: 1 }),
    created_at_micros: change.nowMicros,
    ...(created_by !== undefined && { created_by }),
    enabled: true,
  };
}

/** Returns a revision's row. Throws `not_found` if it doesn't exist or its filter was dropped. */
export async function revisionRow(sql: Sql, filterId: number, revision: number): Promise<SqlRow> {
  const [row] = await sql.rows(
    `SELECT ${REVISION_COLUMNS} FROM filter_revisions WHERE filter_id = ? AND revision = ?`,
    filterId,
    revision,
  );
  return (
    row ??
    refuse(
      'not_found',
      `There is no revision ${revision} of filter ${filterId}. Check both numbers, and that the filter was not ` +
        'dropped.',
    )
  );
}

export async function readRevision(sql: Sql, filterId: number, revision: number): Promise<Revision> {
  return revisionOf(await revisionRow(sql, filterId, revision));
}
