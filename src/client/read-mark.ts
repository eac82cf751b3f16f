/**
 * Detects a log that was truncated while a reader had no valid continuation (docs/contract/logs.md §3).
 *
 * The service checks the log against a continuation and against the stored offset. If it restarts with another signing
 * key, continuations become invalid, and nothing covers the records that were read but not yet acknowledged. So the
 * reader fetches the last of those records again and compares.
 */
import { areOfTwoLogs, identityOfPage, markOfIdentity } from '../core/log-identity.js';
import type { Page } from '../api/page.js';
import { WinnowError } from './errors.js';

/** The last offset that a page examined, and the log's identity there. */
export interface ReadMark {
  readonly offset: number;
  readonly identity: string;
}

export function readMarkOf(page: Page): ReadMark | undefined {
  const offset = page.safe_ack_offset;
  const identity = identityOfPage(page);
  return offset === undefined || identity === undefined ? undefined : { offset, identity };
}

/** `again` is a new scan of at most one record from the mark's offset. Throws `source_changed` if the log differs. */
export function checkReadMark(mark: ReadMark, again: Page): void {
  if (!isTruncated(mark, again)) return;
  throw new WinnowError(
    'source_changed',
    `Partition ${again.partition_id} was cut or replaced: it no longer has the record that was read at offset ${mark.offset}. Reset the group to where it should go on.`,
  );
}

/** True if the log was truncated or replaced. Removal of the record by retention or compaction doesn't count. */
function isTruncated({ offset, identity }: ReadMark, again: Page): boolean {
  const now = readMarkOf(again);
  if (now === undefined) return again.skipped_offsets === undefined && (again.frontier ?? -1) < offset;
  if (areOfTwoLogs(identity, now.identity)) return true;
  const [before, after] = [markOfIdentity(identity), markOfIdentity(now.identity)];
  return now.offset === offset && before !== undefined && after !== undefined && before.epoch !== after.epoch;
}
