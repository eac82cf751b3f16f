/**
 * Builds the filter that `view create` and `view change` send. It may have *lists*, the fields in `--keep`, `--hide`
 * and `--hash`. With `--faults-of` it names another view instead, to deliver the records on which that view fails.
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
    "confirm that the view no longer belongs to one tenant, and may get other tenants' records",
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

/**
 * Returns a new view's filter. Given only lists, it omits the filter text, so that the service's check can tell this
 * case from an explicit filter that matches every record.
 */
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

/** `status` is the current status of the view being changed. It is absent for a new view. */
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
  // If the view hashes fields, resending the same filter is a change too: it picks up the service's current secret.
  if (!hasFilter(file, options) && options.revision === undefined && present?.beside['hash'] !== undefined)
    return changedFilter(present, file, options);
  return chosenFilter(filters, file, options, present);
}
