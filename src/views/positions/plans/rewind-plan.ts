/**
 * Plans a rewind of one group in one partition. Works out from the view's history which offset the group goes back to,
 * and which filter evaluated each offset since. A *sighting* is the group's position at one moment (`../timeline.ts`).
 *
 * Invariants:
 * - No commit moves forwards, and a partition without a commit gets none.
 * - Missing information moves the target further back, so it can only cause records to be read again.
 */
import { refuse } from '../../../core/error-codes.js';
import { haveSameFilter } from '../../../api/view-undo.js';
import type { Range } from '../../../connectors/remote/remote-log.js';
import type { HistoryEntry } from '../../../api/view-history.js';
import type { RewoundPartition } from '../../../api/view-rewind.js';
import type { Position } from '../read.js';
import { type EntrySighting, type Sighting, sightingsOf } from '../timeline.js';

export interface RewindFacts extends Position {
  readonly group: string;
  readonly partition: number;
  readonly logStart: number;
  /** The group's commit on the view's source topic. A group that switched to the view began there. */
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
  /** True if the group goes back to the log start only because nothing says where it began. */
  readonly lacksStart: boolean;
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
  const unmoved = { partition_id, ranges: [], isEstimate: false, lacksStart: false };
  if (before === undefined) return { ...unmoved, basis: 'none' };
  if (offset >= before) return { ...unmoved, before, offset: before, basis: 'kept' };
  // The history doesn't choose the offset. It only tells a dry run which filter has judged each range.
  const sightings = sightingsOf(history, group, partition_id, facts.trail?.resets);
  const { lowest, passed, isEstimate } = retrace(sightings, sightings.find(isEntry)!, facts, before);
  const beforeHistory = { start: offset, end: lowest.offset, entry: history[0]! };
  const split = splitByFilter([beforeHistory, ...passed], offset, before, history.at(-1)!);
  const isUnsure = isEstimate || split.isEstimate || offset < lowest.offset || lowest.basis === 'log_start';
  return { ...unmoved, before, offset, basis: 'time', ranges: split.ranges, isEstimate: isUnsure };
}

export function planRewind(history: readonly HistoryEntry[], toChange: number, facts: RewindFacts): PlannedRewind {
  const { group, partition: partition_id, commit: before, logStart } = facts;
  const unmoved = { partition_id, ranges: [], isEstimate: false, lacksStart: false };
  if (before === undefined) return { ...unmoved, basis: 'none' };
  const sightings = sightingsOf(history, group, partition_id, facts.trail?.resets);
  const known = sightings.findLast((one) => isEntry(one) && one.entry.number <= toChange && one.isKnown);
  const { lowest, passed, isEstimate } = retrace(sightings, known ?? sightings.find(isEntry)!, facts, before);
  const deleted = Math.min(logStart, before) - lowest.offset;
  const place: RewindTarget = deleted > 0 ? { offset: logStart, basis: 'log_start' } : lowest;
  const kept = { ...unmoved, before, ...(deleted > 0 && { deleted }) };
  if (place.offset >= before) return { ...kept, offset: before, basis: 'kept' };
  const split = splitByFilter(passed, place.offset, before, history.at(-1)!);
  const isGuess = lowest.basis === 'log_start';
  const lacksStart = known !== undefined && isGuess;
  return { ...kept, ...place, ...split, isEstimate: isEstimate || split.isEstimate || isGuess, lacksStart };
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
    const target: RewindTarget = !isDeletion
      ? { offset: to, basis: 'commit' }
      : facts.began === undefined
        ? { offset: to, basis: 'log_start' }
        : { offset: facts.began, basis: 'floor' };
    if (skippedFrom !== undefined || sighting.atMicros > until || target.offset >= lowest.offset) continue;
    passed.push({ start: target.offset, end: lowest.offset, entry: sighting.ran[0] ?? entries[0]! });
    lowest = target.basis === 'log_start' ? { ...target, offset: Math.min(facts.logStart, lowest.offset) } : target;
  }
  return { lowest, passed: [...passed, { start, end: commit, entry: running }], isEstimate };
}

function findTargetAt({ isKnown, commit, floor, end }: EntrySighting, facts: RewindFacts): RewindTarget {
  const { logStart, trail, placeOnBase = Infinity } = facts;
  if (!isKnown) return { offset: logStart, basis: 'log_start' };
  if (commit !== undefined) return { offset: commit, basis: 'commit' };
  // The trail keeps the group's first start, or the offset that was copied for it. After a deletion of its offsets,
  // `facts.began` is a later start, and the group may have read below it.
  const hasRestarted = trail?.resets?.some(({ isDeletion }) => isDeletion) === true;
  const began = Math.min(hasRestarted ? Infinity : (facts.began ?? Infinity), trail?.began ?? Infinity);
  if (began < Infinity)
    return { offset: trail?.isCopied ? began : Math.min(began, floor ?? placeOnBase), basis: 'floor' };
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
