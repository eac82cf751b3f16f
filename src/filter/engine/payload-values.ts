/** Keeps the values of the current payload for the filters that see it alike, and walks it no more than needed. */
import type { PayloadWalker, RowJudge } from '../../codec/walker.js';
import { SLOT_ARRAY, SLOT_MISSING, SLOT_OBJECT, type Slots } from '../../core/record/slots.js';
import type { ValueTape } from '../../core/record/value-tape.js';
import { NO_REASON, type Reason } from '../../core/record/verdict.js';
import type { LoweredFilter } from '../ir.js';
import { type ProgramRecord, type Reading, Texts } from './record.js';

/** Tells a filter of one codec how to read the payload, and where it then finds the values. */
export type CodecReadings = (filter: LoweredFilter) => { readonly values: PayloadValues; readonly reading: Reading };

/** Filters with the same key have the same `PayloadValues`, so they can share what is on the tape. */
export function valuesKey({ codec, schemaRefs, payloadBytesMax, depthMax, readerSchema }: LoweredFilter): string {
  return schemaRefs.length === 0 ? codec : `${codec} ${payloadBytesMax} ${depthMax} ${readerSchema}`;
}

/** A walker, with the serial number of the last record that it walked and the result. */
export interface Walk<Walker extends PayloadWalker = PayloadWalker> {
  readonly walker: Walker;
  /** The bytes at the start of the payload that the walker is not shown. */
  prefixBytes: number;
  serial: number;
  reason: Reason;
}

export function walkBy<Walker extends PayloadWalker>(walker: Walker): Walk<Walker> {
  return { walker, prefixBytes: 0, serial: 0, reason: NO_REASON };
}

/**
 * The values of the payload in one codec, whichever of the codec's walkers found them.
 *
 * These walkers differ only in their limits, so all that succeed find the same values. But they may share the kernel's
 * memory, so any walk can spoil what the one before it left. Therefore the last walker that succeeded holds the values,
 * and walks again if another one fails after it. A record costs at most two walks per walker.
 *
 * Invariant: after the first success on a record, `slots`, `texts` and `writeTape` work until the next record begins.
 */
export class PayloadValues {
  readonly slots: Slots;
  readonly texts: Texts;
  /** That of the walker that reads every payload first. */
  readonly rowJudge: RowJudge | undefined;
  private readonly record: ProgramRecord;
  private readonly tape: ValueTape;
  /** The walk that holds the values, and the serial number of their record. */
  private holder: Walk;
  private serial = 0;

  /** Leaves read `slots`. */
  constructor(record: ProgramRecord, tape: ValueTape, first: PayloadWalker, slots: Slots = first.slots) {
    this.slots = slots;
    this.texts = new Texts(record, first);
    this.rowJudge = first.rowJudge;
    this.record = record;
    this.tape = tape;
    this.holder = walkBy(first);
  }

  /** Returns the result of `walk` on the current record. Only the first call for a record does any work. */
  read(walk: Walk): Reason {
    const { record } = this;
    if (walk.serial === record.serial) return walk.reason;
    const wasHeld = this.serial === record.serial;
    walk.serial = record.serial;
    walk.reason = this.fill(walk);
    if (wasHeld) {
      if (walk.reason !== NO_REASON) this.fill(this.holder);
      // Escaped text on the tape belongs to an earlier walk.
      this.tape.clear();
    }
    return walk.reason;
  }

  /** Appends the value in `slot` to the tape. Appends nothing if it is missing. */
  writeTape(slot: number): void {
    const { slots, tape } = this;
    const index = slots.base + slot;
    const kind = slots.kinds[index];
    if (kind === SLOT_ARRAY || kind === SLOT_OBJECT) this.holder.walker.writeTape(tape, this.record.bytes, slot);
    else if (kind !== SLOT_MISSING) tape.addScalar(slots, index);
  }

  private fill(walk: Walk): Reason {
    const { walker } = walk;
    const { record, slots } = this;
    const reason = walker.walk(record.bytes, record.payloadStart + walk.prefixBytes, record.payloadEnd);
    if (reason !== NO_REASON) return reason;
    this.serial = record.serial;
    if (walk !== this.holder) {
      this.holder = walk;
      this.texts.walker = walker;
    }
    if (walker.slots !== slots) slots.takeRow(walker.slots);
    return NO_REASON;
  }
}
