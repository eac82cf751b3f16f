/**
 * Finds the *unknown fields* of a Protobuf message for `search`: extensions, fields that a newer producer has added,
 * and any others that the schema doesn't declare (docs/contract/expressions.md "What is searched").
 *
 * Only a field with a length can hold a text. It may be a string, bytes or a message, so its bytes are taken as they are.
 */
import { DEPTH_CEILING } from '../../../core/limits/limits.js';
import { bufferOf } from '../../../core/record/buffer-of.js';
import { WIRE_64, WIRE_BYTES, WIRE_VARINT } from './kernel-codes.js';
import type { ProtobufMessage } from './message.js';

const ANY_TYPE_URL = 1;
const ANY_VALUE = 2;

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
  let at = 0;
  const varint = (): number => {
    let value = 0;
    for (let scale = 1, byte = 0x80; byte >= 0x80 && at < bytes.length && scale < 2 ** 70; scale *= 128)
      value += ((byte = bytes[at++]!) & 0x7f) * scale;
    return value;
  };
  let heldType: ProtobufMessage | undefined;
  let held: Uint8Array | undefined;
  while (at < bytes.length) {
    const tag = varint();
    if (tag % 8 === WIRE_VARINT) varint();
    else if (tag % 8 !== WIRE_BYTES) at += tag % 8 === WIRE_64 ? 8 : 4;
    else {
      const length = varint();
      const field = message.byNumber.get((tag - WIRE_BYTES) / 8);
      at += length;
      if (field?.message === null && message.anyTypes === undefined) continue;
      const content = bytes.subarray(at - length, at);
      if (
        field === undefined ? test(content) : field.message && someUnknownField(field.message, content, test, depth + 1)
      )
        return true;
      if (message.anyTypes === undefined) continue;
      if (field?.number === ANY_VALUE) held = content;
      if (field?.number === ANY_TYPE_URL)
        heldType = message.anyTypes.get(bufferOf(content).toString('latin1', content.lastIndexOf(0x2f) + 1))?.root;
    }
  }
  return heldType !== undefined && held !== undefined && someUnknownField(heldType, held, test, depth + 1);
}
