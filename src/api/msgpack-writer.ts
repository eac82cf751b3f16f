/** Writes MessagePack piece by piece, with the bytes that `encodeMsgpack` makes, for replies with many small values. */
import { packed } from './msgpack.js';

const FIXMAP = 0x80;
const FIXARRAY = 0x90;
const FIXSTR = 0xa0;
const FIXSTR_BYTES_MAX = 31;
const BIN_8 = 0xc4;
const UINT_8 = 0xcc;
const UINT_64 = 0xcf;
const INT_64 = 0xd3;
const ARRAY_16 = 0xdc;
export const MAP_16 = 0xde;
/** The most bytes of an integer, or of the start of a map, list or `bin`. */
const ITEM_BYTES_MAX = 9;

/** After a longer result, the writer gives up its memory. */
const KEPT_BYTES_MAX = 1024 * 1024;

export class MsgpackWriter {
  private bytes = new Uint8Array(0);
  private view = new DataView(this.bytes.buffer);
  private at = 0;

  /** Returns what was written, and starts again. The bytes are valid until the next write. */
  finish(): Uint8Array {
    const written = this.bytes.subarray(0, this.at);
    this.at = 0;
    if (written.length > KEPT_BYTES_MAX) this.use(new Uint8Array(0));
    return written;
  }

  raw(bytes: Uint8Array): void {
    this.reserve(bytes.length);
    this.bytes.set(bytes, this.at);
    this.at += bytes.length;
  }

  text(text: string): void {
    const { length } = text;
    if (length > FIXSTR_BYTES_MAX) return this.raw(packed(text));
    this.reserve(1 + length);
    const { bytes, at } = this;
    for (let index = 0; index < length; index++) {
      const code = text.charCodeAt(index);
      if (code >= 0x80) return this.raw(packed(text));
      bytes[at + 1 + index] = code;
    }
    bytes[at] = FIXSTR | length;
    this.at += 1 + length;
  }

  list(count: number): void {
    this.container(FIXARRAY, ARRAY_16, count);
  }

  map(count: number): void {
    this.container(FIXMAP, MAP_16, count);
  }

  bin(length: number): void {
    this.reserve(ITEM_BYTES_MAX);
    this.sized(BIN_8, length);
  }

  /** Writes a list of the first `count` values, which are unsigned. */
  integers(values: ArrayLike<number | bigint>, count: number = values.length): void {
    this.list(count);
    this.reserve(count * ITEM_BYTES_MAX);
    for (let index = 0; index < count; index++) {
      const value = values[index]!;
      if (typeof value === 'bigint' || value > 0xffff_ffff) this.wide(value);
      else if (value < 0x80) this.bytes[this.at++] = value;
      else this.sized(UINT_8, value);
    }
  }

  private wide(value: number | bigint): void {
    const { view, at } = this;
    view.setUint8(at, value < 2 ** 63 ? INT_64 : UINT_64);
    if (typeof value === 'bigint') {
      view.setBigUint64(at + 1, value);
    } else {
      view.setUint32(at + 1, Math.floor(value / 2 ** 32));
      view.setUint32(at + 5, value >>> 0);
    }
    this.at += 9;
  }

  private container(shortCode: number, code16: number, count: number): void {
    this.reserve(ITEM_BYTES_MAX);
    if (count < 16) this.bytes[this.at++] = shortCode | count;
    else this.atLeast16(code16, count);
  }

  /** The codes for 8, 16 and 32 bits follow each other. */
  private sized(code8: number, value: number): void {
    if (value > 0xff) return this.atLeast16(code8 + 1, value);
    this.bytes[this.at++] = code8;
    this.bytes[this.at++] = value;
  }

  private atLeast16(code16: number, value: number): void {
    const isShort = value <= 0xffff;
    this.bytes[this.at] = isShort ? code16 : code16 + 1;
    if (isShort) this.view.setUint16(this.at + 1, value);
    else this.view.setUint32(this.at + 1, value);
    this.at += isShort ? 3 : 5;
  }

  private reserve(length: number): void {
    if (this.at + length <= this.bytes.length) return;
    const grown = new Uint8Array(2 * (this.at + length));
    grown.set(this.bytes);
    this.use(grown);
  }

  private use(bytes: Uint8Array<ArrayBuffer>): void {
    this.bytes = bytes;
    this.view = new DataView(bytes.buffer);
  }
}
