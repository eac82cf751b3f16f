/**
 * Tells one group's past in one partition of a view, from the view's history and the group's trail.
 *
 * Each change, rewind and jump is a *sighting* of the group. Between two sightings one filter ran, on the offsets from
 * the first one's commit to the second one's. `candidates.ts` asks which filters may have run on a record, and
 * `plans/rewind-plan.ts` how far back the group has been.
 */
import type { Jump } from '../../server/catalog/views/view.js';
import type { HistoryEntry } from '../../api/view-history.js';

/** The writer notes a rewind's jump at once. 0.7.0 left that to its watch, which mostly looks every 3 s. */
const ECHO_MICROS_MAX = 10_000_000;

/** Null stands for filters that the history doesn't have. */
export type Candidate = HistoryEntry | null;

interface Seen {
  readonly atMicros: number;
  /** What ran up to here. */
  readonly ran: readonly Candidate[];
}

export interface EntrySighting extends Seen {
  readonly entry: HistoryEntry;
  /** False if the entry doesn't say where the group stood, nor that it had no offsets. */
  readonly isKnown: boolean;
  /** False for a group that had neither offsets nor members. */
  readonly isListed: boolean;
  readonly hadMembers: boolean;
  readonly commit: number | undefined;
  readonly floor: number | undefined;
  readonly end: number | undefined;
  readonly rewoundTo: number | undefined;
}

export interface JumpSighting extends Seen {
  readonly jump: Jump;
}

export type Sighting = EntrySighting | JumpSighting;

export function knowsGroup({ snapshot, rewind }: HistoryEntry, group: string): boolean {
  if (snapshot === undefined) return false;
  return snapshot.groups.some((one) => one.group === group) || (snapshot.incomplete === undefined && !rewind);
}

/** Oldest first. The rewinds of other groups are left out, unless the history begins with one. */
export function sightingsOf(
  history: readonly HistoryEntry[],
  group: string,
  partition: number,
  jumps: readonly Jump[] = [],
): Sighting[] {
  const ofHistory = history.flatMap((entry, at): EntrySighting[] => {
    const { snapshot, rewind } = entry;
    const isOthers = rewind !== undefined && rewind.group !== group;
    if (isOthers && at > 0) return [];
    const seen = snapshot?.groups.find((one) => one.group === group);
    const place = seen?.offsets[partition] ?? undefined;
    const isFloor = seen?.floor_partitions?.includes(partition) === true;
    return [
      {
        atMicros: entry.at_micros,
        ran: [history[at - 1] ?? null, ...(entry.after_gap ? [null] : [])],
        entry,
        isKnown: knowsGroup(entry, group),
        isListed: seen !== undefined,
        hadMembers: seen?.has_members === true,
        commit: isFloor ? undefined : place,
        floor: isFloor ? place : undefined,
        end: snapshot?.end_offsets[partition] ?? undefined,
        rewoundTo: isOthers ? undefined : (rewind?.offsets[partition] ?? undefined),
      },
    ];
  });
  const sightings: Sighting[] = [...ofHistory];
  // The history keeps its own order, since the clocks of replicas may differ.
  for (const jump of withoutEchoes(jumps, ofHistory)) {
    const { atMicros } = jump;
    const at = sightings.findIndex((one) => one.atMicros > atMicros);
    const ran = [history.findLast(({ at_micros }) => at_micros <= atMicros) ?? null];
    sightings.splice(at < 0 ? sightings.length : at, 0, { atMicros, ran, jump });
  }
  return sightings;
}

/**
 * A rewind is in the trail too, which matters once the history has dropped its entry. Until then the entry is the better
 * witness, because it knows how far the group had come.
 */
function withoutEchoes(jumps: readonly Jump[], entries: readonly EntrySighting[]): Jump[] {
  const left = new Set(jumps);
  for (const { atMicros, rewoundTo = Infinity } of entries) {
    const next = [...left].find((jump) => jump.atMicros >= atMicros);
    if (next === undefined || next.isDeletion || next.skippedFrom !== undefined) continue;
    if (next.atMicros <= atMicros + ECHO_MICROS_MAX && next.to >= rewoundTo) left.delete(next);
  }
  return [...left];
}
