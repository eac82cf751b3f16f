/**
 * Reads `ndjson` segments, which have one JSON payload per line (docs/contract/formats.md §4).
 *
 * A frame is a line without its `\n` or `\r\n`. Its offset is the base offset plus the number of non-blank lines before
 * it. It has no headers, and its timestamp is 0. A line with only JSON white space is blank. A last line without a
 * newline is a record in a sealed segment. In an unsealed one it is torn (not yet visible), unless it is a whole JSON
 * object. A line longer than FRAME_BYTES_MAX is corrupt.
 *
 * With the WebAssembly kernel, `workers/kernel/lines.ts` finds most lines. This reader gets those that it stops at.
 */
import { Buffer } from 'node:buffer';
import { FRAME_BYTES_MAX, OFFSET_MAX } from '../../../core/limits/limits.js';
import {
  CHECK_NONE,
  FRAME_END,
  FRAME_NEEDS_BYTES,
  FRAME_OK,
  FRAME_SKIPPED,
  FRAME_TORN,
  type Frame,
  type FrameReader,
  type FrameStatus,
  type ReaderOptions,
  corrupt,
} from '../frame.js';
import { isWholeObject } from './recognise.js';

// PERF: takes 80 ns for a line of 600 bytes. The typed array's own indexOf takes 800.
const findByte = Buffer.prototype.indexOf;

const LINE_FEED = 0x0a;
const CARRIAGE_RETURN = 0x0d;
const SPACE = 0x20;
const TAB = 0x09;

/** Longest line with its line end, and so the largest read buffer this reader asks for. */
const LINE_BYTES_MAX = FRAME_BYTES_MAX + 2;
/** Most bytes of blank lines to skip per call, so that a blank segment can't make a slice overrun its time. */
const SKIP_BYTES_MAX = 64 * 1024;
/** First guess at an unfinished line's length. Guesses double, so all searches together cost at most twice the line. */
const LINE_BYTES_GUESS = 256;

/** More lines than the kernel reads at once, but a small integer, which isn't allocated on the heap. */
const LINES_AHEAD_MAX = 1 << 20;

/** Returns where the next line starts, after a frame that ends at `frameEnd` and has a line end. */
export function pastLineEnd(bytes: Uint8Array, frameEnd: number): number {
  return frameEnd + (bytes[frameEnd] === CARRIAGE_RETURN ? 2 : 1);
}

/** Makes a reader of lines. */
export function ndjsonReader(options: ReaderOptions): FrameReader {
  return new NdjsonReader(options);
}

class NdjsonReader implements FrameReader {
  // A digit and a newline.
  readonly frameBytesMin = 2;
  readonly prefixBytes = 0;
  // A line does not carry its offset.
  readonly isSeekable = false;
  readonly checks = CHECK_NONE;
  readonly announcedOffset = -1;
  ordinal = 0;
  readonly firstLineOffset: number;
  readonly numbersLines: boolean;
  readonly #sealed: boolean;
  /** The buffer of the last search, and a view of its filled part. */
  #whole: Uint8Array | null = null;
  #filled: Uint8Array = new Uint8Array(0);

  constructor({ baseOffset, sealed, numbersLines = false }: ReaderOptions) {
    this.numbersLines = numbersLines;
    this.firstLineOffset = baseOffset;
    this.#sealed = sealed;
  }

  /** The kernel gets neither the first line, which may follow a byte order mark, nor one whose offset is too high. */
  get framesAhead(): number {
    return this.ordinal === 0 ? 0 : Math.min(OFFSET_MAX - this.firstLineOffset - this.ordinal + 1, LINES_AHEAD_MAX);
  }

  readPrefix(): FrameStatus {
    return FRAME_OK;
  }

  restart(ordinal: number): void {
    this.ordinal = ordinal;
  }

  read(bytes: Uint8Array, at: number, end: number, left: number, frame: Frame): FrameStatus {
    let lineStart = at;
    let textStart = at;
    for (; textStart < end; textStart += 1) {
      const byte = bytes[textStart]!;
      if (byte === LINE_FEED) {
        lineStart = textStart + 1;
        if (this.numbersLines) this.ordinal += 1;
        if (lineStart - at >= SKIP_BYTES_MAX) return skipped(frame, lineStart);
      } else if (byte !== SPACE && byte !== TAB && byte !== CARRIAGE_RETURN) break;
    }
    const mayHaveMark = this.numbersLines || (this.ordinal === 0 && lineStart === at);
    if (mayHaveMark && hasByteOrderMark(bytes, lineStart, end)) return skipped(frame, lineStart + 3);
    frame.frameStart = lineStart;
    const found = textStart < end ? findByte.call(this.#upTo(bytes, end), LINE_FEED, textStart) : -1;
    if (found >= 0) return this.#take(bytes, lineStart, found, true, frame);
    const lineBytes = end - lineStart;
    if (left - (lineStart - at) > lineBytes) {
      if (lineBytes >= LINE_BYTES_MAX) return corrupt(frame, 'length');
      frame.needed = Math.min(Math.max(LINE_BYTES_GUESS, 2 * lineBytes), LINE_BYTES_MAX);
      return FRAME_NEEDS_BYTES;
    }
    if (lineBytes === 0) return FRAME_END;
    if (lineBytes > FRAME_BYTES_MAX) return corrupt(frame, 'length');
    // A command that numbers the lines reads such a line itself, because it goes on at the byte after the last line.
    if (!this.#sealed && (this.numbersLines || !isWholeObject(bytes.subarray(lineStart, end)))) return FRAME_TORN;
    return textStart === end ? FRAME_END : this.#take(bytes, lineStart, end, false, frame);
  }

  /** Returns `bytes` up to `end`. `indexOf` has no end argument, and the buffer goes on for many MiB after `end`. */
  #upTo(bytes: Uint8Array, end: number): Uint8Array {
    if (bytes !== this.#whole || end !== this.#filled.length) this.#filled = bytes.subarray(0, end);
    this.#whole = bytes;
    return this.#filled;
  }

  #take(bytes: Uint8Array, start: number, lineEnd: number, isTerminated: boolean, frame: Frame): FrameStatus {
    const end = isTerminated && bytes[lineEnd - 1] === CARRIAGE_RETURN ? lineEnd - 1 : lineEnd;
    if (end - start > FRAME_BYTES_MAX) return corrupt(frame, 'length');
    const offset = this.firstLineOffset + this.ordinal;
    if (offset > OFFSET_MAX) return corrupt(frame, 'offset');
    this.ordinal += 1;
    frame.offset = offset;
    frame.timestampHigh = 0;
    frame.timestampLow = 0;
    frame.frameEnd = this.numbersLines ? lineEnd : end;
    frame.payloadStart = start;
    frame.payloadEnd = end;
    frame.headersStart = end;
    frame.headersEnd = end;
    frame.next = isTerminated ? lineEnd + 1 : lineEnd;
    return FRAME_OK;
  }
}

/** Some editors and shells begin a UTF-8 file with these three bytes. They are no part of its first record. */
function hasByteOrderMark(bytes: Uint8Array, at: number, end: number): boolean {
  return end - at >= 3 && bytes[at] === 0xef && bytes[at + 1] === 0xbb && bytes[at + 2] === 0xbf;
}

function skipped(frame: Frame, next: number): FrameStatus {
  frame.next = next;
  frame.tornBytes = 0;
  return FRAME_SKIPPED;
}
