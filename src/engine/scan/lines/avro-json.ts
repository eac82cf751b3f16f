/**
 * Turns a valid Avro datum straight into the bytes of its JSON, without building its values.
 *
 * Invariant: the JSON is what `readableJson` prints for the reference decoder's value. Where that isn't certain, as for
 * a map with a repeated key, there is no result, and the caller must use that decoder.
 */
import type { Meaning } from '../../../core/record/meaning.js';
import type { UniformType } from '../../codec/avro/uniform-types.js';
import { type PlainValue, Typed } from '../../codec/value.js';
import { readableJson } from '../../filter/typed-values.js';
import { withPaddedTimes } from '../describe/padded-times.js';

const QUOTE = 0x22;
const COMMA = 0x2c;
const BACKSLASH = 0x5c;

export class AvroJson {
  private readonly out: Buffer;
  private readonly padsTimes: boolean;
  private length = 0;
  private lengthMax = 0;
  private bytes: Buffer = Buffer.alloc(0);
  private view: DataView = new DataView(new ArrayBuffer(0));
  private at = 0;

  /** With `padsTimes`, the fractions of times are padded to the precision of their type. */
  constructor(out: Buffer, padsTimes: boolean) {
    this.out = out;
    this.padsTimes = padsTimes;
  }

  /** Writes the datum at `start`…`end` to the start of `out`. Returns the length, or −1 if it gave up. */
  write(type: UniformType, bytes: Buffer, start: number, end: number, lengthMax: number): number {
    if (bytes !== this.bytes) this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.bytes = bytes;
    this.at = start;
    this.length = 0;
    // SAFETY: a write past the end of `out` has no effect, and `length` then exceeds this limit.
    this.lengthMax = Math.min(lengthMax, this.out.length);
    return this.value(type) && this.at === end && this.length <= this.lengthMax ? this.length : -1;
  }

  private value(type: UniformType): boolean {
    if (this.length > this.lengthMax) return false;
    if (type.meaning !== undefined) return this.typed(type, type.meaning);
    switch (type.kind) {
      case 'string':
        return this.string();
      case 'int':
      case 'long':
        return this.ascii(String(this.long()));
      case 'union':
        return this.value(type.children[Number(this.long())]!);
      case 'null':
        return this.ascii('null');
      case 'double': {
        const value = this.view.getFloat64((this.at += 8) - 8, true);
        return this.ascii(Number.isFinite(value) ? String(value) : `"${value}"`);
      }
      case 'boolean':
        return this.ascii(this.bytes[this.at++] === 1 ? 'true' : 'false');
      case 'enum':
        return this.copy(type.texts[Number(this.long())]!);
      case 'record':
        return this.record(type);
      case 'array':
        return this.ascii('[') && this.blocks(type.children[0]!, undefined) && this.ascii(']');
      case 'map':
        return this.ascii('{') && this.blocks(type.children[0]!, new Set()) && this.ascii('}');
      default:
        return false;
    }
  }

  private record({ children, texts }: UniformType): boolean {
    this.ascii('{');
    for (let at = 0; at < children.length; at++) if (!this.copy(texts[at]!) || !this.value(children[at]!)) return false;
    return this.ascii('}');
  }

  /** Writes the items of an array or, if it gets a set for their `keys`, the entries of a map. */
  private blocks(item: UniformType, keys: Set<string> | undefined): boolean {
    const first = this.length;
    for (let count = Number(this.long()); count !== 0; count = Number(this.long())) {
      // A negative count is followed by the length of its items.
      if (count < 0) this.long();
      for (let left = Math.abs(count); left > 0; left--) {
        if (this.length > first) this.out[this.length++] = COMMA;
        if ((keys !== undefined && !this.key(keys)) || !this.value(item)) return false;
      }
    }
    return true;
  }

  private key(keys: Set<string>): boolean {
    const { size } = keys;
    const start = this.length;
    return this.string() && keys.add(this.out.toString('latin1', start, this.length)).size > size && this.ascii(':');
  }

  private string(): boolean {
    const size = Number(this.long());
    const { bytes, out, at: start } = this;
    const end = (this.at += size);
    let to = this.length;
    if (to + size > this.lengthMax) return false;
    out[to++] = QUOTE;
    for (let at = start; at < end; at++) {
      const byte = bytes[at]!;
      if (byte < 0x20 || byte === QUOTE || byte === BACKSLASH)
        return this.text(JSON.stringify(bytes.toString('utf8', start, end)));
      out[to++] = byte;
    }
    out[to++] = QUOTE;
    this.length = to;
    return true;
  }

  /** Writes a value with a logical type, such as a timestamp or a decimal. Bytes and 32-bit floats count as such. */
  private typed({ kind, size }: UniformType, meaning: Meaning): boolean {
    let plain: PlainValue;
    if (kind === 'int' || kind === 'long') plain = BigInt(this.long());
    else if (kind === 'float') plain = this.view.getFloat32((this.at += 4) - 4, true);
    else if (kind === 'bytes' || kind === 'fixed') plain = this.integers(kind === 'fixed' ? size : Number(this.long()));
    else return false;
    const value = new Typed(plain, meaning);
    return this.text(readableJson(this.padsTimes ? withPaddedTimes(value) : value));
  }

  private integers(count: number): bigint[] {
    return Array.from(this.bytes.subarray(this.at, (this.at += count)), BigInt);
  }

  /** Reads a zigzag varint. Only one of more than seven bytes needs a `bigint`. */
  private long(): number | bigint {
    const { bytes } = this;
    let byte = bytes[this.at++]!;
    if (byte < 0x80) return (byte >> 1) ^ -(byte & 1);
    const isNegative = (byte & 1) === 1;
    let half = (byte & 0x7f) >> 1;
    for (let weight = 64; weight < 2 ** 48; weight *= 128) {
      byte = bytes[this.at++]!;
      half += (byte & 0x7f) * weight;
      if (byte < 0x80) return isNegative ? -half - 1 : half;
    }
    let wide = BigInt(half);
    for (let shift = 48n; byte >= 0x80; shift += 7n) wide += BigInt((byte = bytes[this.at++]!) & 0x7f) << shift;
    return isNegative ? -wide - 1n : wide;
  }

  private ascii(text: string): true {
    for (let at = 0; at < text.length; at++) this.out[this.length++] = text.charCodeAt(at);
    return true;
  }

  private copy(bytes: Uint8Array): true {
    const { out, length } = this;
    for (let at = 0; at < bytes.length; at++) out[length + at] = bytes[at]!;
    this.length += bytes.length;
    return true;
  }

  private text(text: string): boolean {
    if (this.length + Buffer.byteLength(text) > this.lengthMax) return false;
    this.length += this.out.write(text, this.length);
    return true;
  }
}
