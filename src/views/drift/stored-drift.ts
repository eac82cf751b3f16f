/**
 * A schema drift as the catalog stores it for one view or group, and the rules by which it begins and ends
 * (docs/operating/schema-drift.md). A drift is a change in the records' format that affects a field which
 * the filter tests or the view hides. `successor` is the field's new name, if one was found.
 *
 * Invariants:
 * - Only evidence ends a drift: a repaired filter, records in the old format, or an operator's acceptance. A lack of
 *   new records never does.
 * - A return to the old format never ends the drift of a hidden field, because the leaked records stay in the log.
 * - The same findings applied twice change nothing, so a lasting drift causes no writes.
 */
import { createHash } from 'node:crypto';
import { DRIFT_STORED } from '../../core/limits/drift-limits.js';
import type { WatchedField } from '../tasks/drift/drift-task.js';
import { driftKey, type FoundDrift } from './partition-watch.js';
import type { PastDrift } from '../../api/group-status.js';
import type { FieldLists } from '../../core/options/filter-options.js';
import { EVERY_KEY } from '../../engine/rewrite/listed-path.js';
import { covers, pathsOf, type RecordPath, touches } from '../../engine/scan/plan/field-lists.js';
import type { WatchedFilter } from './watched-filters.js';

/** The members inherited from `FoundDrift` describe the partition in which the drift began first. */
export interface StoredDrift extends FoundDrift {
  /** Kafka's id of the topic, which tells a recreated topic apart. */
  readonly topicId: string | undefined;
  readonly watched: WatchedField;
  /** See {@link usageOf}. */
  readonly usage: string;
  readonly ranges: PastDrift['ranges'];
  /** True if more partitions have drifted than `ranges` may list. */
  readonly hasMoreRanges?: true;
  readonly end?: { readonly by: PastDrift['ended_by']; readonly atMs: number } | undefined;
}

/** What this replica's watch knows of a topic after a round. */
export interface Findings {
  readonly topicId: string | undefined;
  readonly unixMs: number;
  /** By `driftKey`: the drift in each partition that has it, the earliest first. */
  readonly drifts: ReadonlyMap<string, readonly FoundDrift[]>;
  /** The end of each partition's log. */
  readonly endOffsets: readonly (number | undefined)[];
  /** Returns the offset from which the old form has been back for long enough, if it has. */
  returnOffset(key: string, range: StoredDrift['ranges'][number]): number | undefined;
}

/** True if the drift is still a warning under this filter. Undoing a repair reopens the drift. */
export function isOpen(filter: WatchedFilter, drift: StoredDrift): boolean {
  if (isLeak(drift)) return isOpenLeak(filter.spec, drift);
  if (hasEndedForGood(drift)) return false;
  const [, field] = presentField(filter, drift) ?? [];
  return field !== undefined && !allowsFor(filter, field, drift) && usageOf(filter, field, drift) === drift.usage;
}

/** True if a view with these lists may deliver the drift's hidden field under a new name, and nobody has accepted that. */
export function isOpenLeak(lists: FieldLists, drift: StoredDrift): boolean {
  return 'hidden' in drift.watched && !hasEndedForGood(drift) && mayDeliver(lists, drift.watched.hidden, drift);
}

export function parseDrifts(text: string = '[]'): StoredDrift[] {
  return JSON.parse(text) as StoredDrift[];
}

/** Returns the drifts of a view or group after a round. */
export function withFindings(stored: readonly StoredDrift[], filter: WatchedFilter, findings: Findings): StoredDrift[] {
  const { topicId } = findings;
  const drifts = stored.filter((one) => one.topicId === topicId).map((one) => withEnd(one, filter, findings));
  for (const [key, watched] of filter.fields) {
    for (const found of foundFor(filter, key, findings).map(bounded)) {
      if (drifts.some((one) => includes(one, found)) || allowsFor(filter, watched, found)) continue;
      const ofField = drifts.filter((one) => one.field === found.field && isLeak(one) === 'hidden' in watched);
      if (ofField.some((one) => isSettledBy(one, found))) continue;
      // Each new name of a hidden field is a leak of its own.
      const open = ofField.find((one) => !one.end && !(isLeak(one) && haveOtherSuccessors(one, found)));
      if (open === undefined && mayBeAllowedFor(filter, watched, found)) continue;
      const fresh = { ...found, topicId, watched, ranges: [] };
      const drift = merged(open, { ...fresh, usage: usageOf(filter, watched, fresh) });
      if (open === undefined) drifts.push(drift);
      else drifts[drifts.indexOf(open)] = drift;
    }
  }
  // The oldest ended drifts make room first, and accepted ones only after those.
  const rank = ({ end }: StoredDrift): number => (end === undefined ? 2 : end.by === 'acceptance' ? 1 : 0);
  const ended = drifts.filter(({ end }) => end).sort((a, b) => rank(a) - rank(b));
  const dropped = ended.slice(0, Math.max(drifts.length - DRIFT_STORED.drifts, 0));
  return drifts.filter((one) => !dropped.includes(one)).slice(0, DRIFT_STORED.drifts);
}

export function isLeak({ watched }: StoredDrift): boolean {
  return 'hidden' in watched;
}

/** True if the filter tests the field's new name too, or keeps a hidden field's new name from its readers. */
function allowsFor({ fields, spec }: WatchedFilter, field: WatchedField, found: FoundDrift): boolean {
  if ('hidden' in field) return !mayDeliver(spec, field.hidden, found);
  return [...fields.values()].some((one) => isAt(one, found.successor?.place));
}

/** True if the lists may deliver the field that the path `hidden` used to match. */
function mayDeliver(lists: FieldLists, hidden: string, { successor }: FoundDrift): boolean {
  const paths = pathsOf(lists);
  const kept = paths.filter(({ list }) => list === 'keep');
  const isMasked = (field: RecordPath): boolean => paths.some((path) => path.list !== 'keep' && covers(path, field));
  const now = pathsOf({ hide: [successor?.listed ?? hidden] })[0]!;
  if (successor && isMasked(now)) return false;
  if (kept.length === 0) return true;
  const near = kept.filter((path) => touches(now, path));
  if (successor) return near.length > 0;
  // An unknown new name is delivered only by a path that takes names which it doesn't list.
  return near.some(({ steps }) => steps.length < now.steps.length || steps[now.steps.length - 1] === EVERY_KEY);
}

/** Only a repair can be undone. */
function hasEndedForGood({ end }: StoredDrift): boolean {
  return end !== undefined && end.by !== 'repair';
}

/** True if the filter was set after the change, and its definition can't show whether it allows for that change. */
function mayBeAllowedFor({ binding }: WatchedFilter, field: WatchedField, found: FoundDrift): boolean {
  const isUnknowable = found.isOpenEnded && !('hidden' in field && found.successor);
  return isUnknowable && binding.bound_at_micros / 1000 > found.arrivedAtMs;
}

/**
 * A digest of how the filter uses a tested field. Changing the filter counts as a repair only if this digest changes.
 * For a new time format in `at`, the digest covers `at > 5` of the filter `at > 5 && total > 6`.
 */
function usageOf({ reading, spec }: WatchedFilter, field: WatchedField, drift: FoundDrift): string {
  if ('hidden' in field) return '';
  const conditions = spec.text.split(/&&|\|\|/).filter((text) => text.includes(drift.field));
  const tests = conditions.length > 0 ? conditions.map((text) => text.trim()) : spec.text;
  const usage = drift.successor ? [] : [field.types, field.isOptional, drift.isOpenEnded && tests];
  return createHash('sha256')
    .update(JSON.stringify([reading, usage]))
    .digest('base64url')
    .slice(0, 16);
}

function withEnd(drift: StoredDrift, filter: WatchedFilter, findings: Findings): StoredDrift {
  if (hasEndedForGood(drift)) return drift;
  const ended = (end: StoredDrift['end'], offsets: readonly (number | undefined)[]): StoredDrift => ({
    ...drift,
    ranges: drift.ranges.map(({ partition_id, offset }, at) => {
      return { partition_id, offset, ...(offsets[at] !== undefined && { end_offset: offsets[at] }) };
    }),
    end,
  });
  if (!isOpen(filter, drift)) {
    const offsets = drift.ranges.map(({ partition_id }) => findings.endOffsets[partition_id]);
    return drift.end ? drift : ended({ by: 'repair', atMs: filter.binding.bound_at_micros / 1000 }, offsets);
  }
  const [key] = presentField(filter, drift) ?? [];
  if (key === undefined || foundFor(filter, key, findings).length > 0) return ended(undefined, []);
  const offsets = drift.ranges.map((range) => findings.returnOffset(driftKey(key, drift.tenant), range));
  return offsets.includes(undefined) ? ended(undefined, []) : ended({ by: 'producer', atMs: findings.unixMs }, offsets);
}

/** True if an open drift already says all that `found` does. That is the usual case, and must be cheap. */
function includes(stored: StoredDrift, found: FoundDrift): boolean {
  const { end, fieldKey, change, timeMs, ranges, hasMoreRanges = false } = stored;
  if (end || fieldKey !== found.fieldKey || change !== found.change || found.timeMs < timeMs) return false;
  const range = ranges.find(({ partition_id }) => partition_id === found.partition);
  return (range ? range.offset <= found.offsetBefore + 1 : hasMoreRanges) && !(found.either && !stored.either);
}

/** True if somebody has accepted this change, or if another replica has already seen the old form come back. */
function isSettledBy({ end, change, ranges }: StoredDrift, found: FoundDrift): boolean {
  // "lack `a`, which may now be `b`" includes "lack `a`".
  if (end?.by === 'acceptance') return change.startsWith(found.change);
  const range = ranges.find(({ partition_id }) => partition_id === found.partition);
  return end?.by === 'producer' && found.offset < (range?.end_offset ?? 0);
}

/**
 * Merges a finding into a drift. Values only get earlier or more complete, so replicas don't undo each other's writes.
 */
function merged(open: StoredDrift | undefined, found: StoredDrift): StoredDrift {
  const known = open ?? found;
  const order = found.timeMs - known.timeMs || found.partition - known.partition || found.offset - known.offset;
  const { partition, offsetBefore, offset, timeMs } = order < 0 ? found : known;
  const others = known.ranges.filter(({ partition_id }) => partition_id !== found.partition);
  const own = known.ranges.find(({ partition_id }) => partition_id === found.partition);
  const range = { partition_id: found.partition, offset: Math.min(own?.offset ?? Infinity, found.offsetBefore + 1) };
  const isFull = others.length >= DRIFT_STORED.partitions;
  const isBetter = (found.successor && !known.successor) || (found.either && !known.either);
  return {
    ...known,
    ...(isBetter && found),
    partition,
    offsetBefore,
    offset,
    timeMs,
    ranges: isFull ? others : [...others, range].sort((a, b) => a.partition_id - b.partition_id),
    ...(isFull && { hasMoreRanges: true }),
  };
}

function foundFor({ view }: WatchedFilter, key: string, { drifts }: Findings): readonly FoundDrift[] {
  const ofTenant = view?.tenant && drifts.get(driftKey(key, view.tenant.name));
  return [...(ofTenant ?? []), ...(drifts.get(key) ?? [])].flatMap(({ otherLeaks = [], ...found }) => [
    found,
    ...otherLeaks.map((leak) => ({ ...found, successor: undefined, either: undefined, ...leak })),
  ]);
}

/** Finds a tested field in the current filter. Its key differs there if the filter now tests it in another way. */
function presentField(
  { fields }: WatchedFilter,
  { watched, fieldKey }: StoredDrift,
): [string, WatchedField] | undefined {
  if (!('place' in watched)) return undefined;
  return fields.has(fieldKey) ? [fieldKey, watched] : [...fields].find(([, one]) => isAt(one, watched.place));
}

function isAt(field: WatchedField, fieldPath: unknown): boolean {
  return 'place' in field && JSON.stringify(field.place) === JSON.stringify(fieldPath);
}

function haveOtherSuccessors({ successor: a }: FoundDrift, { successor: b }: FoundDrift): boolean {
  return a !== undefined && b !== undefined && a.listed !== b.listed;
}

/** Drops an overlong new name. The producer chooses that name, so it can be as long as a record. */
function bounded(found: FoundDrift): FoundDrift {
  const isLong = (found.successor?.listed.length ?? 0) > DRIFT_STORED.successorLength;
  return isLong ? { ...found, successor: undefined, either: undefined } : found;
}
