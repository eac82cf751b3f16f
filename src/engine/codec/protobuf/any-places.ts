/**
 * Finds out whether a filter's read can reach into a `google.protobuf.Any`, and whether a payload has one, without
 * decoding. Only then must the slow TypeScript decoder (`any.ts`) be used instead of the WebAssembly kernel.
 *
 * If `event` is an `Any`, the kernel handles `has(event)`, `event == null`, `event.type_url`, `size(event.value)`, and
 * the size or keys of a list or map of `Any`s. `event.tries`, `size(event)`, `string` and `search` need unpacking.
 */
import { ANY_BYTES } from '../../../core/record/any.js';
import type { ValueRead } from '../schema-source.js';
import type { ProtobufField, ProtobufMessage } from './message.js';

/** How a read uses the message in an `Any`: a field `inside` it, the `whole` message, or not at all. */
export type AnyAccess = 'inside' | 'whole' | undefined;

/** Says how a read uses the message in an `Any`, given that the first `at` steps of its path lead to the `Any`. */
export function findAnyAccessAt(
  { path, isDeep, isLookup, member }: ValueRead,
  at: number,
  entryLists: readonly string[] = [],
): AnyAccess {
  const step = path[at];
  if (step === undefined && (isLookup === true || (member === 'type_url' && !isDeep))) return undefined;
  if (step === 'type_url' || (step === 'value' && entryLists.includes(ANY_BYTES))) return undefined;
  // The packed message may have its own field `value`, so the `Any`'s bytes can't be used without unpacking it.
  return step === undefined || step === 'value' ? 'whole' : 'inside';
}

/** Says how a read may use an `Any` in some message of this type. In doubt, it assumes that the read does. */
export function findAnyAccessIn(root: ProtobufMessage, read: ValueRead, entryLists?: readonly string[]): AnyAccess {
  const { path, isDeep } = read;
  const takesMembers = isDeep && read.member === undefined;
  let message: ProtobufMessage | null | undefined = root;
  for (let at = 0; message?.mayHaveAny === true; at++) {
    if (message.anyTypes !== undefined) return findAnyAccessAt(read, at, entryLists);
    if (at === path.length) return takesMembers ? 'whole' : undefined;
    const step = path[at];
    if (step === null) return 'whole';
    const field: ProtobufField | undefined = message.fields.find(({ name }) => name === step);
    message = field?.message;
    if (field === undefined || field.shape === 'singular' || message?.mayHaveAny !== true) continue;
    if (++at === path.length) return (field.shape === 'map' ? takesMembers : isDeep) ? 'whole' : undefined;
    // Filters may see a map that is declared as a repeated entry message as a list or a map, so assume the worst.
    if (message.isWrittenEntry === true) return 'whole';
    if (field.shape === 'map') message = message.byNumber.get(2)!.message;
  }
  return undefined;
}

/** False only if no `Any` in a message of this type has to be unpacked for these reads. */
export function mayNeedUnpacking(
  root: ProtobufMessage,
  reads: readonly ValueRead[],
  entryLists?: readonly string[],
): boolean {
  return reads.some((read) => findAnyAccessIn(root, read, entryLists) !== undefined);
}

const WIRE_VARINT = 0;
const WIRE_64 = 1;
const WIRE_BYTES = 2;

/** The position in the payload that `hasAny` has come to. */
let at = 0;

/** True if an `Any` is written in the message at `start`…`end`. For an invalid one the answer means nothing. */
export function hasAny(
  message: ProtobufMessage,
  bytes: Uint8Array,
  start: number,
  end: number,
  depth: number,
): boolean {
  if (message.mayHaveAny !== true || depth < 0) return false;
  if (message.anyTypes !== undefined) return end > start;
  for (at = start; at < end;) {
    const tag = varint(bytes, end);
    const wireType = tag % 8;
    if (wireType === WIRE_VARINT) varint(bytes, end);
    else if (wireType !== WIRE_BYTES) at += wireType === WIRE_64 ? 8 : 4;
    else {
      const length = varint(bytes, end);
      const past = Math.min(at + length, end);
      const inner = message.byNumber.get((tag - wireType) / 8)?.message;
      if (inner && hasAny(inner, bytes, at, past, depth - 1)) return true;
      at = past;
    }
  }
  return false;
}

function varint(bytes: Uint8Array, end: number): number {
  let value = 0;
  for (let scale = 1; at < end && scale < 2 ** 70; scale *= 128) {
    const byte = bytes[at++]!;
    value += (byte & 0x7f) * scale;
    if (byte < 0x80) break;
  }
  return value;
}
