/** Writes MessagePack piece by piece, with the bytes that `encodeMsgpack` makes, for replies with many small values. */
import { packed } from './msgpack.js';

const FIXMAP = 0x80;
const FIXARRAY = 0x90;
const FIXSTR = 0xa0;
const FIXSTR_BYTES_MAX = 31;
const NIL = 0xc0;
const BIN_8 = 0xc4;
const UINT_8 = 0xcc;
const UINT_64 = 0xcf;
const INT_64 = 0xd3;
const STR_8 = 0xd9;
const ARRAY_16 = 0xdc;
const MAP_16 = 0xde;
/** The most bytes of an integer, or of the start of a map, list or `bin`. */
const ITEM_BYTES_MAX = 9;

export class MsgpackWriter {
  /** The bytes so far. Lower it to take back what was written last. */
  length = 0;
  protected bytes = new Uint8Array(0);
  private view = new DataView(this.bytes.buffer);
  private readonly keptBytesMax: number;

  /** After a result that is longer than `keptBytesMax`, the writer gives up its memory. */
  constructor(keptBytesMax: number = 1024 * 1024) {
    this.keptBytesMax = keptBytesMax;
  }

  /** Returns what was written, and starts again. The bytes are valid until the next write. */
  finish(): Uint8Array {
    const written = this.bytes.subarray(0, this.length);
    this.length = 0;
    if (written.length > this.keptBytesMax) this.use(new Uint8Array(0));
    return written;
  }

  raw(bytes: Uint8Array): void {
    this.reserve(bytes.length);
    this.bytes.set(bytes, this.length);
    this.length += bytes.length;
  }

  text(text: string): void {
    const { length } = text;
    if (length > FIXSTR_BYTES_MAX) return this.raw(packed(text));
    this.reserve(1 + length);
    const { bytes, length: at } = this;
    for (let index = 0; index < length; index++) {
      const code = text.charCodeAt(index);
      if (code >= 0x80) return this.raw(packed(text));
      bytes[at + 1 + index] = code;
    }
    bytes[at] = FIXSTR | length;
    this.length += 1 + length;
  }

  list(count: number): void {
    this.container(FIXARRAY, ARRAY_16, count);
  }

  map(count: number): void {
    this.container(FIXMAP, MAP_16, count);
  }

  /** Writes a map with these members, and room for `more`, which the caller writes next. */
  beginMap(members: object, more: number): void {
    const map = packed(members);
    this.map(Object.keys(members).length + more);
    this.raw(map.subarray(map[0] === MAP_16 ? 3 : 1));
  }

  nil(): void {
    this.reserve(1);
    this.bytes[this.length++] = NIL;
  }

  /** Writes the start of a string of `length` bytes. */
  str(length: number): void {
    this.reserve(ITEM_BYTES_MAX);
    if (length <= FIXSTR_BYTES_MAX) this.bytes[this.length++] = FIXSTR | length;
    else this.sized(STR_8, length);
  }

  bin(length: number): void {
    this.reserve(ITEM_BYTES_MAX);
    this.sized(BIN_8, length);
  }

  /** Writes a list of the first `count` values, which are unsigned. */
  integers(values: ArrayLike<number | bigint>, count: number = values.length): void {
    this.list(count);
    for (let index = 0; index < count; index++) this.unsigned(values[index]!);
  }

  unsigned(value: number | bigint): void {
    this.reserve(ITEM_BYTES_MAX);
    if (typeof value === 'bigint' || value > 0xffff_ffff) this.wide(value);
    else if (value < 0x80) this.bytes[this.length++] = value;
    else this.sized(UINT_8, value);
  }

  private wide(value: number | bigint): void {
    const { view, length: at } = this;
    view.setUint8(at, value < 2 ** 63 ? INT_64 : UINT_64);
    if (typeof value === 'bigint') {
      view.setBigUint64(at + 1, value);
    } else {
      view.setUint32(at + 1, Math.floor(value / 2 ** 32));
      view.setUint32(at + 5, value >>> 0);
    }
    this.length += 9;
  }

  private container(shortCode: number, code16: number, count: number): void {
    this.reserve(ITEM_BYTES_MAX);
    if (count < 16) this.bytes[this.length++] = shortCode | count;
    else this.atLeast16(code16, count);
  }

  /** The codes for 8, 16 and 32 bits follow each other. */
  private sized(code8: number, value: number): void {
    if (value > 0xff) return this.atLeast16(code8 + 1, value);
    this.bytes[this.length++] = code8;
    this.bytes[this.length++] = value;
  }

  private atLeast16(code16: number, value: number): void {
    const isShort = value <= 0xffff;
    this.bytes[this.length] = isShort ? code16 : code16 + 1;
    if (isShort) this.view.setUint16(this.length + 1, value);
    else this.view.setUint32(this.length + 1, value);
    this.length += isShort ? 3 : 5;
  }

  protected reserve(length: number): void {
    if (this.length + length <= this.bytes.length) return;
    const grown = new Uint8Array(2 * (this.length + length));
    grown.set(this.bytes);
    this.use(grown);
  }

  private use(bytes: Uint8Array<ArrayBuffer>): void {
    this.bytes = bytes;
    this.view = new DataView(bytes.buffer);
  }
}
