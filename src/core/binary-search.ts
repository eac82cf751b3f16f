/** Binary search over positions. Loops that run for each record have their own, because a closure would allocate. */

/** Returns the first of `count` positions for which `isReached` is true, or `count`. It must be true for all later ones. */
export function findFirstIndex(count: number, isReached: (index: number) => boolean): number {
  let low = 0;
  for (let high = count; low < high;) {
    const middle = (low + high) >>> 1;
    if (isReached(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** Returns the index of the first of the sorted `ranges` that begins after `offset`, or their number. */
export function indexAfter(ranges: readonly { readonly from: number }[], offset: number): number {
  // PERF: most lookups are for the last range.
  if (ranges.length === 0 || ranges[ranges.length - 1]!.from <= offset) return ranges.length;
  return findFirstIndex(ranges.length, (index) => ranges[index]!.from > offset);
}
