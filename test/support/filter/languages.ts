/** Compiles a filter of any language from its text and options, for the engine tests. */
import { optionDefaults } from '../../../src/engine/filter/dialect/filter-options.js';
import type { FilterOptions } from '../../../src/engine/filter/dialect/compiled-filter.js';
import { compileFilter, DIALECTS } from '../../../src/engine/filter/dialect/dialects.js';
import type { LoweredFilter } from '../../../src/engine/filter/ir.js';
import { cachedRegexEngine } from './regex-engine.js';

/** Compiles a filter under the defaults of its language but for `filterOptions`. */
export function loweredIn(
  dialect: string,
  text: string,
  filterOptions: Partial<FilterOptions> = {},
  takesTextList = false,
): LoweredFilter {
  const rules = DIALECTS.get(dialect)!.filterOptions;
  return compileFilter(dialect, text, {
    strict: false,
    regex: cachedRegexEngine,
    takesTextList,
    ...(rules === null ? {} : { filterOptions: { ...optionDefaults(rules), ...filterOptions } }),
  }).lowered;
}
