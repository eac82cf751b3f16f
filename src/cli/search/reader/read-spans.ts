/**
 * Reads the spans of a file on several threads, and hands them to `winnow scan` or `winnow grep` in the file's order.
 *
 * Invariant: reading ahead never decides how a command ends. A span that is refused or breaks off only has fewer pages.
 * The command reads the rest in the span's turn, and meets the cause then if it is still there.
 */
import { Refusal } from '../../../core/error-codes.js';
import type { PlainPage } from '../../../engine/scan/pages/plain-page.js';
import type { QueryFilter } from '../../../engine/scan/plan/query.js';
import { EXPRESSION_DIALECT } from '../../filter-options.js';
import type { LocalEngine } from '../../local-engine.js';
import type { LineSpan } from './line-spans.js';
import { type SourceRead, readOnce } from './read.js';

export interface SpanPlan {
  readonly spans: Iterator<LineSpan, void>;
  /** How many spans are read beyond the one that is due. One for each thread keeps all of them busy. */
  spansAhead(): number;
  /** Returns the scan of a span, or undefined to leave it unread. A span `isDue` if no other is before it. */
  readingOf(span: LineSpan, isDue: boolean): SourceRead | undefined;
  /** A span's scan stops once its pages take this much. Default: only its budgets stop it. */
  readonly heldBytesMax?: number;
}

/** What one scan got of a span. */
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

/** Runs one scan, and keeps its pages. It ends early if `stop` aborts, or once they take `bytesMax`. */
export async function holdPages(
  engine: LocalEngine,
  reading: SourceRead | undefined,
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
 * True if a filter might read `record.offset`, which is not known ahead. Filters are only compiled in workers, so this
 * looks for the name `record`, which CEL can write in no other way.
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
