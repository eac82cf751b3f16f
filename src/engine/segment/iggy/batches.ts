/**
 * Reads `iggy_batch`, the layout of Iggy 0.9 and later (docs/contract/formats.md §2). A batch is a header followed by
 * frames.
 *
 *   0  partition id u64                     52  1 where an idempotent producer follows, else 0; u8
 *   8  base offset u64                      56  producer id u64
 *  16  base timestamp u64, microseconds     64  epoch u16
 *  24  origin timestamp u64                 68  base sequence u32
 *  32  batch length u64, with this header   72  zeros
 *  40  batch checksum u64                  256  frames, back to back:
 *  48  number of records u32
 *
 *   0  checksum u64, XxHash3-64 of bytes 8…end        28  timestamp delta u32
 *   8  id u128                                         32  user headers length u32
 *  24  offset delta u32                                36  payload length u32
 *                                                      40  reserved u64, zero
 *                                                      48  payload, then user headers
 *
 * A record's offset is the base offset plus its offset delta. The first delta need not be 0, because a poll reply may
 * contain part of a stored batch. A record has the batch's timestamp; its timestamp delta applies only to the origin
 * timestamp.
 *
 * The batch checksum is XxHash3-64 of the header fields and the frames' checksums, so together they cover everything.
 * After 0.10, byte 52 may say that the frames are stored elsewhere. Such a batch has the fault `version`.
 */
import { BATCH_BYTES_MAX, OFFSET_MAX } from '../../../core/limits/limits.js';
import type { Batch, BatchDetails } from '../batch.js';
import { Checksums } from '../checksum.js';
import {
  CHECK_ALL,
  CHECK_SEAMS,
  CHECK_SET,
  type ChecksumRule,
  FRAME_CORRUPT,
  FRAME_END,
  FRAME_OK,
  FRAME_TORN,
  type FrameFault,
  type FrameStatus,
  type ReaderOptions,
  needs,
  corrupt,
} from '../frame.js';
import { readU53, ViewOfBytes } from '../little-endian.js';
import { followsOn, judgeBroken, judgeChecksumMismatch, type RecordFinder } from './crash.js';
import { FrameCopier } from './frame-copier.js';
import { checksOf } from './frames.js';
import { isTime } from './layout.js';
import type { CountableReader } from './polled.js';

/** Bytes of a batch header, and of the header of a frame in it. */
const BATCH_HEADER_BYTES = 256;
const FRAME_HEADER_BYTES = 48;
/** Position of the record count in a batch header. */
const RECORD_COUNT_AT = 48;

const TWO_POW_32 = 0x1_0000_0000;

/** From here to its end a batch header holds zeros. */
const ZEROS_AT = 72;
/** Says that fields of an idempotent producer follow. */
const HAS_PRODUCER = 1;

/** Faults that a crash can't cause if all checksums are verified, so the reader doesn't search for a next record. */
const FINAL_FAULTS: ReadonlySet<FrameFault> = new Set<FrameFault>([
  'order',
  'gap',
  'offset',
  'version',
  'unpacked_size',
]);

/** Makes a reader of batches. */
export function iggyBatchReader(options: ReaderOptions): CountableReader {
  return new IggyBatchReader(options);
}

class IggyBatchReader implements CountableReader, RecordFinder {
  readonly firstOffsetBytes = BATCH_HEADER_BYTES + FRAME_HEADER_BYTES;
  readonly unpacks = true;
  readonly prefixBytes = 0;
  readonly batchBytesMin = BATCH_HEADER_BYTES + FRAME_HEADER_BYTES;
  readonly headerBytes = BATCH_HEADER_BYTES + FRAME_HEADER_BYTES;
  readonly timeAt = 16;
  offsetAfter = 0;
  readonly announcedOffset = -1;
  readonly fault = '';
  readonly #options: ReaderOptions;
  readonly #checks: ChecksumRule;
  readonly #bytesMax: number;
  readonly #checksums: Checksums;
  readonly #views = new ViewOfBytes();
  readonly #copier = new FrameCopier({
    headerBytes: FRAME_HEADER_BYTES,
    lengthsAt: 32,
    writeFields: (view, from, into, to) => this.#writeFields(view, from, into, to),
  });
  /** Where the unpacked batch starts. */
  #batchStart = 0;
  /** Offset deltas of the first and last record of the batch that `#findFault` checked last. */
  #firstDelta = 0;
  #lastDelta = 0;
  /** Where the last frame of that batch starts. */
  #lastFrame = 0;

  constructor(options: ReaderOptions) {
    this.#options = options;
    this.#checks = checksOf(options);
    this.#bytesMax = options.batchBytesMax ?? BATCH_BYTES_MAX;
    this.#checksums = new Checksums(options.kernel);
  }

  get needed(): number {
    return this.#copier.needed;
  }

  readPrefix(): FrameStatus {
    return FRAME_OK;
  }

  firstOffsetAt(bytes: Uint8Array, at: number): number {
    return this.offsetAt(this.#views.of(bytes), at);
  }

  offsetAt(view: DataView, at: number): number {
    return readU53(view, at + 8) + view.getUint32(at + BATCH_HEADER_BYTES + 24, true);
  }

  read(bytes: Uint8Array, at: number, end: number, left: number, batch: Batch): FrameStatus {
    const view = this.#views.of(bytes);
    batch.start = at;
    batch.fault = 'torn';
    const status = this.#parse(view, bytes, at, end, left, batch);
    const isFinal = this.#checks === CHECK_ALL && FINAL_FAULTS.has(batch.fault);
    const isBroken = status === FRAME_TORN || (status === FRAME_CORRUPT && !isFinal);
    if (!isBroken || this.#options.isReply === true) return status;
    return judgeBroken(this, view, bytes, at, end, left, this.#options, batch);
  }

  describe(bytes: Uint8Array, batch: Batch): BatchDetails {
    return { codec: 'none', records: this.#views.of(bytes).getUint32(batch.start + RECORD_COUNT_AT, true) };
  }

  unpack(bytes: Uint8Array, batch: Batch, fromOffset: number): FrameFault {
    const view = this.#views.of(bytes);
    const baseOffset = readU53(view, batch.start + 8);
    let at = batch.start + BATCH_HEADER_BYTES;
    while (at < batch.next && baseOffset + view.getUint32(at + 24, true) < fromOffset) at += frameBytes(view, at);
    this.#batchStart = batch.start;
    this.#copier.begin(bytes, at, batch.next);
    return '';
  }

  write(into: Uint8Array, at: number, end: number): number {
    return this.#copier.write(into, at, end);
  }

  sizeAt(view: DataView, at: number): number {
    const size = readU53(view, at + 32);
    return size >= this.batchBytesMin && size <= this.#bytesMax && isBatchHeader(view, at) ? size : 0;
  }

  isWhole(view: DataView, bytes: Uint8Array, at: number, end: number): boolean {
    return this.#findFault(view, bytes, at, end, true) === '';
  }

  #parse(view: DataView, bytes: Uint8Array, at: number, end: number, left: number, batch: Batch): FrameStatus {
    if (left === 0) return FRAME_END;
    if (left < BATCH_HEADER_BYTES) return FRAME_TORN;
    if (end - at < BATCH_HEADER_BYTES) return needs(batch, BATCH_HEADER_BYTES);
    // A newer batch may have a different layout, so don't read its other fields.
    if (view.getUint8(at + 52) > HAS_PRODUCER && isUncutHeader(view, at)) return corrupt(batch, 'version');
    const size = readU53(view, at + 32);
    if (size < this.batchBytesMin) return corrupt(batch, 'length');
    if (size > this.#bytesMax) return corrupt(batch, isUncutHeader(view, at) ? 'unpacked_size' : 'length');
    if (size > left) return FRAME_TORN;
    if (size > end - at) return needs(batch, size);
    const fault = this.#findFault(view, bytes, at, at + size, this.#checks === CHECK_SET || this.#checks === CHECK_ALL);
    if (fault !== '') return corrupt(batch, fault);
    const baseOffset = readU53(view, at + 8);
    batch.next = at + size;
    batch.firstOffset = baseOffset + this.#firstDelta;
    batch.lastOffset = baseOffset + this.#lastDelta;
    batch.hasRecords = true;
    this.offsetAfter = batch.lastOffset + 1;
    if (batch.lastOffset > OFFSET_MAX) return corrupt(batch, 'offset');
    const isAtSeam = this.#checks === CHECK_SEAMS && !followsOn(this, view, at, end, batch);
    // A batch that was cut anywhere has lost its last frame.
    const mayBeCut = isAtSeam && !this.#matches(view, bytes, this.#lastFrame, this.#lastFrame + 8, batch.next);
    return mayBeCut ? judgeChecksumMismatch(this, view, at, end, left, batch) : FRAME_OK;
  }

  /** What is wrong with the batch that fills `bytes[at, end)`, or ''. */
  #findFault(view: DataView, bytes: Uint8Array, at: number, end: number, isChecked: boolean): FrameFault {
    let records = 0;
    let delta = -1;
    for (let frame = at + BATCH_HEADER_BYTES; frame < end;) {
      const size = end - frame < FRAME_HEADER_BYTES ? Infinity : frameBytes(view, frame);
      if (size > end - frame) return 'length';
      if (isChecked && !this.#matches(view, bytes, frame, frame + 8, frame + size)) return 'checksum';
      if (!isZero(view, frame + 40, frame + 48)) return isChecked ? 'version' : 'reserved';
      const before = delta;
      delta = view.getUint32(frame + 24, true);
      if (records === 0) this.#firstDelta = delta;
      else if (delta <= before) return 'order';
      else if (this.#options.isGapless === true && delta !== before + 1) return 'gap';
      records += 1;
      this.#lastFrame = frame;
      frame += size;
    }
    this.#lastDelta = delta;
    if (records !== view.getUint32(at + RECORD_COUNT_AT, true)) return 'count';
    // If the records are intact, a non-zero reserved field comes from a newer server.
    if (!hasZeros(view, at)) return isChecked ? 'version' : 'reserved';
    return isChecked && !this.#hasBatchChecksum(view, bytes, at, end, records) ? 'checksum' : '';
  }

  #writeFields(view: DataView, from: number, into: DataView, to: number): void {
    const batch = this.#batchStart;
    for (let i = 8; i < 24; i += 4) into.setUint32(to + i, view.getUint32(from + i, true), true);
    const offset = readU53(view, batch + 8) + view.getUint32(from + 24, true);
    into.setUint32(to + 24, offset, true);
    into.setUint32(to + 28, offset / TWO_POW_32, true);
    into.setUint32(to + 32, view.getUint32(batch + 16, true), true);
    into.setUint32(to + 36, view.getUint32(batch + 20, true), true);
    const originLow = view.getUint32(batch + 24, true) + view.getUint32(from + 28, true);
    into.setUint32(to + 40, originLow, true);
    into.setUint32(to + 44, view.getUint32(batch + 28, true) + Number(originLow >= TWO_POW_32), true);
  }

  /**
   * Verifies the checksum at `at` against `bytes[start, end)`. An unset one is accepted, except in a broker's folder.
   */
  #matches(view: DataView, bytes: Uint8Array, at: number, start: number, end: number): boolean {
    const low = view.getUint32(at, true);
    const high = view.getUint32(at + 4, true);
    if ((low | high) === 0) return this.#checks !== CHECK_ALL;
    return this.#checksums.match(bytes, start, end, high, low);
  }

  /** Compares the checksum of the whole batch: over the fields of its header, then the checksum of each frame. */
  #hasBatchChecksum(view: DataView, bytes: Uint8Array, at: number, end: number, records: number): boolean {
    const covered = this.#checksums.scratch(FIELDS_BYTES_MAX + 8 * records);
    let length = 0;
    for (const [start, fieldsEnd] of view.getUint8(at + 52) === HAS_PRODUCER ? PRODUCER_FIELDS : FIELDS) {
      for (let from = at + start; from < at + fieldsEnd; from += 1) covered[length++] = bytes[from]!;
    }
    for (let frame = at + BATCH_HEADER_BYTES; frame < end; frame += frameBytes(view, frame)) {
      for (let from = frame; from < frame + 8; from += 1) covered[length++] = bytes[from]!;
    }
    return this.#checksums.match(covered, 0, length, view.getUint32(at + 44, true), view.getUint32(at + 40, true));
  }
}

/** Parts of the batch header that its checksum covers, in this order. */
const FIELDS = [
  [0, 40],
  [48, 52],
] as const;
const PRODUCER_FIELDS = [...FIELDS, [52, 53], [56, 66], [68, 72]] as const;
const FIELDS_BYTES_MAX = 64;

/** Size of the frame at `at`. */
function frameBytes(view: DataView, at: number): number {
  return FRAME_HEADER_BYTES + view.getUint32(at + 32, true) + view.getUint32(at + 36, true);
}

/** True if a batch header may be at `at`, whatever its checksum says. */
function isBatchHeader(view: DataView, at: number): boolean {
  return isTime(view, at + 16) && isZero(view, at + ZEROS_AT, at + BATCH_HEADER_BYTES);
}

/** Also checks the origin timestamp, because a few torn bytes and the header after them can pass `isBatchHeader`. */
function isUncutHeader(view: DataView, at: number): boolean {
  return isBatchHeader(view, at) && (isTime(view, at + 24) || view.getUint32(at + 28, true) === 0);
}

/** True if all reserved fields of the batch header are zero. */
function hasZeros(view: DataView, at: number): boolean {
  const flag = view.getUint32(at + 52, true);
  const isUnused = flag === HAS_PRODUCER ? view.getUint16(at + 66, true) === 0 : isZero(view, at + 52, at + ZEROS_AT);
  return isUnused && isZero(view, at + ZEROS_AT, at + BATCH_HEADER_BYTES);
}

function isZero(view: DataView, start: number, end: number): boolean {
  let bits = 0;
  for (let at = start; at < end; at += 4) bits |= view.getUint32(at, true);
  return bits === 0;
}
