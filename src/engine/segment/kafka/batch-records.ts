/**
 * Reads the records of a decompressed batch of magic 2:
 *
 *   length varint, counted from here
 *   attributes i8, unused
 *   timestamp delta varlong, offset delta varint
 *   key length varint (−1: null), key
 *   value length varint (−1: null), value
 *   header count varint; each: key length varint, key, value length varint (−1: null), value
 *
 * A batch must contain exactly the announced number of records and nothing more. This catches faults that a codec
 * misses, such as a truncated frame.
 *
 * If the records are in the WebAssembly kernel's memory, it converts them to plain frames, ten times as fast. It stops
 * at the first record that is invalid or may not fit, and that record is read here.
 */
import type { Kernel } from '../../../core/kernel.js';
import type { FrameFault } from '../frame.js';
import type { RecordSet } from './record-set.js';
import type { StoredRecord } from './stored-record.js';
import { Varints } from './varints.js';

/** What the batch says about all its records. */
export interface BatchFields {
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly recordCount: number;
  /** Milliseconds. */
  readonly baseTimestamp: number;
  readonly maxTimestamp: number;
  /** Every record was stamped by the broker, with the highest timestamp of the batch. */
  readonly isLogAppendTime: boolean;
}

export class BatchRecords implements RecordSet {
  fault: FrameFault = '';
  readonly #varints = new Varints();
  #fields: BatchFields | null = null;
  #left = 0;
  #offsetBefore = -1;

  /** Starts with the records `bytes[start, end)`. */
  start(bytes: Uint8Array, start: number, end: number, fields: BatchFields): void {
    this.fault = '';
    this.#varints.start(bytes, start, end);
    this.#fields = fields;
    this.#left = fields.recordCount;
    this.#offsetBefore = fields.firstOffset - 1;
  }

  /** Lets the kernel write the next records to `at`…`end` of its read buffer, and returns where their frames end. */
  writeAhead(kernel: Kernel, at: number, end: number, fromOffset: number): number {
    const varints = this.#varints;
    const { firstOffset, lastOffset, baseTimestamp, maxTimestamp, isLogAppendTime } = this.#fields!;
    const timestamp = isLogAppendTime ? maxTimestamp : baseTimestamp;
    if (timestamp < 0 || timestamp > Number.MAX_SAFE_INTEGER) return at;
    const { fields } = kernel.batches;
    const origin = varints.bytes.byteOffset;
    fields[0] = origin + varints.at;
    fields[1] = origin + varints.end;
    fields[2] = this.#left;
    fields[3] = this.#offsetBefore;
    fields[4] = firstOffset;
    fields[5] = lastOffset;
    fields[6] = fromOffset;
    fields[7] = timestamp;
    fields[8] = isLogAppendTime ? timestamp : -1;
    const to = kernel.exports.writeKafkaRecords(at, end);
    varints.at = fields[0] - origin;
    this.#left = fields[2];
    this.#offsetBefore = fields[3];
    return to;
  }

  next(record: StoredRecord, fromOffset: number): boolean {
    const varints = this.#varints;
    const { end } = varints;
    const fields = this.#fields!;
    while (this.#left > 0) {
      if (varints.at >= end) return this.#fail('count');
      const recordBytes = varints.next();
      const recordEnd = varints.at + recordBytes;
      if (recordBytes < 0 || recordEnd > end) return this.#fail('length');
      varints.at += 1;
      const timestampDelta = varints.nextLong();
      const offset = fields.firstOffset + varints.next();
      if (offset <= this.#offsetBefore || offset > fields.lastOffset) return this.#fail('order');
      this.#offsetBefore = offset;
      this.#left -= 1;
      if (offset < fromOffset) {
        varints.at = recordEnd;
        continue;
      }
      record.bytes = varints.bytes;
      record.offset = offset;
      record.timestamp = fields.isLogAppendTime ? fields.maxTimestamp : fields.baseTimestamp + timestampDelta;
      return this.#readFields(record, recordEnd) || this.#fail('length');
    }
    return varints.at === end ? false : this.#fail('count');
  }

  /** Reads where the key, value and headers are. Returns false if they don't end where the record does. */
  #readFields(record: StoredRecord, recordEnd: number): boolean {
    const varints = this.#varints;
    record.keyBytes = varints.next();
    record.keyStart = varints.at;
    if (record.keyBytes > 0) varints.at += record.keyBytes;
    record.valueBytes = varints.next();
    record.valueStart = varints.at;
    if (record.valueBytes > 0) varints.at += record.valueBytes;
    const headerCount = varints.next();
    record.headersStart = varints.at;
    record.headerCount = headerCount;
    record.headerFieldsBytes = 0;
    if (record.keyBytes < -1 || record.valueBytes < -1 || headerCount < 0) return false;
    for (let left = headerCount; left > 0; left -= 1) {
      const keyBytes = varints.next();
      if (keyBytes < 0) return false;
      varints.at += keyBytes;
      const valueBytes = varints.next();
      if (valueBytes < -1 || varints.at > recordEnd) return false;
      if (valueBytes > 0) varints.at += valueBytes;
      record.headerFieldsBytes += keyBytes + Math.max(valueBytes, 0);
    }
    return varints.at === recordEnd;
  }

  #fail(fault: FrameFault): false {
    this.fault = fault;
    this.#left = 0;
    this.#varints.at = this.#varints.end;
    return false;
  }
}
