/**
 * Decides how much of Winnow's quota at one broker the backlogs may use. Tail fetches never wait here, but their bytes
 * count.
 *
 * A broker adds up a principal's bytes of the last 10 to 12 s, and sends nothing of a reply that would exceed the quota
 * for that time. So a backlog can take ten seconds' worth at once, and the tail fetches are then throttled until that
 * burst has left the window. An even flow does no such harm, because some of it leaves every second.
 *
 * For example, with a quota of 10 MB/s and tail fetches that take 1, backlogs get 7. That grows slowly at first and
 * then ever faster, until the broker throttles a Fetch. So they find a quota that was raised.
 *
 * A quota that the broker doesn't report must be found by being throttled, and a burst would get the tail fetches
 * throttled too. So while tail fetches bring records, backlogs probe for the quota: they may go only a little faster
 * than Winnow has before.
 *
 * Invariants:
 * - Nothing waits if there is known to be no quota, or if none is known and no live reader could suffer.
 * - Backlogs always get a trickle, even if the tail fetches alone use up the quota.
 */
import type { Clock } from '../../../core/clock.js';
import { BUDGET_CUT_MAX, BUDGET_DEBT_S, BUDGET_DOUBLES_MS, BUDGET_FETCH_S, BUDGET_SHARE } from './limits.js';
import { BUDGET_THROTTLE_MS_MIN, PROBE_GROWTH, PROBE_RATE_MIN, QUOTA_WINDOW_MS } from './limits.js';
import { THROTTLED_BYTES_MIN, TRICKLE_MS, TRICKLE_MS_MAX } from './limits.js';

const WINDOW_S = QUOTA_WINDOW_MS / 1000;

export class QuotaBudget {
  readonly #clock: Clock;
  /** The bytes of all replies in the window, by the second on the clock. */
  readonly #samples = new Map<number, number>();
  #statedQuota: number | undefined;
  /** The highest average rate of any window so far, in bytes a second. */
  #peakRate = 0;
  #liveAtMs = -Infinity;
  /** The rate as it was last set, and how long backlogs have waited since. */
  #firstRate = Infinity;
  #waitedMs = 0;
  /** When the bytes fetched so far are paid off at the allowed rate. Backlogs wait until then. */
  #paidAtMs = -Infinity;
  #trickleAtMs = -Infinity;
  #backlogAtMs = -Infinity;
  #cutAtMs = -Infinity;
  #isOverdrawn = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Bytes a second, for tail fetches and backlogs together. */
  get rate(): number {
    if (this.isProbing) return this.#probeRate;
    const grown = this.#firstRate * 2 ** ((this.#waitedMs / BUDGET_DOUBLES_MS) ** 2);
    // At twice the rate without throttling, the estimate was wrong, or the quota has been raised.
    return this.#waitedMs < BUDGET_DOUBLES_MS ? grown : Math.max(grown, this.#probeRate);
  }

  get isProbing(): boolean {
    const isUnknown = this.#statedQuota === undefined && this.#firstRate === Infinity;
    return isUnknown && this.#clock.nowMs() - this.#liveAtMs < QUOTA_WINDOW_MS;
  }

  /** True from a throttled reply until the excess has left the broker's window. */
  get isOverdrawn(): boolean {
    this.#isOverdrawn &&=
      this.#clock.nowMs() - this.#cutAtMs < QUOTA_WINDOW_MS && this.#windowBytes() > this.rate * WINDOW_S;
    return this.#isOverdrawn;
  }

  /** Returns the most that a backlog may ask for now, or 0 if it must wait. */
  allowance(): number {
    const nowMs = (this.#backlogAtMs = this.#clock.nowMs());
    if (nowMs >= this.#paidAtMs && !this.isOverdrawn)
      return Math.max(Math.floor(this.rate * BUDGET_FETCH_S), THROTTLED_BYTES_MIN);
    return nowMs >= this.#trickleAtMs ? THROTTLED_BYTES_MIN : 0;
  }

  /** Only waiting raises the rate, so a quota isn't forgotten between two backlogs. */
  noteWait(ms: number): void {
    if (!this.isProbing) this.#waitedMs += ms;
  }

  /** A tail fetch has brought records. */
  noteLive(): void {
    this.#liveAtMs = this.#clock.nowMs();
  }

  /** Takes the quota that the broker or `kafka.quota` states, in bytes a second. Infinity means none. */
  noteQuota(quota: number): void {
    if (quota !== (this.#statedQuota ?? Infinity)) this.#setRate(BUDGET_SHARE * quota);
    this.#statedQuota = quota;
  }

  noteReply(bytes: number, throttleMs: number, isBacklog: boolean): void {
    const nowMs = this.#clock.nowMs();
    const second = Math.floor(nowMs / 1000);
    if (!this.#samples.has(second)) this.#dropOldSamples();
    this.#samples.set(second, (this.#samples.get(second) ?? 0) + bytes);
    this.#peakRate = Math.max(this.#peakRate, this.#windowBytes() / WINDOW_S);
    const paidAtMs = Math.max(this.#paidAtMs, nowMs - 1000 * BUDGET_FETCH_S) + (1000 * bytes) / this.rate;
    this.#paidAtMs = Math.min(paidAtMs, nowMs + 1000 * BUDGET_DEBT_S);
    if (isBacklog)
      this.#trickleAtMs = nowMs + Math.min(TRICKLE_MS * Math.max(bytes / THROTTLED_BYTES_MIN, 1), TRICKLE_MS_MAX);
    // An empty window says nothing about the quota. The Fetch may just have been too large for it.
    if (throttleMs < BUDGET_THROTTLE_MS_MIN || this.#windowBytes() < THROTTLED_BYTES_MIN) return;
    // All throttling within one window has the same cause.
    if (nowMs - this.#backlogAtMs < QUOTA_WINDOW_MS && nowMs - this.#cutAtMs >= QUOTA_WINDOW_MS)
      this.#lowerRate(throttleMs, nowMs);
  }

  /** Lowers the rate after throttling. It estimates the available quota as window bytes / (window + throttle time). */
  #lowerRate(throttleMs: number, nowMs: number): void {
    const quota = this.#windowBytes() / (WINDOW_S + throttleMs / 1000);
    const rateInUse = this.isProbing ? this.#probeRate : this.#waitedMs > 0 ? this.#firstRate : 0;
    this.#setRate(Math.max(BUDGET_SHARE * quota, rateInUse / BUDGET_CUT_MAX));
    this.#cutAtMs = nowMs;
    this.#peakRate = 0;
    this.#isOverdrawn = true;
  }

  get #probeRate(): number {
    return Math.max(PROBE_RATE_MIN + (PROBE_GROWTH * this.#windowBytes()) / WINDOW_S, this.#peakRate);
  }

  #setRate(rate: number): void {
    this.#firstRate = Math.max(rate, THROTTLED_BYTES_MIN);
    this.#waitedMs = 0;
    this.#paidAtMs = -Infinity;
  }

  #windowBytes(): number {
    this.#dropOldSamples();
    let sum = 0;
    for (const bytes of this.#samples.values()) sum += bytes;
    return sum;
  }

  #dropOldSamples(): void {
    const oldest = Math.floor((this.#clock.nowMs() - QUOTA_WINDOW_MS) / 1000);
    for (const second of this.#samples.keys()) if (second < oldest) this.#samples.delete(second);
  }
}
