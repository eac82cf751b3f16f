/**
 * Stores facts (*notes*) that the broker doesn't keep about the empty topic that has each view's name
 * (docs/contract/catalog.md §9): who created the topic (its *origin*), its `max.message.bytes` before a view took it
 * over, and the offsets that groups had before they fell to 0.
 *
 * Invariants:
 * - A permanent note is stored by topic id, so it never applies to a later topic of the same name.
 * - Writing a note is not a catalog change: it has no operation id, and doesn't advance the catalog's position.
 * - Of these notes, backups have only the former `max.message.bytes`. Its table, `taken_topics`, also has the rows of
 *   `../groups/drift-notes.ts`.
 */
import { readEpoch } from '../change.js';
import type { Database, Sql, SqlRow } from '../db/database.js';
import { rowsIn } from '../db/rows-in.js';
import { textOf } from '../rows.js';
import type { GroupChange, KnownGroup, KnownOffset, TopicNotes, TopicOrigin } from './view.js';

const SAVE_TAKE_OVER = `INSERT INTO taken_topics (topic_id, former_limit) VALUES (?, ?)
  ON CONFLICT (topic_id) DO UPDATE SET former_limit = excluded.former_limit`;
const ADD_ORIGIN = `INSERT INTO view_commits (topic_id, kafka_group, offsets) VALUES (?, '', ?)
  ON CONFLICT (topic_id, kafka_group) DO`;
const REPLACE = 'UPDATE SET offsets = excluded.offsets';
/** Inserts only if the view still exists, because it may have been removed since its groups were read. */
const ADD_GROUP = `INSERT INTO view_commits (topic_id, kafka_group, offsets)
  SELECT CAST(? AS TEXT), CAST(? AS TEXT), CAST(? AS TEXT) WHERE EXISTS (SELECT 1 FROM views WHERE topic_id = ?)
  ON CONFLICT (topic_id, kafka_group) DO NOTHING`;
const AS_BEFORE = 'WHERE topic_id = ? AND kafka_group = ? AND offsets = ?';
const SELECT_GROUPS = 'SELECT topic_id, kafka_group, offsets FROM view_commits WHERE topic_id IN';
const ADD_NOTE = 'INSERT INTO view_commits (topic_id, kafka_group, offsets) VALUES (?, ?, ?)';
const DROP_NOTE = `DELETE FROM view_commits ${AS_BEFORE}`;

/**
 * How long a note that a topic is being created counts. A broker creates a topic within seconds, so an older note is
 * from a replica that died, and must not suppress a warning.
 */
const CREATION_MICROS_MAX = 120_000_000;

export function sqlTopicNotes(database: Pick<Database, 'read' | 'write'>, nowMicros: () => number): TopicNotes {
  return {
    async takeOverOf(topicId) {
      const [row] = await database.read((sql) =>
        sql.rows('SELECT former_limit FROM taken_topics WHERE topic_id = ?', topicId),
      );
      return row && { formerLimit: row['former_limit'] === null ? null : textOf(row, 'former_limit') };
    },
    async noteTakeOver(topicId, { formerLimit }) {
      await database.write((sql) => sql.run(SAVE_TAKE_OVER, topicId, formerLimit));
    },
    async originOf(topicId) {
      const [row] = await database.read((sql) => rowsIn(sql, SELECT_GROUPS, [originKey(topicId)]));
      return row && (textOf(row, 'offsets') as TopicOrigin);
    },
    async noteOrigin(topicId, origin) {
      const ifNoted = origin === 'made' ? REPLACE : 'NOTHING';
      await database.write((sql) => sql.run(`${ADD_ORIGIN} ${ifNoted}`, originKey(topicId), origin));
    },
    async noteCreation(name) {
      const note = [creationKey(name), crypto.randomUUID(), String(nowMicros())];
      await database.write((sql) => sql.run(ADD_NOTE, ...note));
      return () => database.write((sql) => sql.run(DROP_NOTE, ...note));
    },
    async isBeingCreated(name) {
      const rows = await database.read((sql) => rowsIn(sql, SELECT_GROUPS, [creationKey(name)]));
      return rows.some((row) => nowMicros() - Number(row['offsets']) < CREATION_MICROS_MAX);
    },
    historyOf: (topicIds) =>
      database.read(async (sql) => {
        const takeOvers = await rowsIn(sql, 'SELECT topic_id FROM taken_topics WHERE topic_id IN', topicIds);
        const taken = new Set(takeOvers.map((row) => row['topic_id']));
        const rows = await rowsIn(sql, SELECT_GROUPS, topicIds.map(originKey));
        const origins = new Map(rows.map((row) => [row['topic_id'], textOf(row, 'offsets') as TopicOrigin]));
        return topicIds.map((id) => ({ isTakenOver: taken.has(id), origin: origins.get(originKey(id)) }));
      }),
    groupsOf: (topicIds) =>
      database.read(async (sql) => (await rowsIn(sql, SELECT_GROUPS, topicIds)).map(knownGroupOf)),
    noteGroups: (changes) =>
      database.write(async (sql) => {
        const made = [];
        for (const change of changes) if ((await saveGroup(sql, change)) > 0) made.push(change);
        return made;
      }),
    unwatchedEpoch: (stream) =>
      database.read(async (sql) => {
        const epoch = await readEpoch(sql);
        const [row] = epoch === 0 ? [] : await rowsIn(sql, SELECT_GROUPS, [epochKey(stream)]);
        return epoch === Number(row?.['offsets'] ?? 0) ? undefined : epoch;
      }),
    async noteWatched(stream, epoch) {
      await database.write((sql) => sql.run(`${ADD_ORIGIN} ${REPLACE}`, epochKey(stream), String(epoch)));
    },
  };
}

/**
 * The key of a topic's origin. The origin is stored in `view_commits`, with this key in place of a topic id. So it
 * needs no new schema, and earlier releases never read it. Backups leave that table out, as they must: a restored
 * catalog may be a trial copy of a catalog that is still in use.
 */
function originKey(topicId: string): string {
  return `origin ${topicId}`;
}

/** A key in `view_commits`, like `originKey`. Each request that is creating the topic has a row with its start time. */
function creationKey(name: string): string {
  return `creation ${name}`;
}

/** A key in `view_commits`, like `originKey`. Its row has the last catalog epoch in which the groups were checked. */
function epochKey(stream: string): string {
  return `epoch ${stream}`;
}

export async function dropTopicNotes(sql: Sql, topicId: string): Promise<void> {
  await sql.run('DELETE FROM taken_topics WHERE topic_id = ?', topicId);
  await sql.run(
    'DELETE FROM view_commits WHERE topic_id IN (?, ?, ?)',
    topicId,
    originKey(topicId),
    // An upgraded catalog may have rows with this key.
    `unjudged ${topicId}`,
  );
}

/** The group's name is stored as JSON, because Kafka allows characters that the databases can't store. */
function saveGroup(sql: Sql, { topicId, group, before, offsets }: GroupChange): Promise<number> {
  const name = JSON.stringify(group);
  if (before.length === 0) return sql.run(ADD_GROUP, topicId, name, JSON.stringify(offsets), topicId);
  const row = [topicId, name, JSON.stringify(before)];
  if (offsets.length === 0) return sql.run(DROP_NOTE, ...row);
  return sql.run(`UPDATE view_commits SET offsets = ? ${AS_BEFORE}`, JSON.stringify(offsets), ...row);
}

function knownGroupOf(row: SqlRow): KnownGroup {
  return {
    topicId: textOf(row, 'topic_id'),
    group: JSON.parse(textOf(row, 'kafka_group')) as string,
    offsets: JSON.parse(textOf(row, 'offsets')) as KnownOffset[],
  };
}
