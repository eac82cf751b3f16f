/**
 * The encoding of values in the column cache's dictionaries, the same for headers and all codecs. It is little-endian.
 *
 *     value   = missing | null | false | true                 one byte, the kind of slot
 *             | SMALL_INTEGER i32 | (integer | double) f64 | (wide | negative wide) high:u32 low:u32
 *             | text | array value* END | object (text value)* END
 *             | unset | TYPED kind:u8 scale:u8 text* END value    a logical type with its names, then the stored value
 *     text    = string length:u8 bytes                    a key that is an integer or a boolean has the kind typed string
 *
 * `CachedValueWalker` reads this encoding as if it were a codec, so the normal filter engine can run on cached values.
 */
import type { PayloadWalker } from '../../codec/walker.js';
import { COLUMN_VALUE_BYTES_MAX } from './limits.js';
import { Meaning, MEANING_KINDS, meaningAt, putMeaning } from '../../../core/record/meaning.js';
import {
  SLOT_ARRAY,
  SLOT_DOUBLE,
  SLOT_INTEGER,
  SLOT_INTEGER_WIDE,
  SLOT_MISSING,
  SLOT_NEGATIVE_WIDE,
  SLOT_NULL,
  SLOT_OBJECT,
  SLOT_PLAIN,
  SLOT_STRING,
  SLOT_STRING_ESCAPED,
  SLOT_TYPED,
  SLOT_UNSET,
  Slots,
} from '../../../core/record/slots.js';
import type { ValueTape } from '../../../core/record/value-tape.js';
import { NO_REASON, type Reason } from '../../../core/record/verdict.js';
import type { ValueReader } from '../../filter/compiled/value-reader.js';
import type { Texts } from '../../filter/compiled/record.js';

const SMALL_INTEGER = 12;
const END = 13;
const TYPED = 14;

/**
 * How much of a value a column stores. `presence`: only whether it exists. `scalar`: lists and objects are stored
 * empty, unless their logical type is a scalar, such as a decimal. `whole`: everything. `whole_if_set`: the same, but
 * nothing of an unset Protobuf field, for an expression that asks for both the value and its presence.
 */
export type Detail = 'presence' | 'scalar' | 'whole' | 'whole_if_set';

/** Encodes one value at a time into `bytes[0, length)`. A length above COLUMN_VALUE_BYTES_MAX means it didn't fit. */
export class ValueWriter {
  /** Extends past the limit, by enough for a logical type, a number, and the end markers of the open containers. */
  readonly bytes = new Uint8Array(2 * COLUMN_VALUE_BYTES_MAX + 16);
  length = 0;
  private readonly view = new DataView(this.bytes.buffer);

  /** `reader.read` must have returned NO_REASON. */
  write(reader: ValueReader, detail: Detail): void {
    this.length = 0;
    if (detail === 'presence' && reader.presence !== 'set') this.byte(SLOT_MISSING);
    else if (detail !== 'whole_if_set') this.append(reader, detail);
    else if (reader.presence === 'set') this.append(reader, 'whole');
    else this.giveUp();
  }

  /** Marks a value that has no encoding as too long, so that scans read the record itself. */
  private giveUp(): void {
    this.length = COLUMN_VALUE_BYTES_MAX + 1;
  }

  /** Like `write`, but keeps the values that are already written. Those must be within the length limit. */
  append(reader: ValueReader, detail: Detail): void {
    const kind = reader.kind & SLOT_PLAIN;
    if (detail === 'presence') return this.byte(kind === SLOT_MISSING ? SLOT_MISSING : SLOT_NULL);
    if (kind < SLOT_ARRAY) return this.scalar(reader.kind, reader.slots, reader.index, reader.texts);
    if (detail === 'whole' && reader.isHeader) return this.giveUp();
    const isMeant =
      reader.kind >= SLOT_TYPED && meaningAt(reader.texts.walker, reader.slots, reader.index).isComparableToLiterals;
    if (detail === 'whole' || isMeant) return this.cell(reader.tape, reader.writeTape(), reader.texts);
    this.byte(kind);
    this.byte(END);
  }

  private cell(tape: ValueTape, cell: number, texts: Texts): void {
    const kind = tape.slots.kinds[cell]! & SLOT_PLAIN;
    if (kind < SLOT_ARRAY) return this.scalar(tape.slots.kinds[cell]!, tape.slots, cell, texts);
    const isTyped = tape.slots.kinds[cell]! >= SLOT_TYPED;
    // A Protobuf message's presence and defaults are in its schema.
    if (isTyped && meaningAt(texts.walker, tape.slots, cell).fields !== undefined) return this.giveUp();
    this.meaning(tape.slots, cell, texts);
    this.byte(kind);
    // Write the shared members (the schema's defaults) first, because the last member with a key wins.
    if (kind === SLOT_OBJECT && needsShared(tape, cell, texts)) this.children(tape, tape.sharedOf(cell), true, texts);
    this.children(tape, cell, kind === SLOT_OBJECT, texts);
    this.byte(END);
  }

  private children(tape: ValueTape, cell: number, hasKeys: boolean, texts: Texts): void {
    let child = hasKeys ? tape.firstMember(cell) : cell + 1;
    for (; child < tape.past[cell]! && this.length <= COLUMN_VALUE_BYTES_MAX; child = tape.past[child]!) {
      if (hasKeys) this.text(texts.ofKey(tape, child), texts.start, texts.end, tape.keyKinds[child]! & SLOT_TYPED);
      this.cell(tape, child, texts);
    }
  }

  private scalar(seenKind: number, slots: Slots, index: number, texts: Texts): void {
    const { view } = this;
    if (seenKind === SLOT_UNSET) return this.byte(SLOT_UNSET);
    const kind = seenKind & SLOT_PLAIN;
    if (seenKind >= SLOT_TYPED) this.meaning(slots, index, texts);
    if (kind === SLOT_STRING || kind === SLOT_STRING_ESCAPED)
      return this.text(texts.ofValue(slots, index), texts.start, texts.end);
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

  /** Writes nothing for a value that isn't typed. */
  private meaning(slots: Slots, index: number, texts: Texts): void {
    if (slots.kinds[index]! < SLOT_TYPED) return;
    const { kind, scale, utf8 } = meaningAt(texts.walker, slots, index);
    this.byte(TYPED);
    this.byte(MEANING_KINDS.indexOf(kind));
    this.byte(scale);
    for (let at = 0; at < utf8.length && this.length <= COLUMN_VALUE_BYTES_MAX; at++)
      this.text(utf8[at]!, 0, utf8[at]!.length);
    this.byte(END);
  }

  private text(from: Uint8Array, start: number, end: number, typed = 0): void {
    const { bytes } = this;
    let to = this.length;
    this.length = Math.min(to + 2 + end - start, COLUMN_VALUE_BYTES_MAX + 1);
    if (this.length > COLUMN_VALUE_BYTES_MAX) return;
    bytes[to++] = SLOT_STRING + typed;
    bytes[to++] = end - start;
    for (let at = start; at < end; at++) bytes[to++] = from[at]!;
  }

  private byte(value: number): void {
    this.bytes[this.length++] = value;
  }
}

/** True if the object's default members must be written. Not for a wrapper with a value: that must stay first. */
function needsShared(tape: ValueTape, cell: number, texts: Texts): boolean {
  if (tape.sharedOf(cell) < 0) return false;
  const isWrapper =
    tape.slots.kinds[cell]! >= SLOT_TYPED && meaningAt(texts.walker, tape.slots, cell).kind === 'wrapper';
  return !isWrapper || tape.firstMember(cell) === tape.past[cell];
}

/** A `PayloadWalker` (parser) for one encoded value. Its only slot (extracted value) is that whole value. */
export class CachedValueWalker implements PayloadWalker {
  readonly slots = new Slots(1);
  readonly memberOrder = 'lost';
  readonly unescaped = new Uint8Array(0);
  /** The logical types that occur in the current value. */
  readonly meanings: Meaning[] = [];
  private bytes: Uint8Array = this.unescaped;
  private view: DataView = new DataView(this.bytes.buffer);
  private start = 0;
  private end = 0;

  walk(bytes: Uint8Array, start: number, end: number): Reason {
    if (this.meanings.length > 0) this.meanings.length = 0;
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

  /** Appends the value at `start` to the tape, the flat form of a parsed value. Returns where the value ends. */
  private writeTapeValue(tape: ValueTape, start: number): number {
    const { bytes } = this;
    const cell = tape.add();
    let at = this.put(tape.slots, cell, start);
    const kind = tape.slots.kinds[cell]! & SLOT_PLAIN;
    if (kind !== SLOT_ARRAY && kind !== SLOT_OBJECT) return at;
    while (at < this.end && bytes[at] !== END) {
      const child = tape.count;
      const keyKind = bytes[at]!;
      const keyStart = at + 2;
      const valueStart = kind === SLOT_OBJECT ? keyStart + bytes[at + 1]! : at;
      at = this.writeTapeValue(tape, valueStart);
      tape.keyKinds[child] = keyKind;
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
      case TYPED:
        return this.putTyped(slots, index, at);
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

  private putTyped(slots: Slots, index: number, start: number): number {
    const { bytes } = this;
    const names: string[] = [];
    let at = start + 3;
    for (; at < this.end && bytes[at] !== END; at += 2 + bytes[at + 1]!) {
      names.push(Buffer.from(bytes.subarray(at + 2, at + 2 + bytes[at + 1]!)).toString());
    }
    const next = this.put(slots, index, at + 1);
    const meaning = new Meaning(MEANING_KINDS[bytes[start + 1]!]!, { scale: bytes[start + 2]!, names });
    putMeaning(slots, index, this.meanings.push(meaning) - 1);
    return next;
  }
}
