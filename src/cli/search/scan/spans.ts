/**
 * Scans a file of lines on several threads, with the same result as a sequential scan. The file is split into spans:
 * byte ranges of whole lines.
 *
 * A line's offset depends on all lines before it. So spans are read ahead with offsets from 0, and their pages are
 * buffered. Once all earlier spans are done, a span's first offset is known and is added to its pages' offsets.
 * Invariant: reading ahead never decides how a scan ends. A page with a fault, damage or the last record of `--limit`
 * is discarded, and the rest of that span is read again with its true offsets.
 */
import type { PlainPage } from '../../../engine/scan/pages/plain-page.js';
import type { ScanQuery } from '../../../engine/scan/plan/query.js';
import type { LocalEngine } from '../../local-engine.js';
import { HELD_PAGES_BYTES_MAX } from '../reader/limits.js';
import type { LineSpan } from '../reader/line-spans.js';
import { mayReadOffsets, readSpans } from '../reader/read-spans.js';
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
  const readingOf = (span: LineSpan, firstOffset: number, offset: number): ScanQuery => {
    // `--count` needs no records. But a line too long for a reply must stop it too, so then request the records.
    const reply = sink.onlyCounts && span.lineBytesMax <= engine.replyBytesMax ? 'count' : 'records';
    const segments = [{ ...query.place.segments![0]!, base_offset: firstOffset }];
    return { ...query, place: { ...query.place, segments }, span, reply, start: { offset } };
  };
  if (sink.left === 0) return;
  let firstOffset = Number(query.place.segments![0]!.base_offset ?? 0);
  const turns = readSpans(engine, {
    spans,
    heldBytesMax,
    // Don't read ahead before `--from`, whose lines must not be evaluated, or if the filter reads offsets.
    spansAhead: () => (firstOffset >= from && !mayReadOffsets(query.filters) ? threads : 0),
    // The span that is next in order (`isDue`) is read by the loop below, which prints its records as they arrive.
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

/** Passes pages to the sink, and stops before one that could end the scan. Returns true if the whole span is done. */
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
