/**
 * Converts Iggy frames that have other header layouts into plain frames (`../plain-frame.ts`).
 *
 * In every layout, the payload and header block follow a fixed-size header. So a record is copied in one piece and gets
 * a new header. A `FrameShape` describes the differences.
 *
 * Invariant: nothing is allocated per record. Copying part of another array needs a view, but `copyWithin` doesn't. So
 * all frames that fit are first copied together to the end of the free space, and then each is moved into place. Plain
 * frames are longer than stored ones, so the gap before the waiting frames shrinks, but they are never overwritten.
 */
import { PLAIN_HEADER_BYTES, PLAIN_MARKS_AT } from '../plain-frame.js';
import { ViewOfBytes } from '../little-endian.js';

/** How the frames of one layout differ from plain ones. Positions are those of a frame's first byte. */
export interface FrameShape {
  readonly headerBytes: number;
  /** Where in the header the lengths of header block and payload are, u32 each. */
  readonly lengthsAt: number;
  /** Writes id, offset and both timestamps of the frame at `from` into the plain header at `to`: its bytes 8…48. */
  readonly writeFields: (view: DataView, from: number, into: DataView, to: number) => void;
  /** Set if header blocks need converting too. */
  readonly headers?: HeaderShape;
}

/** How stored header blocks become those of plain frames. */
export interface HeaderShape {
  /** How many bytes the block `start`…`end` grows by. */
  grownBytes(view: DataView, start: number, end: number): number;
  /**
   * Converts the block `view[start, end)` into `into[to…]` and returns its end. `into` already has a copy of the block
   * at `start + shift`, which is past `to` by at least the block's growth.
   */
  write(view: DataView, start: number, end: number, into: Uint8Array, shift: number, to: number): number;
}

/** Copies the frames of one batch after another. */
export class FrameCopier {
  /** After `write` returned `at`: size of the next frame, which did not fit; 0 if none is left. */
  needed = 0;
  readonly #shape: FrameShape;
  readonly #sourceViews = new ViewOfBytes();
  readonly #targetViews = new ViewOfBytes();
  #bytes: Uint8Array = new Uint8Array(0);
  #at = 0;
  #end = 0;

  constructor(shape: FrameShape) {
    this.#shape = shape;
  }

  /** Starts on the whole frames in `bytes[at, end)`, which stay as they are until all are written. */
  begin(bytes: Uint8Array, at: number, end: number): void {
    this.#bytes = bytes;
    this.#at = at;
    this.#end = end;
  }

  /** As `BatchReader.write`. */
  write(into: Uint8Array, at: number, end: number): number {
    const { headerBytes, lengthsAt, headers } = this.#shape;
    const view = this.#sourceViews.of(this.#bytes);
    const start = this.#at;
    let next = start;
    let written = at;
    this.needed = 0;
    while (next < this.#end) {
      const headersBytes = view.getUint32(next + lengthsAt, true);
      const frameEnd = next + headerBytes + view.getUint32(next + lengthsAt + 4, true) + headersBytes;
      const grown = headers === undefined ? 0 : headers.grownBytes(view, frameEnd - headersBytes, frameEnd);
      const frameBytes = PLAIN_HEADER_BYTES + frameEnd - next - headerBytes + grown;
      if (written + frameBytes > end) {
        if (written === at) this.needed = frameBytes;
        break;
      }
      written += frameBytes;
      next = frameEnd;
    }
    this.#at = next;
    if (next > start) this.#copyFrames(into, at, end, start, next);
    return written;
  }

  #copyFrames(into: Uint8Array, at: number, end: number, start: number, next: number): void {
    const { headerBytes, lengthsAt, headers, writeFields } = this.#shape;
    const view = this.#sourceViews.of(this.#bytes);
    const target = this.#targetViews.of(into);
    into.set(this.#bytes.subarray(start, next), end - (next - start));
    const shift = end - next;
    let to = at;
    for (let from = start; from < next;) {
      const headersBytes = view.getUint32(from + lengthsAt, true);
      const payloadBytes = view.getUint32(from + lengthsAt + 4, true);
      const payloadStart = from + headerBytes;
      const headersStart = payloadStart + payloadBytes;
      const frameEnd = headersStart + headersBytes;
      const payloadTo = to + PLAIN_HEADER_BYTES;
      const headersTo = payloadTo + payloadBytes;
      let frameTo = headersTo + headersBytes;
      if (headers === undefined) {
        into.copyWithin(payloadTo, payloadStart + shift, frameEnd + shift);
      } else {
        into.copyWithin(payloadTo, payloadStart + shift, headersStart + shift);
        frameTo = headers.write(view, headersStart, frameEnd, into, shift, headersTo);
      }
      writeFields(view, from, target, to);
      // Clear the checksum, which covered the stored bytes, and the marks, which Iggy's records don't need.
      target.setUint32(to, 0, true);
      target.setUint32(to + 4, 0, true);
      target.setUint32(to + 48, frameTo - headersTo, true);
      target.setUint32(to + 52, payloadBytes, true);
      target.setUint32(to + PLAIN_MARKS_AT, 0, true);
      target.setUint32(to + PLAIN_MARKS_AT + 4, 0, true);
      from = frameEnd;
      to = frameTo;
    }
  }
}
