/**
 * Encodes a request that has records as MessagePack, so that their bytes are copied instead of turned into base64. It
 * uses no library and no `Buffer`, so that it runs wherever `fetch` does.
 *
 * Invariant: the service reads the result as it would read `wireText` of the same body. A body for which that isn't
 * certain is left to JSON, such as one with a lone surrogate, a `Date` or NaN.
 */
import { typeNameOf } from '../core/json/exact-text.js';

/** The most bytes of a number, or of the start of a string, `bin`, array or map. */
const HEAD_BYTES_MAX = 9;
/** Deeper than a filter may be. It catches circular values. */
const DEPTH_MAX = 256;
const FIXSTR_BYTES_MAX = 31;

const UTF8 = new TextEncoder();

type Members = Record<string, unknown>;

/** Returns undefined if the body must be sent as JSON. */
export function encodeMsgpack(body: object): Uint8Array<ArrayBuffer> | undefined {
  const bytesMax = measure(body, 0);
  if (bytesMax === Infinity) return undefined;
  const writer = new Writer(bytesMax);
  writer.write(body);
  return writer.bytes.subarray(0, writer.at);
}

/** Returns an upper bound of the encoded size, or infinity for a value that is left to JSON. */
function measure(value: unknown, depth: number): number {
  if (typeof value === 'string') return value.isWellFormed() ? HEAD_BYTES_MAX + 3 * value.length : Infinity;
  // Every number beyond 2^53 is an integer, and JSON writes other digits than the double has.
  if (typeof value === 'number') return Math.abs(value) <= Number.MAX_SAFE_INTEGER ? HEAD_BYTES_MAX : Infinity;
  if (typeof value === 'bigint') return HEAD_BYTES_MAX + String(value).length;
  if (typeof value === 'boolean' || value === null) return 1;
  if (value instanceof Uint8Array) return HEAD_BYTES_MAX + value.length;
  if (typeof value !== 'object' || depth === DEPTH_MAX || 'toJSON' in value) return Infinity;
  let size = HEAD_BYTES_MAX;
  if (Array.isArray(value)) {
    for (let at = 0; at < value.length && size < Infinity; at++) size += measure(value[at], depth + 1);
    return size;
  }
  if (value.constructor !== Object && typeNameOf(value) !== 'Object') return Infinity;
  for (const key of Object.keys(value)) {
    const member = (value as Members)[key];
    if (member !== undefined && size < Infinity) size += measure(key, depth) + measure(member, depth + 1);
  }
  return size;
}

class Writer {
  readonly bytes: Uint8Array<ArrayBuffer>;
  at = 0;
  private readonly view: DataView;

  constructor(bytesMax: number) {
    this.bytes = new Uint8Array(bytesMax);
    this.view = new DataView(this.bytes.buffer);
  }

  write(value: unknown): void {
    if (typeof value === 'string') this.text(value);
    else if (typeof value === 'number') this.number(value);
    else if (typeof value === 'bigint') this.write(Number.isSafeInteger(Number(value)) ? Number(value) : String(value));
    else if (typeof value === 'boolean') this.byte(value ? 0xc3 : 0xc2);
    else if (value === null) this.byte(0xc0);
    else if (value instanceof Uint8Array) {
      this.head32(0xc6, value.length);
      this.bytes.set(value, this.at);
      this.at += value.length;
    } else if (Array.isArray(value)) {
      this.head32(0xdd, value.length);
      for (const item of value) this.write(item);
    } else this.map(value as Members);
  }

  private map(members: Members): void {
    const countAt = this.head32(0xdf, 0);
    let count = 0;
    for (const key of Object.keys(members)) {
      const member = members[key];
      if (member === undefined) continue;
      this.text(key);
      this.write(member);
      count++;
    }
    this.view.setUint32(countAt, count);
  }

  /** The service's fast paths look for names in the shortest form, a fixstr. */
  private text(text: string): void {
    const { bytes, at } = this;
    if (text.length <= FIXSTR_BYTES_MAX) {
      let bits = 0;
      for (let index = 0; index < text.length; index++) {
        const code = text.charCodeAt(index);
        bytes[at + 1 + index] = code;
        bits |= code;
      }
      if (bits < 0x80) {
        this.byte(0xa0 | text.length);
        this.at += text.length;
        return;
      }
    }
    const lengthAt = this.head32(0xdb, 0);
    const { written } = UTF8.encodeInto(text, bytes.subarray(this.at));
    this.view.setUint32(lengthAt, written);
    this.at += written;
  }

  /** An integer is never written as a double: in a filter document, the service would read 5 as 5.0. */
  private number(value: number): void {
    if (value >>> 0 === value) return value < 0x80 ? this.byte(value) : void this.head32(0xce, value);
    if (Number.isInteger(value)) {
      this.head32(0xd3, Math.floor(value / 2 ** 32));
      this.view.setUint32(this.at, value >>> 0);
      this.at += 4;
    } else {
      this.byte(0xcb);
      this.view.setFloat64(this.at, value);
      this.at += 8;
    }
  }

  private byte(code: number): void {
    this.view.setUint8(this.at++, code);
  }

  /** Writes a code and 32 bits, and returns the position of those bits. */
  private head32(code: number, value: number): number {
    this.byte(code);
    this.view.setUint32(this.at, value);
    this.at += 4;
    return this.at - 4;
  }
}
