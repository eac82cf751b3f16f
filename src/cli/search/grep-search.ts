/**
 * Asks the engine for the verdicts of `winnow grep`. The filter passes what it can't judge, so each record is selected,
 * rejected or bad. `-v` takes the rejected ones. Negating the expression would lose those whose truth is unknown.
 */
import { Refusal, refuse } from '../../core/error-codes.js';
import { CHUNK_BYTES, SAMPLE_BYTES_MAX, SAMPLE_RECORDS_MAX } from '../input/limits.js';
import type { LeftOut, PageFrame } from '../../wire/page.js';
import type { ScanRequest } from '../../wire/scan-request.js';
import { addLeftOut } from '../faults.js';
import { filterOf, type GivenFilter } from '../filter-options.js';
import type { LineChunk } from '../input/lines.js';
import type { Place } from '../input/list.js';
import type { LocalEngine } from '../local-engine.js';
import { BUDGETS, NORMAL_STOPS, responses, type ScanResponse } from './responses.js';

export type LogRecord = Extract<PageFrame['records'], unknown[]>[number];

/** A record to print or, if it has a `fault`, to report. */
export type Found = { readonly payload: Buffer | null; readonly fault?: string | undefined } & (
  { readonly line: number } | { readonly record: LogRecord }
);

/** The result of one step through an input. */
export interface Findings {
  readonly found: Iterable<Found>;
  readonly examined: number;
  /** The records that were left out and are not in `found`: those with a field of another type. */
  readonly leftOut?: LeftOut;
  /** Why the step ended early. */
  readonly failure?: Error | undefined;
}

export interface Question extends Pick<ScanRequest, 'until'> {
  readonly filter: GivenFilter;
  readonly isInverted: boolean;
}

const ASKED = 'asked';
const EVERY_RECORD = { id: 'every', ...filterOf(undefined, { where: 'true', faultPolicy: 'pass' }) };

export class Search {
  private readonly engine: LocalEngine;
  private readonly question: Question;

  constructor(engine: LocalEngine, question: Question) {
    this.engine = engine;
    this.question = question;
  }

  /** Only offsets come back, because the lines are here already. */
  async lines(chunk: LineChunk): Promise<Findings> {
    const { filter, isInverted } = this.question;
    const pages: PageFrame[] = [];
    const request = this.requestOf({ ...chunk.place, filters: [{ id: ASKED, ...filter }], reply: 'offsets' });
    let failure: Refusal | undefined;
    try {
      for await (const response of responses(this.engine, { request })) {
        pages.push(...response.pages);
        check(response);
      }
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) throw thrown;
      failure = thrown;
    }
    const { delivered, faults, examined, leftOut } = verdictsOf(pages);
    if (failure === undefined && examined !== chunk.lines.length)
      throw new Error('the engine and the command count lines differently');
    function* found(): Generator<Found> {
      for (let index = 0, next = 0; index < examined; index++) {
        const offset = chunk.firstOffset + index;
        const isDelivered = delivered[next] === offset;
        if (isDelivered) next += 1;
        const fault = isDelivered ? faults.get(offset) : undefined;
        if (isDelivered !== isInverted || fault !== undefined)
          yield { line: chunk.lines[index]!, payload: chunk.text(index), fault };
      }
    }
    return { found: found(), examined, leftOut, failure };
  }

  /** Reads a log in responses of bounded size. For `-v`, a second filter in the same pass brings every record. */
  async *log(place: Place, follows: boolean, signal: AbortSignal): AsyncGenerator<Findings, void, void> {
    const { filter, isInverted } = this.question;
    const entries = [{ id: ASKED, ...filter }, ...(isInverted ? [EVERY_RECORD] : [])];
    const request = this.requestOf({ ...place, filters: entries, max_examined_bytes: CHUNK_BYTES });
    for await (const response of responses(this.engine, { request, follows, signal })) {
      const { pages, ends } = response;
      // Only what both filters have passed counts. A deadline or a huge record may part them.
      const reached = entries.map(({ id }) =>
        Math.max(0, ...pages.map((page) => (page.id === id && page.next_scan_offset) || 0)),
      );
      const end = Math.min(...reached);
      const { delivered, faults, examined, leftOut } = verdictsOf(pages.filter(({ id }) => id === ASKED));
      const hidden = new Set(isInverted ? delivered.filter((offset) => !faults.has(offset)) : []);
      const found = recordsOf(pages.filter(({ id }) => id === entries.at(-1)!.id))
        .filter(({ offset }) => offset < end && !hidden.has(offset))
        .map((record) => foundOf(record, faults.get(record.offset)));
      const lost = pages.find(({ skipped_offsets: skipped }) => skipped !== undefined)?.skipped_offsets;
      yield { found, examined, leftOut };
      if (lost !== undefined) refuse('source_changed', `The broker deleted ${lost} offsets before they were read.`);
      if (ends.some(({ stop, fault }) => stop === 'oversized_record' && fault?.offset === end)) {
        yield { found: [foundOf({ offset: end, timestamp: 0 }, 'too_large')], examined: 0 };
        response.restartAt = entries.map(() => ({ offset: end + 1 }));
        continue;
      }
      check(response);
      if (reached.some((offset) => offset > end))
        response.restartAt = end > 0 ? entries.map(() => ({ offset: end })) : response.starts;
    }
  }

  /** Returns the first records of a log. */
  async sample(place: Place): Promise<Found[]> {
    const budgets = { max_examined: SAMPLE_RECORDS_MAX, max_examined_bytes: SAMPLE_BYTES_MAX };
    const request = this.requestOf({ ...place, filters: [EVERY_RECORD], ...budgets });
    const { value: first } = await responses(this.engine, { request }).next();
    return recordsOf(first!.pages).map((record) => foundOf(record, undefined));
  }

  private requestOf(members: Omit<ScanRequest, 'v'>): ScanRequest {
    const { until } = this.question;
    return { v: 1, ...BUDGETS, pages: 0, start: 'first', ...(until && { until }), ...members };
  }
}

/** Throws unless the response ended normally. */
function check(response: ScanResponse): void {
  if (response.failure !== undefined) throw response.failure;
  const stop = response.ends[0]?.stop ?? 'cancelled';
  if (!NORMAL_STOPS.includes(stop)) refuse('unavailable', `The search stopped early (${stop}).`);
}

/** `delivered` ascends, and includes the offsets of `faults`. */
function verdictsOf(pages: readonly PageFrame[]): {
  delivered: number[];
  faults: Map<number, string>;
  examined: number;
  leftOut: LeftOut;
} {
  const leftOut = {};
  for (const page of pages) addLeftOut(leftOut, page.left_out);
  return {
    leftOut,
    delivered: pages.flatMap((page) => page.offsets ?? recordsOf([page]).map(({ offset }) => offset)),
    faults: new Map(pages.flatMap((page) => page.unevaluated.map(({ offset, reason }) => [offset, reason] as const))),
    examined: pages.reduce((sum, page) => sum + page.examined, 0),
  };
}

function recordsOf(pages: readonly PageFrame[]): LogRecord[] {
  return pages.flatMap(({ records = [] }) => records as LogRecord[]);
}

export function foundOf({ payload, ...record }: LogRecord, fault: string | undefined): Found {
  return { record, payload: typeof payload === 'string' ? Buffer.from(payload, 'base64') : null, fault };
}
