/**
 * Finds the unknown fields of a Protobuf message for `search` and hints: extensions, fields that a newer producer has
 * added, and any others that the schema doesn't declare (docs/contract/expressions.md "What is searched").
 *
 * Only a field with a length can hold a text. It may be a string, bytes or a message, so its bytes are taken as they are.
 */
import { DEPTH_CEILING } from '../../../core/limits/limits.js';
import { bufferOf } from '../../../core/record/buffer-of.js';
import { WIRE_64, WIRE_BYTES, WIRE_VARINT } from './kernel-codes.js';
import type { ProtobufMessage } from './message.js';

const ANY_TYPE_URL = 1;
const ANY_VALUE = 2;

/** Steps through the fields of one message, without entering them. */
class FieldCursor {
  number = 0;
  /** Where the content of a field with a length begins, or -1 for any other field. */
  start = -1;
  /** Where the field ends. */
  at = 0;
  readonly #bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  /** Returns false after the last field. */
  next(): boolean {
    if (this.at >= this.#bytes.length) return false;
    const tag = this.#varint();
    const wireType = tag % 8;
    this.number = (tag - wireType) / 8;
    this.start = -1;
    if (wireType === WIRE_VARINT) this.#varint();
    else if (wireType !== WIRE_BYTES) this.at += wireType === WIRE_64 ? 8 : 4;
    else {
      const length = this.#varint();
      this.start = this.at;
      this.at += length;
    }
    return true;
  }

  #varint(): number {
    const bytes = this.#bytes;
    let value = 0;
    for (let scale = 1, byte = 0x80; byte >= 0x80 && this.at < bytes.length && scale < 2 ** 70; scale *= 128)
      value += ((byte = bytes[this.at++]!) & 0x7f) * scale;
    return value;
  }
}

/** True if the message declares one of the fields in `bytes`. If it declares none, they are likely another message. */
export function hasKnownField(message: ProtobufMessage, bytes: Uint8Array): boolean {
  for (const fields = new FieldCursor(bytes); fields.next();) if (message.byNumber.has(fields.number)) return true;
  return false;
}

/**
 * True if `test` is true for the content of some unknown field, at any depth, also inside an `Any` of a known type. The
 * content of an `Any` may be malformed, and is then read as far as it goes.
 */
export function someUnknownField(
  message: ProtobufMessage,
  bytes: Uint8Array,
  test: (content: Uint8Array) => boolean,
  depth: number = 0,
): boolean {
  if (depth > DEPTH_CEILING) return false;
  let heldType: ProtobufMessage | undefined;
  let held: Uint8Array | undefined;
  for (const fields = new FieldCursor(bytes); fields.next();) {
    if (fields.start < 0) continue;
    const field = message.byNumber.get(fields.number);
    if (field?.message === null && message.anyTypes === undefined) continue;
    const content = bytes.subarray(fields.start, fields.at);
    if (
      field === undefined ? test(content) : field.message && someUnknownField(field.message, content, test, depth + 1)
    )
      return true;
    if (message.anyTypes === undefined) continue;
    if (field?.number === ANY_VALUE) held = content;
    if (field?.number === ANY_TYPE_URL)
      heldType = message.anyTypes.get(bufferOf(content).toString('latin1', content.lastIndexOf(0x2f) + 1))?.root;
  }
  return heldType !== undefined && held !== undefined && someUnknownField(heldType, held, test, depth + 1);
}
