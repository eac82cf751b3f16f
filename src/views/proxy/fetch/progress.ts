/**
 * Moves a client past rejected records (docs/contract/kafka-progress.md). One that hides control batches gets a marker.
 * For any other, its connection remembers how far nothing matched, and asks the broker from there.
 *
 * That is the client's position, and not a cache like the replica's gaps. Those can be evicted by other readers, and
 * need topic ids and leader epochs. A client that depended on them could ask for the same rejected records for ever.
 *
 * Invariant: a remembered range saves work, but the client gets what it would get from its own position. So the
 * range is forgotten when the position, the filter or the log may have changed.
 *
 * One exception: if the client names no leader epoch, a cut at an offset beyond the range can go unseen. If that cut
 * removes an abort marker, the aborted records stay skipped, as for a consumer of the topic that has passed them.
 */
import { REQUEST_ITEMS_MAX } from '../../../core/limits/broker-limits.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import { FetchedBatches } from '../../../connectors/kafka/client/fetched-batches.js';
import type { FilteredRecords } from '../passes/filter-request.js';
import { type FilteredSelection, filterKeyOf, type Selection } from './selections.js';
import { type RequestedPartition, type FetchedPartition, type FetchRequest, keyOf } from '../fetch-messages.js';

/** Nothing matched from `position` up to `next`. */
interface RejectedRange {
  readonly position: bigint;
  readonly next: bigint;
  /** The filter that said so, and the terms of the request. */
  readonly filterKey: string;
  readonly terms: string;
  /** The highest leader epoch that the partition's batches have shown. */
  readonly leaderEpoch: number;
}

/** The rejected ranges that one connection remembers, at most one for each partition. */
export class RejectedRanges {
  /** Every partition of a request must fit, or none would get on. */
  readonly #rejectedRanges = new RecentlyUsed<RejectedRange>(REQUEST_ITEMS_MAX, Infinity);

  /** Returns what to ask the broker for. */
  ahead(asked: RequestedPartition, request: FetchRequest): RequestedPartition {
    if (this.#rejectedRanges.size === 0) return asked;
    const range = this.#rejectedRanges.get(keyOf(asked));
    if (range?.position !== asked.offset || range.terms !== fetchTermsKeyOf(asked, request)) {
      this.forget(asked);
      return asked;
    }
    // The client's last epoch belongs to its own offset, and the broker would take the pair for a diverged log.
    return range.next === asked.offset ? asked : { ...asked, offset: range.next, lastFetchedEpoch: -1 };
  }

  /**
   * Call it if the broker was asked for a later offset than the client's. Returns false if the range no longer holds,
   * so that the next fetch must start at the client's position. `logEpoch` is the leader epoch of a fetch cache.
   */
  confirm(asked: RequestedPartition, selection: Selection, { records }: FetchedPartition, logEpoch = -1): boolean {
    const range = this.#rejectedRanges.get(keyOf(asked))!;
    const batches = new FetchedBatches(records, []);
    // A new leader may have cut the log, and written other records at those offsets.
    const leaderEpoch = Math.max(range.leaderEpoch, batches.bytes.length > 0 ? batches.leaderEpochOf(0) : logEpoch);
    const holds = selection.is === 'filtered' && filterKeyOf(selection) === range.filterKey;
    // A range of deleted records has no epoch, and no new leader brings those records back.
    if (holds && (leaderEpoch === range.leaderEpoch || range.leaderEpoch < 0)) return true;
    // The epoch is kept, or the client would be sent back each time that it gets here.
    this.#rejectedRanges.set(keyOf(asked), { ...range, next: range.position, leaderEpoch }, 0);
    return false;
  }

  note(
    asked: RequestedPartition,
    request: FetchRequest,
    selection: FilteredSelection,
    filtered: FilteredRecords,
    logEpoch = -1,
  ): void {
    const range = {
      position: filtered.lastKept < 0 ? asked.offset : BigInt(filtered.lastKept + 1),
      next: BigInt(filtered.lastOffset + 1),
      filterKey: filterKeyOf(selection),
      terms: fetchTermsKeyOf(asked, request),
      leaderEpoch: Math.max(filtered.leaderEpoch, logEpoch, this.#rejectedRanges.get(keyOf(asked))?.leaderEpoch ?? -1),
    };
    this.#rejectedRanges.set(keyOf(asked), range, 0);
  }

  forget(asked: RequestedPartition): void {
    this.#rejectedRanges.delete(keyOf(asked));
  }
}

function fetchTermsKeyOf({ leaderEpoch }: RequestedPartition, { isCommitted }: FetchRequest): string {
  return `${leaderEpoch} ${isCommitted}`;
}
