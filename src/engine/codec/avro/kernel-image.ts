/**
 * Serializes Avro decoding bytecode (`plan.ts`) into a memory image for the WebAssembly kernel.
 * `workers/kernel/avro/avro-image.ts` reads the image and documents its layout.
 */
import { AVRO_FREE_VALUES_MAX } from '../../../core/limits/limits.js';
import type { DecoderLimits } from '../walker.js';
import type { AvroPlan } from './plan.js';

const HEADER_WORDS = 9;
/** The kernel compares keys eight bytes at a time. */
const PADDING_BYTES = 8;

/** Returns the image of `plan`, which extracts `count` values from each record. */
export function avroImage({ code, entries, types, keys }: AvroPlan, limits: DecoderLimits, count: number): Uint8Array {
  const entriesAt = HEADER_WORDS + code.length;
  const nameStartsAt = entriesAt + entries.length;
  const typesAt = nameStartsAt + types.nameStarts.length;
  const keysAt = typesAt + types.words.length;
  const words = new Int32Array(keysAt + Math.ceil((keys.length + PADDING_BYTES) / 4));
  words.set([
    limits.maxPayloadBytes,
    limits.maxDepth,
    count,
    entriesAt * 4,
    nameStartsAt * 4,
    typesAt * 4,
    keysAt * 4,
    AVRO_FREE_VALUES_MAX,
    Number(limits.isTyped === true),
  ]);
  words.set(code, HEADER_WORDS);
  words.set(entries, entriesAt);
  words.set(types.nameStarts, nameStartsAt);
  words.set(types.words, typesAt);
  const image = new Uint8Array(words.buffer);
  image.set(keys, keysAt * 4);
  return image;
}
