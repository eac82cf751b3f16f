/**
 * Reader of `iggy` segments: message frames back to back (docs/contract/formats.md §1, torn tail:
 * docs/contract/scan-protocol.md §1).
 *
 *   0  checksum u64, XxHash3-64 of bytes 8…end; 0 = not set
 *   8  id u128
 *  24  offset u64
 *  32  timestamp u64, microseconds
 *  40  origin timestamp u64, microseconds
 *  48  user headers length u32
 *  52  payload length u32
 *  56  reserved u64, zero
 *  64  payload, then user headers
 *
 * Checks are in this order: length, presence in full, reserved, offset, checksum. So a frame that is not there in full
 * is torn whatever else its header says: a header half overwritten by the next append must not look like damage.
 */
import { FRAME_BYTES_MAX, OFFSET_MAX } from '../../../core/limits/limits.js';
import { Checksums } from '../checksum.js';
import {
  CHECK_ALL,
  CHECK_NONE,
  CHECK_SEAMS,
  CHECK_SET,
  type ChecksumRule,
  FRAME_CORRUPT,
  FRAME_END,
  FRAME_NEEDS_BYTES,
  FRAME_OK,
  FRAME_TORN,
  type Frame,
  type FrameReader,
  type FrameStatus,
  type ReaderOptions,
  corrupt,
} from '../frame.js';
import { readU53, readU64, ViewOfBytes } from '../little-endian.js';
import { isTime } from './layout.js';
import { followsOn, judgeBroken, judgeChecksumMismatch, type RecordFinder } from './crash.js';

/** Bytes of a frame header; before server 0.7 it had no reserved field. */
export const IGGY_HEADER_BYTES = 64;
export const EARLY_HEADER_BYTES = 56;

/** Parses and checks the frames of one segment. */
export class FrameRules implements RecordFinder {
  readonly headerBytes: number;
  readonly timeAt = 32;
  offsetAfter = 0;
  /** Which checksums are compared. */
  readonly checks: ChecksumRule;
  readonly #options: ReaderOptions;
  readonly #checksums: Checksums;
  readonly #views = new ViewOfBytes();

  constructor(headerBytes: number, options: ReaderOptions) {
    this.headerBytes = headerBytes;
    this.checks = checksOf(options);
    this.#options = options;
    this.#checksums = new Checksums(options.kernel);
  }

  /** Reads one frame, or returns why there is none. See {@link FrameReader.read}. */
  read(bytes: Uint8Array, at: number, end: number, left: number, frame: Frame): FrameStatus {
    const status = this.parse(bytes, at, end, left, frame);
    if (this.#options.isReply === true || (status !== FRAME_TORN && status !== FRAME_CORRUPT)) return status;
    const view = this.#views.of(bytes);
    if (status === FRAME_TORN) {
      frame.fault = 'torn';
    } else if (frame.fault === 'reserved' && this.isWhole(view, bytes, at, at + this.#frameBytes(view, at))) {
      // The checksum is correct, so a newer server set the reserved field.
      return corrupt(frame, this.checks === CHECK_ALL ? 'version' : 'reserved');
    }
    return judgeBroken(this, view, bytes, at, end, left, this.#options, frame);
  }

  /** Like `read`, but doesn't search past a broken frame. */
  parse(bytes: Uint8Array, at: number, end: number, left: number, frame: Frame): FrameStatus {
    const view = this.#views.of(bytes);
    const { headerBytes } = this;
    frame.frameStart = at;
    if (left === 0) return FRAME_END;
    if (left < headerBytes) return FRAME_TORN;
    if (end - at < headerBytes) {
      frame.needed = headerBytes;
      return FRAME_NEEDS_BYTES;
    }
    const frameBytes = this.#frameBytes(view, at);
    if (frameBytes > FRAME_BYTES_MAX) return corrupt(frame, 'length');
    if (frameBytes > left) return FRAME_TORN;
    if (frameBytes > end - at) {
      frame.needed = frameBytes;
      return FRAME_NEEDS_BYTES;
    }
    if (!this.#hasZeros(view, at)) return corrupt(frame, 'reserved');
    const offset = readU53(view, at + 24);
    if (offset > OFFSET_MAX) return corrupt(frame, 'offset');
    const isSet = (view.getUint32(at, true) | view.getUint32(at + 4, true)) !== 0;
    if (this.checks === CHECK_SET || this.checks === CHECK_ALL) {
      const isGood = isSet ? this.isWhole(view, bytes, at, at + frameBytes) : this.checks === CHECK_SET;
      if (!isGood) return corrupt(frame, 'checksum');
    }
    frame.offset = offset;
    frame.timestampLow = view.getUint32(at + 32, true);
    frame.timestampHigh = view.getUint32(at + 36, true);
    frame.payloadStart = at + headerBytes;
    frame.payloadEnd = frame.payloadStart + view.getUint32(at + 52, true);
    frame.headersStart = frame.payloadEnd;
    frame.headersEnd = at + frameBytes;
    frame.frameEnd = frame.headersEnd;
    frame.next = frame.headersEnd;
    this.offsetAfter = offset + 1;
    const isAtSeam = this.checks === CHECK_SEAMS && isSet && !followsOn(this, view, at, end, frame);
    if (!isAtSeam || this.isWhole(view, bytes, at, frame.next)) return FRAME_OK;
    return judgeChecksumMismatch(this, view, at, end, left, frame);
  }

  sizeAt(view: DataView, at: number): number {
    const size = this.#frameBytes(view, at);
    const isPossible = size <= FRAME_BYTES_MAX && isTime(view, at + 32) && this.#hasZeros(view, at);
    return isPossible && (view.getUint32(at, true) | view.getUint32(at + 4, true)) !== 0 ? size : 0;
  }

  isWhole(view: DataView, bytes: Uint8Array, at: number, end: number): boolean {
    return this.#checksums.match(bytes, at + 8, end, view.getUint32(at + 4, true), view.getUint32(at, true));
  }

  offsetAt(view: DataView, at: number): number {
    return readU53(view, at + 24);
  }

  /** Size of the frame at `at` by its lengths: both are u32, so the sum is an exact number below 2^34. */
  #frameBytes(view: DataView, at: number): number {
    return this.headerBytes + view.getUint32(at + 48, true) + view.getUint32(at + 52, true);
  }

  /** True if the reserved field is zero, or there is none. */
  #hasZeros(view: DataView, at: number): boolean {
    return (
      this.headerBytes === EARLY_HEADER_BYTES || (view.getUint32(at + 56, true) | view.getUint32(at + 60, true)) === 0
    );
  }
}

/** Which checksums the options ask for. */
export function checksOf({ verifyChecksums, isGapless, isReply }: ReaderOptions): ChecksumRule {
  if (isGapless === true) return CHECK_ALL;
  if (verifyChecksums) return CHECK_SET;
  return isReply === true ? CHECK_NONE : CHECK_SEAMS;
}

/** Makes a reader of `iggy` frames. */
export function iggyReader(options: ReaderOptions): FrameReader {
  return new IggyReader(options);
}

class IggyReader implements FrameReader {
  readonly frameBytesMin = IGGY_HEADER_BYTES;
  readonly prefixBytes = 0;
  readonly isSeekable = true;
  readonly announcedOffset = -1;
  readonly framesAhead = Number.POSITIVE_INFINITY;
  ordinal = 0;
  readonly #rules: FrameRules;

  constructor(options: ReaderOptions) {
    this.#rules = new FrameRules(IGGY_HEADER_BYTES, options);
  }

  get checks(): ChecksumRule {
    return this.#rules.checks;
  }

  readPrefix(): FrameStatus {
    return FRAME_OK;
  }

  restart(ordinal: number): void {
    this.ordinal = ordinal;
  }

  read(bytes: Uint8Array, at: number, end: number, left: number, frame: Frame): FrameStatus {
    const status = this.#rules.read(bytes, at, end, left, frame);
    if (status === FRAME_OK) this.ordinal += 1;
    return status;
  }
}

/** The header fields that a reply shows (docs/contract/scan-protocol.md §1 "A page"). */
export interface IggyIdentity {
  /** u128. */
  readonly id: bigint;
  /** Microseconds, u64. */
  readonly timestamp: bigint;
  /** Microseconds, u64. */
  readonly originTimestamp: bigint;
}

/** Microseconds, u64, of the whole frame that starts at `frameStart`. */
export function readIggyTimestamp(bytes: Uint8Array, frameStart: number): bigint {
  return readU64(bytes, frameStart + 32);
}

/** Reads id and timestamps of the whole frame that starts at `frameStart`. Allocates: only for records delivered. */
export function readIggyIdentity(bytes: Uint8Array, frameStart: number): IggyIdentity {
  return {
    id: (readU64(bytes, frameStart + 16) << 64n) | readU64(bytes, frameStart + 8),
    timestamp: readIggyTimestamp(bytes, frameStart),
    originTimestamp: readU64(bytes, frameStart + 40),
  };
}
