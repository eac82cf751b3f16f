/**
 * Describes one Kafka record in a decompressed batch, and converts it to a plain frame (`plain-frame.ts`).
 *
 * Kafka headers have no types. Keys become text if they are UTF-8. Values stay raw, and readers treat them as text if
 * they are UTF-8. The exceptions are `agdx.ct` (content type) and `agdx.sid` (schema id), which must be integers:
 * canonical decimal text ("1", but not "01" or " 1") becomes the smallest unsigned kind that fits.
 *
 * Invariant: the only allocations per record are the views used to copy long values.
 */
import { CONTENT_TYPE_KEY, SCHEMA_ID_KEY } from '../../../core/record/header-value.js';
import { isUtf8 } from '../../../core/utf8.js';
import { copyChunk } from '../copy-chunk.js';
import { TEXT_KEY_KIND } from '../../../core/record/header-value.js';
import { FIELD_PREFIX_BYTES } from '../header-block.js';
import { readU32, writeU32 } from '../little-endian.js';
import { RECORD_KEY_HEADER } from '../../../core/record/record-marks.js';
import {
  MARK_KEY_LAST,
  MARK_NO_TIMESTAMP,
  MARK_NULL_PAYLOAD,
  MARK_ODD_HEADERS,
  NULL_HEADER_KIND,
  PLAIN_HEADER_BYTES,
  PLAIN_MARKS_AT,
} from '../plain-frame.js';
import { Varints } from './varints.js';

const utf8 = new TextEncoder();
const RECORD_KEY = utf8.encode(RECORD_KEY_HEADER);
const CONTENT_TYPE = utf8.encode(CONTENT_TYPE_KEY);
const SCHEMA_ID = utf8.encode(SCHEMA_ID_KEY);

const RAW_KIND = 1;
const U8_KIND = 9;
const U16_KIND = 10;
const U32_KIND = 11;

const FIELD_BYTES_MAX = 255;

const TWO_POW_32 = 0x1_0000_0000;

/** The fields of one record. Positions are in `bytes`, and a length of −1 means null. Reused for every record. */
export class StoredRecord {
  bytes: Uint8Array = new Uint8Array(0);
  offset = 0;
  /** Milliseconds. A value that is negative or above 2^53−1 counts as no timestamp. */
  timestamp = -1;
  keyStart = 0;
  keyBytes = -1;
  valueStart = 0;
  valueBytes = -1;
  /** Where the first header starts: key length, key, value length, value, the next. */
  headersStart = 0;
  headerCount = 0;
  /** Bytes of all header keys and values. */
  headerFieldsBytes = 0;
}

/** Most bytes that the frame of the record takes; `agdx.ct` and `agdx.sid` may save a few. */
export function plainFrameBytes(record: StoredRecord): number {
  const key = record.keyBytes < 0 ? 0 : 2 * FIELD_PREFIX_BYTES + RECORD_KEY.length + record.keyBytes;
  const headers = record.headerCount * 2 * FIELD_PREFIX_BYTES + record.headerFieldsBytes;
  return PLAIN_HEADER_BYTES + Math.max(record.valueBytes, 0) + headers + key;
}

/** Writes records as plain frames. */
export class PlainFrameWriter {
  readonly #varints = new Varints();
  #into: Uint8Array = new Uint8Array(0);
  #at = 0;
  #marks = 0;

  /** Writes the frame at `at` of `into`, where {@link plainFrameBytes} are free, and returns where it ends. */
  write(record: StoredRecord, into: Uint8Array, at: number): number {
    this.#into = into;
    this.#at = at + PLAIN_HEADER_BYTES;
    this.#marks = 0;
    if (record.valueBytes < 0) this.#marks |= MARK_NULL_PAYLOAD;
    else this.#at = copyChunk(record.bytes, record.valueStart, record.valueBytes, into, this.#at);
    const payloadEnd = this.#at;
    this.#writeHeaders(record);
    into.fill(0, at, at + PLAIN_HEADER_BYTES);
    writeU32(into, at + 24, record.offset);
    writeU32(into, at + 28, Math.floor(record.offset / TWO_POW_32));
    this.#writeTimestamp(record.timestamp, at + 32);
    writeU32(into, at + 48, this.#at - payloadEnd);
    writeU32(into, at + 52, payloadEnd - at - PLAIN_HEADER_BYTES);
    writeU32(into, at + PLAIN_MARKS_AT, this.#marks);
    return this.#at;
  }

  #writeTimestamp(milliseconds: number, at: number): void {
    if (milliseconds < 0 || milliseconds > Number.MAX_SAFE_INTEGER) {
      this.#marks |= MARK_NO_TIMESTAMP;
      return;
    }
    // Multiply each 32-bit half on its own, because the microseconds may exceed 2^53.
    const low = (milliseconds % TWO_POW_32) * 1000;
    writeU32(this.#into, at, low);
    writeU32(this.#into, at + 4, Math.floor(milliseconds / TWO_POW_32) * 1000 + Math.floor(low / TWO_POW_32));
  }

  #writeHeaders(record: StoredRecord): void {
    const { bytes } = record;
    const varints = this.#varints;
    varints.start(bytes, record.headersStart, bytes.length);
    for (let left = record.headerCount; left > 0; left -= 1) {
      const keyBytes = varints.next();
      const keyStart = varints.at;
      varints.at += keyBytes;
      const valueBytes = varints.next();
      const valueStart = varints.at;
      if (valueBytes > 0) varints.at += valueBytes;
      const keyKind = isUtf8(bytes, keyStart, keyStart + keyBytes) ? TEXT_KEY_KIND : RAW_KIND;
      this.#writeField(keyKind, bytes, keyStart, keyBytes);
      const number = isNumberKey(bytes, keyStart, keyBytes) ? canonicalNumber(bytes, valueStart, valueBytes) : -1;
      if (number >= 0) this.#writeNumber(number);
      else this.#writeField(RAW_KIND, bytes, valueStart, valueBytes);
    }
    if (record.keyBytes < 0) return;
    this.#writeField(TEXT_KEY_KIND, RECORD_KEY, 0, RECORD_KEY.length);
    this.#writeField(RAW_KIND, bytes, record.keyStart, record.keyBytes);
    this.#marks |= MARK_KEY_LAST;
  }

  /** One key or value; null if `length` is −1. */
  #writeField(kind: number, bytes: Uint8Array, start: number, length: number): void {
    if (length <= 0 || length > FIELD_BYTES_MAX) this.#marks |= MARK_ODD_HEADERS;
    this.#into[this.#at] = length < 0 ? NULL_HEADER_KIND : kind;
    writeU32(this.#into, this.#at + 1, Math.max(length, 0));
    this.#at += FIELD_PREFIX_BYTES;
    this.#at = copyChunk(bytes, start, length, this.#into, this.#at);
  }

  #writeNumber(value: number): void {
    const width = value < 0x100 ? 1 : value < 0x1_0000 ? 2 : 4;
    this.#into[this.#at] = width === 1 ? U8_KIND : width === 2 ? U16_KIND : U32_KIND;
    writeU32(this.#into, this.#at + 1, width);
    this.#at += FIELD_PREFIX_BYTES;
    for (let shift = 0; shift < width * 8; shift += 8) this.#into[this.#at++] = value >>> shift;
  }
}

/** Returns where the key begins in the header block of a record with MARK_KEY_LAST. It ends with the block. */
export function recordKeyStart(bytes: Uint8Array, start: number, end: number): number {
  let last = start;
  for (let at = start; at < end; at += FIELD_PREFIX_BYTES + readU32(bytes, at + 1)) last = at;
  return last + FIELD_PREFIX_BYTES;
}

function isNumberKey(bytes: Uint8Array, start: number, length: number): boolean {
  if (length === CONTENT_TYPE.length) return isSame(CONTENT_TYPE, bytes, start);
  return length === SCHEMA_ID.length && isSame(SCHEMA_ID, bytes, start);
}

function isSame(wanted: Uint8Array, bytes: Uint8Array, start: number): boolean {
  for (let i = 0; i < wanted.length; i += 1) if (bytes[start + i] !== wanted[i]) return false;
  return true;
}

/** Parses a u32 in canonical decimal form. Returns −1 for any other text. */
function canonicalNumber(bytes: Uint8Array, start: number, length: number): number {
  if (length <= 0 || length > 10 || (length > 1 && bytes[start] === 0x30)) return -1;
  let value = 0;
  for (let at = start; at < start + length; at += 1) {
    const digit = bytes[at]! - 0x30;
    if (digit < 0 || digit > 9) return -1;
    value = value * 10 + digit;
  }
  return value < TWO_POW_32 ? value : -1;
}
