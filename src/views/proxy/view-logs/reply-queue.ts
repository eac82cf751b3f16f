/**
 * Resumes long-polling Fetches whose wait has ended, a few in each turn of the event loop.
 *
 * One reply of the broker can wake a thousand Fetches. Resumed at once, they would interleave at every `await`, so the
 * first reply would leave as late as the last, with cold CPU caches. Nothing else would run meanwhile.
 *
 * Invariants:
 * - Fetches with something to deliver go first, but each turn also takes some whose wait has only run out.
 * - After a long turn, more Fetches resume in the next, so other work can't starve the replies.
 */
import type { Clock } from '../../../core/clock.js';
import { EMPTY_REPLIES_PER_TURN_MIN, REPLIES_PER_TURN, TAIL_MS_PER_REPLY } from './limits.js';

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
    const count = Math.max(REPLIES_PER_TURN, (this.#clock.nowMs() - lastAtMs) / TAIL_MS_PER_REPLY);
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
