/**
 * The *look-ahead* of a search with `until` reads past the end of a partition's range, to find out-of-order records.
 * This tracks how far it has read, and whether that is enough (docs/contract/search.md §1 "The look-ahead").
 *
 * The range first ends at the cut: the first offset with a time from `until` on. That may be a marker, an aborted
 * record or one from a clock that runs ahead. So the search reads the times of the records that follow, and extends the
 * range to the last one that is older than `until`. With `until` at 12:00 and these times, the cut is at offset 2, and the
 * range grows to end at 4:
 *
 *   offset  0      1      2      3      4      5
 *   time    11:58  11:59  12:07  11:59  12:00  12:01
 *
 * By default it reads to the end of the partition, unless the broker sets the times. A topic's timestamp type can be
 * changed, so the batches have to show that: a stretch of ordered broker times after the cut, and a broker time in the
 * partition's last batch. The *quick* look-ahead (`readsToEnd: false`) gives up after any stretch of ordered times.
 *
 * Invariant: a partition counts as complete only if it was checked to its end, or only broker times remain.
 */
import { latenessOf } from '../../core/time-order.js';
import type { ExaminedTimes } from '../../engine/scan/task.js';
import { DISORDER_BYTES, DISORDER_RECORDS, JITTER_US, STRETCH_RECORDS } from '../limits.js';
import { LOOK_AHEAD_BYTES, LOOK_AHEAD_RECORDS_MIN } from '../limits.js';
import { sumOf } from '../totals.js';
import { type End, laterEnd, limitOf, restoredEnd, savedEnd } from './end.js';
import type { Resume, Span, WindowRead } from './span.js';

/** The state as saved in a continuation token. Timestamps are relative to `until`, which keeps them short. */
export type SavedLookAhead = [
  /** SAVED_WITHOUT_CUT if it hasn't begun. */
  at: number,
  left: number | null,
  records: number,
  bytes: number,
  lateUs: number,
  highestUs: number | null,
  edgeUs: number | null,
  isBlocked: 0 | 1,
];

const SAVED_WITHOUT_CUT = -1;

export class LookAhead {
  readonly #untilUs: number;
  /** By default it is undefined, until a time turns up that a producer has set. */
  #readsToEnd: boolean | undefined;
  #hasSeenBrokerTime = false;
  #hasBegun = false;
  #at = 0;
  #end: End = 0;
  /** The records that it has seen since the last one that is older than `until`, and their bytes. */
  #records = 0;
  #bytes = 0;
  #isBlocked = false;
  #resume: Resume | undefined;
  /**
   * The largest step back in time, in the range or after it. A record of 11:59 after one of 12:07 is 8 minutes late.
   */
  #lateUs = 0;
  /** The highest time after the cut, once a record was seen there. */
  #highestUs: number | undefined;
  /** The highest time that was read in the range or, backwards, the lowest. */
  #edgeUs: number | undefined;

  constructor(untilUs: number, readsToEnd: boolean | undefined) {
    this.#untilUs = untilUs;
    this.#readsToEnd = readsToEnd;
  }

  /** False while the cut isn't known. */
  get hasBegun(): boolean {
    return this.#hasBegun;
  }

  /** The offsets below this one were checked. */
  get at(): number {
    return this.#at;
  }

  /** The next offset to look at. */
  get next(): number {
    return this.checksLastBatch ? limitOf(this.#end) - 1 : this.#at;
  }

  /** The end of the visible log, beyond which it can't look. */
  get end(): End {
    return this.#end;
  }

  get records(): number {
    return this.#records;
  }

  get resume(): Resume | undefined {
    return this.#resume;
  }

  /** True if no record older than `until` is to be expected from the offset `at` on. */
  get isSure(): boolean {
    return this.#at >= limitOf(this.#end);
  }

  /** True if older records may still follow, but the look-ahead was blocked, or is quick and has seen enough. */
  get hasGivenUp(): boolean {
    const isSpent = this.hasSeenOrder || this.#records >= DISORDER_RECORDS || this.#bytes >= DISORDER_BYTES;
    return !this.isSure && (this.#isBlocked || (this.#readsToEnd === false && isSpent));
  }

  /** True after a long stretch of times that are in order and past `until`. */
  get hasSeenOrder(): boolean {
    const [records, bytes, highestUs] = [this.#records, this.#bytes, this.#highestUs];
    const isLong = records >= STRETCH_RECORDS || (bytes >= LOOK_AHEAD_BYTES && records >= LOOK_AHEAD_RECORDS_MIN);
    return isLong && this.#trustsOrder && highestUs !== undefined && highestUs - this.#lateUs >= this.#untilUs;
  }

  /** True if the next scan reads only the partition's last offset, to see whether the broker still sets the times. */
  get checksLastBatch(): boolean {
    return this.#readsToEnd === undefined && this.#hasSeenBrokerTime && this.#end !== 'open' && this.hasSeenOrder;
  }

  get wantsMore(): boolean {
    return !this.isSure && !this.hasGivenUp;
  }

  /**
   * The most that the next scan needs to read. While timestamps are in order, that is the rest of STRETCH_RECORDS. If
   * they aren't, or the last scan found an older record, it is all that is left before the look-ahead gives up.
   */
  get wanted(): { readonly records: number; readonly bytes: number } {
    const [records, bytes] = [this.#records, this.#bytes];
    const upTo = (recordsMax: number, bytesMax: number) => ({ records: recordsMax - records, bytes: bytesMax - bytes });
    const isNear = this.#trustsOrder && records < STRETCH_RECORDS && bytes < LOOK_AHEAD_BYTES;
    if (isNear && (records > 0 || this.#highestUs === undefined)) return upTo(STRETCH_RECORDS, LOOK_AHEAD_BYTES);
    return this.#readsToEnd === false ? upTo(DISORDER_RECORDS, DISORDER_BYTES) : upTo(Infinity, Infinity);
  }

  get #trustsOrder(): boolean {
    return this.#lateUs <= JITTER_US && this.#readsToEnd !== true && !this.#isBlocked;
  }

  begin(cut: number, end: End): void {
    [this.#hasBegun, this.#at, this.#end] = [true, cut, laterEnd(cut, end)];
  }

  grow(end: End): void {
    this.#end = laterEnd(this.#end, end);
  }

  /** Call it if older records were found too late to be included: a newest-first search had begun to deliver. */
  block(): void {
    this.#isBlocked = true;
  }

  /** Tracks the order of the timestamps that a scan inside the range saw. Call it only once for each record. */
  noteRange(slices: readonly ExaminedTimes[], isBackwards: boolean): void {
    for (const { order } of isBackwards ? slices.toReversed() : slices) {
      const { lowestUs, highestUs, lateUs } = order;
      const edgeUs = this.#edgeUs ?? (isBackwards ? Infinity : 0);
      const [earlierUs, laterUs] = isBackwards ? [highestUs, edgeUs] : [edgeUs, lowestUs];
      this.#lateUs = Math.max(this.#lateUs, lateUs, latenessOf(earlierUs, laterUs, this.#untilUs));
      this.#edgeUs = isBackwards ? Math.min(edgeUs, lowestUs) : Math.max(edgeUs, highestUs);
    }
  }

  /** Applies the result of the scan that `checksLastBatch` has asked for. */
  noteLastBatch({ reached, times }: WindowRead): void {
    const { isBrokerTime = false, lastOlder = -1 } = times.at(-1)?.order ?? {};
    if (isBrokerTime && lastOlder < 0) this.#at = reached;
    else this.#readsToEnd = true;
  }

  /** Applies the result of any other look-ahead scan. */
  advance({ isOpenEnded }: Span, { reached, stop, pages, times, resume }: WindowRead): void {
    for (const { order } of times) {
      const before = this.#highestUs;
      const stepBackUs = before === undefined ? 0 : latenessOf(before, order.lowestUs, this.#untilUs);
      this.#lateUs = Math.max(this.#lateUs, order.lateUs, stepBackUs);
      this.#highestUs = Math.max(before ?? order.highestUs, order.highestUs);
    }
    this.#hasSeenBrokerTime = times.at(-1)?.order.isBrokerTime === true;
    if (!this.#hasSeenBrokerTime) this.#readsToEnd ??= true;
    const hasOlder = times.some(({ order }) => order.lastOlder >= 0);
    this.#at = reached;
    this.#records = hasOlder ? 0 : this.#records + sumOf(pages, 'examined');
    this.#bytes = hasOlder ? 0 : this.#bytes + sumOf(pages, 'examined_bytes');
    this.#resume = resume;
    if (stop === 'end_of_visible' && isOpenEnded) this.#end = reached;
  }

  save(): SavedLookAhead {
    const [at, left] = [this.#hasBegun ? this.#at : SAVED_WITHOUT_CUT, savedEnd(this.#end, this.#at)];
    const saved = (timeUs: number | undefined): number | null => (timeUs === undefined ? null : timeUs - this.#untilUs);
    const times = [this.#lateUs, saved(this.#highestUs), saved(this.#edgeUs)] as const;
    return [at, left, this.#records, this.#bytes, ...times, this.#isBlocked ? 1 : 0];
  }

  restore([at, left, records, bytes, lateUs, highestUs, edgeUs, isBlocked]: SavedLookAhead): void {
    const restored = (savedUs: number | null): number | undefined =>
      savedUs === null ? undefined : savedUs + this.#untilUs;
    if (at !== SAVED_WITHOUT_CUT) this.begin(at, restoredEnd(left, at));
    [this.#records, this.#bytes, this.#isBlocked] = [records, bytes, isBlocked === 1];
    [this.#lateUs, this.#highestUs, this.#edgeUs] = [lateUs, restored(highestUs), restored(edgeUs)];
  }
}
