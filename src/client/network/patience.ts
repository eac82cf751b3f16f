/**
 * How long a command waits for a service that doesn't answer. A program may retry for minutes, but a person or a script
 * should hear the cause within one. All connections of a command share one `Patience`.
 *
 * Invariant: only waits that end without an answer use it up. A command may run for as long as it gets answers.
 */

/** With the pauses between attempts and the start of the process, this stays under a minute. */
const UNANSWERED_MS_MAX = 45_000;

/** No attempt starts later than this after the first. A whole silence of 30 s then still fits. */
const RETRY_MS_MAX = 15_000;

/** How often a call that may take minutes asks whether the service is alive. It adds to the time until it gives up. */
export const LIVE_CHECK_MS = 5_000;

export class Patience {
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
