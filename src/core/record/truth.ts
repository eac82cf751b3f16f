/**
 * The three truth values of a filter (docs/contract/laser-filter.md §3). They are small integers, so the scan loop only
 * compares numbers.
 *
 * Invariant: the numbers never change their meaning. They index `TRUTH_NAMES`, which has the names used on the wire.
 */

/** A filter or predicate does not hold. */
export const NO_MATCH = 0;
/** A filter or predicate holds. */
export const MATCH = 1;
/** Neither: the record lacks what the predicate reads, or has it in a type that cannot be compared. */
export const UNKNOWN = 2;

/** One of {@link NO_MATCH}, {@link MATCH}, {@link UNKNOWN}. */
export type Truth = 0 | 1 | 2;

/** Wire spelling of each truth, by its number. */
export const TRUTH_NAMES = ['no_match', 'match', 'unknown'] as const;

/** `not`: swaps match and no match, keeps unknown. */
export function negate(truth: Truth): Truth {
  return truth === UNKNOWN ? UNKNOWN : truth === MATCH ? NO_MATCH : MATCH;
}
