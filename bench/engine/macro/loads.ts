/** Parts of the scan requests that several benchmarks send. */
import type { FilterDocument } from '../../../test/support/datasets/orbit-filters.js';

/** The name of the log in the store `data`. */
export const LOG = 'orbit.log';

/** The stored log as a segment of a request. */
export const STORED_SEGMENTS = [{ format: 'iggy', store: 'data', path: LOG, sealed: true }];

export function filterEntry(filter: FilterDocument, id = 'filter'): { id: string; filter_text: string } {
  return { id, filter_text: JSON.stringify(filter) };
}
