/**
 * Finds offsets in a store's partition with unfiltered scans of at most one record. That works for every layout, and
 * gives what a scan would see.
 */
import { refuse } from '../core/error-codes.js';
import { OFFSET_MAX } from '../core/limits/limits.js';
import type { ResolvedEntry } from '../scan/plan/plan-resolved.js';
import type { Range } from '../source/remote/remote-log.js';
import type { PlainPage } from '../scan/pages/plain-page.js';
import type { ScanRequest } from '../wire/scan-request.js';

/** The ids of pages that nobody acknowledges. */
export const NO_GROUP = { group_id: 0, policy_generation: 0 };
/** Replaces the catalog lookup, so a scan has no filter. */
export const UNFILTERED: ResolvedEntry = { policy: { group: NO_GROUP }, definition: null };

/** Scans the partition from `start` without a filter, up to one record, which the page lists. Throws if time runs out. */
export type Probe = (start: NonNullable<ScanRequest['start']>) => Promise<PlainPage>;

export async function storedRange(probe: Probe): Promise<Range> {
  const first = await probe('first');
  const end = await storedEnd(probe);
  // `next_scan_offset` wouldn't do: it may be past markers and aborted records that follow the first record.
  const offset: number | undefined = first.offsets[0];
  return { start: offset ?? first.next_scan_offset ?? (first.stop === 'corrupt' ? 0 : end), end };
}

async function storedEnd(probe: Probe): Promise<number> {
  // A start beyond all records opens only the newest file, while `last` also walks through the one before it.
  const { stop, frontier } = await probe({ offset: OFFSET_MAX });
  if (stop === 'end_of_visible' && frontier !== undefined) return frontier + 1;
  const last = await probe('last');
  if (last.stop === 'corrupt') refuseHidden('the end of the log');
  return last.next_scan_offset ?? (last.frontier ?? -1) + 1;
}

export function refuseHidden(what: string): never {
  refuse('source_corrupt', `Damage hides ${what}. Check it with winnow inspect --verify.`);
}
