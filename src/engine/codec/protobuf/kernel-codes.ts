/**
 * Constants shared with the WebAssembly Protobuf parser; `workers/kernel/protobuf-*.ts` repeat them. The parser looks
 * up each field tag in a table, and gets a code: one word with an operation, flags, and the field's byte position.
 */
import type { FieldShape, ProtobufField } from './message.js';

/** Operations, which say how to validate a value. They are the lowest bits of a code. */
const OP_STRING = 1;
const OP_DOUBLE = 2;
const OP_MESSAGE = 3;
const OP_VARINT = 4;
const OP_FLOAT = 5;
const OP_FIXED64 = 6;
const OP_FIXED32 = 7;
const OP_BYTES = 8;
export const OP_PACKED = 9;

/** Flags of a code (a filter reads the field; the field is required), and the shift of the field's byte position. */
export const IS_WANTED = 1 << 4;
export const IS_REQUIRED = 1 << 5;
export const FIELD_SHIFT = 6;

export const SHAPES: Readonly<Record<FieldShape, number>> = { singular: 0, repeated: 1, map: 2 };

/** What a filter sees if a field is absent from the payload: the field's default, or null. */
export const HAS_DEFAULT = 1;
export const IS_NULLABLE = 2;
/** Like HAS_DEFAULT, for a field whose presence CEL's `has` can tell: without explicit presence, and with it. */
export const IMPLICIT = HAS_DEFAULT + 2;
export const EXPLICIT = HAS_DEFAULT + 4;

export const WIRE_VARINT = 0;
export const WIRE_64 = 1;
export const WIRE_BYTES = 2;
export const WIRE_32 = 5;

/** The type of one byte of a `bytes` value. */
export const RAW_BYTE = 0;

/** Types have the numbers that `descriptor.proto` gives them, except that an enum is read like an `int32`. */
export const TYPES: Readonly<Record<ProtobufField['type'], { type: number; wireType: number; op: number }>> = {
  double: { type: 1, wireType: WIRE_64, op: OP_DOUBLE },
  float: { type: 2, wireType: WIRE_32, op: OP_FLOAT },
  int64: { type: 3, wireType: WIRE_VARINT, op: OP_VARINT },
  uint64: { type: 4, wireType: WIRE_VARINT, op: OP_VARINT },
  int32: { type: 5, wireType: WIRE_VARINT, op: OP_VARINT },
  enum: { type: 5, wireType: WIRE_VARINT, op: OP_VARINT },
  fixed64: { type: 6, wireType: WIRE_64, op: OP_FIXED64 },
  fixed32: { type: 7, wireType: WIRE_32, op: OP_FIXED32 },
  bool: { type: 8, wireType: WIRE_VARINT, op: OP_VARINT },
  string: { type: 9, wireType: WIRE_BYTES, op: OP_STRING },
  message: { type: 11, wireType: WIRE_BYTES, op: OP_MESSAGE },
  bytes: { type: 12, wireType: WIRE_BYTES, op: OP_BYTES },
  uint32: { type: 13, wireType: WIRE_VARINT, op: OP_VARINT },
  sfixed32: { type: 15, wireType: WIRE_32, op: OP_FIXED32 },
  sfixed64: { type: 16, wireType: WIRE_64, op: OP_FIXED64 },
  sint32: { type: 17, wireType: WIRE_VARINT, op: OP_VARINT },
  sint64: { type: 18, wireType: WIRE_VARINT, op: OP_VARINT },
};
