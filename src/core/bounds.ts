/** The partitions and offsets at which a filter may select a record, as plain data (`filter/advice/bounds.ts`). */

/** Half-open, and empty unless `start < end`. */
export interface NumberRange {
  readonly start: number;
  readonly end: number;
}

export type Bounds =
  | { readonly offsets: NumberRange }
  | { readonly partitions: readonly NumberRange[] }
  | { readonly all: readonly Bounds[] }
  | { readonly any: readonly Bounds[] };

const ALL: NumberRange = { start: 0, end: Infinity };
const NONE: NumberRange = { start: 0, end: 0 };

/** Returns one range that covers the bounds in a partition. If it is empty, it ends at 0. */
export function offsetsWithin(bounds: Bounds | undefined, partition: number): NumberRange {
  if (bounds === undefined) return ALL;
  if ('offsets' in bounds) return bounds.offsets;
  if ('partitions' in bounds)
    return bounds.partitions.some(({ start, end }) => partition >= start && partition < end) ? ALL : NONE;
  if ('any' in bounds) return hullOf(bounds.any.map((one) => offsetsWithin(one, partition)));
  return bounds.all.map((one) => offsetsWithin(one, partition)).reduce(overlapOf, ALL);
}

/** Returns the smallest range that covers all these. */
export function hullOf(ranges: readonly NumberRange[]): NumberRange {
  const filled = ranges.filter(({ start, end }) => start < end);
  if (filled.length === 0) return NONE;
  return { start: Math.min(...filled.map(({ start }) => start)), end: Math.max(...filled.map(({ end }) => end)) };
}

function overlapOf(a: NumberRange, b: NumberRange): NumberRange {
  const [start, end] = [Math.max(a.start, b.start), Math.min(a.end, b.end)];
  return start < end ? { start, end } : NONE;
}
