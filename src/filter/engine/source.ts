/**
 * Gives the leaves of a program their slots, and reads the payload when the first leaf needs it.
 *
 * Nothing is allocated per record. A leaf may only use the slots if `isReady` is true or `load` has returned true.
 */
import type { PayloadWalker } from '../../codec/walker.js';
import type { PayloadCodec } from '../../core/codecs.js';
import { CONTENT_TYPE_NAMES } from '../../core/header-value.js';
import { Slots } from '../../core/slots.js';
import { FOREIGN_CODEC, NO_REASON, type Reason } from '../../core/verdict.js';
import type { PayloadReading } from './reading.js';
import type { ProgramRecord } from './record.js';

/** The record can't be evaluated. The reason is in `record.fault`. */
export const FAULTED = 3;
/** The payload is valid, but has none of the needles (see `needles.ts`), so the filter can't match. */
export const BARREN = 4;

/** The `agdx.ct` code of each codec (docs/contract/laser-filter.md §4). */
const CONTENT_TYPE_CODES = new Map([...CONTENT_TYPE_NAMES].map(([code, name]) => [name, code]));
/** Used for a codec that has no code, so that every record that names a codec is foreign to it. */
const UNASSIGNED_CODE = 256;

/** The slots of the record's headers, or of its payload as one group of filters reads it. */
export class SlotSource {
  readonly record: ProgramRecord;
  readonly slots: Slots;
  /** Null for headers, whose values have no escapes and no elements. */
  readonly walker: PayloadWalker | null;
  /** True once the slots hold this record's values; a leaf that finds it false calls `load`. */
  isReady: boolean;
  private readonly reading: PayloadReading | null;
  /** The `agdx.ct` code that records are expected to have, or −1 if the content type is ignored. */
  private readonly contentType: number;
  private reason: Reason = NO_REASON;
  /** True if the payload is valid but has none of the needles, so every filter that reads it rejects it. */
  private isBarren = false;

  /** `from` is the header slots or a payload reading. `codec` is null if the content type is ignored. */
  constructor(record: ProgramRecord, from: PayloadReading | Slots, codec: PayloadCodec | null) {
    this.record = record;
    this.reading = from instanceof Slots ? null : from;
    this.walker = from instanceof Slots ? null : from.walker;
    this.slots = from instanceof Slots ? from : from.walker.slots;
    this.isReady = this.reading === null;
    this.contentType = codec === null ? -1 : (CONTENT_TYPE_CODES.get(codec) ?? UNASSIGNED_CODE);
  }

  /** Forgets the previous record. Header slots are filled before any leaf runs, so they are always ready. */
  begin(): void {
    this.isReady = this.reading === null;
    this.reason = NO_REASON;
    this.isBarren = false;
  }

  /**
   * Fills the slots from the payload, checking its content type, size, schema and bytes in that order. Returns false if
   * the slots can't be used; `whyNotLoaded` then says why. The caller must already have read the headers that the
   * filter needs.
   *
   * A null payload is not a fault in any codec, whatever its headers say. Every path is simply missing.
   */
  load(): boolean {
    const { record, reading, contentType } = this;
    if (record.isPayloadNull) {
      this.slots.clearRow();
      this.isReady = true;
      return true;
    }
    if (this.reason === NO_REASON && !this.isBarren && reading !== null) {
      const isForeign = contentType >= 0 && record.contentType >= 0 && record.contentType !== contentType;
      this.reason = isForeign ? FOREIGN_CODEC : reading.read();
      this.isBarren = this.reason === NO_REASON && reading.walker.isBarren;
      this.isReady = this.reason === NO_REASON && !this.isBarren;
    }
    if (this.isReady) return true;
    record.fault = this.reason;
    return false;
  }

  /** Returns the result of a test after `load` has returned false. */
  whyNotLoaded(): typeof FAULTED | typeof BARREN {
    return this.isBarren ? BARREN : FAULTED;
  }
}
