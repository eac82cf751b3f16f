/** Writes the primitive types of Kafka's protocol into a list of buffers ("parts"). A large byte field, such as
 * records, isn't copied but becomes a part of its own. */
import { BrokenMessage, HALVES, type LengthType } from './message-reader.js';

/** A request for one partition has about 100 bytes. */
const BYTES_FIRST = 256;

/** Bytes up to this size are copied, which costs less than another part for the socket. */
const COPIED_BYTES_MAX = 1024;

export class MessageWriter {
  readonly #parts: Uint8Array[] = [];
  #buffer = Buffer.allocUnsafe(BYTES_FIRST);
  /** The span of the buffer that is written, but in no part yet. */
  #start = 0;
  #end = 0;
  #view: DataView | undefined;

  /** For the bytes at the position that `take` has just returned. */
  get view(): DataView {
    return (this.#view ??= new DataView(this.#buffer.buffer, this.#buffer.byteOffset, this.#buffer.length));
  }

  /** Adds so many bytes, and returns their position in `view`. The caller must write them all. */
  take(bytes: number): number {
    this.#room(bytes);
    return (this.#end += bytes) - bytes;
  }

  int8(value: number): void {
    this.#end = this.#room(1).writeInt8(value, this.#end);
  }

  int16(value: number): void {
    this.#end = this.#room(2).writeInt16BE(value, this.#end);
  }

  int32(value: number): void {
    this.#end = this.#room(4).writeInt32BE(value, this.#end);
  }

  int64(value: bigint): void {
    HALVES.setBigInt64(0, value);
    this.int32(HALVES.getInt32(0));
    this.int32(HALVES.getInt32(4));
  }

  varint(value: number): void {
    const buffer = this.#room(5);
    for (; value > 0x7f; value >>>= 7) buffer[this.#end++] = (value & 0x7f) | 0x80;
    buffer[this.#end++] = value;
  }

  length(type: LengthType, length: number): void {
    if (type === 'compact') this.varint(length + 1);
    else if (type === 'int32') this.int32(length);
    else if (length <= 0x7fff) this.int16(length);
    else throw new BrokenMessage(`a string of ${length} bytes`);
  }

  /** `bytes` must be the encoded length of `value`. */
  text(value: string, bytes: number, encoding: 'utf8' | 'hex'): void {
    if (bytes > 0 && this.#room(bytes).write(value, this.#end, bytes, encoding) < bytes) {
      throw new RangeError(`"${value}" has less than ${bytes} bytes.`);
    }
    this.#end += bytes;
  }

  raw(bytes: Uint8Array): void {
    if (bytes.length > COPIED_BYTES_MAX) this.parts().push(bytes);
    else if (bytes.length > 0) {
      this.#room(bytes.length).set(bytes, this.#end);
      this.#end += bytes.length;
    }
  }

  /** All that was written. */
  parts(): Uint8Array[] {
    if (this.#end > this.#start) this.#parts.push(this.#buffer.subarray(this.#start, this.#end));
    this.#start = this.#end;
    return this.#parts;
  }

  #room(bytes: number): Buffer {
    if (this.#end + bytes <= this.#buffer.length) return this.#buffer;
    const larger = Buffer.allocUnsafe(2 * (this.#end + bytes));
    this.#end = this.#buffer.copy(larger, 0, this.#start, this.#end);
    this.#start = 0;
    this.#view = undefined;
    return (this.#buffer = larger);
  }
}
