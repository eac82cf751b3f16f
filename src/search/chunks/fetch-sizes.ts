/** Learns from a search's chunks how many bytes to ask for: by the size of the records, and by the speed of the link. */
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
 * A fetch asks for a little more than the estimate, because a batch that is cut off has to be fetched again. One for the
 * look-ahead gets no margin, because no later window would use the extra bytes.
 */
const FETCH_MARGIN = 1.1;

/** The share of its estimate that a fetch is trusted to reach. An overlap costs its bytes, but a gap a round trip. */
const SURE_SHARE = 0.95;

/** A shorter time may be all latency, and says nothing about how many bytes the link carries. */
const ROUND_TRIP_MS_MAX = 250;

/**
 * The least share of the largest fetch that a partition gets whose sizes are guesses. At first that is two batches of the
 * producers' default size. In a joint request, a partition that gets no whole batch costs a request of its own.
 */
const GUESSED_SHARE_MIN = 1 / 64;

/** Under a byte rate, the fetches under way have at most this much of a second's worth. */
const BURST_SECONDS = 0.5;

/** What sizes depend on besides the records. It may change during a search. */
export type Link = Pick<Log, 'byteRate' | 'hasLongRoundTrip'>;

export class FetchSizes {
  readonly #link: Link;
  /** What one task may have under way. */
  #taskBytes = FETCH_BYTES_FIRST;
  /** By the key of a cursor, as in its last chunk. One that had none takes the last of any. */
  readonly #bytesPerOffset = new Map<string, number>();
  #lastBytesPerOffset = RECORD_BYTES_GUESS;

  constructor(link: Link = {}) {
    this.#link = link;
  }

  /** What the byte rate allows at once. */
  get burstBytes(): number {
    return Math.ceil((this.#link.byteRate?.bytesPerSecond ?? Infinity) * BURST_SECONDS);
  }

  /** For all fetches under way. */
  get sumMax(): number {
    return Math.min(TASKS_AT_ONCE * this.#taskBytes, this.burstBytes);
  }

  /** For one fetch. */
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
   * Like {@link bytesFor}, for a prefetch. That may share its request, so it gets at least GUESSED_SHARE_MIN while
   * sizes are guesses.
   */
  bytesAheadFor(window: UpcomingWindow, offsets: number, roomBytes: number): number {
    const least = this.#bytesPerOffset.has(window.cursor.key) ? 0 : Math.ceil(this.bytesMax * GUESSED_SHARE_MIN);
    return Math.max(this.bytesFor(window, offsets, roomBytes), least);
  }

  /** Returns how many offsets a fetch of this size will very likely have. */
  offsetsIn(partition: string, bytes: number): number {
    return Math.ceil((bytes * SURE_SHARE) / this.#sizeIn(partition));
  }

  /** Takes a chunk that isn't empty. */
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
