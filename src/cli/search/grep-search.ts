/**
 * Asks the engine for the verdicts of `winnow grep`. The filter passes what it can't judge, so each record is selected,
 * rejected or bad. `-v` takes the rejected ones. Negating the expression would lose those whose truth is unknown.
 */
import { setTimeout } from 'node:timers/promises';
import { Refusal, refuse } from '../../core/error-codes.js';
import { CHUNK_BYTES, FOLLOW_POLL_MS, SAMPLE_BYTES_MAX, SAMPLE_RECORDS_MAX } from '../input/limits.js';
import { SCAN_THREADS_MAX } from './span-limits.js';
import type { EndFrame, ErrorFrame } from '../../wire/frames.js';
import type { PageFrame } from '../../wire/page.js';
import type { ScanRequest, StartInput } from '../../wire/scan-request.js';
import { filterOf, type GivenFilter } from '../filter-options.js';
import type { LineChunk } from '../input/lines.js';
import type { Place } from '../input/list.js';
import type { LocalEngine } from '../local-engine.js';
import { parseFrame } from './scan-pages.js';
import { BUDGETS, GOES_ON, IGNORES_FRAMES, sendRequest } from './scan-requests.js';

type LogRecord = Extract<PageFrame['records'], unknown[]>[number];

/** A record to print or, if it has a `fault`, to report. */
export type Found = { readonly payload: Buffer | null; readonly fault?: string | undefined } & (
  { readonly line: number } | { readonly record: LogRecord }
);

/** The result of one step through an input. */
export interface Findings {
  readonly found: Iterable<Found>;
  readonly examined: number;
}

export interface Question extends Pick<ScanRequest, 'until'> {
  readonly filter: GivenFilter;
  readonly isInverted: boolean;
}

interface Answer {
  readonly pages: PageFrame[];
  ends: EndFrame['filters'];
  /** Why the response broke off after its pages. */
  failure?: Refusal;
}

const ASKED = 'asked';
const EVERY_RECORD = { id: 'every', ...filterOf(undefined, { where: 'true', faultPolicy: 'pass' }) };

export class Search {
  private readonly engine: LocalEngine;
  private readonly question: Question;
  /** The latest requests. Each waits for an earlier one, so that many followed inputs don't use up the scan slots. */
  private readonly running: Promise<unknown>[] = [];

  constructor(engine: LocalEngine, question: Question) {
    this.engine = engine;
    this.question = question;
  }

  /** Only offsets come back, because the lines are here already. */
  async lines(chunk: LineChunk): Promise<Findings> {
    const { filter, isInverted } = this.question;
    const pages: PageFrame[] = [];
    for (let start: StartInput = 'first'; ;) {
      const answer = await this.ask({ ...chunk.place, filters: [{ id: ASKED, ...filter, start }], reply: 'offsets' });
      pages.push(...answer.pages);
      if (stopOf(answer) === 'end_of_visible') break;
      start = { continue: answer.ends[0]!.continuation };
    }
    const { delivered, faults, examined } = verdictsOf(pages);
    if (examined !== chunk.lines.length) throw new Error('the engine and the command count lines differently');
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
    return { found: found(), examined };
  }

  /** Reads a log in responses of bounded size. For `-v`, a second filter in the same pass brings every record. */
  async *log(place: Place, follows: boolean, signal: AbortSignal): AsyncGenerator<Findings, void, void> {
    const { filter, isInverted } = this.question;
    const entries = [{ id: ASKED, ...filter }, ...(isInverted ? [EVERY_RECORD] : [])];
    let starts = entries.map((): StartInput => 'first');
    while (!signal.aborted) {
      const filters = entries.map((entry, at) => ({ ...entry, start: starts[at]! }));
      const answer = await this.ask({ ...place, filters, max_examined_bytes: CHUNK_BYTES });
      const { pages, ends } = answer;
      // Only what both filters have passed counts. A deadline or a huge record may part them.
      const reached = entries.map(({ id }) =>
        Math.max(0, ...pages.map((page) => (page.id === id && page.next_scan_offset) || 0)),
      );
      const end = Math.min(...reached);
      const { delivered, faults, examined } = verdictsOf(pages.filter(({ id }) => id === ASKED));
      const hidden = new Set(isInverted ? delivered.filter((offset) => !faults.has(offset)) : []);
      const found = recordsOf(pages.filter(({ id }) => id === entries.at(-1)!.id))
        .filter(({ offset }) => offset < end && !hidden.has(offset))
        .map((record) => foundOf(record, faults.get(record.offset)));
      const lost = pages.find(({ skipped_offsets: skipped }) => skipped !== undefined)?.skipped_offsets;
      yield { found, examined };
      if (lost !== undefined) refuse('source_changed', `The broker deleted ${lost} offsets before they were read.`);
      if (ends.some(({ stop, fault }) => stop === 'oversized_record' && fault?.offset === end)) {
        yield { found: [foundOf({ offset: end, timestamp: 0 }, 'too_large')], examined: 0 };
        starts = entries.map(() => ({ offset: end + 1 }));
        continue;
      }
      const stop = stopOf(answer);
      if (reached.some((offset) => offset > end)) {
        if (end > 0) starts = entries.map(() => ({ offset: end }));
        continue;
      }
      if (stop === 'until' || (stop === 'end_of_visible' && !follows)) return;
      if (stop === 'end_of_visible') await setTimeout(FOLLOW_POLL_MS, undefined, { signal });
      starts = ends.map(({ continuation }) => ({ continue: continuation }));
    }
  }

  /** Returns the first records of a log. */
  async sample(place: Place): Promise<Found[]> {
    const budgets = { max_examined: SAMPLE_RECORDS_MAX, max_examined_bytes: SAMPLE_BYTES_MAX };
    const { pages } = await this.ask({ ...place, filters: [EVERY_RECORD], start: 'first', ...budgets });
    return recordsOf(pages).map((record) => foundOf(record, undefined));
  }

  private async ask(members: Omit<ScanRequest, 'v'>): Promise<Answer> {
    const { until } = this.question;
    const request = { v: 1, ...BUDGETS, pages: 0, ...(until && { until }), ...members };
    const answer: Answer = { pages: [], ends: [] };
    const sink = {
      ...IGNORES_FRAMES,
      page: (frame: Uint8Array) => void answer.pages.push(parseFrame<PageFrame>(frame)),
      end: (frame: Uint8Array) => void (answer.ends = parseFrame<EndFrame>(frame).filters),
      error: (frame: Uint8Array) => void (answer.failure = new Refusal(parseFrame<ErrorFrame>(frame).problem)),
    };
    const send = (): Promise<void> =>
      sendRequest(this.engine, { request, wantsWholePages: true }, sink, new AbortController().signal);
    const sent = this.running.length > SCAN_THREADS_MAX ? this.running.shift()!.then(send, send) : send();
    this.running.push(sent);
    await sent;
    return answer;
  }
}

/** Throws unless the response ended normally. */
function stopOf({ ends, failure }: Answer): string {
  if (failure !== undefined) throw failure;
  const stop = ends[0]?.stop ?? 'cancelled';
  if ([...GOES_ON, 'end_of_visible', 'until'].includes(stop)) return stop;
  return refuse('unavailable', `The search stopped early (${stop}).`);
}

/** `delivered` ascends, and includes the offsets of `faults`. */
function verdictsOf(pages: readonly PageFrame[]): {
  delivered: number[];
  faults: Map<number, string>;
  examined: number;
} {
  return {
    delivered: pages.flatMap((page) => page.offsets ?? recordsOf([page]).map(({ offset }) => offset)),
    faults: new Map(pages.flatMap((page) => page.unevaluated.map(({ offset, reason }) => [offset, reason] as const))),
    examined: pages.reduce((sum, page) => sum + page.examined, 0),
  };
}

function recordsOf(pages: readonly PageFrame[]): LogRecord[] {
  return pages.flatMap(({ records = [] }) => records as LogRecord[]);
}

function foundOf({ payload, ...record }: LogRecord, fault: string | undefined): Found {
  return { record, payload: typeof payload === 'string' ? Buffer.from(payload, 'base64') : null, fault };
}
