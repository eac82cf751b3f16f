/**
 * Keeps the notes of `start-rules.ts`, so that one replica can answer for an assignment that passed another.
 *
 * Invariant: notes are no changes. They have no operation id, and don't move the catalog's position.
 */
import { NOTES_PER_STATEMENT, START_NOTES_COUNTED_MS, START_NOTES_MAX } from '../../core/limits/start-limits.js';
import type { Database, Sql, SqlRow, SqlValue } from '../db/database.js';
import { integerOf, textOf } from '../rows.js';
import { type GroupStarts, type NotedAssignment, type NotedClient, START_STATES } from './start-note.js';
import type { MetNotes, Start, StartNote } from './start-note.js';
import { afterAsking, afterStart, hasSkipped, isResuming, mayBeOf, notesOf, openUntilMs } from './start-rules.js';

const COLUMNS =
  'owner, topic, partition_id, id, client, software, state, floor_offset, end_offset, is_hint, is_asked, until_ms';
const SELECT_OF_OWNER = `SELECT ${COLUMNS} FROM group_starts WHERE owner = ? AND topic = ?`;
const SELECT_OPEN = `SELECT ${COLUMNS} FROM group_starts WHERE client = ? AND topic = ? AND open_ms > ?`;
const SAVED_COLUMNS = `${COLUMNS}, open_ms`.split(', ');
const SAVED_ROW = `(${SAVED_COLUMNS.map(() => '?').join(', ')})`;
const OR_REPLACE = `ON CONFLICT (owner, topic, partition_id)
  DO UPDATE SET ${SAVED_COLUMNS.map((name) => `${name} = excluded.${name}`).join(', ')}`;
const REMOVE = 'DELETE FROM group_starts WHERE owner = ? AND topic = ? AND partition_id = ?';
const REMOVE_OLDEST = `DELETE FROM group_starts
  WHERE until_ms < (SELECT until_ms FROM group_starts ORDER BY until_ms DESC LIMIT 1 OFFSET ?)`;

export class SqlGroupStarts implements GroupStarts {
  readonly #database: Pick<Database, 'read' | 'write'>;
  readonly #nowMs: () => number;
  readonly #notesMax: number;
  #countedAtMs = -Infinity;

  constructor(database: Pick<Database, 'read' | 'write'>, nowMicros: () => number, notesMax = START_NOTES_MAX) {
    this.#database = database;
    this.#nowMs = () => Math.floor(nowMicros() / 1000);
    this.#notesMax = notesMax;
  }

  assign(assignment: NotedAssignment): Promise<{ notes: StartNote[]; isShared: boolean }> {
    const { assignee, committed } = assignment;
    const { owner, topic } = assignee;
    return this.#database.write(async (sql) => {
      const nowMs = this.#nowMs();
      const before = (await sql.rows(SELECT_OF_OWNER, owner, topic)).map(noteOf);
      const notes = notesOf(assignment, new Map(before.map((note) => [note.partition, note])), nowMs);
      const ofClient = await notesByPartition(sql, assignee, topic, nowMs);
      const isOthers = (note: StartNote): boolean => note.owner !== owner && isResuming(note, nowMs);
      const assigned = [...committed, ...notes.map((note) => note.partition)];
      const isShared = assigned.some((partition) => ofClient.get(partition)?.some(isOthers));
      const needless = new Set(committed);
      for (const { partition } of before) if (needless.has(partition)) await sql.run(REMOVE, owner, topic, partition);
      await this.#add(sql, notes);
      return { notes, isShared };
    });
  }

  async ask({ client }: NotedClient, owner: string, topic: string, partitions: readonly number[]): Promise<void> {
    const asked = new Set(partitions);
    const waiting = async (sql: Sql): Promise<StartNote[]> =>
      (await sql.rows(SELECT_OF_OWNER, owner, topic))
        .map(noteOf)
        .filter((note) => !note.isAsked && note.client === client && asked.has(note.partition));
    // Tools that watch the lag ask all the time, and need no write.
    if ((await this.#database.read(waiting)).length === 0) return;
    await this.#database.write(async (sql) => {
      const notes = (await waiting(sql)).map((note) => afterAsking(note, this.#nowMs()));
      await save(sql, notes);
    });
  }

  async start(client: NotedClient, starts: readonly Start[]): Promise<MetNotes> {
    // Most readers have a commit or no group, and their starts need no write.
    const found = await this.#database.read((sql) => meet(sql, client, starts, this.#nowMs()));
    if (found.changed.length === 0) return found;
    return this.#database.write(async (sql) => {
      const latest = await meet(sql, client, starts, this.#nowMs());
      await save(sql, latest.changed);
      return latest;
    });
  }

  resumeOffsets(client: NotedClient, topics: readonly string[]): Promise<StartNote[]> {
    return this.#database.read(async (sql) => {
      const nowMs = this.#nowMs();
      const found = await Promise.all(topics.map((topic) => openNotes(sql, client, topic, nowMs)));
      return found.flat().filter((note) => isResuming(note, nowMs));
    });
  }

  add(notes: readonly StartNote[]): Promise<void> {
    return this.#database.write((sql) => this.#add(sql, notes));
  }

  remove(notes: readonly StartNote[]): Promise<void> {
    return this.#database.write(async (sql) => {
      for (const { owner, topic, partition } of notes) await sql.run(REMOVE, owner, topic, partition);
    });
  }

  async #add(sql: Sql, notes: readonly StartNote[]): Promise<void> {
    await save(sql, notes);
    if (Math.abs(this.#nowMs() - this.#countedAtMs) < START_NOTES_COUNTED_MS) return;
    this.#countedAtMs = this.#nowMs();
    await sql.run(REMOVE_OLDEST, this.#notesMax - 1);
  }
}

async function meet(
  sql: Sql,
  client: NotedClient,
  starts: readonly Start[],
  nowMs: number,
): Promise<MetNotes & { changed: StartNote[] }> {
  const byTopic = new Map<string, ReadonlyMap<number, readonly StartNote[]>>();
  const [met, skipped, changed]: [StartNote[], StartNote[], StartNote[]] = [[], [], []];
  for (const start of starts) {
    if (!byTopic.has(start.topic)) byTopic.set(start.topic, await notesByPartition(sql, client, start.topic, nowMs));
    const notes = byTopic.get(start.topic)!.get(start.partition) ?? [];
    const lowestResume = notes.reduce(
      (low, note) => (isResuming(note, nowMs) ? Math.min(low, note.floor) : low),
      Infinity,
    );
    for (const note of notes) {
      const after = afterStart(note, start, { count: notes.length, lowestResume }, nowMs);
      if (note.state !== 'overtaken') met.push(note);
      // With several notes, the start may be another group's.
      if (notes.length === 1 && hasSkipped(note, start)) skipped.push(note);
      if (after.state !== note.state || after.untilMs !== note.untilMs) changed.push(after);
    }
  }
  return { met, skipped, changed };
}

async function openNotes(sql: Sql, client: NotedClient, topic: string, nowMs: number): Promise<StartNote[]> {
  const rows = await sql.rows(SELECT_OPEN, client.client, topic, nowMs);
  return rows.map(noteOf).filter((note) => mayBeOf(note, client.software));
}

async function notesByPartition(...asked: Parameters<typeof openNotes>): Promise<Map<number, StartNote[]>> {
  const byPartition = new Map<number, StartNote[]>();
  for (const note of await openNotes(...asked)) {
    if (!byPartition.has(note.partition)) byPartition.set(note.partition, []);
    byPartition.get(note.partition)!.push(note);
  }
  return byPartition;
}

/** PERF: a statement for each note would hold PostgreSQL's only writer for a round trip each. */
async function save(sql: Sql, notes: readonly StartNote[]): Promise<void> {
  // PostgreSQL refuses a statement that has a key twice.
  const rows = [
    ...new Map(notes.map((note) => [`${note.owner} ${note.topic} ${note.partition}`, rowOf(note)])).values(),
  ];
  for (let at = 0; at < rows.length; at += NOTES_PER_STATEMENT) {
    const some = rows.slice(at, at + NOTES_PER_STATEMENT);
    const values = some.map(() => SAVED_ROW).join(', ');
    await sql.run(
      `INSERT INTO group_starts (${SAVED_COLUMNS.join(', ')}) VALUES ${values} ${OR_REPLACE}`,
      ...some.flat(),
    );
  }
}

function rowOf(note: StartNote): SqlValue[] {
  const { owner, topic, partition, id, client, software, state, floor, end, resumes, isAsked, untilMs } = note;
  const flags = [Number(resumes), Number(isAsked)];
  return [owner, topic, partition, id, client, software, state, floor, end, ...flags, untilMs, openUntilMs(note)];
}

function noteOf(row: SqlRow): StartNote {
  return {
    owner: textOf(row, 'owner'),
    topic: textOf(row, 'topic'),
    partition: integerOf(row, 'partition_id'),
    id: textOf(row, 'id'),
    client: textOf(row, 'client'),
    software: textOf(row, 'software'),
    // A refusal would hold up all notes behind this one.
    state: START_STATES.find((known) => known === row['state']) ?? 'new',
    floor: integerOf(row, 'floor_offset'),
    end: integerOf(row, 'end_offset'),
    resumes: integerOf(row, 'is_hint') === 1,
    isAsked: integerOf(row, 'is_asked') === 1,
    untilMs: integerOf(row, 'until_ms'),
  };
}
