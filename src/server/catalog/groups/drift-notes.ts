/**
 * Stores the schema drifts of views and filtered groups (docs/contract/catalog.md §9). The catalog doesn't interpret
 * them: each view or group has one text, which `drift/stored-drift.ts` defines.
 *
 * Each text (a "note") is stored as a row of the table `taken_topics`, under a key that can't be a topic id, as in
 * `../views/topic-notes.ts`. So notes need no new table, and earlier releases never read them. Unlike `view_commits`,
 * `taken_topics` is in every release's backups.
 *
 * Invariants:
 * - A note is keyed by the group's identity (its row id), so a later view or group of the same name doesn't inherit it.
 *   The exception is a private view of the same source topic, or deleting and creating it would end its stop.
 * - Writing a note is not a catalog mutation: it has no operation id. It advances `catalog_position` only for a private
 *   view, which a drift can stop, so that every replica reads the note before it delivers more.
 */
import { isViewKey } from '../../../core/view-key.js';
import type { DriftEdit, DriftNotes } from '../catalog.js';
import { GROUP_COLUMNS } from '../db/columns.js';
import type { Database, Sql } from '../db/database.js';
import { groupRowOf, textOf } from '../rows.js';
import type { ViewName } from '../views/view.js';

const VERSION_KEY = 'drift version';
const NOTE_KEY = `'drift ' || CAST(g.identity AS TEXT)`;
const WITH_FILTER = 'g.is_current = 1 AND g.filter_id IS NOT NULL';
const SELECT_NOTES = `SELECT ${GROUP_COLUMNS}, t.former_limit AS note FROM group_identities g
  LEFT JOIN taken_topics t ON t.topic_id = ${NOTE_KEY} WHERE ${WITH_FILTER} AND g.stream = ?`;
const SAVE = `INSERT INTO taken_topics (topic_id, former_limit) VALUES (?, ?)
  ON CONFLICT (topic_id) DO UPDATE SET former_limit = excluded.former_limit`;
const SELECT_PRIVATE = 'SELECT name FROM views WHERE stream = ? AND name = ? AND private_seal IS NOT NULL';
/** A replica of an earlier release deletes a view without its note. */
const DROP_ORPHANS = `DELETE FROM taken_topics WHERE topic_id LIKE 'drift %' AND topic_id <> '${VERSION_KEY}'
  AND topic_id NOT IN (SELECT ${NOTE_KEY} FROM group_identities g WHERE g.is_current = 1
    OR g.identity IN (SELECT identity FROM past_views WHERE was_private = 1))`;
const SELECT_FORMER = `SELECT t.topic_id FROM group_identities g JOIN past_views p ON p.identity = g.identity
  JOIN taken_topics t ON t.topic_id = ${NOTE_KEY}
  WHERE g.stream = ? AND g.topic = ? AND g.group_name = '' AND p.base = ? ORDER BY g.identity DESC LIMIT 1`;

export function sqlDriftNotes(database: Pick<Database, 'read' | 'write'>): DriftNotes {
  return {
    version: () =>
      database.read(async (sql) => {
        const [row] = await sql.rows('SELECT former_limit FROM taken_topics WHERE topic_id = ?', VERSION_KEY);
        return row && textOf(row, 'former_limit');
      }),
    ofStream: (stream) =>
      database.read(async (sql) =>
        (await sql.rows(`${SELECT_NOTES} AND t.former_limit IS NOT NULL`, stream)).map((row) => ({
          key: groupRowOf(row).group,
          text: textOf(row, 'note'),
        })),
      ),
    edit: (edits) =>
      database.write(async (sql) => {
        let [hasChanged, isOfPrivateView] = [false, false];
        for (const one of edits) {
          if (!(await applyEdit(sql, one))) continue;
          const { key } = one;
          hasChanged = true;
          isOfPrivateView ||= isViewKey(key) && (await sql.rows(SELECT_PRIVATE, key.stream, key.topic)).length > 0;
        }
        if (!hasChanged) return;
        if (isOfPrivateView) await sql.run('UPDATE catalog_state SET catalog_position = catalog_position + 1');
        await sql.run(DROP_ORPHANS);
        await sql.run(SAVE, VERSION_KEY, crypto.randomUUID());
      }),
  };
}

/** The note of a deleted private view stays, for {@link inheritDriftNote}. */
export async function dropDriftNote(sql: Sql, identity: number): Promise<void> {
  const isPastPrivate = 'EXISTS (SELECT identity FROM past_views WHERE identity = ? AND was_private = 1)';
  await sql.run(`DELETE FROM taken_topics WHERE topic_id = ? AND NOT ${isPastPrivate}`, noteKeyOf(identity), identity);
}

/** Gives a new private view the note of the last private view with its name and source topic. */
export async function inheritDriftNote(
  sql: Sql,
  view: ViewName & { readonly topic: string },
  identity: number,
): Promise<void> {
  const [former] = await sql.rows(SELECT_FORMER, view.stream, view.name, view.topic);
  if (former === undefined) return;
  await sql.run(
    'UPDATE taken_topics SET topic_id = ? WHERE topic_id = ?',
    noteKeyOf(identity),
    textOf(former, 'topic_id'),
  );
  await sql.run(SAVE, VERSION_KEY, crypto.randomUUID());
}

export function noteKeyOf(identity: number): string {
  return `drift ${identity}`;
}

async function applyEdit(sql: Sql, { key, boundAtMicros, edit }: DriftEdit): Promise<boolean> {
  const [row] = await sql.rows(
    `${SELECT_NOTES} AND g.topic = ? AND g.group_name = ?`,
    key.stream,
    key.topic,
    key.group,
  );
  if (row === undefined) return false;
  const { identity, group } = groupRowOf(row);
  if (group.binding?.bound_at_micros !== boundAtMicros) return false;
  const before = row['note'] === null ? undefined : textOf(row, 'note');
  const after = edit(before);
  if (after === before) return false;
  await (after === undefined ? dropDriftNote(sql, identity) : sql.run(SAVE, noteKeyOf(identity), after));
  return true;
}
