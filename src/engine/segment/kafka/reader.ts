/**
 * Reads `kafka` segments: batches of magic 2 and messages of magic 0 and 1, which one file may mix (grammar:
 * `layout.ts`).
 *
 * A batch's offset range comes from its header, never from its last record. Compaction may remove that record, and a
 * reader that relied on it would read the same batch forever.
 *
 * In an unsealed file every checksum is verified, because a half-written batch may already have its full length
 * (`preallocate=true`). A last batch that is short or has a wrong checksum counts as not yet written. It is damage if
 * more data follows, and so is any fault in a batch with a correct checksum.
 */
import { BATCH_BYTES_MAX, FRAME_BYTES_MAX, OFFSET_MAX } from '../../../core/limits/limits.js';
import type { Batch, BatchDetails, BatchReader } from '../batch.js';
import { crc32Of, crc32cOf } from '../checksum.js';
import {
  FRAME_END,
  FRAME_OK,
  FRAME_TORN,
  type FrameFault,
  type FrameStatus,
  type ReaderOptions,
  needs,
  corrupt,
} from '../frame.js';
import { ViewOfBytes } from '../little-endian.js';
import { BatchRecords } from './batch-records.js';
import { gainsFromChecksum, unpackRecords } from './codecs.js';
import {
  BASE_TIMESTAMP_AT,
  BATCH_ATTRIBUTES_AT,
  BATCH_CRC_AT,
  CODEC_BITS,
  CONTROL_BIT,
  HEAD_BYTES,
  LAST_OFFSET_DELTA_AT,
  LEADER_EPOCH_AT,
  LENGTH_AT,
  LENGTH_COUNTS_FROM,
  LOG_APPEND_TIME_BIT,
  MAGIC_AT,
  MAX_TIMESTAMP_AT,
  MESSAGE_ATTRIBUTES_AT,
  MESSAGE_BYTES_MIN,
  MESSAGE_CRC_AT,
  PRODUCER_ID_AT,
  readLong,
  RECORD_COUNT_AT,
  RECORDS_AT,
  TRANSACTIONAL_BIT,
  writeLong,
} from './layout.js';
import { MessageSet, OWN_TIMESTAMPS, readMessageFields } from './message-set.js';
import { messageEndByFields } from './recognise.js';
import type { RecordSet } from './record-set.js';
import { PlainFrameWriter, plainFrameBytes, StoredRecord } from './stored-record.js';
import { AbortedBatches, outcomeOf } from './transactions.js';
import { UnpackedBytes } from '../unpacked-bytes.js';

const NO_RECORDS: RecordSet = { fault: '', next: () => false };

/** Makes a reader of Kafka's batches. */
export function kafkaReader(options: ReaderOptions): BatchReader {
  return new KafkaReader(options);
}

class KafkaReader implements BatchReader {
  readonly unpacks = true;
  readonly prefixBytes = 0;
  readonly batchBytesMin = MESSAGE_BYTES_MIN;
  readonly announcedOffset = -1;
  readonly hasUncheckedOffsets = true;
  readonly sifts = true;
  readonly describe = describeKafkaBatch;
  needed = 0;
  fault: FrameFault = '';
  readonly #isSealed: boolean;
  readonly #checksChecksums: boolean;
  readonly #mayLackChecksums: boolean;
  readonly #logStart: number;
  readonly #writtenOffset: number;
  readonly #batchBytesMax: number;
  readonly #aborted: AbortedBatches | null;
  readonly #reportsProducers: boolean;
  readonly #unpacked: UnpackedBytes;
  readonly #views = new ViewOfBytes();

  /** The header fields of the last batch read, for `unpack`. */
  #magic = 0;
  #codec = 0;
  readonly #fields = {
    firstOffset: 0,
    lastOffset: 0,
    recordCount: 0,
    baseTimestamp: 0,
    maxTimestamp: 0,
    isLogAppendTime: false,
  };
  /** The offset shift and timestamp for the inner messages of a compressed message. */
  #offsetShift = 0;
  #setTimestamp = OWN_TIMESTAMPS;

  readonly #batchRecords = new BatchRecords();
  readonly #messageSet = new MessageSet();
  #records: RecordSet = NO_RECORDS;
  #fromOffset = 0;
  /** The next record to be written, its frame size, and whether there is one. */
  readonly #record = new StoredRecord();
  #frameBytes = 0;
  #hasRecord = false;
  readonly #writer = new PlainFrameWriter();

  constructor(options: ReaderOptions) {
    this.#isSealed = options.sealed;
    this.#checksChecksums = options.verifyChecksums || !options.sealed;
    this.#mayLackChecksums = options.mayLackChecksums === true && options.sealed;
    this.#logStart = options.logStart ?? 0;
    this.#writtenOffset = options.writtenOffset ?? -Infinity;
    this.#batchBytesMax = options.batchBytesMax ?? BATCH_BYTES_MAX;
    this.#aborted = options.aborted === undefined ? null : new AbortedBatches(options.aborted);
    this.#reportsProducers = options.reportsProducers === true;
    this.#unpacked = options.unpacked ?? new UnpackedBytes(options.kernel);
  }

  readPrefix(): FrameStatus {
    return FRAME_OK;
  }

  read(bytes: Uint8Array, at: number, end: number, left: number, batch: Batch): FrameStatus {
    batch.start = at;
    if (left === 0) return FRAME_END;
    const head = Math.min(HEAD_BYTES, left);
    if (end - at < head) return needs(batch, head);
    // A preallocated file ends in zeros, up to gigabytes of them.
    if (!this.#isSealed && isZero(bytes, at, at + head)) return FRAME_END;
    if (left < HEAD_BYTES) return FRAME_TORN;
    const view = this.#views.of(bytes);
    const batchBytes = LENGTH_COUNTS_FROM + view.getInt32(at + LENGTH_AT);
    if (batchBytes > FRAME_BYTES_MAX) return corrupt(batch, 'length');
    if (batchBytes > left) {
      if (this.#isSealed) return FRAME_TORN;
      return left > end - at ? needs(batch, left) : unfinished(bytes, at + left, batch);
    }
    if (batchBytes > end - at) return needs(batch, batchBytes);
    batch.next = at + batchBytes;
    this.#magic = view.getUint8(at + MAGIC_AT);
    if (this.#magic > 2) return corrupt(batch, 'version');
    const fault = this.#checkBytes(bytes, view, batch);
    if (fault === '') {
      const content = this.#magic === 2 ? this.#readBatch(view, batch) : this.#readMessage(bytes, view, batch);
      return content === '' ? FRAME_OK : corrupt(batch, content);
    }
    if (this.#isSealed || readLong(view, at) <= this.#writtenOffset) return corrupt(batch, fault);
    // A batch that is still being written is followed only by zeros or the end of the file.
    const behind = Math.max(batchBytes, HEAD_BYTES);
    const seen = Math.min(behind + HEAD_BYTES, left);
    if (seen > end - at) return needs(batch, seen);
    return isZero(bytes, at + behind, at + seen) ? unfinished(bytes, at + seen, batch) : corrupt(batch, fault);
  }

  writeRun(
    bytes: Uint8Array,
    at: number,
    end: number,
    enough: number,
    capacity: number,
    offset: number,
    offsetEnd: number,
  ): number {
    const { kernel } = this.#unpacked;
    if (bytes !== kernel?.packed || offset < this.#logStart) return 0;
    const { byteOffset } = bytes;
    const oddAttributes =
      this.#aborted === null && !this.#reportsProducers ? CONTROL_BIT : CONTROL_BIT | TRANSACTIONAL_BIT;
    return kernel.exports.writeKafkaBatches(
      byteOffset + at,
      byteOffset + end,
      enough,
      capacity,
      offset,
      offsetEnd,
      oddAttributes,
      this.#batchBytesMax,
      this.#checksChecksums,
      this.#mayLackChecksums,
    );
  }

  readInRun(bytes: Uint8Array, at: number, batch: Batch): void {
    const view = this.#views.of(bytes);
    batch.next = at + LENGTH_COUNTS_FROM + view.getInt32(at + LENGTH_AT);
    batch.lastOffset = readLong(view, at) + view.getInt32(at + LAST_OFFSET_DELTA_AT);
    batch.leaderEpoch = view.getInt32(at + LEADER_EPOCH_AT);
    batch.isLogAppendTime = (view.getInt16(at + BATCH_ATTRIBUTES_AT) & LOG_APPEND_TIME_BIT) !== 0;
  }

  /** Checks for the faults that a half-written batch can have: a wrong length or checksum. */
  #checkBytes(bytes: Uint8Array, view: DataView, { start, next, isVerified }: Batch): FrameFault {
    if (next - start < (this.#magic === 2 ? RECORDS_AT : MESSAGE_BYTES_MIN)) return 'length';
    if (isVerified || !this.#mustVerifyChecksum(view, start)) return '';
    return this.#fitsChecksum(bytes, view, start, next) ? '' : 'checksum';
  }

  /** True if the checksum of the batch at `start` must be verified. */
  #mustVerifyChecksum(view: DataView, start: number): boolean {
    const crcAt = start + (this.#magic === 2 ? BATCH_CRC_AT : MESSAGE_CRC_AT);
    return this.#checksChecksums && !(this.#mayLackChecksums && view.getInt32(crcAt) === 0);
  }

  #fitsChecksum(bytes: Uint8Array, view: DataView, start: number, next: number): boolean {
    const { kernel } = this.#unpacked;
    return this.#magic === 2
      ? crc32cOf(bytes, start + BATCH_ATTRIBUTES_AT, next, kernel) === view.getUint32(start + BATCH_CRC_AT)
      : crc32Of(bytes, start + MAGIC_AT, next) === view.getUint32(start + MESSAGE_CRC_AT);
  }

  #readBatch(view: DataView, batch: Batch): FrameFault {
    const at = batch.start;
    const attributes = view.getInt16(at + BATCH_ATTRIBUTES_AT);
    const fields = this.#fields;
    fields.firstOffset = readLong(view, at);
    fields.lastOffset = fields.firstOffset + view.getInt32(at + LAST_OFFSET_DELTA_AT);
    fields.recordCount = view.getInt32(at + RECORD_COUNT_AT);
    fields.baseTimestamp = readLong(view, at + BASE_TIMESTAMP_AT);
    fields.maxTimestamp = readLong(view, at + MAX_TIMESTAMP_AT);
    fields.isLogAppendTime = (attributes & LOG_APPEND_TIME_BIT) !== 0;
    this.#codec = attributes & CODEC_BITS;
    const { firstOffset, lastOffset, recordCount } = fields;
    if (firstOffset < 0 || lastOffset < firstOffset || lastOffset > OFFSET_MAX) return 'offset';
    if (recordCount < 0 || recordCount > lastOffset - firstOffset + 1) return 'count';
    batch.firstOffset = firstOffset;
    batch.lastOffset = lastOffset;
    batch.leaderEpoch = view.getInt32(at + LEADER_EPOCH_AT);
    batch.isLogAppendTime = fields.isLogAppendTime;
    const hasRecords = recordCount > 0 && lastOffset >= this.#logStart && (attributes & CONTROL_BIT) === 0;
    const isReported = hasRecords && this.#reportsProducers && (attributes & TRANSACTIONAL_BIT) !== 0;
    batch.producerId = isReported ? view.getBigInt64(at + PRODUCER_ID_AT) : undefined;
    batch.hasRecords = hasRecords && !this.#isAborted(attributes, view, at, firstOffset);
    return '';
  }

  #isAborted(attributes: number, view: DataView, at: number, firstOffset: number): boolean {
    if (this.#aborted === null || (attributes & TRANSACTIONAL_BIT) === 0) return false;
    return this.#aborted.has(view.getBigInt64(at + PRODUCER_ID_AT), firstOffset);
  }

  #readMessage(bytes: Uint8Array, view: DataView, batch: Batch): FrameFault {
    const at = batch.start;
    const offset = readLong(view, at);
    if (offset < 0 || offset > OFFSET_MAX) return 'offset';
    batch.firstOffset = offset;
    batch.lastOffset = offset;
    batch.hasRecords = offset >= this.#logStart;
    batch.producerId = undefined;
    this.#offsetShift = 0;
    this.#setTimestamp = OWN_TIMESTAMPS;
    const attributes = view.getUint8(at + MESSAGE_ATTRIBUTES_AT);
    batch.leaderEpoch = -1;
    batch.isLogAppendTime = this.#magic === 1 && (attributes & LOG_APPEND_TIME_BIT) !== 0;
    this.#codec = attributes & CODEC_BITS;
    return this.#codec === 0 ? '' : this.#readSet(bytes, view, batch);
  }

  /** Decompresses a message set, which is the only way to find its first offset. */
  #readSet(bytes: Uint8Array, view: DataView, batch: Batch): FrameFault {
    const record = this.#record;
    const set = this.#messageSet;
    if (!readMessageFields(record, view, batch.start, batch.next) || record.valueBytes < 0) return 'length';
    const valueEnd = record.valueStart + record.valueBytes;
    const setTimestamp = record.timestamp;
    const unpacked = this.#unpacked;
    const fault = unpackRecords(this.#codec, bytes, record.valueStart, valueEnd, this.#batchBytesMax, unpacked);
    if (fault !== '') return fault;
    set.start(unpacked.bytes, unpacked.start, unpacked.end);
    if (!set.next(record, 0)) return set.fault === '' ? 'count' : set.fault;
    const firstOffset = record.offset;
    set.next(record, Number.POSITIVE_INFINITY);
    if (set.fault !== '') return set.fault;
    this.#offsetShift = this.#magic === 0 ? 0 : batch.lastOffset - set.lastOffset;
    if (this.#offsetShift < 0 || set.lastOffset > batch.lastOffset) return 'offset';
    batch.firstOffset = firstOffset + this.#offsetShift;
    // Trust the inner offsets: in magic 0 the checksum covers them, but not the outer offset.
    batch.lastOffset = set.lastOffset + this.#offsetShift;
    if (batch.isLogAppendTime) this.#setTimestamp = setTimestamp;
    return '';
  }

  unpack(bytes: Uint8Array, batch: Batch, fromOffset: number): FrameFault {
    const unpacked = this.#unpacked;
    this.#fromOffset = Math.max(fromOffset, this.#logStart);
    if (this.#magic === 2 || this.#codec === 0) {
      const start = this.#magic === 2 ? batch.start + RECORDS_AT : batch.start;
      const view = this.#views.of(bytes);
      const isIntact =
        this.#mustVerifyChecksum(view, batch.start) ||
        (gainsFromChecksum(this.#codec) && this.#fitsChecksum(bytes, view, batch.start, batch.next));
      const fault = unpackRecords(this.#codec, bytes, start, batch.next, this.#batchBytesMax, unpacked, isIntact);
      if (fault !== '') return fault;
    }
    if (this.#magic === 2) {
      this.#batchRecords.start(unpacked.bytes, unpacked.start, unpacked.end, this.#fields);
      this.#records = this.#batchRecords;
    } else {
      const { bytes: set, start, end } = unpacked;
      this.#messageSet.start(set, start, end, this.#offsetShift, this.#setTimestamp);
      this.#records = this.#messageSet;
    }
    this.#hasRecord = false;
    this.fault = '';
    return '';
  }

  write(into: Uint8Array, at: number, end: number): number {
    this.needed = 0;
    let to = at;
    while (this.fault === '') {
      if (!this.#hasRecord) {
        to = this.#writeAhead(into, to, end);
        if (!this.#readRecord()) break;
      }
      if (this.#frameBytes > end - to) {
        if (to === at) this.needed = this.#frameBytes;
        break;
      }
      to = this.#writer.write(this.#record, into, to);
      this.#hasRecord = false;
    }
    return to;
  }

  /** Lets the WebAssembly kernel write the next records, if it can. Returns where their frames end. */
  #writeAhead(into: Uint8Array, at: number, end: number): number {
    const { kernel, bytes } = this.#unpacked;
    const isInKernel = into === kernel?.readBuffer && bytes.buffer === kernel.buffer;
    if (!isInKernel || this.#records !== this.#batchRecords) return at;
    return this.#batchRecords.writeAhead(kernel, at, end, this.#fromOffset);
  }

  /** Reads the next record and computes its frame size. Returns false at the end or on a fault. */
  #readRecord(): boolean {
    this.#hasRecord = this.#records.next(this.#record, this.#fromOffset);
    this.fault = this.#records.fault;
    if (!this.#hasRecord) return false;
    this.#frameBytes = plainFrameBytes(this.#record);
    // An empty header grows from two bytes to ten, so a record with millions of them can exceed the limit.
    if (this.#frameBytes <= FRAME_BYTES_MAX) return true;
    this.#hasRecord = false;
    this.fault = 'unpacked_size';
    return false;
  }
}

/** Returns the status of a batch that looks half-written. Only zeros follow `end`. */
function unfinished(bytes: Uint8Array, end: number, batch: Batch): FrameStatus {
  return hasWrongLength(bytes.subarray(batch.start, end)) ? corrupt(batch, 'length') : FRAME_TORN;
}

function isZero(bytes: Uint8Array, start: number, end: number): boolean {
  for (let at = start; at < end; at += 1) if (bytes[at] !== 0) return false;
  return true;
}

/** Bounds the work. Each try checksums the batch, and a payload may contain the searched bytes any number of times. */
const ENDS_TRIED_MAX = 16;

/**
 * True if `bytes`, which begin with a batch that seems unfinished, contain all of that batch and more.
 *
 * No checksum covers the length. If damage has made it larger, the batch seems to reach past the end of the file, just
 * as an unfinished one does, and hides every batch after it. But the damaged batch is all there, so its checksum
 * fits at its true end.
 */
function hasWrongLength(bytes: Uint8Array): boolean {
  if (bytes.length < MESSAGE_BYTES_MIN) return false;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  if (view.getUint8(MAGIC_AT) >= 2) return bytes.length > RECORDS_AT && endsBeforeNextOffset(bytes, view);
  const end = messageEndByFields(view);
  return end > 0 && end < bytes.length && crc32Of(bytes, MAGIC_AT, end) === view.getUint32(MESSAGE_CRC_AT);
}

/** The next batch begins with the next offset, so each occurrence of that number is a possible end. */
function endsBeforeNextOffset(bytes: Uint8Array, view: DataView): boolean {
  const nextOffset = new Uint8Array(8);
  writeLong(new DataView(nextOffset.buffer), 0, readLong(view, 0) + view.getInt32(LAST_OFFSET_DELTA_AT) + 1);
  const searched = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  let end = searched.indexOf(nextOffset, RECORDS_AT);
  for (let tried = 0; end >= 0 && tried < ENDS_TRIED_MAX; tried += 1) {
    if (crc32cOf(bytes, BATCH_ATTRIBUTES_AT, end) === view.getUint32(BATCH_CRC_AT)) return true;
    end = searched.indexOf(nextOffset, end + 1);
  }
  return false;
}

const CODEC_NAMES = ['none', 'gzip', 'snappy', 'lz4', 'zstd'];

/** Describes the batch at `batch.start` for `winnow inspect`. Its header was checked. */
function describeKafkaBatch(bytes: Uint8Array, { start, next }: Batch): BatchDetails {
  const view = new DataView(bytes.buffer, bytes.byteOffset + start, next - start);
  const magic = view.getUint8(MAGIC_AT);
  if (magic < 2) return { magic, codec: codecOf(view.getUint8(MESSAGE_ATTRIBUTES_AT)) };
  const attributes = view.getInt16(BATCH_ATTRIBUTES_AT);
  const details = { magic, codec: codecOf(attributes), records: view.getInt32(RECORD_COUNT_AT) };
  if ((attributes & TRANSACTIONAL_BIT) === 0) return details;
  return { ...details, transaction: { producerId: view.getBigInt64(PRODUCER_ID_AT), part: partOf(view, attributes) } };
}

function partOf(view: DataView, attributes: number): 'records' | 'commit' | 'abort' {
  if ((attributes & CONTROL_BIT) === 0) return 'records';
  return outcomeOf(view, 0, view.byteLength) ?? 'abort';
}

function codecOf(attributes: number): string {
  const codec = attributes & CODEC_BITS;
  return CODEC_NAMES[codec] ?? `unknown (${codec})`;
}
