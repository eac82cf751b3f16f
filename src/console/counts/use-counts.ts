/**
 * A hook that counts a search's matches by time and by field value, and says how much of the range is counted.
 *
 * While the table has all matches so far, its rows are counted, so that the search for one id reads the cluster once.
 * If there are more than a page, the service counts them all. A live search counts only its rows.
 */
import { useEffect, useMemo, useReducer } from 'preact/hooks';
import { counted } from '../parts/format.js';
import { useSession } from '../parts/session.js';
import type { SearchReader } from '../search/reading.js';
import { LIMITS, type SearchRun } from '../search/run.js';
import { CountRun } from './count-run.js';
import { type CountPlan, type MatchCounts, rowCounter } from './match-counts.js';
import { percent } from '../../core/figure.js';

export interface ShownCounts {
  readonly counts: MatchCounts;
  /** True if every match of the range is counted. */
  readonly isWhole: boolean;
  /** Such as "all 484 matches". */
  readonly coverage: string;
  /** The record timestamp that the count has reached in all partitions, if known. */
  readonly reachedMs: number | undefined;
  /** The count that runs on the service, if the table's rows aren't enough. */
  readonly job: CountRun | undefined;
}

/** Starts a count on the service only if `isSettled` (the plan is final), because a new plan restarts the count. */
export function useCounts(run: SearchRun | undefined, plan: CountPlan, isSettled: boolean): ShownCounts | undefined {
  const { winnow } = useSession();
  const [, redraw] = useReducer<number, void>((count) => count + 1, 0);
  const planKey = JSON.stringify(plan);
  const needsService = run !== undefined && isSettled && !areRowsEnough(run);
  const job = useMemo(
    () => (needsService ? new CountRun(winnow, run.question, plan, redraw) : undefined),
    [run, needsService, planKey],
  );
  useEffect(() => {
    void job?.resume();
    return () => job?.stop();
  }, [job]);
  const countRows = useMemo(() => rowCounter(plan), [planKey]);
  const rows = useMemo(() => (run?.live ? run.rows : (run?.rows ?? []).slice(0, LIMITS.pageRows)), [run?.rows]);
  const ofRows = useMemo(() => countRows(rows), [countRows, rows]);
  if (run === undefined) return undefined;

  if (job?.reading && job.counts && (job.reading.isComplete || job.counts.matches >= rows.length)) {
    const { counts, reading } = job;
    const isWhole = reading.isComplete;
    const coverage = coverageText(counts, isWhole, reading.progress?.share_read);
    return { counts, job, isWhole, coverage, reachedMs: reachedMsOf(reading, reading.progress?.reached_timestamp) };
  }
  const { past, live, dropped } = run;
  const hasAllSoFar = dropped === 0 && rows.length === past.matches + (live?.matches ?? 0) - run.waiting;
  const isWhole = past.isComplete && hasAllSoFar && job === undefined;
  const progress = hasAllSoFar ? past.progress : undefined;
  return {
    counts: ofRows,
    job,
    isWhole,
    coverage: live
      ? `the ${counted(rows.length, 'listed match', 'listed matches')}`
      : coverageText(ofRows, isWhole, progress?.share_read),
    reachedMs: reachedMsOf(past, progress?.reached_timestamp ?? Number(rows.at(-1)?.timestamp)),
  };
}

/** True if the table's rows can be counted in the browser. A truncated (`cut`) row may lack a counted value. */
function areRowsEnough({ live, past, rows }: SearchRun): boolean {
  if (live !== undefined) return true;
  return rows.length < LIMITS.pageRows && !(past.phase === 'ended' && rows.some(({ cut }) => cut !== undefined));
}

function coverageText({ matches }: MatchCounts, isWhole: boolean, share: number | undefined): string {
  const text = counted(matches, 'match', 'matches');
  if (isWhole) return matches > 1 ? `all ${text}` : text;
  // Omit a share of 100 %, which ignores unreadable topics, and one of 0: matches arrive before the first progress.
  return !share || share === 1 ? `${text} so far` : `${text} so far, from ${percent(share)} of the range`;
}

function reachedMsOf({ troubles, phase }: SearchReader, reachedUs: number | undefined): number | undefined {
  return reachedUs && troubles.size === 0 && phase !== 'ended' ? reachedUs / 1000 : undefined;
}
