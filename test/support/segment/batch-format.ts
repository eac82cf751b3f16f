/**
 * The smallest format whose records have to be unpacked, for tests of what drives a `BatchReader`.
 *
 * A batch is one byte of length (itself included), the first and the last offset it covers, and the offsets of its records,
 * a byte each. The payload of a record is its offset as text; one whose offset is 99 has none.
 */
import type { Batch, BatchReader } from '../../../src/engine/segment/batch.js';
import {
  FRAME_CORRUPT,
  FRAME_END,
  FRAME_NEEDS_BYTES,
  FRAME_OK,
  FRAME_TORN,
  type FrameFault,
  type FrameStatus,
} from '../../../src/engine/segment/frame.js';
import { encodeIggySegment } from './iggy-frames.js';
import { MARK_NULL_PAYLOAD, PLAIN_MARKS_AT } from '../../../src/engine/segment/plain-frame.js';

export interface BatchInput {
  readonly first: number;
  readonly last: number;
  readonly records: readonly number[];
}

export function encodeBatches(batches: readonly BatchInput[]): Uint8Array {
  return Uint8Array.from(batches.flatMap(({ first, last, records }) => [3 + records.length, first, last, ...records]));
}

/** Counts what it was asked to unpack. */
export class TestBatchReader implements BatchReader {
  readonly unpacks = true;
  readonly prefixBytes = 0;
  readonly batchBytesMin = 3;
  readonly announcedOffset = -1;
  /** First offsets of the batches that were unpacked. */
  readonly unpacked: number[] = [];
  needed = 0;
  fault: FrameFault = '';
  private waiting: Uint8Array[] = [];

  readPrefix(): FrameStatus {
    return FRAME_OK;
  }

  read(bytes: Uint8Array, at: number, end: number, left: number, batch: Batch): FrameStatus {
    batch.start = at;
    if (left === 0) return FRAME_END;
    const length = at < end ? bytes[at]! : 1;
    if (length === 0) {
      batch.fault = 'length';
      return FRAME_CORRUPT;
    }
    if (length > left) return FRAME_TORN;
    if (at === end || length > end - at) {
      batch.needed = length;
      return FRAME_NEEDS_BYTES;
    }
    batch.next = at + length;
    batch.firstOffset = bytes[at + 1]!;
    batch.lastOffset = bytes[at + 2]!;
    batch.hasRecords = length > 3;
    return FRAME_OK;
  }

  unpack(bytes: Uint8Array, { start, next, firstOffset }: Batch, fromOffset: number): FrameFault {
    this.unpacked.push(firstOffset);
    const offsets = Array.from(bytes.subarray(start + 3, next)).filter((offset) => offset >= fromOffset);
    this.waiting = offsets.map((offset) => {
      const frame = encodeIggySegment([{ offset, payload: Buffer.from(offset === 99 ? '' : String(offset)) }]);
      if (offset === 99) frame[PLAIN_MARKS_AT] = MARK_NULL_PAYLOAD;
      return frame;
    });
    return '';
  }

  write(into: Uint8Array, at: number, end: number): number {
    let to = at;
    this.needed = 0;
    while (this.waiting.length > 0 && to + this.waiting[0]!.length <= end) {
      into.set(this.waiting[0]!, to);
      to += this.waiting.shift()!.length;
    }
    if (to === at && this.waiting.length > 0) this.needed = this.waiting[0]!.length;
    return to;
  }
}
