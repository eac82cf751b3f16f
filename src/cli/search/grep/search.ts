/**
 * Runs the filter of `winnow grep` on the engine, with the policy `pass`. So each record is selected, rejected or bad
 * (can't be evaluated). `-v` takes the rejected ones. Negating the expression would lose those whose result is unknown.
 */
import { Refusal, refuse } from '../../../core/error-codes.js';
import { type LogRecord, splitDeliveredRecord } from '../../../engine/scan/describe/record-decoder.js';
import {
  type CountedRun,
  type DeliveredRecord,
  type PlainPage,
  timestampOf,
} from '../../../engine/scan/pages/plain-page.js';
import type { ScanQuery } from '../../../engine/scan/plan/query.js';
import type { FoundRecord, SearchEvent, SearchQuery } from '../../../search/query.js';
import { search } from '../../../search/search.js';
import type { LeftOut } from '../../../api/page.js';
import { addLeftOut } from '../../faults.js';
import { filterOf, type GivenFilter } from '../../filter-options.js';
import type { LineChunk } from '../../input/lines.js';
import { createCliContext, type LocalEngine } from '../../local-engine.js';
import { type PrintedLines, splitPage } from './printed-lines.js';
import { type GrepQuery, isRewritten } from './question.js';
import { PRINT_BUDGETS, SPAN_BUDGETS } from '../reader/limits.js';
import { NORMAL_STOPS, queryOf, readAll } from '../reader/read.js';

/**
 * A record to print or, if it has a `fault`, to report. If fields are hidden, the engine sends a stand-in for such a
 * record, whose payload says what is wrong.
 */
export type GrepMatch = { readonly payload: Buffer | null; readonly fault?: string | undefined } & (
  | { readonly line: number; readonly offset?: number }
  | {
      readonly record: LogRecord;
      readonly partition?: number | undefined;
      readonly topic?: string | undefined;
      readonly broker?: string | undefined;
    }
);

/** What workers do with the matches of some lines, instead of returning them. */
export type LineWork = Pick<ScanQuery, 'countBy' | 'lines'>;

/** The result of some lines. */
export interface GrepResult {
  readonly found: Iterable<GrepMatch | PrintedLines>;
  /** The matches that were only counted, and are not in `found`. */
  readonly counted?: number;
  /** The matches that a worker has counted for `--count-by` or `--every`. They aren't in `found` either. */
  readonly runs?: readonly CountedRun[];
  readonly examined: number;
  readonly unvalidated: number;
  /** The records that were left out and are not in `found`: those with a field of another type, or broken non-matches. */
  readonly leftOut: LeftOut;
  /** Why the chunk ended early. */
  readonly failure?: Error | undefined;
}

export type GrepLog = SearchQuery['log'];

/** A search through a service has `opened` in place of `begin`, and gives matches and bad records as `found`. */
export type GrepEvent =
  | SearchEvent
  | { readonly kind: 'opened'; readonly topics: readonly string[] }
  | { readonly kind: 'found'; readonly found: readonly GrepMatch[] };

const CARRIAGE_RETURN = 0x0d;

const EVERY_RECORD = filterOf(undefined, { where: 'true', faultPolicy: 'pass' });

export class GrepSearch {
  readonly engine: LocalEngine;
  protected readonly question: GrepQuery;

  constructor(engine: LocalEngine, question: GrepQuery) {
    this.engine = engine;
    this.question = question;
  }

  /**
   * Filters a chunk of lines. The engine returns only offsets, because we have the lines already, unless it rewrites
   * or prints them.
   */
  async lines(
    chunk: LineChunk,
    question: GrepQuery = this.question,
    { countBy, lines }: LineWork = {},
  ): Promise<GrepResult> {
    const { filter, isInverted } = question;
    const wantsRecords = isRewritten(question) || lines !== undefined;
    const pages: PlainPage[] = [];
    const engineInverts = isInverted && (wantsRecords || countBy !== undefined);
    const query: ScanQuery = {
      ...queryOf(chunk, { id: 'asked', ...filter }),
      reply: wantsRecords ? 'records' : 'offsets',
      countBy,
      lines,
      count: SPAN_BUDGETS.count,
      ...(lines && PRINT_BUDGETS),
      pages: 0,
      ...(engineInverts && { search: { isInverted } }),
    };
    let failure: Refusal | undefined;
    try {
      const ending = await readAll(this.engine, query, { page: (page) => void pages.push(page) });
      if (ending.failure !== undefined) throw ending.failure;
      const stop = ending.end?.stop ?? 'cancelled';
      if (!NORMAL_STOPS.includes(stop)) refuseEarly(stop);
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) throw thrown;
      failure = thrown;
    }
    const examined = pages.reduce((sum, page) => sum + page.examined, 0);
    const unvalidated = pages.reduce((sum, page) => sum + (page.unvalidated ?? 0), 0);
    const leftOut = {};
    for (const page of pages) addLeftOut(leftOut, page.left_out);
    if (failure === undefined && examined !== chunk.lines.length)
      throw new Error('the engine and the command count lines differently');
    const found = wantsRecords
      ? deliveredLines(chunk, pages, isRewritten(question))
      : storedLines(chunk, pages, examined, isInverted && !engineInverts);
    return { found, runs: pages.flatMap(({ runs = [] }) => runs), examined, unvalidated, leftOut, failure };
  }

  /** Searches a log. `more` adds to the command's query, or overrides members of it. */
  log(log: GrepLog, more: Partial<SearchQuery>, signal: AbortSignal): AsyncGenerator<SearchEvent, void, void> {
    const { isText: _isText, ...question } = this.question;
    return search(this.engine.runner, { log, ...question, ...more }, createCliContext(this.engine.clock), signal);
  }

  /**
   * Yields the first records of the range. It uses `limit`, since a budget could run out before the merge has seen all
   * partitions. It applies `--until` itself, because the search would read far past that time for out-of-order records.
   */
  async *sample(
    log: GrepLog,
    part: Pick<SearchQuery, 'limit' | 'offsets'>,
    signal: AbortSignal,
    filter: GivenFilter = EVERY_RECORD,
  ): AsyncGenerator<GrepMatch, void, void> {
    const { untilUs = Infinity } = this.question;
    const question = { ...part, filter, isInverted: false, untilUs: undefined, isInner: true };
    for await (const event of this.log(log, question, signal))
      for (const record of event.kind === 'records' ? event.records : [])
        if (timestampOf(record) < untilUs) yield foundOf(record, log);
  }
}

function* storedLines(
  chunk: LineChunk,
  pages: readonly PlainPage[],
  examined: number,
  isInverted: boolean,
): Generator<GrepMatch> {
  // These ascend, and include the offsets of the faults.
  const delivered = pages.flatMap(({ offsets }) => offsets);
  const faults = new Map(pages.flatMap((page) => page.unevaluated.map(({ offset, reason }) => [offset, reason])));
  for (let index = 0, next = 0; index < examined; index++) {
    // Only an inverted search wants the lines between those that were delivered.
    if (!isInverted) index = (delivered[next] ?? Infinity) - chunk.firstOffset;
    if (index >= examined) return;
    const offset = chunk.firstOffset + index;
    const isDelivered = delivered[next] === offset;
    if (isDelivered) next += 1;
    const fault = isDelivered ? faults.get(offset) : undefined;
    if (isDelivered !== isInverted || fault !== undefined) yield Object.assign(chunk.record(index), { offset, fault });
  }
}

function* deliveredLines(
  chunk: LineChunk,
  pages: readonly PlainPage[],
  mayBeRewritten: boolean,
): Generator<GrepMatch | PrintedLines> {
  const lineOf = (offset: number): number => chunk.lines[offset - chunk.firstOffset]!;
  const matchOf = (delivered: DeliveredRecord): GrepMatch => {
    const { offset, fault } = delivered;
    const stored = chunk.record(offset - chunk.firstOffset);
    if (!mayBeRewritten) return Object.assign(stored, { offset, fault });
    const payload = splitDeliveredRecord(delivered).payload!;
    const isText = fault === undefined && stored.schemas === undefined;
    return { ...stored, payload: isText ? withLineEndOf(stored.payload, payload) : payload, offset, fault };
  };
  for (const page of pages) yield* splitPage(page, lineOf, matchOf);
}

/** A carriage return before the line feed is no part of the payload, but it is printed. */
function withLineEndOf(line: Buffer, payload: Buffer): Buffer {
  const isLost = line.at(-1) === CARRIAGE_RETURN && payload.at(-1) !== CARRIAGE_RETURN;
  return isLost ? Buffer.concat([payload, line.subarray(-1)]) : payload;
}

export function refuseEarly(stop: string): never {
  refuse('unavailable', `The search stopped early (${stop}).`);
}

export function foundOf(delivered: FoundRecord, { source, segments, broker }: GrepLog): GrepMatch {
  const { record, payload } = splitDeliveredRecord(delivered);
  // A single file has no topic.
  const topic = delivered.topic ?? (segments === undefined ? source.topic : undefined);
  return { record, payload, broker, topic, partition: delivered.partition, fault: delivered.fault };
}
