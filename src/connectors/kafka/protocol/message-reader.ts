/**
 * Reads the primitive types of Kafka's protocol. Numbers are big-endian.
 *
 * Invariant: lengths are checked against the remaining bytes, and counts against a limit, so a broken or hostile
 * message throws `BrokenMessage` before it can allocate memory.
 */
import { unlessThrown } from '../../../core/unless-thrown.js';

/**
 * A byte that isn't UTF-8 is read as U+FFFD, as Kafka reads it, and written again as three bytes. A message may grow by
 * this much, which allows for Kafka's longest string. Otherwise a request could triple on its way to the broker.
 */
const GROWTH_BYTES_MAX = 2 * 0x7fff;

/** A request or a reply that breaks the protocol. */
export class BrokenMessage extends Error {
  override readonly name = 'BrokenMessage';
}

/** How a string, bytes or a list says its length, which is −1 for null. `compact` is a varint of the length + 1. */
export type LengthType = 'int16' | 'int32' | 'compact';

/** Scratch space to convert between an int64 and two int32. `Buffer`'s own methods allocate several bigints. */
export const HALVES = new DataView(new ArrayBuffer(8));

export class MessageReader {
  readonly buffer: Buffer;
  position = 0;
  /** How many more items all lists and tagged fields may have together. */
  itemsLeft: number;
  #growthLeft = GROWTH_BYTES_MAX;
  #view: DataView | undefined;

  constructor(buffer: Buffer, itemsMax: number) {
    this.buffer = buffer;
    this.itemsLeft = itemsMax;
  }

  /** For the bytes at a position that `take` has returned. */
  get view(): DataView {
    return (this.#view ??= new DataView(this.buffer.buffer, this.buffer.byteOffset, this.buffer.length));
  }

  int8(): number {
    return this.buffer.readInt8(this.take(1));
  }

  int16(): number {
    return this.buffer.readInt16BE(this.take(2));
  }

  int32(): number {
    return this.buffer.readInt32BE(this.take(4));
  }

  int64(): bigint {
    HALVES.setInt32(0, this.int32());
    HALVES.setInt32(4, this.int32());
    return HALVES.getBigInt64(0);
  }

  varint(): number {
    let value = 0;
    for (let factor = 1; factor <= 2 ** 28; factor *= 128) {
      const byte = this.buffer[this.take(1)]!;
      value += (byte & 0x7f) * factor;
      if (byte < 0x80 && value < 2 ** 32) return value;
    }
    throw new BrokenMessage('a length of more than 32 bits');
  }

  length(type: LengthType): number {
    if (type === 'compact') return this.varint() - 1;
    return type === 'int16' ? this.int16() : this.int32();
  }

  text(bytes: number, encoding: 'utf8' | 'hex'): string {
    const text = this.buffer.toString(encoding, this.take(bytes), this.position);
    if (text.includes('\ufffd')) this.#growthLeft -= Buffer.byteLength(text) - bytes;
    if (this.#growthLeft < 0) throw new BrokenMessage('too much text that is not UTF-8');
    return text;
  }

  /** Doesn't copy. */
  slice(bytes: number): Buffer {
    return this.buffer.subarray(this.take(bytes), this.position);
  }

  items<Item>(count: number, read: (reader: MessageReader) => Item): Item[] {
    this.itemsLeft -= count;
    if (this.itemsLeft < 0) throw new BrokenMessage(`a list of ${count} items, which is too many`);
    const items: Item[] = [];
    while (items.length < count) items.push(read(this));
    return items;
  }

  /** Skips `bytes`, or nothing for the length of a null, and returns where they begin. */
  take(bytes: number): number {
    const { buffer, position } = this;
    if (bytes > buffer.length - position) throw new BrokenMessage(`a reply that ends after ${buffer.length} bytes`);
    if (bytes > 0) this.position += bytes;
    return position;
  }
}

/** Returns undefined if the message is broken. */
export function ifReadable<Value>(read: () => Value): Value | undefined {
  return unlessThrown(read, BrokenMessage);
}
