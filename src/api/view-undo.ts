/**
 * The rules for giving a view the definition of an earlier change. `winnow view undo` and the console both ask here, and
 * each says the outcome in its own words. The types name only what the rules read of a status or a history.
 */
import { rewritesRecords, tableFormOf } from '../core/options/filter-options.js';
import { droppedLists, listsIn } from '../core/options/view-options.js';

interface FilterName {
  readonly filter_id: number;
  readonly revision: number;
}

interface Revision extends FilterName {
  readonly dialect: string;
  readonly filter_text: string;
  readonly beside: Readonly<Record<string, unknown>>;
  readonly enabled: boolean;
}

interface Properties {
  readonly tenant?: { readonly condition: string };
  readonly byte_rate?: number;
}

interface Change extends FilterName {
  readonly number: number;
  readonly definition?: Revision;
  readonly properties?: Properties;
  readonly after_gap?: true;
}

interface Check {
  readonly gains?: readonly string[];
  readonly findings: readonly { readonly reason: string }[];
}

export interface UndoPlan {
  /** `rate` sets only the byte rate, and `filter` makes a change. The others say why nothing can be done. */
  readonly step: 'rate' | 'filter' | 'only_tenant' | 'dropped' | 'paused';
  /** Like `tenantCondition`, it is undefined if it stays. */
  readonly byteRate: number | null | undefined;
  readonly tenantCondition: string | undefined;
}

export function haveSameFilter(a: FilterName, b: FilterName): boolean {
  return a.filter_id === b.filter_id && a.revision === b.revision;
}

/** `last` is the change that made the `present` view. A view leaves its tenant only with `leaveTenant`. */
export function planUndo(wanted: Change, last: Change, present: Properties, leaveTenant = false): UndoPlan {
  const { tenant, byte_rate } = wanted.properties ?? present;
  const hasOtherTenant = tenant?.condition !== present.tenant?.condition;
  const tenantCondition = hasOtherTenant && (leaveTenant || !present.tenant) ? tenant?.condition : undefined;
  const byteRate = byte_rate === present.byte_rate ? undefined : (byte_rate ?? null);
  const plan = (step: UndoPlan['step']): UndoPlan => ({ step, byteRate, tenantCondition });
  if (haveSameFilter(wanted, last) && !leaveTenant && tenantCondition === undefined) {
    if (byteRate !== undefined) return plan('rate');
    if (hasOtherTenant) return plan('only_tenant');
  }
  if (wanted.definition === undefined) return plan('dropped');
  return plan(wanted.definition.enabled ? 'filter' : 'paused');
}

/** The options that turn off what only the `present` revision has. A change would otherwise keep it, or be refused. */
export function optionsOff(wanted: Revision, present: Revision): object {
  const lost = droppedLists(present.beside, wanted.beside);
  return {
    ...Object.fromEntries(lost.map((list) => [list, list === 'hash_context' ? '' : []])),
    ...(tableFormOf(present.beside) && { as_table: tableFormOf(wanted.beside) ?? 'none' }),
  };
}

/** The filter of the change that restores `wanted`. */
export function restoredFilter(wanted: Revision, present: Revision): FilterName | { dialect: string; filter: string } {
  const { filter_id, revision, beside, dialect, filter_text: filter } = wanted;
  // Only a text takes lists, and the service's present secret.
  const named = rewritesRecords(beside) ? { ...beside, dialect, filter } : { filter_id, revision };
  return { ...named, ...optionsOff(wanted, present) };
}

/**
 * Nobody types the lists of an undo, so it mustn't show a field unasked. More records are what it is for. Where the check
 * can't tell, as when it fails or the service is older, only the same lists pass.
 */
export function baresFields({ gains, findings }: Check, present: Revision, next: Revision): boolean {
  const isUntold = findings.some(({ reason }) => reason === 'shows_more' || reason === 'filter_not_checked');
  const differs = (list: string): boolean => JSON.stringify(present.beside[list]) !== JSON.stringify(next.beside[list]);
  return (gains ?? (isUntold ? ['unknown'] : [])).some((kind) => {
    if (kind === 'unknown') return Object.keys(listsIn({ ...present.beside, ...next.beside })).some(differs);
    if (kind === 'hashes') return droppedLists(present.beside, next.beside).includes('hash_context');
    return kind !== 'records';
  });
}

/** The first change after `restored` under which groups may have missed records. `changes` has no rewinds. */
export function firstWrong<One extends Change>(changes: readonly One[], restored: Change): One | undefined {
  return changes.find(
    (one) => one.number > restored.number && (one.after_gap === true || !haveSameFilter(one, restored)),
  );
}

/** True if a rewind would leave the rows that a wrong filter selected. With `upsert`, each gets a tombstone. */
export function needsRebuild({ definition }: Change): boolean {
  return tableFormOf(definition?.beside ?? {}) === 'debezium';
}
