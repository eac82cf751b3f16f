/**
 * The worker's part of two kinds of search: for one key, and for the latest record of each key (`search/latest/`). The
 * second kind takes two passes: one collects all keys, and the other evaluates the latest records.
 */
import { refuse } from '../../core/error-codes.js';
import { MARK_KEY_LAST, MARK_NULL_PAYLOAD } from '../../core/record/record-marks.js';
import { copyChunk } from '../segment/copy-chunk.js';
import type { FrameFormat } from '../segment/formats.js';
import { recordKeyStart } from '../segment/kafka/stored-record.js';
import { type SliceKeys, TOMBSTONE } from './task.js';

type RecordPlace = Readonly<Record<'offset' | 'timeUs', number>>;

/** The first pass: copies the keys out of a slice's records. */
export class KeyCollector {
  readonly #format: FrameFormat;
  #bytes = new Uint8Array(4096);
  #used = 0;
  readonly #ends: number[] = [];
  readonly #offsets: number[] = [];
  readonly #timesUs: number[] = [];
  #keyless = 0;

  constructor(format: FrameFormat) {
    this.#format = format;
  }

  add(bytes: Uint8Array, headersStart: number, headersEnd: number, marks: number, record: RecordPlace): void {
    if ((marks & MARK_KEY_LAST) === 0) return void (this.#keyless += 1);
    const start = recordKeyStart(bytes, headersStart, headersEnd);
    const end = this.#used + headersEnd - start;
    if (end > this.#bytes.length) {
      const larger = new Uint8Array(2 * end);
      larger.set(this.#bytes);
      this.#bytes = larger;
    }
    copyChunk(bytes, start, headersEnd - start, this.#bytes, this.#used);
    this.#used = end;
    this.#ends.push(end);
    this.#offsets.push((marks & MARK_NULL_PAYLOAD) === 0 ? record.offset : TOMBSTONE);
    this.#timesUs.push(record.timeUs);
  }

  /** Refuses records of a format that has no keys. */
  finish(): SliceKeys {
    if (this.#format !== 'kafka' && this.#keyless > 0) {
      const detail = "Only Kafka's records have keys, so this log has no latest record of a key.";
      refuse('invalid_request', detail, { field: '/latest' });
    }
    return {
      bytes: this.#bytes.slice(0, this.#used),
      ends: new Uint32Array(this.#ends),
      offsets: new Float64Array(this.#offsets),
      timesUs: new Float64Array(this.#timesUs),
      keyless: this.#keyless,
    };
  }
}

/** Tests whether a record has a given key. */
export class KeyTest {
  readonly #key: Uint8Array;

  /** Refuses a format that has no keys. */
  constructor(key: string, format: FrameFormat) {
    if (format !== 'kafka') refuse('invalid_request', "Only Kafka's records have keys.", { field: '/key' });
    this.#key = Buffer.from(key);
  }

  holds(bytes: Uint8Array, headersStart: number, headersEnd: number, marks: number): boolean {
    const key = this.#key;
    const start = headersEnd - key.length;
    if ((marks & MARK_KEY_LAST) === 0 || start < headersStart) return false;
    // Keys mostly differ at their ends.
    for (let at = key.length - 1; at >= 0; at--) if (bytes[start + at] !== key[at]) return false;
    return recordKeyStart(bytes, headersStart, headersEnd) === start;
  }
}

/** The second pass: tests whether an offset is in the sorted list of the records to evaluate. */
export class OffsetMask {
  /** How many of the listed offsets the scan has found a record for. */
  foundCount = 0;
  readonly #offsets: DataView;
  #at = 0;

  /** Takes `SearchSpec.onlyOffsets`. */
  constructor({ buffer, byteOffset, byteLength }: Uint8Array) {
    this.#offsets = new DataView(buffer, byteOffset, byteLength);
  }

  /** Successive calls must not decrease `offset`. */
  has(offset: number): boolean {
    for (; this.#at < this.#offsets.byteLength; this.#at += Float64Array.BYTES_PER_ELEMENT) {
      const next = this.#offsets.getFloat64(this.#at, true);
      if (next >= offset) return next === offset;
    }
    return false;
  }

  /** Call it once for each record that the scan is past. */
  pass(offset: number): void {
    if (this.has(offset)) this.foundCount += 1;
  }
}
