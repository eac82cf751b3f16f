/**
 * Reads the rows that replicas of 0.9.0 keep in `group_starts`. Those replicas store a *floor* in Kafka in place of
 * a first commit (`connectors/kafka/floor.ts`), and their row says whether the group began at that floor.
 *
 * During a rolling upgrade, a consumer's connections can be split between a replica of 0.9.0 and this one:
 * - If the old replica has the group's connection, this one gives the client its floor as the log's end, and notes where
 *   the client starts, as the old replica would.
 * - If the old replica gets the Fetch, it marks this release's note as it would its own (`note-table.ts`).
 */
import type { SqlRow } from '../db/database.js';
import type { NotedClient, NotedFetch } from './start-note.js';

export interface FloorNote extends NotedClient {
  /** A digest of the group id. */
  readonly owner: string;
  readonly topic: string;
  readonly partition: number;
  readonly state: string;
  readonly floor: number;
  /** True if the client was seen to start at the log's end or at the floor. */
  readonly beganAtFloor: boolean;
  /** True if ListOffsets gives the client `floor` in place of the log's end, until `untilMs`. */
  readonly resumes: boolean;
  readonly untilMs: number;
  /** True if the floor was written at an assignment, and the member hasn't asked that replica for its commits. */
  readonly isUnasked: boolean;
  /** Until then, a first Fetch can change `state`. */
  readonly openMs: number;
}

interface FloorTable {
  readonly nowMs: number;
  floorsOfClient(client: NotedClient, topic: string, partition: number): FloorNote[];
  putFloor(note: FloorNote): void;
}

/** The states before the first Fetch, and those after a first Fetch below the floor. */
const UNSTARTED: ReadonlySet<string> = new Set(['new', 'due', 'running']);
const BELOW: ReadonlySet<string> = new Set(['below', 'earlier']);

export function readFloorNote(row: SqlRow): FloorNote {
  const state = String(row['state']);
  const { noted, evidence } = JSON.parse(String(row['facts'] ?? '{}')) as { noted?: string; evidence?: string };
  // The state may have changed without the column `facts`. Then only the state counts.
  const hasEvidence = noted === `${row['id']} ${state}` || evidence === 'by time';
  return {
    owner: String(row['owner']),
    topic: String(row['topic']),
    partition: Number(row['partition_id']),
    client: String(row['client']),
    software: String(row['software']),
    state,
    floor: Number(row['floor_offset']),
    beganAtFloor: !BELOW.has(state) && (hasEvidence ? evidence === 'end' : state !== 'new'),
    resumes: Number(row['is_hint']) === 1,
    untilMs: Number(row['until_ms']),
    isUnasked: state === 'new' && Number(row['is_asked']) === 0,
    openMs: Number(row['open_ms']),
  };
}

/** `notes` are all of one group on one topic. If it started below its floor anywhere, its reset policy is `earliest`. */
export function provenFloorsOf(notes: readonly FloorNote[]): Map<number, number> {
  const proven = notes.some(({ state }) => BELOW.has(state)) ? [] : notes.filter(({ beganAtFloor }) => beganAtFloor);
  return new Map(proven.map(({ partition, floor }) => [partition, floor]));
}

export function resumeOffsetOf(
  table: FloorTable,
  client: NotedClient,
  topic: string,
  partition: number,
): number | undefined {
  const notes = table.floorsOfClient(client, topic, partition);
  const floors = notes.flatMap(({ resumes, untilMs, floor }) => (resumes && table.nowMs < untilMs ? floor : []));
  return floors.length === 0 ? undefined : Math.min(...floors);
}

export function noteStartForFloors(table: FloorTable, client: NotedClient, fetch: NotedFetch): void {
  const { topic, partition, offset } = fetch;
  const notes = table.floorsOfClient(client, topic, partition);
  const resumeOffset = resumeOffsetOf(table, client, topic, partition);
  for (const note of notes) {
    const isAtEnd = offset >= Math.min(note.floor, resumeOffset ?? Infinity);
    // The Fetch may be another program's. For 0.9.0, a wrong `at end` only repeats records, but a wrong `below` skips.
    if (!(isAtEnd ? UNSTARTED.has(note.state) || note.state === 'below' : note.state === 'new')) continue;
    const untilMs = notes.length === 1 && offset === resumeOffset ? table.nowMs : note.untilMs;
    table.putFloor({ ...note, state: isAtEnd ? 'at end' : 'below', untilMs, openMs: untilMs });
  }
}
