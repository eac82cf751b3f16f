/**
 * Bounds the requests that bring no schema. Records name their schemas, so a topic of garbage names a new one with each
 * record.
 *
 * Invariants:
 * - Only misses count, so a topic may use any number of real schemas.
 * - An asker without a recent miss may always ask. So garbage in other topics never keeps a schema from it.
 */
import type { Clock } from '../../core/clock.js';
import { RecentlyUsed } from '../../core/recently-used.js';

/** Askers whose misses are remembered. A name has at most some hundred bytes. */
const ASKERS_MAX = 4096;

interface Rate {
  readonly burst: number;
  readonly perSecond: number;
}

/** A budget is one number: the time at which it is full again. Each miss moves that time on. */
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
    const hasRoom = (atMs: number, { burst, perSecond }: Rate): boolean =>
      ((atMs - nowMs) / 1000) * perSecond <= burst - 1;
    return fullAtMs <= nowMs || (hasRoom(fullAtMs, this.perAsker) && hasRoom(this.allFullAtMs, this.ofAll));
  }

  /** Requests that were open together can overdraw a budget. It then takes longer to refill. */
  charge(asker: string): void {
    const nowMs = this.clock.nowMs();
    const later = (atMs: number, { perSecond }: Rate): number => Math.max(atMs, nowMs) + 1000 / perSecond;
    this.askersFullAtMs.set(asker, later(this.askersFullAtMs.get(asker) ?? nowMs, this.perAsker), 0);
    // The first miss of each asker is always allowed, so without this cap the debt of all could grow without end.
    const emptyMs = nowMs + (1000 * this.ofAll.burst) / this.ofAll.perSecond;
    this.allFullAtMs = Math.min(later(this.allFullAtMs, this.ofAll), emptyMs);
  }
}
