/**
 * Cuts a stream into chunks of whole lines, each of which is scanned as an inline `ndjson` segment.
 *
 * Invariant: records, offsets and line numbers don't depend on how the bytes arrive. So a byte order mark is dropped at
 * the start of any line, where `cat` leaves it, and not only where a chunk happens to begin.
 */
import { refuse } from '../../core/error-codes.js';
import { FRAME_BYTES_MAX } from '../../core/limits/limits.js';
import { locateSegments } from '../../engine/scan/plan/query.js';
import { isWholeObject } from '../../engine/segment/ndjson/recognise.js';
import type { SchemaInput } from '../../api/scan-request.js';
import { SharedBuffer } from './buffer-pool.js';
import type { ByteChunks } from './bytes.js';
import { documentAdvice } from './inner-list.js';
import { STEP_BYTES } from './limits.js';
import type { InputSource, Records } from './list.js';

export const LINE_FEED = 0x0a;
const NEWLINE = Buffer.of(LINE_FEED);
const MARK_BYTES = 3;

export type LineChunks = AsyncGenerator<LineChunk, void, void>;

/** The writer schema that an input brings itself. */
type OwnSchemas = { readonly schemas?: readonly SchemaInput[] };

/** The start of a line in a stream. */
export interface LinePosition {
  readonly position: number;
  readonly line: number;
  /** True if long lines from here on may be parts that must be joined. */
  readonly isDocker?: boolean;
}

/** Some records of an input. Whatever their form in the input was, each is one line of `bytes`. */
export class LineChunk implements Records {
  readonly bytes: Buffer;
  readonly firstOffset: number;
  /** The line of the input on which each record starts. Blank lines have a number, but aren't records. */
  readonly lines: readonly number[];
  /** Where the next line starts. Set only if `bytes` are the input's own lines. */
  next: LinePosition | undefined;
  /** The writer schemas that the input brings itself. */
  schemas: readonly SchemaInput[] | undefined;
  /**
   * Lets a later chunk overwrite `bytes`. Call it once the chunk's scans have ended, and nothing refers to its records any
   * more. Leaving the call out is safe, but makes the reading slower.
   */
  release: () => void = () => {};
  protected readonly starts: readonly number[];

  constructor(bytes: Buffer, firstOffset: number, lines: readonly number[], starts: readonly number[]) {
    this.bytes = bytes;
    this.firstOffset = firstOffset;
    this.lines = lines;
    this.starts = starts;
  }

  /** Copies chunks of text into one, whose offsets begin at 0. Each record keeps its line number. */
  static join(chunks: readonly LineChunk[]): LineChunk {
    const pieces: Buffer[] = [];
    const starts: number[] = [];
    let length = 0;
    for (const chunk of chunks) {
      for (const start of chunk.starts) starts.push(length + start);
      // The last line may lack its line feed. A blank line is no record.
      pieces.push(chunk.bytes, NEWLINE);
      length += chunk.bytes.length + 1;
    }
    const lines = chunks.flatMap((chunk) => chunk.lines);
    return new LineChunk(Buffer.concat(pieces), 0, lines, starts);
  }

  get place(): InputSource {
    return locateSegments([{ format: 'ndjson', bytes: this.bytes, base_offset: this.firstOffset }]);
  }

  /** Returns the line of a record without its line feed. A carriage return stays. */
  text(index: number): Buffer {
    const start = this.starts[index]!;
    return this.bytes.subarray(start, lineEnd(this.bytes, start));
  }

  /** Returns a record with all that is needed to decode it. */
  record(index: number): { readonly line: number; readonly payload: Buffer } & OwnSchemas {
    return { line: this.lines[index]!, payload: this.text(index) };
  }

  /** True if any line is longer than `bytes`. Blank lines count towards the length of the record before them. */
  hasLineOver(bytes: number): boolean {
    return this.starts.some((start, index) => (this.starts[index + 1] ?? this.bytes.length) - start > bytes);
  }

  /** Returns the same records with other offsets, for when earlier lines were joined into fewer records. */
  movedTo(firstOffset: number): LineChunk {
    const moved = new LineChunk(this.bytes, firstOffset, this.lines, this.starts);
    moved.release = this.release;
    return moved;
  }
}

/** A record in pieces, with the line on which it starts. */
export interface PartedLine {
  readonly line: number;
  readonly parts: readonly Buffer[];
}

export function chunkOf(records: readonly PartedLine[], firstOffset: number): LineChunk {
  const pieces: Buffer[] = [];
  const starts: number[] = [];
  let bytes = 0;
  for (const { parts } of records) {
    starts.push(bytes);
    for (const piece of [...parts, NEWLINE]) {
      pieces.push(piece);
      bytes += piece.length;
    }
  }
  const lines = records.map(({ line }) => line);
  return new LineChunk(Buffer.concat(pieces), firstOffset, lines, starts);
}

/** An unfinished line waits for its end. When the stream ends, it counts if the stream is sealed or it is a whole object. */
export async function* lineChunks(
  source: ByteChunks,
  baseOffset: number,
  isSealed: boolean,
  { position, line }: LinePosition = { position: 0, line: 1 },
): LineChunks {
  let offset = baseOffset;
  let open: Buffer[] = [];
  let openBytes = 0;
  function* chunksOf(parts: readonly Buffer[]): Generator<LineChunk> {
    const shared = SharedBuffer.join(parts);
    if (shared === undefined) return yield* chunksIn(Buffer.concat(parts));
    // Byte order marks cut a buffer into several chunks, and the first may be released before the second is made.
    const release = shared.hold();
    try {
      for (const chunk of chunksIn(shared.bytes)) {
        chunk.release = shared.hold();
        yield chunk;
      }
    } finally {
      release();
    }
  }
  function* chunksIn(all: Buffer): Generator<LineChunk> {
    position += all.length;
    for (let bytes = all; bytes.length > 0;) {
      if (hasMark(bytes, 0)) bytes = bytes.subarray(MARK_BYTES);
      const lines: number[] = [];
      const starts: number[] = [];
      const [at, nextLine] = findLines(bytes, line, lines, starts);
      line = nextLine;
      const chunk = new LineChunk(bytes.subarray(0, at), offset, lines, starts);
      bytes = bytes.subarray(at);
      chunk.next = { position: position - bytes.length, line };
      offset += lines.length;
      if (lines.length > 0) yield chunk;
    }
  }
  for await (const bytes of source) {
    if (openBytes + lineEnd(bytes, 0) > FRAME_BYTES_MAX)
      refuse('too_large', tooLongText(line, Buffer.concat([...open, bytes], STEP_BYTES)));
    const end = bytes.lastIndexOf(LINE_FEED) + 1;
    if (end > 0) {
      yield* chunksOf([...open, bytes.subarray(0, end)]);
      open = [];
      openBytes = 0;
    }
    open.push(Buffer.from(bytes.subarray(end)));
    openBytes += bytes.length - end;
  }
  const last = Buffer.concat(open);
  if (isSealed || isWholeObject(last.subarray(hasMark(last, 0) ? MARK_BYTES : 0))) yield* chunksOf([last]);
}

/**
 * Appends the number and the start of each line that isn't blank, up to a byte order mark. Returns the position and the
 * number of the line at which it has stopped. PERF: V8 takes much longer to optimise this loop inside a generator.
 */
function findLines(bytes: Buffer, line: number, lines: number[], starts: number[]): [at: number, line: number] {
  let at = 0;
  for (; at < bytes.length && !hasMark(bytes, at); line += 1) {
    let text = at;
    while (bytes[text] === 0x20 || bytes[text] === 0x09 || bytes[text] === 0x0d) text += 1;
    const end = lineEnd(bytes, text);
    if (text < end) {
      starts.push(at);
      lines.push(line);
    }
    at = end + 1;
  }
  return [at, line];
}

/** `head` is the start of the record, if that may be a document with records inside. */
export function tooLongText(line: number, head?: Buffer): string {
  const advice = head && documentAdvice(head);
  return `Line ${line} begins a record of over ${FRAME_BYTES_MAX} bytes. The rest was not read.${advice ? ` ${advice}` : ''}`;
}

export function lineEnd(bytes: Buffer, from: number): number {
  const found = bytes.indexOf(LINE_FEED, from);
  return found < 0 ? bytes.length : found;
}

function hasMark(bytes: Buffer, at: number): boolean {
  return bytes[at] === 0xef && bytes[at + 1] === 0xbb && bytes[at + 2] === 0xbf;
}
