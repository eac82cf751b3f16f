/**
 * Limits the average bytes per second that searches fetch from one broker or cluster.
 *
 * Replies are counted when they arrive, which moves `dueAtMs` on. A search waits for that time before it starts its
 * next scan, so the wait holds no scan slot and counts against no timeout.
 */
import { PROCESS_CLOCK } from '../../core/clock.js';

/** How much elapsed time, such as that of the fetch itself, is credited against the wait. */
const CREDIT_MS_MAX = 500;

export class ByteRate {
  readonly bytesPerSecond: number;
  /** When the next fetches may begin, on the process clock. */
  dueAtMs = -Infinity;

  constructor(bytesPerSecond: number) {
    this.bytesPerSecond = bytesPerSecond;
  }

  count(bytes: number): void {
    this.dueAtMs = Math.max(this.dueAtMs, PROCESS_CLOCK.nowMs() - CREDIT_MS_MAX) + (1000 * bytes) / this.bytesPerSecond;
  }
}
