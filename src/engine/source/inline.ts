/**
 * A source for a segment that was sent with the request. Its bytes are read in place, in shared or ordinary memory.
 * Only the WebAssembly kernel, which sees nothing but its own memory, gets copies of one chunk at a time.
 */
import { copyBytes } from '../../core/copy-bytes.js';
import type { SegmentSource } from './segment-source.js';

/** The bytes of an inline segment, or a view of a body in shared memory: they cross threads without a copy. */
export type InlineBytes = SharedArrayBuffer | Uint8Array<SharedArrayBuffer>;

/** Offers `bytes` as a segment. The caller keeps them unchanged until the source is closed. */
export function inlineSource(bytes: Uint8Array | SharedArrayBuffer): SegmentSource {
  return new InlineSource(bytes instanceof Uint8Array ? bytes : new Uint8Array(bytes));
}

class InlineSource implements SegmentSource {
  readonly length: number;
  readonly identity = '';
  readonly resident: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.resident = bytes;
    this.length = bytes.length;
  }

  read(position: number, into: Uint8Array, at: number, length: number): number {
    const part = this.resident.subarray(position, position + length);
    if (part.buffer instanceof SharedArrayBuffer) copyBytes(part, into, at);
    else into.set(part, at);
    return part.length;
  }

  close(): void {}
}
