/**
 * The encoding of values in a dictionary. It is the same for headers and for every codec. Numbers are little-endian.
 *
 *     value   = missing | null | false | true                 one byte, the kind of slot
 *             | SMALL_INTEGER i32 | (integer | double) f64 | (wide | negative wide) high:u32 low:u32
 *             | text | array value* END | object (text value)* END
 *             | FAULT_TAG + reason                            the payload couldn't be read
 *     text    = string length:u8 bytes
 *
 * `KeptValues` reads it as if it were a codec, so the engine's own tests run on kept values.
 */
import type { PayloadWalker } from '../../codec/walker.js';
import { COLUMN_VALUE_BYTES_MAX } from './limits.js';
import {
  SLOT_ARRAY,
  SLOT_DOUBLE,
  SLOT_INTEGER,
  SLOT_INTEGER_WIDE,
  SLOT_MISSING,
  SLOT_NEGATIVE_WIDE,
  SLOT_NULL,
  SLOT_OBJECT,
  SLOT_STRING,
  SLOT_STRING_ESCAPED,
  Slots,
} from '../../core/record/slots.js';
import type { ValueTape } from '../../core/record/value-tape.js';
import { NO_REASON, type Reason } from '../../core/record/verdict.js';
import type { ValueReader } from '../../filter/engine/value-reader.js';
import type { Texts } from '../../filter/engine/record.js';

const SMALL_INTEGER = 12;
const END = 13;
const FAULT_TAG = 16;

/** How much a column keeps: only that a value is there, the value with containers left empty, or all of it. */
export type Detail = 'presence' | 'scalar' | 'whole';

/** Encodes one value at a time into `bytes[0, length)`. A length above COLUMN_VALUE_BYTES_MAX means it didn't fit. */
export class ValueWriter {
  /** Has room past the limit for a number, and for the ends of the containers around it. */
  readonly bytes = new Uint8Array(2 * COLUMN_VALUE_BYTES_MAX + 16);
  length = 0;
  private readonly view = new DataView(this.bytes.buffer);

  /** `reason` is what `reader.read` returned. */
  write(reader: ValueReader, reason: Reason, detail: Detail): void {
    this.length = 0;
    if (reason !== NO_REASON) return this.byte(FAULT_TAG + reason);
    const { kind } = reader;
    if (detail === 'presence') return this.byte(kind === SLOT_MISSING ? SLOT_MISSING : SLOT_NULL);
    if (kind < SLOT_ARRAY) return this.scalar(reader.slots, reader.index, reader.texts);
    if (detail === 'whole' && reader.isHeader) {
      // Bytes that are no text have no encoding here, so the record is asked.
      this.length = COLUMN_VALUE_BYTES_MAX + 1;
      return;
    }
    if (detail === 'whole') return this.cell(reader.tape, reader.writeTape(), reader.texts);
    this.byte(kind);
    this.byte(END);
  }

  private cell(tape: ValueTape, cell: number, texts: Texts): void {
    const kind = tape.slots.kinds[cell]!;
    if (kind < SLOT_ARRAY) return this.scalar(tape.slots, cell, texts);
    this.byte(kind);
    // Shared members go first, because the last member with a key wins.
    if (kind === SLOT_OBJECT && tape.sharedOf(cell) >= 0) this.children(tape, tape.sharedOf(cell), true, texts);
    this.children(tape, cell, kind === SLOT_OBJECT, texts);
    this.byte(END);
  }

  private children(tape: ValueTape, cell: number, hasKeys: boolean, texts: Texts): void {
    let child = hasKeys ? tape.firstMember(cell) : cell + 1;
    for (; child < tape.past[cell]! && this.length <= COLUMN_VALUE_BYTES_MAX; child = tape.past[child]!) {
      if (hasKeys) this.text(texts.ofKey(tape, child), texts);
      this.cell(tape, child, texts);
    }
  }

  private scalar(slots: Slots, index: number, texts: Texts): void {
    const { view } = this;
    const kind = slots.kinds[index]!;
    if (kind === SLOT_STRING || kind === SLOT_STRING_ESCAPED) return this.text(texts.ofValue(slots, index), texts);
    const number = slots.numbers[index]!;
    const isSmall = kind === SLOT_INTEGER && (number | 0) === number;
    this.byte(isSmall ? SMALL_INTEGER : kind);
    if (kind < SLOT_INTEGER) return;
    if (isSmall) {
      view.setInt32(this.length, number, true);
    } else if (kind === SLOT_INTEGER || kind === SLOT_DOUBLE) {
      view.setFloat64(this.length, number, true);
    } else {
      view.setUint32(this.length, slots.high[index]!, true);
      view.setUint32(this.length + 4, slots.low[index]!, true);
    }
    this.length += isSmall ? 4 : 8;
  }

  private text(from: Uint8Array, { start, end }: Texts): void {
    const { bytes } = this;
    let to = this.length;
    this.length = Math.min(to + 2 + end - start, COLUMN_VALUE_BYTES_MAX + 1);
    if (this.length > COLUMN_VALUE_BYTES_MAX) return;
    bytes[to++] = SLOT_STRING;
    bytes[to++] = end - start;
    for (let at = start; at < end; at++) bytes[to++] = from[at]!;
  }

  private byte(value: number): void {
    this.bytes[this.length++] = value;
  }
}

/** A walker whose payloads are encoded values. Its one slot is the whole value. */
export class KeptValues implements PayloadWalker {
  readonly slots = new Slots(1);
  readonly lacksNeedles = false;
  readonly unescaped = new Uint8Array(0);
  private bytes: Uint8Array = this.unescaped;
  private view: DataView = new DataView(this.bytes.buffer);
  private start = 0;
  private end = 0;

  walk(bytes: Uint8Array, start: number, end: number): Reason {
    if (bytes[start]! >= FAULT_TAG) return (bytes[start]! - FAULT_TAG) as Reason;
    if (bytes !== this.bytes) this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.bytes = bytes;
    this.start = start;
    this.end = end;
    this.put(this.slots, 0, start);
    return NO_REASON;
  }

  /** Never needed, because kept text has no escapes. */
  unescape(): number {
    return 0;
  }

  writeTape(tape: ValueTape): void {
    this.writeTapeValue(tape, this.start);
  }

  /** Appends the value at `start` to the tape, and returns where it ends. */
  private writeTapeValue(tape: ValueTape, start: number): number {
    const { bytes } = this;
    const cell = tape.add();
    const kind = bytes[start];
    let at = this.put(tape.slots, cell, start);
    if (kind !== SLOT_ARRAY && kind !== SLOT_OBJECT) return at;
    while (at < this.end && bytes[at] !== END) {
      const child = tape.count;
      const keyStart = at + 2;
      const valueStart = kind === SLOT_OBJECT ? keyStart + bytes[at + 1]! : at;
      at = this.writeTapeValue(tape, valueStart);
      tape.keyKinds[child] = SLOT_STRING;
      tape.keyStarts[child] = keyStart;
      tape.keyEnds[child] = valueStart;
    }
    tape.past[cell] = tape.count;
    return at + 1;
  }

  /** Puts the scalar at `at`, or the kind of the container, into a slot. Returns the next position. */
  private put(slots: Slots, index: number, at: number): number {
    const { bytes, view } = this;
    const tag = bytes[at]!;
    slots.kinds[index] = tag === SMALL_INTEGER ? SLOT_INTEGER : tag;
    switch (tag) {
      case SMALL_INTEGER:
        slots.numbers[index] = view.getInt32(at + 1, true);
        return at + 5;
      case SLOT_INTEGER:
      case SLOT_DOUBLE:
        slots.numbers[index] = view.getFloat64(at + 1, true);
        return at + 9;
      case SLOT_INTEGER_WIDE:
      case SLOT_NEGATIVE_WIDE:
        slots.high[index] = view.getUint32(at + 1, true);
        slots.low[index] = view.getUint32(at + 5, true);
        return at + 9;
      case SLOT_STRING:
        slots.starts[index] = at + 2;
        return (slots.ends[index] = at + 2 + bytes[at + 1]!);
      default:
        return at + 1;
    }
  }
}
