/**
 * Defaults for filter options, such as the codec and the policies
 * (docs/contract/scan-protocol.md §1).
 */
import type { FilterOptions, OptionRules } from './compiled-filter.js';

/** Returns the default options of a language with these rules. */
export function optionDefaults({ codecs, faultPolicy }: OptionRules): FilterOptions {
  return {
    codec: codecs[0]!,
    schemaRefs: [],
    faultPolicy,
    foreignPolicy: 'reject',
    mismatchPolicy: 'reject',
    netCompat: false,
    document: 'payload',
  };
}
