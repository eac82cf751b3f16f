/**
 * Extracts values for the codec `text`, without WebAssembly: the payload is the value of the empty path, and every
 * other path is missing. Invalid UTF-8 is marked as an escaped string, so `unescape` repairs it only if it is read.
 *
 * Invariants: those of `PayloadWalker`.
 */
import type { Path } from '../../../core/record/path.js';
import { SLOT_STRING, SLOT_STRING_ESCAPED, Slots } from '../../../core/record/slots.js';
import { NO_REASON, type Reason, TOO_LARGE } from '../../../core/record/verdict.js';
import { isUtf8, REPAIRED_BYTES_PER_BYTE, repairUtf8 } from '../../../core/utf8.js';
import type { DecoderLimits, PayloadWalker } from '../walker.js';

export class TextWalker implements PayloadWalker {
  readonly slots: Slots;
  unescaped: Uint8Array = new Uint8Array(0);
  private readonly maxPayloadBytes: number;
  /** Paths are sorted, so the empty one has slot 0. */
  private readonly isWanted: boolean;

  constructor(paths: readonly Path[], limits: DecoderLimits) {
    this.slots = new Slots(paths.length);
    this.maxPayloadBytes = limits.maxPayloadBytes;
    this.isWanted = paths[0]?.length === 0;
  }

  walk(bytes: Uint8Array, start: number, end: number): Reason {
    if (end - start > this.maxPayloadBytes) return TOO_LARGE;
    if (this.isWanted) {
      const { kinds, starts, ends } = this.slots;
      kinds[0] = isUtf8(bytes, start, end) ? SLOT_STRING : SLOT_STRING_ESCAPED;
      starts[0] = start;
      ends[0] = end;
    }
    return NO_REASON;
  }

  unescape(bytes: Uint8Array, start: number, end: number): number {
    const needed = (end - start) * REPAIRED_BYTES_PER_BYTE;
    // Twice as much, so that ever longer payloads replace the buffer only a few times.
    if (needed > this.unescaped.length) this.unescaped = new Uint8Array(needed * 2);
    return repairUtf8(bytes, start, end, this.unescaped);
  }

  /** Never called, because no slot holds an array or object. */
  writeTape(): void {}
}
