/**
 * Measures all groups and views when the metrics are scraped (docs/contract/catalog.md §8).
 *
 * Invariants:
 * - A slow or failed catalog or log never fails a scrape.
 * - A scrape gets the figures of the last round, or none: before the first, after one that failed, and when the next
 *   is long overdue. Their age stays, and tells since when.
 */
import type { Catalog } from '../catalog/catalog.js';
import { Refusal } from '../core/error-codes.js';
import { SCRAPE_OVERDUE_MS, SCRAPE_REST_FACTOR, SCRAPE_WAIT_MS } from '../core/limits/status-limits.js';
import { viewKey } from '../core/view-key.js';
import { GroupFigures } from '../metrics/group-figures.js';
import type { AppOptions } from './app-options.js';
import { faultPlace } from './log.js';
import { lagMeasurementOf } from './routes/group-log.js';

const NO_FIGURES = Object.fromEntries(Object.keys(new GroupFigures().series()).map((name) => [name, []]));

export class GroupGauges {
  readonly #options: AppOptions;
  /** Resolves when the latest round has ended or has been waited for long enough. */
  #waited: Promise<void> | undefined;
  /** Infinite while a round runs. */
  #dueAtMs = -Infinity;
  #measuredAtMs: number | undefined;
  #staleAtMs = -Infinity;

  constructor(options: AppOptions) {
    this.#options = options;
  }

  async refresh(): Promise<void> {
    const { catalog, clock, metrics } = this.#options;
    if (catalog === undefined) return;
    if (clock.nowMs() >= this.#dueAtMs) {
      this.#waited = new Promise((resolve) => {
        const timer = setTimeout(resolve, SCRAPE_WAIT_MS);
        void this.#round(catalog).finally(() => {
          clearTimeout(timer);
          resolve();
        });
      });
    }
    await this.#waited;
    if (this.#measuredAtMs === undefined) return;
    if (clock.nowMs() > this.#staleAtMs) metrics.replaceGauges(NO_FIGURES);
    metrics.replaceGauges({
      group_status_age_seconds: [[{}, Math.floor((clock.nowMs() - this.#measuredAtMs) / 1000)]],
    });
  }

  async #round(catalog: Catalog): Promise<void> {
    const { progress } = catalog;
    const { clock, metrics, runner, groupMonitor, kafka, log } = this.#options;
    const { stopped } = runner();
    const startedAtMs = clock.nowMs();
    this.#dueAtMs = Infinity;
    try {
      await groupMonitor?.saved();
      const lags = lagMeasurementOf(this.#options, { gone: stopped, groupMsMax: Infinity });
      const figures = new GroupFigures();
      for await (const { group } of progress.groups()) {
        const one = await progress.of(group);
        if (one !== undefined) figures.add(await lags.measure(one));
        if (stopped.aborted) return;
      }
      for (const view of kafka === undefined ? [] : await catalog.views(kafka.settings.stream)) {
        if (view.state === 'deleted') continue;
        const state = kafka!.reconciler.broken.has(view.name) ? 'broken' : view.state;
        figures.addView(
          { ...view, state },
          await lags.ofView(await progress.of(viewKey(view.stream, view.name)), view),
        );
        if (stopped.aborted) return;
      }
      // Only a replica with the listener knows of views.
      metrics.replaceGauges({ ...figures.series(), ...(kafka === undefined && { views: [] }) });
      this.#measuredAtMs = startedAtMs;
      // The next round ends after a rest and about the same time again.
      this.#staleAtMs = clock.nowMs() + (clock.nowMs() - startedAtMs) * (SCRAPE_REST_FACTOR + 1) + SCRAPE_OVERDUE_MS;
    } catch (thrown) {
      this.#staleAtMs = -Infinity;
      if (!(thrown instanceof Refusal) && !stopped.aborted) log.error({ fault: faultPlace(thrown) }, 'internal fault');
    } finally {
      this.#dueAtMs = clock.nowMs() + (clock.nowMs() - startedAtMs) * SCRAPE_REST_FACTOR;
    }
  }
}
