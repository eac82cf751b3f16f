/**
 * Keeps a view from losing `keep`, `hide` and `hash` by accident. These options are the *lists* of fields that the view
 * keeps, removes or hashes in each record (docs/contract/hidden-fields.md, "The lists").
 */
import { refuse } from '../../../core/error-codes.js';
import {
  FIELD_LIST_NAMES,
  type FieldLists,
  type HidingOptions,
  rewritesRecords,
} from '../../../core/options/filter-options.js';
import { type DeliveryOptions, droppedLists } from '../../../core/options/view-options.js';
import { commandText } from '../../../core/shell-word.js';
import type { Finding } from '../../../api/filter-request.js';
import { note } from '../../../api/findings.js';

export { droppedLists, listsIn, withoutLists } from '../../../core/options/view-options.js';

/** The filter expression of a view that is given field lists but no filter. */
export const EVERY_RECORD = 'true';

export function namesList(lists: FieldLists): boolean {
  return FIELD_LIST_NAMES.some((name) => lists[name] !== undefined);
}

/** Throws `conflict` if the new filter omits a list or `hash_context` that the view has. `hide = []` is allowed. */
export function checkListsNamed(view: string, before: HidingOptions, after: HidingOptions): void {
  const all = droppedLists(before, after);
  if (all.length === 0) return;
  const dropped = all.filter((name) => name !== 'hash_context');
  if (dropped.length === 0) refuseLostContext(view);
  const detail =
    `The view ${view} hides fields with ${dropped.join(' and ')}, and the new filter would deliver them. ` +
    "Repeat the lists, which a saved filter can't have. To stop hiding, give empty ones: " +
    `${dropped.map((name) => `${name} = []`).join(', ')} (${dropped.map((name) => `--${name} ''`).join(' ')}).`;
  refuse('conflict', detail);
}

function refuseLostContext(view: string): never {
  const detail =
    `The view ${view} has a hash_context. Without it, all hashes change, and can be joined with those of other ` +
    `views. Repeat it, or to remove it, give an empty one: hash_context = "" (--hash-context '').`;
  refuse('conflict', detail);
}

/**
 * For a request that uses a saved filter. Throws if it also sets a field list, `hash_context` or `as_table`. An empty
 * list is allowed, and means that the view stops hiding those fields.
 */
export function checkListsOfSaved(lists: DeliveryOptions): void {
  if (!rewritesRecords(lists) && !lists.hash_context) return;
  const detail =
    "Only a view's own filter takes keep, hide, hash, hash_context and as_table. Give the saved filter's text instead.";
  refuse('invalid_request', detail);
}

export function notPrivateWarning(view: string, topic: string): Finding {
  const hint =
    `The view ${view} hides fields, but isn't private. Its consumers need Read on ${topic}, and can read those ` +
    `fields there. A private view prevents that. It needs authentication at the broker, and ${topic} in ` +
    `kafka.private_bases. Once you have both, run \`${commandText('winnow view delete', [view])}\` if the view ` +
    'exists, and create it with --private.';
  return note('not_private', hint);
}
