/**
 * Remembers the source topic, privacy and filter that a view name last had (its *delivery*), so that a new definition
 * can be checked for showing more data (docs/contract/catalog.md §9). Kafka's ACLs on a name outlive the view and its
 * topic: whoever could read a deleted view `orders-eu` can also read the next view with that name. So deleting a view
 * saves its delivery as a row of `past_views`.
 *
 * Invariants:
 * - The reported delivery is correct or missing, never stale. Each creation of a view gets a new number, its
 *   *identity*. A saved row belongs to one identity, and is the name's last delivery only while no newer identity
 *   exists. Earlier releases save no row, but they too give each view that they create a new identity.
 * - Backups leave out `past_views`, because a name may have been given a narrower filter since the backup.
 */
import { refuse } from '../../../core/error-codes.js';
import { PAST_VIEW_BYTES_MIN, PAST_VIEWS_BYTES_MAX } from '../../../core/limits/catalog-limits.js';
import type { Delivery, LastDelivery } from '../catalog.js';
import type { Sql, SqlRow } from '../db/database.js';
import { definitionOfRow, integerOf, optionColumnsOf, textOf } from '../rows.js';
import type { StoredView, ViewName } from './view.js';
import { findView } from './views.js';

const DEFINITION_COLUMNS = 'dialect, filter_text, digest, options, beside, cel_version';

const SELECT_IDENTITY = `SELECT max(identity) AS identity FROM group_identities
  WHERE stream = ? AND topic = ? AND group_name = ''`;
const SELECT_BOUND = `SELECT ${DEFINITION_COLUMNS} FROM filter_revisions WHERE filter_id = ? AND revision = ?`;
const SELECT_PAST = `SELECT base, was_private, ${DEFINITION_COLUMNS} FROM past_views WHERE identity = ?`;
const SELECT_PAST_PRIVATE = `SELECT base, was_private, ${DEFINITION_COLUMNS} FROM past_views
  WHERE was_private = 1 AND identity IN (SELECT identity FROM group_identities
    WHERE stream = ? AND topic = ? AND group_name = '')
  ORDER BY identity DESC LIMIT 1`;
const SAVE_PAST = `INSERT INTO past_views (identity, bytes_through, base, was_private, ${DEFINITION_COLUMNS})
  VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`;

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

/** Throws a retryable error if the name has had another filter or view since `readLastDelivery` returned `mark`. */
export async function checkStillLast(sql: Sql, named: ViewName, mark: string): Promise<void> {
  if ((await readLastDelivery(sql, named)).mark === mark) return;
  const detail = `The view ${named.name} changed while this request was being checked, so it wasn't applied. Send it again.`;
  refuse('unavailable', detail);
}

/**
 * Saves what a view delivers now. Call this while deleting the view, before its filter is removed. Drops the oldest
 * saved rows once all rows together exceed `PAST_VIEWS_BYTES_MAX`.
 */
export async function rememberDelivery(sql: Sql, view: StoredView): Promise<void> {
  const delivery = await deliveryOf(sql, view);
  if (delivery === undefined || (await hasBrokenSeal(sql, view))) return;
  const { dialect, filter_text, digest, options } = delivery.definition;
  const [beside, celVersion] = optionColumnsOf(delivery.definition);
  const texts = [dialect, filter_text, digest, options, beside];
  const [newest] = await sql.rows('SELECT coalesce(max(bytes_through), 0) AS bytes FROM past_views');
  const through = integerOf(newest!, 'bytes') + Math.max(Buffer.byteLength(texts.join('')), PAST_VIEW_BYTES_MIN);
  const identity = await latestIdentity(sql, view);
  await sql.run(SAVE_PAST, identity!, through, view.topic, view.private ? 1 : 0, ...texts, celVersion);
  await sql.run('DELETE FROM past_views WHERE bytes_through <= ?', through - PAST_VIEWS_BYTES_MAX);
}

/**
 * True if the view was private, but its stored seal doesn't fit its filter (`privacy.ts`). What the view
 * delivered while it was private is then no longer known.
 */
async function hasBrokenSeal(sql: Sql, view: StoredView): Promise<boolean> {
  const [row] = await sql.rows('SELECT private_seal FROM views WHERE stream = ? AND name = ?', view.stream, view.name);
  return !view.private && row!['private_seal'] !== null;
}

async function latestIdentity(sql: Sql, { stream, name }: ViewName): Promise<number | undefined> {
  const [row] = await sql.rows(SELECT_IDENTITY, stream, name);
  return row!['identity'] === null ? undefined : integerOf(row!, 'identity');
}

/** Returns undefined if the view's filter revision is missing. Throwing would block a request that repairs that. */
async function deliveryOf(sql: Sql, view: StoredView): Promise<Delivery | undefined> {
  const [row] = view.binding ? await sql.rows(SELECT_BOUND, view.binding.filter_id, view.binding.revision) : [];
  return row && { topic: view.topic, private: view.private === true, definition: definitionOfRow(row) };
}

function pastDeliveryOf(row: SqlRow): Delivery {
  return { topic: textOf(row, 'base'), private: integerOf(row, 'was_private') === 1, definition: definitionOfRow(row) };
}
