/**
 * Runs a scan of one page that the service itself needs.
 */
import type { PlainPage } from '../scan/pages/plain-page.js';
import { refuseClientGone } from './acquire.js';
import type { Asker, RunRequest } from './run-request.js';
import type { Runner } from './runner.js';

/** Throws what a scan throws. */
export async function scanPage(
  runner: Pick<Runner, 'run'>,
  wanted: Pick<RunRequest, 'request' | 'resolved' | 'isCounted'>,
  asker: Asker,
  gone: AbortSignal,
): Promise<PlainPage> {
  const pages: PlainPage[] = [];
  const sink = { page: (page: PlainPage) => void pages.push(page) };
  const outcome = await runner.run({ ...wanted, encoding: 'plain', framed: false }, asker, sink, gone);
  return outcome === 'client_gone' ? refuseClientGone() : pages[0]!;
}
