/**
 * Reads `iggy_polled`, the body of a poll reply (docs/contract/formats.md §1).
 *
 *   0  partition id u32
 *   4  current offset u64: the partition's highest offset
 *  12  count u32
 *  16  since protocol 0.12.2: incarnation of the partition, generation of its owner, last change of metadata; u64 each
 *
 * The records follow in the server's storage layout. A body is always sealed. It is corrupt if its prefix is
 * incomplete, names another partition or has the wrong count. An extra record is reported at its first byte (or its
 * batch's), and a missing one at the end of the body.
 */
import { OFFSET_MAX } from '../../../core/limits/limits.js';
import {
  type ChecksumRule,
  FRAME_CORRUPT,
  FRAME_END,
  FRAME_OK,
  type Frame,
  type FrameFault,
  type FrameReader,
  type FrameStatus,
  type ReaderOptions,
} from '../frame.js';
import type { SegmentHead } from '../head.js';
import { readU32 } from '../little-endian.js';
import type { Batch, BatchReader } from '../batch.js';
import { FrameRules, IGGY_HEADER_BYTES } from './frames.js';

/** Bytes before the first record, unless the server speaks protocol 0.12.2. */
export const POLLED_PREFIX_BYTES = 16;

const TWO_POW_32 = 0x1_0000_0000;

/** What a prefix says. */
class Prefix {
  announcedOffset = -1;
  count = 0;
  readonly #bytes: number;
  readonly #partitionId: number;

  constructor(bytes: number, partitionId: number) {
    this.#bytes = bytes;
    this.#partitionId = partitionId;
  }

  /** Reads the prefix in `bytes[0, end)`, and returns why it is wrong, or ''. */
  read(bytes: Uint8Array, end: number): FrameFault {
    if (end < this.#bytes) return 'prefix';
    if (readU32(bytes, 0) !== this.#partitionId) return 'partition';
    const currentOffset = readU32(bytes, 8) * TWO_POW_32 + readU32(bytes, 4);
    if (currentOffset > OFFSET_MAX) return 'offset';
    this.announcedOffset = currentOffset;
    this.count = readU32(bytes, 12);
    return '';
  }
}

/** Creates a reader for a body whose frames need no conversion. */
export function iggyPolledReader(options: ReaderOptions): FrameReader {
  return new IggyPolledReader(options);
}

class IggyPolledReader implements FrameReader {
  readonly frameBytesMin = IGGY_HEADER_BYTES;
  readonly prefixBytes = POLLED_PREFIX_BYTES;
  // The count is checked against the frames, so a reader has to know how many came before.
  readonly isSeekable = false;
  ordinal = 0;
  readonly #prefix: Prefix;
  readonly #rules: FrameRules;

  constructor(options: ReaderOptions) {
    this.#prefix = new Prefix(POLLED_PREFIX_BYTES, options.partitionId);
    this.#rules = new FrameRules(IGGY_HEADER_BYTES, options);
  }

  get checks(): ChecksumRule {
    return this.#rules.checks;
  }

  get announcedOffset(): number {
    return this.#prefix.announcedOffset;
  }

  get framesAhead(): number {
    return Math.max(0, this.#prefix.count - this.ordinal);
  }

  readPrefix(bytes: Uint8Array, end: number, frame: Frame): FrameStatus {
    frame.frameStart = 0;
    frame.fault = this.#prefix.read(bytes, end);
    return frame.fault === '' ? FRAME_OK : FRAME_CORRUPT;
  }

  restart(ordinal: number): void {
    this.ordinal = ordinal;
  }

  read(bytes: Uint8Array, at: number, end: number, left: number, frame: Frame): FrameStatus {
    const isCountRight = left > 0 ? this.ordinal < this.#prefix.count : this.ordinal === this.#prefix.count;
    if (!isCountRight) {
      frame.frameStart = at;
      frame.fault = 'count';
      return FRAME_CORRUPT;
    }
    const status = this.#rules.read(bytes, at, end, left, frame);
    if (status === FRAME_OK) this.ordinal += 1;
    return status;
  }
}

/** A reader that can get a batch's first offset without having the whole batch. */
export interface CountableReader extends BatchReader {
  /** How many bytes of a batch `firstOffsetAt` needs. */
  readonly firstOffsetBytes: number;
  firstOffsetAt(bytes: Uint8Array, at: number): number;
}

/** Creates a reader for a body that needs unpacking. `records` reads the part after the prefix. */
export function iggyPolledBatchReader(
  prefixBytes: number,
  records: CountableReader,
  options: ReaderOptions,
): BatchReader {
  return new IggyPolledBatchReader(prefixBytes, records, options.partitionId);
}

/**
 * A reader may begin in the middle of a body, so it can't count records. Since Iggy's offsets have no gaps, the first
 * one and the count give the last: each batch is compared with that.
 */
class IggyPolledBatchReader implements BatchReader {
  readonly unpacks = true;
  readonly prefixBytes: number;
  readonly batchBytesMin: number;
  readonly #prefix: Prefix;
  readonly #records: CountableReader;
  /** Offset after the last record of the body; −1 if no record begins in it. */
  #endOffset = -1;

  constructor(prefixBytes: number, records: CountableReader, partitionId: number) {
    this.prefixBytes = prefixBytes;
    this.batchBytesMin = records.batchBytesMin;
    this.#prefix = new Prefix(prefixBytes, partitionId);
    this.#records = records;
  }

  get announcedOffset(): number {
    return this.#prefix.announcedOffset;
  }

  get needed(): number {
    return this.#records.needed;
  }

  get fault(): FrameFault {
    return this.#records.fault;
  }

  readPrefix(bytes: Uint8Array, end: number, batch: Batch): FrameStatus {
    batch.start = 0;
    batch.fault = this.#prefix.read(bytes, end);
    if (batch.fault !== '') return FRAME_CORRUPT;
    const hasRecords = this.prefixBytes + this.#records.firstOffsetBytes <= end;
    this.#endOffset = hasRecords ? this.#records.firstOffsetAt(bytes, this.prefixBytes) + this.#prefix.count : -1;
    return FRAME_OK;
  }

  read(bytes: Uint8Array, at: number, end: number, left: number, batch: Batch): FrameStatus {
    const status = this.#records.read(bytes, at, end, left, batch);
    if (this.#hasCount(status, batch, at + left)) return status;
    batch.fault = 'count';
    return FRAME_CORRUPT;
  }

  unpack(bytes: Uint8Array, batch: Batch, fromOffset: number): FrameFault {
    return this.#records.unpack(bytes, batch, fromOffset);
  }

  write(into: Uint8Array, at: number, end: number): number {
    return this.#records.write(into, at, end);
  }

  /** False if the body ends at `bodyEnd` with a record too few, or `batch` has one too many. */
  #hasCount(status: FrameStatus, batch: Batch, bodyEnd: number): boolean {
    if (status === FRAME_END) return this.#endOffset >= 0 || this.#prefix.count === 0;
    if (status !== FRAME_OK) return true;
    const next = batch.lastOffset + 1;
    return batch.next === bodyEnd ? next === this.#endOffset : next < this.#endOffset;
  }
}

/** The partition that a poll reply names; 0 if the reply is too short to name one. */
export function polledPartition({ bytes }: SegmentHead): number {
  return bytes.length >= 4 ? readU32(bytes, 0) : 0;
}
