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
 * | `due`     | nothing was fetched, but the group starts at the end            | a resume offset           |
 * | `running` | the same, for a member whose old connections may show no start  | a resume offset           |
 * | `at end`  | a client began at the end, or at the floor                      | a resume offset           |
 * | `below`   | clients began only below that                                   | `earlier`                 |
 * | `earlier` | the group began below in an earlier run                         | `earlier`                 |
 *
 * `at end` wins over `below`, because two groups may share a client id, and a wrong resume offset loses no record.
 *
 * A note's `evidence` is for the status, and changes no resume offset. A partition with a commit has a note, `committed`,
 * only if the status may have to warn of it.
 *
 * On a view, a floor without a note gets a resume offset. On a topic it gets no note, and becomes a plain commit.
 */
import { RESUME_AFTER_START_MS, RESUME_MS_MAX } from '../../../core/limits/start-limits.js';
import {
  EVIDENCE,
  type NotedAssignment,
  type Start,
  type StartNote,
  type StoredFloor,
  type Uncommitted,
} from './start-note.js';

/**
 * `before` has the group's notes on the topic, by partition. A view's floor without a note gets its resume offset,
 * because the catalog may have been away at the group's first run. A floor that the log's start has reached needs no
 * resume offset: every policy leads there.
 */
export function notesOf(
  { assignee, uncommitted: all, committed, isNewcomer }: NotedAssignment,
  before: ReadonlyMap<number, StartNote>,
  nowMs: number,
): StartNote[] {
  const uncommitted = all.filter(({ partition, stored }) => !stored || !mayBeMirrored(stored, before.get(partition)));
  const stateOf = ({ partition, floor }: Uncommitted): StartNote['state'] => {
    // Without a floor, an old note is from before the group was deleted or had a commit.
    if (floor === undefined) return isNewcomer ? 'new' : 'running';
    const known = before.get(partition)?.state;
    if (startsBelow(known)) return 'earlier';
    if (known === 'new') return 'new';
    return isNewcomer ? 'due' : 'running';
  };
  // A reset policy holds for all partitions, though an empty one can't show it.
  const isEarlier = uncommitted.some((one) => stateOf(one) === 'earlier');
  const common = { ...assignee, isAsked: false, untilMs: nowMs };
  const notes = uncommitted.map((one): StartNote => {
    const { partition, start, end, baseCommit } = one;
    const known = one.floor === undefined ? undefined : before.get(partition);
    const state = isEarlier ? 'earlier' : stateOf(one);
    const floor = state === 'new' ? end : (one.floor ?? end);
    const resumes = startsAtEnd(state) && one.floor !== undefined && floor > start;
    // A member that was reading may show no start. A new one may have other settings or credentials.
    const isSame = !isNewcomer || (known?.client === assignee.client && known.evidence !== 'by time');
    const evidence = isSame ? (known?.evidence ?? 'none') : 'none';
    const unread = baseCommit === undefined ? unreadOf(known) : { from: baseCommit, to: end, isReached: false };
    const note = { ...common, partition, state, floor, start, end, resumes, evidence, unread };
    return resumes && assignee.asksForEnd === 'first' ? afterAsking(note, nowMs) : note;
  });
  for (const { partition, offset } of committed) {
    const unread = unreadOf(before.get(partition), offset);
    if (unread === undefined && assignee.recovery !== 'unknown') continue;
    notes.push({
      ...common,
      partition,
      state: 'committed',
      floor: offset,
      end: offset,
      resumes: false,
      evidence: 'none',
      unread,
    });
  }
  return notes;
}

/**
 * True if a floor on a topic may be another cluster's, so that only its `offset` counts, as a plain commit. MirrorMaker
 * translates that offset, but copies the floor in the metadata as it is. Each cluster has its own catalog, whose notes
 * prove its own floors. A note that is lost only repeats records.
 *
 * Don't ask this of a view, whose offsets MirrorMaker leaves out. It also leaves out the negative ones of 0.6.0.
 */
export function mayBeMirrored({ floor, offset }: StoredFloor, note: StartNote | undefined): boolean {
  // While a group hasn't started, its note follows the log's end.
  const isNoted = note !== undefined && note.state !== 'committed' && floor <= note.floor;
  return offset >= 0 && floor > offset && !isNoted;
}

/** Returns the offsets that a group may have passed when it switched from the base. `commit` is that on the view. */
export function unreadOf(note: StartNote | undefined, commit = Infinity): StartNote['unread'] {
  const unread = note?.unread;
  return unread === undefined || unread.isReached || commit < unread.to ? undefined : unread;
}

/**
 * True if the next assignment makes the floor a commit at the log's start. A group that wasn't seen to start late may have
 * `auto.offset.reset=error`, and keeps its error if records since its floor are gone.
 */
export function becomesCommit(note: StartNote | undefined, floor: number, logStart: number): boolean {
  const wouldSkip = note?.evidence === 'by time' || (note?.state !== 'new' && !startsBelow(note?.state));
  return logStart === floor || (logStart > floor && wouldSkip);
}

/** True if the group is known to have nothing to read below its floor. */
export function beginsAtFloor(note: StartNote | undefined): boolean {
  return note?.evidence === 'end' && !startsBelow(note.state);
}

/** Such a group needs no resume offset. */
export function startsBelow(state: StartNote['state'] | undefined): boolean {
  return state === 'below' || state === 'earlier';
}

/** True if a group with these notes on a topic may have yet to read below its floors. Its policy holds for all partitions. */
export function startsEarlier(notes: readonly StartNote[]): boolean {
  return notes.some(({ state }) => startsBelow(state));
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

/**
 * True if a group that has switched from the base has jumped past what it hadn't read there. Only now does it get a
 * resume offset: before that, its question for the end may have been that of a job.
 */
export function goesBack(note: StartNote, { offset, jump }: Start, nowMs: number): boolean {
  const { state, unread, recovery, evidence, start = 0, end, untilMs } = note;
  if (unread === undefined || recovery !== 'reset' || nowMs >= untilMs) return false;
  if (offset < end || offset <= Math.max(unread.from, start)) return false;
  // The group may be a job that reads from the log's start, and this jump another program's.
  if (state === 'earlier' || evidence === 'log start') return false;
  return jump === 'seen' || (jump === 'likely' && (state === 'new' || startsAtEnd(state)));
}

export function sentBack(note: StartNote, nowMs: number): StartNote {
  const unread = { ...note.unread!, isReached: false };
  return { ...afterAsking(note, nowMs), state: 'due', floor: unread.from, resumes: true, unread };
}

interface OpenNotes {
  readonly count: number;
  /** A member that starts at the end was told this. */
  readonly lowestResume: number;
}

/** `open` are all the client's open notes for the partition. */
export function afterStart(note: StartNote, start: Start, open: OpenNotes, nowMs: number): StartNote {
  return {
    ...withNextState(note, start, open, nowMs),
    evidence: evidenceAfter(note, start, open),
    unread: unreadAfter(note, start),
  };
}

function evidenceAfter(note: StartNote, start: Start, open: OpenNotes): StartNote['evidence'] {
  // This start is surely the member's own, so it overrules those of other programs.
  if (start.isLed && open.count === 1 && note.resumes && note.state === 'due' && note.evidence !== 'by time')
    return 'end';
  let seen: StartNote['evidence'] = 'none';
  if (start.offset < Math.min(note.floor, open.lowestResume)) {
    // Any other start, such as ten records before the end, moves with the log. It is no evidence.
    if (start.offset <= (note.start ?? Infinity)) seen = 'log start';
  } else if (!hasSkipped(note, start))
    seen = start.offset === note.start ? 'log start' : asksInTime(note, start) ? 'end' : 'none';
  else if (open.count === 1 && note.evidence !== 'by time') return 'none';
  return EVIDENCE.indexOf(seen) > EVIDENCE.indexOf(note.evidence) ? seen : note.evidence;
}

/** A resume offset begins with the OffsetFetch. So a library that we don't know must be seen to ask after that. */
function asksInTime({ asksForEnd, resumes, end, untilMs }: StartNote, { offset, askedAtMs = 0 }: Start): boolean {
  return asksForEnd !== 'unknown' || (resumes && offset < end) || askedAtMs >= untilMs - RESUME_MS_MAX;
}

/** A start at the end wins, because the lower one may be another program's. */
function unreadAfter({ unread, state, start = 0 }: StartNote, { offset, jump }: Start): StartNote['unread'] {
  if (unread === undefined || state === 'at end') return unread;
  if (offset <= Math.max(unread.from, start)) return { ...unread, isReached: true };
  return jump !== undefined && offset >= unread.to ? { ...unread, to: offset, isReached: false } : unread;
}

function withNextState(note: StartNote, start: Start, open: OpenNotes, nowMs: number): StartNote {
  const { state, resumes, untilMs } = note;
  // The more groups share the client id, the longer the last of them may take.
  const soonMs = Math.min(untilMs, nowMs + RESUME_AFTER_START_MS * Math.max(open.count - 1, 1));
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
