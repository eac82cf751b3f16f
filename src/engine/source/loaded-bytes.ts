/** The part of a segment that is in a read buffer, and a reader's position in it. */
import { inlineSource } from './inline.js';
import type { SegmentSource } from './segment-source.js';
import type { ReadBuffer } from './read-buffer.js';

export class LoadedBytes {
  readonly readBuffer: ReadBuffer;
  source: SegmentSource = inlineSource(new Uint8Array(0));
  /** The read buffer's position in the segment. */
  base = 0;
  /** Where the reader is, and where the loaded bytes end, in the read buffer. */
  at = 0;
  end = 0;

  constructor(readBuffer: ReadBuffer) {
    this.readBuffer = readBuffer;
  }

  /** The reader's position in the segment. */
  get position(): number {
    return this.base + this.at;
  }

  /** Bytes from the reader to the end of the segment. */
  get left(): number {
    return this.source.length - this.base - this.at;
  }

  /** Goes to the start of `source`, with nothing loaded. */
  open(source: SegmentSource): void {
    this.source = source;
    this.base = this.at = this.end = 0;
  }

  /** The read buffer is emptied if `position` is outside it. */
  moveTo(position: number): void {
    if (position < this.base || position > this.base + this.end) {
      this.base = position;
      this.end = 0;
    }
    this.at = (position - this.base) | 0;
  }

  /**
   * Loads `neededBytes` from the reader's position on, or the rest of the segment, and up to `wantedBytes` if they fit.
   * Returns false if the file has shrunk. After a short read, complete frames are still delivered, and the next load
   * finds the bytes missing again.
   */
  load(neededBytes: number, wantedBytes: number): boolean {
    const { readBuffer, position, left } = this;
    const held = this.end - this.at;
    const needed = Math.min(neededBytes, left);
    readBuffer.reserve(needed, this.at, this.end);
    this.base = position;
    this.at = 0;
    const missing = Math.max(needed, Math.min(wantedBytes, left, readBuffer.capacity)) - held;
    this.end = held + this.source.read(position + held, readBuffer.bytes, held, missing);
    return this.end >= needed;
  }
}
