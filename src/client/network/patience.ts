/**
 * A time budget that limits how long a CLI command waits for a service that doesn't answer. A program may retry for
 * minutes, but a person or script should get an error within a minute. All connections of a command share one budget.
 * Invariant: only waits that end without an answer use up the budget, and every answer resets it.
 */

/** With the pauses between attempts and the start of the process, this stays under a minute. */
const UNANSWERED_MS_MAX = 45_000;

/** No retry starts later than this after the first attempt, so that its 30 s timeout still fits in the budget. */
const RETRY_MS_MAX = 15_000;

/** How often a long call checks that the service is alive. A dead service is noticed up to this much later. */
export const LIVE_CHECK_MS = 5_000;

export class WaitBudget {
  #unansweredMs = 0;

  /** How much longer the service may stay silent. */
  get leftMs(): number {
    return Math.max(UNANSWERED_MS_MAX - this.#unansweredMs, 0);
  }

  /** `afterMs` is the time from a call's first attempt to its next one. */
  allowsRetry(afterMs: number): boolean {
    return afterMs <= RETRY_MS_MAX && this.leftMs > 0;
  }

  noteUnanswered(ms: number): void {
    this.#unansweredMs += ms;
  }

  noteAnswer(): void {
    this.#unansweredMs = 0;
  }
}
