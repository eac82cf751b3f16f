/**
 * The filter that `view create` and `view change` send, with its lists or as a view of faults.
 *
 * Invariant: a change loses no list unless its flag is given as empty, not even with `--reset-options` or `--saved`.
 */
import type { Command } from 'commander';
import * as hiding from '../../catalog/views/hiding.js';
import type { SavedFilters } from '../../client/filters.js';
import type { ViewFaults, ViewFilter } from '../../client/view.js';
import { refuse } from '../../core/error-codes.js';
import { hidesFields } from '../../core/options/filter-options.js';
import type { ViewStatus } from '../../wire/views.js';
import { hasFilter, hasOptions } from '../filter-options.js';
import { optionFlags, optionsFrom } from '../option-flags.js';
import { changedFilter, type ChoiceArguments, choiceOptions, chosenFilter } from './chosen-filter.js';

export function viewChoiceOptions(command: Command): Command {
  return optionFlags(choiceOptions(command), ({ scope }) => scope === 'view');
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

/** `status` is that of the view that is changed. */
export async function chosenViewFilter(
  filters: SavedFilters,
  file: string | undefined,
  options: ChoiceArguments,
  status?: ViewStatus,
): Promise<ViewFilter> {
  const lists = hiding.listsIn(optionsFrom(options));
  const present = status?.revision;
  if (options.saved !== undefined) {
    hiding.checkListsOfSaved(lists);
    if (present !== undefined) hiding.checkListsNamed(status!.name, present.beside, lists);
    return { ...(await chosenFilter(filters, file, hiding.withoutLists(options))), ...lists };
  }
  if (!hasFilter(file, options) && options.revision === undefined) {
    if (status === undefined && hidesFields(lists))
      return chosenFilter(filters, file, { ...options, where: hiding.EVERY_RECORD });
    // The same filter again is a change too: it takes the service's present secret.
    if (present?.beside['hash'] !== undefined) return changedFilter(present, file, options);
  }
  return chosenFilter(filters, file, options, present);
}
