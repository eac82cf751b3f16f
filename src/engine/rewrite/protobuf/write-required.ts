/**
 * Writes what a hidden `required` field becomes. Java's parser refuses a message without it.
 *
 * Invariant: each field takes two bytes or more, so the limits of size and depth bound the work for any schema.
 */
import { TYPES, WIRE_32, WIRE_64, WIRE_VARINT } from '../../codec/protobuf/kernel-codes.js';
import type { ProtobufField, ProtobufMessage } from '../../codec/protobuf/message.js';
import { onceForEach } from '../../../core/once-for-each.js';
import { fillVarint, VARINT_BYTES_MAX, writeVarint, writeZeros } from '../binary-cursor.js';
import { tooDeep } from '../fault.js';
import type { Splice } from '../splice.js';
import { ownTagOf } from './plan.js';

const requiredOf = onceForEach(({ fields }: ProtobufMessage) =>
  fields.filter(({ presence }) => presence === 'required'),
);

/** Connect's converter refuses these messages without fields: a decimal needs a byte, and a date a month and a day. */
const TYPED_MESSAGES: ReadonlyMap<string, Uint8Array> = new Map([
  // value = 00
  ['confluent.type.Decimal', Uint8Array.of(0x0a, 1, 0)],
  // year = 1970, month = 1, day = 1
  ['google.type.Date', Uint8Array.of(0x08, 0xb2, 0x0f, 0x10, 1, 0x18, 1)],
]);

/** `levelsLeft` is how many messages may still be nested. */
export function writeRequired(out: Splice, field: ProtobufField, levelsLeft: number): void {
  writeVarint(out, ownTagOf(field));
  const { wireType } = TYPES[field.type];
  if (wireType === WIRE_VARINT) return writeInt32(out, field.firstNumber);
  if (wireType === WIRE_32) return writeZeros(out, 4);
  if (wireType === WIRE_64) return writeZeros(out, 8);
  const lengthPosition = out.reserve(1);
  if (field.message !== null) {
    if (levelsLeft === 0) tooDeep();
    const typed = TYPED_MESSAGES.get(field.message.name);
    if (typed !== undefined) out.copy(typed);
    for (const inner of requiredOf(field.message)) writeRequired(out, inner, levelsLeft - 1);
  }
  fillVarint(out, lengthPosition, out.length - lengthPosition - 1);
}

/** A negative number is written with 64 bits. */
function writeInt32(out: Splice, value: number): void {
  if (value >= 0) return writeVarint(out, value);
  for (let count = 1, rest = value; count < VARINT_BYTES_MAX; count++, rest >>= 7) out.byte(0x80 | (rest & 0x7f));
  out.byte(1);
}
