/**
 * The limits that the language `iii` sets for every engine (docs/contract/iii-filter.md §6). Only those that are lower
 * than our own `III_LIMITS` are here.
 */
export const III_LANGUAGE_LIMITS = {
  /** The size of the filter without white space, in UTF-8. A normal form is exempt. */
  sourceBytes: 8192,
  /** The outer filter is 1. Each `$or` member, `$not` and `$any` operand adds one. */
  depth: 8,
  /** `$eq` … `$any`, `$or` and `$not`. Paths and `$and` are free. */
  operators: 64,
  /** Segments of a path after its root. */
  pathSteps: 16,
  /** Levels of arrays and objects in one literal. */
  literalDepth: 32,
  /** Levels of arrays and objects in the whole text. This is what bounds nested `$and`s. */
  jsonDepth: 120,
} as const;
