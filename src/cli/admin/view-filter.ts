/**
 * The filter that `view create` and `view change` send, with its lists or as a view of faults.
 *
 * Invariant: a change loses no list unless its flag is given as empty, not even with `--reset-options` or `--saved`.
 */
import type { Command } from 'commander';
import * as hiding from '../../server/catalog/views/hiding.js';
import type { SavedFilters } from '../../client/filters.js';
import type { ViewFaults, ViewFilter, ViewLists } from '../../client/view.js';
import { refuse } from '../../core/error-codes.js';
import { hidesFields } from '../../core/options/filter-options.js';
import { deliveryIn } from '../../core/options/view-options.js';
import type { ViewStatus } from '../../api/views.js';
import { widenOption } from '../check/check-first.js';
import { hasFilter, hasOptions } from '../filter-options.js';
import { optionFlags, optionsFrom } from '../option-flags.js';
import {
  changedFilter,
  type ChoiceArguments,
  choiceOptions,
  chosenFilter,
  withoutHidingFlags,
} from './chosen-filter.js';
import { definitionOf } from './saved-filter.js';

export function viewChoiceOptions(command: Command): Command {
  return optionFlags(consentOptions(choiceOptions(command)), ({ scope }) => scope === 'view');
}

export function consentOptions(command: Command): Command {
  return widenOption(command).option(
    '--leave-tenant',
    "say that a tenant's view is to be that no longer, and may get other tenants' records",
  );
}

/** Returns undefined without `--faults-of`. */
export function chosenFaults(
  file: string | undefined,
  { faultsOf, ...others }: ChoiceArguments,
): ViewFaults | undefined {
  if (faultsOf === undefined) return undefined;
  if (hasFilter(file, others) || hasOptions(others) || (others.saved ?? others.revision) !== undefined)
    refuse('invalid_request', 'A view of faults has no filter, lists or options of its own. Give only --faults-of.');
  return { faults_of: faultsOf };
}

/** With lists and no filter it sends no text, so that the check can tell that from a filter for every record. */
export async function newViewFilter(
  filters: SavedFilters,
  file: string | undefined,
  options: ChoiceArguments,
): Promise<ViewFilter | ViewLists> {
  const hasText = hasFilter(file, options) || (options.saved ?? options.revision) !== undefined;
  if (hasText || !hidesFields(optionsFrom(options))) return chosenViewFilter(filters, file, options);
  const { filter: _filter, ...lists } = definitionOf(file, { ...options, where: hiding.EVERY_RECORD });
  return lists;
}

/** `status` is that of the view that is changed. */
export async function chosenViewFilter(
  filters: SavedFilters,
  file: string | undefined,
  options: ChoiceArguments,
  status?: ViewStatus,
): Promise<ViewFilter> {
  const lists = deliveryIn(optionsFrom(options));
  const present = status?.revision;
  if (options.saved !== undefined) {
    hiding.checkListsOfSaved(lists);
    if (present !== undefined) hiding.checkListsNamed(status!.name, present.beside, lists);
    return { ...(await chosenFilter(filters, file, withoutHidingFlags(options))), ...lists };
  }
  // The same filter again is a change too: it takes the service's present secret.
  if (!hasFilter(file, options) && options.revision === undefined && present?.beside['hash'] !== undefined)
    return changedFilter(present, file, options);
  return chosenFilter(filters, file, options, present);
}
