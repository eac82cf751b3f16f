/**
 * Works out which of a view's past and present filters (the *candidates*) may have evaluated one record for one group.
 * A running consumer reads ahead of its commit, so it may have read anything up to the log end.
 *
 * Invariant: missing information can only add candidates, never remove one.
 */
import type { KnownOffset } from '../../server/catalog/views/view.js';
import type { HistoryEntry } from '../../api/view-history.js';
import { type Candidate, type Sighting, sightingsOf } from './timeline.js';

/**
 * Margin for comparing a record's time with a filter change's: changes take effect a little late, and clocks differ.
 */
const CHANGE_MICROS_MAX = 1_000_000;

/** The margin if the log end at the change is unknown. By default, Kafka 4 accepts timestamps up to an hour ahead. */
const AHEAD_MICROS_MAX = 3_600_000_000;

/**
 * By default, an empty classic group waits this long for its first assignment. If the snapshot of offsets is older than
 * that at a filter change, a group that had no members in the snapshot may have started reading since.
 */
const FRESH_MICROS_MAX = 3_000_000;

export interface TimedRecord {
  readonly partition: number;
  readonly offset: number;
  /** 0 if it isn't known. */
  readonly timeMicros: number;
}

export interface GroupResumeState extends Pick<KnownOffset, 'resets'> {
  readonly group: string;
  readonly commit: number | undefined;
}

export interface Candidates {
  /** Oldest first. If the group has yet to commit the record, the last is the present filter. */
  readonly all: readonly Candidate[];
  /**
   * The end of `all`: the candidates since the group was last seen stopped at or before the record, or rewound there.
   */
  readonly latest: readonly Candidate[];
  /** True if the group was seen to go back, perhaps as far as the record. */
  readonly wentBack: boolean;
  /** True if the group may have passed the record on the source topic, or under a filter lost in a catalog restore. */
  readonly wasUnwatched: boolean;
}

/** How far the group had got at one point in time: a filter change, a rewind, a jump of its commit, or now. */
interface Reach extends Pick<Sighting, 'atMicros' | 'ran'> {
  /** Undefined if unknown. 0 if the group had no commit, because an `earliest` consumer then reads from the start. */
  readonly commit: number | undefined;
  readonly isRunning: boolean;
  readonly end?: number | undefined;
  readonly isReset?: true;
  readonly rewoundTo?: number | undefined;
  readonly skippedFrom?: number | undefined;
}

export function candidatesOf(
  history: readonly HistoryEntry[],
  place: GroupResumeState,
  record: TimedRecord,
): Candidates {
  const { offset } = record;
  const now = { atMicros: Infinity, ran: history.slice(-1), commit: place.commit ?? 0, isRunning: true };
  const reaches: Reach[] = [...sightingsOf(history, place.group, record.partition, place.resets).flatMap(reachOf), now];
  const all: Candidate[] = [];
  let [from, latestAt, wentBack, wasUnwatched] = [0, 0, false, false];
  for (const [at, reach] of reaches.entries()) {
    const { commit = Infinity, isRunning, rewoundTo, skippedFrom } = reach;
    if (skippedFrom !== undefined) {
      if (offset < skippedFrom || offset >= commit) continue;
      all.push(null);
      wasUnwatched = true;
      continue;
    }
    // After an offset reset, it is unknown both how far the group had read before and how far back it went.
    const isReset = reach.isReset === true || commit < from;
    const mayHaveRead = isReset
      ? from <= offset || offset < commit || isRunning
      : from <= offset && (offset < commit || isRunning);
    if (mayHaveRead && mayHaveExisted(record, reach, reaches[at + 1])) for (const one of reach.ran) all.push(one);
    from = rewoundTo ?? reach.commit ?? from;
    if (from <= offset && (!isRunning || rewoundTo !== undefined)) latestAt = all.length;
    wentBack ||= isReset || ((rewoundTo ?? Infinity) <= offset && offset < (reach.end ?? Infinity));
  }
  return { all, latest: all.slice(latestAt), wentBack, wasUnwatched };
}

function reachOf(sighting: Sighting): Reach[] {
  const { atMicros, ran } = sighting;
  if ('jump' in sighting) {
    const { to, skippedFrom, isDeletion } = sighting.jump;
    // After its offsets were deleted, the group may or may not have gone back, so the earlier filters still count.
    return [{ atMicros, ran, commit: to, isRunning: isDeletion === true, isReset: true, skippedFrom }];
  }
  const { entry, isKnown, hadMembers, commit = 0, end, rewoundTo } = sighting;
  const { kind, snapshot } = entry;
  // Nobody can have read the view before it was created.
  if (kind === 'create' && snapshot === undefined) return [];
  const isStale = kind === 'change' && atMicros - (snapshot?.at_micros ?? 0) > FRESH_MICROS_MAX;
  const isRunning = isStale || hadMembers || !isKnown;
  return [{ atMicros, ran, commit: isKnown ? commit : undefined, isRunning, end, rewoundTo }];
}

/**
 * True if the record may already have been in the log at `then`. The log end was read shortly before the filter change,
 * so for a record beyond that end, only the timestamp tells whether it arrived before the change.
 */
function mayHaveExisted({ offset, timeMicros }: TimedRecord, then: Reach, next: Reach | undefined): boolean {
  if (offset < Math.max(then.end ?? 0, then.commit ?? 0)) return true;
  const margin = then.end === undefined && !then.isReset ? AHEAD_MICROS_MAX : CHANGE_MICROS_MAX;
  return offset < (next?.end ?? Infinity) && timeMicros <= then.atMicros + margin;
}
