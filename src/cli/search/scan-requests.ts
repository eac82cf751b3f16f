/** Sends the requests of `winnow scan` to the local engine, and follows their continuations. */
import { Refusal } from '../../core/error-codes.js';
import { OFFSET_MAX } from '../../core/limits/limits.js';
import type { PreparedScan } from '../../run/run-request.js';
import type { ScanSink } from '../../run/sink.js';
import type { ScanRequest } from '../../wire/scan-request.js';
import type { LineSpan } from './line-spans.js';
import type { LocalEngine } from '../local-engine.js';
import type { PageSink } from './scan-pages.js';

/** Larger than any file: the command reads to the end, in pages and requests that stay small. */
export const EVERYTHING = OFFSET_MAX;

export const BUDGETS = {
  count: 1_000,
  pages: 1_000,
  max_reply_bytes: EVERYTHING,
  large_records: true,
  max_examined: EVERYTHING,
  max_examined_bytes: EVERYTHING,
  deadline_ms: 60_000,
} as const;

/** These stops end only one response. The scan continues with another request. */
export const GOES_ON: readonly string[] = ['filled', 'budget', 'deadline'];

export interface Reading {
  readonly request: ScanRequest;
  /** The part of the request's file to read. Its first line has the file's `base_offset`. Default: all of the file. */
  readonly span?: LineSpan;
}

/** Reads until the records end, the scan fails or the sink has enough. Throws a refusal that precedes all records. */
export async function readToTheEnd(engine: LocalEngine, reading: Reading, sink: PageSink): Promise<void> {
  const { signal } = new AbortController();
  let start = reading.request.start!;
  while (sink.left > 0) {
    // Ask for no more records than may still be delivered, so that `--limit` is met exactly.
    const count = Math.min(BUDGETS.count, sink.left);
    const pages = Math.min(BUDGETS.pages, Math.floor(sink.left / count));
    const request = { ...reading.request, start, pages, count };
    try {
      await sendRequest(engine, { ...reading, request, wantsWholePages: sink.limit !== EVERYTHING }, sink, signal);
    } catch (thrown) {
      // The report must not depend on where a request happens to begin.
      if (!(thrown instanceof Refusal) || sink.report.examined === 0) throw thrown;
      sink.fail(thrown.problem);
    }
    const { last } = sink;
    if (last === undefined || !GOES_ON.includes(last.stop)) return;
    start = { continue: last.continuation };
  }
}

/** Runs one request. Throws its refusal. */
export async function sendRequest(
  { runner, clock }: LocalEngine,
  { request, span, wantsWholePages }: Reading & { readonly wantsWholePages: boolean },
  sink: ScanSink,
  signal: AbortSignal,
): Promise<void> {
  const slot = await runner.admit('cli', clock.nowMs(), signal);
  if (slot === null) return;
  try {
    const order = { slot, request, requestId: 'cli', encoding: 'json' as const, framed: true, wantsWholePages };
    const prepared = await runner.prepare(order, signal);
    await runner.scan(span === undefined ? prepared : narrowed(prepared, span), sink, signal);
  } finally {
    slot.release();
  }
}

/** Narrows the scan of a file to a span. A request can't say this, because a service couldn't trust the positions. */
function narrowed({ planned, ...rest }: PreparedScan, { start, end, identity }: LineSpan): PreparedScan {
  const { spec, scanKey } = planned;
  const segments = [{ ...spec.segments[0]!, startsAt: start, listed: { length: end, identity } }];
  return { ...rest, planned: { ...planned, spec: { ...spec, segments }, scanKey: `${scanKey}@${start}` } };
}

export const IGNORES_FRAMES: Omit<ScanSink, 'page'> = {
  begin: () => undefined,
  progress: () => undefined,
  end: () => undefined,
  error: () => undefined,
  isDrained: true,
  drained: () => Promise.resolve(),
};
