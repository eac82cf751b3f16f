/**
 * Reads a stored Avro or Protobuf value and copies it, with edits, to an output buffer (a `Splice`). Every byte read is
 * kept unless `cut` drops it. Copying waits for the next `cut` or `flush`, so adjacent kept fields take one copy.
 *
 * Invariant: `at` never passes `end`. A read beyond `end` throws the fault `malformed`.
 */
import { malformed } from './fault.js';
import type { Splice } from './splice.js';

const NO_BYTES: Uint8Array = new Uint8Array(0);

/** 64 bits take nine bytes of seven bits, and one more for the last bit. */
export const VARINT_BYTES_MAX = 10;

export class BinaryCursor {
  bytes = NO_BYTES;
  at = 0;
  end = 0;
  /** The start of the bytes that are kept but not yet copied to the output. */
  private keptFrom = 0;
  private readonly out: Splice;
  private readonly subject: string;

  /** `subject` is the start of each error message, such as "the Avro datum". */
  constructor(out: Splice, subject: string) {
    this.out = out;
    this.subject = subject;
  }

  begin(bytes: Uint8Array, start: number, end: number): void {
    this.bytes = bytes;
    this.at = start;
    this.keptFrom = start;
    this.end = end;
  }

  /**
   * Drops the input buffer. Rewriters are cached, and must not keep a batch of records from being garbage collected.
   */
  release(): void {
    this.bytes = NO_BYTES;
  }

  /** Reads a varint, even one with padding. The result is inexact above 2^53, but no valid length is that large. */
  varint(): number {
    if (this.at < this.end && this.bytes[this.at]! < 0x80) return this.bytes[this.at++]!;
    const start = this.skipVarint();
    let value = 0;
    for (let at = this.at - 1; at >= start; at--) value = value * 0x80 + (this.bytes[at]! & 0x7f);
    return value;
  }

  /** Skips a varint and returns its start position. */
  skipVarint(): number {
    const { bytes, at: start, end } = this;
    let last = start;
    while (last < end && bytes[last]! >= 0x80) last++;
    const length = last + 1 - start;
    this.skip(length);
    if (length > VARINT_BYTES_MAX || (length === VARINT_BYTES_MAX && bytes[last]! > 1))
      this.fail('has a number of more than 64 bits');
    return start;
  }

  /** Steps over `count` bytes, and returns where they start. */
  skip(count: number): number {
    const start = this.at;
    this.at = this.endOf(count);
    return start;
  }

  /** Returns where the next `count` bytes end. */
  endOf(count: number): number {
    if (count > this.end - this.at) this.fail('ends in the middle of a value');
    return this.at + count;
  }

  /** Drops the bytes from `start` to `at`. Whatever is written to the output next replaces them. */
  cut(start: number): void {
    if (start > this.keptFrom) this.out.copy(this.bytes, this.keptFrom, start);
    this.keptFrom = this.at;
  }

  /** Copies the pending kept bytes, up to `at`, to the output. */
  flush(): void {
    this.cut(this.at);
  }

  fail(predicate: string): never {
    return malformed(`${this.subject} ${predicate}`);
  }
}

/** `value` is below 2^32. */
export function writeVarint(out: Splice, value: number): void {
  fillVarint(out, out.reserve(1), value);
}

/** Writes a varint into the one byte that was reserved at `place`. If it needs more, what follows is moved. */
export function fillVarint(out: Splice, place: number, value: number): void {
  if (value >= 0x80) out.insert(place, Math.floor((31 - Math.clz32(value)) / 7));
  let at = place;
  let rest = value;
  for (; rest >= 0x80; rest >>>= 7) out.bytes[at++] = 0x80 | (rest & 0x7f);
  out.bytes[at] = rest;
}

export function writeZeros(out: Splice, count: number): void {
  for (let at = out.reserve(count); at < out.length; at++) out.bytes[at] = 0;
}
