/**
 * Scans a file of lines on several threads, with the result of one pass from start to end.
 *
 * A line's offset depends on all lines before it. So spans are read ahead with offsets from 0, and their pages are held.
 * When a span's turn comes, its first offset is known and is added to those of the pages.
 *
 * Invariant: reading ahead never decides how a scan ends. A page with a fault, damage or the last record of `--limit` is
 * thrown away, and the rest of that span is read again with its true offsets.
 */
import type { PlainPage } from '../../../engine/scan/pages/plain-page.js';
import type { ScanQuery } from '../../../engine/scan/plan/query.js';
import type { LocalEngine } from '../../local-engine.js';
import { HELD_PAGES_BYTES_MAX } from '../reader/limits.js';
import type { LineSpan } from '../reader/line-spans.js';
import { mayReadOffsets, readSpans } from '../reader/read-spans.js';
import type { SourceRead } from '../reader/read.js';
import { type PageSink, readToTheEnd } from './pages.js';

export interface SpanScan {
  /** A request for one whole file, starting at its first line or at an offset. */
  readonly query: ScanQuery;
  readonly spans: Iterator<LineSpan, void>;
  readonly threads: number;
  /** Defaults to HELD_PAGES_BYTES_MAX. */
  readonly heldBytesMax?: number;
}

/** Does what `readToTheEnd` does for the whole file. */
export async function scanSpans(engine: LocalEngine, scan: SpanScan, sink: PageSink): Promise<void> {
  const { query, spans, threads, heldBytesMax = HELD_PAGES_BYTES_MAX } = scan;
  const from = typeof query.start === 'object' && 'offset' in query.start ? Number(query.start.offset) : 0;
  const readingOf = (span: LineSpan, firstOffset: number, offset: number): SourceRead => {
    // A count needs no records. But a line that is too long for a reply stops a count too, so it must be asked for.
    const reply = sink.onlyCounts && span.lineBytesMax <= engine.replyBytesMax ? 'count' : 'records';
    const segments = [{ ...query.place.segments![0]!, base_offset: firstOffset }];
    return { span, query: { ...query, place: { ...query.place, segments }, reply, start: { offset } } };
  };
  if (sink.left === 0) return;
  let firstOffset = Number(query.place.segments![0]!.base_offset ?? 0);
  const turns = readSpans(engine, {
    spans,
    heldBytesMax,
    // Lines before `--from` must not be judged.
    spansAhead: () => (firstOffset >= from && !mayReadOffsets(query.filters) ? threads : 0),
    // A span that is due is read below, so that its records are printed as they come.
    readingOf: (span, isDue) => (isDue ? undefined : readingOf(span, 0, 0)),
  });
  for await (const { span, pages } of turns) {
    if (await deliver(pages, firstOffset, sink)) {
      firstOffset = sink.report.nextScanOffset!;
      continue;
    }
    await readToTheEnd(engine, readingOf(span, firstOffset, sink.report.nextScanOffset ?? from), sink);
    if (sink.left === 0 || sink.last?.stop !== 'end_of_visible') return;
    if (sink.last.frontier !== undefined) firstOffset = sink.last.frontier + 1;
  }
}

/** Hands over the pages before the first that could end the scan. Returns true if they cover the whole span. */
async function deliver(pages: readonly PlainPage[], firstOffset: number, sink: PageSink): Promise<boolean> {
  for (const page of pages) {
    const isLast = page.stop === 'end_of_visible';
    if ((!isLast && page.stop !== 'filled') || page.matched + page.unevaluated_count >= sink.left) break;
    sink.add(page, firstOffset);
    await sink.drained();
    if (isLast) return true;
  }
  return false;
}
