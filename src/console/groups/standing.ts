/**
 * Sums up the status of a view or group: its states, its lag, and its place in the list. Unknown is never "ok" or 0.
 */
import type { GroupStatus, ViewReader, ViewStatus } from '../../client/client.js';
import { shownLag } from '../../core/shown-lag.js';
import { countText, sumOf, UNAVAILABLE } from '../parts/format.js';

export type GroupOrViewStatus = GroupStatus | ViewStatus;

export interface State {
  readonly label: string;
  readonly tone: 'bad' | 'warn' | 'good' | 'plain';
}

/** With `missing`, which says why, `count` is only the part that is known. */
export interface Lag {
  readonly count: number | undefined;
  readonly missing?: string | undefined;
  /** True if `count` has all records, because the match lag isn't measured. */
  readonly isBound?: boolean;
}

export const NO_MATCH_LAG = "It isn't measured whether matches wait.";

export function isView(status: GroupOrViewStatus): status is ViewStatus {
  return 'name' in status;
}

export function isPrivateView(status: GroupOrViewStatus): status is ViewStatus & { private: true } {
  return isView(status) && status.private === true;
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

/** The lag of a view's group counts from its first waiting match. */
export function lagOfReader(reader: ViewReader): Lag {
  const count = shownLag(reader);
  if (count !== undefined) return { count };
  if (reader.lag) return { count: reader.lag, isBound: true };
  const all = lagOfGroup(reader);
  return all.count === undefined ? all : { count: undefined, missing: all.missing ?? NO_MATCH_LAG };
}

/** A view has the highest lag of its groups. */
export function lagOf(status: GroupOrViewStatus): Lag {
  if (!isView(status)) return lagOfGroup(status);
  return highestOf([{ count: undefined, missing: status.groups_problem?.detail }, ...status.groups.map(lagOfReader)]);
}

/** If one is missing, the result is a lower bound, to which the upper bounds add nothing. */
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

/** Says why Winnow's login fails for a private view, which then stands still, unless a problem tells that already. */
export function loginFailureOf(view: ViewStatus): string | undefined {
  const isTold = view.problems.some(({ code }) => code === 'base_forbidden');
  return view.private && !isTold ? view.fetching?.detail : undefined;
}

/** The worst comes first. A missing commit is no failure to measure. */
export function statesOf(status: GroupOrViewStatus): State[] {
  const view = isView(status) ? status : undefined;
  const readers: readonly Pick<ViewReader, 'problem' | 'may_miss'>[] = isView(status) ? status.groups : [status];
  const problems = [view?.groups_problem, ...readers.map(({ problem }) => problem)];
  const states: State[] = [];
  const add = (label: string, tone: State['tone']): number => states.push({ label, tone });
  if (status.stuck) add('stuck', 'bad');
  if (status.mostly_left_out) add('leaves out nearly all', 'bad');
  for (const { code } of view?.problems ?? []) if (code !== 'unknown') add(code.replaceAll('_', ' '), 'bad');
  if (view !== undefined && loginFailureOf(view) !== undefined) add("can't fetch", 'bad');
  if (view?.access?.warnings.some(({ reason }) => reason === 'no_acl')) add('no ACL', 'warn');
  if (view?.access?.warnings.some(({ reason }) => reason === 'open_base')) add('open base', 'warn');
  if (view?.access?.warnings.some(({ reason }) => reason === 'acls_not_enforced')) add('ACLs in doubt', 'warn');
  if (view?.groups.some(({ fell_to_zero }) => fell_to_zero)) add('a group fell to 0', 'warn');
  if (readers.some(({ may_miss }) => may_miss)) add(view ? 'a group may miss matches' : 'may miss matches', 'warn');
  if (view?.state === 'paused' || status.revision?.enabled === false) add('paused', 'warn');
  else if (status.waiting !== undefined) add('waits', 'warn');
  if (view?.throttled) add('throttled', 'plain');
  if (view?.problems.some(({ code }) => code === 'unknown')) add('broker unavailable', 'warn');
  else if (problems.some((problem) => problem && problem.code !== 'no_commit')) add('not measured', 'warn');
  if (view?.state === 'deleted') add('deleted', 'plain');
  // Only the revision tells whether it is paused.
  else if (states.length === 0 && status.binding && !status.revision) add('not stuck', 'plain');
  return states.length === 0 ? [{ label: 'ok', tone: 'good' }] : states;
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

/** Keeps the order of the keys in `held`. New ones follow. */
export function inHeldOrder<Row extends { key: string }>(all: readonly Row[], held: readonly string[]): Row[] {
  const rest = new Map(all.map((row) => [row.key, row]));
  const kept = held.flatMap((key) => rest.get(key) ?? []);
  for (const key of held) rest.delete(key);
  return [...kept, ...rest.values()];
}

export function leftOutOf({ left_out = {} }: GroupOrViewStatus): number {
  return sumOf(Object.values(left_out));
}

/** For a view of faults, returns the name of the view whose faults they are. */
export function faultsOf(status: GroupOrViewStatus): string | undefined {
  return isView(status) ? status.faults_of : undefined;
}
