/**
 * Learns whether a Kafka group starts at the end of a partition without a commit (docs/contract/kafka-progress.md). The
 * group's *floor* is the offset at which it first began. After a restart, ListOffsets gives such a group its floor
 * instead of the log's end (a *resume offset*), so that it misses nothing. Other groups must get the real end, because
 * they ask for it to know where to stop.
 *
 * An assignment creates a *note* for each partition without a commit. The note *opens* at the member's OffsetFetch. A
 * Fetch names no group, so a client's first Fetch (its *start*) counts for all of that client's open notes.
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
 * A note's `evidence` is only shown in the status, and changes no resume offset. A partition with a commit gets a note
 * (state `committed`) only if the status may have to warn about that partition.
 *
 * A floor without a note gets a resume offset on a view. On an ordinary topic it is treated as a plain commit.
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
 * Creates the notes for an assignment. `before` has the group's existing notes on the topic, by partition. A view's
 * floor without a note gets a resume offset, because the catalog may have been down at the group's first run. A floor
 * at or below the log's start needs no resume offset: `earliest` leads there too.
 */
export function createNotes(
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
  // A group's reset policy is the same for all partitions, but an empty partition doesn't reveal it.
  const isEarlier = uncommitted.some((one) => stateOf(one) === 'earlier');
  const common = { ...assignee, isAsked: false, untilMs: nowMs };
  const notes = uncommitted.map((one): StartNote => {
    const { partition, start, end, baseCommit } = one;
    const known = one.floor === undefined ? undefined : before.get(partition);
    const state = isEarlier ? 'earlier' : stateOf(one);
    const floor = state === 'new' ? end : (one.floor ?? end);
    const resumes = startsAtEnd(state) && one.floor !== undefined && floor > start;
    // Keep the evidence for a running member, which may send no new first Fetch. A new member may have other settings
    // or credentials.
    const isSame = !isNewcomer || (known?.client === assignee.client && known.evidence !== 'by time');
    const evidence = isSame ? (known?.evidence ?? 'none') : 'none';
    const unread = baseCommit === undefined ? unreadOf(known) : { from: baseCommit, to: end, isReached: false };
    const note = { ...common, partition, state, floor, start, end, resumes, evidence, unread };
    return resumes && assignee.asksForEnd === 'first' ? afterOffsetFetch(note, nowMs) : note;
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
 * True if a floor on a topic may come from another cluster, so that only its `offset` counts, as a plain commit.
 * MirrorMaker translates the commit's offset, but copies the floor in the metadata unchanged. Each cluster has its own
 * catalog, so a note proves that the floor is this cluster's. If the note is lost, records are only repeated.
 *
 * Don't call this for a view: MirrorMaker doesn't copy a view's offsets, nor the negative offsets that 0.6.0 stored.
 */
export function mayBeMirrored({ floor, offset }: StoredFloor, note: StartNote | undefined): boolean {
  // While a group hasn't started, its note follows the log's end.
  const isNoted = note !== undefined && note.state !== 'committed' && floor <= note.floor;
  return offset >= 0 && floor > offset && !isNoted;
}

/**
 * Returns the offsets that a group may have skipped when it switched from the source topic to the view. `commit` is the
 * group's committed offset on the view.
 */
export function unreadOf(note: StartNote | undefined, commit = Infinity): StartNote['unread'] {
  const unread = note?.unread;
  return unread === undefined || unread.isReached || commit < unread.to ? undefined : unread;
}

/**
 * True if the next assignment replaces the floor by a commit at the log's start. A group that wasn't seen to start at
 * the end may have `auto.offset.reset=error`, and must still get its error if retention has passed its floor.
 */
export function becomesCommit(note: StartNote | undefined, floor: number, logStart: number): boolean {
  const wouldSkip = note?.evidence === 'by time' || (note?.state !== 'new' && !startsBelow(note?.state));
  return logStart === floor || (logStart > floor && wouldSkip);
}

/** True if the group is known to have nothing to read below its floor. */
export function beginsAtFloor(note: StartNote | undefined): boolean {
  return note?.evidence === 'end' && !startsBelow(note.state);
}

/** True if the group starts below its floor, as with `earliest`. Such a group needs no resume offset. */
export function startsBelow(state: StartNote['state'] | undefined): boolean {
  return state === 'below' || state === 'earlier';
}

/** True if a group with these notes on a topic may have yet to read below its floors. Its policy holds for all partitions. */
export function startsEarlier(notes: readonly StartNote[]): boolean {
  return notes.some(({ state }) => startsBelow(state));
}

export function afterOffsetFetch(note: StartNote, nowMs: number): StartNote {
  return { ...note, isAsked: true, untilMs: nowMs + RESUME_MS_MAX };
}

/** True if `state`, as set by an assignment, means that the group starts at the log's end. */
export function startsAtEnd(state: StartNote['state']): boolean {
  return state === 'due' || state === 'running';
}

/** Returns until when a first Fetch can change the note. A member may be paused indefinitely before its first Fetch. */
export function openUntilMs({ state, isAsked, untilMs }: StartNote): number {
  if (!isAsked) return 0;
  return state === 'new' || startsAtEnd(state) ? Number.MAX_SAFE_INTEGER : untilMs;
}

export function isResuming({ resumes, untilMs }: StartNote, nowMs: number): boolean {
  return resumes && nowMs < untilMs;
}

/** True if the note may belong to this client library. Some send their name only on their first connection. */
export function mayBelongToLibrary(note: StartNote, software: string): boolean {
  return note.software === '' || software === '' || note.software === software;
}

/** True if the group has started at the end without its resume offset, and so has passed the records from its floor on. */
export function hasSkipped(note: StartNote, { offset }: Start): boolean {
  const isReturning = note.state === 'earlier' || (note.state === 'due' && note.resumes);
  return isReturning && offset >= note.end && offset > note.floor;
}

/**
 * True if a group that switched from the source topic to the view has jumped past records that it hadn't read. Only now
 * does it get a resume offset: earlier, its ListOffsets could have come from a batch job that wants the real end.
 */
export function mustSendBack(note: StartNote, { offset, jump }: Start, nowMs: number): boolean {
  const { state, unread, recovery, evidence, start = 0, end, untilMs } = note;
  if (unread === undefined || recovery !== 'reset' || nowMs >= untilMs) return false;
  if (offset < end || offset <= Math.max(unread.from, start)) return false;
  // The group may be a job that reads from the log's start, and this jump another program's.
  if (state === 'earlier' || evidence === 'log start') return false;
  return jump === 'seen' || (jump === 'likely' && (state === 'new' || startsAtEnd(state)));
}

export function sentBack(note: StartNote, nowMs: number): StartNote {
  const unread = { ...note.unread!, isReached: false };
  return { ...afterOffsetFetch(note, nowMs), state: 'due', floor: unread.from, resumes: true, unread };
}

interface OpenNotes {
  readonly count: number;
  /** The lowest resume offset among the notes. A member that starts at the end was given this offset. */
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

/** A resume offset is only given after the OffsetFetch, so an unknown library must send ListOffsets after that. */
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
  // The Fetch may be another program's. Count it only while the member's own first Fetch can still override it.
  const counts = (state === 'new' || state === 'due') && nowMs < untilMs;
  return counts ? { ...note, state: 'below', untilMs: resumes ? untilMs : soonMs } : note;
}
