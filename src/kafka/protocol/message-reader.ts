/**
 * Reads the primitive types of the Kafka protocol. `message-writer.ts` describes their encoding.
 *
 * Invariant: every length and count is checked against the remaining bytes, so a broken or hostile reply throws
 * `BrokenReply` before it can allocate memory.
 */

/** A reply that breaks the protocol. */
export class BrokenReply extends Error {
  override readonly name = 'BrokenReply';
}

const UUID_BYTES = 16;

export class MessageReader {
  readonly buffer: Buffer;
  private at = 0;

  constructor(buffer: Buffer) {
    this.buffer = buffer;
  }

  /** How many bytes have been read. */
  get position(): number {
    return this.at;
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
    return this.buffer.readBigInt64BE(this.take(8));
  }

  /** An int64 that is an offset, or −1. */
  offset(): number {
    const offset = Number(this.int64());
    if (!Number.isSafeInteger(offset)) throw new BrokenReply(`an offset of ${offset}`);
    return offset;
  }

  varint(): number {
    let value = 0;
    for (let factor = 1; factor <= 2 ** 28; factor *= 128) {
      const byte = this.buffer.readUInt8(this.take(1));
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
    }
    throw new BrokenReply('a length of more than 32 bits');
  }

  /** 16 bytes as Kafka prints them: base64 for URLs, without padding. */
  uuid(): string {
    const at = this.take(UUID_BYTES);
    return this.buffer.toString('base64url', at, at + UUID_BYTES);
  }

  /** Returns '' for null. */
  text(): string {
    return this.utf8(this.int16());
  }

  bytes(): Buffer {
    return this.slice(this.int32());
  }

  /** Returns '' for null. */
  compactText(): string {
    return this.utf8(this.varint() - 1);
  }

  compactBytes(): Buffer {
    return this.slice(this.varint() - 1);
  }

  array<Item>(readItem: () => Item): Item[] {
    return this.items(this.int32(), readItem);
  }

  compactArray<Item>(readItem: () => Item): Item[] {
    return this.items(this.varint() - 1, readItem);
  }

  /** Skips the tagged fields at the end of a flexible structure. */
  skipTags(): void {
    for (let left = this.varint(); left > 0; left -= 1) {
      this.varint();
      this.take(this.varint());
    }
  }

  /** An array that is null is empty here. */
  private items<Item>(count: number, readItem: () => Item): Item[] {
    // Each item has at least one byte.
    if (count > this.buffer.length - this.at) throw new BrokenReply(`${count} items in ${this.buffer.length} bytes`);
    return Array.from({ length: Math.max(count, 0) }, readItem);
  }

  private utf8(length: number): string {
    return this.slice(length).toString('utf8');
  }

  private slice(length: number): Buffer {
    const at = this.take(Math.max(length, 0));
    return this.buffer.subarray(at, this.at);
  }

  /** Skips `bytes`, and returns where they begin. */
  take(bytes: number): number {
    const at = this.at;
    if (bytes > this.buffer.length - at) throw new BrokenReply(`a reply that ends after ${this.buffer.length} bytes`);
    this.at = at + bytes;
    return at;
  }
}
