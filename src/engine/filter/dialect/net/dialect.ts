/**
 * Describes the `net` language for the table of dialects (docs/contract/net-filter.md,
 * docs/contract/scan-protocol.md §1).
 */
import { NET_FILTERS_MAX, NET_TEXT_BYTES_MAX, NET_TEXT_DEPTH_MAX } from '../../../../core/limits/limits.js';
import { toCel } from '../cel/conversions.js';
import type { Dialect } from '../compiled-filter.js';
import { compileNet, NET_OPTIONS } from './compile.js';
import { netToLaser } from './to-laser.js';

/** The filter language of the Net event bus. It only tests equality, and a test is true or false, never unknown. */
export const net: Dialect = {
  name: 'net',
  code: 2,
  versions: [1],
  limits: {
    canonical_bytes_max: NET_TEXT_BYTES_MAX,
    filter_objects_max: NET_FILTERS_MAX,
    text_depth_max: NET_TEXT_DEPTH_MAX,
  },
  filterOptions: NET_OPTIONS,
  compile: compileNet,
  conversions: { laser: netToLaser, cel: toCel(compileNet, NET_OPTIONS) },
};
