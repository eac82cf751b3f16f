/**
 * Finds the format of a record's payload from what decides how it is read: the headers that name a codec or a schema, a
 * prefix such as Confluent's, and the byte after that. Records with the same payload format have the same probes.
 */
import type { EncryptedFields } from '../../../codec/schema-source.js';
import { GLUE_MARK, isLikelyGlueFrame } from '../../../../core/record/glue-frame.js';
import type { FamilySchema } from '../deps.js';
import type { Encoding } from './probes.js';

export interface PayloadFormat {
  readonly encoding: Encoding;
  /** The writer's schema and the reader's, for Avro and Protobuf. */
  readonly schema?: FamilySchema;
  readonly reader?: FamilySchema | undefined;
  readonly encrypted?: EncryptedFields | null;
  /** Where the prefix ends in the record's bytes. */
  readonly datumStart: number;
  /** Indexed by byte value: true if a payload with that byte after the prefix has this format. */
  readonly allows: readonly boolean[];
}

const JSON_SPACE: readonly number[] = [0x20, 0x09, 0x0a, 0x0d];
const OPEN_ARRAY = 0x5b;
const OPEN_OBJECT = 0x7b;
const QUOTE = 0x22;

function bytesWhere(pattern: RegExp): boolean[] {
  return Array.from({ length: 256 }, (_, byte) => pattern.test(String.fromCharCode(byte)));
}

/* oxlint-disable no-control-regex */
export const ANY_BYTE = bytesWhere(/./s);
export const CONTAINER_START = bytesWhere(/[[{]/);
/** JSON may begin with a byte order mark, whose first byte is 0xef. */
export const NO_JSON_OBJECT = bytesWhere(/[^{ \t\r\n\xef]/);
export const NO_PREFIX = bytesWhere(/[^\0\x01\x03\xc3]/);
/** For `auto`, which also tries JSON. Numbers, `true`, `false` and `null` are allowed, as they hold no string. */
export const NEITHER_PREFIX_NOR_JSON = bytesWhere(/[^\0\x01\x03\xc3[{" \t\r\n\xef]/);

/**
 * True if the payload that ends at `end` has this format. The kernel checks only `allows`, so it never skips a payload
 * that starts with AWS Glue's marker byte. Here such a payload has the format unless it looks like a Glue frame.
 */
export function hasFormat({ allows, datumStart }: PayloadFormat, bytes: Uint8Array, end: number): boolean {
  if (datumStart >= end) return false;
  const first = bytes[datumStart]!;
  if (first !== GLUE_MARK || (allows !== NO_PREFIX && allows !== NEITHER_PREFIX_NOR_JSON)) return allows[first]!;
  return !isLikelyGlueFrame(bytes, datumStart, end);
}

/** True for Avro or Protobuf without a prefix. Any bytes may begin such a payload, so only validating it shows a fit. */
export function isBareDatum({ schema, datumStart }: PayloadFormat, payloadStart: number): boolean {
  return schema !== undefined && datumStart === payloadStart;
}

/**
 * True if the payload's first bytes fit its codec: it begins with a schema's prefix, or like an object with a key. A
 * payload that doesn't may hold a match in another encoding, such as base64 or Brotli, so it is never ruled out unread.
 * `workers/kernel/prefilter/first-bytes.ts` has the same rule.
 */
export function beginsLikeCodec(format: PayloadFormat, bytes: Uint8Array, start: number, end: number): boolean {
  const first = bytes[format.datumStart]!;
  const byteAt = (at: number): number => (at < end ? bytes[at]! : -1);
  let at = format.datumStart + 1;
  switch (format.encoding) {
    case 'json':
      // One byte isn't enough: Brotli begins with `[` if it holds more than 64 KiB.
      for (at -= 1; JSON_SPACE.includes(byteAt(at)) || byteAt(at) === OPEN_ARRAY;) at += 1;
      if (byteAt(at++) !== OPEN_OBJECT) return false;
      while (JSON_SPACE.includes(byteAt(at))) at += 1;
      return byteAt(at) === QUOTE;
    case 'cbor': {
      // A map, whose length may follow in one or two bytes, and then a short text or a small integer.
      const key = byteAt(at + (first === 0xb8 ? 1 : first === 0xb9 ? 2 : 0));
      return ((first > 0xa0 && first <= 0xb9) || first === 0xbf) && (key >> 5 === 3 || key >> 5 === 0);
    }
    case 'msgpack': {
      // A fixmap or a map 16, and then a fixstr or a str 8.
      const key = byteAt(at + (first === 0xde ? 2 : 0));
      return (first >> 4 === 8 || first === 0xde) && (key >> 5 === 5 || key === 0xd9);
    }
    default:
      return !isBareDatum(format, start);
  }
}
