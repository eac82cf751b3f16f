/**
 * Counts each shard's running scans, refusals and worker time.
 *
 * Invariants:
 * - Shard names come from callers, but at most SHARD_LABELS_MAX have series. The others share `other`.
 * - A shard keeps its series while it has scans. The one that has been idle longest makes way for a new shard.
 * - A shard also keeps its series for REFUSALS_KEPT_MS after a refusal, so that a scrape sees every refusal.
 */
import { type Clock, PROCESS_CLOCK } from '../core/clock.js';
import type { GaugeSeries } from './group-figures.js';
import { SHARD_LABELS_MAX } from './table.js';

/** Prometheus scrapes every minute by default, and takes a series for stale after five minutes. */
export const REFUSALS_KEPT_MS = 5 * 60_000;

interface Figures {
  running: number;
  refused: number;
  refusedAtMs: number;
  workerMs: number;
  /** The value of `#uses` when it was last counted in. */
  lastUse: number;
}

export class ShardFigures {
  readonly #other = newFigures();
  readonly #byLabel = new Map([['other', this.#other]]);
  readonly #clock: Clock;
  #uses = 0;

  constructor(clock: Clock = PROCESS_CLOCK) {
    this.#clock = clock;
  }

  /** Returns the figures to count this shard in. */
  of(shard: string): Figures {
    const figures = this.#byLabel.get(shard) ?? this.#add(shard);
    figures.lastUse = ++this.#uses;
    return figures;
  }

  countRefusal(shard: string): void {
    const figures = this.of(shard);
    figures.refused += 1;
    figures.refusedAtMs = this.#clock.nowMs();
  }

  series(): GaugeSeries {
    const all = [...this.#byLabel];
    return {
      scans_running: all.map(([shard, { running }]) => [{ shard }, running]),
      shard_refused_total: all.map(([shard, { refused }]) => [{ shard }, refused]),
      shard_worker_seconds_total: all.map(([shard, { workerMs }]) => [{ shard }, workerMs / 1000]),
    };
  }

  #add(shard: string): Figures {
    // `other` is in the map too, hence `>` and not `>=`.
    if (this.#byLabel.size > SHARD_LABELS_MAX) {
      const keptFromMs = this.#clock.nowMs() - REFUSALS_KEPT_MS;
      const idle = [...this.#byLabel].filter(
        ([, one]) => one.running === 0 && one.refusedAtMs <= keptFromMs && one !== this.#other,
      );
      if (idle.length === 0) return this.#other;
      const [label] = idle.reduce((oldest, one) => (one[1].lastUse < oldest[1].lastUse ? one : oldest));
      this.#byLabel.delete(label);
    }
    const figures = newFigures();
    this.#byLabel.set(shard, figures);
    return figures;
  }
}

function newFigures(): Figures {
  return { running: 0, refused: 0, refusedAtMs: -Infinity, workerMs: 0, lastUse: 0 };
}
