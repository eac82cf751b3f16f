/** Briefly caches a topic's partition ids, because every member of every group needs them with each heartbeat. */
import type { Clock } from '../../../core/clock.js';
import { TOPIC_LISTING_MS, TOPICS_LISTED } from '../../../core/limits/catalog-limits.js';
import { RecentlyUsed } from '../../../core/recently-used.js';

export interface IdListing {
  readonly ids: Promise<readonly number[]>;
  /** The result of the last listing that succeeded. */
  known: readonly number[] | undefined;
  /** Infinite while the listing runs. */
  staleAtMs: number;
}

export class PartitionIds {
  readonly #clock: Clock;
  readonly #listings = new RecentlyUsed<IdListing>(TOPICS_LISTED, Infinity);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the cached listing for `key`. If it is missing or stale, starts a new one with `list` and returns that. */
  listing(key: string, list: () => Promise<readonly number[]>): IdListing {
    const last = this.#listings.get(key);
    if (last !== undefined && this.#clock.nowMs() < last.staleAtMs) return last;
    const listing: IdListing = { ids: list(), staleAtMs: Infinity, known: last?.known };
    const end = (ids: IdListing['known']): void => {
      listing.known = ids;
      listing.staleAtMs = this.#clock.nowMs() + TOPIC_LISTING_MS;
    };
    listing.ids.then(end, () => end(listing.known));
    this.#listings.set(key, listing, 0);
    return listing;
  }
}
