/**
 * Reads messages of magic 0 and 1 (grammar: `layout.ts`): a single stored message, or the set inside a compressed one.
 *
 * A compressed message has the offset of its last inner message. In magic 0 the inner offsets are absolute. In magic 1
 * they are relative to the last: inner offsets 0, 1, 2 in a message with offset 57 mean 55, 56, 57. If the broker set
 * the compressed message's timestamp, it applies to all inner messages.
 */
import type { FrameFault } from '../frame.js';
import { ViewOfBytes } from '../little-endian.js';
import {
  CODEC_BITS,
  LENGTH_AT,
  LENGTH_COUNTS_FROM,
  MAGIC_AT,
  MESSAGE_ATTRIBUTES_AT,
  MESSAGE_BYTES_MIN,
  MESSAGE_TIMESTAMP_AT,
  readLong,
} from './layout.js';
import type { RecordSet } from './record-set.js';
import type { StoredRecord } from './stored-record.js';

/** For {@link MessageSet.start}: each message keeps its own timestamp. */
export const OWN_TIMESTAMPS = Number.NaN;

export class MessageSet implements RecordSet {
  fault: FrameFault = '';
  /** Offset of the last message that was read or skipped; −1 before the first. */
  lastOffset = -1;
  readonly #views = new ViewOfBytes();
  #bytes: Uint8Array = new Uint8Array(0);
  #at = 0;
  #end = 0;
  #shift = 0;
  #timestamp = OWN_TIMESTAMPS;

  /**
   * Starts with the messages `bytes[start, end)`. `shift` is added to their offsets; `timestamp`, in milliseconds,
   * replaces theirs unless it is OWN_TIMESTAMPS.
   */
  start(bytes: Uint8Array, start: number, end: number, shift = 0, timestamp: number = OWN_TIMESTAMPS): void {
    this.fault = '';
    this.lastOffset = -1;
    this.#bytes = bytes;
    this.#at = start;
    this.#end = end;
    this.#shift = shift;
    this.#timestamp = timestamp;
  }

  next(record: StoredRecord, fromOffset: number): boolean {
    const view = this.#views.of(this.#bytes);
    while (this.#at < this.#end) {
      const at = this.#at;
      if (this.#end - at < MESSAGE_BYTES_MIN) return this.#fail('length');
      const messageEnd = at + LENGTH_COUNTS_FROM + view.getInt32(at + LENGTH_AT);
      if (messageEnd < at + MESSAGE_BYTES_MIN || messageEnd > this.#end) return this.#fail('length');
      if (view.getUint8(at + MAGIC_AT) > 1) return this.#fail('version');
      if ((view.getUint8(at + MESSAGE_ATTRIBUTES_AT) & CODEC_BITS) !== 0) return this.#fail('codec');
      const offset = readLong(view, at) + this.#shift;
      if (offset <= this.lastOffset) return this.#fail('order');
      this.lastOffset = offset;
      this.#at = messageEnd;
      if (offset < fromOffset) continue;
      record.bytes = this.#bytes;
      record.offset = offset;
      if (!readMessageFields(record, view, at, messageEnd)) return this.#fail('length');
      if (!Number.isNaN(this.#timestamp)) record.timestamp = this.#timestamp;
      return true;
    }
    return false;
  }

  #fail(fault: FrameFault): false {
    this.fault = fault;
    this.#at = this.#end;
    return false;
  }
}

/** Timestamp, key and value of the message `at`…`end` of the view; false if they don't fill it. */
export function readMessageFields(record: StoredRecord, view: DataView, at: number, end: number): boolean {
  const hasTimestamp = view.getUint8(at + MAGIC_AT) === 1;
  const keyAt = at + MESSAGE_TIMESTAMP_AT + (hasTimestamp ? 8 : 0);
  if (keyAt + 8 > end) return false;
  record.timestamp = hasTimestamp ? readLong(view, at + MESSAGE_TIMESTAMP_AT) : -1;
  record.keyBytes = view.getInt32(keyAt);
  record.keyStart = keyAt + 4;
  const valueAt = record.keyStart + Math.max(record.keyBytes, 0);
  if (record.keyBytes < -1 || valueAt + 4 > end) return false;
  record.valueBytes = view.getInt32(valueAt);
  record.valueStart = valueAt + 4;
  record.headerCount = 0;
  record.headerFieldsBytes = 0;
  return record.valueBytes >= -1 && record.valueStart + Math.max(record.valueBytes, 0) === end;
}
