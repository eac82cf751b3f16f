/**
 * Keeps the searches of one broker or cluster to so many bytes a second, on average.
 *
 * Replies are counted when they arrive. A search begins no window until they are paid for, so its wait holds no scan
 * slot, and counts against no timeout.
 */
import { PROCESS_CLOCK } from '../../core/clock.js';

/** The time in which replies were under way counts as paid, up to this much. */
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
