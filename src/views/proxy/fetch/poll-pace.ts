/**
 * Keeps a connection that polls without waiting from filling the main thread (docs/contract/kafka-progress.md).
 *
 * Invariants:
 * - A reply with records or progress is never held.
 * - Only a Fetch at the end of its logs gets another wait. Remote storage needs the one that the client has given.
 */
import type { FetchRequest } from '../fetch-messages.js';

/** A Fetch with a shorter wait than the first gets these in turn. Other requests of its client may be behind it. */
const WAITS_MS = [10, 20, 40, 80] as const;

/**
 * The least time of a repeated reply that can't wait for records, as with an error. It costs about a hundredth of that.
 */
export const FRUITLESS_MS = 20;

export class PollPace {
  /** How many replies in a row have found no match up to the end of their logs. */
  #repliesAtEnd = 0;
  #wasFruitless = false;

  /** Returns the request with a wait that the first record ends, if it needs one. */
  withWait(request: FetchRequest): FetchRequest {
    if (this.#repliesAtEnd === 0 || (request.waitMs >= WAITS_MS[0] && request.bytesMin > 0)) return request;
    return { ...request, bytesMin: 1, waitMs: WAITS_MS[Math.min(this.#repliesAtEnd, WAITS_MS.length) - 1]! };
  }

  /** Returns the least time that the Fetch must take, in ms. */
  noteReply(isAtEnd: boolean, isFruitless: boolean): number {
    const isRepeated = isFruitless && this.#wasFruitless;
    this.#repliesAtEnd = isAtEnd ? this.#repliesAtEnd + 1 : 0;
    this.#wasFruitless = isFruitless;
    if (!isRepeated) return 0;
    return isAtEnd ? WAITS_MS[0] : FRUITLESS_MS;
  }
}
