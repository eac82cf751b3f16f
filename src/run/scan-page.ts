/**
 * Runs a scan of one page that the service itself needs.
 */
import type { Page } from '../wire/page.js';
import { refuseClientGone } from './acquire.js';
import type { Asker, RunRequest } from './run-request.js';
import type { Runner } from './runner.js';
import type { ScanSink } from './sink.js';

/** Throws what a scan throws. The page is parsed on the main thread, so the request must not ask for records. */
export async function scanPage(
  runner: Pick<Runner, 'admit' | 'prepare' | 'scan'>,
  { isCounted = true, ...wanted }: Pick<RunRequest, 'request' | 'resolved'> & { readonly isCounted?: boolean },
  { shard, arrivedAtMs, requestId }: Asker,
  gone: AbortSignal,
): Promise<Page> {
  const slot = await runner.admit(shard, arrivedAtMs, gone);
  if (slot === null) return refuseClientGone();
  try {
    const order = { ...wanted, slot, requestId, encoding: 'json', framed: false } as const;
    const pages = new PageText();
    const { planned, inlinePermit } = await runner.prepare(order, gone);
    const outcome = await runner.scan({ planned: { ...planned, isCounted }, inlinePermit }, pages, gone);
    if (outcome === 'client_gone') return refuseClientGone();
    return JSON.parse(pages.text) as Page;
  } finally {
    slot.release();
  }
}

/** Keeps a single page. */
class PageText implements ScanSink {
  readonly isDrained = true;
  text = '';

  page(body: Uint8Array): void {
    this.text = Buffer.from(body).toString();
  }

  drained(): Promise<void> {
    return Promise.resolve();
  }

  // A single page has no frames around it.
  begin(): void {}
  progress(): void {}
  end(): void {}
  error(): void {}
}
