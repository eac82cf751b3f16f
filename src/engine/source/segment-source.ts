/**
 * The interface through which a scan reads the bytes of one open segment.
 *
 * Invariant: `length` is fixed when the segment is opened. Bytes appended later are invisible. Bytes that disappear
 * cause a short read, which the frame cursor reports as damage.
 */

/** One open segment. Positions and lengths are bytes, exact to 2^53. */
export interface SegmentSource {
  /** Visible bytes, taken at open. */
  readonly length: number;
  /** Identifies a stored file, and changes if the file is replaced. Empty for inline bytes. */
  readonly identity: string;
  /** Present for a stored file. */
  readonly file?: FileState | undefined;
  /** The whole segment, if it is already in memory and can be read in place. */
  readonly resident: Uint8Array | null;
  /**
   * Copies `length` bytes from `position` to `into[at…]` and returns the number copied. That is lower only if the
   * segment has shrunk. Refuses with `unavailable` if the store fails.
   */
  read(position: number, into: Uint8Array, at: number, length: number): number;
  /** Releases the segment. Closing again has no effect, but no other method may be called. */
  close(): void;
}

/** A stored file at the moment when it was opened. */
export interface FileState {
  /** Changes with every write, rename and restore: it has the change time, which no program can set back. */
  readonly version: string;
  readonly changedAtMs: number;
}

/** What an earlier slice of the same scan saw of a stored segment, as plain data. */
export interface OpenedBefore {
  readonly length: number;
  readonly identity: string;
}
