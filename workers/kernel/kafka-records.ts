/**
 * Converts the records of an uncompressed Kafka batch (magic 2) into *plain frames*, Winnow's internal record layout,
 * in the read buffer. The output is the same as that of `src/engine/segment/kafka/stored-record.ts`. The two layouts
 * are documented in `src/engine/segment/kafka/batch-records.ts` and `src/engine/segment/plain-frame.ts`.
 *
 * It never reports errors. It stops before a record that is invalid, has a timestamp out of range or may not fit, and
 * the host (the calling TypeScript code) handles that record. Both share their progress in these f64 fields:
 *
 *     next record, and the end of the last, from the start of the memory | records left | offset before the next |
 *     lowest and highest offset of the batch | lowest wanted offset | base timestamp | timestamp of all records, or −1
 *
 * A record that the prefilter rules out gets its frame, but its payload isn't copied, nor most of its headers.
 *
 * Invariant: up to 16 bytes outside the records may be loaded, but they never affect the result.
 */
import { copySpan } from './byte-spans';
import { BATCH_FIELDS_AT, READ_BUFFER_AT } from './layout';
import { isNamingKey, isSifting, MARK_RULED_OUT, rulesOut, siftsAllHeaders } from './prefilter/prefilter';
import { isText } from './texts';

const HEADER_BYTES: usize = 64;
export const TIMESTAMP_MAX: i64 = (1 << 53) - 1;

// A record's flags (*marks*), as in `src/core/record/record-marks.ts`.
const MARK_NULL_PAYLOAD: u64 = 1;
const MARK_ODD_HEADERS: u64 = 2;
const MARK_KEY_LAST: u64 = 4;

// Kinds of header fields.
const RAW: u8 = 1;
const TEXT: u8 = 2;
const UINT8: u8 = 9;
const NULL: u8 = 255;
const FIELD_BYTES_MAX: i32 = 255;

/** Kind and length in front of every key and value. */
const PREFIX_BYTES: usize = 5;
/** The most bytes that a header, and the record's key, can gain when written to a frame. */
const HEADER_GROWTH: usize = 8;
const KEY_GROWTH: usize = 19;

/** The record's key as a header: kind, length, `kafka.key`. */
const KEY_HEADER: usize = memory.data<u8>([
  TEXT,
  9,
  0,
  0,
  0,
  0x6b,
  0x61,
  0x66,
  0x6b,
  0x61,
  0x2e,
  0x6b,
  0x65,
  0x79,
  0,
  0,
]);
const KEY_HEADER_BYTES: usize = 14;

/**
 * The header keys for a schema id and a content type, as little-endian words: `agdx.sid`, and `agdx.ct` plus a zero.
 */
const SCHEMA_ID: u64 = ((<u64>0x6469732e) << 32) | 0x78646761;
const CONTENT_TYPE: u64 = ((<u64>0x0074632e) << 32) | 0x78646761;

/** Next byte to read, and next byte to write. */
let at: usize = 0;
let to: usize = 0;
let marks: u64 = 0;
/** How many bytes of the header block were left out. */
let unwritten: usize = 0;

/**
 * Writes all `count` records at the addresses `start`…`end`, which have the offsets from `first` on, to the addresses
 * `frame`…`outEnd`. Returns the end of the last frame, or 0 if the host has to read the batch.
 */
export function writeWholeBatch(
  start: usize,
  end: usize,
  first: i64,
  count: i32,
  timestamp: i64,
  isLogAppendTime: bool,
  frame: usize,
  outEnd: usize,
): usize {
  at = start;
  for (let delta = 0; delta < count; delta++) {
    const recordBytes = readInt();
    if (at > end || <usize>recordBytes > end - at) return 0;
    const recordEnd = at + <usize>recordBytes;
    at++;
    const own = timestamp + readLong();
    if (readInt() != delta) return 0;
    if (!writeRecord(frame, outEnd, recordEnd, first + <i64>delta, isLogAppendTime ? timestamp : own)) return 0;
    frame = to;
  }
  return at == end ? frame : 0;
}

/** Writes the next records to `start`…`end` of the read buffer. Returns the end of the last frame. */
export function writeKafkaRecords(start: i32, end: i32): i32 {
  let next = <usize>field(0);
  const recordsEnd = <usize>field(1);
  let left = <i32>field(2);
  let before = <i64>field(3);
  const first = <i64>field(4);
  const last = <i64>field(5);
  const from = <i64>field(6);
  const base = <i64>field(7);
  const stamp = <i64>field(8);
  const outEnd = READ_BUFFER_AT + <usize>end;
  let frame = READ_BUFFER_AT + <usize>start;
  while (left > 0 && next < recordsEnd) {
    at = next;
    const recordBytes = readInt();
    if (at > recordsEnd || <usize>recordBytes > recordsEnd - at) break;
    const recordEnd = at + <usize>recordBytes;
    at++;
    const own = base + readLong();
    const timestamp = stamp < 0 ? own : stamp;
    const offset = first + <i64>readInt();
    if (offset <= before || offset > last) break;
    if (offset >= from) {
      if (!writeRecord(frame, outEnd, recordEnd, offset, timestamp)) break;
      frame = to;
    }
    next = recordEnd;
    before = offset;
    left--;
  }
  setField(0, <f64>next);
  setField(2, <f64>left);
  setField(3, <f64>before);
  return <i32>(frame - READ_BUFFER_AT);
}

/** Writes the value, headers and key at `at` to the frame. Returns false if they are invalid or may not fit. */
function writeRecord(frame: usize, outEnd: usize, recordEnd: usize, offset: i64, timestamp: i64): bool {
  if (<u64>timestamp > <u64>TIMESTAMP_MAX) return false;
  const keyBytes = readInt();
  const key = at;
  if (!skipField(keyBytes, recordEnd)) return false;
  const valueBytes = readInt();
  const value = at;
  if (!skipField(valueBytes, recordEnd)) return false;
  const headers = readInt();
  // A header takes two bytes at least.
  if (at > recordEnd || headers < 0 || <usize>headers > (recordEnd - at) >> 1) return false;
  const most = HEADER_BYTES + KEY_GROWTH + (recordEnd - key) + <usize>headers * HEADER_GROWTH;
  if (frame > outEnd || most > outEnd - frame) return false;

  marks = valueBytes < 0 ? MARK_NULL_PAYLOAD : 0;
  const payloadBytes = <usize>max(valueBytes, 0);
  const payloadEnd = frame + HEADER_BYTES + payloadBytes;
  const firstHeader = at;
  const isNamingOnly = isSifting() && !siftsAllHeaders();
  if (!inline.always(writeBlock(payloadEnd, headers, recordEnd, key, keyBytes, isNamingOnly))) return false;
  if (isSifting() && rulesOut(value, value + payloadBytes, payloadEnd, to, false)) {
    marks |= MARK_RULED_OUT;
    to += unwritten;
  } else {
    at = firstHeader;
    if (unwritten > 0) writeBlock(payloadEnd, headers, recordEnd, key, keyBytes, false);
    at = recordEnd;
    copyExactly(frame + HEADER_BYTES, value, payloadBytes);
  }
  v128.store(frame, i64x2.splat(0));
  store<u64>(frame, 0, 16);
  store<u64>(frame, offset, 24);
  store<u64>(frame, timestamp * 1000, 32);
  store<u64>(frame, 0, 40);
  store<u32>(frame, <u32>(to - payloadEnd), 48);
  store<u32>(frame, <u32>payloadBytes, 52);
  store<u64>(frame, marks, 56);
  return true;
}

/** Like `copySpan`, but keeps what follows the target. */
function copyExactly(target: usize, from: usize, length: usize): void {
  const following = v128.load(target + length);
  copySpan(target, from, length);
  v128.store(target + length, following);
}

/** Writes the headers at `at` and the record's key to `block`, or only the headers that name a codec or a schema. */
function writeBlock(block: usize, headers: i32, recordEnd: usize, key: usize, keyBytes: i32, isNamingOnly: bool): bool {
  to = block;
  unwritten = 0;
  for (; headers > 0; headers--) if (!inline.always(writeHeader(recordEnd, isNamingOnly))) return false;
  if (keyBytes >= 0 && isNamingOnly) {
    unwritten += KEY_HEADER_BYTES + PREFIX_BYTES + <usize>keyBytes;
  } else if (keyBytes >= 0) {
    copySpan(to, KEY_HEADER, KEY_HEADER_BYTES);
    to += KEY_HEADER_BYTES;
    writeField(RAW, key, keyBytes);
    marks |= MARK_KEY_LAST;
  }
  return at == recordEnd;
}

function writeHeader(recordEnd: usize, isNamingOnly: bool): bool {
  const keyBytes = readInt();
  const key = at;
  if (keyBytes < 0 || !skipField(keyBytes, recordEnd)) return false;
  const valueBytes = readInt();
  const value = at;
  if (!skipField(valueBytes, recordEnd)) return false;
  if (isNamingOnly && !isNamingKey(key)) {
    unwritten += 2 * PREFIX_BYTES + <usize>(keyBytes + max(valueBytes, 0));
    return true;
  }
  writeField(isText(key, keyBytes) ? TEXT : RAW, key, keyBytes);
  const number = isNumberKey(key, keyBytes) ? canonicalNumber(value, valueBytes) : -1;
  if (number < 0) writeField(RAW, value, valueBytes);
  else writeNumber(number);
  return true;
}

/** Skips a field of `length` bytes (−1 means null). Returns false if the length is invalid or exceeds the record. */
function skipField(length: i32, recordEnd: usize): bool {
  if (length < -1 || at > recordEnd) return false;
  if (length <= 0) return true;
  if (<usize>length > recordEnd - at) return false;
  at += <usize>length;
  return true;
}

/** Writes a header's key or value. A `length` of −1 means null. */
function writeField(kind: u8, from: usize, length: i32): void {
  if (length <= 0 || length > FIELD_BYTES_MAX) marks |= MARK_ODD_HEADERS;
  store<u8>(to, length < 0 ? NULL : kind);
  store<u32>(to, length < 0 ? 0 : length, 1);
  to += PREFIX_BYTES;
  if (length <= 0) return;
  copySpan(to, from, <usize>length);
  to += <usize>length;
}

function isNumberKey(key: usize, length: i32): bool {
  if (length == 8) return load<u64>(key) == SCHEMA_ID;
  return length == 7 && (load<u64>(key) & (u64.MAX_VALUE >> 8)) == CONTENT_TYPE;
}

/** Parses a decimal u32 without leading zeros. Returns −1 for any other text. */
function canonicalNumber(text: usize, length: i32): i64 {
  if (length <= 0 || length > 10 || (length > 1 && load<u8>(text) == 0x30)) return -1;
  let value: i64 = 0;
  for (let i = 0; i < length; i++) {
    const digit = <u32>load<u8>(text + <usize>i) - 0x30;
    if (digit > 9) return -1;
    value = value * 10 + <i64>digit;
  }
  return value <= <i64>u32.MAX_VALUE ? value : -1;
}

/** Writes an unsigned integer with the smallest kind that fits. */
function writeNumber(value: i64): void {
  const step: u32 = value < 0x100 ? 0 : value < 0x10000 ? 1 : 2;
  store<u8>(to, UINT8 + <u8>step);
  store<u32>(to, 1 << step, 1);
  store<u32>(to, <u32>value, PREFIX_BYTES);
  to += PREFIX_BYTES + ((<usize>1) << step);
}

/** Reads a 32-bit zigzag varint. One that is too long yields a value that no valid length or offset has. */
function readInt(): i32 {
  const byte = <u32>load<u8>(at);
  if (byte < 0x80) {
    at++;
    return <i32>(byte >> 1) ^ -(<i32>(byte & 1));
  }
  return readLongerInt();
}

function readLongerInt(): i32 {
  let value: u32 = 0;
  for (let shift: u32 = 0; shift < 35; shift += 7) {
    const byte = <u32>load<u8>(at++);
    value |= (byte & 0x7f) << shift;
    if (byte < 0x80) return <i32>(value >> 1) ^ -(<i32>(value & 1));
  }
  return i32.MIN_VALUE;
}

/** Like `readInt`, for 64 bits. */
function readLong(): i64 {
  let value: u64 = 0;
  for (let shift: u64 = 0; shift < 70; shift += 7) {
    const byte = <u64>load<u8>(at++);
    value |= (byte & 0x7f) << shift;
    if (byte < 0x80) return <i64>(value >> 1) ^ -(<i64>(value & 1));
  }
  return i64.MIN_VALUE;
}

/** Reads one of the shared fields listed at the top of this file. */
function field(index: usize): f64 {
  return load<f64>(BATCH_FIELDS_AT + (index << 3));
}

function setField(index: usize, value: f64): void {
  store<f64>(BATCH_FIELDS_AT + (index << 3), value);
}
