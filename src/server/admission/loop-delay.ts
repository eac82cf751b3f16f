/**
 * Load shedding, the second line of defence after slots and queues. When the event loop itself lags, new scans are
 * refused so that running ones can finish. The caller passes in the delays and the time.
 *
 * The median delay over a period decides. A single stall, such as parsing a large body, is over by the time it is
 * noticed. The loop is overloaded only if most of its iterations are late.
 */

/** The length of a period: a few dozen samples of a healthy loop. */
export const LOOP_DELAY_PERIOD_MS = 500;

/** `Retry-After` of a shed request in seconds: the smallest it can carry, and longer than a period. */
export const SHED_RETRY_AFTER_S = 1;

/** Delays sampled since the last `reset`, in nanoseconds. Each includes the sampling period. */
export interface LoopDelays {
  readonly count: number;
  percentile(percentile: number): number;
  reset(): void;
}

export class LoopDelayGuard {
  private readonly delays: LoopDelays;
  private readonly periodMs: number;
  private readonly delayMaxMs: number;
  private judgedAtMs = Number.NEGATIVE_INFINITY;
  private isLate = false;

  /** `periodMs` is the sampling period. A `delayMaxMs` of 0 switches shedding off. */
  constructor(delays: LoopDelays, periodMs: number, delayMaxMs: number) {
    this.delays = delays;
    this.periodMs = periodMs;
    this.delayMaxMs = delayMaxMs;
  }

  /** True while the median delay of the last period was over the bound. */
  isOverloaded(nowMs: number): boolean {
    if (this.delayMaxMs === 0) return false;
    if (nowMs - this.judgedAtMs < LOOP_DELAY_PERIOD_MS) return this.isLate;
    this.judgedAtMs = nowMs;
    const isMeasured = this.delays.count > 0;
    this.isLate = isMeasured && this.delays.percentile(50) / 1e6 - this.periodMs > this.delayMaxMs;
    this.delays.reset();
    return this.isLate;
  }
}
