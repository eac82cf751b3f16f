/**
 * Lets the Fetches whose sleep has ended go on, a few in each turn of the event loop.
 *
 * One round can wake a thousand. All at once they would take each step in turn, so the first reply would leave with the
 * last, and none would find its objects in the processor's cache. Nothing else would get a turn meanwhile.
 *
 * Invariants:
 * - Fetches with news go first, but each turn takes some whose wait has only run out.
 * - A long turn lets more go on in the next, so other work can't crowd the replies out.
 */
import type { Clock } from '../../../core/clock.js';
import { EMPTY_REPLIES_PER_TURN_MIN, REPLIES_PER_TURN, ROUND_MS_PER_REPLY } from './limits.js';

type Resume = () => void;

export class ReplyQueue {
  readonly #withNews = new Set<Resume>();
  readonly #empty = new Set<Resume>();
  /** How many have gone on in this turn. */
  #resumed = 0;
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Calls `resume` now or in a later turn. Until then it may be added again, as when news has come. */
  add(resume: Resume, hasNews: boolean): void {
    if (this.#resumed < REPLIES_PER_TURN) return this.#resume(resume);
    if (hasNews) {
      this.#empty.delete(resume);
      this.#withNews.add(resume);
    } else if (!this.#withNews.has(resume)) this.#empty.add(resume);
  }

  #resume(resume: Resume): void {
    if (this.#resumed++ === 0) setImmediate((lastAtMs) => this.#beginTurn(lastAtMs), this.#clock.nowMs());
    resume();
  }

  #beginTurn(lastAtMs: number): void {
    const count = Math.max(REPLIES_PER_TURN, (this.#clock.nowMs() - lastAtMs) / ROUND_MS_PER_REPLY);
    this.#resumed = 0;
    this.#take(this.#empty, (count * EMPTY_REPLIES_PER_TURN_MIN) / REPLIES_PER_TURN);
    this.#take(this.#withNews, count);
    this.#take(this.#empty, count);
  }

  #take(waiting: Set<Resume>, resumedMax: number): void {
    for (const resume of waiting) {
      if (this.#resumed >= resumedMax) return;
      waiting.delete(resume);
      this.#resume(resume);
    }
  }
}
