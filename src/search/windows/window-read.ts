/** Turns the pages of a window's scan into its findings, and checks that they can be trusted. */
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

/** What the scan of a window has brought. */
export interface Scanned {
  readonly pages: readonly PlainPage[];
  readonly times: readonly ExaminedTimes[];
  readonly progress: FilterProgress;
  /** Set if it broke off after its pages. */
  readonly problem?: Problem | undefined;
  /** Set if the window was read in chunks. A view's faults aren't in its pages. */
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
  // The end of a chunk isn't that of the window.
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

/** After a failure, the pages may lack records whose times were noted. */
function haveSameRecords(pages: readonly PlainPage[], times: readonly ExaminedTimes[]): boolean {
  const runs = times.flatMap((slice) => slice.runs);
  return sumOf(pages, 'examined') === sumOf(runs, 'records');
}

function findingsOf(
  { countBy }: SearchQuery,
  { cursor, from, to }: Window,
  pages: readonly PlainPage[],
  faultsOfView: readonly RecordFault[],
): Finding[] {
  const { partition, isNewest } = cursor;
  const { label } = cursor.topic;
  const findings: Finding[] = [];
  const skipped = sumOf(pages, 'skipped_offsets');
  if (skipped > 0) {
    // Retention takes the oldest records, so a search that goes backwards has lost all that is left.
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
    // The frame is copied, because a match may wait for long. A subarray would keep its whole page in memory, which no
    // room accounts for.
    for (const one of recordsOf(page))
      add(one.offset, one.fault, { partition, ...one, frame: new Uint8Array(one.frame), ...label });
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
