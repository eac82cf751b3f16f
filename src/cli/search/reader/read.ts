/**
 * Reads records for `winnow scan` and `winnow grep`: runs a scan on the local engine, hands its pages to a sink, and goes
 * on from its continuation.
 *
 * Invariant: a scan waits for its sink, so a slow reader of the output slows the command.
 */
import { Refusal } from '../../../core/error-codes.js';
import { OFFSET_MAX } from '../../../core/limits/limits.js';
import type { RunRequest } from '../../../server/run/run-request.js';
import type { FilterEnd, PlainSink } from '../../../server/run/sink.js';
import type { QueryFilter, ScanQuery } from '../../../engine/scan/plan/query.js';
import type { Records } from '../../input/list.js';
import { createCliContext, type LocalEngine } from '../../local-engine.js';
import { SCAN_THREADS_MAX } from './limits.js';

/** Larger than any file: the command reads to the end, in pages and requests that stay small. */
export const EVERYTHING = OFFSET_MAX;

export const BUDGETS = {
  count: 1_000,
  pages: 1_000,
  max_reply_bytes: EVERYTHING,
  max_examined: EVERYTHING,
  max_examined_bytes: EVERYTHING,
  deadline_ms: 60_000,
} as const;

/** These stops end only one scan. The next scan goes on from there. */
const GOES_ON: readonly string[] = ['filled', 'budget', 'deadline'];

/** The stops that are no trouble: the end of one scan, or of what was asked for. */
export const NORMAL_STOPS: readonly string[] = [...GOES_ON, 'end_of_visible', 'until'];

export type SourceRead = Pick<RunRequest, 'query' | 'span' | 'search'>;

export interface ReadSink extends Omit<PlainSink, 'end' | 'error'> {
  /** How many more records it takes. No scan asks for more, so that `--limit` is met exactly. Default: all. */
  readonly left?: number;
  /** False to get a page before it is full, if matches are rare. Default true. */
  readonly wantsWholePages?: boolean;
}

/** It has neither member if the reading was cancelled, or the sink wanted nothing. */
export interface ReadEnding {
  /** How the filter stopped. */
  end?: FilterEnd | undefined;
  /** Why the scan broke off after its pages. */
  failure?: Refusal;
}

/** Returns a query for all of the records. */
export function queryOf({ place, schemas }: Records, filter: QueryFilter): ScanQuery {
  return { place, schemas, filters: [filter], budgets: BUDGETS, largeRecords: true };
}

/** Runs one scan after another, until the filter stops for good or the sink has enough. Throws a scan's refusal. */
export async function readAll(engine: LocalEngine, reading: SourceRead, sink: ReadSink): Promise<ReadEnding> {
  const { query } = reading;
  let { filters } = query;
  let ending: ReadEnding = {};
  while (sink.left !== 0) {
    const budgets = { ...query.budgets, ...(sink.left !== undefined && budgetsFor(sink.left)) };
    const next = { ...reading, query: { ...query, filters, budgets } };
    ending = await inTurn(() => readOnce(engine, next, sink));
    const { end } = ending;
    if (end === undefined || !GOES_ON.includes(end.stop)) break;
    filters = [{ ...filters[0]!, start: { continue: end.continuation } }];
  }
  return ending;
}

function budgetsFor(records: number): { count: number; pages: number } {
  const count = Math.min(BUDGETS.count, records);
  return { count, pages: Math.min(BUDGETS.pages, Math.floor(records / count)) };
}

/** The latest requests of the process. */
const latest: Promise<unknown>[] = [];

/** Makes a request wait for an earlier one, so that many inputs that are read at once don't use up the scan slots. */
function inTurn<T>(send: () => Promise<T>): Promise<T> {
  const sent = latest.length > SCAN_THREADS_MAX ? latest.shift()!.then(send, send) : send();
  latest.push(sent);
  return sent;
}

/** Runs one scan, until `disconnected` aborts. Throws its refusal. */
export async function readOnce(
  { runner, clock }: LocalEngine,
  reading: SourceRead,
  sink: ReadSink,
  disconnected: AbortSignal = new AbortController().signal,
): Promise<ReadEnding> {
  const ending: ReadEnding = {};
  const events: PlainSink = {
    begin: (begin) => sink.begin?.(begin),
    page: (page) => sink.page(page),
    progress: (status) => sink.progress?.(status),
    end: ({ filters }) => void (ending.end = filters[0]),
    error: ({ problem }) => void (ending.failure = new Refusal(problem)),
    get isDrained() {
      return sink.isDrained ?? true;
    },
    drained: async () => sink.drained?.(),
  };
  await runner.read(
    { ...reading, wantsWholePages: sink.wantsWholePages ?? true },
    createCliContext(clock),
    events,
    disconnected,
  );
  return ending;
}
