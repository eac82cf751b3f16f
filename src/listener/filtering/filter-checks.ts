/**
 * Finds out when a share group's filter runs again, for example once the schema registry is back. It tries a copy of
 * the records on which the filter failed, because acquiring them anew would use up their deliveries.
 */
import type { Problem } from '../../core/error-codes.js';
import { PAUSE_MS, PAUSES_KEPT, SHARE_CHECK_BYTES_KEPT } from '../../core/limits/fetch-limits.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import { sharedCopyOf } from '../../run/slice-driver.js';
import type { FetchFilterRequest } from './filter-request.js';
import type { FilteringOptions } from './options.js';
import type { Filtered } from './selections.js';

interface FilterCheck {
  readonly order: FetchFilterRequest;
  readonly problem: Problem;
  dueAtMs: number;
}

export class FilterChecks {
  readonly #options: FilteringOptions;
  /** One for each group and topic, so that an outage costs one copy however many partitions there are. */
  readonly #probes = new RecentlyUsed<FilterCheck | undefined>(PAUSES_KEPT, SHARE_CHECK_BYTES_KEPT);

  constructor(options: FilteringOptions) {
    this.#options = options;
  }

  keep(order: FetchFilterRequest, problem: Problem): void {
    // Otherwise every try would make a shared copy, and V8 is slow to collect those.
    const records = new Uint8Array(sharedCopyOf(order.records));
    const probe = { order: { ...order, records }, problem, dueAtMs: this.#options.clock.nowMs() + PAUSE_MS };
    this.#probes.set(keyOf(order), probe, records.length);
  }

  /** Returns why the filter still can't run, if it can't. */
  async check({ order }: Filtered, gone: AbortSignal): Promise<Problem | undefined> {
    const { clock, fetchFilter } = this.#options;
    const probe = this.#probes.get(keyOf(order));
    if (probe === undefined || clock.nowMs() < probe.dueAtMs) return probe?.problem;
    probe.dueAtMs = Infinity;
    const trimmed = (await fetchFilter.trim([probe.order], gone))[0]!;
    probe.dueAtMs = clock.nowMs() + PAUSE_MS;
    if ('problem' in trimmed) return trimmed.problem;
    this.#probes.set(keyOf(order), undefined, 0);
    return undefined;
  }
}

function keyOf({ topic, entry }: Filtered['order']): string {
  return JSON.stringify([topic, entry.policy]);
}
