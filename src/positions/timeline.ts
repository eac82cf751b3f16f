/**
 * Works out which of a view's filters can have evaluated one record for one group.
 *
 * Each change, rewind and reset is a *sighting* of the group. Between two sightings one filter ran, on the offsets from
 * the first one's commit to the second one's. A member reads ahead of its commit, so for it only the log's end is a bound.
 *
 * Invariant: whatever isn't known adds candidates, and never removes one.
 */
import type { KnownOffset } from '../catalog/views/view.js';
import type { HistoryEntry } from '../wire/view-history.js';

/** A change takes effect a moment after its time, and a producer's clock differs a little from ours. */
const CHANGE_MICROS_MAX = 1_000_000;

/** Without the log's end, all rests on the producer's clock. By default, Kafka 4 lets that be an hour ahead. */
const AHEAD_MICROS_MAX = 3_600_000_000;

/**
 * By default, an empty classic group waits this long for its first assignment. After an older snapshot, it may have
 * read.
 */
const FRESH_MICROS_MAX = 3_000_000;

/** The watch of offsets looks every 3 s, so it sees a rewind well within this time. */
const WATCH_MICROS_MAX = 10_000_000;

/** Null stands for filters that the history doesn't have. */
export type Candidate = HistoryEntry | null;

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
}

interface Sighting {
  readonly atMicros: number;
  /** What ran up to here. */
  readonly ran: readonly Candidate[];
  /** Undefined if it isn't known. Without a commit it is 0, because a floor doesn't hold `earliest` back. */
  readonly commit: number | undefined;
  readonly isRunning: boolean;
  readonly end?: number | undefined;
  readonly isReset?: true;
  readonly rewoundTo?: number | undefined;
}

export function candidatesOf(history: readonly HistoryEntry[], place: GroupPlace, record: TimedRecord): Candidates {
  const { offset } = record;
  const sightings = sightingsOf(history, place, record.partition);
  const all: Candidate[] = [];
  let [from, latestAt, wentBack] = [0, 0, false];
  for (const [at, sighting] of sightings.entries()) {
    const { commit = Infinity, isRunning, rewoundTo } = sighting;
    // Nobody saw how far the group had come before a reset, nor how far back it went.
    const isReset = sighting.isReset === true || commit < from;
    const mayHaveRead = isReset
      ? from <= offset || offset < commit || isRunning
      : from <= offset && (offset < commit || isRunning);
    if (mayHaveRead && mayHaveExisted(record, sighting, sightings[at + 1]))
      for (const one of sighting.ran) all.push(one);
    from = rewoundTo ?? sighting.commit ?? from;
    if (from <= offset && (!isRunning || rewoundTo !== undefined)) latestAt = all.length;
    wentBack ||= isReset || (rewoundTo ?? Infinity) <= offset;
  }
  return { all, latest: all.slice(latestAt), wentBack };
}

/** The end was read before the change, so only its time tells whether a later record came in between. */
function mayHaveExisted({ offset, timeMicros }: TimedRecord, then: Sighting, next: Sighting | undefined): boolean {
  if (offset < Math.max(then.end ?? 0, then.commit ?? 0)) return true;
  const margin = then.end === undefined && !then.isReset ? AHEAD_MICROS_MAX : CHANGE_MICROS_MAX;
  return offset < (next?.end ?? Infinity) && timeMicros <= then.atMicros + margin;
}

function sightingsOf(history: readonly HistoryEntry[], place: GroupPlace, partition: number): Sighting[] {
  const ofHistory = history.flatMap((entry, at): Sighting[] => {
    const { kind, snapshot, rewind, at_micros: atMicros } = entry;
    if (kind === 'create' && snapshot === undefined) return [];
    const isOthers = rewind !== undefined && rewind.group !== place.group;
    if (isOthers && at > 0) return [];
    const seen = snapshot?.groups.find(({ group }) => group === place.group);
    const isKnown = seen !== undefined || (snapshot !== undefined && snapshot.incomplete === undefined && !isOthers);
    const commit = seen?.floor_partitions?.includes(partition) ? 0 : (seen?.offsets[partition] ?? 0);
    // Before its creation, nobody could start to read the view.
    const isStale = kind === 'change' && atMicros - (snapshot?.at_micros ?? 0) > FRESH_MICROS_MAX;
    return [
      {
        atMicros,
        ran: [history[at - 1] ?? null, ...(entry.after_gap ? [null] : [])],
        commit: isKnown ? commit : undefined,
        isRunning: isStale || (seen?.has_members ?? !isKnown),
        end: snapshot?.end_offsets[partition] ?? undefined,
        rewoundTo: isOthers ? undefined : (rewind?.offsets[partition] ?? undefined),
      },
    ];
  });
  const resets = withoutRewinds(place.resets ?? [], ofHistory).map(({ to, atMicros }): Sighting => {
    const ran = [history.findLast(({ at_micros }) => at_micros <= atMicros) ?? null];
    return { atMicros, ran, commit: to, isRunning: false, isReset: true };
  });
  const now = { atMicros: Infinity, ran: history.slice(-1), commit: place.commit ?? 0, isRunning: true };
  const sightings: Sighting[] = [...ofHistory, now];
  // The history keeps its own order, since the clocks of replicas may differ.
  for (const reset of resets) {
    const at = sightings.findIndex(({ atMicros }) => atMicros > reset.atMicros);
    sightings.splice(at, 0, reset);
  }
  return sightings;
}

type Resets = NonNullable<KnownOffset['resets']>;

/** The watch takes a rewind for a reset, but the history knows exactly where it led. */
function withoutRewinds(resets: Resets, sightings: readonly Sighting[]): Resets {
  const left = new Set(resets);
  for (const { atMicros, rewoundTo = Infinity } of sightings) {
    const next = [...left].find((reset) => reset.atMicros >= atMicros);
    if (next !== undefined && next.atMicros <= atMicros + WATCH_MICROS_MAX && next.to >= rewoundTo) left.delete(next);
  }
  return [...left];
}
