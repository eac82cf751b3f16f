/**
 * Lets a long loop on the main thread yield to the event loop every few milliseconds. Yielding at every step would
 * make 1,000 steps wait for 1,000 turns, which takes seconds in a busy service.
 */
import type { Clock } from './clock.js';

/** Short compared with a record's latency, and long enough for dozens of lookups in an embedded catalog. */
const SHARE_MS = 5;

export class LoopShare {
  readonly #clock: Clock;
  #endsAtMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#endsAtMs = clock.nowMs() + SHARE_MS;
  }

  async yieldIfDue(): Promise<void> {
    if (this.#clock.nowMs() < this.#endsAtMs) return;
    await new Promise((resolve) => setImmediate(resolve));
    this.#endsAtMs = this.#clock.nowMs() + SHARE_MS;
  }
}
