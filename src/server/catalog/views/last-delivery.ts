/**
 * Tells what a view's name last delivered, so that its next definition can be compared with that
 * (docs/contract/catalog.md §9). The ACLs on a name outlive its view and its topic, so a deletion leaves a record.
 *
 * Invariants:
 * - An answer is right or missing, never stale. A record belongs to one identity, and counts only while that is the
 *   name's latest. Earlier releases leave no record, but they too begin an identity for each view that they create.
 * - Backups leave the records out, because a name may have delivered less since the backup.
 */
import { refuse } from '../../../core/error-codes.js';
import { PAST_VIEW_BYTES_MIN, PAST_VIEWS_BYTES_MAX } from '../../../core/limits/catalog-limits.js';
import type { Delivery, LastDelivery } from '../catalog.js';
import type { Sql, SqlRow } from '../db/database.js';
import { definitionOfRow, integerOf, textOf } from '../rows.js';
import type { StoredView, ViewName } from './view.js';
import { findView } from './views.js';

const DEFINITION_COLUMNS = 'dialect, filter_text, digest, options, beside';

const SELECT_IDENTITY = `SELECT max(identity) AS identity FROM group_identities
  WHERE stream = ? AND topic = ? AND group_name = ''`;
const SELECT_BOUND = `SELECT ${DEFINITION_COLUMNS} FROM filter_revisions WHERE filter_id = ? AND revision = ?`;
const SELECT_PAST = `SELECT base, was_private, ${DEFINITION_COLUMNS} FROM past_views WHERE identity = ?`;
const SELECT_PAST_PRIVATE = `SELECT base, was_private, ${DEFINITION_COLUMNS} FROM past_views
  WHERE was_private = 1 AND identity IN (SELECT identity FROM group_identities
    WHERE stream = ? AND topic = ? AND group_name = '')
  ORDER BY identity DESC LIMIT 1`;
const SAVE_PAST = `INSERT INTO past_views (identity, bytes_through, base, was_private, ${DEFINITION_COLUMNS})
  VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)`;

export async function readLastDelivery(sql: Sql, named: ViewName): Promise<LastDelivery> {
  const identity = await latestIdentity(sql, named);
  if (identity === undefined) return { state: 'unused', mark: 'unused' };
  const view = await findView(sql, named);
  if (view?.binding !== undefined) {
    const { filter_id, revision } = view.binding;
    return { state: 'living', mark: `${identity} ${filter_id} ${revision}`, delivery: await deliveryOf(sql, view) };
  }
  const [row] = await sql.rows(SELECT_PAST, identity);
  const delivery = row && pastDeliveryOf(row);
  const [ofPrivate] = delivery?.private === false ? await sql.rows(SELECT_PAST_PRIVATE, named.stream, named.name) : [];
  return { state: 'deleted', mark: `${identity}`, delivery, privateDelivery: ofPrivate && pastDeliveryOf(ofPrivate) };
}

/** Throws a retryable refusal if the name has had another filter or view since `mark` was read. */
export async function checkStillLast(sql: Sql, named: ViewName, mark: string): Promise<void> {
  if ((await readLastDelivery(sql, named)).mark === mark) return;
  const detail = `The view ${named.name} changed while this request was being checked, so it wasn't applied. Send it again.`;
  refuse('unavailable', detail);
}

/** Call this before a living view loses its filter. It forgets the oldest records beyond the limit. */
export async function rememberDelivery(sql: Sql, view: StoredView): Promise<void> {
  const delivery = await deliveryOf(sql, view);
  if (delivery === undefined || (await hasBrokenSeal(sql, view))) return;
  const { dialect, filter_text, digest, options, beside } = delivery.definition;
  const texts = [dialect, filter_text, digest, options, JSON.stringify(beside)];
  const [newest] = await sql.rows('SELECT coalesce(max(bytes_through), 0) AS bytes FROM past_views');
  const through = integerOf(newest!, 'bytes') + Math.max(Buffer.byteLength(texts.join('')), PAST_VIEW_BYTES_MIN);
  const identity = await latestIdentity(sql, view);
  await sql.run(SAVE_PAST, identity!, through, view.topic, view.private ? 1 : 0, ...texts);
  await sql.run('DELETE FROM past_views WHERE bytes_through <= ?', through - PAST_VIEWS_BYTES_MAX);
}

/** Such a view was private until 0.3.0 changed it. What its private readers got is no longer known (`privacy.ts`). */
async function hasBrokenSeal(sql: Sql, view: StoredView): Promise<boolean> {
  const [row] = await sql.rows('SELECT private_seal FROM views WHERE stream = ? AND name = ?', view.stream, view.name);
  return !view.private && row!['private_seal'] !== null;
}

async function latestIdentity(sql: Sql, { stream, name }: ViewName): Promise<number | undefined> {
  const [row] = await sql.rows(SELECT_IDENTITY, stream, name);
  return row!['identity'] === null ? undefined : integerOf(row!, 'identity');
}

/** Returns undefined for a damaged binding, rather than throw: the change may be what repairs it. */
async function deliveryOf(sql: Sql, view: StoredView): Promise<Delivery | undefined> {
  const [row] = view.binding ? await sql.rows(SELECT_BOUND, view.binding.filter_id, view.binding.revision) : [];
  return row && { topic: view.topic, private: view.private === true, definition: definitionOfRow(row) };
}

function pastDeliveryOf(row: SqlRow): Delivery {
  return { topic: textOf(row, 'base'), private: integerOf(row, 'was_private') === 1, definition: definitionOfRow(row) };
}
