/**
 * Turns the events of a search into the frames of `POST /v1/search` (docs/contract/search.md §3). The `record` frames
 * are written by workers, not here.
 *
 * Invariant: an `end` frame never stops with `end_of_range` if a topic or partition couldn't be read. That is an
 * `error`.
 */
import type { Problem } from '../../core/error-codes.js';
import { PROGRESS_MS_DEFAULT } from '../../core/limits/limits.js';
import { LEFT_OUT_SHARE_HIGH } from '../../core/limits/status-limits.js';
import { brokenOf, faultAdvice } from '../../core/record/fault-advice.js';
import { problemDocument } from '../../api/problem.js';
import type { SearchFrame, SearchRequest } from '../../api/browse/search.js';
import type { Warning } from '../../api/warnings.js';
import { viewCaveat } from '../../search/latest/view-caveat.js';
import { needsHiddenRecords } from '../../search/query.js';
import type { PartitionReport, SearchEnd, SearchStatus, SearchTotals, TopicReport } from '../../search/query.js';

/** The most topics or partitions that a message names. The frame lists them all. */
const NAMED_PARTS_MAX = 20;

/** Limits the bandwidth and main-thread time that `progress` frames take: 250 kB a second. */
const PROGRESS_CHARACTERS_PER_MS = 250;

/** Well below the 30 s after which the client gives up on a silent service. */
const PROGRESS_PAUSE_MS_MAX = 10_000;

/**
 * The pause after a `progress` frame of this length. Each frame has the whole continuation token and all counts, so
 * that a caller can resume from any of them. Large frames are therefore sent less often.
 */
export function progressPauseMs(characters: number): number {
  return Math.min(Math.max(PROGRESS_MS_DEFAULT, characters / PROGRESS_CHARACTERS_PER_MS), PROGRESS_PAUSE_MS_MAX);
}

/** Warns of likely mistakes in a request, apart from its filter. `views` are the views that the request names. */
export function requestWarnings(
  request: SearchRequest,
  views: ReadonlySet<string>,
): Pick<SearchFrame<'begin'>, 'warnings'> {
  const warnings = timeWarnings(request);
  if ((request.since?.timestamp ?? 0) > (request.until?.timestamp ?? Infinity)) {
    const hint = '`since` is later than `until`, so no record lies between them. Swap them.';
    warnings.push({ pointer: '', reason: 'times_swapped', hint });
  }
  if (request.latest === true)
    for (const view of views) warnings.push({ pointer: '', reason: 'latest_of_view', hint: viewCaveat(view) });
  return warnings.length === 0 ? {} : { warnings };
}

/** A time of today in seconds or milliseconds, read as microseconds, lies in the first months of 1970. */
function timeWarnings(request: SearchRequest): Warning[] {
  return (['since', 'until'] as const).flatMap((name) => {
    const us = request[name]?.timestamp ?? 0;
    if (us < 1e9 || us >= 1e13) return [];
    const hint = `\`${name}\` is in microseconds, so it means ${new Date(us / 1000).toISOString()}. Multiply milliseconds by 1,000.`;
    return { pointer: '', reason: 'time_in_1970', hint };
  });
}

/**
 * Under `validate: candidates`, a broken record that can't match gets no `problem` frame, so a wrong codec needs one.
 */
export function codecProblem(totals: SearchTotals): Problem | undefined {
  const broken = brokenOf(totals.leftOut);
  const validated = totals.examined - (totals.unvalidated ?? 0);
  if (broken === 0 || broken < LEFT_OUT_SHARE_HIGH * validated) return undefined;
  const advice = `${faultAdvice({ reason: 'malformed' })} With "validate": "all", the search reports each malformed record.`;
  return {
    code: 'conflict',
    detail: `${broken} of the ${validated} records that were validated are malformed. ${advice}`,
  };
}

/**
 * Returns a problem for each partition that may have more matches, because its timestamps are out of order or a
 * transaction is open. Returns none if the search stopped early, as at its deadline, and has to be continued anyway.
 */
export function unreadProblems(end: SearchEnd, request: SearchRequest, requestId: string): SearchFrame<'problem'>[] {
  const { stop, partitions } = end;
  const heldBack = new Map((end.topics ?? [{ ...end, topic: undefined }]).map((one) => [one.topic, one.heldBack]));
  const reports = stop === 'end_of_range' || stop === 'limit' ? partitions : [];
  return reports.flatMap(({ topic, partition, range, unread = { start: range?.end ?? 0 }, isDisordered }) => {
    const problems: Problem[] = [];
    if (isDisordered === true) {
      const detail =
        `The times in partition ${partition} are out of order, so it may have more records of the time range from offset ` +
        `${unread.start} on. To be sure, search again with "read_to_end": true.`;
      problems.push({ code: 'conflict', detail });
    }
    if (needsHiddenRecords(stop, request) && heldBack.get(topic)!.includes(partition)) {
      const detail = `An open transaction hides the newest records of partition ${partition}. Search again when it has ended.`;
      problems.push({ code: 'unavailable', detail });
    }
    const place = { frame: 'problem', ...(topic !== undefined && { topic }), partition, unread } as const;
    return problems.map((problem) => ({ ...place, problem: problemDocument(problem, requestId) }));
  });
}

export function heldBackMember({ heldBack }: Pick<SearchStatus, 'heldBack'>): Pick<SearchFrame<'end'>, 'held_back'> {
  return heldBack.length === 0 ? {} : { held_back: [...heldBack] };
}

export function topicEntry(
  report: TopicReport,
  requestId: string,
): NonNullable<SearchFrame<'begin'>['topics']>[number] {
  const { topic, problem } = report;
  return {
    topic,
    ...heldBackMember(report),
    ...(problem && { problem: problemDocument(inRequest(problem), requestId) }),
  };
}

function totalsOf({ examined, examinedBytes, leftOut, ...others }: SearchTotals): SearchFrame<'end'>['totals'] {
  return { examined, examined_bytes: examinedBytes, ...others, left_out: leftOut };
}

export function progressFrame(status: SearchStatus, continuation: string, requestId: string): SearchFrame<'progress'> {
  const { totals, topics, shareRead, isNarrowed, reachedUs, histogram, warnings } = status;
  return {
    frame: 'progress',
    totals: totalsOf(totals),
    ...(topics && { topics: topics.map((one) => ({ ...topicEntry(one, requestId), totals: totalsOf(one.totals) })) }),
    ...(shareRead !== undefined && { share_read: shareRead }),
    ...(isNarrowed && { is_narrowed: true }),
    ...(reachedUs !== undefined && { reached_timestamp: reachedUs }),
    ...(histogram && {
      histogram: {
        width_us: histogram.widthUs,
        buckets: histogram.buckets.map(({ startUs, ...counts }) => ({ timestamp: startUs, ...counts })),
      },
    }),
    ...heldBackMember(status),
    ...(warnings && { warnings: [...warnings] }),
    continuation,
  };
}

export function lastFrame(end: SearchEnd, requestId: string): SearchFrame<'end' | 'error'> {
  const { frame: _frame, ...status } = progressFrame(end, end.continuation, requestId);
  const members = { is_complete: end.isComplete, ...status, partitions: partitionsOf(end.partitions, requestId) };
  const problem = end.problem ?? (end.stop === 'end_of_range' ? problemOfParts(end) : undefined);
  return problem === undefined
    ? { frame: 'end', stop: end.stop as Exclude<SearchEnd['stop'], 'failed'>, ...members }
    : { frame: 'error', problem: problemDocument(inRequest(problem), requestId), ...members };
}

export function partitionsOf(reports: readonly PartitionReport[], requestId: string): SearchFrame<'end'>['partitions'] {
  return reports.map(({ problem, isDisordered: _isDisordered, ...report }) =>
    problem === undefined ? report : { ...report, problem: problemDocument(inRequest(problem), requestId) },
  );
}

/** Rewrites an error's JSON pointers from a scan request to a search request: `/filters/0/x` becomes `/x`. */
export function inRequest(problem: Problem): Problem {
  const { field, errors } = problem;
  return {
    ...problem,
    ...(field !== undefined && { field: field.replace(/^\/filters\/0/, '') }),
    ...(errors && { errors: errors.map(inRequest) }),
  };
}

/** Names the topics that have failed or, in a search of one, its partitions, and gives the cause of the first. */
function problemOfParts({ topics, partitions }: SearchEnd): Problem | undefined {
  const parts =
    topics?.map(({ topic, problem }) => ({ name: topic, problem })) ??
    partitions.map(({ partition, problem }) => ({ name: String(partition), problem }));
  const failed = parts.filter(({ problem }) => problem !== undefined);
  if (failed.length === 0) return undefined;
  const names = failed.slice(0, NAMED_PARTS_MAX).map(({ name }) => name);
  const more = failed.length > names.length ? ` and ${failed.length - names.length} more` : '';
  const first = failed[0]!.problem!;
  const kind = `${topics === undefined ? 'Partition' : 'Topic'}${failed.length === 1 ? '' : 's'}`;
  return { ...first, detail: `${kind} ${names.join(', ')}${more} could not be read to the end. ${first.detail}` };
}
