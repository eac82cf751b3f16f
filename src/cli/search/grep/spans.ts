/**
 * Has workers read a file of lines for `winnow grep`, a span each. A span's offsets number its lines from 1.
 *
 * Invariant: a span counts only if it was read to its end. Otherwise the command reads on from its start, through the
 * file that it has open. So a line that is too long for a page, or a file that is replaced, needs no rules here.
 */
import { bufferOf } from '../../../core/record/buffer-of.js';
import { Refusal } from '../../../core/error-codes.js';
import { type PlainPage, recordsOf } from '../../../scan/pages/plain-page.js';
import type { ScanQuery } from '../../../scan/plan/query.js';
import type { LinePlace } from '../../input/lines.js';
import type { PlainFile } from '../../input/open.js';
import type { GrepArguments } from './arguments.js';
import type { Question } from './question.js';
import type { Findings, Found, Search } from './search.js';
import { type LineSpan, textSpans } from '../reader/line-spans.js';
import { BUDGETS, respond } from '../reader/read.js';
import { mayReadOffsets } from '../scan/spans.js';
import { CUT_STRIDE_BYTES, SPAN_BUDGETS, STRIDE_LINES } from '../reader/limits.js';

export interface SpanRun {
  readonly options: GrepArguments;
  readonly question: Question;
  readonly search: Search;
  readonly workers: number;
  /** The most records to select from each input. */
  readonly limit: number;
}

/** False if `record.offset` may be wanted, which doesn't count blank lines. */
export function mayReadSpans(question: Question, paths: readonly string[] = []): boolean {
  return (question.isText || !mayReadOffsets([question.filter])) && !paths.some((path) => /^record\b/.test(path));
}

/** Hands the findings from `from` on to `take`, in order, until `stop` aborts. Returns the first line that is left. */
export async function readSpans(
  run: SpanRun,
  file: PlainFile,
  from: LinePlace,
  take: (findings: Findings) => Promise<void>,
  stop: AbortSignal,
  strideBytes = Math.min(CUT_STRIDE_BYTES, Math.ceil(from.position / from.line) * STRIDE_LINES),
): Promise<LinePlace> {
  const spans = textSpans(file.source, from.position, strideBytes);
  const queue: { readonly span: LineSpan; readonly read: Promise<PlainPage[] | undefined> }[] = [];
  const ended = new AbortController();
  let onlyCounts = run.options.count === true && run.limit === Infinity;
  let place = from;
  try {
    while (!stop.aborted) {
      // One span more than workers keeps all of them busy.
      while (queue.length <= run.workers) {
        const { done, value: span } = spans.next();
        if (done === true) break;
        queue.push({ span, read: pagesOf(run, file, span, onlyCounts, ended.signal) });
      }
      const turn = queue.shift();
      let pages = await turn?.read;
      // To say what is wrong with a line, its bytes are needed.
      if (pages?.some(({ frames, unevaluated }) => frames === undefined && unevaluated.length > 0)) {
        onlyCounts = false;
        pages = await pagesOf(run, file, turn!.span, onlyCounts, ended.signal);
      }
      if (pages === undefined) break;
      for (const page of pages) if (!stop.aborted) await take(findingsOf(page, place.line - 1));
      const { frontier: lines = 0, torn_bytes: unfinishedBytes = 0 } = pages.at(-1)!;
      place = { position: turn!.span.end - unfinishedBytes, line: place.line + lines };
      if (unfinishedBytes > 0) break;
    }
    return place;
  } finally {
    ended.abort();
    await Promise.all(queue.map(({ read }) => read));
  }
}

/** Returns undefined unless the whole span was read. A last line without a line feed is left, because it may grow. */
async function pagesOf(
  { search: { engine }, question: { filter, isInverted } }: SpanRun,
  { store, path }: PlainFile,
  span: LineSpan,
  onlyCounts: boolean,
  gone: AbortSignal,
): Promise<PlainPage[] | undefined> {
  if (span.lineBytesMax > engine.replyBytesMax) return undefined;
  const query: ScanQuery = {
    budgets: { ...BUDGETS, ...SPAN_BUDGETS },
    largeRecords: true,
    place: {
      source: { stream: 'file', topic: 'file' },
      partition_id: 0,
      segments: [{ format: 'ndjson', store, path, base_offset: 1, sealed: false }],
    },
    filters: [{ id: 'asked', ...filter }],
    start: 'first',
    reply: onlyCounts ? 'count' : 'records',
  };
  const reading = { query, span: { ...span, numbersLines: true }, ...(isInverted && { search: { isInverted } }) };
  try {
    const { pages, ends } = await respond(engine, reading, gone);
    return ends[0]?.stop === 'end_of_visible' ? pages : undefined;
  } catch (thrown) {
    if (!(thrown instanceof Refusal)) throw thrown;
    return undefined;
  }
}

function findingsOf(page: PlainPage, linesBefore: number): Findings {
  const { frames, matched, examined, unvalidated = 0, left_out: leftOut = {} } = page;
  const counts = { examined, unvalidated, leftOut };
  if (frames === undefined) return { found: [], counted: matched, ...counts };
  // The frame of a line is the line.
  const found = recordsOf(page).map(({ offset, frame, fault }): Found => ({
    line: linesBefore + offset,
    payload: bufferOf(frame),
    fault,
  }));
  return { found, ...counts };
}
