/**
 * Reads records for `winnow scan` and `winnow grep`: runs a scan in this process, passes its pages of results to a sink
 * (the consumer), and starts the next scan from the continuation token that the last one returned.
 *
 * Invariant: a scan waits for its sink, so a slow reader of the output slows the command.
 */
import { Refusal } from '../../../core/error-codes.js';
import { OFFSET_MAX } from '../../../core/limits/limits.js';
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

/** Stop reasons that mean that one scan hit its own limit. The next scan continues where that scan stopped. */
const GOES_ON: readonly string[] = ['filled', 'budget', 'deadline'];

/** Stop reasons that aren't errors: one scan hit its limit, or the end of the data or `--until` was reached. */
export const NORMAL_STOPS: readonly string[] = [...GOES_ON, 'end_of_visible', 'until'];

export interface ReadSink extends Omit<PlainSink, 'end' | 'error'> {
  /** How many more records the sink accepts. No scan asks for more, so that `--limit` is met exactly. Default: all. */
  readonly left?: number;
  /** False to get a page before it is full, if matches are rare. Default true. */
  readonly wantsWholePages?: boolean;
}

/** How a read ended. Neither property is set if the read was cancelled, or the sink wanted no records. */
export interface ReadEnding {
  /** How the filter stopped. */
  end?: FilterEnd | undefined;
  /** The error, if the scan failed after it had begun to deliver pages. */
  failure?: Refusal;
}

/** Returns a query for all of the records. */
export function queryOf({ place, schemas }: Records, filter: QueryFilter): ScanQuery {
  return { place, schemas, filters: [filter], ...BUDGETS, large_records: true };
}

/** Runs scans until one stops for a reason outside GOES_ON, or the sink has enough. Throws if a scan is rejected. */
export async function readAll(engine: LocalEngine, query: ScanQuery, sink: ReadSink): Promise<ReadEnding> {
  let { filters } = query;
  let ending: ReadEnding = {};
  while (sink.left !== 0) {
    const next = { ...query, filters, ...(sink.left !== undefined && budgetsFor(sink.left)) };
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

/** The promises of this process's most recent scans, oldest first. */
const latest: Promise<unknown>[] = [];

/**
 * Limits concurrent scans: once `latest` is full, each new scan waits for the oldest one in it. Otherwise, reading many
 * inputs at once would exceed the engine's limit on running scans.
 */
function inTurn<T>(send: () => Promise<T>): Promise<T> {
  const sent = latest.length > SCAN_THREADS_MAX ? latest.shift()!.then(send, send) : send();
  latest.push(sent);
  return sent;
}

/** Runs one scan, which `disconnected` can cancel. Throws if the scan is rejected. */
export async function readOnce(
  { runner, clock }: LocalEngine,
  query: ScanQuery,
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
    { ...query, wantsWholePages: sink.wantsWholePages ?? true },
    createCliContext(clock),
    events,
    disconnected,
  );
  return ending;
}
