/**
 * Asks the broker for more than the client's limits where a filter keeps little, because every fetch has a fixed cost.
 * The client's reply keeps its limits, so what doesn't fit is fetched again.
 *
 * Invariant: a larger size is computed from one read, and applies only to the Fetch that continues at its next offset.
 * So after a seek, an error or a Fetch without records, the broker gets the client's own limits.
 */
import { REQUEST_ITEMS_MAX } from '../../../core/limits/broker-limits.js';
import { FILTERED_BYTES_MAX } from '../../../core/limits/fetch-limits.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import type { FetchCall } from '../exchange.js';
import type { FilteredRecords } from '../passes/filter-request.js';
import { type RequestedPartition, type FetchRequest, keyOf } from '../fetch-messages.js';
import type { OrderEntry } from './partition-order.js';

type Limits = Pick<FetchRequest, 'bytesMax' | 'partitions'>;

/** What the partitions of one fetch may grow to together. The fixed cost is then a few percent of the work. */
const WIDE_BYTES_MAX = 8 * 1024 * 1024;
/** A size is at most this many times the previous read. That bounds what a burst of matches makes us fetch twice. */
const GROWTH = 4;
/** The matches should fill this share of the client's byte limit, so that a few more still fit. */
const FILL = 3 / 4;
/** Target time for filtering one fetch, which all its partitions wait for. It is half of a client's default wait. */
const FILTER_MS = 250;
/** Target time for fetching plus filtering, for slow links. A short-lived consumer wastes its last fetch. */
const ITERATION_MS = 1000;
/** After `noteMissed`, this many fetches keep the client's limits. A failed large fetch costs as much as a good one. */
const UNENLARGED_FETCHES = 32;

/** The enlarged fetch sizes of one client connection, by partition. */
export class FetchSizes {
  readonly #sizes = new RecentlyUsed<{ readonly offset: number; readonly bytes: number }>(REQUEST_ITEMS_MAX, Infinity);
  #narrowFetches = 0;

  /** The broker sent no records although the log has more. Its remote storage may be too slow for enlarged sizes. */
  noteMissed(): void {
    this.#narrowFetches = UNENLARGED_FETCHES;
  }

  /**
   * Computes a partition's next size. `matchBytesMax` is the byte limit that its matches had, `tookMs` the time for
   * filtering the whole fetch, and `iterationMs` that time plus the broker's.
   */
  note(
    key: string,
    { counts, records, lastOffset }: FilteredRecords,
    matchBytesMax: number,
    tookMs: number,
    iterationMs: number,
  ): void {
    const factor = Math.min(
      GROWTH,
      (FILL * matchBytesMax) / (records.length + 1),
      FILTER_MS / tookMs,
      ITERATION_MS / iterationMs,
    );
    this.#sizes.set(key, { offset: lastOffset + 1, bytes: counts.bytesExamined * factor }, 0);
  }

  /** Returns the limit and the partitions for the broker. Call it once for each request. */
  chooseBrokerLimits(call: FetchCall, request: FetchRequest, taken: readonly OrderEntry[]): Limits {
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
    const partitions = new Map<string, RequestedPartition>();
    for (const [index, { sent }] of taken.entries()) {
      const key = keyOf(sent);
      // A source topic and its views share one entry. They stay at the same offset only while all their matches fit.
      const shared = partitions.get(key)?.bytesMax ?? Infinity;
      partitions.set(key, { ...sent, bytesMax: Math.min(Math.max(sent.bytesMax, partOf(spare, index)), shared) });
    }
    // Larger partitions must not take the broker's reply past the size that closes the connection.
    const bytesMax = spare > 0 ? Math.max(Math.min(request.bytesMax, FILTERED_BYTES_MAX), spare) : request.bytesMax;
    return { bytesMax, partitions: [...partitions.values()] };
  }
}
