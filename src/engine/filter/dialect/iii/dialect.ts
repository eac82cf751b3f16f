/** Describes the `iii` language for the table of dialects (docs/contract/iii-filter.md). */
import { III_LIMITS } from '../../../../core/limits/limits.js';
import { toCel } from '../cel/conversions.js';
import type { Dialect } from '../compiled-filter.js';
import { compileIii, III_OPTIONS } from './compile.js';

export const iii: Dialect = {
  name: 'iii',
  code: 3,
  versions: [1],
  limits: III_LIMITS,
  filterOptions: III_OPTIONS,
  compile: compileIii,
  conversions: { cel: toCel(compileIii, III_OPTIONS) },
};
