/**
 * Cuts a file of lines into spans: byte ranges that threads can scan independently.
 *
 * Invariant: in `lineSpans`, every span but the first begins with a whole, short line whose text starts with an ASCII
 * character. A scan that starts there meets no byte order mark and no damage before its first record, so it reads the
 * same records as a scan of the whole file. A scan that numbers lines treats all lines alike, so `textSpans` may cut
 * before any line.
 */
import { CUT_SEARCH_BYTES, CUT_STRIDE_BYTES, SPAN_STRIDES } from './limits.js';
import type { SegmentSource } from '../../../engine/source/segment-source.js';

export interface LineSpan {
  readonly start: number;
  readonly end: number;
  /** An upper bound on the length of the span's lines. */
  readonly lineBytesMax: number;
  /** The identity of the file when it was cut. */
  readonly identity: string;
}

const BEFORE_PLAIN_LINE = /\n[ \t]*[!-~][^\n]*\n/;

/** Yields at least one span. The spans cover the file, in order. The file is read lazily, as spans are requested. */
export function lineSpans(source: SegmentSource, strideBytes: number = CUT_STRIDE_BYTES): Generator<LineSpan, void> {
  return spansOf(source, 0, strideBytes, BEFORE_PLAIN_LINE);
}

/**
 * Like `lineSpans`, for a scan that numbers lines. Starts at byte position `from`, which must be the start of a line.
 * `wantedBytes` is called before each span, and may ask for a shorter span.
 */
export function textSpans(
  source: SegmentSource,
  from: number,
  strideBytes: number,
  wantedBytes?: () => number,
): Generator<LineSpan, void> {
  return spansOf(source, from, strideBytes, /\n/, wantedBytes);
}

function* spansOf(
  source: SegmentSource,
  from: number,
  strideBytes: number,
  lineFeed: RegExp,
  wantedBytes: () => number = () => Infinity,
): Generator<LineSpan, void> {
  const { length, identity } = source;
  let end = from;
  do {
    const start = end;
    let lineBytesMax = 0;
    const wantedEnd = start + wantedBytes();
    while (end < Math.min(length, wantedEnd, start + strideBytes * SPAN_STRIDES)) {
      const cut = nextCut(source, Math.min(end + strideBytes, wantedEnd), strideBytes, lineFeed);
      lineBytesMax = Math.max(lineBytesMax, cut - end);
      end = cut;
    }
    yield { start, end, lineBytesMax, identity };
  } while (end < length);
}

/** Returns a place to cut after `from`, or the end of the file. */
function nextCut(source: SegmentSource, from: number, strideBytes: number, lineFeed: RegExp): number {
  for (let at = from; at < source.length; at += strideBytes) {
    for (const searchBytes of CUT_SEARCH_BYTES) {
      const bytes = Buffer.allocUnsafe(Math.min(searchBytes, source.length - at));
      const found = bytes.toString('latin1', 0, source.read(at, bytes, 0, bytes.length)).search(lineFeed);
      if (found >= 0) return at + found + 1;
    }
  }
  return source.length;
}
