/** The batches that a broker sent for one partition. Only their headers are read here; a worker unpacks the records. */
import { copyBytes } from '../../../core/copy-bytes.js';
import type { AbortedTransaction } from '../frame.js';
import {
  BATCH_ATTRIBUTES_AT,
  BATCH_CRC_AT,
  CONTROL_BIT,
  HEAD_BYTES,
  LAST_OFFSET_DELTA_AT,
  LENGTH_AT,
  LENGTH_COUNTS_FROM,
  MAGIC_AT,
  MESSAGE_CRC_AT,
  PRODUCER_ID_AT,
  readLong,
  RECORD_COUNT_AT,
  RECORDS_AT,
  TRANSACTIONAL_BIT,
} from './layout.js';
import { AbortedBatches, type AbortedFrom, OpenTransactions } from './transactions.js';
import { leaderEpochOf } from './filtered-batches.js';

/** `at` is always a batch's byte position. A message of magic 0 or 1 counts as one record, whatever it contains. */
export class FetchedBatches {
  /** The complete batches. A broker may truncate the last batch of a response, which is then left out. */
  readonly bytes: Uint8Array;
  /** True if a batch with an invalid length follows them. */
  readonly isBroken: boolean = false;
  /** The highest offset, or −1 without a batch. */
  readonly lastOffset: number = -1;
  readonly hasTransactions: boolean = false;
  readonly aborted: AbortedTransaction[];
  /** The offsets of each leader epoch. Old formats have none. */
  readonly epochs: { epoch: number; first: number; last: number }[] = [];
  private readonly view: DataView;
  private hidden: AbortedBatches | undefined;

  /** Stops before the first batch that begins at or after the offset `limit`, but always takes at least one batch. */
  constructor(records: Uint8Array, aborted: readonly AbortedFrom[], limit = Infinity) {
    this.view = new DataView(records.buffer, records.byteOffset, records.length);
    const open = aborted.length === 0 ? undefined : new OpenTransactions(aborted);
    let at = 0;
    let run: FetchedBatches['epochs'][number] | undefined;
    while (at + HEAD_BYTES <= records.length) {
      if (at > 0 && this.firstOffsetOf(at) >= limit) break;
      const end = this.endOf(at);
      this.isBroken = end < at + (this.isMessage(at) ? HEAD_BYTES : RECORDS_AT);
      if (this.isBroken || end > records.length) break;
      this.hasTransactions ||= this.has(at, TRANSACTIONAL_BIT);
      const epoch = this.leaderEpochOf(at);
      const last = this.lastOffsetOf(at);
      if (epoch === run?.epoch) run.last = last;
      else if (epoch >= 0) this.epochs.push((run = { epoch, first: this.firstOffsetOf(at), last }));
      this.lastOffset = Math.max(this.lastOffset, last);
      if (this.isMarker(at)) open?.endAt(this.producerOf(at)!, this.lastOffset);
      at = end;
    }
    this.aborted = open?.upTo(this.lastOffset) ?? [];
    this.bytes = new Uint8Array(records.buffer, records.byteOffset, at);
  }

  /** Copies parts that {@link follow} each other to `memory`, which has exactly their size. */
  static join(parts: readonly FetchedBatches[], memory: Uint8Array): FetchedBatches {
    let at = 0;
    for (const { bytes } of parts) {
      copyBytes(bytes, memory, at);
      at += bytes.length;
    }
    const joined = new FetchedBatches(memory, []);
    // A transaction that spans parts is listed for each. Its last entry, which reaches furthest, is the one that counts.
    for (const { aborted } of parts) for (const one of aborted) joined.aborted.push(one);
    return joined;
  }

  /** True if these batches begin after the last offset of `before`, and neither set is broken. */
  follow(before: FetchedBatches): boolean {
    return !before.isBroken && !this.isBroken && this.bytes.length > 0 && this.firstOffsetOf(0) > before.lastOffset;
  }

  endOf(at: number): number {
    return at + LENGTH_COUNTS_FROM + this.view.getInt32(at + LENGTH_AT);
  }

  firstOffsetOf(at: number): number {
    return readLong(this.view, at);
  }

  lastOffsetOf(at: number): number {
    return this.firstOffsetOf(at) + (this.isMessage(at) ? 0 : this.view.getInt32(at + LAST_OFFSET_DELTA_AT));
  }

  leaderEpochOf(at: number): number {
    return leaderEpochOf(this.view, at);
  }

  checksumOf(at: number): number {
    return this.view.getUint32(at + (this.isMessage(at) ? MESSAGE_CRC_AT : BATCH_CRC_AT));
  }

  /** The number of records in the batches that {@link hasRecords}. */
  countRecords(): number {
    let count = 0;
    for (let at = 0; at < this.bytes.length; at = this.endOf(at))
      if (this.hasRecords(at)) count += this.isMessage(at) ? 1 : this.view.getInt32(at + RECORD_COUNT_AT);
    return count;
  }

  /** False for a control batch, an empty one and an aborted one. */
  hasRecords(at: number): boolean {
    if (this.isMessage(at)) return true;
    if (this.view.getInt32(at + RECORD_COUNT_AT) === 0 || this.has(at, CONTROL_BIT)) return false;
    if (this.aborted.length === 0 || !this.has(at, TRANSACTIONAL_BIT)) return true;
    this.hidden ??= new AbortedBatches(this.aborted);
    return !this.hidden.has(this.view.getBigInt64(at + PRODUCER_ID_AT), this.firstOffsetOf(at));
  }

  /** True if both batches have the same bytes and the same visibility: neither or both of them {@link hasRecords}. */
  isSame(at: number, other: FetchedBatches, otherAt: number): boolean {
    const theirs = other.bytes.subarray(otherAt, other.endOf(otherAt));
    const isEqual = Buffer.compare(this.bytes.subarray(at, this.endOf(at)), theirs) === 0;
    return isEqual && this.hasRecords(at) === other.hasRecords(otherAt);
  }

  /** Copies the batches from `start` to `end`, so that they outlive the reply. */
  copy(start: number, end: number): FetchedBatches {
    const bytes = Buffer.allocUnsafeSlow(end - start);
    copyBytes(this.bytes.subarray(start, end), bytes, 0);
    const copy = new FetchedBatches(bytes, []);
    const first = this.firstOffsetOf(start);
    for (const one of this.aborted) {
      if (one.lastOffset >= first && one.firstOffset <= copy.lastOffset) copy.aborted.push(one);
    }
    return copy;
  }

  /** Returns the producer of a batch that is part of a transaction. */
  producerOf(at: number): bigint | undefined {
    return this.has(at, TRANSACTIONAL_BIT | CONTROL_BIT) ? this.view.getBigInt64(at + PRODUCER_ID_AT) : undefined;
  }

  isMarker(at: number): boolean {
    return this.has(at, CONTROL_BIT);
  }

  private has(at: number, attribute: number): boolean {
    return !this.isMessage(at) && (this.view.getInt16(at + BATCH_ATTRIBUTES_AT) & attribute) !== 0;
  }

  private isMessage(at: number): boolean {
    return this.view.getUint8(at + MAGIC_AT) < 2;
  }
}
