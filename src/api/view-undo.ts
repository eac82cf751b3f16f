/**
 * The rules for restoring an earlier definition of a view, shared by `winnow view undo` and the console. Each writes
 * its own messages. The types declare only those members of a status or history that the rules read.
 */
import { filterOfSaved, type SavedFilter } from '../core/options/saved-filter.js';
import { withNamedCelVersion } from '../core/options/cel-version.js';
import { rewritesRecords, tableFormOf } from '../core/options/filter-options.js';
import { droppedLists } from '../core/options/view-options.js';

interface FilterName {
  readonly filter_id: number;
  readonly revision: number;
}

interface Revision extends FilterName, SavedFilter {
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

export interface UndoPlan {
  /** `rate` sets only the byte rate, and `filter` makes a change. The others say why nothing can be done. */
  readonly step: 'rate' | 'filter' | 'only_tenant' | 'dropped' | 'paused';
  /** The new rate: null removes it, and undefined leaves it unchanged. An undefined `tenantCondition` does the same. */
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
  const { filter_id, revision, beside } = wanted;
  // To hide fields, send the filter as text: only then are the field lists and the current hash secret applied.
  const named = rewritesRecords(beside) ? withNamedCelVersion(filterOfSaved(wanted), present) : { filter_id, revision };
  return { ...named, ...optionsOff(wanted, present) };
}

/** The first change after `restored` under which groups may have missed records. `changes` has no rewinds. */
export function findFirstWrongChange<One extends Change>(changes: readonly One[], restored: Change): One | undefined {
  return changes.find(
    (one) => one.number > restored.number && (one.after_gap === true || !haveSameFilter(one, restored)),
  );
}

/** True if a rewind would leave wrongly selected rows in consumers' tables. With `upsert`, they get tombstones. */
export function needsRebuild({ definition }: Change): boolean {
  return tableFormOf(definition?.beside ?? {}) === 'debezium';
}
