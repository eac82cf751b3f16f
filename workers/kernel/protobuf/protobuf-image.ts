/**
 * The structs of the Protobuf parser's *image*: the tables that the host (the calling TypeScript code) compiles from a
 * filter and its schemas, in `src/engine/codec/protobuf/kernel-image.ts`.
 *
 * The image has an `ImageMessage` for each message type. A message on a path that the filter reads (a *wanted* path)
 * has one of its own, in which each wanted field is an `ImagePathNode`. The host writes the members that are `readonly`;
 * the others start as zero unless their comment says otherwise.
 */
import { PROTOBUF_IMAGE_AT } from '../layout';

// Shapes of a field, and parts of a code: `src/engine/codec/protobuf/kernel-codes.ts`.
export const SINGULAR: u32 = 0;
export const REPEATED: u32 = 1;
export const MAP: u32 = 2;
export const HAS_DEFAULT: u32 = 1;
export const IS_NULLABLE: u32 = 2;
export const IMPLICIT: u32 = HAS_DEFAULT + 2;
export const EXPLICIT: u32 = HAS_DEFAULT + 4;
export const OP_MASK: u32 = 15;
export const IS_WANTED: u32 = 1 << 4;
export const IS_REQUIRED: u32 = 1 << 5;
const FIELD_SHIFT: u32 = 6;

/** Field numbers below this have one-byte tags. */
const SHORT_NUMBERS: u32 = 16;

@unmanaged
export class Header {
  readonly payloadBytesMax: i32;
  readonly depthMax: u32;
  readonly slotCount: usize;
  /** An array with the root `ImagePathNode` of each schema. */
  readonly roots: usize;
  /** Random bits for hashing map keys. */
  readonly seed: u64;
  /** Not 0 if NaN and the infinities are valid. */
  readonly isTyped: u32;
  /** Not 0 if the tape marks the keys of maps that are integers or booleans. */
  readonly hasTypedKeys: u32;
}

/**
 * A message's table of fields. It is followed by rows of eight *codes*, one for each wire type. A code says how to
 * validate the value and where its `ImageField` is. It is 0 if the field is undeclared or has another wire type.
 */
@unmanaged
export class ImageMessage {
  /** The bits of all required fields, and the number of those fields. */
  readonly requiredBits: u32;
  readonly requiredCount: u32;
  /** Each field number below this has the row of that number. The rows of the sparse numbers follow. */
  readonly denseCount: u32;
  readonly sparseCount: u32;
  /** The sparse numbers, in ascending order. */
  readonly sparseNumbers: usize;
  readonly defaults: Defaults;
  /** Only for a map entry. */
  readonly key: ImageField;
  readonly value: ImageField;
}

/** The fields of a message type that have a default. */
@unmanaged
export class Defaults {
  /** The start and end of an array of `ImageField`s. */
  readonly start: usize;
  readonly end: usize;
  /** `cell` is where `protobuf-tape.ts` wrote these defaults. It is valid while the tape's generation equals `turn`. */
  turn: f64;
  cell: i32;
}

@unmanaged
export class ImageField {
  /** The table of a message or map entry, from the host. The walk changes it for the value of a wanted map. */
  message: ImageMessage;
  /** Not 0 if the field is required. */
  readonly requiredBit: u32;
  /** The operation that validates one value. */
  readonly op: u32;
  readonly type: i32;
  readonly shape: u32;
  /** The 64 bits of a number's default, or the range of a string's default in the host's table of names. */
  readonly defaultLow: u32;
  readonly defaultHigh: u32;
  /** The name's range in the host's table of names. */
  readonly nameStart: i32;
  readonly nameEnd: i32;
  /** A word in which `gather` keeps the field's group. The members of a oneof share one. */
  readonly groupAt: usize;
  /** The host's code for the logical type of each value, or 0. */
  readonly meaning: i32;
}

/** A step of a wanted path: a field, an element, a byte, or the value of a map key. */
@unmanaged
export class ImagePathNode extends ImageField {
  /** The index of the slot that receives the value, or −1 if no path ends here. */
  readonly slot: i32;
  readonly parent: ImagePathNode;
  readonly child: ImagePathNode | null;
  readonly sibling: ImagePathNode | null;
  /** The index of an element or byte. Siblings are in ascending order. */
  readonly index: u32;
  /** What the node holds if its field isn't written: 0 for nothing, IS_NULLABLE, or a code with HAS_DEFAULT. */
  readonly whenUnset: u32;
  /** For a member of a oneof: a word that holds the member that was set last. */
  readonly chosenAt: usize;
  /** For a map: a sorted array of `WantedKey`s, and the table for the values of all other keys. */
  readonly keys: usize;
  readonly keyCount: u32;
  readonly otherValues: ImageMessage;
  /**
   * The addresses of the first and last occurrence of the field that are merged into its value (`protobuf-chains.ts`).
   */
  first: usize;
  last: usize;
  /** For a repeated field: the number of elements so far, and the next one that is wanted. */
  count: u32;
  awaited: ImagePathNode | null;
  /** The logical time at which the value began: see `protobuf-places.ts`. */
  born: u64;
}

@unmanaged
export class WantedKey {
  /** As `keyNumber` returns it. */
  readonly number: u64;
  readonly text: usize;
  readonly place: ImagePathNode;
}

export function header(): Header {
  return changetype<Header>(PROTOBUF_IMAGE_AT);
}

export function fieldOf(code: u32): ImageField {
  return changetype<ImageField>(PROTOBUF_IMAGE_AT + <usize>(code >> FIELD_SHIFT));
}

/** Returns the code of a tag below 128. */
export function shortCode(message: ImageMessage, tag: u32): u32 {
  return load<u32>(changetype<usize>(message) + ((<usize>tag) << 2), offsetof<ImageMessage>());
}

/** Returns the code of any tag. */
export function codeOf(message: ImageMessage, tag: u32): u32 {
  if (tag >> 3 < SHORT_NUMBERS) return shortCode(message, tag);
  const row = rowOf(message, tag >> 3);
  return row == 0 ? 0 : load<u32>(row + ((<usize>(tag & 7)) << 2));
}

/** True if a message has a field of this number, of whatever wire type. */
export function isDeclared(message: ImageMessage, number: u32): bool {
  const row = rowOf(message, number);
  return row != 0 && v128.any_true(v128.or(v128.load(row), v128.load(row, 16)));
}

/** Returns the address of a field number's codes, or 0. */
function rowOf(message: ImageMessage, number: u32): usize {
  const rows = changetype<usize>(message) + offsetof<ImageMessage>();
  if (number < message.denseCount) return rows + ((<usize>number) << 5);
  let low: u32 = 0;
  let high = message.sparseCount;
  while (low < high) {
    const middle = (low + high) >> 1;
    const found = load<u32>(message.sparseNumbers + ((<usize>middle) << 2));
    if (found == number) return rows + ((<usize>(message.denseCount + middle)) << 5);
    if (found < number) low = middle + 1;
    else high = middle;
  }
  return 0;
}
