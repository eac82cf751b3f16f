/** Describes the `laser` language for the table of dialects (docs/contract/laser-filter.md §1). */
import {
  COMPILED_PATTERNS_MAX,
  FILTER_CANONICAL_BYTES_MAX,
  FILTER_DEPTH_MAX,
  FILTER_HEADER_KEY_BYTES_MAX,
  FILTER_NODES_MAX,
  IN_ITEMS_MAX,
  LITERAL_BYTES_MAX,
  PATH_BYTES_MAX,
  PATH_SEGMENTS_MAX,
  PATTERN_BYTES_MAX,
  REGEX_PROGRAM_BYTES_MAX,
} from '../../../../core/limits/limits.js';
import { toCel } from '../cel/conversions.js';
import type { Dialect } from '../compiled-filter.js';
import { compileLaser } from './compile.js';
import { LASER_VERSION } from './tree.js';

/** `filterOptions` is null because a `laser` document contains its own codec and policies. */
export const laser: Dialect = {
  name: 'laser',
  code: 1,
  versions: [LASER_VERSION],
  limits: {
    canonical_bytes_max: FILTER_CANONICAL_BYTES_MAX,
    nodes_max: FILTER_NODES_MAX,
    depth_max: FILTER_DEPTH_MAX,
    path_segments_max: PATH_SEGMENTS_MAX,
    path_bytes_max: PATH_BYTES_MAX,
    header_key_bytes_max: FILTER_HEADER_KEY_BYTES_MAX,
    in_items_max: IN_ITEMS_MAX,
    literal_bytes_max: LITERAL_BYTES_MAX,
    pattern_bytes_max: PATTERN_BYTES_MAX,
    compiled_patterns_max: COMPILED_PATTERNS_MAX,
    regex_program_bytes_max: REGEX_PROGRAM_BYTES_MAX,
  },
  filterOptions: null,
  compile: compileLaser,
  conversions: { cel: toCel(compileLaser, null) },
};
