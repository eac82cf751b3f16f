/** The limits on the lines that workers print for `winnow grep`. The command prints what exceeds them, one at a time. */
import type { Frame } from '../../segment/frame.js';

/** The longest record, and the longest printed line. It is half of a page of lines. */
export const LINE_BYTES_MAX = 512 * 1024;

/**
 * A line may be this many times as long as its record. The command holds all lines of a 4 MiB chunk at once, and long
 * names in a schema or in `--select` could otherwise turn those into gigabytes.
 */
const GROWTH_MAX = 16;

export function printedBytesMax({ frameStart, frameEnd }: Frame): number {
  return Math.min(GROWTH_MAX * (frameEnd - frameStart), LINE_BYTES_MAX);
}
