/**
 * Chooses the filter that a command gives a view or group: a new filter, a saved filter, or the current one changed.
 *
 * Invariant: a change loses no option of the present filter, unless `--reset-options` or `--saved` asks for that.
 */
import { type Command, Option } from 'commander';
import type { Revision } from '../../client/change.js';
import type { SavedFilters } from '../../client/filters.js';
import type { ViewDefinition, ViewFilter } from '../../client/view.js';
import { refuse } from '../../core/error-codes.js';
import { hasCelVersion1, mayHaveOptionals, takesCelVersion } from '../../core/options/cel-version.js';
import { DELIVERY_OPTIONS, deliveryIn } from '../../core/options/view-options.js';
import type { CheckArguments } from '../check/check-first.js';
import { countOf } from '../command-output.js';
import { type FilterArguments, hasFilter, hasOptions, refuseWithoutFilter } from '../filter-options.js';
import { definitionOf, definitionOptions, filterIdOf } from './saved-filter.js';

export const APPLIES_FROM_NOW = "The new filter applies from each consumer's position on. Nothing is read again.";

export interface ChoiceArguments extends FilterArguments, CheckArguments {
  readonly saved?: string;
  readonly revision?: string;
  readonly resetOptions?: true;
}

/** Adds the `[file]` argument and the options that choose a filter, such as `--where` and `--saved`. */
export function choiceOptions(command: Command): Command {
  return definitionOptions(command)
    .argument('[file]', 'filter file, - for standard input')
    .option('--saved <filter>', 'name or id of a saved filter, instead of --where or a file')
    .option('--revision <number>', 'revision of the saved filter; default: the latest');
}

export function resetOption(): Option {
  return new Option(
    '--reset-options',
    'reset the filter options that you leave out to their defaults, instead of keeping them',
  );
}

/** Returns the filter that the arguments describe. `present` is the filter that it replaces, if any. */
export async function chosenFilter(
  filters: SavedFilters,
  file: string | undefined,
  options: ChoiceArguments,
  present?: Revision,
): Promise<ViewFilter> {
  const { saved, revision } = options;
  const isOwn =
    hasFilter(file, options) ||
    (present !== undefined && saved === undefined && (hasOptions(options) || options.resetOptions === true));
  if (isOwn === (saved !== undefined))
    refuse('invalid_request', 'Give either a file or --saved or --where, but only one of them.');
  if (saved === undefined) {
    if (revision !== undefined)
      refuse('invalid_request', '--revision goes with --saved. Leave it out when you give --where or a file.');
    return present === undefined ? definitionOf(file, options) : changedFilter(present, file, options);
  }
  refuseWithoutFilter(options);
  const number = revision === undefined ? undefined : countOf(revision, '--revision');
  const filter_id = await filterIdOf(filters, saved);
  return { filter_id, revision: number ?? (await filters.one(filter_id)).revision };
}

/**
 * Returns the current filter, `present`, with the text and options from the command line applied. `--reset-options`
 * drops the old options, except those that shape the delivered records, such as `hide`, `hash` and `as_table`.
 */
export function changedFilter(present: Revision, file: string | undefined, options: ChoiceArguments): ViewDefinition {
  const written = definitionOf(file, options, present);
  // The version belongs to the text. The service would keep it anyway, but a preview must be told.
  const mayBeSame =
    written.filter === present.filter_text ||
    (takesCelVersion(written.dialect) && mayHaveOptionals(String(written.filter)));
  const given = mayBeSame && hasCelVersion1(present) ? { cel_version: 1, ...written } : written;
  // `--hash ''` also removes `hash_context`, because the service rejects a context when no field is hashed.
  const { hash_context: _context, ...withoutContext } = present.beside;
  const kept = options.hash === '' ? withoutContext : present.beside;
  if (options.resetOptions === true) return { ...deliveryIn(kept), ...given };
  if ((given.dialect ?? present.dialect) !== present.dialect) {
    refuse(
      'invalid_request',
      `The present filter is written in ${present.dialect}, and its options don't carry over to another language. Add --reset-options, and the options that you want.`,
    );
  }
  const { codec, schema_refs, reader_schema } = present.beside;
  if ((given.codec ?? codec) !== codec && (schema_refs ?? reader_schema) !== undefined) {
    refuse(
      'invalid_request',
      'The present filter names schemas for its codec. Add --reset-options, and the options that you want with the new codec.',
    );
  }
  return { ...kept, dialect: present.dialect, ...given };
}

/** Leaves out the flags that say how a view delivers its matches, such as `--hide`. */
export function withoutHidingFlags(flags: ChoiceArguments): ChoiceArguments {
  return Object.fromEntries(
    Object.entries(flags).filter(([flag]) => !DELIVERY_OPTIONS.some(({ key }) => key === flag)),
  );
}
