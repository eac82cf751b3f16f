/**
 * Finds the offset to store when a group is reset to the end of its log or to a time (docs/contract/logs.md §3). It
 * runs an unfiltered scan of at most one record. For a reset to a given offset, that scan only finds the log's
 * identity.
 */
import type { GroupKey, ResetTarget, StoredOffset } from '../catalog/catalog.js';
import { refuse } from '../core/error-codes.js';
import { DEADLINE_MS_MAX } from '../core/limits.js';
import type { Page } from '../wire/page.js';
import type { ScanRequest } from '../wire/scan-request.js';
import { refuseClientGone } from './gate-wait.js';
import type { Asker } from './order.js';
import type { Runner } from './runner.js';
import type { ScanSink } from './sink.js';

export interface WantedPlace {
  readonly group: GroupKey;
  readonly partitionId: number;
  readonly log: { readonly store: string } | { readonly broker: string };
  readonly to: Exclude<ResetTarget, 'earliest'>;
}

/** Replaces the catalog lookup, so the scan ignores the group's filter. */
const UNFILTERED = new Map([[0, { policy: { group: { group_id: 0, policy_generation: 0 } }, definition: null }]]);

/**
 * Returns the last offset that counts as done, or null if none does. A time after the last record means the end of the
 * log. Throws what a scan throws, and `unavailable` if the time isn't found before the deadline.
 */
export async function locateOffset(
  runner: Pick<Runner, 'admit' | 'prepare' | 'scan'>,
  { group: { stream, topic, group }, partitionId, log, to }: WantedPlace,
  { shard, arrivedAtMs, requestId }: Asker,
  gone: AbortSignal,
): Promise<StoredOffset | null> {
  const request: ScanRequest = {
    v: 1,
    source: { stream, topic },
    partition_id: partitionId,
    ...log,
    filters: [{ id: 'reset', group }],
    start: to === 'latest' ? 'last' : 'offset' in to ? { offset: Math.max(to.offset - 1, 0) } : to,
    reply: 'count',
    max_examined: 1,
    // Records before the time are skipped without being counted, so only the deadline limits the search.
    deadline_ms: DEADLINE_MS_MAX,
  };
  const slot = await runner.admit(shard, arrivedAtMs, gone);
  if (slot === null) return refuseClientGone();
  try {
    const order = { slot, request, requestId, encoding: 'json', framed: false, resolved: UNFILTERED } as const;
    const pages = new PageText();
    await runner.scan(await runner.prepare(order, gone), pages, gone);
    return storedBefore(to, JSON.parse(pages.text) as Page);
  } finally {
    slot.release();
  }
}

function storedBefore(to: WantedPlace['to'], page: Page): StoredOffset | null {
  const { stop, examined, next_scan_offset: next, frontier = -1 } = page;
  if (stop === 'deadline' || stop === 'cancelled') {
    refuse(
      'unavailable',
      'The search for this position in the log did not finish in time. Reset to an offset instead.',
      { field: '/to' },
    );
  }
  if (to !== 'latest' && 'offset' in to) return { offset: to.offset - 1, log_identity: page.log_identity ?? null };
  const last = next === undefined ? frontier : to === 'latest' ? next - 1 : next - examined - 1;
  return last < 0 ? null : { offset: last, log_identity: page.log_identity ?? null };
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
