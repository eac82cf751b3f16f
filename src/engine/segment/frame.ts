/**
 * Defines a parsed frame (one record as a segment stores it), and the interface that a segment format implements to
 * read frames. A torn frame is one that the end of the segment cuts off. "The kernel" is Winnow's WebAssembly module.
 *
 * A reader does no I/O: it parses `bytes[at, end)` and returns a status. The caller (`source/frame-cursor.ts`) refills
 * the read buffer, checks that offsets increase, and decides whether a torn frame is the end of the visible records or
 * damage.
 *
 * Invariants: a reader never throws, stays within `at`…`end`, and checks every length before use. It allocates nothing
 * per frame, except that the checksum library creates a view and a bigint.
 */
import type { Kernel } from '../../core/kernel.js';
import type { UnpackedBytes } from './unpacked-bytes.js';

/** A whole frame was read into the `Frame`. */
export const FRAME_OK = 0;
/** The buffer ends inside a frame. Call again at `frameStart` with `needed` bytes, or the rest of the segment. */
export const FRAME_NEEDS_BYTES = 1;
/** Nothing is left: the segment ends exactly here. */
export const FRAME_END = 2;
/** The segment ends inside a frame (or frame header): torn if it is the last, unsealed segment, else corrupt. */
export const FRAME_TORN = 3;
/** The bytes aren't a valid frame. `Frame.fault` says why. */
export const FRAME_CORRUPT = 4;
/**
 * There is no record before `next`, only blank `ndjson` lines or bytes left by a crash. Check the clock and continue.
 */
export const FRAME_SKIPPED = 5;

export type FrameStatus = 0 | 1 | 2 | 3 | 4 | 5;

/**
 * Which checksums to verify. CHECK_SET verifies those that are set. CHECK_ALL also treats a missing checksum as wrong.
 * CHECK_SEAMS verifies a set checksum only where a crash may have cut the record off (`iggy/crash.ts`).
 */
export const CHECK_NONE = 0;
export const CHECK_SET = 1;
export const CHECK_ALL = 2;
export const CHECK_SEAMS = 3;

export type ChecksumRule = 0 | 1 | 2 | 3;

/**
 * Why a frame or batch is invalid or out of place. `frame-fault.ts` describes each value.
 *
 * `prefix` and `partition` occur only in poll replies, `gap` only in gapless logs, and `torn` only if the tail may not
 * be torn.
 */
export type FrameFault =
  | ''
  | 'length'
  | 'reserved'
  | 'offset'
  | 'checksum'
  | 'prefix'
  | 'partition'
  | 'count'
  | 'order'
  | 'overlap'
  | 'gap'
  | 'name'
  | 'torn'
  | 'shrunk'
  | 'version'
  | 'codec'
  | 'compressed'
  | 'unpacked_size';

/**
 * One frame's place and fields; positions are in the buffer handed to the reader, half-open. Reused for every record.
 */
export class Frame {
  offset = 0;
  /** Microseconds, split because u64 does not fit a number: value = high × 2^32 + low. 0 for `ndjson`. */
  timestampHigh = 0;
  timestampLow = 0;
  /**
   * Position of the stored frame's first byte. It is set with every status but SKIPPED, so that a corrupt or torn frame
   * can be located. For `ndjson` it comes after any blank lines.
   */
  frameStart = 0;
  frameEnd = 0;
  payloadStart = 0;
  payloadEnd = 0;
  /** User header block; empty (`headersStart === headersEnd`) if there is none. */
  headersStart = 0;
  headersEnd = 0;
  /** After FRAME_NEEDS_BYTES: how many bytes from `frameStart` are needed to get further; may exceed what is left. */
  needed = 0;
  /** Why the frame is invalid. Only meaningful after FRAME_CORRUPT. */
  fault: FrameFault = '';
  /** Where the next read starts: at `frameEnd`, or for `ndjson` after the line break. */
  next = 0;
  /**
   * Flags from `core/record/record-marks.ts`, such as a null payload. 0 for frames that are read straight from a file.
   */
  marks = 0;
  /** After FRAME_SKIPPED: how many of the skipped bytes a crash left behind. Pages report them as `torn_bytes`. */
  tornBytes = 0;
  /** Set before `read`: the offset that the next record of a gapless segment must have, or −1 if unknown. */
  expectedOffset = -1;
}

/** A transaction that was aborted: its records, of one producer, are left out of `committed` reads. */
export interface AbortedTransaction {
  /** An i64. */
  readonly producerId: bigint | number;
  readonly firstOffset: number;
  readonly lastOffset: number;
}

/** What a reader has to know of its segment and request. */
export interface ReaderOptions {
  /** The expected partition, a u32. Only `iggy_polled` segments store a partition id to check against it. */
  readonly partitionId: number;
  /** `ndjson`: offset of the first non-blank line, 0…2^53−1. */
  readonly baseOffset: number;
  /** `ndjson`: in a sealed segment, any last line without a newline is a record. */
  readonly sealed: boolean;
  /**
   * `ndjson`: reads lines as `winnow grep` shows them. Blank lines take an offset too, a byte order mark is dropped
   * before any line, and a frame keeps the carriage return after its payload.
   */
  readonly numbersLines?: boolean | undefined;
  /** Verify checksums that are set. */
  readonly verifyChecksums: boolean;
  /** `kafka`: in a sealed segment, a CRC of 0 counts as not set, so a caller that builds batches may omit the CRC. */
  readonly mayLackChecksums?: boolean | undefined;
  /**
   * `kafka`: batches up to this offset are known to have been written. If such a batch has its full length, a wrong
   * checksum means corruption rather than an unfinished write.
   */
  readonly writtenOffset?: number;
  /**
   * True for a file in the data folder of a broker whose offsets have no gaps (Iggy). Every checksum must then be set.
   */
  readonly isGapless?: boolean;
  /** True if the bytes are a broker's reply to a poll. Unlike a file, a reply has no partial records from a crash. */
  readonly isReply?: boolean;
  /** Speeds up checksums of bytes that are in the kernel's memory. */
  readonly kernel?: Kernel | undefined;
  /** Lowest offset that exists: what lies below it was deleted, although the file still holds it. Default 0. */
  readonly logStart?: number;
  /** Transactions to leave out; absent or empty for none. */
  readonly aborted?: readonly AbortedTransaction[];
  /** `kafka`: true to report the producer of each transactional batch, so that the caller can look for its marker. */
  readonly reportsProducers?: boolean;
  /** The buffer for decompressed batches, used by one reader at a time. By default the reader makes its own. */
  readonly unpacked?: UnpackedBytes;
  /** Most bytes that one batch may unpack to; default BATCH_BYTES_MAX. */
  readonly batchBytesMax?: number;
}

/**
 * Reads frames of one format in one segment. The only state is `ordinal`, the number of frames before the next one, so
 * that a reader can be placed anywhere a frame is known to start.
 */
export interface FrameReader {
  readonly unpacks?: false;
  /** Smallest possible distance between two frames, in bytes: bounds how many records a read of n bytes can hold. */
  readonly frameBytesMin: number;
  /** Bytes before the first frame. */
  readonly prefixBytes: number;
  /** Frames of this segment before the next one. */
  readonly ordinal: number;
  /**
   * True if each frame stores its own offset, as in `iggy`. A position hint can then be verified by reading the frame
   * there.
   */
  readonly isSeekable: boolean;
  /**
   * How many of the next frames the kernel may read, bypassing this reader. `restart` updates the reader afterwards. 0
   * if the reader must see the next frame.
   */
  readonly framesAhead: number;
  /** For `ndjson`: the offset of the line with ordinal 0. Absent if the kernel reads plain `iggy` frames. */
  readonly firstLineOffset?: number;
  /** See `ReaderOptions`. If true, `ordinal` counts blank lines too. */
  readonly numbersLines?: boolean;
  /** Which checksums the kernel must verify in the frames that it reads itself (see `framesAhead`). */
  readonly checks: ChecksumRule;
  /** After `readPrefix`: highest offset the prefix announces, 0…2^53−1 (`iggy_polled`); −1 if there is none. */
  readonly announcedOffset: number;

  /** Reads the prefix in `bytes[0, end)`, where `end` ≥ prefixBytes unless the segment is shorter. OK or CORRUPT. */
  readPrefix(bytes: Uint8Array, end: number, frame: Frame): FrameStatus;

  /** Sets `ordinal` after a jump: to 0 at the first frame, or else to the value saved with the new position. */
  restart(ordinal: number): void;

  /**
   * Reads the frame at the start of `bytes[at, end)`. `left` is the number of bytes from `at` to the end of the
   * segment. It is at least `end − at`, and equal if the buffer reaches the segment's end.
   */
  read(bytes: Uint8Array, at: number, end: number, left: number, frame: Frame): FrameStatus;
}

/** Notes in a frame or a batch how many bytes its reader needs. */
export function needs(read: Pick<Frame, 'needed'>, bytes: number): FrameStatus {
  read.needed = bytes;
  return FRAME_NEEDS_BYTES;
}

/** Notes in a frame or a batch why it is invalid. */
export function corrupt(read: Pick<Frame, 'fault'>, fault: FrameFault): FrameStatus {
  read.fault = fault;
  return FRAME_CORRUPT;
}
