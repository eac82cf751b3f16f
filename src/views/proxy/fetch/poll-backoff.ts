/**
 * Slows down a client that polls in a tight loop, so it can't saturate the main thread
 * (docs/contract/kafka-progress.md).
 *
 * Invariants:
 * - A reply that has records or advances the client's offset is never delayed.
 * - The wait is changed only for a Fetch at the end of its logs. Remote storage needs the wait that the client set.
 */
import type { FetchRequest } from '../fetch-messages.js';

/** Successive empty Fetches that would wait under 10 ms get these waits. Short, as other requests may queue behind. */
const WAITS_MS = [10, 20, 40, 80] as const;

/**
 * Minimum duration of a repeated Fetch that makes no progress and can't wait for records, as with an error. Its CPU
 * cost is about a hundredth of this time.
 */
export const NO_PROGRESS_MS = 20;

export class PollBackoff {
  /** How many replies in a row have found no match up to the end of their logs. */
  #repliesAtEnd = 0;
  #hadNoProgress = false;

  /** Returns the request, with a long-poll wait added if it has almost none and the last reply was at the log's end. */
  withWait(request: FetchRequest): FetchRequest {
    if (this.#repliesAtEnd === 0 || (request.waitMs >= WAITS_MS[0] && request.bytesMin > 0)) return request;
    return { ...request, bytesMin: 1, waitMs: WAITS_MS[Math.min(this.#repliesAtEnd, WAITS_MS.length) - 1]! };
  }

  /** Returns the least time that the Fetch must take, in ms. */
  noteReply(isAtEnd: boolean, hasNoProgress: boolean): number {
    const isRepeated = hasNoProgress && this.#hadNoProgress;
    this.#repliesAtEnd = isAtEnd ? this.#repliesAtEnd + 1 : 0;
    this.#hadNoProgress = hasNoProgress;
    if (!isRepeated) return 0;
    return isAtEnd ? WAITS_MS[0] : NO_PROGRESS_MS;
  }
}
