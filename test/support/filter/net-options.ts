/** Options under which tests compile filters of the `net` language: strict mode unless they say otherwise. */
import { optionDefaults } from '../../../src/engine/filter/dialect/filter-options.js';
import type { FilterOptions, CompileOptions } from '../../../src/engine/filter/dialect/compiled-filter.js';
import { NET_OPTIONS } from '../../../src/engine/filter/dialect/net/compile.js';
import type { RegexEngine } from '../../../src/engine/filter/text/regex.js';

/** The language has no patterns; whoever asks for one is wrong. */
function refusePattern(pattern: string): never {
  throw new Error(`a pattern where there are none: ${pattern}`);
}

const noPatterns: RegexEngine = { compile: refusePattern, compileBriefly: refusePattern };

export function netOptions(
  filterOptions: Partial<FilterOptions> = {},
  options: Partial<Omit<CompileOptions, 'filterOptions'>> = {},
): CompileOptions {
  return {
    strict: false,
    regex: noPatterns,
    filterOptions: { ...optionDefaults(NET_OPTIONS), ...filterOptions },
    ...options,
  };
}
