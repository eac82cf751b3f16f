/**
 * Remembers on which partition and offset a filter lost its worker thread, by a crash or a timeout.
 *
 * A consumer fetches that offset again at once, so one bad record could cost a worker for every fetch. The first retry
 * runs in a task of its own. If that loses a worker too, the filter backs off on that partition: its fetches fail
 * without a worker, for a time that doubles with each loss.
 */
import type { Problem } from '../../../core/error-codes.js';
import {
  FETCH_FILTER_BACKOFF_MS_MAX,
  FETCH_FILTER_BACKOFF_MS_MIN,
  FETCH_FILTERS_MAX,
} from '../../../core/limits/fetch-filter-limits.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import type { FilterRun } from './filter-run.js';

interface Loss {
  readonly offset: number;
  readonly problem: Problem;
  readonly atMs: number;
  readonly backoffMs: number;
}

export class WorkerLosses {
  private readonly losses = new RecentlyUsed<Loss>(FETCH_FILTERS_MAX, Infinity);

  note(run: FilterRun, problem: Problem, nowMs: number): void {
    const before = this.lossAt(run);
    const backoffMs =
      before === undefined
        ? 0
        : Math.min(Math.max(2 * before.backoffMs, FETCH_FILTER_BACKOFF_MS_MIN), FETCH_FILTER_BACKOFF_MS_MAX);
    this.losses.set(run.key, { offset: run.next, problem, atMs: nowMs, backoffMs }, 0);
  }

  /** A run that starts where a worker was lost gets a task of its own. During the backoff it fails at once. */
  apply(run: FilterRun, nowMs: number): void {
    const loss = this.lossAt(run);
    if (loss === undefined) return;
    run.goAlone();
    if (nowMs < loss.atMs + loss.backoffMs) run.fail(loss.problem);
  }

  private lossAt(run: FilterRun): Loss | undefined {
    const loss = this.losses.size === 0 ? undefined : this.losses.get(run.key);
    return loss?.offset === run.next ? loss : undefined;
  }
}
