/**
 * Works out which of a view's filters can have evaluated one record for one group. A member reads ahead of its commit,
 * so for it only the log's end is a bound.
 *
 * Invariant: whatever isn't known adds candidates, and never removes one.
 */
import type { KnownOffset } from '../../server/catalog/views/view.js';
import type { HistoryEntry } from '../../api/view-history.js';
import { type Candidate, type Sighting, sightingsOf } from './timeline.js';

/** A change takes effect a moment after its time, and a producer's clock differs a little from ours. */
const CHANGE_MICROS_MAX = 1_000_000;

/** Without the log's end, all rests on the producer's clock. By default, Kafka 4 lets that be an hour ahead. */
const AHEAD_MICROS_MAX = 3_600_000_000;

/**
 * By default, an empty classic group waits this long for its first assignment. After an older snapshot, it may have
 * read.
 */
const FRESH_MICROS_MAX = 3_000_000;

export interface TimedRecord {
  readonly partition: number;
  readonly offset: number;
  /** 0 if it isn't known. */
  readonly timeMicros: number;
}

export interface GroupPlace extends Pick<KnownOffset, 'resets'> {
  readonly group: string;
  readonly commit: number | undefined;
}

export interface Candidates {
  /** Oldest first. If the group has yet to commit the record, the last is the present filter. */
  readonly all: readonly Candidate[];
  /** Those since the group last stood still before the record. */
  readonly latest: readonly Candidate[];
  /** True if the group was seen to go back, perhaps as far as the record. */
  readonly wentBack: boolean;
  /** True if the group may have passed the record on the base, or under a filter that a restore has lost. */
  readonly wasUnwatched: boolean;
}

/** How far the group had got at the end of one span. */
interface Reach extends Pick<Sighting, 'atMicros' | 'ran'> {
  /** Undefined if it isn't known. Without a commit it is 0, because a floor doesn't hold `earliest` back. */
  readonly commit: number | undefined;
  readonly isRunning: boolean;
  readonly end?: number | undefined;
  readonly isReset?: true;
  readonly rewoundTo?: number | undefined;
  readonly skippedFrom?: number | undefined;
}

export function candidatesOf(history: readonly HistoryEntry[], place: GroupPlace, record: TimedRecord): Candidates {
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
    // Nobody saw how far the group had come before a reset, nor how far back it went.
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
    // After a deletion, nobody knows whether the group went back, so the earlier filters still count.
    return [{ atMicros, ran, commit: to, isRunning: isDeletion === true, isReset: true, skippedFrom }];
  }
  const { entry, isKnown, hadMembers, commit = 0, end, rewoundTo } = sighting;
  const { kind, snapshot } = entry;
  // Before its creation, nobody could start to read the view.
  if (kind === 'create' && snapshot === undefined) return [];
  const isStale = kind === 'change' && atMicros - (snapshot?.at_micros ?? 0) > FRESH_MICROS_MAX;
  const isRunning = isStale || hadMembers || !isKnown;
  return [{ atMicros, ran, commit: isKnown ? commit : undefined, isRunning, end, rewoundTo }];
}

/** The end was read before the change, so only its time tells whether a later record came in between. */
function mayHaveExisted({ offset, timeMicros }: TimedRecord, then: Reach, next: Reach | undefined): boolean {
  if (offset < Math.max(then.end ?? 0, then.commit ?? 0)) return true;
  const margin = then.end === undefined && !then.isReset ? AHEAD_MICROS_MAX : CHANGE_MICROS_MAX;
  return offset < (next?.end ?? Infinity) && timeMicros <= then.atMicros + margin;
}
