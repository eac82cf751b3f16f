/** The buffer that a rewritten record is put together in, of stored bytes and new ones. It is used again and again. */
import { TOO_LARGE } from '../../core/record/verdict.js';
import { copyChunk } from '../segment/copy-chunk.js';
import { RewriteFault } from './fault.js';

/** Most records fit. */
const FIRST_BYTES = 4096;

/** A buffer that one large record has grown beyond this isn't kept for the next. */
const KEPT_BYTES_MAX = 256 * 1024;

export class Splice {
  /** Any write may replace it. */
  bytes: Uint8Array = new Uint8Array(FIRST_BYTES);
  /** Lower it to take back what was written last. */
  length = 0;
  /** A write that would end beyond it is the fault `too_large`. */
  limit = 0;

  begin(limit: number): void {
    if (this.bytes.length > KEPT_BYTES_MAX) this.bytes = new Uint8Array(FIRST_BYTES);
    this.length = 0;
    this.limit = limit;
  }

  /** PERF: copy neighbours that are kept in one call. */
  copy(from: Uint8Array, start: number = 0, end: number = from.length): void {
    const to = this.reserve(end - start);
    copyChunk(from, start, end - start, this.bytes, to);
  }

  byte(value: number): void {
    const at = this.reserve(1);
    this.bytes[at] = value;
  }

  /** Appends `count` bytes, and returns where they start. They hold an earlier record, so write every one of them. */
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

  /** Like `reserve`, but in front of `at`. It is for a length that is known only after what it counts. */
  insert(at: number, count: number): void {
    const end = this.reserve(count);
    this.bytes.copyWithin(at + count, at, end);
  }
}
