/**
 * The fast path for reading the records listed in a JSON request body. `packed-records.ts` does it for MessagePack.
 *
 * Invariant: a record that it returns has the same frame as with the ordinary JSON reader. For an invalid record it
 * throws `GIVE_UP` or a `Refusal`. The ordinary reader then reads the whole body again and writes the error message.
 */
import { OFFSET_MAX } from '../../../core/limits/limits.js';
import { integerOf, type Members, U64_MAX } from '../../../core/record/given-record.js';
import { TEXT_KEY_KIND } from '../../../core/record/header-value.js';
import type { ListedHeader, Span } from './frame-writer.js';
import {
  CLOSE_ARRAY,
  CLOSE_OBJECT,
  COLON,
  GIVE_UP,
  type JsonCursor,
  OPEN_ARRAY,
  OPEN_OBJECT,
  QUOTE,
} from './json-cursor.js';
import { JsonStrings } from './json-strings.js';
import { NO_OFFSET, parseListedHeader, type ListReader, type UsualRecord } from './record-lists.js';

/** A string that is recognised by its bytes, which include its quotes. */
interface Word {
  readonly text: string;
  readonly bytes: Uint8Array;
}

const RECORD_MEMBERS = words('offset', 'payload_text', 'payload', 'key', 'key_text', 'timestamp', 'headers');
const HEADER_MEMBERS = words('key', 'value', 'key_kind');
const VALUE_MEMBERS = words('kind', 'value');
const KINDS = words('string', 'raw', 'int', 'uint', 'float', 'bool');

const NO_HEADERS: readonly ListedHeader[] = [];

/** A header is inside the body, `segments`, a segment, `records`, a record and `headers`. */
const HEADER_DEPTH = 6;

export class JsonRecords implements ListReader {
  readonly count: number = 1;
  readonly #cursor: JsonCursor;
  readonly #strings: JsonStrings;
  /** The current record's headers that may have base64, as plain values. */
  #givenHeaders: unknown[] | undefined;

  /** The cursor is at the first record of a list. */
  constructor(cursor: JsonCursor) {
    this.#cursor = cursor;
    this.#strings = new JsonStrings(cursor);
  }

  hasMore(): boolean {
    return this.#cursor.hasNext(CLOSE_ARRAY);
  }

  plain(): never {
    throw GIVE_UP;
  }

  usual(): UsualRecord {
    const cursor = this.#cursor;
    const strings = this.#strings;
    let offset: number | bigint | undefined, timestamp: number | bigint | undefined;
    let payload: Span | null | undefined, payloadText: Span | null | undefined, payloadBase64: string | undefined;
    let key: Span | null | undefined, keyText: Span | null | undefined, keyBase64: string | undefined;
    let headers: readonly ListedHeader[] | undefined;
    strings.reset();
    this.#givenHeaders = undefined;
    for (let more = cursor.enter(OPEN_OBJECT, CLOSE_OBJECT); more; more = cursor.hasNext(CLOSE_OBJECT)) {
      const name = this.#name(RECORD_MEMBERS);
      const isString = cursor.peek() === QUOTE;
      if (name === 'offset' && offset === undefined) offset = toUnsigned(cursor.scalar());
      else if (name === 'payload_text' && payloadText === undefined)
        payloadText = isString ? strings.text() : this.#null();
      else if (name === 'payload' && payload === undefined)
        payload = isString ? strings.decode((payloadBase64 = strings.base64Text())) : this.#null();
      else if (name === 'key_text' && keyText === undefined) keyText = isString ? strings.text() : this.#null();
      else if (name === 'key' && key === undefined)
        key = isString ? strings.decode((keyBase64 = strings.base64Text())) : this.#null();
      else if (name === 'timestamp' && timestamp === undefined) timestamp = toUnsigned(cursor.scalar() ?? 0);
      else if (name === 'headers' && headers === undefined) headers = this.#headers();
      else throw GIVE_UP;
    }
    offset ??= NO_OFFSET;
    if (offset > OFFSET_MAX || (payload === undefined && !payloadText)) throw GIVE_UP;
    if ((payload && payloadText) || (key && keyText)) throw GIVE_UP;
    const hasBase64 = (payloadBase64 ?? keyBase64 ?? this.#givenHeaders) !== undefined;
    return {
      offset: Number(offset),
      timestamp: timestamp ?? 0,
      key: key ?? keyText ?? null,
      headers: headers ?? NO_HEADERS,
      payload: payload ?? payloadText ?? null,
      given: hasBase64 ? { key: keyBase64, payload: payloadBase64, headers: this.#givenHeaders } : undefined,
    };
  }

  #headers(): readonly ListedHeader[] {
    const cursor = this.#cursor;
    if (cursor.peek() !== OPEN_ARRAY) return this.#null() ?? NO_HEADERS;
    const headers: ListedHeader[] = [];
    for (let more = cursor.enter(OPEN_ARRAY, CLOSE_ARRAY); more; more = cursor.hasNext(CLOSE_ARRAY))
      headers.push(this.#header());
    return headers;
  }

  #header(): ListedHeader {
    const cursor = this.#cursor;
    const { at, values } = cursor;
    const header = this.#commonHeader();
    if (header !== undefined) return header;
    cursor.at = at;
    cursor.values = values;
    const given = cursor.plain(HEADER_DEPTH);
    (this.#givenHeaders ??= []).push(given);
    return parseListedHeader(given, 0);
  }

  /** Reads a header whose key is text, and whose `kind` comes before its value. Returns undefined for any other. */
  #commonHeader(): ListedHeader | undefined {
    const cursor = this.#cursor;
    let key: Span | undefined, value: ListedHeader['value'] | undefined, keyKind: unknown, base64: string | undefined;
    for (let more = cursor.enter(OPEN_OBJECT, CLOSE_OBJECT); more; more = cursor.hasNext(CLOSE_OBJECT)) {
      const name = this.#name(HEADER_MEMBERS);
      if (name === 'key' && key === undefined) key = this.#strings.text();
      else if (name === 'key_kind' && keyKind === undefined) keyKind = cursor.scalar();
      else if (name === 'value' && value === undefined) {
        const kind = this.#kindBeforeValue();
        if (kind === undefined) return undefined;
        if (kind === 'raw' && cursor.peek() === QUOTE) base64 = this.#strings.base64Text();
        value = base64 === undefined ? this.#value(kind) : { kind: 'raw', value: this.#strings.decode(base64) };
        if (value === undefined) return undefined;
        cursor.expect(CLOSE_OBJECT);
      } else throw GIVE_UP;
    }
    if (key === undefined || value === undefined || (keyKind ?? TEXT_KEY_KIND) !== TEXT_KEY_KIND) return undefined;
    if (base64 !== undefined) {
      const name = Buffer.from(key.view.buffer, key.start, key.length).toString();
      (this.#givenHeaders ??= []).push({ key: name, value: { kind: 'raw', value: base64 } } satisfies Members);
    }
    return { key, keyKind: TEXT_KEY_KIND, value };
  }

  /** Reads `{"kind": "int", "value":` and returns the kind. Returns undefined if something else comes. */
  #kindBeforeValue(): string | undefined {
    const cursor = this.#cursor;
    if (cursor.peek() !== OPEN_OBJECT || !cursor.enter(OPEN_OBJECT, CLOSE_OBJECT)) return undefined;
    if (this.#name(VALUE_MEMBERS) !== 'kind') return undefined;
    cursor.countValue();
    const kind = this.#string(KINDS);
    return cursor.hasNext(CLOSE_OBJECT) && this.#name(VALUE_MEMBERS) === 'value' ? kind : undefined;
  }

  #value(kind: string): ListedHeader['value'] | undefined {
    if (kind === 'string') return { kind, value: this.#strings.text() };
    if (kind === 'raw') return undefined;
    const value = this.#cursor.scalar();
    if (kind === 'uint') return { kind, value: BigInt(toUnsigned(value)) };
    if (kind === 'int' && Number.isSafeInteger(value)) return { kind, value: BigInt(value as number) };
    if (kind === 'float' && typeof value === 'number') return { kind, value };
    if (kind === 'bool' && typeof value === 'boolean') return { kind, value };
    return undefined;
  }

  #null(): null {
    if (this.#cursor.scalar() !== null) throw GIVE_UP;
    return null;
  }

  #name(expected: readonly Word[]): string {
    const name = this.#string(expected);
    this.#cursor.expect(COLON);
    return name;
  }

  /** Reads any string. PERF: a string that is in `expected` is matched without allocating. */
  #string(expected: readonly Word[]): string {
    const cursor = this.#cursor;
    cursor.peek();
    const { bytes: body, at } = cursor;
    for (let index = 0; index < expected.length; index += 1) {
      const { text, bytes } = expected[index]!;
      let same = 0;
      while (same < bytes.length && bytes[same] === body[at + same]) same += 1;
      if (same < bytes.length) continue;
      cursor.at += same;
      return text;
    }
    return cursor.string();
  }
}

function words(...texts: string[]): Word[] {
  return texts.map((text) => ({ text, bytes: Buffer.from(`"${text}"`) }));
}

/** Takes a number, or a 64-bit integer in a string. */
function toUnsigned(value: unknown): number | bigint {
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) return Math.abs(value);
  return integerOf(value, 0n, U64_MAX, '');
}
