/**
 * The fast path for reading the records listed in a MessagePack request body. It creates no strings, typed arrays or
 * JSON pointers, which would cost several times as much as the scan.
 *
 * Invariant: it gives up at anything unusual, so that the ordinary reader takes that record and writes any error
 * message. A record that it does return has the same frame as with the ordinary reader.
 */
import { isUtf8 } from 'node:buffer';
import { TEXT_KEY_KIND } from '../../../core/record/header-value.js';
import { type ListedHeader, type ListedRecord, Span } from './frame-writer.js';
import { NO_OFFSET } from './record-lists.js';

type Scalar = null | boolean | number | Span;

/** A known string of 3 to 31 bytes as a fixstr. `words` are its bytes as 32-bit words; the last two may overlap. */
interface PackedName<Name> {
  readonly name: Name;
  readonly size: number;
  readonly words: readonly number[];
}

const RECORD_MEMBERS = packed('offset', 'payload', 'key', 'timestamp', 'headers', 'payload_text', 'key_text');
const HEADER_MEMBERS = packed('key', 'value', 'key_kind');
const VALUE_MEMBERS = packed('kind', 'value');
const KINDS = packed('string', 'raw', 'int', 'uint', 'float', 'bool');

const NIL = 0xc0;
const NO_HEADERS: readonly ListedHeader[] = [];
const NULL_VALUE = { kind: 'null', value: null } as const;

/** Longer text is cheaper to check natively than to search for a byte beyond ASCII. */
const SHORT_TEXT_BYTES_MAX = 256;

const UNUSUAL = new Error('The ordinary reader must take this record.');

export class PackedRecords {
  /** Where the last record ended. */
  at = 0;
  /** How many more values and names the body may have after it. */
  valuesLeft = 0;
  readonly #view: DataView;
  readonly #end: number;

  constructor({ buffer, byteOffset, length }: Uint8Array) {
    this.#end = length;
    this.#view = new DataView(buffer, byteOffset, length);
  }

  /** Returns the record at `at`, whose spans are in the body, or undefined if it is unusual. */
  read(at: number, valuesLeft: number): ListedRecord | undefined {
    this.at = at;
    this.valuesLeft = valuesLeft;
    try {
      return this.#record();
    } catch (thrown) {
      if (thrown === UNUSUAL) return undefined;
      throw thrown;
    }
  }

  #record(): ListedRecord {
    let offset: Scalar | undefined, timestamp: Scalar | undefined, headers: readonly ListedHeader[] | undefined;
    let payload: Scalar | undefined, payloadText: Scalar | undefined;
    let key: Scalar | undefined, keyText: Scalar | undefined;
    for (let left = this.#count(0x80, 0xde); left > 0; left -= 1) {
      const name = this.#oneOf(RECORD_MEMBERS);
      if (name === 'offset' && offset === undefined) offset = this.#scalar();
      else if (name === 'payload' && payload === undefined) payload = this.#scalar();
      else if (name === 'key' && key === undefined) key = this.#scalar();
      else if (name === 'timestamp' && timestamp === undefined) timestamp = this.#scalar();
      else if (name === 'headers' && headers === undefined) headers = this.#headers();
      else if (name === 'payload_text' && payloadText === undefined) payloadText = this.#scalar();
      else if (name === 'key_text' && keyText === undefined) keyText = this.#scalar();
      else throw UNUSUAL;
    }
    if (payload === undefined && !(payloadText instanceof Span)) throw UNUSUAL;
    return {
      offset: offset === undefined ? NO_OFFSET : unsigned(offset),
      timestamp: unsigned(timestamp ?? 0),
      key: bytesOrText(key ?? null, keyText ?? null),
      headers: headers ?? NO_HEADERS,
      payload: bytesOrText(payload ?? null, payloadText ?? null),
    };
  }

  #headers(): readonly ListedHeader[] {
    if (this.#skipsNil()) return NO_HEADERS;
    const headers: ListedHeader[] = [];
    for (let left = this.#count(0x90, 0xdc); left > 0; left -= 1) headers.push(this.#header());
    return headers;
  }

  #header(): ListedHeader {
    let key: Scalar | undefined, keyKind: Scalar | undefined, value: ListedHeader['value'] | undefined;
    for (let left = this.#count(0x80, 0xde); left > 0; left -= 1) {
      const name = this.#oneOf(HEADER_MEMBERS);
      if (name === 'key' && key === undefined) key = this.#scalar();
      else if (name === 'value' && value === undefined) value = this.#headerValue();
      else if (name === 'key_kind' && keyKind === undefined) keyKind = this.#scalar();
      else throw UNUSUAL;
    }
    if (value === undefined || (keyKind ?? TEXT_KEY_KIND) !== TEXT_KEY_KIND) throw UNUSUAL;
    return { key: span(key, true), keyKind: TEXT_KEY_KIND, value };
  }

  #headerValue(): ListedHeader['value'] {
    if (this.#skipsNil()) return NULL_VALUE;
    let kind: (typeof KINDS)[number]['name'] | undefined, value: Scalar | undefined;
    for (let left = this.#count(0x80, 0xde); left > 0; left -= 1) {
      const name = this.#oneOf(VALUE_MEMBERS);
      if (name === 'kind' && kind === undefined) kind = this.#oneOf(KINDS);
      else if (name === 'value' && value === undefined) value = this.#scalar();
      else throw UNUSUAL;
    }
    if (kind === 'string' || kind === 'raw') return { kind, value: span(value, kind === 'string') };
    if (kind === 'uint') return { kind, value: BigInt(unsigned(value)) };
    if (kind === 'int' && Number.isSafeInteger(value)) return { kind, value: BigInt(value as number) };
    if (kind === 'float' && typeof value === 'number') return { kind, value };
    if (kind === 'bool' && typeof value === 'boolean') return { kind, value };
    throw UNUSUAL;
  }

  #oneOf<Name>(names: readonly PackedName<Name>[]): Name {
    const view = this.#view;
    const { at } = this;
    const size = this.#code() - 0xa0 + 1;
    if (size < 4) throw UNUSUAL;
    this.#advance(size - 1);
    for (let index = 0; index < names.length; index += 1) {
      const { name, size: known, words } = names[index]!;
      if (known !== size) continue;
      let same = 0;
      while (same < words.length && words[same] === view.getInt32(at + Math.min(4 * same, size - 4), true)) same += 1;
      if (same === words.length) return name;
    }
    throw UNUSUAL;
  }

  /** Reads the size of a map or an array, whose short form begins at the code `fixed`, and its 16-bit form at `wide`. */
  #count(fixed: number, wide: number): number {
    const code = this.#code();
    if (code >= fixed && code < fixed + 16) return code - fixed;
    if (code === wide) return this.#view.getUint16(this.#advance(2));
    if (code === wide + 1) return this.#view.getUint32(this.#advance(4));
    throw UNUSUAL;
  }

  #skipsNil(): boolean {
    return this.at < this.#end && this.#view.getUint8(this.at) === NIL && this.#code() === NIL;
  }

  #scalar(): Scalar {
    const code = this.#code();
    if (code < 0x80) return code;
    if (code >= 0xe0) return code - 0x100;
    if (code >= 0xa0 && code < NIL) return this.#text(code - 0xa0);
    const view = this.#view;
    switch (code) {
      case NIL:
        return null;
      case 0xc2:
      case 0xc3:
        return code === 0xc3;
      case 0xc4:
      case 0xc5:
      case 0xc6:
        return this.#span(this.#unsigned(code - 0xc4), false);
      case 0xca:
        return view.getFloat32(this.#advance(4));
      case 0xcb:
        return view.getFloat64(this.#advance(8));
      case 0xcc:
      case 0xcd:
      case 0xce:
        return this.#unsigned(code - 0xcc);
      case 0xcf:
        return this.#wide(view.getUint32(this.#advance(4)));
      case 0xd0:
        return view.getInt8(this.#advance(1));
      case 0xd1:
        return view.getInt16(this.#advance(2));
      case 0xd2:
        return view.getInt32(this.#advance(4));
      case 0xd3:
        return this.#wide(view.getInt32(this.#advance(4)));
      case 0xd9:
      case 0xda:
      case 0xdb:
        return this.#text(this.#unsigned(code - 0xd9));
      default:
        throw UNUSUAL;
    }
  }

  /** Reads 1, 2 or 4 bytes, for a `power` of 0, 1 or 2. */
  #unsigned(power: number): number {
    const at = this.#advance(1 << power);
    return power === 0 ? this.#view.getUint8(at) : power === 1 ? this.#view.getUint16(at) : this.#view.getUint32(at);
  }

  /** Reads the low half of a 64-bit integer, and returns the whole. */
  #wide(high: number): number {
    const value = high * 2 ** 32 + this.#unsigned(2);
    if (!Number.isSafeInteger(value)) throw UNUSUAL;
    return value;
  }

  #text(length: number): Span {
    const text = this.#span(length, true);
    if (!isShortAscii(text) && !isUtf8(text.bytes)) throw UNUSUAL;
    return text;
  }

  #span(length: number, isText: boolean): Span {
    return new Span(this.#view, this.#advance(length), length, isText);
  }

  /** Reads the first byte of a value or name. */
  #code(): number {
    this.valuesLeft -= 1;
    if (this.valuesLeft < 0) throw UNUSUAL;
    return this.#view.getUint8(this.#advance(1));
  }

  /** Steps over `length` bytes and returns where they start. */
  #advance(length: number): number {
    const { at } = this;
    if (length > this.#end - at) throw UNUSUAL;
    this.at = at + length;
    return at;
  }
}

function packed<Name extends string>(...names: Name[]): PackedName<Name>[] {
  return names.map((name) => {
    const bytes = Buffer.from([0xa0 + name.length, ...Buffer.from(name)]);
    const size = bytes.length;
    const wordAt = (_: unknown, index: number): number => bytes.readInt32LE(Math.min(4 * index, size - 4));
    return { name, size, words: Array.from({ length: Math.ceil(size / 4) }, wordAt) };
  });
}

function isShortAscii({ view, start, length }: Span): boolean {
  if (length > SHORT_TEXT_BYTES_MAX) return false;
  let at = 0;
  let bits = 0;
  for (; at + 4 <= length; at += 4) bits |= view.getInt32(start + at, true);
  for (; at < length; at += 1) bits |= view.getUint8(start + at);
  return (bits & 0x80808080) === 0;
}

function unsigned(value: Scalar | undefined): number {
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) return value;
  throw UNUSUAL;
}

function span(value: Scalar | undefined, isText: boolean): Span {
  if (value instanceof Span && value.isText === isText) return value;
  throw UNUSUAL;
}

function bytesOrText(bytes: Scalar, text: Scalar): Span | null {
  if (text === null) return bytes === null ? null : span(bytes, false);
  if (bytes !== null) throw UNUSUAL;
  return span(text, true);
}
