/**
 * Filters of `net`, `iii` and `cel` over the dataset `orbit`, as a request writes them.
 */
import type { FilterDocument } from './orbit-filters.js';

/** A filter and its options in a request. */
export interface FilterEntry {
  readonly dialect: 'net' | 'iii' | 'cel';
  readonly filter_text: string;
  /** The payloads of `orbit` are no observer documents, but what happened: the `input` of one. */
  readonly document?: 'input';
  readonly codec?: string;
  readonly schema_refs?: readonly number[];
  readonly fault_policy: 'drop';
}

/** A filter of any language: a `laser` document, or an entry. */
export type AnyFilter = FilterDocument | FilterEntry;
