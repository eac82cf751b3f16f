/**
 * The plain frame: the layout of one record that the scan loop and the WebAssembly kernel read. It is an `iggy` frame
 * (`iggy/frames.ts`) with added flags, the "marks", for what Iggy can't express, such as a null payload.
 *
 * Formats with compressed batches or other frame headers write their records into the worker's read buffer as plain
 * frames. So filters, pages and replies handle one layout, whatever the broker wrote.
 *
 *   0  checksum u64, 0: not set
 *   8  id u128, 0 if the broker has none
 *  24  offset u64
 *  32  timestamp u64, microseconds
 *  40  origin timestamp u64, microseconds; 0 if the broker has none
 *  48  header block length u32
 *  52  payload length u32
 *  56  marks u32 (`core/record/record-marks.ts`)
 *  60  zero u32
 *  64  payload, then header block
 *
 * The header block has Iggy's layout too (docs/contract/formats.md §3). A Kafka header can break Iggy's rules, for
 * example with a value of 300 bytes. Such a block is called "odd": its frame has MARK_ODD_HEADERS, and JavaScript code
 * reads the block instead of the kernel.
 *
 * Invariant: stored `iggy` frames never have marks, because their last eight header bytes are zero.
 */
import { readU32, ViewOfBytes } from './little-endian.js';
import {
  CHECK_NONE,
  FRAME_END,
  FRAME_NEEDS_BYTES,
  FRAME_OK,
  type Frame,
  type FrameReader,
  type FrameStatus,
} from './frame.js';

/** Bytes of the frame header. */
export const PLAIN_HEADER_BYTES = 64;

/** Where the marks are in the header. */
export const PLAIN_MARKS_AT = 56;

export {
  MARK_KEY_LAST,
  MARK_NO_TIMESTAMP,
  MARK_NULL_PAYLOAD,
  MARK_ODD_HEADERS,
  MARKS,
} from '../../core/record/record-marks.js';

/** Kind of a header value that is null, with length 0; it occurs only in odd header blocks. */
export const NULL_HEADER_KIND = 255;

/**
 * True for a null header value. A value stored by Iggy can also have kind 255, but is never empty. Empty values occur
 * only in odd blocks, where they have other kinds.
 */
export function isNullHeader(kind: number, length: number): boolean {
  return kind === NULL_HEADER_KIND && length === 0;
}

/** Reads plain frames that we wrote ourselves, so that nothing in them is checked again. */
export class PlainFrameReader implements FrameReader {
  readonly frameBytesMin = PLAIN_HEADER_BYTES;
  readonly prefixBytes = 0;
  readonly isSeekable = false;
  readonly framesAhead = Number.POSITIVE_INFINITY;
  readonly checks = CHECK_NONE;
  readonly announcedOffset = -1;
  ordinal = 0;
  readonly #views = new ViewOfBytes();

  readPrefix(): FrameStatus {
    return FRAME_OK;
  }

  restart(ordinal: number): void {
    this.ordinal = ordinal;
  }

  read(bytes: Uint8Array, at: number, end: number, left: number, frame: Frame): FrameStatus {
    frame.frameStart = at;
    if (left === 0) return FRAME_END;
    const view = this.#views.of(bytes);
    frame.needed = PLAIN_HEADER_BYTES;
    if (frame.needed <= end - at) frame.needed += view.getUint32(at + 48, true) + view.getUint32(at + 52, true);
    if (frame.needed > end - at) return FRAME_NEEDS_BYTES;
    frame.offset = view.getUint32(at + 28, true) * 0x1_0000_0000 + view.getUint32(at + 24, true);
    frame.timestampLow = view.getUint32(at + 32, true);
    frame.timestampHigh = view.getUint32(at + 36, true);
    frame.payloadStart = at + PLAIN_HEADER_BYTES;
    frame.payloadEnd = frame.payloadStart + view.getUint32(at + 52, true);
    frame.headersStart = frame.payloadEnd;
    frame.headersEnd = frame.payloadEnd + view.getUint32(at + 48, true);
    frame.frameEnd = frame.headersEnd;
    frame.next = frame.headersEnd;
    frame.marks = view.getUint32(at + PLAIN_MARKS_AT, true);
    this.ordinal += 1;
    return FRAME_OK;
  }
}

/** Marks of the plain frame that starts at `frameStart`. */
export function readMarks(bytes: Uint8Array, frameStart: number): number {
  return readU32(bytes, frameStart + PLAIN_MARKS_AT);
}
