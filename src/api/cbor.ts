/**
 * Writes plain CBOR (RFC 8949) that any decoder reads: definite lengths, integers in their shortest form, and no tags
 * but those for integers beyond 64 bits. Only this file imports the library, by its entry without native code.
 */
import { Encoder } from 'cbor-x/encode';

const encoder = new Encoder({ useRecords: false, tagUint8Array: false, mapsAsObjects: false });

/** The library writes a number as an integer only within this distance of zero, and a bigint always in nine bytes. */
const SHORT_INTEGERS = 2 ** 32;

const LONE_SURROGATE = /\p{Surrogate}/gu;

/**
 * Encodes null, booleans, numbers, bigints, text, `Uint8Array`, arrays, maps and objects. As in JSON, a member that is
 * `undefined` is left out. A whole number up to 2^53−1 is written as an integer, any other as a double.
 */
export function encodeCbor(value: unknown): Uint8Array {
  // The library's result is a view of a buffer that it keeps.
  return new Uint8Array(encoder.encode(prepared(value)));
}

function prepared(value: unknown): unknown {
  if (typeof value === 'bigint' || (typeof value === 'number' && Number.isSafeInteger(value))) {
    return value >= -SHORT_INTEGERS && value < SHORT_INTEGERS ? Number(value) : BigInt(value);
  }
  // The library would write half of a surrogate pair as invalid UTF-8, for which decoders refuse the whole value.
  if (typeof value === 'string') return value.replace(LONE_SURROGATE, '\ufffd');
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value ?? null;
  if (Array.isArray(value)) return value.map(prepared);
  // Objects become maps, because the library looks at a member named `constructor` to choose how to write an object.
  const members: [unknown, unknown][] = value instanceof Map ? [...value] : Object.entries(value);
  return new Map(members.flatMap(([key, member]) => (member === undefined ? [] : [[prepared(key), prepared(member)]])));
}
