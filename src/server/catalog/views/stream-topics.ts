/**
 * Reads a snapshot of a stream's views and filtered topics. Given an earlier one, it reads only what has changed since
 * (docs/contract/catalog.md §9). It goes by `changed_at`, which every release writes, so any replica may make the change.
 *
 * Invariant: a view stays the same object only if its policy is still the same. It becomes a new one with any change of
 * itself, of the filter that it is bound to or of the view that it follows, and with a new epoch.
 */
import { isViewKey } from '../../../core/view-key.js';
import type { StreamTopics } from '../catalog.js';
import { readCounters } from '../change.js';
import type { Sql, SqlRow } from '../db/database.js';
import { textOf } from '../rows.js';
import type { StoredView } from './view.js';
import { findView, inNameOrder, readViews } from './views.js';

/** An identity that has ended keeps its row, so this also finds a view that was forgotten. */
const SELECT_CHANGED = 'SELECT stream, topic, group_name FROM group_identities WHERE changed_at > ?';

/** Pausing a revision marks only its filter. */
const SELECT_WITH_CHANGED_FILTER = `SELECT stream, topic, group_name FROM group_identities
  WHERE filter_id IN (SELECT id FROM filters WHERE state IN ('active', 'archived') AND changed_at > ?)`;

const SELECT_FILTERED = `SELECT DISTINCT topic FROM group_identities
  WHERE stream = ? AND is_current = 1 AND group_name <> '' AND filter_id IS NOT NULL`;

export async function readStreamTopics(sql: Sql, stream: string, known?: StreamTopics): Promise<StreamTopics> {
  const { catalog_position: position, epoch } = await readCounters(sql);
  // A change that was lost before a new epoch has left no mark.
  if (known?.epoch !== epoch)
    return { position, epoch, views: await readViews(sql, stream), filtered: await readFiltered(sql, stream) };
  const rows = await sql.rows(
    `${SELECT_CHANGED} UNION ALL ${SELECT_WITH_CHANGED_FILTER}`,
    known.position,
    known.position,
  );
  const changed = rows.filter((row) => row['stream'] === stream);
  return {
    position,
    epoch,
    views: await renewViews(sql, stream, known.views, topicsOf(changed.filter(isOfView))),
    filtered: changed.every(isOfView) ? known.filtered : await readFiltered(sql, stream),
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

async function readFiltered(sql: Sql, stream: string): Promise<Set<string>> {
  return topicsOf(await sql.rows(SELECT_FILTERED, stream));
}

function isOfView(row: SqlRow): boolean {
  return isViewKey({ group: textOf(row, 'group_name') });
}

function topicsOf(rows: readonly SqlRow[]): Set<string> {
  return new Set(rows.map((row) => textOf(row, 'topic')));
}
