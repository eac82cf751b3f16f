/** Runs the built service for one part of the demo. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PATIENT_SETTINGS, startService } from '../service-process.js';

/**
 * Starts a service with a new catalog and these stores, and stops it after `work`.
 *
 * `work` must not block its thread, so compute what to expect before. A blocked thread doesn't notice that the service
 * has closed an idle connection, and its next `fetch` fails on that connection.
 */
export async function withService<Result>(
  stores: Record<string, string>,
  work: (address: string) => Promise<Result>,
): Promise<Result> {
  const folder = mkdtempSync(join(tmpdir(), 'winnow-demo-'));
  try {
    const catalog = join(folder, 'catalog.db');
    const service = await startService({ ...PATIENT_SETTINGS, ...stores, WINNOW_CATALOG_FILE: catalog });
    return await work(service.address).finally(() => service.stop());
  } finally {
    rmSync(folder, { recursive: true });
  }
}
