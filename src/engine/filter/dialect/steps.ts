/**
 * Converts a path whose segments may be keys or indexes (docs/contract/net-filter.md §3,
 * docs/contract/iii-filter.md §2) to a `ValueSource`.
 *
 * Leading segments that can only be keys become a `Path`, which the payload parsers follow without allocating. From the
 * first segment that may be an index or exceeds the limits of a `Path`, the remaining segments become `steps`, which
 * are followed inside the value at that path. For example, `order.items.0.sku` becomes the path `order.items` and the
 * steps `0` and `sku`. Where the path is split only affects speed.
 */
import { PATH_BYTES_MAX, PATH_SEGMENTS_MAX } from '../../../core/limits/limits.js';
import type { Step, ValueSource } from '../ir.js';

/** The source of a payload path whose segments are `steps`; `written` is the path as the filter spells it. */
export function payloadSource(steps: readonly Step[], written: string): ValueSource {
  const path: string[] = [];
  let bytes = 0;
  for (const { key, index } of steps) {
    bytes += Buffer.byteLength(key);
    // A `Path` is identified by its text, which can't express an empty key (docs/contract/laser-filter.md §2).
    if (index >= 0 || key === '' || path.length === PATH_SEGMENTS_MAX || bytes > PATH_BYTES_MAX) break;
    path.push(key);
  }
  if (path.length === steps.length) return { from: 'payload', path, written };
  return { from: 'within', path, steps: steps.slice(path.length), written };
}
