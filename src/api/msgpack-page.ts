/**
 * Writes the MessagePack that goes before and after a page's records, so that the records needn't move. Together the
 * three parts are what `encodeMsgpack` makes of
 *
 *     { ...members, records: { format, bytes, positions, offsets, timestamps }, continuation }
 */
import { encodeMsgpack, packed } from './msgpack.js';

const FIXMAP = 0x80;
const FIXARRAY = 0x90;
const BIN_8 = 0xc4;
const UINT_8 = 0xcc;
const UINT_64 = 0xcf;
const INT_64 = 0xd3;
const ARRAY_16 = 0xdc;
const MAP_16 = 0xde;
/** The most bytes of an integer, or of the start of a map, list or `bin`. */
const ITEM_BYTES_MAX = 9;

const LISTS = ['positions', 'offsets', 'timestamps'] as const;
const KEYS = new Map(['records', 'format', 'bytes', ...LISTS, 'continuation'].map((key) => [key, encodeMsgpack(key)]));

/** Unsigned integers, one per record. Only those beyond 2^53−1 are bigints. */
export type RecordLists = Readonly<Record<(typeof LISTS)[number], readonly (number | bigint)[]>>;

class Writer {
  private bytes = new Uint8Array(0);
  private view = new DataView(this.bytes.buffer);
  private at = 0;

  /** Returns what was written, and starts again. */
  finish(): Uint8Array {
    const written = this.bytes.subarray(0, this.at);
    this.at = 0;
    return written;
  }

  raw(bytes: Uint8Array): void {
    this.reserve(bytes.length);
    this.bytes.set(bytes, this.at);
    this.at += bytes.length;
  }

  key(name: string): void {
    this.raw(KEYS.get(name)!);
  }

  map(count: number): void {
    this.container(FIXMAP, MAP_16, count);
  }

  bin(length: number): void {
    this.reserve(ITEM_BYTES_MAX);
    this.sized(BIN_8, length);
  }

  integers(values: readonly (number | bigint)[]): void {
    this.container(FIXARRAY, ARRAY_16, values.length);
    this.reserve(values.length * ITEM_BYTES_MAX);
    for (let index = 0; index < values.length; index++) {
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
    this.bytes = grown;
    this.view = new DataView(grown.buffer);
  }
}

const head = new Writer();
const tail = new Writer();

/** Returns all that comes before `recordBytes` bytes of records. It is valid until the next call. */
export function pageHead(members: object, format: string, recordBytes: number): Uint8Array {
  const map = packed(members);
  head.map(Object.keys(members).length + 2);
  head.raw(map.subarray(map[0] === MAP_16 ? 3 : 1));
  head.key('records');
  head.map(2 + LISTS.length);
  head.key('format');
  head.raw(packed(format));
  head.key('bytes');
  head.bin(recordBytes);
  return head.finish();
}

/** Returns all that comes after the records. It is valid until the next call. */
export function pageTail(lists: RecordLists, continuation: string): Uint8Array {
  for (const name of LISTS) {
    tail.key(name);
    tail.integers(lists[name]);
  }
  tail.key('continuation');
  tail.raw(packed(continuation));
  return tail.finish();
}
