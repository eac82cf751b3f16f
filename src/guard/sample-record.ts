/** Converts a record, as a unit test writes it, to that of `POST /v1/filters/test`, and checks it in the same way. */
import { isDate, isUint8Array } from 'node:util/types';
import type { CodecName } from '../core/codecs.js';
import { refuse } from '../core/error-codes.js';
import { exactText, membersOf, typeNameOf } from '../core/json/exact-text.js';
import { writableInteger } from '../engine/filter/dialect/writable.js';
import type { EvaluatedRecord } from '../engine/filter/reference/record-values.js';
import { readTestRecord } from '../engine/scan/compile/test-record.js';

export interface SampleRecord {
  /** Text and bytes are taken as they are, and an object or array is written as JSON. Null is a tombstone. */
  readonly payload?: string | Uint8Array | object | null | undefined;
  /** In the same forms as the payload. */
  readonly key?: string | Uint8Array | object | null | undefined;
  /** Values by key. To repeat a key or choose a value's kind, give a list as for `winnow.filters.test`. */
  readonly headers?:
    | Readonly<Record<string, string | Uint8Array | number | bigint | boolean | null | undefined>>
    | readonly { readonly key: string; readonly value: { readonly kind: string; readonly value: unknown } | null }[];
  readonly topic?: string;
  readonly partition?: number;
  readonly offset?: number | bigint;
  /** A `bigint` is microseconds since 1970. */
  readonly timestamp?: Date | bigint;
}

/** An object payload is refused for these codecs, because they might misread its JSON text as a binary record. */
const BINARY_CODECS: readonly CodecName[] = ['avro', 'protobuf', 'cbor', 'msgpack'];

export function readSampleRecord(record: SampleRecord, codec: CodecName): EvaluatedRecord {
  if (typeNameOf(record) !== 'Object') refuse('invalid_request', 'Write the record as { payload, key, headers }.');
  const { payload, key, headers = [], timestamp } = record;
  if (isForJson(payload) && BINARY_CODECS.includes(codec))
    refuse('invalid_request', `The filter reads ${codec}, so give the payload as encoded bytes.`);
  if (typeof timestamp === 'number')
    refuse('invalid_request', 'Give the timestamp as a Date, or as a bigint of microseconds.');
  return readTestRecord(
    exactText({
      ...record,
      payload: base64Of(payload),
      key: base64Of(key),
      headers: Array.isArray(headers) ? record.headers : headerListOf(headers),
      timestamp: isDate(timestamp) ? writableInteger(timestamp.getTime()) * 1000n : timestamp,
    }),
  );
}

function isForJson(content: unknown): boolean {
  return content !== undefined && content !== null && typeof content !== 'string' && !isUint8Array(content);
}

function base64Of(content: SampleRecord['payload']): string | null | undefined {
  if (content === undefined || content === null) return content;
  return Buffer.from(isForJson(content) ? exactText(content) : (content as string | Uint8Array)).toString('base64');
}

function headerListOf(headers: object): object[] {
  return membersOf(headers).flatMap(([key, value]) =>
    value === undefined ? [] : { key, value: typedValueOf(key, value) },
  );
}

function typedValueOf(key: string, value: unknown): object | null {
  if (value === null) return null;
  if (isUint8Array(value)) return { kind: 'raw', value: base64Of(value) };
  if (typeof value === 'string') return { kind: 'string', value };
  if (typeof value === 'boolean') return { kind: 'bool', value };
  if (typeof value === 'number' && !Number.isInteger(value))
    return { kind: 'float', value: Number.isFinite(value) ? value : String(value) };
  if (typeof value === 'number' || typeof value === 'bigint')
    return { kind: value < 0 ? 'int' : 'uint', value: writableInteger(value) };
  return refuse(
    'invalid_request',
    `Header ${JSON.stringify(key)} must be a string, bytes, a number, a boolean or null, not ${typeNameOf(value)}.`,
  );
}
