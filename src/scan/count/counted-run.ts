/**
 * What a scan that counts gives in place of its matches. It is plain data.
 *
 * Invariant: a run has all the matches from `from` to `to`, and no record in between is delivered. So a search treats
 * it like one match: it can hold it, drop it and read its offsets again, and still counts each record once.
 */

/** The rows that lack a field's value for a reason that the user should hear of. */
export interface FieldMisses {
  /** The path leads into an `Any` that stayed packed. */
  packed: number;
  /** The path is like `headers.error.class`, and a header has those dots in its name. */
  dotted: number;
}

export interface CountedRun {
  /** A half-open range of offsets. */
  readonly from: number;
  readonly to: number;
  /** The times of its matches. */
  readonly lowestUs: number;
  readonly highestUs: number;
  readonly matched: number;
  /** A line with the `rowText` of each row. One text crosses threads faster than many. A row may come twice. */
  readonly rows: string;
  /** The matches of each of those lines. */
  readonly counts: Float64Array;
  /** For each field. */
  readonly misses: readonly FieldMisses[];
}

export function runBytes({ rows, counts }: CountedRun): number {
  return rows.length + counts.byteLength;
}

export function forEachRow({ rows, counts }: CountedRun, take: (text: string, count: number) => void): void {
  rows.split('\n').forEach((text, at) => take(text, counts[at]!));
}
