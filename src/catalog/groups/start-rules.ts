/**
 * Learns whether a Kafka group starts at the end of a partition without a commit (docs/contract/kafka-progress.md).
 * Only such a group may be told its floor in place of the end: another would ask for the end to know where to stop.
 *
 * An assignment makes a *note* for each such partition, which opens when the member asks for its commit. A Fetch names no
 * group, so a client's first Fetch counts for all of that client's open notes.
 *
 * | State     | Since the assignment                                            | The next assignment gives |
 * |-----------|-----------------------------------------------------------------|---------------------------|
 * | `new`     | nothing was fetched, and nothing is known                       | `new`                     |
 * | `due`     | nothing was fetched, but the group starts at the end            | a resume offset                    |
 * | `running` | the same, for a member whose old connections may show no start  | a resume offset                    |
 * | `at end`  | a client began at the end, or at the floor                      | a resume offset                    |
 * | `below`   | clients began only below that                                   | `earlier`                 |
 * | `earlier` | the group began below in an earlier run                         | `earlier`                 |
 *
 * `at end` wins over `below`, because two groups may share a client id, and a wrong resume offset loses no record.
 */
import { RESUME_AFTER_START_MS, RESUME_MS_MAX } from '../../core/limits/start-limits.js';
import type { NotedAssignment, Start, StartNote, Uncommitted } from './start-note.js';

/**
 * `before` has the group's notes on the topic, by partition. A floor without a note gets its resume offset, because the
 * catalog may have been away at the group's first run. A floor that the log's start has reached needs no resume offset:
 * every policy leads there.
 */
export function notesOf(
  { assignee, uncommitted, isNewcomer }: NotedAssignment,
  before: ReadonlyMap<number, StartNote>,
  nowMs: number,
): StartNote[] {
  const stateOf = ({ partition, floor }: Uncommitted): StartNote['state'] => {
    // Without a floor, an old note is from before the group was deleted or had a commit.
    if (floor === undefined) return isNewcomer ? 'new' : 'running';
    const known = before.get(partition)?.state;
    if (known === 'below' || known === 'earlier') return 'earlier';
    if (known === 'new') return 'new';
    return isNewcomer ? 'due' : 'running';
  };
  // A reset policy holds for all partitions, though an empty one can't show it.
  const isEarlier = uncommitted.some((one) => stateOf(one) === 'earlier');
  return uncommitted.map((one) => {
    const { partition, start, end } = one;
    const state = isEarlier ? 'earlier' : stateOf(one);
    const floor = state === 'new' ? end : (one.floor ?? end);
    const resumes = startsAtEnd(state) && one.floor !== undefined && floor > start;
    return { ...assignee, partition, state, floor, end, resumes, isAsked: false, untilMs: nowMs };
  });
}

export function afterAsking(note: StartNote, nowMs: number): StartNote {
  return { ...note, isAsked: true, untilMs: nowMs + RESUME_MS_MAX };
}

/** For the state that an assignment has given. */
export function startsAtEnd(state: StartNote['state']): boolean {
  return state === 'due' || state === 'running';
}

/** Until when a start can change the note. A member may be paused for any time before its first Fetch. */
export function openUntilMs({ state, isAsked, untilMs }: StartNote): number {
  if (!isAsked) return 0;
  return state === 'new' || startsAtEnd(state) ? Number.MAX_SAFE_INTEGER : untilMs;
}

export function isResuming({ resumes, untilMs }: StartNote, nowMs: number): boolean {
  return resumes && nowMs < untilMs;
}

/** Some libraries name themselves only on their first connection, so only two different names prove anything. */
export function mayBeOf(note: StartNote, software: string): boolean {
  return note.software === '' || software === '' || note.software === software;
}

/** True if the group has started at the end without its resume offset, and so has passed the records from its floor on. */
export function hasSkipped(note: StartNote, { offset }: Start): boolean {
  const isReturning = note.state === 'earlier' || (note.state === 'due' && note.resumes);
  return isReturning && offset >= note.end && offset > note.floor;
}

interface OpenNotes {
  readonly count: number;
  /** A member that starts at the end was told this. */
  readonly lowestResume: number;
}

/** `open` are all the client's open notes for the partition. */
export function afterStart(note: StartNote, start: Start, open: OpenNotes, nowMs: number): StartNote {
  const { state, resumes, untilMs } = note;
  const soonMs = Math.min(untilMs, nowMs + RESUME_AFTER_START_MS);
  if (state === 'overtaken') return note;
  if (state === 'earlier') return { ...note, untilMs: nowMs };
  if (start.offset >= Math.min(note.floor, open.lowestResume)) {
    // The only group that waited for the resume offset has used it.
    const isUsed = start.isLed && open.count === 1;
    return { ...note, state: 'at end', untilMs: isUsed ? nowMs : soonMs };
  }
  // This may be another program's start. It counts only while the member's own can still overrule it.
  const counts = (state === 'new' || state === 'due') && nowMs < untilMs;
  return counts ? { ...note, state: 'below', untilMs: resumes ? untilMs : soonMs } : note;
}
