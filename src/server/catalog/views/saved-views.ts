/**
 * Finds the views and their definitions among the rows of a backup or a catalog, so that a restore can compare the two
 * before it changes anything. It takes the rows of any schema, without a migration.
 */
import { Refusal, refuse } from '../../../core/error-codes.js';
import type { Revision } from '../catalog.js';
import type { SqlRow } from '../db/database.js';
import { noteKeyOf } from '../groups/drift-notes.js';
import { groupRowOf, refuseDamage, revisionOf, textOf } from '../rows.js';
import { sealOf } from './privacy.js';
import { type StoredView, VIEW_STATES } from './view.js';

export type TableRow = readonly [table: string, row: SqlRow];

export interface SavedView extends Pick<StoredView, 'stream' | 'name' | 'topic' | 'base_id' | 'state'> {
  readonly isPrivate: boolean;
  /** The view's filter revision. Undefined only for a deleted view. */
  readonly revision: Revision | undefined;
  /** The text of its stored schema drifts. */
  readonly driftNote: string | undefined;
}

/** The tables that {@link viewsAmong} reads. */
export const VIEW_TABLES: readonly string[] = ['filter_revisions', 'group_identities', 'views', 'taken_topics'];

/** Throws `invalid_request` if the rows of a view are damaged. */
export async function viewsAmong(rows: AsyncIterable<TableRow>): Promise<SavedView[]> {
  const [revisions, identities, views] = [new Map<string, SqlRow>(), new Map<string, SqlRow>(), [] as SqlRow[]];
  const notes = new Map<unknown, unknown>();
  for await (const [table, row] of rows) {
    if (table === 'taken_topics') notes.set(row['topic_id'], row['former_limit']);
    if (table === 'filter_revisions') revisions.set(keyOf(row['filter_id'], row['revision']), row);
    if (table === 'group_identities' && row['group_name'] === '' && row['is_current'] === 1)
      identities.set(keyOf(row['stream'], row['topic']), row);
    if (table === 'views') views.push(row);
  }
  return views.map((row) => {
    try {
      return viewOf(row, identities.get(keyOf(row['stream'], row['name'])) ?? {}, revisions, notes);
    } catch (thrown) {
      if (!(thrown instanceof Refusal || thrown instanceof SyntaxError)) throw thrown;
      return refuse('invalid_request', `The view ${String(row['name'])} is damaged. Use an earlier backup.`);
    }
  });
}

function viewOf(
  row: SqlRow,
  identity: SqlRow,
  revisions: ReadonlyMap<string, SqlRow>,
  notes: ReadonlyMap<unknown, unknown>,
): SavedView {
  const groupRow = groupRowOf(identity);
  const { binding } = groupRow.group;
  return {
    stream: textOf(row, 'stream'),
    name: textOf(row, 'name'),
    topic: textOf(row, 'base'),
    base_id: textOf(row, 'base_id'),
    state: VIEW_STATES.find((known) => known === row['state']) ?? refuseDamage('state'),
    isPrivate: row['private_seal'] === sealOf(groupRow),
    revision: binding && revisionOf(revisions.get(keyOf(binding.filter_id, binding.revision)) ?? {}),
    driftNote: notes.get(noteKeyOf(groupRow.identity)) as string | undefined,
  };
}

function keyOf(...columns: unknown[]): string {
  return JSON.stringify(columns.map(String));
}
