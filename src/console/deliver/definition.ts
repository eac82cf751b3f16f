/** A filter's text and options: taken from a revision, written out, and compared. */
import type { FilterDefinition, Revision, Winnow } from '../../client/client.js';
import {
  FIELD_LIST_NAMES,
  type FieldLists,
  type HidingOptions,
  readingOptionsOf,
} from '../../core/options/filter-options.js';
import { filterOfSaved } from '../../core/options/saved-filter.js';
import { deliveryIn, withoutLists } from '../../core/options/view-options.js';
import type { Params } from '../parts/address.js';
import type { Session } from '../parts/session.js';
import { typedAs } from '../search/question.js';

export { withoutLists };

export type FaultPolicyName = NonNullable<FilterDefinition['fault_policy']>;

export const EVERY_RECORD: FilterDefinition = { dialect: 'cel', filter: 'true' };

const USUAL_OPTION = /^(\w+: (undefined)?|dialect: cel|codec: auto|as_table: none|\w+_policy: (stop|reject))$/;

export function definitionOf(revision: Revision): FilterDefinition {
  return filterOfSaved(revision);
}

/** Returns a view's lists of field paths (`keep`, `hide`, `hash`), without the empty ones. */
export function listsOf(filter: object = {}): FieldLists {
  const lists: FieldLists = filter;
  return Object.fromEntries(FIELD_LIST_NAMES.flatMap((name) => (lists[name]?.length ? [[name, lists[name]]] : [])));
}

/** Returns the result of `listsOf`, plus `hash_context` if it is set. */
export function hidingOf(filter: object = {}): HidingOptions {
  const { hash_context }: HidingOptions = filter;
  return { ...listsOf(filter), ...(hash_context && { hash_context }) };
}

export async function readRevision(winnow: Winnow, filterId: number, revision: number): Promise<Revision> {
  const [found] = await winnow.filters.revisions(filterId, { before_id: revision + 1, page_size: 1 });
  if (found?.revision !== revision) throw new Error(`Filter ${filterId} has no revision ${revision}.`);
  return found;
}

export function textOf({ filter }: FilterDefinition): string {
  return typeof filter === 'string' ? filter : JSON.stringify(filter);
}

/** True if a policy is `pass`, which delivers records that the filter couldn't evaluate. */
export function hasPassPolicy({ fault_policy, foreign_policy, mismatch_policy }: FilterDefinition): boolean {
  return [fault_policy, foreign_policy, mismatch_policy].includes('pass');
}

/** The parameters of a search with this filter. Undefined if the search screen can't run it as it is saved. */
export function searchParamsOf(filter: FilterDefinition): Params | undefined {
  const {
    dialect,
    codec,
    fault_policy: _fault,
    foreign_policy: _foreign,
    mismatch_policy: _mismatch,
    ...rest
  } = withoutLists(filter);
  const { filter: _text, schemas: _schemas, validate: _validate, cel_version, ...others } = rest;
  const hasOtherOptions = Object.values(others).some((value) => value !== undefined);
  if (dialect !== 'cel' || hasOtherOptions || hasPassPolicy(filter)) return undefined;
  return {
    ...typedAs('filter', textOf(filter)),
    codec: codec === 'auto' ? undefined : codec,
    cel1: cel_version === 1 ? textOf(filter) : undefined,
  };
}

/** Writes the options that aren't the usual ones, such as `codec: avro, fault_policy: drop`. */
export function optionsText({ filter: _text, schemas: _schemas, ...options }: FilterDefinition): string {
  const texts = Object.entries(options).map(([name, value]) => `${name}: ${String(value)}`);
  return texts
    .filter((text) => !USUAL_OPTION.test(text))
    .toSorted()
    .join(', ');
}

/** Gives `next` the options of `before` that it doesn't set. Only a view's own options carry over to another language. */
export function withOptionsOf(before: FilterDefinition | undefined, next: FilterDefinition): FilterDefinition {
  return before?.dialect === next.dialect ? { ...before, ...next } : { ...deliveryIn(before), ...next };
}

/**
 * Returns an empty filter in `dialect`, with those options of the valid filter `like` that the dialect accepts. The
 * dialect's defaults could lose records: `net` drops a record that it can't evaluate, where the others stop.
 */
export function emptyIn({ capabilities }: Session, dialect: string, like: FilterDefinition): FilterDefinition {
  const { beside, codecs } = capabilities.dialect_details.find(({ name }) => name === dialect)!;
  const options = { fault_policy: 'stop', ...(like.dialect === 'laser' && JSON.parse(textOf(like))), ...like };
  const unfit = codecs.includes(options.codec) ? {} : readingOptionsOf(options);
  const kept = beside.filter((name) => !(name in unfit) && String(options[name] ?? '') !== '');
  return { ...Object.fromEntries(kept.map((name) => [name, options[name]])), ...deliveryIn(like), dialect, filter: '' };
}

/** Returns the fault policy, or undefined for a dialect that sets the policy in the filter's text. */
export function policyOf(
  { capabilities }: Session,
  { dialect, fault_policy }: FilterDefinition,
): FaultPolicyName | undefined {
  const details = capabilities.dialect_details.find(({ name }) => name === dialect);
  return details?.beside.includes('fault_policy') ? (fault_policy ?? (dialect === 'net' ? 'drop' : 'stop')) : undefined;
}

/** Adapts a filter for sampling: hides no fields, and counts records that it can't evaluate instead of stopping. */
export function forSample(session: Session, filter: FilterDefinition = EVERY_RECORD): FilterDefinition {
  return withoutLists<FilterDefinition>(
    policyOf(session, filter) === 'stop' ? { ...filter, fault_policy: 'drop' } : filter,
  );
}

/** Splits `text` by words into the prefix that it shares with `other`, the differing middle, and the shared suffix. */
export function differingPart(text: string, other: string): [start: string, own: string, end: string] {
  const [own, others] = [wordsOf(text), wordsOf(other)];
  const most = Math.min(own.length, others.length);
  let [start, end] = [0, 0];
  while (start < most && own[start] === others[start]) start++;
  while (start + end < most && own.at(-1 - end) === others.at(-1 - end)) end++;
  const last = own.length - end;
  return [own.slice(0, start).join(''), own.slice(start, last).join(''), own.slice(last).join('')];
}

function wordsOf(text: string): string[] {
  return text.match(/"[^"]*"|[\p{L}\p{N}_]+|[=!<>&|]+|./gsu) ?? [];
}
