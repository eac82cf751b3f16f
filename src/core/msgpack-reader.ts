/**
 * Reads MessagePack one token (`Head`) at a time. The decoders of request bodies and of payloads extend this class.
 *
 * The library `msgpackr` can't serve either: it reads 5.0 and 5 as the same number, repairs invalid text, renames the
 * key `__proto__`, runs its own extensions, and has no limit on depth.
 *
 * Invariant: a length is checked against the bytes left before it is returned.
 */
import { isUtf8 } from 'node:buffer';

/** The start of a value: a complete scalar, or the kind and length of what follows. Integers are bigints. */
export type Head =
  | { readonly is: 'scalar'; readonly value: null | boolean | bigint | number }
  | { readonly is: 'text' | 'bytes' | 'list' | 'map'; readonly length: number }
  | { readonly is: 'extension'; readonly length: number; readonly type: number };

/** The bytes end inside a value, a text is not UTF-8, or a value starts with `c1`, which the format never uses. */
export type Mistake = 'cut_off' | 'not_utf8' | 'unused_byte';

export abstract class MsgpackReader {
  protected readonly bytes: Uint8Array;
  /** The position of the next byte. */
  protected at = 0;
  private readonly buffer: Buffer;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
    this.buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  protected abstract reject(mistake: Mistake): never;

  protected head(): Head {
    const { buffer } = this;
    const code = this.unsigned(1);
    if (code < 0x80) return scalar(BigInt(code));
    if (code < 0x90) return this.sized('map', code & 0x0f);
    if (code < 0xa0) return this.sized('list', code & 0x0f);
    if (code < 0xc0) return this.sized('text', code & 0x1f);
    if (code === 0xc0) return scalar(null);
    if (code === 0xc1) return this.reject('unused_byte');
    if (code <= 0xc3) return scalar(code === 0xc3);
    if (code <= 0xc6) return this.sized('bytes', this.unsigned(1 << (code - 0xc4)));
    if (code <= 0xc9) return this.extension(this.unsigned(1 << (code - 0xc7)));
    if (code === 0xca) return scalar(buffer.readFloatBE(this.advance(4)));
    if (code === 0xcb) return scalar(buffer.readDoubleBE(this.advance(8)));
    if (code <= 0xce) return scalar(BigInt(this.unsigned(1 << (code - 0xcc))));
    if (code === 0xcf) return scalar(buffer.readBigUInt64BE(this.advance(8)));
    if (code <= 0xd2) return scalar(BigInt(this.signed(1 << (code - 0xd0))));
    if (code === 0xd3) return scalar(buffer.readBigInt64BE(this.advance(8)));
    if (code <= 0xd8) return this.extension(1 << (code - 0xd4));
    if (code <= 0xdb) return this.sized('text', this.unsigned(1 << (code - 0xd9)));
    if (code <= 0xdd) return this.sized('list', this.unsigned(2 << (code - 0xdc)));
    if (code <= 0xdf) return this.sized('map', this.unsigned(2 << (code - 0xde)));
    return scalar(BigInt(code - 0x100));
  }

  protected text(length: number): string {
    const start = this.advance(length);
    const text = this.buffer.toString('utf8', start, this.at);
    // Invalid bytes are decoded as U+FFFD, which valid text may contain too.
    if (text.includes('\uFFFD') && !isUtf8(this.bytes.subarray(start, this.at)) && !this.repairsText())
      this.reject('not_utf8');
    return text;
  }

  /** True if invalid UTF-8 is read as U+FFFD, and is no mistake. */
  protected repairsText(): boolean {
    return false;
  }

  /** Returns a view of the next bytes, not a copy. */
  protected take(length: number): Uint8Array {
    return this.bytes.subarray(this.advance(length), this.at);
  }

  /** Checks that the bytes left can hold `length` items: at least one byte each, or two per map entry. */
  private sized(is: 'text' | 'bytes' | 'list' | 'map', length: number): Head {
    this.need(is === 'map' ? length * 2 : length);
    return { is, length };
  }

  private extension(length: number): Head {
    const type = this.signed(1);
    this.need(length);
    return { is: 'extension', length, type };
  }

  private unsigned(width: number): number {
    return this.buffer.readUIntBE(this.advance(width), width);
  }

  private signed(width: number): number {
    return this.buffer.readIntBE(this.advance(width), width);
  }

  /** Steps over `length` bytes and returns where they start. */
  private advance(length: number): number {
    this.need(length);
    this.at += length;
    return this.at - length;
  }

  private need(length: number): void {
    if (length > this.bytes.length - this.at) this.reject('cut_off');
  }
}

function scalar(value: null | boolean | bigint | number): Head {
  return { is: 'scalar', value };
}
