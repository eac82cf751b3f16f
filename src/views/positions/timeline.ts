/**
 * Builds the timeline of one group in one partition of a view, from the view's history of filter changes and rewinds,
 * and from the *jumps* of the group's commit (such as offset resets) that `trail.ts` records.
 *
 * Each change, rewind and jump is a *sighting*: a moment at which the group's position was recorded. Between two
 * sightings one filter ran, on the offsets from the first one's commit to the second one's. `candidates.ts` asks which
 * filters may have run on a record, and `plans/rewind-plan.ts` how far back the group has been.
 */
import type { Jump } from '../../server/catalog/views/view.js';
import type { HistoryEntry } from '../../api/view-history.js';

/**
 * A jump this soon after a rewind may be that rewind. `move.ts` records the jump at once, but an upgraded catalog
 * may have the time of the next background check, which usually runs every 3 s.
 */
const ECHO_MICROS_MAX = 10_000_000;

/** Null stands for filters that the history doesn't have. */
export type Candidate = HistoryEntry | null;

interface Seen {
  readonly atMicros: number;
  /** The filters that may have run between the previous sighting and this one. */
  readonly ran: readonly Candidate[];
}

export interface EntrySighting extends Seen {
  readonly entry: HistoryEntry;
  /** False if the entry doesn't say where the group stood, nor that it had no offsets. */
  readonly isKnown: boolean;
  readonly hadMembers: boolean;
  readonly commit: number | undefined;
  /** Only in the snapshots of releases up to 0.9.0: the log end when the group, still without a commit, started. */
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
        hadMembers: seen?.has_members === true,
        commit: isFloor ? undefined : place,
        floor: isFloor ? place : undefined,
        end: snapshot?.end_offsets[partition] ?? undefined,
        rewoundTo: isOthers ? undefined : (rewind?.offsets[partition] ?? undefined),
      },
    ];
  });
  const sightings: Sighting[] = [...ofHistory];
  // Insert the jumps by time, but don't sort the history's entries by time: the clocks of replicas may differ.
  for (const jump of withoutEchoes(jumps, ofHistory)) {
    const { atMicros } = jump;
    const at = sightings.findIndex((one) => one.atMicros > atMicros);
    const ran = [history.findLast(({ at_micros }) => at_micros <= atMicros) ?? null];
    sightings.splice(at < 0 ? sightings.length : at, 0, { atMicros, ran, jump });
  }
  return sightings;
}

/**
 * Drops the jumps that duplicate a rewind in the history. A rewind is recorded both ways, and the jump matters once the
 * history has dropped the entry. Until then the entry is better, because it says how far the group had come.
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
