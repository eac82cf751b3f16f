/** Runs the built service for one part of the demo. */
import { join } from 'node:path';
import { PATIENT_SETTINGS, startService } from '../../test/support/service-process.js';
import { temporaryFolder } from '../support/temporary-folder.js';

/** How long the demo's clients wait for an answer. The service is on this machine, and as slow as that is. */
export const SILENCE_MS = 600_000;

/**
 * Starts a service with a new catalog and these settings, and stops it after `work`.
 *
 * `work` must not block its thread, so compute what to expect before. A blocked thread doesn't notice that the service
 * has closed an idle connection, and its next `fetch` fails on that connection.
 */
export async function withService<Result>(
  settings: Record<string, string>,
  work: (address: string) => Promise<Result>,
): Promise<Result> {
  const catalog = join(temporaryFolder(), 'catalog.db');
  const service = await startService({ ...PATIENT_SETTINGS, ...settings, WINNOW_CATALOG_FILE: catalog });
  const result = await work(service.address).catch(async (thrown: unknown) => {
    // If the service has died, that is the cause.
    await service.stop().catch((cause: unknown) => Promise.reject(new Error((thrown as Error).message, { cause })));
    throw thrown;
  });
  // The work is checked. On a slow machine the service may not end within its grace period, which changes nothing.
  await service.stop().catch((fault: Error) => console.error(`After its work, ${fault.message}`));
  return result;
}
