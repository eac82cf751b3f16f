/**
 * Runs a scan of one page that the service itself needs.
 */
import type { Page } from '../wire/page.js';
import { refuseClientGone } from './acquire.js';
import type { Asker, RunRequest } from './run-request.js';
import type { Runner } from './runner.js';

/** Throws what a scan throws. The page is parsed on the main thread, so the request must not ask for records. */
export async function scanPage(
  runner: Pick<Runner, 'run'>,
  wanted: Pick<RunRequest, 'request' | 'resolved' | 'isCounted'>,
  asker: Asker,
  gone: AbortSignal,
): Promise<Page> {
  let text = '';
  const sink = { page: (body: Uint8Array) => void (text = Buffer.from(body).toString()) };
  const outcome = await runner.run({ ...wanted, encoding: 'json', framed: false }, asker, sink, gone);
  return outcome === 'client_gone' ? refuseClientGone() : (JSON.parse(text) as Page);
}
