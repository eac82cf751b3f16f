/** Describes the `cel` language for the table of dialects (docs/contract/expressions.md). */
import { CEL_LIMITS } from '../../../../core/limits/expression-limits.js';
import {
  COMPILED_PATTERNS_MAX,
  FILTER_HEADER_KEY_BYTES_MAX,
  PATTERN_BYTES_MAX,
  REGEX_PROGRAM_BYTES_MAX,
} from '../../../../core/limits/limits.js';
import type { Path } from '../../../../core/record/path.js';
import type { Dialect } from '../compiled-filter.js';
import { fieldText, literalText } from './canonical.js';
import { CEL_OPTIONS, compileCel } from './compile.js';
import { FROM_CEL } from './conversions.js';
import { fieldOf, nestedFieldOf } from './field-paths.js';
import { rewriteForeignSyntax } from './hints/habits.js';
import { PAYLOAD_NAMES } from './hints/other-names.js';
import { suspectsOf } from './hints/suspects.js';
import { TENANCY } from './tenancy.js';

export const cel: Dialect = {
  name: 'cel',
  code: 4,
  versions: [1, 2],
  limits: {
    ...CEL_LIMITS,
    header_key_bytes_max: FILTER_HEADER_KEY_BYTES_MAX,
    pattern_bytes_max: PATTERN_BYTES_MAX,
    compiled_patterns_max: COMPILED_PATTERNS_MAX,
    regex_program_bytes_max: REGEX_PROGRAM_BYTES_MAX,
  },
  filterOptions: CEL_OPTIONS,
  isPlainText: true,
  compile: compileCel,
  conversions: FROM_CEL,
  suspectsOf,
  writing: { fieldText, fieldOf, nestedFieldOf, meantField, literalText },
  tenancy: TENANCY,
};

function meantField(text: string): { root: string; path: Path } | undefined {
  const [first, ...rest] = text.split('.');
  const meant = rewriteForeignSyntax(PAYLOAD_NAMES.has(first) ? ['record.value', ...rest].join('.') : text);
  return meant === undefined ? undefined : fieldOf(meant);
}
