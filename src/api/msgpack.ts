/**
 * Encodes and decodes MessagePack (docs/reference/http.md "Encodings"). Only this file imports the library.
 *
 * Bytes are written as `bin`, and integers in their shortest form. The library would write an integer beyond 32 bits as
 * a double, so we pass those as bigints.
 *
 * Decode only our own output here. Request bodies go through `msgpack-body.ts`, because the library merges repeated
 * keys, renames some keys and repairs invalid text.
 */
import { Packr, RESET_BUFFER_MODE, Unpackr } from 'msgpackr';

const OPTIONS = { useRecords: false, variableMapSize: true, int64AsType: 'bigint' } as const;

const packr = new Packr(OPTIONS);
const unpackr = new Unpackr(OPTIONS);

/** Encodes plain data: null, booleans, numbers, bigints within 64 bits, text, `Uint8Array`, arrays, plain objects. */
export function encodeMsgpack(value: unknown): Uint8Array {
  return new Uint8Array(packed(value));
}

/** Like {@link encodeMsgpack}, but the next call of either overwrites the result. */
export function packed(value: unknown): Uint8Array {
  return packr.pack(portable(value), RESET_BUFFER_MODE);
}

/** Decodes the output of {@link encodeMsgpack}. A 64-bit integer becomes a number if that is exact, else a bigint. */
export function decodeMsgpack(bytes: Uint8Array): unknown {
  return withNumbers(unpackr.unpack(bytes));
}

/**
 * Like {@link packed}, for another thread of this process. No client sees the result, so integers aren't converted.
 * PERF: V8 takes 100 ms to optimise the recursive conversions below, which is a lot for a short command.
 */
export function packedForThread(value: unknown): Uint8Array {
  return packr.pack(value, RESET_BUFFER_MODE);
}

/** Decodes the output of {@link packedForThread}. */
export function decodeFromThread(bytes: Uint8Array): unknown {
  return unpackr.unpack(bytes);
}

/** Replaces the values that the library would write in a form that other libraries misread. */
function portable(value: unknown): unknown {
  if (typeof value === 'number') return isWide(value) ? BigInt(value) : value;
  // A message that quotes a part of a text may end in half a surrogate pair, which the library writes as invalid UTF-8.
  if (typeof value === 'string') return value.toWellFormed();
  return rebuilt(value, portable);
}

/** Returns true for an integer that the library would write as a double. */
function isWide(value: number): boolean {
  return Number.isSafeInteger(value) && (value > 0xffffffff || value < -0x80000000);
}

function withNumbers(value: unknown): unknown {
  if (typeof value === 'bigint') {
    const double = Number(value);
    return Number.isSafeInteger(double) ? double : value;
  }
  return rebuilt(value, withNumbers);
}

/** Applies `change` to each item or member. An object is copied only if a member changes, which few do. */
function rebuilt(value: unknown, change: (value: unknown) => unknown): unknown {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
  if (Array.isArray(value)) return value.map(change);
  const members = value as Record<string, unknown>;
  let copy: Record<string, unknown> | undefined;
  for (const key in members) {
    const changed = change(members[key]);
    if (changed !== members[key]) (copy ??= { ...members })[key] = changed;
  }
  return copy ?? value;
}
