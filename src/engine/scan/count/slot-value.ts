/** Converts a value that a filter program has extracted into what the reference decoder returns for it. */
import { bufferOf } from '../../../core/record/buffer-of.js';
import { meaningAt } from '../../../core/record/meaning.js';
import {
  SLOT_ARRAY,
  SLOT_DOUBLE,
  SLOT_INTEGER,
  SLOT_INTEGER_WIDE,
  SLOT_NULL,
  SLOT_PLAIN,
  SLOT_TRUE,
  SLOT_TYPED,
  type Slots,
} from '../../../core/record/slots.js';
import { type PlainValue, Typed, type Value } from '../../codec/value.js';
import type { ValueReader } from '../../filter/compiled/value-reader.js';

/** The value must be present. The members of an object may be in another order. */
export function valueInSlot(reader: ValueReader): Value {
  return (reader.kind & SLOT_PLAIN) < SLOT_ARRAY
    ? valueAt(reader, reader.slots, reader.index)
    : valueAt(reader, reader.tape.slots, reader.writeTape());
}

function valueAt(reader: ValueReader, slots: Slots, index: number): Value {
  const plain = plainAt(reader, slots, index);
  return slots.kinds[index]! < SLOT_TYPED ? plain : new Typed(plain, meaningAt(reader.texts.walker, slots, index));
}

function plainAt(reader: ValueReader, slots: Slots, index: number): PlainValue {
  const { tape, texts } = reader;
  const kind = slots.kinds[index]! & SLOT_PLAIN;
  if (kind < SLOT_INTEGER) return kind <= SLOT_NULL ? null : kind === SLOT_TRUE;
  if (kind === SLOT_INTEGER) return BigInt(slots.numbers[index]!);
  if (kind === SLOT_DOUBLE) return slots.numbers[index]!;
  if (kind < SLOT_DOUBLE) {
    const bits = (BigInt(slots.high[index]! >>> 0) << 32n) | BigInt(slots.low[index]! >>> 0);
    return kind === SLOT_INTEGER_WIDE ? bits : BigInt.asIntN(64, bits);
  }
  const textIn = (bytes: Uint8Array): string => bufferOf(bytes).toString('utf8', texts.start, texts.end);
  if (kind < SLOT_ARRAY) return textIn(texts.ofValue(slots, index));
  const childrenOf = (cell: number): number[] => {
    const children = [];
    for (let at = kind === SLOT_ARRAY ? cell + 1 : tape.firstMember(cell); at < tape.past[cell]!; at = tape.past[at]!)
      children.push(at);
    return children;
  };
  if (kind === SLOT_ARRAY) return childrenOf(index).map((cell) => valueAt(reader, slots, cell));
  // The shared members are the schema's defaults. They come first, because the last member with a key wins.
  const members = [tape.sharedOf(index), index].filter((cell) => cell >= 0).flatMap(childrenOf);
  return new Map(members.map((cell) => [textIn(texts.ofKey(tape, cell)), valueAt(reader, slots, cell)]));
}
