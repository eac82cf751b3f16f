/**
 * Remembers where a filter has stopped at a record or batch that is too large.
 *
 * A stuck consumer asks again every second, and each pass would unpack many megabytes only to stop again. A thousand
 * views at one such record would keep all workers busy. Limits change only with a restart, so the answer stays the
 * same.
 */
import { FETCH_FILTERS_MAX } from '../../../core/limits/fetch-filter-limits.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import { OVERSIZED_BATCH } from '../../../core/record/fault-advice.js';
import type { FetchPassEnd } from '../../tasks/fetch/fetch-task.js';
import type { FilterRun } from './filter-run.js';

/** Enough for every filter to be stuck in four partitions. Each takes about 300 bytes. */
const STOPS_KEPT = 4 * FETCH_FILTERS_MAX;

export class SizeStops {
  readonly #faults = new RecentlyUsed<NonNullable<FetchPassEnd['fault']>>(STOPS_KEPT, Infinity);

  note(run: FilterRun): void {
    const { state } = run;
    if (state.is === 'stopped' && ['too_large', OVERSIZED_BATCH].includes(state.fault.reason))
      this.#faults.set(keyOf(run), state.fault, 0);
  }

  /**
   * Stops a filter run that starts at such a record, unless the request skips that offset or doesn't read its batch.
   */
  apply(run: FilterRun): void {
    const { request, pending } = run;
    if (this.#faults.size === 0 || !run.isRunning || request.acquired !== undefined) return;
    const fault = this.#faults.get(keyOf(run));
    if (fault && !request.skips?.includes(fault.offset) && pending.batches.hasRecords(pending.at)) run.stop(fault);
  }
}

function keyOf({ key, next, pending: { batches, at } }: FilterRun): string {
  return `${next} ${batches.checksumOf(at)} ${key}`;
}
