/**
 * The interface between the body parsers and the cache of filter lists (`http/known-filters.ts`). A parser reports the
 * byte range of `filters` in the body, and the cache tells the parser which known list it may skip without parsing.
 *
 * Invariant: a JSON or MessagePack array is self-delimiting. So if a known list's bytes are at the position where the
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
 * The entries of `filters`, or none if the parser has skipped a cached list. A client can't forge `range` or
 * `isSkipped`, because arrays in JSON and MessagePack have no named properties.
 */
export type LocatedFilters = unknown[] & { readonly range: FilterListRange; readonly isSkipped: boolean };

export function locate(entries: unknown[], range: FilterListRange, isSkipped: boolean): LocatedFilters {
  return Object.assign(entries, { range, isSkipped });
}

export function isLocated(filters: unknown): filters is LocatedFilters {
  return Array.isArray(filters) && 'range' in filters;
}
