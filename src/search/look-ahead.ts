/**
 * How far a search with `until` has looked past the end of a partition's range, and whether that is far enough
 * (docs/contract/search.md §1 "The look-ahead").
 *
 * The range first ends at the cut: the first offset with a time from `until` on. That may be a marker, an aborted
 * record or one from a clock that runs ahead. So the search reads the times of the records that follow, and extends the
 * range to the last one that is older than `until`.
 *
 * Invariant: the search is sure of a partition only if it has looked to the end, or has seen no disorder there.
 */
import { latenessOf, type TimeOrder } from '../core/time-order.js';
import { DISORDER_BYTES, DISORDER_RECORDS, FIRST_WINDOW_OFFSETS, JITTER_US, STRETCH_RECORDS } from './limits.js';
import { LOOK_AHEAD_BYTES, LOOK_AHEAD_RECORDS_MIN } from './limits.js';

/** In a continuation. JSON has null for an infinite number. Times are distances from `until`, which are short. */
export type SavedLookAhead = [
  at: number,
  left: number | null,
  records: number,
  bytes: number,
  lateUs: number,
  highestUs: number | null,
  edgeUs: number | null,
  isBlocked: 0 | 1,
];

/** The `at` of a partition whose cut isn't known yet. */
const NOT_BEGUN = -1;

export class LookAhead {
  /** The next offset to look at. */
  at = NOT_BEGUN;
  /** Where the visible log ends. Infinity if only reading can tell. */
  end = NOT_BEGUN;
  /** The records that it has seen since the last one that is older than `until`, and their bytes. */
  records = 0;
  bytes = 0;
  /** True if it has found older records too late: a search that goes backwards had begun to deliver. */
  isBlocked = false;
  /** The offsets to look at in one window. */
  width = FIRST_WINDOW_OFFSETS;
  /** As a cursor's. */
  resume: { readonly offset: number; readonly token: string } | undefined;
  readonly #untilUs: number;
  readonly #readsToEnd: boolean;
  /** The most that a record was late, in the range or after it. */
  #lateUs = 0;
  /** The highest time after the cut. */
  #highestUs = -Infinity;
  /** The highest time that was read in the range or, backwards, the lowest. */
  #edgeUs: number | undefined;

  constructor(untilUs: number, readsToEnd: boolean) {
    this.#untilUs = untilUs;
    this.#readsToEnd = readsToEnd;
  }

  get hasBegun(): boolean {
    return this.at !== NOT_BEGUN;
  }

  /** True if there is no reason to expect a record of the time range from `at` on. */
  get isSure(): boolean {
    if (this.at >= this.end) return true;
    const { records, bytes } = this;
    const isLong = records >= STRETCH_RECORDS || (bytes >= LOOK_AHEAD_BYTES && records >= LOOK_AHEAD_RECORDS_MIN);
    return isLong && this.#trustsOrder && this.#highestUs - this.#lateUs >= this.#untilUs;
  }

  /** True if it isn't sure, and won't look any further. */
  get hasGivenUp(): boolean {
    const isSpent = !this.#readsToEnd && (this.records >= DISORDER_RECORDS || this.bytes >= DISORDER_BYTES);
    return !this.isSure && (isSpent || this.isBlocked);
  }

  get wantsMore(): boolean {
    return !this.isSure && !this.hasGivenUp;
  }

  /** The most that the next window needs to read. Without a record in the count, it may be far from done. */
  get wanted(): { readonly records: number; readonly bytes: number } {
    const upTo = (records: number, bytes: number) => ({ records: records - this.records, bytes: bytes - this.bytes });
    if (this.#readsToEnd) return upTo(Infinity, Infinity);
    const isNear = this.#trustsOrder && this.records < STRETCH_RECORDS && this.bytes < LOOK_AHEAD_BYTES;
    if (isNear && (this.records > 0 || this.#highestUs === -Infinity)) return upTo(STRETCH_RECORDS, LOOK_AHEAD_BYTES);
    return upTo(DISORDER_RECORDS, DISORDER_BYTES);
  }

  get #trustsOrder(): boolean {
    return this.#lateUs <= JITTER_US && !this.#readsToEnd && !this.isBlocked;
  }

  begin(cut: number, end: number): void {
    this.at = cut;
    this.end = Math.max(cut, end);
  }

  /** Takes in the times of a window of the range. Call it only once for each record. */
  noteRange(slices: readonly TimeOrder[], isBackwards: boolean): void {
    for (const { lowestUs, highestUs, lateUs } of isBackwards ? slices.toReversed() : slices) {
      const edgeUs = this.#edgeUs ?? (isBackwards ? Infinity : 0);
      const [earlierUs, laterUs] = isBackwards ? [highestUs, edgeUs] : [edgeUs, lowestUs];
      this.#lateUs = Math.max(this.#lateUs, lateUs, latenessOf(earlierUs, laterUs, this.#untilUs));
      this.#edgeUs = isBackwards ? Math.min(edgeUs, lowestUs) : Math.max(edgeUs, highestUs);
    }
  }

  /** Moves on to `reached`, past so many `records` and `bytes`. */
  advance(reached: number, slices: readonly TimeOrder[], records: number, bytes: number): void {
    for (const { lowestUs, highestUs, lateUs } of slices) {
      this.#lateUs = Math.max(this.#lateUs, lateUs, latenessOf(this.#highestUs, lowestUs, this.#untilUs));
      this.#highestUs = Math.max(this.#highestUs, highestUs);
    }
    const hasOlder = slices.some(({ lastOlder }) => lastOlder >= 0);
    this.at = reached;
    this.records = hasOlder ? 0 : this.records + records;
    this.bytes = hasOlder ? 0 : this.bytes + bytes;
  }

  save(): SavedLookAhead {
    const { at, end, records, bytes, isBlocked } = this;
    const edgeUs = this.#edgeUs === undefined ? null : this.#edgeUs - this.#untilUs;
    return [at, end - at, records, bytes, this.#lateUs, this.#highestUs - this.#untilUs, edgeUs, isBlocked ? 1 : 0];
  }

  restore([at, left, records, bytes, lateUs, highestUs, edgeUs, isBlocked]: SavedLookAhead): void {
    Object.assign(this, { at, end: at + (left ?? Infinity), records, bytes, isBlocked: isBlocked === 1 });
    this.#lateUs = lateUs;
    this.#highestUs = (highestUs ?? -Infinity) + this.#untilUs;
    this.#edgeUs = edgeUs === null ? undefined : edgeUs + this.#untilUs;
  }
}
