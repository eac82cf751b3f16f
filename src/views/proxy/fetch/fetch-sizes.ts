/**
 * Asks the broker for more than the client's limits where a filter keeps little, because every fetch has a fixed cost.
 * The client's reply keeps its limits, so what doesn't fit is fetched again.
 *
 * Invariant: a size comes from one read, and serves only the fetch that goes on from there. So after a seek, an error
 * or a fetch without records, the broker gets the client's own limits.
 */
import { REQUEST_ITEMS_MAX } from '../../../core/limits/broker-limits.js';
import { FILTERED_BYTES_MAX } from '../../../core/limits/fetch-limits.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import type { FetchCall } from '../exchange.js';
import type { FilteredRecords } from '../passes/filter-request.js';
import { type AskedPartition, type FetchRequest, keyOf } from '../fetch-messages.js';
import type { TurnEntry } from './partition-turns.js';

type Limits = Pick<FetchRequest, 'bytesMax' | 'partitions'>;

/** What the partitions of one fetch may grow to together. The fixed cost is then a few percent of the work. */
const WIDE_BYTES_MAX = 8 * 1024 * 1024;
/** A size is at most this many times the read before it, which bounds what a burst of matches has fetched twice. */
const GROWTH = 4;
/** The matches are meant to fill this much of their room, so that a few more still fit. */
const FILL = 3 / 4;
/** Filtering is meant to take no longer, because all partitions wait for it. It is half of a client's default wait. */
const FILTER_MS = 250;
/**
 * Nor should fetching and filtering together, on a slow link. A short job loses the fetch that is under way when it
 * ends.
 */
const STEP_MS = 1000;
/**
 * The fetches that keep the client's limits after the broker has missed one. A larger one that fails costs as much as
 * one.
 */
const NARROW_FETCHES = 32;

/** Those of one connection. */
export class FetchSizes {
  readonly #sizes = new RecentlyUsed<{ readonly offset: number; readonly bytes: number }>(REQUEST_ITEMS_MAX, Infinity);
  #narrowFetches = 0;

  /**
   * The broker has sent nothing of a log that goes on. Its remote storage may have time only for the client's sizes.
   */
  noteMissed(): void {
    this.#narrowFetches = NARROW_FETCHES;
  }

  /**
   * `room` is what the partition's matches were allowed, and `tookMs` the time for filtering the whole fetch. `stepMs`
   * includes the broker's time.
   */
  note(
    key: string,
    { counts, records, lastOffset }: FilteredRecords,
    room: number,
    tookMs: number,
    stepMs: number,
  ): void {
    const factor = Math.min(GROWTH, (FILL * room) / (records.length + 1), FILTER_MS / tookMs, STEP_MS / stepMs);
    this.#sizes.set(key, { offset: lastOffset + 1, bytes: counts.bytesExamined * factor }, 0);
  }

  /** Returns the limit and the partitions for the broker. Call it once for each request. */
  toAsk(call: FetchCall, request: FetchRequest, taken: readonly TurnEntry[]): Limits {
    const isNarrow = this.#narrowFetches > 0;
    if (isNarrow) this.#narrowFetches -= 1;
    const sizes = taken.map(({ key, sent }) => {
      const size = this.#sizes.get(key);
      this.#sizes.delete(key);
      return !isNarrow && size?.offset === Number(sent.offset) ? size.bytes : 0;
    });
    const sum = sizes.reduce((all, bytes) => all + bytes, 0) || 1;
    const wanted = Math.ceil(Math.min(sum, WIDE_BYTES_MAX));
    const partOf = (bytes: number, index: number): number => Math.floor((sizes[index]! * bytes) / sum);
    const isMore = wanted > request.bytesMax || taken.some(({ sent }, index) => partOf(wanted, index) > sent.bytesMax);
    const spare = isMore ? call.spare(wanted) : 0;
    const partitions = new Map<string, AskedPartition>();
    for (const [index, { sent }] of taken.entries()) {
      const key = keyOf(sent);
      // A base and its views share an entry, and stay at one offset only while each has room for all its matches.
      const shared = partitions.get(key)?.bytesMax ?? Infinity;
      partitions.set(key, { ...sent, bytesMax: Math.min(Math.max(sent.bytesMax, partOf(spare, index)), shared) });
    }
    // Larger partitions must not take the broker's reply past the size that closes the connection.
    const bytesMax = spare > 0 ? Math.max(Math.min(request.bytesMax, FILTERED_BYTES_MAX), spare) : request.bytesMax;
    return { bytesMax, partitions: [...partitions.values()] };
  }
}
