/** A filter's text and options: taken from a revision, written out, and compared. */
import type { FilterDefinition, Revision, Winnow } from '../../client/client.js';
import {
  FIELD_LIST_NAMES,
  type FieldLists,
  type HidingOptions,
  readingOptionsOf,
} from '../../core/options/filter-options.js';
import { deliveryIn, withoutLists } from '../../core/options/view-options.js';
import type { Params } from '../parts/address.js';
import type { Session } from '../parts/session.js';
import { typedAs } from '../search/question.js';

export { withoutLists };

export type FaultPolicyName = NonNullable<FilterDefinition['fault_policy']>;

export const EVERY_RECORD: FilterDefinition = { dialect: 'cel', filter: 'true' };

const USUAL_OPTION = /^(\w+: undefined|dialect: cel|codec: auto|as_table: none|\w+_policy: (stop|reject))$/;

export function definitionOf({ dialect, filter_text: filter, beside }: Revision): FilterDefinition {
  return { ...beside, dialect, filter };
}

/** Returns those of a view's lists that aren't empty. */
export function listsOf(filter: object = {}): FieldLists {
  const lists: FieldLists = filter;
  return Object.fromEntries(FIELD_LIST_NAMES.flatMap((name) => (lists[name]?.length ? [[name, lists[name]]] : [])));
}

/** Returns those lists, and the context of the hashes if there is one. */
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

/** True if its options deliver records that it hasn't judged. */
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
  const { filter: _text, schemas: _schemas, validate: _validate, ...others } = rest;
  const hasOtherOptions = Object.values(others).some((value) => value !== undefined);
  if (dialect !== 'cel' || hasOtherOptions || hasPassPolicy(filter)) return undefined;
  return { ...typedAs('filter', textOf(filter)), codec: codec === 'auto' ? undefined : codec };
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
 * Starts an empty filter in a language, with all that it takes of a valid filter's options. The language's defaults
 * could lose records: `net` drops the faults at which the others stop.
 */
export function emptyIn({ capabilities }: Session, dialect: string, like: FilterDefinition): FilterDefinition {
  const { beside, codecs } = capabilities.dialect_details.find(({ name }) => name === dialect)!;
  const options = { fault_policy: 'stop', ...(like.dialect === 'laser' && JSON.parse(textOf(like))), ...like };
  const unfit = codecs.includes(options.codec) ? {} : readingOptionsOf(options);
  const kept = beside.filter((name) => !(name in unfit) && String(options[name] ?? '') !== '');
  return { ...Object.fromEntries(kept.map((name) => [name, options[name]])), ...deliveryIn(like), dialect, filter: '' };
}

/** Returns undefined for a language that has the policy inside the filter. */
export function policyOf(
  { capabilities }: Session,
  { dialect, fault_policy }: FilterDefinition,
): FaultPolicyName | undefined {
  const details = capabilities.dialect_details.find(({ name }) => name === dialect);
  return details?.beside.includes('fault_policy') ? (fault_policy ?? (dialect === 'net' ? 'drop' : 'stop')) : undefined;
}

/** A sample would end at the first record that stops the filter. This one counts such records, and reads on. */
export function forSample(session: Session, filter: FilterDefinition = EVERY_RECORD): FilterDefinition {
  return withoutLists<FilterDefinition>(
    policyOf(session, filter) === 'stop' ? { ...filter, fault_policy: 'drop' } : filter,
  );
}

/** Splits `text` into the words that it starts with like `other`, the rest, and the words that both end with. */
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
