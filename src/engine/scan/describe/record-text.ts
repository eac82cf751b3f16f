/**
 * Writes a record as one JSON object, for `--json` and for the frames of a search (docs/reference/grep.md "Output").
 *
 * Invariant: decoded payloads and keys are put in as the JSON text that they are, so no number loses a digit.
 *
 * PERF: members are added to one object, because `{ ...members, more }` would copy them for each record.
 */
import type { WrittenMembers } from '../../../core/json/object-text.js';
import { isUtf8 } from 'node:buffer';
import { bufferOf } from '../../../core/record/buffer-of.js';
import type { HeaderValue } from '../../../core/record/header-value.js';
import { base64Of, replyValue } from '../../segment/header-reply.js';
import { headersOf, recordMembers } from '../../segment/record-parts.js';
import type { LogRecord, Readable, ReadableKey, Undecoded } from './record-decoder.js';

/** The start of the year 10000, which RFC 3339 can't write. */
export const TIME_END_US = 253_402_300_800_000_000;

/** Returns a record's output: `members` as plain values, and its payload and decoded key as JSON text in `written`. */
export function describe(
  found: Undecoded,
  { json, names }: Readable,
  key: ReadableKey | undefined,
  partition?: number,
): { members: Record<string, unknown>; written: WrittenMembers } {
  const stored = 'line' in found ? { line: found.line } : storedMembers(found.record, partition);
  return {
    members: Object.assign(stored, names, windowMember(key)),
    written: {
      key_value: key?.json,
      payload: json,
      payload_base64: json === undefined ? `"${found.payload!.toString('base64')}"` : undefined,
    },
  };
}

/** Returns the member `key_window` if the key has a window. */
export function windowMember(key: ReadableKey | undefined): object {
  if (key?.window === undefined) return {};
  const { startMs, endMs } = key.window;
  const end = endMs === undefined ? undefined : new Date(endMs).toISOString();
  return { key_window: { start: new Date(startMs).toISOString(), end } };
}

/** Returns the members that a page has for a record, with its key as text, and with `time` and `headers_text`. */
export function storedMembers(record: LogRecord, partition?: number): Record<string, unknown> {
  const members = recordMembers(record.offset, { ...record, key: undefined });
  if (record.decodedHeaders !== undefined) Object.assign(members, { headers: record.decodedHeaders.list });
  if (partition !== undefined) Object.assign(members, { partition });
  if (record.key !== undefined) Object.assign(members, bytesAs('key', record.key));
  return Object.assign(members as object, {
    time: timeOf(record.timestamp),
    headers_text: members.headers?.length ? headersByName(record) : undefined,
  });
}

/** Returns the member `NAME_text` for UTF-8. Other bytes become the member `NAME`, in base64. */
export function bytesAs(name: 'key' | 'payload', bytes: Uint8Array | null): Record<string, string | null> {
  if (bytes === null) return { [name]: null };
  const text = textOf(bytes);
  if (text === undefined) return { [name]: base64Of(bytes) };
  return name === 'key' ? { key_text: text } : { payload_text: text };
}

/** Returns undefined if the bytes aren't UTF-8. */
export function textOf(bytes: Uint8Array): string | undefined {
  return isUtf8(bytes) ? bufferOf(bytes).toString() : undefined;
}

/** PERF: `toISOString` is slow, and a log has many records in each minute. */
let lastMinute = { minute: NaN, text: '' };

/** RFC 3339 in UTC, with three decimals, or six if it needs them. 0 means no time. */
export function timeOf(micros: bigint): string | undefined {
  if (micros <= 0n || micros >= TIME_END_US) return undefined;
  const [minute, rest] = [Number(micros / 60_000_000n), Number(micros % 60_000_000n)];
  if (minute !== lastMinute.minute) lastMinute = { minute, text: new Date(minute * 60_000).toISOString().slice(0, 17) };
  const digits = String(rest).padStart(8, '0');
  return `${lastMinute.text}${digits.slice(0, 2)}.${digits.slice(2, rest % 1000 === 0 ? 5 : 8)}Z`;
}

/** A name that is repeated gets the list of its values. Bytes that aren't UTF-8 become `{"base64": …}`. */
export function headersByName(record: Pick<LogRecord, 'headerBlock' | 'hasOddHeaders' | 'decodedHeaders'>): object {
  if (record.decodedHeaders !== undefined) return record.decodedHeaders.byName;
  const byName = new Map<string, unknown[]>();
  for (const { key, value } of headersOf(record)) {
    const name = typeof key === 'string' ? key : `base64:${base64Of(key)}`;
    byName.getOrInsert(name, []).push(shownValue(value));
  }
  return Object.fromEntries(Array.from(byName, ([name, values]) => [name, values.length === 1 ? values[0] : values]));
}

function shownValue(header: HeaderValue): unknown {
  if (header.kind === 'null') return null;
  if (header.kind !== 'raw') return replyValue(header);
  return textOf(header.value) ?? { base64: base64Of(header.value) };
}

/** The most UTF-8 bytes for one UTF-16 code unit. */
const UNIT_BYTES_MAX = 3;

export function fits(text: string, bytes: number): boolean {
  return text.length * UNIT_BYTES_MAX <= bytes || Buffer.byteLength(text) <= bytes;
}

/** Returns the whole characters that fit in `bytes` of UTF-8. */
export function startOf(text: string, bytes: number): string {
  return text.slice(0, new TextEncoder().encodeInto(text, new Uint8Array(bytes)).read);
}
