/**
 * Decodes a record's user header block into values (docs/contract/formats.md §3).
 *
 * It allocates, so it is for replies, `winnow inspect` and the reference evaluator. The scan loop uses
 * `header-walker.ts` instead. A block is a sequence of these entries:
 *
 *     key kind u8 (not 0) | key length u32 LE (1…255) | key | value kind u8 (not 0) | value length u32 LE (1…255) | value
 *
 * An "odd" block holds headers that break these rules, as Kafka's can (MARK_ODD_HEADERS in `plain-frame.ts`). Its keys
 * and values may be empty or longer, and a value may be null.
 *
 * Invariants: every length is checked before use. A block is either decoded completely or malformed.
 */
import { CONTENT_TYPE_KEY, TEXT_KEY_KIND } from '../../core/record/header-value.js';
import type { HeaderValue } from '../../core/record/header-value.js';
import { unlessThrown } from '../../core/unless-thrown.js';
import { readU32 } from './little-endian.js';
import { isNullHeader } from './plain-frame.js';

const FIELD_BYTES_MAX = 255;
/** Kind and length in front of every key and value. */
export const FIELD_PREFIX_BYTES = 5;

/**
 * One stored entry. If `keyKind` is 2, `key` is text and the value has been checked. Otherwise filters can't see the
 * entry, `key` is bytes, and a value that doesn't fit its kind is returned as `raw`.
 */
export interface StoredHeader {
  readonly keyKind: number;
  readonly key: string | Uint8Array;
  readonly value: HeaderValue;
}

/**
 * Returns all entries of `bytes[start, end)` in order, including repeated keys. Returns undefined if the block is
 * malformed: a length is wrong, a kind is 0, or an entry with a text key has invalid UTF-8, a wrong width or a bool
 * other than 0 and 1.
 */
export function decodeHeaderBlock(
  bytes: Uint8Array,
  start: number,
  end: number,
  isOdd = false,
): StoredHeader[] | undefined {
  const entries: StoredHeader[] = [];
  for (let at = start; at < end;) {
    const entry = entryAt(bytes, at, end, isOdd);
    if (entry === undefined) return undefined;
    const { key, value } = entry;
    const decoded = decodeValue(value.kind, value.content);
    if (key.kind === TEXT_KEY_KIND) {
      const text = utf8Text(key.content);
      if (text === undefined || decoded === undefined) return undefined;
      entries.push({ keyKind: key.kind, key: text, value: decoded });
    } else {
      entries.push({ keyKind: key.kind, key: key.content, value: decoded ?? { kind: 'raw', value: value.content } });
    }
    at = value.end;
  }
  return entries;
}

/**
 * Decodes only the last content type header, `agdx.ct`, for filters that need no other header. Other keys and values
 * aren't checked. Returns undefined if the block's structure or any `agdx.ct` entry is malformed.
 */
export function decodeContentType(
  bytes: Uint8Array,
  start: number,
  end: number,
  isOdd = false,
): ReadonlyMap<string, HeaderValue> | undefined {
  const found = new Map<string, HeaderValue>();
  for (let at = start; at < end;) {
    const entry = entryAt(bytes, at, end, isOdd);
    if (entry === undefined) return undefined;
    const { key, value } = entry;
    if (key.kind === TEXT_KEY_KIND && utf8Text(key.content) === CONTENT_TYPE_KEY) {
      const decoded = decodeValue(value.kind, value.content);
      if (decoded === undefined) return undefined;
      found.set(CONTENT_TYPE_KEY, decoded);
    }
    at = value.end;
  }
  return found;
}

/** The headers that filters can name: text keys only, the last of each repeated key. */
export function textHeaders(entries: readonly StoredHeader[]): ReadonlyMap<string, HeaderValue> {
  const headers = new Map<string, HeaderValue>();
  for (const { key, value } of entries) if (typeof key === 'string') headers.set(key, value);
  return headers;
}

interface Field {
  readonly kind: number;
  readonly content: Uint8Array;
  readonly end: number;
}

/** The key and value at `at`, or undefined if they do not fit before `end` or break the grammar. */
function entryAt(bytes: Uint8Array, at: number, end: number, isOdd: boolean): { key: Field; value: Field } | undefined {
  const key = fieldAt(bytes, at, end, isOdd);
  if (key === undefined) return undefined;
  const value = fieldAt(bytes, key.end, end, isOdd);
  return value === undefined ? undefined : { key, value };
}

/** The kind, length and content at `at`, or undefined if they do not fit before `end`. */
function fieldAt(bytes: Uint8Array, at: number, end: number, isOdd: boolean): Field | undefined {
  const fieldEnd = findFieldEnd(bytes, at, end, isOdd);
  if (fieldEnd < 0) return undefined;
  // A copy (`slice` of a Buffer would be a view): values outlive the buffer, which is reused for other records.
  const content = new Uint8Array(bytes.subarray(at + FIELD_PREFIX_BYTES, fieldEnd));
  return { kind: bytes[at]!, content, end: fieldEnd };
}

/** Returns where the key or value at `at` ends, or −1 if it doesn't fit before `end` or breaks the grammar. */
export function findFieldEnd(bytes: Uint8Array, at: number, end: number, isOdd: boolean): number {
  const contentStart = at + FIELD_PREFIX_BYTES;
  if (contentStart > end) return -1;
  const length = readU32(bytes, at + 1);
  const isAllowed = isOdd || (length > 0 && length <= FIELD_BYTES_MAX);
  return bytes[at] === 0 || !isAllowed || length > end - contentStart ? -1 : contentStart + length;
}

/** The value of a stored kind; undefined for a wrong width, a bool other than 0 and 1, or text that is not UTF-8. */
function decodeValue(kind: number, content: Uint8Array): HeaderValue | undefined {
  const width = WIDTHS[kind];
  if (width !== undefined && width !== content.length) return undefined;
  if (kind === 2) {
    const text = utf8Text(content);
    return text === undefined ? undefined : { kind: 'string', value: text };
  }
  if (isNullHeader(kind, content.length)) return { kind: 'null', value: null };
  // Integers of 128 bits stay bytes.
  if (width === undefined || width === 16) return { kind: 'raw', value: content };
  // PERF: creating a DataView makes V8 move a short array off the heap, so only fixed-width kinds get a view.
  return decodeFixed(kind, new DataView(content.buffer), content.byteOffset, content.byteOffset + width);
}

/** Decodes the bool or number in `view[start, end)`. Returns undefined if it is malformed, or for any other kind. */
export function decodeFixed(
  kind: number,
  view: DataView,
  start: number,
  end: number,
): Extract<HeaderValue, { kind: 'bool' | 'int' | 'uint' | 'float' }> | undefined {
  if (WIDTHS[kind] !== end - start) return undefined;
  switch (kind) {
    case 3:
      return view.getUint8(start) > 1 ? undefined : { kind: 'bool', value: view.getUint8(start) === 1 };
    case 4:
      return { kind: 'int', value: BigInt(view.getInt8(start)) };
    case 5:
      return { kind: 'int', value: BigInt(view.getInt16(start, true)) };
    case 6:
      return { kind: 'int', value: BigInt(view.getInt32(start, true)) };
    case 7:
      return { kind: 'int', value: view.getBigInt64(start, true) };
    case 9:
      return { kind: 'uint', value: BigInt(view.getUint8(start)) };
    case 10:
      return { kind: 'uint', value: BigInt(view.getUint16(start, true)) };
    case 11:
      return { kind: 'uint', value: BigInt(view.getUint32(start, true)) };
    case 12:
      return { kind: 'uint', value: view.getBigUint64(start, true) };
    case 14:
      return { kind: 'float', value: view.getFloat32(start, true), is32Bit: true };
    case 15:
      return { kind: 'float', value: view.getFloat64(start, true) };
    default:
      return undefined;
  }
}

/** Bytes of each kind that has a fixed width: bool, i8 … i64, i128, u8 … u64, u128, f32, f64. */
const WIDTHS: Readonly<Record<number, number>> = {
  3: 1,
  4: 1,
  5: 2,
  6: 4,
  7: 8,
  8: 16,
  9: 1,
  10: 2,
  11: 4,
  12: 8,
  13: 16,
  14: 4,
  15: 8,
};

const STRICT_UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Strict UTF-8 to text, a byte order mark kept; undefined if it is not UTF-8. */
/** Returns undefined unless the bytes are UTF-8. */
export function utf8Text(bytes: Uint8Array): string | undefined {
  return unlessThrown(() => STRICT_UTF8.decode(bytes), TypeError);
}
