/**
 * Converts a plain frame's header block back into Kafka headers, reversing `stored-record.ts`. Each header is key
 * length, key, value length (−1 for null) and value. The record's own key is returned separately.
 */
import { copyChunk } from '../copy-chunk.js';
import { FIELD_PREFIX_BYTES } from '../header-block.js';
import { HEADER_KIND_CODES } from '../header-encode.js';
import { readU32, readNumber } from '../little-endian.js';
import { isNullHeader } from '../plain-frame.js';
import { varintBytes, writeVarint } from './varints.js';

/** Reused for every record. */
export class RecordHeaders {
  /** The number of headers, not counting the record's key, and their size in a batch. */
  count = 0;
  storedBytes = 0;
  /** The record's key; −1 bytes if it is null. */
  keyStart = 0;
  keyBytes = -1;
  /** Where the entries of the other headers end in the frame. */
  end = 0;
  #frames: Uint8Array = new Uint8Array(0);
  #start = 0;

  /** The current header. */
  #keyAt = 0;
  #keyLength = 0;
  #valueAt = 0;
  #valueLength = 0;
  /** The value as text if it was kept as a number, else ''. */
  #number = '';

  /** Parses the block `frames[start, end)`. If `isKeyLast`, its last entry is the record's key. */
  read(frames: Uint8Array, start: number, end: number, isKeyLast: boolean): void {
    this.#frames = frames;
    this.#start = start;
    this.end = end;
    this.count = 0;
    this.storedBytes = 0;
    this.keyBytes = -1;
    for (let at = start; at < end;) {
      const next = this.#readEntry(at);
      if (next === end && isKeyLast) {
        this.keyStart = this.#valueAt;
        this.keyBytes = this.#valueLength;
        this.end = at;
      } else {
        this.count += 1;
        this.storedBytes += varintBytes(this.#keyLength) + this.#keyLength;
        this.storedBytes += varintBytes(this.#valueLength) + Math.max(this.#valueLength, 0);
      }
      at = next;
    }
  }

  /** Writes the headers that `read` parsed to `into` at `at`, and returns where they end. */
  write(into: Uint8Array, at: number): number {
    let to = at;
    for (let from = this.#start; from < this.end;) {
      from = this.#readEntry(from);
      to = writeVarint(into, to, this.#keyLength);
      to = copyChunk(this.#frames, this.#keyAt, this.#keyLength, into, to);
      to = writeVarint(into, to, this.#valueLength);
      if (this.#number === '') to = copyChunk(this.#frames, this.#valueAt, this.#valueLength, into, to);
      else for (const digit of this.#number) into[to++] = digit.charCodeAt(0);
    }
    return to;
  }

  /** Reads the entry at `at`, and returns where the next one starts. */
  #readEntry(at: number): number {
    const frames = this.#frames;
    this.#keyLength = readU32(frames, at + 1);
    this.#keyAt = at + FIELD_PREFIX_BYTES;
    const fieldAt = this.#keyAt + this.#keyLength;
    const kind = frames[fieldAt]!;
    const length = readU32(frames, fieldAt + 1);
    this.#valueAt = fieldAt + FIELD_PREFIX_BYTES;
    this.#number = isNumber(kind) ? String(readNumber(frames, this.#valueAt, length)) : '';
    if (this.#number === '') this.#valueLength = isNullHeader(kind, length) ? -1 : length;
    else this.#valueLength = this.#number.length;
    return this.#valueAt + length;
  }
}

function isNumber(kind: number): boolean {
  return kind === HEADER_KIND_CODES.u8 || kind === HEADER_KIND_CODES.u16 || kind === HEADER_KIND_CODES.u32;
}
