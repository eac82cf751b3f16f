/** Times one Fetch, so that waiting for the broker or a fetch cache isn't counted as latency that the proxy adds. */
import { setTimeout } from 'node:timers/promises';
import type { Clock } from '../../../core/clock.js';
import { PAUSE_MS } from '../../../core/limits/fetch-limits.js';
import type { FetchCall } from '../exchange.js';

export class TimedCall {
  readonly #call: FetchCall;
  readonly #clock: Clock;
  readonly #startedAtMs: number;
  #waitedMs = 0;

  constructor(call: FetchCall, clock: Clock) {
    this.#call = call;
    this.#clock = clock;
    this.#startedAtMs = clock.nowMs();
  }

  get addedMs(): number {
    return this.#clock.nowMs() - this.#startedAtMs - this.#waitedMs;
  }

  /** When a wait of this length ends, if it began with the fetch. */
  endOf(waitMs: number): number {
    return this.#startedAtMs + waitMs;
  }

  leftOf(waitMs: number): number {
    return Math.max(Math.ceil(this.endOf(waitMs) - this.#clock.nowMs()), 0);
  }

  forward(body: Uint8Array): Promise<Buffer> {
    return this.waiting(this.#call.forward(body));
  }

  /** A broker answers a fetch without partitions at once. Without this wait the client would spin. */
  idle(waitMs: number): Promise<void> {
    return this.sleep(this.leftOf(Math.min(waitMs, PAUSE_MS)));
  }

  async sleep(ms: number): Promise<void> {
    // The timer rejects only if the client is gone.
    if (ms > 0)
      await this.waiting(setTimeout(ms, undefined, { signal: this.#call.disconnected }).catch(() => undefined));
  }

  waiting<Result>(waited: Promise<Result>): Promise<Result> {
    const fromMs = this.#clock.nowMs();
    return waited.then((result) => {
      this.#waitedMs += this.#clock.nowMs() - fromMs;
      return result;
    });
  }
}
