/**
 * Finds the offset to store when a group is reset to the end of its log or to a time (docs/contract/logs.md §3). It
 * runs an unfiltered scan of at most one record. For a reset to a given offset, that scan only finds the log's
 * identity.
 */
import type { GroupKey, ResetTarget, StoredOffset } from '../../catalog/catalog.js';
import { refuse } from '../../../core/error-codes.js';
import { DEADLINE_MS_MAX } from '../../../core/limits/limits.js';
import { identityOfPage } from '../../../core/log-identity.js';
import { EVERY_RECORD, type ScanQuery } from '../../../engine/scan/plan/query.js';
import type { PlainPage } from '../../../engine/scan/pages/plain-page.js';
import type { StartInput } from '../../../api/scan-request.js';
import type { RequestContext } from '../run-request.js';
import type { Runner } from '../runner.js';

export interface WantedOffset {
  readonly group: GroupKey;
  readonly partitionId: number;
  readonly log: { readonly store: string } | { readonly broker: string };
  readonly to: Exclude<ResetTarget, 'earliest'>;
}

/**
 * Returns the last offset that counts as done, or null if none does. A time after the last record means the end of the
 * log. Throws what a scan throws, and `unavailable` if the time isn't found before the deadline.
 */
export async function locateOffset(
  runner: Pick<Runner, 'readPage'>,
  wanted: WantedOffset,
  asker: RequestContext,
  disconnected: AbortSignal,
): Promise<StoredOffset | null> {
  const { partitionId, log, to } = wanted;
  const { stream, topic } = wanted.group;
  const query: ScanQuery = {
    place: { ...log, source: { stream, topic }, partition_id: partitionId },
    filters: [EVERY_RECORD],
    start: startFor(to),
    reply: 'count',
    // Records before the time are skipped without being counted, so only the deadline limits the search.
    max_examined: 1,
    deadline_ms: DEADLINE_MS_MAX,
  };
  const page = await runner.readPage(query, asker, disconnected);
  const stored = storedBefore(to, page);
  // For a time after the last record, the scan read no record, so its page lacks the log's identity at that offset.
  // Scan again by offset to get the identity.
  const isAfterEnd = stored !== null && to !== 'latest' && 'timestamp' in to && page.examined === 0;
  return isAfterEnd
    ? locateOffset(runner, { ...wanted, to: { offset: stored.offset + 1 } }, asker, disconnected)
    : stored;
}

function startFor(to: WantedOffset['to']): StartInput {
  if (to === 'latest') return 'last';
  return 'offset' in to ? { offset: Math.max(to.offset - 1, 0) } : to;
}

function storedBefore(to: WantedOffset['to'], page: PlainPage): StoredOffset | null {
  const { stop, examined, next_scan_offset: next, frontier = -1 } = page;
  if (stop === 'deadline' || stop === 'cancelled') {
    refuse(
      'unavailable',
      'The search for this position in the log did not finish in time. Reset to an offset instead.',
      { field: '/to' },
    );
  }
  if (to !== 'latest' && 'offset' in to) return { offset: to.offset - 1, log_identity: identityOfPage(page) ?? null };
  // After a reset to a time, the record found is the next to read. After a reset to `latest`, it counts as consumed.
  const notDone = to === 'latest' ? 0 : examined;
  const last = next === undefined ? frontier : next - notDone - 1;
  return last < 0 ? null : { offset: last, log_identity: identityOfPage(page) ?? null };
}
