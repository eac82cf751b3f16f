/**
 * Encodes user header blocks (docs/contract/formats.md §3), for tests, datasets and demos.
 *
 * Entries back to back: key kind u8, key length u32 (1…255), key, value kind u8, value length u32 (1…255), value. A
 * value that the format cannot hold throws a RangeError: it is a mistake of the program that writes.
 */

import { NULL_HEADER_KIND } from './plain-frame.js';

/** Stored code of each value kind. */
export const HEADER_KIND_CODES = {
  raw: 1,
  string: 2,
  bool: 3,
  i8: 4,
  i16: 5,
  i32: 6,
  i64: 7,
  i128: 8,
  u8: 9,
  u16: 10,
  u32: 11,
  u64: 12,
  u128: 13,
  f32: 14,
  f64: 15,
} as const;

/** A value with the kind it is stored as; `code` writes any other kind from bytes. */
export type HeaderValueInput =
  | { readonly kind: 'raw'; readonly value: Uint8Array }
  | { readonly kind: 'string'; readonly value: string }
  | { readonly kind: 'bool'; readonly value: boolean }
  | { readonly kind: 'i8' | 'i16' | 'i32' | 'u8' | 'u16' | 'u32' | 'f32' | 'f64'; readonly value: number }
  | { readonly kind: 'i64' | 'u64' | 'i128' | 'u128'; readonly value: bigint }
  | { readonly kind: 'code'; readonly code: number; readonly value: Uint8Array }
  | { readonly kind: 'null'; readonly value: null };

export interface HeaderInput {
  /** Text is written as kind 2, bytes as `keyCode`. */
  readonly key: string | Uint8Array;
  /** Kind of a byte key, default 1 (raw). */
  readonly keyCode?: number;
  readonly value: HeaderValueInput;
}

const FIELD_BYTES_MAX = 255;
const utf8 = new TextEncoder();

/**
 * Encodes the entries in order. Throws a RangeError for a key or value of 0 or more than 255 bytes, unless `mayBeOdd`
 * allows such lengths, as Kafka does (MARK_ODD_HEADERS in `core/record/record-marks.ts`).
 */
export function encodeHeaders(entries: readonly HeaderInput[], mayBeOdd = false): Uint8Array {
  const parts: number[] = [];
  const push = (code: number, bytes: Uint8Array): void => {
    if (!mayBeOdd && (bytes.length === 0 || bytes.length > FIELD_BYTES_MAX)) {
      throw new RangeError(`header field of ${bytes.length} bytes`);
    }
    const { length } = bytes;
    parts.push(code, length & 255, (length >> 8) & 255, (length >> 16) & 255, length >>> 24);
    for (const byte of bytes) parts.push(byte);
  };
  for (const { key, keyCode, value } of entries) {
    if (typeof key === 'string') push(HEADER_KIND_CODES.string, utf8.encode(key));
    else push(keyCode ?? HEADER_KIND_CODES.raw, key);
    push(codeOf(value), encodeValue(value));
  }
  return Uint8Array.from(parts);
}

function codeOf(value: HeaderValueInput): number {
  if (value.kind === 'code') return value.code;
  return value.kind === 'null' ? NULL_HEADER_KIND : HEADER_KIND_CODES[value.kind];
}

function encodeValue(input: HeaderValueInput): Uint8Array {
  switch (input.kind) {
    case 'null':
      return new Uint8Array(0);
    case 'raw':
    case 'code':
      return input.value;
    case 'string':
      return utf8.encode(input.value);
    case 'bool':
      return Uint8Array.of(input.value ? 1 : 0);
    case 'f32':
    case 'f64': {
      const view = new DataView(new ArrayBuffer(input.kind === 'f32' ? 4 : 8));
      if (input.kind === 'f32') view.setFloat32(0, input.value, true);
      else view.setFloat64(0, input.value, true);
      return new Uint8Array(view.buffer);
    }
    default:
      return encodeInteger(BigInt(input.value), Number(input.kind.slice(1)), input.kind.startsWith('i'));
  }
}

function encodeInteger(value: bigint, bits: number, isSigned: boolean): Uint8Array {
  const fits = value === (isSigned ? BigInt.asIntN(bits, value) : BigInt.asUintN(bits, value));
  if (!fits) throw new RangeError(`${value} does not fit ${bits} bits`);
  const bytes = new Uint8Array(bits / 8);
  for (let index = 0; index < bytes.length; index += 1) bytes[index] = Number((value >> BigInt(8 * index)) & 0xffn);
  return bytes;
}
