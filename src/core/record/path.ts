/**
 * A parsed payload path (docs/contract/laser-filter.md §2), shared by filters, codecs and the scan. For example,
 * `items[0].id` is `['items', 0, 'id']`.
 *
 * A string is an object key and a number is an array index. If a step doesn't fit the value, the field is missing. The
 * empty path is the whole payload.
 */
export type Path = readonly (string | number)[];

/** Two paths with the same key are the same. */
export function pathKey(path: Path): string {
  return JSON.stringify(path);
}

/**
 * Orders paths depth first: a path comes before its extensions, and paths with the same parent are adjacent. Indexes
 * come before keys.
 */
export function comparePaths(left: Path, right: Path): number {
  const shared = Math.min(left.length, right.length);
  for (let at = 0; at < shared; at++) {
    const a = left[at]!;
    const b = right[at]!;
    if (a === b) continue;
    if (typeof a !== typeof b) return typeof a === 'number' ? -1 : 1;
    return a < b ? -1 : 1;
  }
  return left.length - right.length;
}

/** A path that continues inside a value: in each element of a list, or in the JSON that a string holds. */
export interface InnerPath {
  readonly of: 'elements' | 'json';
  readonly path: Path;
}

/** A path below `payload`, `headers` or `record`. For `items[].sku`, `path` is `items`, and `inner` has `sku`. */
export interface NestedField {
  readonly root: string;
  readonly path: Path;
  /** Never empty. */
  readonly inner?: readonly InnerPath[];
}
