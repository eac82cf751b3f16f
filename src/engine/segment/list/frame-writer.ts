/**
 * Writes the records that a request lists in its body as plain frames (`plain-frame.ts`), back to back.
 *
 * Invariant: every byte of a frame is written, because the memory may still have another caller's bytes.
 */
import { copyBytes } from '../../../core/copy-bytes.js';
import { type HeaderValue, TEXT_KEY_KIND } from '../../../core/record/header-value.js';
import { RECORD_KEY_HEADER } from '../../../core/record/record-marks.js';
import { copyToPage } from '../copy-chunk.js';
import { FIELD_PREFIX_BYTES } from '../header-block.js';
import { HEADER_KIND_CODES } from '../header-encode.js';
import {
  MARK_KEY_LAST,
  MARK_NO_TIMESTAMP,
  MARK_NULL_PAYLOAD,
  MARK_ODD_HEADERS,
  NULL_HEADER_KIND,
  PLAIN_HEADER_BYTES,
  PLAIN_MARKS_AT,
} from '../plain-frame.js';

/** A byte range of a request body. PERF: creating a `Uint8Array` for it would cost several times as much. */
export class Span {
  readonly view: DataView;
  readonly start: number;
  readonly length: number;
  readonly isText: boolean;
  #bytes: Uint8Array | undefined;

  constructor(view: DataView, start: number, length: number, isText: boolean) {
    this.view = view;
    this.start = start;
    this.length = length;
    this.isText = isText;
  }

  get bytes(): Uint8Array {
    return (this.#bytes ??= new Uint8Array(this.view.buffer, this.view.byteOffset + this.start, this.length));
  }
}

/** A string stands for its UTF-8 bytes. */
type Content = Span | Uint8Array | string;

export interface ListedHeader {
  readonly key: Content;
  readonly keyKind: number;
  readonly value: HeaderValue | { readonly kind: 'string' | 'raw'; readonly value: Span };
}

export interface ListedRecord {
  offset: number;
  /** Microseconds, 0 for none. */
  readonly timestamp: number | bigint;
  readonly key: Content | null;
  readonly headers: readonly ListedHeader[];
  readonly payload: Content | null;
}

const FIELD_BYTES_MAX = 255;

/** A longer span is cheaper to copy natively. */
const SHORT_SPAN_BYTES_MAX = 256;

const keyName = new TextEncoder().encode(RECORD_KEY_HEADER);
const RECORD_KEY = new Span(new DataView(keyName.buffer), 0, keyName.length, true);
const number = Buffer.alloc(8);

export class FrameWriter {
  #bytes: Buffer;
  #view: DataView;
  #at = 0;
  #marks = 0;

  /** Writes into `initialBuffer`. If the frames don't fit, they are moved to a newly allocated buffer. */
  constructor(initialBuffer: Buffer) {
    this.#bytes = initialBuffer;
    this.#view = new DataView(initialBuffer.buffer, initialBuffer.byteOffset, initialBuffer.length);
  }

  get frames(): Buffer {
    return this.#bytes.subarray(0, this.#at);
  }

  /** Returns the size of the record's frame. */
  write({ offset, timestamp, key, headers, payload }: ListedRecord): number {
    const start = this.#advance(PLAIN_HEADER_BYTES);
    this.#marks = (payload === null ? MARK_NULL_PAYLOAD : 0) | (Number(timestamp) === 0 ? MARK_NO_TIMESTAMP : 0);
    const payloadBytes = this.#content(payload ?? '');
    const headersStart = this.#at;
    for (const header of headers) {
      this.#field(header.keyKind, header.key);
      this.#value(header.value);
    }
    if (key !== null) {
      this.#field(TEXT_KEY_KIND, RECORD_KEY);
      this.#field(HEADER_KIND_CODES.raw, key);
      this.#marks |= MARK_KEY_LAST;
    }
    const view = this.#view;
    for (let at = 0; at < PLAIN_HEADER_BYTES; at += 8) view.setFloat64(start + at, 0);
    writeU64(view, start + 24, offset);
    writeU64(view, start + 32, timestamp);
    view.setUint32(start + 48, this.#at - headersStart, true);
    view.setUint32(start + 52, payloadBytes, true);
    view.setUint32(start + PLAIN_MARKS_AT, this.#marks, true);
    return this.#at - start;
  }

  #value({ kind, value }: ListedHeader['value']): void {
    switch (kind) {
      case 'null':
        return this.#field(NULL_HEADER_KIND, '');
      case 'string':
      case 'raw':
        return this.#field(HEADER_KIND_CODES[kind], value);
      case 'bool':
        return this.#field(HEADER_KIND_CODES.bool, Uint8Array.of(Number(value)));
      case 'int':
        number.writeBigInt64LE(value);
        return this.#field(HEADER_KIND_CODES.i64, number);
      case 'uint':
        number.writeBigUInt64LE(value);
        return this.#field(HEADER_KIND_CODES.u64, number);
      case 'float':
        number.writeDoubleLE(value);
        return this.#field(HEADER_KIND_CODES.f64, number);
    }
  }

  #field(kind: number, content: Content): void {
    const start = this.#advance(FIELD_PREFIX_BYTES);
    const length = this.#content(content);
    this.#view.setUint8(start, kind);
    this.#view.setUint32(start + 1, length, true);
    if (length === 0 || length > FIELD_BYTES_MAX) this.#marks |= MARK_ODD_HEADERS;
  }

  /** Appends the content, and returns its length in bytes. */
  #content(content: Content): number {
    if (content instanceof Span) return this.#span(content);
    const length = typeof content === 'string' ? Buffer.byteLength(content) : content.length;
    const start = this.#advance(length);
    if (typeof content === 'string') this.#bytes.write(content, start);
    else copyToPage(content, 0, length, this.#bytes, start);
    return length;
  }

  #span(span: Span): number {
    const { view: from, start, length } = span;
    const to = this.#advance(length);
    const into = this.#view;
    if (length > SHORT_SPAN_BYTES_MAX) {
      copyBytes(span.bytes, this.#bytes, to);
      return length;
    }
    let at = 0;
    for (; at + 4 <= length; at += 4) into.setInt32(to + at, from.getInt32(start + at, true), true);
    for (; at < length; at += 1) into.setUint8(to + at, from.getUint8(start + at));
    return length;
  }

  /** Makes room for `length` more bytes, and returns where they start. */
  #advance(length: number): number {
    const start = this.#at;
    this.#at += length;
    if (this.#at > this.#bytes.length) {
      const larger = Buffer.allocUnsafeSlow(2 * this.#at);
      copyToPage(this.#bytes, 0, start, larger, 0);
      this.#bytes = larger;
      this.#view = new DataView(larger.buffer);
    }
    return start;
  }
}

/** A number must be a safe integer, from 0 on. */
function writeU64(view: DataView, at: number, value: number | bigint): void {
  if (typeof value === 'bigint') return view.setBigUint64(at, value, true);
  view.setUint32(at, value >>> 0, true);
  view.setUint32(at + 4, Math.floor(value / 2 ** 32), true);
}
