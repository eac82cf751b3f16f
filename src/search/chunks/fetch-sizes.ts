/**
 * Chooses how many bytes each fetch of a search asks for. It estimates the record size and the speed of the link from
 * earlier chunks (a chunk is what one fetch returned for one partition). A window is the offset range of one scan.
 */
import type { Log } from '../../server/run/logs/log.js';
import type { LogChunk } from '../../engine/source/log-chunk.js';
import {
  DISTANT_FETCH_BYTES_MAX,
  DISTANT_FETCH_BYTES_MIN,
  FETCH_BYTES_FIRST,
  FETCH_BYTES_MAX,
  FETCH_BYTES_MIN,
  QUICK_FETCH_MS,
  RECORD_BYTES_GUESS,
  TASKS_AT_ONCE,
  WINDOW_GROWTH,
} from '../limits.js';
import type { UpcomingWindow } from '../windows/window.js';

/**
 * A fetch asks for 10% more than the estimate, because a truncated batch has to be fetched again. A fetch that only
 * checks timestamps past `until` (kind `ahead`) gets no margin, because no later window would use the extra bytes.
 */
const FETCH_MARGIN = 1.1;

/**
 * A fetch is assumed to cover only this share of its estimated offsets, so the next prefetch starts a little early. An
 * overlap between the two wastes some bytes, but a gap would cost another round trip.
 */
const SURE_SHARE = 0.95;

/** A fetch that took no longer than this may have been all latency, so it says nothing about the bandwidth. */
const ROUND_TRIP_MS_MAX = 250;

/**
 * While a partition's record size is unknown, its prefetch asks for at least this share of the largest fetch. At first
 * that is two batches of the producers' default size. If a request for several partitions returns no whole batch for
 * one of them, that partition needs an extra request.
 */
const GUESSED_SHARE_MIN = 1 / 64;

/** Under a rate limit, the fetches in flight ask for at most the bytes that it allows in this many seconds. */
const BURST_SECONDS = 0.5;

/** The properties of the connection that affect fetch sizes. They may change during a search. */
export type Link = Pick<Log, 'byteRate' | 'hasLongRoundTrip'>;

export class FetchSizes {
  readonly #link: Link;
  /** The bytes that each of the search's TASKS_AT_ONCE concurrent tasks may have in flight. */
  #taskBytes = FETCH_BYTES_FIRST;
  /** By partition (`Cursor.key`), measured on its latest chunk. `#lastBytesPerOffset` is the fallback. */
  readonly #bytesPerOffset = new Map<string, number>();
  #lastBytesPerOffset = RECORD_BYTES_GUESS;

  constructor(link: Link = {}) {
    this.#link = link;
  }

  /** The most bytes in flight that the rate limit allows. Infinity without a rate limit. */
  get burstBytes(): number {
    return Math.ceil((this.#link.byteRate?.bytesPerSecond ?? Infinity) * BURST_SECONDS);
  }

  /** The most bytes that all fetches in flight may ask for together. */
  get sumMax(): number {
    return Math.min(TASKS_AT_ONCE * this.#taskBytes, this.burstBytes);
  }

  /** The most bytes that one fetch may ask for. */
  get bytesMax(): number {
    const whole = Math.floor(this.sumMax / TASKS_AT_ONCE);
    const part = Math.min(Math.max(whole >> 2, DISTANT_FETCH_BYTES_MIN), DISTANT_FETCH_BYTES_MAX);
    return this.#link.hasLongRoundTrip === true ? Math.min(whole, part) : whole;
  }

  /** How many of the largest fetches may be under way. */
  get atOnce(): number {
    return Math.floor(this.sumMax / this.bytesMax);
  }

  bytesFor({ cursor, kind }: UpcomingWindow, offsets: number, roomBytes: number): number {
    const margin = kind === 'ahead' ? 1 : FETCH_MARGIN;
    return Math.min(Math.ceil(offsets * this.#sizeIn(cursor.key) * margin), roomBytes, this.bytesMax);
  }

  /**
   * Like {@link bytesFor}, for a prefetch. A prefetch may share its request with other partitions, so it gets at least
   * GUESSED_SHARE_MIN of `bytesMax` while the partition's record size is unknown.
   */
  bytesAheadFor(window: UpcomingWindow, offsets: number, roomBytes: number): number {
    const least = this.#bytesPerOffset.has(window.cursor.key) ? 0 : Math.ceil(this.bytesMax * GUESSED_SHARE_MIN);
    return Math.max(this.bytesFor(window, offsets, roomBytes), least);
  }

  /** Returns how many offsets a fetch of this size will very likely have. */
  offsetsIn(partition: string, bytes: number): number {
    return Math.ceil((bytes * SURE_SHARE) / this.#sizeIn(partition));
  }

  /** Updates the estimates from a fetched chunk, which must not be empty. */
  learn(partition: string, { bytes, firstOffset, nextOffset }: LogChunk, tookMs: number): void {
    this.#lastBytesPerOffset = bytes.length / Math.max(nextOffset - firstOffset, 1);
    this.#bytesPerOffset.set(partition, this.#lastBytesPerOffset);
    const ofTask = (bytes.length * this.atOnce) / TASKS_AT_ONCE;
    const grown = Math.max(this.#taskBytes, Math.floor(ofTask * WINDOW_GROWTH));
    const quick = tookMs > ROUND_TRIP_MS_MAX ? Math.floor((ofTask * QUICK_FETCH_MS) / tookMs) : Infinity;
    this.#taskBytes = Math.max(Math.min(grown, quick, FETCH_BYTES_MAX), FETCH_BYTES_MIN);
  }

  #sizeIn(partition: string): number {
    return this.#bytesPerOffset.get(partition) ?? this.#lastBytesPerOffset;
  }
}
