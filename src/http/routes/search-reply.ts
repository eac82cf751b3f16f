/**
 * Turns the events of a search into the frames of `POST /v1/search` (docs/contract/search.md §3). Workers write those
 * of records.
 *
 * Invariant: an `end` frame never stops with `end_of_range` if a partition couldn't be read. That is an `error`.
 */
import type { Problem } from '../../core/error-codes.js';
import { LEFT_OUT_SHARE_HIGH } from '../../core/limits/status-limits.js';
import { brokenOf, faultAdvice } from '../../core/record/fault-advice.js';
import { problemDocument } from '../../wire/problem.js';
import type { SearchFrame, SearchRequest } from '../../wire/browse/search.js';
import type { PartitionReport, SearchEnd, SearchStatus } from '../../search/query.js';

/** The most partitions that a message names. The frame lists them all. */
const NAMED_PARTITIONS_MAX = 20;

/** A time of today in seconds or milliseconds, read as microseconds, lies in the first months of 1970. */
export function timeWarnings(request: SearchRequest): Pick<SearchFrame<'begin'>, 'warnings'> {
  const warnings = (['since', 'until'] as const).flatMap((name) => {
    const us = request[name]?.timestamp ?? 0;
    if (us < 1e9 || us >= 1e13) return [];
    const hint = `\`${name}\` is in microseconds, so it means ${new Date(us / 1000).toISOString()}. Multiply milliseconds by 1,000.`;
    return { pointer: '', reason: 'time_in_1970', hint };
  });
  return warnings.length === 0 ? {} : { warnings };
}

/**
 * Under `validate: candidates`, a broken record that can't match gets no `problem` frame, so a wrong codec needs one.
 */
export function codecProblem({ totals }: SearchStatus): Problem | undefined {
  const broken = brokenOf(totals.leftOut);
  const validated = totals.examined - (totals.unvalidated ?? 0);
  if (broken === 0 || broken < LEFT_OUT_SHARE_HIGH * validated) return undefined;
  const advice = `${faultAdvice({ reason: 'malformed' })} With "validate": "all", the search reports each broken record.`;
  return {
    code: 'conflict',
    detail: `${broken} of the ${validated} records that were validated are broken. ${advice}`,
  };
}

/** Returns a problem for each partition that may have more records of the time range, unless the caller must go on. */
export function unreadProblems({ stop, partitions }: SearchEnd, requestId: string): SearchFrame<'problem'>[] {
  return (stop === 'end_of_range' || stop === 'limit' ? partitions : []).flatMap(({ partition, unread }) => {
    if (unread === undefined) return [];
    const detail =
      `The times in partition ${partition} are out of order, so it may have more records of the time range from offset ` +
      `${unread.start} on. To be sure, search again with "read_to_end": true.`;
    return { frame: 'problem', partition, unread, problem: problemDocument({ code: 'conflict', detail }, requestId) };
  });
}

export function heldBackMember({ heldBack }: Pick<SearchStatus, 'heldBack'>): Pick<SearchFrame<'end'>, 'held_back'> {
  return heldBack.length === 0 ? {} : { held_back: [...heldBack] };
}

export function progressFrame(status: SearchStatus, continuation: string): SearchFrame<'progress'> {
  const { totals, shareRead, reachedUs, histogram } = status;
  const { examined, examinedBytes, leftOut, ...others } = totals;
  return {
    frame: 'progress',
    totals: { examined, examined_bytes: examinedBytes, ...others, left_out: leftOut },
    ...(shareRead !== undefined && { share_read: shareRead }),
    ...(reachedUs !== undefined && { reached_timestamp: reachedUs }),
    ...(histogram && {
      histogram: {
        width_us: histogram.widthUs,
        buckets: histogram.buckets.map(({ startUs, ...counts }) => ({ timestamp: startUs, ...counts })),
      },
    }),
    ...heldBackMember(status),
    continuation,
  };
}

export function lastFrame(end: SearchEnd, requestId: string): SearchFrame<'end' | 'error'> {
  const { frame: _frame, ...status } = progressFrame(end, end.continuation);
  const members = { is_complete: end.isComplete, ...status, partitions: partitionsOf(end.partitions, requestId) };
  const problem = end.problem ?? (end.stop === 'end_of_range' ? problemOfPartitions(end.partitions) : undefined);
  return problem === undefined
    ? { frame: 'end', stop: end.stop as Exclude<SearchEnd['stop'], 'failed'>, ...members }
    : { frame: 'error', problem: problemDocument(inRequest(problem), requestId), ...members };
}

export function partitionsOf(reports: readonly PartitionReport[], requestId: string): SearchFrame<'end'>['partitions'] {
  return reports.map(({ problem, ...report }) =>
    problem === undefined ? report : { ...report, problem: problemDocument(inRequest(problem), requestId) },
  );
}

/** Points a scan's problem at the request of the search, whose filter isn't in a list. */
export function inRequest(problem: Problem): Problem {
  const { field, errors } = problem;
  return {
    ...problem,
    ...(field !== undefined && { field: field.replace(/^\/filters\/0/, '') }),
    ...(errors && { errors: errors.map(inRequest) }),
  };
}

function problemOfPartitions(reports: readonly PartitionReport[]): Problem | undefined {
  const failed = reports.filter(({ problem }) => problem !== undefined);
  if (failed.length === 0) return undefined;
  const ids = failed.slice(0, NAMED_PARTITIONS_MAX).map(({ partition }) => partition);
  const more = failed.length > ids.length ? ` and ${failed.length - ids.length} more` : '';
  const first = failed[0]!.problem!;
  const which = `${failed.length === 1 ? 'Partition' : 'Partitions'} ${ids.join(', ')}${more}`;
  return { ...first, detail: `${which} could not be read to the end. ${first.detail}` };
}
