/**
 * Writes Kafka's primitive types by hand. It shares no code with Winnow, so that tests have a second opinion.
 *
 * Newer versions of messages are "flexible": their texts and arrays begin with a length + 1 as an unsigned varint
 * (`compact…`), and every structure ends with tagged fields.
 */

/** The initial buffer size. A request for one partition has about 100 bytes, and a login may need more. */
const BYTES_FIRST = 256;

export class RawWriter {
  private buffer = Buffer.allocUnsafe(BYTES_FIRST);
  private length = 0;

  int8(value: number): this {
    return this.put(1, (buffer, at) => buffer.writeInt8(value, at));
  }

  int16(value: number): this {
    return this.put(2, (buffer, at) => buffer.writeInt16BE(value, at));
  }

  int32(value: number): this {
    return this.put(4, (buffer, at) => buffer.writeInt32BE(value, at));
  }

  int64(value: number | bigint): this {
    return this.put(8, (buffer, at) => buffer.writeBigInt64BE(BigInt(value), at));
  }

  varint(value: number): this {
    let left = value;
    while (left > 0x7f) {
      this.put(1, (buffer, at) => buffer.writeUInt8((left & 0x7f) | 0x80, at));
      left >>>= 7;
    }
    return this.put(1, (buffer, at) => buffer.writeUInt8(left, at));
  }

  /** Bytes without a length: a topic's id, for example. */
  raw(bytes: Uint8Array): this {
    return this.put(bytes.length, (buffer, at) => buffer.set(bytes, at));
  }

  text(value: string): this {
    const bytes = Buffer.from(value);
    return this.int16(bytes.length).raw(bytes);
  }

  bytes(value: Uint8Array): this {
    return this.int32(value.length).raw(value);
  }

  compactText(value: string): this {
    const bytes = Buffer.from(value);
    return this.varint(bytes.length + 1).raw(bytes);
  }

  /** The length of an array, whose elements follow. */
  compactCount(count: number): this {
    return this.varint(count + 1);
  }

  /** The end of a flexible structure. */
  noTags(): this {
    return this.varint(0);
  }

  /** What was written. */
  finish(): Uint8Array {
    return this.buffer.subarray(0, this.length);
  }

  private put(bytes: number, write: (buffer: Buffer, at: number) => void): this {
    if (this.length + bytes > this.buffer.length) {
      const larger = Buffer.allocUnsafe((this.length + bytes) * 2);
      larger.set(this.buffer.subarray(0, this.length));
      this.buffer = larger;
    }
    write(this.buffer, this.length);
    this.length += bytes;
    return this;
  }
}
