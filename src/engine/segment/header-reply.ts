/**
 * Converts header blocks for replies (docs/contract/scan-protocol.md §1 "A page"). Every entry appears in stored order,
 * including repeated and non-text keys.
 *
 * JSON and MessagePack replies both use JSON's conventions: bytes as base64, integers beyond ±(2^53−1) as decimal text,
 * and special floats by name, such as "NaN".
 */
import { Buffer } from 'node:buffer';
import type { HeaderValue } from '../../core/record/header-value.js';
import { decodeHeaderBlock } from './header-block.js';

/** One entry of a reply. */
export interface ReplyHeader {
  /** Text for `key_kind` 2, else base64. */
  readonly key: string;
  /** The stored code, 1…255. */
  readonly key_kind: number;
  /** Null if the header has no value, as it may in Kafka. */
  readonly value: ReplyHeaderValue | null;
}

export interface ReplyHeaderValue {
  readonly kind: Exclude<HeaderValue['kind'], 'null'>;
  readonly value: boolean | number | string;
}

/** Returns the headers in `bytes[start, end)`, or undefined if they are malformed. The reply then has the raw bytes. */
export function replyHeaders(bytes: Uint8Array, start: number, end: number, isOdd = false): ReplyHeader[] | undefined {
  return decodeHeaderBlock(bytes, start, end, isOdd)?.map(({ key, keyKind, value }) => ({
    key: typeof key === 'string' ? key : base64Of(key),
    key_kind: keyKind,
    value: value.kind === 'null' ? null : { kind: value.kind, value: replyValue(value) },
  }));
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
