/**
 * An in-memory copy of the notes (`start-note.ts`) that one transaction works on. They are loaded in one round trip and
 * saved in another, however many groups they belong to.
 *
 * A note is the JSON in the column `note`. A row without it is an earlier release's (`floor-notes.ts`).
 */
import { NOTES_PER_STATEMENT, START_MS } from '../../../core/limits/start-limits.js';
import type { Sql, SqlRow, SqlValue } from '../db/database.js';
import { rowsIn } from '../db/rows-in.js';
import { type FloorNote, provenFloorsOf, readFloorNote } from './floor-notes.js';
import { mayBeOf, type NotedClient, noteKeyOf, ownerOf, type StartNote } from './start-note.js';
import { afterFetch, awaitsStart, beginningOf, openUntilMs } from './start-rules.js';

const COLUMNS = `owner, topic, partition_id, client, software, until_ms, open_ms, group_digest, due_ms, note,
  id, state, floor_offset, end_offset, is_hint, is_asked, facts`.split(/,\s+/);
const SELECT = `SELECT ${COLUMNS.join(', ')} FROM group_starts`;
const OF_GROUP = [`${SELECT} WHERE group_digest = ? AND topic = ?`, `${SELECT} WHERE owner = ? AND topic = ?`];
const OF_CLIENT = `${SELECT} WHERE client = ? AND topic = ? AND open_ms > ?`;
const DUE = `${SELECT} WHERE due_ms > ? UNION ALL ${SELECT} WHERE note IS NOT NULL AND state <> 'new'`;
const ROW = `(${COLUMNS.map(() => '?').join(', ')})`;
const OR_REPLACE = `ON CONFLICT (owner, topic, partition_id)
  DO UPDATE SET ${COLUMNS.map((name) => `${name} = excluded.${name}`).join(', ')}`;
const WHERE_KEY = 'WHERE owner = ? AND topic = ? AND partition_id = ?';
const UPDATE_FLOOR = `UPDATE group_starts SET state = ?, until_ms = ?, open_ms = ? ${WHERE_KEY}`;

/** Selects a group's notes on a topic, a client's notes that a Fetch can still change, or the notes that are due. */
export type WantedNotes =
  | (Pick<StartNote, 'topic'> & (Pick<StartNote, 'groupDigest'> | Pick<StartNote, 'client'>))
  | 'due';

/** Lists rows under a name, such as a client and a partition, so that a step doesn't search through all rows. */
class Index<Row> {
  readonly #lists = new Map<string, Map<string, Row>>();

  get(...name: readonly (string | number)[]): Row[] {
    return [...(this.#lists.get(name.join(' '))?.values() ?? [])];
  }

  set(name: readonly (string | number)[], key: string, row: Row | undefined): void {
    const list = this.#lists.getOrInsertComputed(name.join(' '), () => new Map<string, Row>());
    if (row === undefined) list.delete(key);
    else list.set(key, row);
  }
}

export class NoteTable {
  readonly nowMs: number;
  readonly #notes = new Index<StartNote>();
  readonly #floors = new Index<FloorNote>();
  readonly #provenFloors = new Map<string, ReadonlyMap<number, number>>();
  readonly #changed = new Map<string, StartNote>();
  readonly #removed = new Map<string, StartNote>();
  readonly #changedFloors: FloorNote[] = [];
  /** Every change replaces this map. */
  #results = new Map<string, unknown>();

  private constructor(rows: readonly SqlRow[], nowMs: number) {
    this.nowMs = nowMs;
    for (const row of rows) {
      if (row['note'] === null) this.#indexFloor(readFloorNote(row));
      else this.#add(JSON.parse(String(row['note'])) as StartNote, row);
    }
  }

  static async load(sql: Sql, wanted: readonly WantedNotes[], nowMs: number): Promise<NoteTable> {
    const distinct = new Map(wanted.map((one) => [JSON.stringify(one), one]));
    const asked = [...distinct.values()].flatMap((one) => {
      if (one === 'due') return sql.rows(DUE, nowMs);
      if ('client' in one) return sql.rows(OF_CLIENT, one.client, one.topic, nowMs);
      return OF_GROUP.map((statement) => sql.rows(statement, one.groupDigest, one.topic));
    });
    return new NoteTable((await Promise.all(asked)).flat(), nowMs);
  }

  /** Loads the groups' notes on all topics. The digests must differ. */
  static async loadGroups(sql: Sql, digests: readonly string[], nowMs: number): Promise<NoteTable> {
    const asked = ['group_digest', 'owner'].map((column) => rowsIn(sql, `${SELECT} WHERE ${column} IN`, digests));
    return new NoteTable((await Promise.all(asked)).flat(), nowMs);
  }

  get isChanged(): boolean {
    return this.#changed.size + this.#removed.size + this.#changedFloors.length > 0;
  }

  all(): StartNote[] {
    return this.#notes.get();
  }

  ofGroup(groupDigest: string, topic: string, ...partition: [] | [number]): StartNote[] {
    return this.#notes.get('group', groupDigest, topic, ...partition);
  }

  /** Returns the notes that a Fetch of the client can still change. */
  ofClient(client: NotedClient, topic: string, partition: number): StartNote[] {
    return this.#notes.get('client', client.client, topic, partition).filter((note) => mayBeOf(note, client));
  }

  /**
   * PERF: a thousand groups with one client id make a thousand equal requests, and each looks at all of their notes. So
   * if `work` has changed nothing, its result serves the same `request` again, until the table changes.
   */
  reuse<Result>(request: readonly unknown[], work: () => Result): Result {
    const [key, results] = [JSON.stringify(request), this.#results];
    return results.getOrInsertComputed(key, () => work()) as Result;
  }

  floorsOfClient(client: NotedClient, topic: string, partition: number): FloorNote[] {
    const notes = this.#floors.get('client', client.client, topic, partition);
    return notes.filter((note) => mayBeOf(note, client) && this.nowMs < note.openMs);
  }

  /** True if a replica of 0.9.0 has just written the floor, for a group that hasn't started yet. */
  hasUnusedFloor(groupDigest: string, topic: string, partition: number): boolean {
    const note = this.#floors.get('group', groupDigest, topic, partition)[0];
    return note?.isUnasked === true && this.nowMs < note.untilMs + START_MS;
  }

  beginningOf(groupDigest: string, topic: string, partition: number): number | undefined {
    const key = `${groupDigest} ${topic}`;
    if (!this.#provenFloors.has(key))
      this.#provenFloors.set(key, provenFloorsOf(this.#floors.get('group', groupDigest, topic)));
    const began = this.ofGroup(groupDigest, topic, partition).flatMap((note) => beginningOf(note) ?? [])[0];
    return began ?? this.#provenFloors.get(key)!.get(partition);
  }

  put(note: StartNote): void {
    this.#index(note, note);
    this.#changed.set(noteKeyOf(note), note);
    this.#removed.delete(noteKeyOf(note));
  }

  remove(note: StartNote): void {
    this.#index(note, undefined);
    this.#changed.delete(noteKeyOf(note));
    this.#removed.set(noteKeyOf(note), note);
  }

  putFloor(note: FloorNote): void {
    this.#indexFloor(note);
    this.#changedFloors.push(note);
    this.#results = new Map();
  }

  async save(sql: Sql): Promise<void> {
    const sent = Array.from(this.#removed.values(), (note) =>
      sql.run(`DELETE FROM group_starts ${WHERE_KEY}`, ownerOf(note), note.topic, note.partition),
    );
    for (const { state, untilMs, openMs, owner, topic, partition } of this.#changedFloors)
      sent.push(sql.run(UPDATE_FLOOR, state, untilMs, openMs, owner, topic, partition));
    const rows = Array.from(this.#changed.values(), (note) => rowOf(note, this.nowMs));
    for (let at = 0; at < rows.length; at += NOTES_PER_STATEMENT) {
      const some = rows.slice(at, at + NOTES_PER_STATEMENT);
      const insert = `INSERT INTO group_starts (${COLUMNS.join(', ')}) VALUES ${some.map(() => ROW).join(', ')}`;
      sent.push(sql.run(`${insert} ${OR_REPLACE}`, ...some.flat()));
    }
    await Promise.all(sent);
  }

  /** If the row's state has changed, a replica of 0.9.0 has served the client's first Fetch. */
  #add(note: StartNote, row: SqlRow): void {
    if (row['state'] === 'new') return this.#index(note, note);
    const { beganAtFloor, floor } = readFloorNote(row);
    const fetch = {
      ...note,
      offset: beganAtFloor ? floor : (note.log?.start ?? 0),
      isFirst: true,
      isListed: true,
      connection: '',
    };
    this.put(afterFetch(note, fetch, 1, { nowMs: this.nowMs, retentionMs: undefined }));
  }

  #index(old: StartNote, note: StartNote | undefined): void {
    const { groupDigest, client, topic, partition } = old;
    const [key, ofGroup] = [noteKeyOf(old), ['group', groupDigest, topic]];
    for (const name of [[], ofGroup, [...ofGroup, partition]]) this.#notes.set(name, key, note);
    const isOpen = note !== undefined && this.nowMs < openUntilMs(note);
    this.#notes.set(['client', client, topic, partition], key, isOpen ? note : undefined);
    this.#results = new Map();
  }

  #indexFloor(note: FloorNote): void {
    const { owner, client, topic, partition } = note;
    this.#floors.set(['group', owner, topic], String(partition), note);
    this.#floors.set(['group', owner, topic, partition], '', note);
    this.#floors.set(['client', client, topic, partition], owner, note);
  }
}

function rowOf(note: StartNote, nowMs: number): SqlValue[] {
  const { topic, partition, client, software, groupDigest, due, log } = note;
  const times = [nowMs + START_MS, openUntilMs(note)];
  const own = [ownerOf(note), topic, partition, client, software, ...times, groupDigest, due?.untilMs ?? null];
  // To a replica of 0.9.0, these columns are the note of a group that has no floor yet.
  const end = log?.end ?? 0;
  return [...own, JSON.stringify(note), '', 'new', end, end, 0, Number(awaitsStart(note)), null];
}
