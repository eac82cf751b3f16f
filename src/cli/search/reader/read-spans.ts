/**
 * Scans the spans (byte ranges) of a file on several threads, and hands their pages of results to `winnow scan` or
 * `winnow grep` in file order.
 *
 * Invariant: an error during read-ahead never ends the command. A span whose scan fails only yields fewer pages. The
 * command reads the rest itself when it reaches that span, and gets the error then if the cause persists.
 */
import { Refusal } from '../../../core/error-codes.js';
import type { PlainPage } from '../../../engine/scan/pages/plain-page.js';
import type { QueryFilter, ScanQuery } from '../../../engine/scan/plan/query.js';
import { EXPRESSION_DIALECT } from '../../filter-options.js';
import type { LocalEngine } from '../../local-engine.js';
import type { LineSpan } from './line-spans.js';
import { readOnce } from './read.js';

export interface SpanPlan {
  readonly spans: Iterator<LineSpan, void>;
  /** How many spans to read ahead of the span that is yielded next. One per thread keeps all threads busy. */
  spansAhead(): number;
  /** Returns the scan request for a span, or undefined to leave it unread. `isDue` is true if it is yielded next. */
  readingOf(span: LineSpan, isDue: boolean): ScanQuery | undefined;
  /** A span's scan stops once its buffered pages take this many bytes. By default only the query's budgets stop it. */
  readonly heldBytesMax?: number;
}

/** The buffered pages from one scan of a span. */
export interface HeldPages {
  readonly pages: readonly PlainPage[];
  /** True if the scan reached the span's end. */
  readonly isWhole: boolean;
}

const UNREAD: HeldPages = { pages: [], isWhole: false };

/** Yields each span with its pages. Leaving the loop cancels the scans that are ahead. */
export async function* readSpans(
  engine: LocalEngine,
  plan: SpanPlan,
): AsyncGenerator<HeldPages & { readonly span: LineSpan }, void, void> {
  const queue: { readonly span: LineSpan; readonly held: Promise<HeldPages>; readonly stop: AbortController }[] = [];
  try {
    for (;;) {
      while (queue.length <= plan.spansAhead()) {
        const { done, value: span } = plan.spans.next();
        if (done === true) break;
        const stop = new AbortController();
        const held = holdPages(engine, plan.readingOf(span, queue.length === 0), stop, plan.heldBytesMax);
        queue.push({ span, held, stop });
      }
      const turn = queue.shift();
      if (turn === undefined) return;
      yield { span: turn.span, ...(await turn.held) };
    }
  } finally {
    for (const { stop } of queue) stop.abort();
    await Promise.all(queue.map(({ held }) => held));
  }
}

/** Runs one scan and buffers its pages. The scan ends early if `stop` aborts, or once the pages take `bytesMax`. */
export async function holdPages(
  engine: LocalEngine,
  reading: ScanQuery | undefined,
  stop = new AbortController(),
  bytesMax = Infinity,
): Promise<HeldPages> {
  if (reading === undefined) return UNREAD;
  const pages: PlainPage[] = [];
  let bytes = 0;
  const hold = (page: PlainPage): void => {
    if (stop.signal.aborted) return;
    pages.push(page);
    bytes += bytesOf(page);
    if (bytes >= bytesMax) stop.abort();
  };
  try {
    const { end } = await readOnce(engine, reading, { page: hold }, stop.signal);
    return { pages, isWhole: end?.stop === 'end_of_visible' && !stop.signal.aborted };
  } catch (thrown) {
    if (!(thrown instanceof Refusal)) throw thrown;
    return { pages, isWhole: false };
  }
}

/**
 * True if a filter might read `record.offset`, which is unknown until all earlier spans have been read. Filters are
 * only compiled in workers, so this searches the text for the name `record`, which CEL can't spell in any other way.
 */
export function mayReadOffsets(filters: readonly QueryFilter[]): boolean {
  return filters.some(
    ({ dialect, filter, filter_text: text = JSON.stringify(filter) }) =>
      dialect === EXPRESSION_DIALECT && /record\b/.test(text),
  );
}

function bytesOf({ frames, offsets, unevaluated }: PlainPage): number {
  return 1024 + (frames?.bytes.length ?? 0) + 16 * offsets.length + 64 * unevaluated.length;
}
