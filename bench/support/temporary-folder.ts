/** Folders that the demo or a benchmark needs only while it runs. */
import { mkdtempSync, rmSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';

/** Makes a folder that is removed when the process ends, also after Ctrl-C. */
export function temporaryFolder(prefix = 'winnow-demo-'): string {
  const folder = mkdtempSync(join(tmpdir(), prefix));
  // A service that is just stopping may still write to it.
  process.once('exit', () => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }));
  // Without a handler, a signal ends the process without an `exit` event.
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.once(signal, () => process.exit(128 + constants.signals[signal]));
  }
  return folder;
}
