/**
 * Cuts a stream into chunks of whole lines, each of which is scanned as an inline `ndjson` segment.
 *
 * Invariant: records, offsets and line numbers don't depend on how the bytes arrive. So a byte order mark is dropped at
 * the start of any line, where `cat` leaves it, and not only where a chunk happens to begin.
 */
import { refuse } from '../../core/error-codes.js';
import { FRAME_BYTES_MAX } from '../../core/limits/limits.js';
import type { Bytes } from './bytes.js';
import type { Place } from './list.js';
import { otherTextKind } from '../search/text-kind.js';

const LINE_FEED = 0x0a;
const MARK_BYTES = 3;

export class LineChunk {
  readonly bytes: Buffer;
  readonly firstOffset: number;
  /** The line number of each record. Blank lines have a number, but aren't records. */
  readonly lines: number[] = [];
  readonly nextLine: number;
  private readonly starts: number[] = [];

  /** Takes the lines of `bytes` that come before the next byte order mark. */
  constructor(bytes: Buffer, firstOffset: number, firstLine: number) {
    let at = 0;
    let line = firstLine;
    for (; at < bytes.length && !hasMark(bytes, at); line += 1) {
      let text = at;
      while (bytes[text] === 0x20 || bytes[text] === 0x09 || bytes[text] === 0x0d) text += 1;
      const end = lineEnd(bytes, text);
      if (text < end) {
        this.starts.push(at);
        this.lines.push(line);
      }
      at = end + 1;
    }
    this.bytes = bytes.subarray(0, at);
    this.firstOffset = firstOffset;
    this.nextLine = line;
  }

  get place(): Place {
    const segments = [{ format: 'ndjson' as const, bytes: this.bytes, base_offset: this.firstOffset }];
    return { source: { stream: 'file', topic: 'file' }, partition_id: 0, segments };
  }

  /** Returns the line of a record without its line feed. A carriage return stays. */
  text(index: number): Buffer {
    const start = this.starts[index]!;
    return this.bytes.subarray(start, lineEnd(this.bytes, start));
  }
}

/** An unfinished line waits for its end. It counts if a sealed stream ends, but not if the stream fails. */
export async function* lineChunks(
  source: Bytes,
  baseOffset: number,
  isSealed: boolean,
): AsyncGenerator<LineChunk, void, void> {
  let offset = baseOffset;
  let line = 1;
  let open: Buffer[] = [];
  let openBytes = 0;
  function* chunksOf(bytes: Buffer): Generator<LineChunk> {
    for (let at = 0; at < bytes.length;) {
      if (hasMark(bytes, at)) at += MARK_BYTES;
      const chunk = new LineChunk(bytes.subarray(at), offset, line);
      at += chunk.bytes.length;
      offset += chunk.lines.length;
      line = chunk.nextLine;
      if (chunk.lines.length > 0) yield chunk;
    }
  }
  for await (const bytes of source) {
    if (openBytes + lineEnd(bytes, 0) > FRAME_BYTES_MAX) {
      const kind = line === 1 ? otherTextKind(open[0] ?? bytes) : undefined;
      refuse('too_large', kind ?? `Line ${line} has over ${FRAME_BYTES_MAX} bytes. The rest was not read.`);
    }
    const end = bytes.lastIndexOf(LINE_FEED) + 1;
    if (end > 0) {
      yield* chunksOf(Buffer.concat([...open, bytes.subarray(0, end)]));
      open = [];
      openBytes = 0;
    }
    open.push(bytes.subarray(end));
    openBytes += bytes.length - end;
  }
  if (isSealed) yield* chunksOf(Buffer.concat(open));
}

function lineEnd(bytes: Buffer, from: number): number {
  const found = bytes.indexOf(LINE_FEED, from);
  return found < 0 ? bytes.length : found;
}

function hasMark(bytes: Buffer, at: number): boolean {
  return bytes[at] === 0xef && bytes[at + 1] === 0xbb && bytes[at + 2] === 0xbf;
}
