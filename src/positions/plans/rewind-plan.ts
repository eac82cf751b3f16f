/**
 * Works out from a view's history where a group goes back to, and which filter has judged each offset since.
 *
 * Invariants:
 * - No commit moves forwards, and a partition without a commit gets none. The present filter applies from its floor.
 * - Whatever is unknown leads further back, so it can only repeat records.
 */
import type { KnownOffset } from '../../catalog/views/view.js';
import { refuse } from '../../core/error-codes.js';
import type { Range } from '../../source/remote/remote-log.js';
import type { HistoryEntry } from '../../wire/view-history.js';
import type { RewindRequest, RewoundPartition } from '../../wire/view-rewind.js';

export interface RewindFacts {
  readonly group: string;
  readonly partition: number;
  readonly commit: number | undefined;
  readonly logStart: number;
  /** The group's `auto.offset.reset`, if it was given or seen. */
  readonly policy: RewindRequest['auto_offset_reset'];
  /** Where a `latest` group began, if that is known. */
  readonly firstFloor?: number | undefined;
  /** A group that has switched from the base began at its commit or floor there. */
  readonly placeOnBase?: number | undefined;
  /** What was seen of the group between the entries. */
  readonly trail?: Pick<KnownOffset, 'began' | 'resets'> | undefined;
}

/** Offsets that the group has passed under the filter of `entry`. */
export interface JudgedRange extends Pick<Range, 'start' | 'end'> {
  readonly entry: HistoryEntry;
}

export interface PlannedRewind extends RewoundPartition {
  /** They cover the offsets from `offset` to `before`, each once. */
  readonly ranges: readonly JudgedRange[];
  readonly isEstimate: boolean;
  /** True if it goes to the log start only because its policy is unknown. */
  readonly lacksPolicy: boolean;
}

type Place = Required<Pick<RewoundPartition, 'offset' | 'basis'>>;

export function haveSameFilter(a: HistoryEntry, b: HistoryEntry): boolean {
  return a.filter_id === b.filter_id && a.revision === b.revision;
}

/** Throws `not_found` unless the history has a change of filter with this number. */
export function changeNumbered(history: readonly HistoryEntry[], number: number): HistoryEntry {
  const changes = history.filter(({ kind }) => kind !== 'rewind');
  const others = changes.map((one) => one.number).join(', ') || 'none';
  return (
    changes.find((one) => one.number === number) ??
    refuse('not_found', `The view's history has no change of filter with the number ${number}. It has: ${others}.`)
  );
}

/** True if the entry says where the group stood, or that it had no offsets. */
export function knowsGroup({ snapshot }: HistoryEntry, group: string): boolean {
  if (snapshot === undefined) return false;
  return snapshot.incomplete === undefined || snapshot.groups.some((one) => one.group === group);
}

export function planRewind(history: readonly HistoryEntry[], toChange: number, facts: RewindFacts): PlannedRewind {
  const { group, partition: partition_id, commit: before, logStart, policy } = facts;
  const unmoved = { partition_id, ranges: [], isEstimate: false, lacksPolicy: false };
  if (before === undefined) return { ...unmoved, basis: 'none' };
  const own = history.filter(({ rewind }) => (rewind?.group ?? group) === group);
  const known = own.findLastIndex((entry) => entry.number <= toChange && knowsGroup(entry, group));
  const { lowest, passed, isEstimate } = retrace(own.slice(Math.max(known, 0)), facts, before);
  const deleted = Math.min(logStart, before) - lowest.offset;
  const place: Place = deleted > 0 ? { offset: logStart, basis: 'log_start' } : lowest;
  const kept = { ...unmoved, before, ...(deleted > 0 && { deleted }) };
  if (place.offset >= before) return { ...kept, offset: before, basis: 'kept' };
  const split = splitByFilter(passed, place.offset, before, history.at(-1)!);
  const lacksPolicy = known >= 0 && lowest.basis === 'log_start' && policy === undefined;
  const isGuess = lowest.basis === 'log_end' || (lowest.basis === 'log_start' && policy !== 'earliest');
  return { ...kept, ...place, ...split, isEstimate: isEstimate || split.isEstimate || isGuess, lacksPolicy };
}

/** Follows the group from entry to entry. It may have been reset in between, so the first place needn't be the lowest. */
function retrace(
  entries: readonly HistoryEntry[],
  facts: RewindFacts,
  commit: number,
): { lowest: Place; passed: JudgedRange[]; isEstimate: boolean } {
  const passed: JudgedRange[] = [];
  let running = entries[0]!;
  let lowest = placeAt(running, facts);
  let [start, isEstimate] = [lowest.offset, false];
  for (const entry of entries) {
    if (!knowsGroup(entry, facts.group)) {
      isEstimate = true;
      if (!haveSameFilter(entry, entries.at(-1)!)) running = entry;
      continue;
    }
    const found = placeAt(entry, facts);
    passed.push({ start, end: found.offset, entry: running });
    // A running consumer is ahead of its commit.
    const hadMembers = entry.snapshot!.groups.some((one) => one.group === facts.group && one.has_members);
    isEstimate ||= hadMembers || found.offset < start;
    [running, start] = [entry, entry.rewind?.offsets[facts.partition] ?? found.offset];
    if (start < lowest.offset) lowest = { ...found, offset: start };
  }
  // A replay under a wrong filter has missed matches too, and may have caught up before the next entry.
  const since = entries[0]!.snapshot?.at_micros ?? 0;
  const until = entries.findLast(({ kind }) => kind !== 'rewind')?.at_micros ?? 0;
  for (const { to, atMicros } of facts.trail?.resets ?? []) {
    if (atMicros < since || atMicros > until || to >= lowest.offset) continue;
    const entry = entries.findLast(({ at_micros }) => at_micros <= atMicros) ?? entries[0]!;
    passed.push({ start: to, end: lowest.offset, entry });
    [lowest, isEstimate] = [{ offset: to, basis: 'commit' }, true];
  }
  return { lowest, passed: [...passed, { start, end: commit, entry: running }], isEstimate };
}

function placeAt(entry: HistoryEntry, facts: RewindFacts): Place {
  const { group, partition, logStart, policy, firstFloor, trail } = facts;
  // The offsets may have been copied from another group.
  const placeOnBase = Math.min(facts.placeOnBase ?? Infinity, trail?.began ?? Infinity);
  if (!knowsGroup(entry, group)) return { offset: logStart, basis: 'log_start' };
  const { groups, end_offsets } = entry.snapshot!;
  const seen = groups.find((one) => one.group === group);
  const [offset, end] = [seen?.offsets[partition] ?? undefined, end_offsets[partition] ?? undefined];
  if (offset !== undefined && !seen!.floor_partitions?.includes(partition)) return { offset, basis: 'commit' };
  // An `earliest` group begins below its floor.
  if (policy === 'latest') {
    if (offset !== undefined) return { offset: Math.min(offset, trail?.began ?? offset), basis: 'floor' };
    if (firstFloor !== undefined) return { offset: Math.min(firstFloor, placeOnBase), basis: 'floor' };
    // Only a group that came later can't have begun before this end.
    if (seen === undefined && end !== undefined)
      return placeOnBase < end ? { offset: placeOnBase, basis: 'floor' } : { offset: end, basis: 'log_end' };
  }
  // The log began no later than this, which shows the least that retention has taken since.
  return { offset: Math.min(logStart, offset ?? end ?? logStart), basis: 'log_start' };
}

/** A rewind or a reset makes ranges overlap. Where one of them had the present filter, the group has missed nothing. */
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
