/**
 * Has workers read a text file for `winnow grep`, one byte range ("span") each. Offsets count a span's lines from 1.
 *
 * Invariant: a span's results count only if it was read to its end. Otherwise the command takes over from the span's
 * start. That fallback handles all special cases: a line that is too long for a page, that Docker has split or that
 * isn't UTF-8, and a file that is replaced.
 */
import { bufferOf } from '../../../core/record/buffer-of.js';
import type { Path } from '../../../core/record/path.js';
import type { PlainPage } from '../../../engine/scan/pages/plain-page.js';
import { locateSegments, type ScanQuery } from '../../../engine/scan/plan/query.js';
import { mayHaveParts } from '../../input/docker.js';
import type { LinePosition } from '../../input/lines.js';
import type { PlainFile } from '../../input/open.js';
import type { GrepArguments } from './arguments.js';
import { isUtf8Between } from './encoding.js';
import { splitPage } from './printed-lines.js';
import type { GrepQuery } from './question.js';
import type { GrepResult, GrepMatch, GrepSearch, LineWork } from './search.js';
import type { GrepStatus } from './status.js';
import { type LineSpan, textSpans } from '../reader/line-spans.js';
import { queryOf } from '../reader/read.js';
import { holdPages, mayReadOffsets, readSpans } from '../reader/read-spans.js';
import {
  CUT_STRIDE_BYTES,
  PRINT_BUDGETS,
  SPAN_BUDGETS,
  SPAN_BYTES_MIN,
  SPAN_MS,
  SPANS_PRINTED_BYTES,
  STRIDE_LINES,
} from '../reader/limits.js';

export interface SpanRun {
  readonly options: GrepArguments;
  readonly question: GrepQuery;
  readonly search: GrepSearch;
  readonly status?: GrepStatus;
  readonly workers: number;
  /** The most records to select from each input. */
  readonly limit: number;
  /** Where lines have their time, if an option asks for it. */
  readonly timePath?: Path | undefined;
  /** How long the lines before the first span took. Without it, the first spans have the full size. */
  readonly headMs?: number;
  /** What workers do with the matches of the next span. */
  readonly work?: () => LineWork;
}

/** False if the filter or the output may use `record.offset`, which skips blank lines, unlike a span's offsets. */
export function mayReadSpans(question: GrepQuery, paths: readonly string[] = []): boolean {
  return (question.isText || !mayReadOffsets([question.filter])) && !paths.some((path) => /^record\b/.test(path));
}

/** Passes the results from `from` on to `take`, in order, until `stop` aborts. Returns the first unread line. */
export async function grepSpans(
  run: SpanRun,
  file: PlainFile,
  from: LinePosition,
  take: (findings: GrepResult) => Promise<void>,
  stop: AbortSignal,
  strideBytes = Math.min(CUT_STRIDE_BYTES, Math.ceil(from.position / from.line) * STRIDE_LINES),
): Promise<LinePosition> {
  const { engine } = run.search;
  // A plain count would include the matches outside the time range.
  let onlyCounts = run.options.count === true && run.limit === Infinity && run.timePath === undefined;
  let place = from;
  if (stop.aborted) return place;
  // Size the first spans for half the measured speed, because at least two of them share the first thread.
  let wantedBytes = run.headMs === undefined ? Infinity : spanBytesAfter(from.position, 2 * run.headMs);
  const cutAtMs: number[] = [];
  const nextBytes = (): number => {
    cutAtMs.push(engine.clock.nowMs());
    return wantedBytes;
  };
  const isForCommand = ({ start, end }: LineSpan): boolean =>
    (from.isDocker === true && mayHaveParts(file.source, start, end)) ||
    (run.question.needsUtf8 && !isUtf8Between(file.source, start, end));
  const turns = readSpans(engine, {
    spans: textSpans(file.source, from.position, strideBytes, nextBytes),
    spansAhead: () => run.workers,
    readingOf: (span) => (isForCommand(span) ? undefined : readingOf(run, file, span, onlyCounts)),
  });
  for await (const turn of turns) {
    wantedBytes = spanBytesAfter(turn.span.end - turn.span.start, engine.clock.nowMs() - cutAtMs.shift()!);
    let { pages, isWhole } = turn;
    // To say what is wrong with a line, its bytes are needed.
    if (isWhole && pages.some(({ frames, unevaluated }) => frames === undefined && unevaluated.length > 0)) {
      onlyCounts = false;
      ({ pages, isWhole } = await holdPages(engine, readingOf(run, file, turn.span, onlyCounts)));
    }
    if (!isWhole) break;
    const printedBytes = pages.reduce((sum, { frames }) => sum + (frames?.bytes.length ?? 0), 1);
    const printedBytesMax = SPANS_PRINTED_BYTES / (run.workers + 1);
    const fittingBytes = Math.ceil(((turn.span.end - turn.span.start) * printedBytesMax) / printedBytes);
    wantedBytes = Math.min(wantedBytes, Math.max(fittingBytes, SPAN_BYTES_MIN));
    run.status?.noteFilePosition(turn.span.end);
    for (const page of pages) if (!stop.aborted) await take(findingsOf(page, place.line - 1));
    const { frontier: lines = 0, torn_bytes: unfinishedBytes = 0 } = pages.at(-1)!;
    place = { position: turn.span.end - unfinishedBytes, line: place.line + lines };
    run.status?.reachInFile(place.position);
    if (unfinishedBytes > 0 || stop.aborted) break;
  }
  return place;
}

/** Returns the size of a span that takes SPAN_MS, if `bytes` have taken `tookMs`. */
function spanBytesAfter(bytes: number, tookMs: number): number {
  return Math.max(Math.ceil((bytes * SPAN_MS) / Math.max(tookMs, 1)), SPAN_BYTES_MIN);
}

/** Returns undefined if a line may be too long for a page. A last line without a line feed is left, because it may grow. */
function readingOf(
  { search: { engine }, question: { filter, isInverted }, work }: SpanRun,
  { store, path }: PlainFile,
  span: LineSpan,
  onlyCounts: boolean,
): ScanQuery | undefined {
  if (span.lineBytesMax > engine.replyBytesMax) return undefined;
  const place = locateSegments([{ format: 'ndjson', store, path, base_offset: 1, sealed: false }]);
  const { countBy, lines } = work?.() ?? {};
  return {
    ...queryOf({ place }, { id: 'asked', ...filter }),
    reply: onlyCounts ? 'count' : 'records',
    countBy,
    lines,
    ...SPAN_BUDGETS,
    ...(lines && PRINT_BUDGETS),
    span: { ...span, numbersLines: true },
    ...(isInverted && { search: { isInverted } }),
  };
}

function findingsOf(page: PlainPage, linesBefore: number): GrepResult {
  const { frames, runs = [], matched, examined, unvalidated = 0, left_out: leftOut = {} } = page;
  const counts = { examined, unvalidated, leftOut };
  if (frames === undefined) return { found: [], counted: matched, ...counts };
  // For `ndjson`, a record's frame is the line itself.
  const lineOf = (offset: number): number => linesBefore + offset;
  const found = splitPage(page, lineOf, ({ offset, frame, fault }): GrepMatch => ({
    line: lineOf(offset),
    payload: bufferOf(frame),
    fault,
  }));
  return { found, runs, ...counts };
}
