/** A reusable, growing buffer in which a rewritten record is assembled from stored bytes and new bytes. */
import { TOO_LARGE } from '../../core/record/verdict.js';
import { copyChunk } from '../segment/copy-chunk.js';
import { RewriteFault } from './fault.js';

/** The initial capacity, which is enough for most records. */
const FIRST_BYTES = 4096;

/** A buffer that one large record has grown beyond this isn't kept for the next. */
const KEPT_BYTES_MAX = 256 * 1024;

export class Splice {
  /** Any write may replace this array with a larger one, so don't hold a reference across writes. */
  bytes: Uint8Array = new Uint8Array(FIRST_BYTES);
  /** The number of bytes written. Reduce it to undo the latest writes. */
  length = 0;
  /** The maximum `length`. A write beyond the limit throws the fault `too_large`. */
  limit = 0;

  begin(limit: number): void {
    if (this.bytes.length > KEPT_BYTES_MAX) this.bytes = new Uint8Array(FIRST_BYTES);
    this.length = 0;
    this.limit = limit;
  }

  /** PERF: callers should copy adjacent kept fields in one call. */
  copy(from: Uint8Array, start: number = 0, end: number = from.length): void {
    const to = this.reserve(end - start);
    copyChunk(from, start, end - start, this.bytes, to);
  }

  byte(value: number): void {
    const at = this.reserve(1);
    this.bytes[at] = value;
  }

  /** Appends `count` bytes and returns their start. They may still hold an earlier record, so overwrite all of them. */
  reserve(count: number): number {
    const start = this.length;
    const end = start + count;
    if (end > this.limit) throw new RewriteFault(TOO_LARGE, 'rewritten, it would be over the limit of payloads');
    if (end > this.bytes.length) {
      const larger = new Uint8Array(Math.max(end, 2 * this.bytes.length));
      larger.set(this.bytes.subarray(0, start));
      this.bytes = larger;
    }
    this.length = end;
    return start;
  }

  /** Like `reserve`, but opens a gap at `at`. Used for a length prefix whose size is known only after the content. */
  insert(at: number, count: number): void {
    const end = this.reserve(count);
    this.bytes.copyWithin(at + count, at, end);
  }
}
