/**
 * The reader's interface to the local guard, which checks every page's records again before the application sees them
 * (docs/contract/catalog.md §7 "Local guard").
 *
 * `winnow/guard` has a guard that runs the filters. It needs Node, so the application passes it in.
 */
import type { Refusal } from '../core/error-codes.js';
import type { Revision } from './change.js';
import type { Connection } from './connection.js';
import { PolicyChangedError, ReplyError, WinnowError } from './errors.js';
import type { GroupAddress } from './group-address.js';
import { GroupFilter } from './group-filter.js';
import type { PagePolicy, ScanPage } from './page.js';

export interface LocalGuard {
  /**
   * Prepares to check the pages of one policy (the filter that the group runs). `bound` fetches that filter's revision,
   * which requires the permission `filter:read`. Rejects if the guard's filter differs from the policy's.
   */
  judgeOf(policy: PagePolicy, bound: () => Promise<Revision>): Promise<PageJudge>;
}

export interface PageJudge {
  /** Returns what is wrong with a page's records, or undefined if the local filter agrees on all of them. */
  faultOf(page: ScanPage, topic?: string): string | undefined;
}

/** Caches the `PageJudge` that all partitions of a reader share until the reader rejoins. */
export interface Judging {
  judge?: Promise<PageJudge> | undefined;
}

/** Throws a `ReplyError` if the guard disagrees with a page, and a `WinnowError` if it can't check the page. */
export async function guardPage(
  guard: LocalGuard,
  page: ScanPage,
  judging: Judging,
  connection: Connection,
  group: GroupAddress,
): Promise<void> {
  let fault: string | undefined;
  try {
    judging.judge ??= guard.judgeOf(page.policy, () => boundRevision(page.policy, connection, group));
    const judge = await judging.judge;
    fault = judge.faultOf(page, group.topic);
  } catch (error) {
    // Try again with the next page: the service may have been down.
    judging.judge = undefined;
    // Compare by name: in the published package, `winnow/guard` has its own copy of the class `Refusal`.
    if (!(error instanceof Error) || error.name !== 'Refusal') throw error;
    const { code, detail } = (error as Refusal).problem;
    throw new WinnowError(code, `The local guard cannot evaluate this group: ${detail}`, { cause: error });
  }
  if (fault === undefined) return;
  throw new ReplyError(`The local guard refuses a page of partition ${page.partitionId}: ${fault}.`);
}

/** Fetches a page's revision through its group, so that readers need no permission to see other filters. */
async function boundRevision(policy: PagePolicy, connection: Connection, group: GroupAddress): Promise<Revision> {
  const { revision } = await new GroupFilter(connection, group).get();
  if (revision.filter_id === policy.filter_id && revision.revision === policy.revision) return revision;
  throw new PolicyChangedError("The group's filter changed while a page was being read. Call rejoin() to continue.");
}
