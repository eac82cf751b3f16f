/** The options that tests pass along with `iii` filters. */
import { optionDefaults } from '../../../src/engine/filter/dialect/filter-options.js';
import type { FilterOptions } from '../../../src/engine/filter/dialect/compiled-filter.js';
import { III_OPTIONS } from '../../../src/engine/filter/dialect/iii/compile.js';

/** The defaults of the language, and what a test says otherwise. */
export function iiiFilterOptions(more: Partial<FilterOptions> = {}): FilterOptions {
  return { ...optionDefaults(III_OPTIONS), ...more };
}
