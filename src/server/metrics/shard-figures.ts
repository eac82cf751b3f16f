/**
 * Counts each shard's scans, their bytes and worker time, and what was refused or left out.
 *
 * Invariants:
 * - Shard names come from callers, but at most SHARD_LABELS_MAX have series. The others share `other`.
 * - A shard keeps its series while it has scans. The shard that has been idle longest is evicted for a new one.
 * - A shard also keeps its series for REFUSALS_KEPT_MS after a refusal, an invalid or late scan, or a record that was
 *   left out, so that a scrape sees everything that can fire an alert.
 */
import { type Clock, PROCESS_CLOCK } from '../../core/clock.js';
import type { GaugeSeries } from './group-figures.js';
import { SCAN_RESULTS, type ScanResult, SHARD_LABELS_MAX } from './table.js';

/** Prometheus scrapes every minute by default, and takes a series for stale after five minutes. */
export const REFUSALS_KEPT_MS = 5 * 60_000;

interface Figures {
  running: number;
  refused: number;
  /** When a count that can fire an alert last grew. */
  troubleAtMs: number;
  scans: Record<ScanResult, number>;
  lateScans: number;
  filtersRefused: number;
  /** Pairs of a record and a filter, by reason. */
  leftOut: Map<string, number>;
  requestBytes: number;
  replyBytes: number;
  workerMs: number;
  /** The value of `#uses` at the shard's last use, for LRU eviction. */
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
    this.#noteTrouble(shard).refused += 1;
  }

  countScan(shard: string, result: ScanResult, requestBytes: number, replyBytes: number): void {
    const figures = result === 'invalid' ? this.#noteTrouble(shard) : this.of(shard);
    figures.scans[result] += 1;
    figures.requestBytes += requestBytes;
    figures.replyBytes += replyBytes;
  }

  countLateScan(shard: string): void {
    this.#noteTrouble(shard).lateScans += 1;
  }

  countRefusedFilters(shard: string, count: number): void {
    this.#noteTrouble(shard).filtersRefused += count;
  }

  countLeftOut(shard: string, reason: string, count: number): void {
    const { leftOut } = this.#noteTrouble(shard);
    leftOut.set(reason, (leftOut.get(reason) ?? 0) + count);
  }

  series(): GaugeSeries {
    const all = [...this.#byLabel];
    return {
      scans_running: all.map(([shard, { running }]) => [{ shard }, running]),
      shard_refused_total: all.map(([shard, { refused }]) => [{ shard }, refused]),
      shard_worker_seconds_total: all.map(([shard, { workerMs }]) => [{ shard }, workerMs / 1000]),
      shard_scans_total: all.flatMap(([shard, { scans }]) =>
        SCAN_RESULTS.map((result) => [{ shard, result }, scans[result]] as const),
      ),
      shard_scans_late_total: all.map(([shard, { lateScans }]) => [{ shard }, lateScans]),
      shard_request_bytes_total: all.map(([shard, { requestBytes }]) => [{ shard }, requestBytes]),
      shard_reply_bytes_total: all.map(([shard, { replyBytes }]) => [{ shard }, replyBytes]),
      shard_filters_refused_total: all.map(([shard, { filtersRefused }]) => [{ shard }, filtersRefused]),
      shard_records_left_out_total: all.flatMap(([shard, { leftOut }]) =>
        [...leftOut].map(([reason, count]) => [{ shard, reason }, count] as const),
      ),
    };
  }

  /** Like {@link of}, and keeps the shard's series for REFUSALS_KEPT_MS. */
  #noteTrouble(shard: string): Figures {
    const figures = this.of(shard);
    figures.troubleAtMs = this.#clock.nowMs();
    return figures;
  }

  #add(shard: string): Figures {
    // `other` is in the map too, hence `>` and not `>=`.
    if (this.#byLabel.size > SHARD_LABELS_MAX) {
      const keptFromMs = this.#clock.nowMs() - REFUSALS_KEPT_MS;
      const idle = [...this.#byLabel].filter(
        ([, one]) => one.running === 0 && one.troubleAtMs <= keptFromMs && one !== this.#other,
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
  return {
    running: 0,
    refused: 0,
    troubleAtMs: -Infinity,
    scans: { ok: 0, invalid: 0, failed: 0 },
    lateScans: 0,
    filtersRefused: 0,
    leftOut: new Map(),
    requestBytes: 0,
    replyBytes: 0,
    workerMs: 0,
    lastUse: 0,
  };
}
