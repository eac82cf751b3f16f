/**
 * Caches the catalog's answers about groups and filter revisions (docs/contract/catalog.md §3). Each answer is kept
 * with the time it was asked for, and with the catalog's position: a counter that every change to the catalog advances.
 *
 * The cache never contacts the catalog. The caller reads ("confirms") the current position and passes it in, and gets
 * only an answer that was given at that position.
 */
import type { NotedReader } from '../../catalog/catalog.js';
import type { Clock } from '../../../core/clock.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import type { ResolvedEntry } from '../../../engine/scan/plan/plan-resolved.js';

/** How long answers are kept. */
export interface PolicyCacheBounds {
  /** The most answers to keep. The least recently used one is evicted first. */
  readonly cached: number;
  /** Longest life of an answer, in ms; 0 keeps none. */
  readonly age_max: number;
  /** Longest life of the answer that a group has no filter, in ms; 0 keeps none. */
  readonly unbound_age_max: number;
}

export interface Answer {
  readonly entry: ResolvedEntry;
  /** Only for a group that reads through the Kafka proxy. */
  readonly reader?: NotedReader;
  /** The catalog position at which the answer was true, or null if that is unknown. */
  readonly position: number | null;
}

interface Kept {
  readonly answer: Answer;
  readonly askedAtMs: number;
}

export class PolicyCache {
  private readonly bounds: PolicyCacheBounds;
  private readonly clock: Clock;
  private readonly kept: RecentlyUsed<Kept>;

  constructor(bounds: PolicyCacheBounds, clock: Clock) {
    this.bounds = bounds;
    this.clock = clock;
    this.kept = new RecentlyUsed(bounds.cached, Infinity);
  }

  /** False if caching is switched off. */
  get isOn(): boolean {
    return this.bounds.age_max > 0 && this.bounds.cached > 0;
  }

  /** True if there is a cached answer that hasn't expired, so a confirmation is worthwhile. */
  has(name: string): boolean {
    const kept = this.kept.get(name);
    return kept !== undefined && this.isYoung(kept);
  }

  /** Returns the cached answer if it was given at `position`, the catalog's current position. */
  take(name: string, position: number): Answer | undefined {
    const kept = this.kept.get(name);
    // The answer may have expired while the position was being confirmed.
    if (kept?.answer.position === position && this.isYoung(kept)) return kept.answer;
    this.kept.delete(name);
    return undefined;
  }

  /** Keeps an answer that was asked for at `askedAtMs`, if its position is known. */
  keep(name: string, answer: Answer, askedAtMs: number): void {
    if (answer.position === null) return;
    if (!this.isOn || this.ageMaxMs(answer.entry) === 0) this.kept.delete(name);
    else this.kept.set(name, { answer, askedAtMs }, 0);
  }

  private ageMaxMs({ definition }: ResolvedEntry): number {
    const { age_max, unbound_age_max } = this.bounds;
    return definition === null ? Math.min(unbound_age_max, age_max) : age_max;
  }

  private isYoung({ answer, askedAtMs }: Kept): boolean {
    return this.clock.nowMs() - askedAtMs <= this.ageMaxMs(answer.entry);
  }
}
