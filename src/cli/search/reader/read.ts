/**
 * The loop of `winnow scan`, and of `winnow grep` on lines: send a request to the local engine, take its pages, and go on
 * from its continuations.
 *
 * Invariant: the next request is sent only when the caller asks for the next response, so a slow reader slows the scan.
 */
import { Refusal } from '../../../core/error-codes.js';
import { OFFSET_MAX } from '../../../core/limits/limits.js';
import type { RunRequest } from '../../../run/run-request.js';
import type { FilterEnd, PlainSink } from '../../../run/sink.js';
import type { PlainPage } from '../../../scan/pages/plain-page.js';
import { cliAsker, type LocalEngine } from '../../local-engine.js';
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

/** These stops end only one response. The scan continues with another request. */
const GOES_ON: readonly string[] = ['filled', 'budget', 'deadline'];

/** The stops that are no trouble: the end of one response, or of what was asked for. */
export const NORMAL_STOPS: readonly string[] = [...GOES_ON, 'end_of_visible', 'until'];

export interface Reading extends Pick<RunRequest, 'query' | 'span' | 'search'> {
  /** Gets the frames as they come, in place of the response's `pages`. */
  readonly sink?: LiveSink;
}

export interface LiveSink extends Omit<PlainSink, 'end' | 'error'> {
  /** How many more records it takes. No request asks for more, so that `--limit` is met exactly. */
  readonly left: number;
  /** False to get a page before it is full, if matches are rare. */
  readonly wantsWholePages: boolean;
}

export interface ScanResponse {
  readonly pages: PlainPage[];
  /** How each filter ended. Empty after a failure. */
  ends: readonly FilterEnd[];
  /** Why the response broke off after its pages. */
  failure?: Refusal;
}

/** Yields responses until the first filter stops for good. Throws the refusal of a request. */
export async function* responses(engine: LocalEngine, reading: Reading): AsyncGenerator<ScanResponse, void, void> {
  const { query, sink } = reading;
  let { filters } = query;
  for (;;) {
    if (sink?.left === 0) return;
    const budgets = { ...query.budgets, ...(sink && budgetsFor(sink.left)) };
    const response = await inTurn(() => respond(engine, { ...reading, query: { ...query, filters, budgets } }));
    yield response;
    const { ends } = response;
    if (!GOES_ON.includes(ends[0]?.stop ?? 'cancelled')) return;
    filters = filters.map((entry, at) => ({ ...entry, start: { continue: ends[at]!.continuation } }));
  }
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

/** Runs one request, until `gone` aborts. Throws its refusal. */
export async function respond(
  { runner, clock }: LocalEngine,
  { sink, ...reading }: Reading,
  gone: AbortSignal = new AbortController().signal,
): Promise<ScanResponse> {
  const response: ScanResponse = { pages: [], ends: [] };
  const events: PlainSink = {
    begin: (begin) => sink?.begin?.(begin),
    page: (page) => (sink ? sink.page(page) : void response.pages.push(page)),
    progress: (status) => sink?.progress?.(status),
    end: ({ filters }) => void (response.ends = filters),
    error: ({ problem }) => void (response.failure = new Refusal(problem)),
    get isDrained() {
      return sink?.isDrained ?? true;
    },
    drained: async () => sink?.drained?.(),
  };
  const wantsWholePages = sink?.wantsWholePages ?? true;
  await runner.read({ ...reading, wantsWholePages }, cliAsker(clock), events, gone);
  return response;
}
