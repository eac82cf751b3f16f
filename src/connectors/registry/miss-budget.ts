/**
 * Rate-limits schema lookups that find nothing ("misses"). Each record names its schema id, so a topic of garbage would
 * cause a new lookup for every record. An "asker" is the topic or input whose records cause the lookups.
 * Invariants:
 * - Only misses count, so a topic may use any number of real schemas.
 * - An asker without a recent miss is always allowed, so garbage in other topics never blocks its lookups.
 */
import type { Clock } from '../../core/clock.js';
import { RecentlyUsed } from '../../core/recently-used.js';

/** How many askers' misses are remembered. An asker's name has at most a few hundred bytes. */
const ASKERS_MAX = 4096;

interface Rate {
  readonly burst: number;
  readonly perSecond: number;
}

/** A token bucket per asker, and one for all. Each is stored as the time at which it is full again. */
export class MissBudget {
  private readonly clock: Clock;
  private readonly perAsker: Rate;
  private readonly ofAll: Rate;
  private readonly askersFullAtMs = new RecentlyUsed<number>(ASKERS_MAX, Infinity);
  private allFullAtMs = -Infinity;

  constructor(clock: Clock, perAsker: Rate, ofAll: Rate) {
    this.clock = clock;
    this.perAsker = perAsker;
    this.ofAll = ofAll;
  }

  allows(asker: string): boolean {
    const nowMs = this.clock.nowMs();
    const fullAtMs = this.askersFullAtMs.get(asker) ?? nowMs;
    const hasToken = (atMs: number, { burst, perSecond }: Rate): boolean =>
      ((atMs - nowMs) / 1000) * perSecond <= burst - 1;
    return fullAtMs <= nowMs || (hasToken(fullAtMs, this.perAsker) && hasToken(this.allFullAtMs, this.ofAll));
  }

  /** Counts a miss. Concurrent requests can overdraw a budget, which then takes longer to refill. */
  charge(asker: string): void {
    const nowMs = this.clock.nowMs();
    const later = (atMs: number, { perSecond }: Rate): number => Math.max(atMs, nowMs) + 1000 / perSecond;
    this.askersFullAtMs.set(asker, later(this.askersFullAtMs.get(asker) ?? nowMs, this.perAsker), 0);
    // The first miss of each asker is always allowed, so without this cap the debt of all could grow without end.
    const emptyMs = nowMs + (1000 * this.ofAll.burst) / this.ofAll.perSecond;
    this.allFullAtMs = Math.min(later(this.allFullAtMs, this.ofAll), emptyMs);
  }
}
