/**
 * Turns the result pages of one window's scan into findings: matches, problems, and runs of matches that were only
 * counted. It also checks that the result is usable. A window is the offset range of a partition that one scan reads.
 */
import { type Problem, Refusal } from '../../core/error-codes.js';
import { type PlainPage, recordsOf, runBytes, timestampOf } from '../../engine/scan/pages/plain-page.js';
import type { ExaminedTimes, FilterProgress } from '../../engine/scan/task.js';
import type { RecordFault } from '../../engine/source/log-chunk.js';
import { AT_ONCE, type Finding } from '../cursor/findings.js';
import type { WindowRead } from '../cursor/span.js';
import { RECORD_BYTES_GUESS } from '../limits.js';
import { BROKER_FIELD } from '../problems.js';
import type { FoundRecord, SearchQuery } from '../query.js';
import { sumOf } from '../totals.js';
import type { Window } from './window.js';

/** The result of a window's scan. */
export interface Scanned {
  readonly pages: readonly PlainPage[];
  readonly times: readonly ExaminedTimes[];
  readonly progress: FilterProgress;
  /** Set if the scan failed after it had produced `pages`. */
  readonly problem?: Problem | undefined;
  /** Set if the records were fetched from a remote log. `faults` are a view's broken records, which `pages` lack. */
  readonly chunks?: { readonly faults: readonly RecordFault[] } | undefined;
}

/** A scan met its deadline before it had read anything. */
export class LateScan extends Refusal {
  constructor() {
    const detail = 'The partition was not read within the time limit of a scan.';
    super({ code: 'unavailable', detail, field: BROKER_FIELD });
  }
}

/** Throws a `Refusal` if nothing of the window can be used. */
export function windowReadOf(query: SearchQuery, window: Window, scanned: Scanned): WindowRead {
  const { cursor, kind, from, to, isOpenEnded } = window;
  const { pages, times, progress, problem, chunks } = scanned;
  const { next_scan_offset: next = from } = progress;
  const stop = problem === undefined ? progress.stop : undefined;
  // With fetched chunks, `end_of_visible` may only mean that the chunk has ended, before the window's end.
  const isAtEnd = stop === 'end_of_visible' && chunks === undefined && !isOpenEnded;
  const reached = isAtEnd ? to : Math.min(to, stop === 'oversized_record' ? next + 1 : next);
  if (problem !== undefined && (kind === 'newest' || reached === from || !haveSameRecords(pages, times)))
    throw new Refusal(problem);
  if (stop === 'deadline' && reached === from) throw new LateScan();
  cursor.latest?.confirm(from, reached, sumOf(times, 'offsetsMet'));
  const last = cursor.topic.log.lacksIndex === true ? pages.at(-1) : undefined;
  const resume =
    last?.next_scan_offset === undefined ? undefined : { offset: last.next_scan_offset, token: last.continuation };
  const faults = chunks?.faults.filter((fault) => fault.offset < reached) ?? [];
  const findings = kind === 'ahead' ? [] : findingsOf(query, window, pages, faults);
  return { reached, stop, pages, times, resume, findings };
}

/** True if `pages` and `times` cover equally many records. After a failure, `times` may cover more. */
function haveSameRecords(pages: readonly PlainPage[], times: readonly ExaminedTimes[]): boolean {
  const runs = times.flatMap((slice) => slice.runs);
  return sumOf(pages, 'examined') === sumOf(runs, 'records');
}

function findingsOf(
  { countBy, lines }: SearchQuery,
  { cursor, from, to }: Window,
  pages: readonly PlainPage[],
  faultsOfView: readonly RecordFault[],
): Finding[] {
  const { partition, isNewest } = cursor;
  const { label, timePath } = cursor.topic;
  const findings: Finding[] = [];
  const skipped = sumOf(pages, 'skipped_offsets');
  if (skipped > 0) {
    // Retention deletes the oldest records first, so a newest-first search has lost the whole rest of its range.
    const gone = { from: isNewest ? cursor.range!.start : from, to: Math.min(from + skipped, to) };
    const problem = { kind: 'problem', ...label, partition, offset: gone.from, deleted: gone.to - gone.from } as const;
    findings.push({ ...gone, rank: AT_ONCE, bytes: RECORD_BYTES_GUESS, problem });
  }
  const add = (offset: number, reason: string | undefined, record?: FoundRecord): void => {
    const bytes = RECORD_BYTES_GUESS + (record?.frame.length ?? 0);
    if (reason === undefined) {
      const rank = record === undefined ? AT_ONCE : timestampOf(record) * (isNewest ? -1 : 1);
      findings.push({ from: offset, to: offset + 1, rank, bytes, record });
    } else {
      const problem = { kind: 'problem', ...label, partition, offset, reason, record } as const;
      findings.push({ from: offset, to: offset + 1, rank: AT_ONCE, bytes, problem });
    }
  };
  for (const page of pages) {
    const { frames, offsets, unevaluated, stop, fault } = page;
    // Copy the record's bytes, because a match may wait long for its delivery. A subarray would keep the whole page in
    // memory, and the search's memory accounting wouldn't see that.
    const unprinted = page.unprinted && new Set(page.unprinted);
    for (const [at, one] of recordsOf({ ...page, unprinted: undefined }).entries()) {
      const { offset, format, hasPayload } = one;
      const isPrinted = unprinted?.has(at) === false;
      // PERF: grep's lines go to no other task, so they can share the buffers of Node's pool.
      const frame = isPrinted && lines?.isLog === true ? Buffer.from(one.frame) : new Uint8Array(one.frame);
      const record = { partition, offset, format, hasPayload, frame, fault: one.fault };
      add(offset, one.fault, Object.assign(record, label, isPrinted && { isPrinted }, timePath && { timePath }));
    }
    const reasons = new Map(unevaluated.map(({ offset, reason }) => [offset, reason]));
    if (frames === undefined)
      for (const offset of offsets.length > 0 ? offsets : reasons.keys()) add(offset, reasons.get(offset));
    if (stop === 'oversized_record') add(fault!.offset!, 'too_large');
  }
  for (const { offset, reason } of faultsOfView) add(offset, reason);
  const runs = pages.flatMap((page) => page.runs ?? []);
  for (const run of runs) {
    const lastRank = isNewest ? -run.lowestUs : run.highestUs;
    const rank = countBy?.isUnordered === true ? AT_ONCE : lastRank;
    findings.push({ from: run.from, to: run.to, rank, bytes: RECORD_BYTES_GUESS + runBytes(run), run });
  }
  if (faultsOfView.length + runs.length > 0) findings.sort((a, b) => a.from - b.from);
  return isNewest ? findings.toReversed() : findings;
}
