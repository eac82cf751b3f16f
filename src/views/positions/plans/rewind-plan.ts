/**
 * Plans a rewind of one group in one partition. Works out from the view's history which offset the group goes back to,
 * and which filter evaluated each offset since. A *floor* is the offset at which a group without a commit began, a
 * *policy* is its `auto.offset.reset`, and a *sighting* is its position at one moment (`../timeline.ts`).
 *
 * Invariants:
 * - No commit moves forwards, and a partition without a commit gets none. The present filter applies from its floor.
 * - Missing information moves the target further back, so it can only cause records to be read again.
 */
import { refuse } from '../../../core/error-codes.js';
import { haveSameFilter } from '../../../api/view-undo.js';
import type { Range } from '../../../connectors/remote/remote-log.js';
import type { HistoryEntry } from '../../../api/view-history.js';
import type { RewoundPartition } from '../../../api/view-rewind.js';
import type { Position } from '../position.js';
import { type EntrySighting, type Sighting, sightingsOf } from '../timeline.js';

/** `policy` is the one that the user passed, or else the one that Winnow observed. */
export interface RewindFacts extends Position {
  readonly group: string;
  readonly partition: number;
  readonly logStart: number;
  /** The group's commit or floor on the view's source topic. A group that switched to the view began there. */
  readonly placeOnBase?: number | undefined;
}

/** Offsets that the group has passed under the filter of `entry`. */
export interface JudgedRange extends Pick<Range, 'start' | 'end'> {
  readonly entry: HistoryEntry;
}

export interface PlannedRewind extends RewoundPartition {
  /** The ranges cover the offsets from `offset` to `before`, without gaps or overlaps. */
  readonly ranges: readonly JudgedRange[];
  readonly isEstimate: boolean;
  /** True if the group goes back to the log start only because its `auto.offset.reset` is unknown. */
  readonly lacksPolicy: boolean;
}

type RewindTarget = Required<Pick<RewoundPartition, 'offset' | 'basis'>>;

/** Throws `not_found` unless the history has a change of filter with this number. */
export function changeNumbered(history: readonly HistoryEntry[], number: number): HistoryEntry {
  const changes = history.filter(({ kind }) => kind !== 'rewind');
  const others = changes.map((one) => one.number).join(', ') || 'none';
  return (
    changes.find((one) => one.number === number) ??
    refuse('not_found', `The view's history has no change of filter with the number ${number}. It has: ${others}.`)
  );
}

/** The change that was in effect at a time. For a time before the history begins, that is its oldest change. */
export function changeAt(history: readonly HistoryEntry[], timeMicros: number): HistoryEntry {
  const changes = history.filter(({ kind }) => kind !== 'rewind');
  return changes.findLast(({ at_micros }) => at_micros <= timeMicros) ?? changes[0]!;
}

/** `offset` is the partition's first record at or after the wanted time, or the log's end if all records are older. */
export function planRewindToTime(history: readonly HistoryEntry[], offset: number, facts: RewindFacts): PlannedRewind {
  const { group, partition: partition_id, commit: before } = facts;
  const unmoved = { partition_id, ranges: [], isEstimate: false, lacksPolicy: false };
  if (before === undefined) return { ...unmoved, basis: 'none' };
  if (offset >= before) return { ...unmoved, before, offset: before, basis: 'kept' };
  // The history doesn't choose the offset. It only tells a dry run which filter has judged each range.
  const sightings = sightingsOf(history, group, partition_id, facts.trail?.resets);
  const { lowest, passed, isEstimate } = retrace(sightings, sightings.find(isEntry)!, facts, before);
  const beforeHistory = { start: offset, end: lowest.offset, entry: history[0]! };
  const split = splitByFilter([beforeHistory, ...passed], offset, before, history.at(-1)!);
  const isUnsure = isEstimate || split.isEstimate || offset < lowest.offset || isGuessed(lowest, facts);
  return { ...unmoved, before, offset, basis: 'time', ranges: split.ranges, isEstimate: isUnsure };
}

export function planRewind(history: readonly HistoryEntry[], toChange: number, facts: RewindFacts): PlannedRewind {
  const { group, partition: partition_id, commit: before, logStart, policy } = facts;
  const unmoved = { partition_id, ranges: [], isEstimate: false, lacksPolicy: false };
  if (before === undefined) return { ...unmoved, basis: 'none' };
  const sightings = sightingsOf(history, group, partition_id, facts.trail?.resets);
  const known = sightings.findLast((one) => isEntry(one) && one.entry.number <= toChange && one.isKnown);
  const { lowest, passed, isEstimate } = retrace(sightings, known ?? sightings.find(isEntry)!, facts, before);
  const deleted = Math.min(logStart, before) - lowest.offset;
  const place: RewindTarget = deleted > 0 ? { offset: logStart, basis: 'log_start' } : lowest;
  const kept = { ...unmoved, before, ...(deleted > 0 && { deleted }) };
  if (place.offset >= before) return { ...kept, offset: before, basis: 'kept' };
  const split = splitByFilter(passed, place.offset, before, history.at(-1)!);
  const lacksPolicy = known !== undefined && lowest.basis === 'log_start' && policy === undefined;
  const isGuess = isGuessed(lowest, facts);
  return { ...kept, ...place, ...split, isEstimate: isEstimate || split.isEstimate || isGuess, lacksPolicy };
}

/** True if nothing proves that the group began to read at this place. */
function isGuessed({ basis }: RewindTarget, { policy }: RewindFacts): boolean {
  return basis === 'log_end' || (basis === 'log_start' && policy !== 'earliest');
}

function isEntry(sighting: Sighting): sighting is EntrySighting {
  return 'entry' in sighting;
}

/**
 * Follows the group from the sighting `first` on, and returns its lowest offset and the ranges that it passed. The
 * group may have been reset in between, so its first offset needn't be the lowest.
 */
function retrace(
  sightings: readonly Sighting[],
  first: Sighting,
  facts: RewindFacts,
  commit: number,
): { lowest: RewindTarget; passed: JudgedRange[]; isEstimate: boolean } {
  const seen = sightings.slice(sightings.indexOf(first)).filter(isEntry);
  const entries = seen.map(({ entry }) => entry);
  const passed: JudgedRange[] = [];
  let running = entries[0]!;
  let lowest = findTargetAt(seen[0]!, facts);
  let [start, isEstimate] = [lowest.offset, false];
  for (const sighting of seen) {
    const { entry, isKnown, hadMembers, rewoundTo } = sighting;
    if (!isKnown) {
      isEstimate = true;
      if (!haveSameFilter(entry, entries.at(-1)!)) running = entry;
      continue;
    }
    const found = findTargetAt(sighting, facts);
    // A running consumer is ahead of its commit, and some libraries don't commit past filtered-out records. So assume
    // that it reached the log end: too low a count of missed records would advise against the rewind.
    const reached = Math.max(found.offset, (hadMembers && sighting.end) || 0);
    passed.push({ start, end: reached, entry: running });
    isEstimate ||= hadMembers || found.offset < start;
    [running, start] = [entry, rewoundTo ?? reached];
    const offset = rewoundTo ?? found.offset;
    if (offset < lowest.offset) lowest = { ...found, offset };
  }
  // A group that was reset while a wrong filter ran missed matches in the replayed range too. It may have caught up
  // before the next history entry, so only the recorded jumps of its commit show the reset.
  const since = entries[0]!.snapshot?.at_micros ?? 0;
  const until = entries.findLast(({ kind }) => kind !== 'rewind')?.at_micros ?? 0;
  for (const sighting of sightings) {
    if (isEntry(sighting) || sighting.atMicros < since) continue;
    const { to, skippedFrom, isDeletion } = sighting.jump;
    isEstimate = true;
    const mayReplay = skippedFrom === undefined && !(isDeletion && facts.policy === 'latest');
    if (!mayReplay || sighting.atMicros > until || to >= lowest.offset) continue;
    passed.push({ start: to, end: lowest.offset, entry: sighting.ran[0] ?? entries[0]! });
    lowest = isDeletion
      ? { offset: Math.min(facts.logStart, lowest.offset), basis: 'log_start' }
      : { offset: to, basis: 'commit' };
  }
  return { lowest, passed: [...passed, { start, end: commit, entry: running }], isEstimate };
}

function findTargetAt({ isKnown, isListed, commit, floor, end }: EntrySighting, facts: RewindFacts): RewindTarget {
  const { logStart, policy, firstFloor, trail } = facts;
  // The offsets may have been copied from another group.
  const placeOnBase = Math.min(facts.placeOnBase ?? Infinity, trail?.began ?? Infinity);
  if (!isKnown) return { offset: logStart, basis: 'log_start' };
  if (commit !== undefined) return { offset: commit, basis: 'commit' };
  // A copy of offsets set the group's start, so even an `earliest` group began there.
  if (trail?.isCopied && policy !== 'latest') return { offset: trail.began!, basis: 'floor' };
  // Only a `latest` group begins at its floor. An `earliest` group begins at the log start.
  if ((policy ?? (trail?.began === undefined ? undefined : 'latest')) === 'latest') {
    if (floor !== undefined) return { offset: Math.min(floor, trail?.began ?? floor), basis: 'floor' };
    const began = firstFloor ?? trail?.began;
    if (began !== undefined) return { offset: Math.min(began, placeOnBase), basis: 'floor' };
    // The snapshot doesn't list the group, so it joined later, and began on the view no earlier than that log end.
    if (!isListed && end !== undefined)
      return placeOnBase < end ? { offset: placeOnBase, basis: 'floor' } : { offset: end, basis: 'log_end' };
  }
  // The log start then was at most `floor` or `end`, so this gives a lower bound for what retention has deleted since.
  return { offset: Math.min(logStart, floor ?? end ?? logStart), basis: 'log_start' };
}

/**
 * Splits the offsets from `from` to `to` into ranges with one filter each. After a rewind or reset, the `passed` ranges
 * overlap. The present filter wins an overlap, because the group has missed nothing that it read under that filter.
 */
function splitByFilter(
  passed: readonly JudgedRange[],
  from: number,
  to: number,
  present: HistoryEntry,
): Pick<PlannedRewind, 'ranges' | 'isEstimate'> {
  const inner = passed.flatMap(({ start, end }) => [start, end]).filter((offset) => from < offset && offset < to);
  const starts = [...new Set([from, ...inner])].toSorted((a, b) => a - b);
  let isEstimate = false;
  const ranges = starts.map((start, at) => {
    const entries = passed.filter((one) => one.start <= start && start < one.end).map(({ entry }) => entry);
    const right = entries.find((entry) => haveSameFilter(entry, present));
    isEstimate ||= right === undefined && entries.length > 1;
    // SAFETY: the ranges lead from the lowest place to the commit, and only ever jump back.
    return { start, end: starts[at + 1] ?? to, entry: right ?? entries.at(-1)! };
  });
  return { ranges, isEstimate };
}
