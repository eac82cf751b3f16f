/** Compiles a filter of any language from its text and options, for the engine tests. */
import { besideDefaults } from '../../../src/filter/dialect/filter-options.js';
import type { BesideFilter } from '../../../src/filter/dialect/compiled-filter.js';
import { compileFilter, DIALECTS } from '../../../src/filter/dialect/dialects.js';
import type { LoweredFilter } from '../../../src/filter/ir.js';
import { cachedRegexEngine } from './regex-engine.js';

/** Compiles a filter under the defaults of its language but for `beside`. */
export function loweredIn(dialect: string, text: string, beside: Partial<BesideFilter> = {}): LoweredFilter {
  const rules = DIALECTS.get(dialect)!.beside;
  return compileFilter(dialect, text, {
    strict: false,
    regex: cachedRegexEngine,
    ...(rules === null ? {} : { beside: { ...besideDefaults(rules), ...beside } }),
  }).lowered;
}
