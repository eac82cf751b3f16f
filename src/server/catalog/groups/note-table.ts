/**
 * An in-memory copy of the start notes (`start-rules.ts`) that one transaction works on. They are loaded in one round
 * trip and saved in another, however many groups they belong to.
 */
import { NOTES_PER_STATEMENT } from '../../../core/limits/start-limits.js';
import type { Sql, SqlRow, SqlValue } from '../db/database.js';
import { rowsIn } from '../db/rows-in.js';
import { integerOf, textOf } from '../rows.js';
import { type NotedClient, START_STATES, type StartNote } from './start-note.js';
import { mayBelongToLibrary, openUntilMs, startsBelow } from './start-rules.js';

const COLUMNS = `owner, topic, partition_id, id, client, software, state, floor_offset, end_offset, is_hint, is_asked,
  until_ms, open_ms, facts`.split(/,\s+/);
const SELECT = `SELECT ${COLUMNS.join(', ')} FROM group_starts`;
const SELECT_OF_OWNER = `${SELECT} WHERE owner = ? AND topic = ?`;
const SELECT_OPEN = `${SELECT} WHERE client = ? AND topic = ? AND open_ms > ?`;
const ROW = `(${COLUMNS.map(() => '?').join(', ')})`;
const OR_REPLACE = `ON CONFLICT (owner, topic, partition_id)
  DO UPDATE SET ${COLUMNS.map((name) => `${name} = excluded.${name}`).join(', ')}`;
const REMOVE = 'DELETE FROM group_starts WHERE owner = ? AND topic = ? AND partition_id = ?';

/** Selects all notes of a group (`owner`) on a topic, or a client's open notes: those that a Fetch can still change. */
export type WantedNotes = Pick<StartNote, 'topic'> & (Pick<StartNote, 'owner'> | Pick<StartNote, 'client'>);

export class NoteTable {
  readonly nowMs: number;
  /** By topic, then by {@link keyOf}. */
  readonly #notes = new Map<string, Map<string, StartNote>>();
  readonly #changed = new Map<string, StartNote>();
  readonly #removed = new Map<string, StartNote>();

  private constructor(notes: readonly StartNote[], nowMs: number) {
    this.nowMs = nowMs;
    for (const note of notes) this.#on(note.topic).set(keyOf(note), note);
  }

  static async load(sql: Sql, wanted: readonly WantedNotes[], nowMs: number): Promise<NoteTable> {
    const distinct = new Map(wanted.map((one) => [JSON.stringify(one), one]));
    const asked = Array.from(distinct.values(), (one) =>
      'owner' in one
        ? sql.rows(SELECT_OF_OWNER, one.owner, one.topic)
        : sql.rows(SELECT_OPEN, one.client, one.topic, nowMs),
    );
    return new NoteTable((await Promise.all(asked)).flat().map(noteOf), nowMs);
  }

  get isChanged(): boolean {
    return this.#changed.size + this.#removed.size > 0;
  }

  ofOwner(owner: string, topic: string): StartNote[] {
    return [...this.#on(topic).values()].filter((note) => note.owner === owner);
  }

  /** Returns the client's open notes, by partition. */
  openOf({ client, software }: NotedClient, topic: string): Map<number, StartNote[]> {
    const open = new Map<number, StartNote[]>();
    for (const note of this.#on(topic).values()) {
      if (note.client !== client || !mayBelongToLibrary(note, software) || openUntilMs(note) <= this.nowMs) continue;
      if (!open.has(note.partition)) open.set(note.partition, []);
      open.get(note.partition)!.push(note);
    }
    return open;
  }

  put(note: StartNote): void {
    this.#on(note.topic).set(keyOf(note), note);
    this.#changed.set(keyOf(note), note);
    this.#removed.delete(keyOf(note));
  }

  remove(note: StartNote): void {
    this.#on(note.topic).delete(keyOf(note));
    this.#changed.delete(keyOf(note));
    this.#removed.set(keyOf(note), note);
  }

  async save(sql: Sql): Promise<void> {
    const sent = Array.from(this.#removed.values(), (note) => sql.run(REMOVE, note.owner, note.topic, note.partition));
    const rows = Array.from(this.#changed.values(), rowOf);
    for (let at = 0; at < rows.length; at += NOTES_PER_STATEMENT) {
      const some = rows.slice(at, at + NOTES_PER_STATEMENT);
      const insert = `INSERT INTO group_starts (${COLUMNS.join(', ')}) VALUES ${some.map(() => ROW).join(', ')}`;
      sent.push(sql.run(`${insert} ${OR_REPLACE}`, ...some.flat()));
    }
    await Promise.all(sent);
  }

  #on(topic: string): Map<string, StartNote> {
    if (!this.#notes.has(topic)) this.#notes.set(topic, new Map());
    return this.#notes.get(topic)!;
  }
}

export async function notesOfOwners(sql: Sql, owners: readonly string[]): Promise<StartNote[]> {
  return (await rowsIn(sql, `${SELECT} WHERE owner IN`, owners)).map(noteOf);
}

function keyOf({ owner, topic, partition }: StartNote): string {
  return `${owner} ${topic} ${partition}`;
}

function rowOf(note: StartNote): SqlValue[] {
  const { owner, topic, partition, id, client, software, state, floor, end, resumes, isAsked, untilMs } = note;
  const { start, evidence, recovery, asksForEnd, unread } = note;
  const facts = JSON.stringify({ start, evidence, recovery, asksForEnd, unread, noted: `${id} ${state}` });
  const timing = [Number(resumes), Number(isAsked), untilMs, openUntilMs(note)];
  return [owner, topic, partition, id, client, software, state, floor, end, ...timing, facts];
}

/**
 * Release 0.6.0 doesn't update the column `facts`. If such a replica has changed the note since, `facts.noted` no
 * longer matches, and `evidence` is inferred from the state.
 */
function noteOf(row: SqlRow): StartNote {
  // Don't throw for an unknown state: that would block all the notes queued behind this one.
  const state = START_STATES.find((known) => known === row['state']) ?? 'new';
  const { noted, ...facts } = JSON.parse(String(row['facts'] ?? '{}')) as Partial<StartNote> & { noted?: string };
  const isOurs = noted === `${row['id']} ${state}` || facts.evidence === 'by time';
  const inferred = state === 'new' ? 'none' : startsBelow(state) ? 'log start' : 'end';
  return {
    ...facts,
    evidence: isOurs ? facts.evidence! : inferred,
    unread: !isOurs && startsBelow(state) ? undefined : facts.unread,
    owner: textOf(row, 'owner'),
    topic: textOf(row, 'topic'),
    partition: integerOf(row, 'partition_id'),
    id: textOf(row, 'id'),
    client: textOf(row, 'client'),
    software: textOf(row, 'software'),
    state,
    floor: integerOf(row, 'floor_offset'),
    end: integerOf(row, 'end_offset'),
    resumes: integerOf(row, 'is_hint') === 1,
    isAsked: integerOf(row, 'is_asked') === 1,
    untilMs: integerOf(row, 'until_ms'),
  };
}
