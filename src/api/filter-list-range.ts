/**
 * How the readers of a body tell `http/known-filters.ts` where the body's list of filters is, and how they are told
 * which list they may skip.
 *
 * Invariant: an array of JSON or MessagePack ends by itself. So if a known list's bytes are at the position where the
 * top-level `filters` begins, `filters` is that list. The same bytes at any other position mean nothing.
 */

/** The bytes of a list within a body. */
export interface FilterListRange {
  readonly position: number;
  readonly length: number;
  /** What the list counts towards `JSON_VALUES_MAX`. */
  readonly values: number;
}

/** Asks a reader to return `filters` as a {@link LocatedFilters}. */
export interface FilterListHint {
  /** Where the body has the bytes of a known list, if it does. */
  readonly known?: FilterListRange | undefined;
}

/**
 * The entries of `filters`, or none if the reader has skipped the known list. No caller can forge the named members,
 * because the arrays of JSON and MessagePack have none.
 */
export type LocatedFilters = unknown[] & { readonly range: FilterListRange; readonly isSkipped: boolean };

export function locate(entries: unknown[], range: FilterListRange, isSkipped: boolean): LocatedFilters {
  return Object.assign(entries, { range, isSkipped });
}

export function isLocated(filters: unknown): filters is LocatedFilters {
  return Array.isArray(filters) && 'range' in filters;
}
