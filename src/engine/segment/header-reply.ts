/**
 * Converts header blocks for replies (docs/contract/scan-protocol.md §1 "A page"). Every entry appears in stored order,
 * including repeated and non-text keys.
 *
 * JSON and MessagePack replies both use JSON's conventions: integers beyond ±(2^53−1) as decimal text, and special
 * floats by name, such as "NaN". Bytes are base64, except in the encoding `msgpack_records`.
 */
import { Buffer } from 'node:buffer';
import type { HeaderValue } from '../../core/record/header-value.js';
import { decodeHeaderBlock, type StoredHeader } from './header-block.js';

/** One entry of a reply. */
export interface ReplyHeader<Bytes = string> {
  /** Text for `key_kind` 2, else bytes. */
  readonly key: string | Bytes;
  /** The stored code, 1…255. */
  readonly key_kind: number;
  /** Null if the header has no value, as it may in Kafka. */
  readonly value: ReplyHeaderValue<Bytes> | null;
}

export interface ReplyHeaderValue<Bytes = string> {
  readonly kind: Exclude<HeaderValue['kind'], 'null'>;
  readonly value: boolean | number | string | Bytes;
}

/** Returns the headers in `bytes[start, end)`, or undefined if they are malformed. The reply then has the raw bytes. */
export function replyHeaders(bytes: Uint8Array, start: number, end: number, isOdd = false): ReplyHeader[] | undefined {
  return decodeHeaderBlock(bytes, start, end, isOdd)?.map((header) => replyHeader(header, base64Of));
}

export function replyHeader<Bytes>(
  { key, keyKind, value }: StoredHeader,
  encodeBytes: (bytes: Uint8Array) => Bytes,
): ReplyHeader<Bytes> {
  return {
    key: typeof key === 'string' ? key : encodeBytes(key),
    key_kind: keyKind,
    value:
      value.kind === 'null'
        ? null
        : { kind: value.kind, value: value.kind === 'raw' ? encodeBytes(value.value) : replyValue(value) },
  };
}

/** Returns a header's value as JSON has it. */
export function replyValue(header: Exclude<HeaderValue, { kind: 'null' }>): boolean | number | string {
  switch (header.kind) {
    case 'bool':
    case 'string':
      return header.value;
    case 'int':
    case 'uint': {
      const number = Number(header.value);
      return Number.isSafeInteger(number) ? number : header.value.toString();
    }
    case 'float':
      if (Object.is(header.value, -0)) return '-0.0';
      return Number.isFinite(header.value) ? header.value : String(header.value);
    case 'raw':
      return base64Of(header.value);
  }
}

export function base64Of(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('base64');
}
