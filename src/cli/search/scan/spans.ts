/**
 * Scans a file of lines on several threads, with the result of one pass from start to end.
 *
 * A line's offset depends on all lines before it. So spans are read ahead with offsets from 0, and their pages are held.
 * When a span's turn comes, its first offset is known and is added to those of the pages.
 *
 * Invariant: reading ahead never decides how a scan ends. A page with a fault, damage or the last record of `--limit` is
 * thrown away, and the rest of that span is read again with its true offsets.
 */
import { Refusal } from '../../../core/error-codes.js';
import { HELD_PAGES_BYTES_MAX } from '../reader/limits.js';
import { EXPRESSION_DIALECT } from '../../filter-options.js';
import type { PlainPage } from '../../../scan/pages/plain-page.js';
import type { QueryFilter, ScanQuery } from '../../../scan/plan/query.js';
import type { LineSpan } from '../reader/line-spans.js';
import type { LocalEngine } from '../../local-engine.js';
import { type PageSink, readToTheEnd } from './pages.js';
import { EVERYTHING, type LiveSink, type Reading, respond } from '../reader/read.js';

export interface SpanScan {
  /** A request for one whole file, starting at its first line or at an offset. */
  readonly query: ScanQuery;
  readonly spans: Iterator<LineSpan, void>;
  readonly threads: number;
  /** Defaults to HELD_PAGES_BYTES_MAX. */
  readonly heldBytesMax?: number;
}

/** Does what `readToTheEnd` does for the whole file. */
export async function readSpans(engine: LocalEngine, scan: SpanScan, sink: PageSink): Promise<void> {
  const { query, spans, threads, heldBytesMax = HELD_PAGES_BYTES_MAX } = scan;
  const from = typeof query.start === 'object' && 'offset' in query.start ? Number(query.start.offset) : 0;
  const readingOf = (span: LineSpan, firstOffset: number, offset: number): Reading => {
    // A count needs no records. But a line that is too long for a reply stops a count too, so it must be asked for.
    const reply = sink.onlyCounts && span.lineBytesMax <= engine.replyBytesMax ? 'count' : 'records';
    const segments = [{ ...query.place.segments![0]!, base_offset: firstOffset }];
    return { span, query: { ...query, place: { ...query.place, segments }, reply, start: { offset } } };
  };
  const queue: { readonly span: LineSpan; readonly ahead: HeldPages | undefined }[] = [];
  let firstOffset = Number(query.place.segments![0]!.base_offset ?? 0);
  try {
    while (sink.left > 0) {
      // Lines before `--from` must not be judged. After it, one span more than threads keeps all of them busy.
      const readsAhead = firstOffset >= from && !mayReadOffsets(query.filters);
      while (queue.length <= (readsAhead ? threads : 0)) {
        const { done, value: span } = spans.next();
        if (done === true) break;
        const isHeld = readsAhead && queue.length > 0;
        queue.push({ span, ahead: isHeld ? new HeldPages(engine, readingOf(span, 0, 0), heldBytesMax) : undefined });
      }
      const turn = queue.shift();
      if (turn === undefined) return;
      if ((await turn.ahead?.deliver(sink, firstOffset)) === true) {
        firstOffset = sink.report.nextScanOffset!;
        continue;
      }
      await readToTheEnd(engine, readingOf(turn.span, firstOffset, sink.report.nextScanOffset ?? from), sink);
      if (sink.last?.stop !== 'end_of_visible') return;
      if (sink.last.frontier !== undefined) firstOffset = sink.last.frontier + 1;
    }
  } finally {
    await Promise.all(queue.map(async ({ ahead }) => ahead?.cancel()));
  }
}

/**
 * True if a filter might read `record.offset`, which is not known ahead. Filters are only compiled in workers, so this
 * looks for the name `record`, which CEL can write in no other way.
 */
export function mayReadOffsets(filters: readonly QueryFilter[]): boolean {
  return filters.some(
    ({ dialect, filter, filter_text: text = JSON.stringify(filter) }) =>
      dialect === EXPRESSION_DIALECT && /record\b/.test(text),
  );
}

/** Reads a span ahead of its turn, as far as one request gets, and holds the pages. */
class HeldPages {
  private readonly pages: PlainPage[] = [];
  private readonly stop = new AbortController();
  private readonly ended: Promise<unknown>;

  constructor(engine: LocalEngine, reading: Reading, bytesMax: number) {
    let bytes = 0;
    const sink: LiveSink = {
      left: EVERYTHING,
      wantsWholePages: true,
      page: (page) => {
        if (this.stop.signal.aborted) return;
        this.pages.push(page);
        bytes += bytesOf(page);
        if (bytes >= bytesMax) this.stop.abort();
      },
    };
    this.ended = respond(engine, { ...reading, sink }, this.stop.signal).catch((thrown: unknown) => {
      // The span is read again in its turn, and is refused then if the cause is still there.
      if (!(thrown instanceof Refusal)) throw thrown;
    });
  }

  /** Hands over the pages before the first that could end the scan. Returns true if they cover the whole span. */
  async deliver(sink: PageSink, firstOffset: number): Promise<boolean> {
    await this.ended;
    for (const page of this.pages) {
      const isLast = page.stop === 'end_of_visible';
      if ((!isLast && page.stop !== 'filled') || page.matched + page.unevaluated_count >= sink.left) break;
      sink.add(page, firstOffset);
      await sink.drained();
      if (isLast) return true;
    }
    return false;
  }

  async cancel(): Promise<void> {
    this.stop.abort();
    await this.ended;
  }
}

function bytesOf({ frames, offsets, unevaluated }: PlainPage): number {
  return 1024 + (frames?.bytes.length ?? 0) + 16 * offsets.length + 64 * unevaluated.length;
}
