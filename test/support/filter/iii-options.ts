/** The options that tests pass along with `iii` filters. */
import { besideDefaults } from '../../../src/filter/dialect/filter-options.js';
import type { BesideFilter } from '../../../src/filter/dialect/compiled-filter.js';
import { III_BESIDE } from '../../../src/filter/dialect/iii/compile.js';

/** The defaults of the language, and what a test says otherwise. */
export function iiiBeside(more: Partial<BesideFilter> = {}): BesideFilter {
  return { ...besideDefaults(III_BESIDE), ...more };
}
