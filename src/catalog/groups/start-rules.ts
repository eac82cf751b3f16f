/**
 * Learns whether a Kafka group starts at the end of a partition without a commit (docs/contract/kafka-progress.md).
 * Only such a group may be told its floor in place of the end: another would ask for the end to know where to stop.
 *
 * An assignment makes a *note* for each such partition. A Fetch names no group, so a client's first Fetch counts for all
 * of that client's open notes.
 *
 * | State     | Since the assignment                          | The next assignment makes it |
 * |-----------|-----------------------------------------------|------------------------------|
 * | `new`     | nothing was fetched, and nothing is known     | `new`                        |
 * | `due`     | nothing was fetched, but it starts at the end | `due`, with a hint           |
 * | `at end`  | a client began at the end, or at the floor    | `due`, with a hint           |
 * | `led`     | a connection was told the floor, began there  | `due`, with a hint           |
 * | `below`   | clients began only below that                 | `earlier`                    |
 * | `earlier` | it began below in an earlier run              | `earlier`                    |
 *
 * `at end` wins over `below`, because two groups may share a client id, and a wrong hint loses no record.
 */
import { HINT_AFTER_START_MS, HINT_MS_MAX } from '../../core/limits/start-limits.js';
import type { Start, StartNote, Uncommitted } from './start-note.js';

type Assignee = Pick<StartNote, 'owner' | 'topic' | 'id' | 'client' | 'software'>;

/**
 * `before` has the group's notes on the topic, by partition. A floor without a note gets its hint, because the catalog may
 * have been away at the group's first run. A floor that the log's start has reached needs no hint: every policy leads there.
 */
export function notesOf(
  assignee: Assignee,
  assigned: readonly Uncommitted[],
  before: ReadonlyMap<number, StartNote>,
  nowMs: number,
): StartNote[] {
  // A note is from a group's former life if Kafka has no floor.
  const stateOf = ({ partition, floor }: Uncommitted): StartNote['state'] =>
    floor === undefined ? 'new' : (before.get(partition)?.state ?? 'due');
  // A reset policy holds for all partitions, though an empty one can't show it.
  const isEarlier = assigned.map(stateOf).some((state) => state === 'below' || state === 'earlier');
  return assigned.map((one) => {
    const { partition, start, end } = one;
    const state = isEarlier ? 'earlier' : stateOf(one) === 'new' ? 'new' : 'due';
    const floor = state === 'new' ? end : (one.floor ?? end);
    const isHint = state === 'due' && floor > start;
    return { ...assignee, partition, state, floor, end, isHint, untilMs: nowMs + HINT_MS_MAX };
  });
}

/** True if a start can still change the note. A member may be paused for any time before its first Fetch. */
export function isOpen({ state, untilMs }: StartNote, nowMs: number): boolean {
  return state !== 'overtaken' && (nowMs < untilMs || state === 'new' || state === 'due');
}

export function isLiveHint({ isHint, untilMs }: StartNote, nowMs: number): boolean {
  return isHint && nowMs < untilMs;
}

/** Some libraries name themselves only on their first connection, so only two different names prove anything. */
export function mayBeOf(note: StartNote, software: string): boolean {
  return note.software === '' || software === '' || note.software === software;
}

/** True if the group has started at the end without its hint, and so has passed the records from its floor on. */
export function hasSkipped(note: StartNote, { offset }: Start, nowMs: number): boolean {
  const isUnled = note.state === 'earlier' || (note.state === 'due' && note.isHint && nowMs >= note.untilMs);
  return isUnled && offset >= note.end && offset > note.floor;
}

/** `hints` are the client's live ones for the partition. A member that starts at the end was told the lowest. */
export function afterStart(note: StartNote, start: Start, hints: readonly StartNote[], nowMs: number): StartNote {
  const isAtEnd = start.offset >= Math.min(note.floor, ...hints.map(({ floor }) => floor));
  const hasStarted = note.state !== 'new' && note.state !== 'due';
  // A member whose hint is still unused may be slow, and a start below it may be another program's.
  const untilMs = note.isHint && !isAtEnd ? note.untilMs : Math.min(note.untilMs, nowMs + HINT_AFTER_START_MS);
  if (note.state === 'earlier') return { ...note, untilMs: Math.min(note.untilMs, nowMs) };
  if (!isAtEnd) return hasStarted ? note : { ...note, state: 'below', untilMs };
  return { ...note, state: start.isLed || note.state === 'led' ? 'led' : 'at end', untilMs };
}
