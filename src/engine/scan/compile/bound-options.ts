/** Lists the filter options that are stored with continuation tokens and saved filters, to detect later changes. */
import { FILTER_OPTION_LIST, type OptionName } from '../../../core/options/filter-options.js';
import { savedValues } from '../../filter/dialect/filter-options.js';
import type { LoweredFilter } from '../../filter/ir.js';
import type { FilterTextSpec } from '../plan/spec.js';
import type { SeenSchemas } from './schema-cache.js';

/**
 * The options with a fixed position in the result of {@link optionsOf}. That result is stored, so never add to this
 * list. Two options are listed only to leave them out of the result. `validate` doesn't change which records match, and
 * replicas of 0.9.0 must get the same result for a saved filter although they don't know `cel_version`.
 */
const OPTIONS_BY_PLACE: readonly OptionName[] = [
  'codec',
  'fault_policy',
  'foreign_policy',
  'mismatch_policy',
  'schema_refs',
  'reader_schema',
  'net_compat',
  'document',
  'validate',
  'cel_version',
];

/** Other options are stored by name, and only if set, so that a new option leaves saved filters and tokens valid. */
const OPTIONS_BY_NAME = FILTER_OPTION_LIST.filter(
  ({ name, saved }) => saved !== 'never' && !OPTIONS_BY_PLACE.includes(name),
);

/**
 * Returns everything other than the digest that decides which records are selected
 * (docs/contract/scan-protocol.md §1 "Continuation"). Continuations and saved definitions are bound to its JSON.
 * `schemas` must contain every schema that the filter refers to.
 */
export function optionsOf(filter: FilterTextSpec, lowered: LoweredFilter, schemas: SeenSchemas): unknown[] {
  const { codec, faultPolicy, foreignPolicy, mismatchPolicy, schemaRefs } = lowered;
  const hashes = schemaRefs.map((id) => [id, schemas.find(id)?.hash ?? 'json']);
  if (lowered.readerSchema !== undefined) hashes.push(['reader', schemas.find(lowered.readerSchema)!.hash]);
  return [
    codec === 'auto' ? 'json' : codec,
    faultPolicy,
    foreignPolicy,
    mismatchPolicy,
    hashes,
    ...ownOptions(filter),
    ...savedValues(filter, OPTIONS_BY_NAME),
  ];
}

/** Returns the options that only some dialects have. Empty if the dialect keeps all options inside the filter. */
function ownOptions({ filterOptions }: FilterTextSpec): readonly unknown[] {
  return filterOptions === undefined ? [] : [filterOptions.netCompat, filterOptions.document];
}
