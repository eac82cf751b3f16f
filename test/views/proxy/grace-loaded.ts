/** Lets a test wait for the copy of the views that `catalog.grace` serves during an outage. */
import { expect, vi } from 'vitest';
import { CatalogGrace } from '../../../src/server/run/groups/catalog-grace.js';
import { until } from './relay/stage.js';

/**
 * Resolves once the service has loaded the catalog's current views by itself. The first renewal may have begun before
 * the last change, so this waits for the end of the second. The metric `catalog_reads_total` can't show that, because
 * each scrape reads the catalog too.
 */
export async function untilGraceHasLoaded(): Promise<void> {
  const renew = vi.spyOn(CatalogGrace.prototype, 'renew');
  // Calls during one renewal return the same promise.
  const renewals = () => [...new Set(renew.mock.results.map(({ value }) => value))];
  try {
    await until(() => expect(renewals().length).toBeGreaterThan(1));
    await Promise.all(renewals());
  } finally {
    renew.mockRestore();
  }
}
