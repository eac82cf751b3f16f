/** Derives the state badges, lag and sort rank of a view or group. An unknown value never shows as "ok" or 0. */
import type { GroupStatus, ViewReader, ViewStatus } from '../../client/client.js';
import { tableFormOf } from '../../core/options/filter-options.js';
import { shownLag } from '../../api/shown-lag.js';
import { type Condition, conditionsOf } from '../../api/view-health.js';
import { countText, sumOf, UNAVAILABLE } from '../parts/format.js';

export type GroupOrViewStatus = GroupStatus | ViewStatus;

export interface State {
  readonly label: string;
  readonly tone: 'bad' | 'warn' | 'good' | 'plain';
}

/** If `missing` is set, part of the lag is unknown for that reason, and `count` is only the known part. */
export interface Lag {
  readonly count: number | undefined;
  readonly missing?: string | undefined;
  /** True if `count` is an upper bound: the plain offset lag, because the first waiting match wasn't looked up. */
  readonly isBound?: boolean;
}

const TONES: readonly State['tone'][] = ['bad', 'warn', 'plain'];

/** Replacements for labels that are too long for a badge, or unclear without their detail text. */
const BADGES: Partial<Record<Condition['code'], string>> = {
  mostly_left_out: 'leaves out nearly all',
  unknown: 'broker unavailable',
};

const NO_MATCH_LAG = "It isn't measured whether matches wait.";

export function isView(status: GroupOrViewStatus): status is ViewStatus {
  return 'name' in status;
}

export function isPrivateView(status: GroupOrViewStatus): status is ViewStatus & { private: true } {
  return isView(status) && status.private === true;
}

export function isTable({ revision }: GroupOrViewStatus): boolean {
  return tableFormOf(revision?.beside ?? {}) !== undefined;
}

export function nameOf(status: GroupOrViewStatus): string {
  return isView(status) ? status.name : status.group;
}

export function keyOf(status: GroupOrViewStatus): string {
  return JSON.stringify([isView(status), status.stream, status.topic, nameOf(status)]);
}

function lagOfGroup({ lag, problem, partitions }: Pick<ViewReader, 'lag' | 'problem' | 'partitions'>): Lag {
  if (lag !== undefined) return { count: lag };
  if (partitions.length > 0 && partitions.every((one) => one.problem?.code === 'no_commit'))
    return { count: undefined };
  const known = partitions.flatMap((partition) => partition.lag ?? []);
  const count = known.length === 0 ? undefined : sumOf(known);
  return { count, missing: problem?.detail ?? "It wasn't measured." };
}

export function whyNoMatchLag(readers: readonly ViewReader[]): string {
  const cause = readers.find((reader) => shownLag(reader) === undefined)?.match_lag_problem;
  return cause === undefined ? NO_MATCH_LAG : `${NO_MATCH_LAG} ${cause.detail}`;
}

/** The lag of a view's group counts from its first waiting match. */
export function lagOfReader(reader: ViewReader): Lag {
  const count = shownLag(reader);
  if (count !== undefined) return { count };
  if (reader.lag) return { count: reader.lag, isBound: true };
  const all = lagOfGroup(reader);
  return all.count === undefined ? all : { count: undefined, missing: all.missing ?? whyNoMatchLag([reader]) };
}

/** A view has the highest lag of its groups. */
export function lagOf(status: GroupOrViewStatus): Lag {
  if (!isView(status)) return lagOfGroup(status);
  return highestOf([{ count: undefined, missing: status.groups_problem?.detail }, ...status.groups.map(lagOfReader)]);
}

/** Returns the highest lag. If any is `missing`, the result is a lower bound, so upper bounds are ignored. */
export function highestOf(lags: readonly Lag[]): Lag {
  const missing = lags.find((lag) => lag.missing !== undefined)?.missing;
  const known = lags.filter(({ count, isBound }) => count !== undefined && !(missing && isBound));
  return { count: undefined, ...known.toSorted((a, b) => b.count! - a.count!)[0], missing };
}

export function lagText({ count, missing, isBound }: Lag): string {
  if (count === undefined) return missing === undefined ? 'no commits' : UNAVAILABLE;
  if (isBound) return `at most ${countText(count)}`;
  return missing === undefined ? countText(count) : `at least ${countText(count)}`;
}

/** The worst comes first. */
export function statesOf(status: GroupOrViewStatus): State[] {
  const conditions = conditionsOf(isView(status) ? status : { ...status, groups: [status] });
  const states = new Map(conditions.map((one) => [one.code, { label: badgeOf(one), tone: toneOf(one) }]));
  if (states.size > 0) return [...states.values()].toSorted((a, b) => TONES.indexOf(a.tone) - TONES.indexOf(b.tone));
  // Only the filter's revision tells whether it is paused. If the user can't read the revision, don't claim "ok".
  return [status.binding && !status.revision ? { label: 'not stuck', tone: 'plain' } : { label: 'ok', tone: 'good' }];
}

function badgeOf({ code, label }: Condition): string {
  return BADGES[code] ?? label.replaceAll('_', ' ');
}

/** `bad` (red) is for the states that the view health metric counts as broken or stuck. */
function toneOf({ state, severity }: Condition): State['tone'] {
  if (state === 'broken' || state === 'stuck') return 'bad';
  return severity === 'note' ? 'plain' : 'warn';
}

/** Stuck ones first, then those with problems, then by lag. */
export function worstFirst(all: readonly GroupOrViewStatus[]): GroupOrViewStatus[] {
  const ranked = all.map((status) => {
    const { tone } = statesOf(status)[0]!;
    const rank = status.stuck ? 0 : tone === 'bad' ? 1 : tone === 'warn' ? 2 : 3;
    return { status, rank, lag: lagOf(status).count ?? -1, name: nameOf(status) };
  });
  ranked.sort((a, b) => a.rank - b.rank || b.lag - a.lag || a.name.localeCompare(b.name));
  return ranked.map(({ status }) => status);
}

/** Sorts rows in the order of the keys in `held`. Rows with other keys come last. */
export function inHeldOrder<Row extends { key: string }>(all: readonly Row[], held: readonly string[]): Row[] {
  const rest = new Map(all.map((row) => [row.key, row]));
  const kept = held.flatMap((key) => rest.get(key) ?? []);
  for (const key of held) rest.delete(key);
  return [...kept, ...rest.values()];
}

export function leftOutOf({ left_out = {} }: GroupOrViewStatus): number {
  return sumOf(Object.values(left_out));
}

/** If this view delivers the records that another view can't evaluate, returns that other view's name. */
export function faultsOf(status: GroupOrViewStatus): string | undefined {
  return isView(status) ? status.faults_of : undefined;
}
