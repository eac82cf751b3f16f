/**
 * Chooses how many offsets a partition's next window should span. A window is the offset range that one scan reads.
 *
 * A search with a limit may be done after a few records, so its windows start small and grow: 256 offsets, 1,024,
 * 4,096, and so on. In a search that reads everything they grow by up to 64 times a step: 256, then 16,384. Where
 * matches are dense, a window stays small enough for its matches to fit the search's memory allowance (`roomBytes`).
 */
import type { Cursor } from '../cursor/cursor.js';
import type { WindowRead } from '../cursor/span.js';
import { FIRST_WINDOW_OFFSETS, MANY_PARTITIONS, RECORD_BYTES_GUESS, STRETCH_RECORDS } from '../limits.js';
import { WINDOW_GROWTH, WINDOW_GROWTH_WITHOUT_LIMIT } from '../limits.js';
import { sumOf } from '../totals.js';
import type { Window } from './window.js';

/** Keeps a window across a large gap within 32-bit arithmetic. */
const WIDTH_MAX = 2 ** 30;

export interface WindowSize {
  /** The offsets to read at a time. */
  readonly width: number;
  /**
   * The decompressed bytes per offset, or the work of evaluating them (measured in bytes) if that is more: a payload of
   * 60 bytes that decompresses to 1 MiB counts as 4 MiB. It is 0 if the last window had no records.
   */
  readonly bytesPerOffset: number;
}

interface PartitionSizes extends WindowSize {
  readonly bytesPerFinding: number;
  /** The `width` for the look-ahead, which checks the timestamps of the records past `until`. */
  readonly aheadWidth: number;
  /** False while `width` is a default, because no window of this partition's range has been read yet. */
  readonly isOwn: boolean;
}

/** What the search can afford when a window has been read. */
export interface Allowance {
  readonly partitions: number;
  readonly roomBytes: number;
  /** What is left of the budgets. */
  readonly examined: number;
  readonly bytes: number;
  /** How many findings (matches and problems) the partition's next window should return. */
  findings(): number;
}

const GUESSED: PartitionSizes = {
  width: FIRST_WINDOW_OFFSETS,
  bytesPerOffset: RECORD_BYTES_GUESS,
  bytesPerFinding: RECORD_BYTES_GUESS,
  aheadWidth: STRETCH_RECORDS,
  isOwn: false,
};

export class WindowSizes {
  readonly #readsAll: boolean;
  readonly #sizes = new Map<Cursor, PartitionSizes>();
  /** The size of a partition's first window, estimated from the partitions that were already read. */
  #first: WindowSize | undefined;

  constructor(readsAll: boolean) {
    this.#readsAll = readsAll;
  }

  of(cursor: Cursor): WindowSize {
    const sizes = this.#sizesOf(cursor);
    if (cursor.state === 'looking ahead') {
      // The look-ahead needs STRETCH_RECORDS records, but while their size is unknown that could be a huge fetch.
      const width = sizes === GUESSED ? FIRST_WINDOW_OFFSETS : sizes.aheadWidth;
      return { width, bytesPerOffset: sizes.bytesPerOffset };
    }
    return sizes.isOwn ? sizes : (this.#first ?? sizes);
  }

  bytesPerFinding(cursor: Cursor): number {
    return this.#sizesOf(cursor).bytesPerFinding;
  }

  /** Call it if a window couldn't be read completely, and has to be retried with fewer offsets. */
  narrow(cursor: Cursor, width: number): void {
    this.#change(cursor, { width, isOwn: true });
  }

  /** Sizes a partition's next window by the one that was just read. */
  learn({ cursor, kind, from, offsets }: Window, read: WindowRead, allowed: Allowance): void {
    const { reached, pages, times, findings } = read;
    const span = Math.max(reached - from, 1);
    const bytesPerOffset = Math.max(sumOf(pages, 'examined_bytes'), sumOf(times, 'work')) / span;
    const { width, aheadWidth } = this.#sizesOf(cursor);
    if (kind === 'ahead')
      return this.#change(cursor, { bytesPerOffset, aheadWidth: Math.min(aheadWidth * WINDOW_GROWTH, WIDTH_MAX) });

    const { partitions, roomBytes, examined, bytes } = allowed;
    const foundBytes = sumOf(findings, 'bytes');
    if (findings.length > 0) this.#change(cursor, { bytesPerFinding: foundBytes / findings.length });
    const last = Math.max(offsets, Math.min(width, span));
    // No match is delivered until every partition was read once, so one partition must not use up the budgets.
    const share = Math.floor(Math.min(examined, bytes / bytesPerOffset) / 2 / partitions);
    const leap = this.#readsAll && bytesPerOffset > 0 ? Math.min(last * WINDOW_GROWTH_WITHOUT_LIMIT, share) : 0;
    const filling = Math.ceil((span * allowed.findings()) / findings.length);
    const grown = Math.max(last * WINDOW_GROWTH, leap);
    this.#change(cursor, { width: Math.min(grown, filling, WIDTH_MAX), bytesPerOffset, isOwn: true });

    if (leap > 0) {
      // A first window needs at most STRETCH_RECORDS: after that many, the partition's timestamps are known well enough
      // for other partitions' matches to be delivered.
      const fitting = Math.floor((span * roomBytes) / partitions / 2 / foundBytes);
      this.#first = { width: Math.max(Math.min(leap, fitting, STRETCH_RECORDS), FIRST_WINDOW_OFFSETS), bytesPerOffset };
    } else if (!this.#readsAll && partitions > MANY_PARTITIONS && bytesPerOffset > 0) {
      // With many partitions and rare matches, skip the smallest window size, which saves a scan per partition.
      const wider = FIRST_WINDOW_OFFSETS * WINDOW_GROWTH;
      this.#first = { width: findings.length === 0 && share >= wider ? wider : FIRST_WINDOW_OFFSETS, bytesPerOffset };
    }
  }

  #sizesOf(cursor: Cursor): PartitionSizes {
    return this.#sizes.get(cursor) ?? GUESSED;
  }

  #change(cursor: Cursor, changes: Partial<PartitionSizes>): void {
    this.#sizes.set(cursor, { ...this.#sizesOf(cursor), ...changes });
  }
}
