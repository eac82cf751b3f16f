/**
 * Defaults for the settings that a request gives beside a filter, such as its codec and policies
 * (docs/contract/scan-protocol.md §1).
 */
import type { BesideFilter, BesideRules } from './compiled-filter.js';

/** Returns the default settings of a language with these rules. */
export function besideDefaults({ codecs, faultPolicy }: BesideRules): BesideFilter {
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
