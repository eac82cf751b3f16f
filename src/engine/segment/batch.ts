/**
 * The interface for reading segment formats that store records in batches, each with one record or thousands.
 *
 * A reader finds a batch's bounds and offsets in the stored bytes. Then it writes the records into the worker's read
 * buffer as plain frames (`plain-frame.ts`), as many at a time as fit. For example, a Kafka batch of 500 records that
 * unpacks to 3 MiB fills a read buffer of 1 MiB three times.
 *
 * `source/batch-feed.ts` supplies the bytes. The cursor decides whether a batch that is cut off ("torn") is an
 * unfinished write or damage. "The kernel" is Winnow's WebAssembly module.
 *
 * Invariants: a reader does no I/O, never throws, and stays within the bytes it is given. It checks every length, count
 * and unpacked size before use, and allocates nothing per record.
 */
import type { FrameFault, FrameStatus } from './frame.js';

/** What Kafka stores once for all records of a batch, and a reply must keep when it puts them into new batches. */
export interface BatchOrigin {
  /** −1 if the format has none. */
  leaderEpoch: number;
  /** True if the broker has set the timestamps, and false if the producer has. */
  isLogAppendTime: boolean;
}

/** One batch: its place in the buffer handed to the reader, and what it covers. Reused for every batch. */
export class Batch implements BatchOrigin {
  /** Position of the first byte. It is set with every status, so that a corrupt or cut-off batch can be located. */
  start = 0;
  /** Past the last byte: where the next batch starts. */
  next = 0;
  /** The batch's offset range. Progress is based on this, because the batch may have fewer records, or none. */
  firstOffset = 0;
  lastOffset = 0;
  leaderEpoch = -1;
  isLogAppendTime = false;
  /** False if it has no visible record: it is a control batch, empty or aborted. */
  hasRecords = false;
  /** With `reportsProducers`: the producer, if the batch has records of a transaction. */
  producerId: bigint | undefined;
  /** After FRAME_NEEDS_BYTES: how many bytes from `start` are needed to get further; may exceed what is left. */
  needed = 0;
  /** Why the batch is invalid. Only meaningful after FRAME_CORRUPT. */
  fault: FrameFault = '';
  /** After FRAME_SKIPPED: how many of the skipped bytes a crash left behind. Pages report them as `torn_bytes`. */
  tornBytes = 0;
  /** Set before `read`: the offset that the next record of a gapless segment must have, or −1 if unknown. */
  expectedOffset = -1;
  /** Set by the caller if these very bytes have passed their checksum already. */
  isVerified = false;
}

/** Details of a batch for `winnow inspect`. */
export interface BatchDetails {
  /** The compression codec, or `none`. */
  readonly codec: string;
  /** How many records it announces; absent if only unpacking would tell. */
  readonly records?: number;
  /** Kafka's message format version: 0, 1 or 2. */
  readonly magic?: number;
  /** For a transactional batch: its producer, and whether it has records or ends the transaction. */
  readonly transaction?: { readonly producerId: bigint; readonly part: 'records' | 'commit' | 'abort' };
}

/** Reads the batches of one segment. */
export interface BatchReader {
  readonly unpacks: true;
  /** Bytes before the first batch. */
  readonly prefixBytes: number;
  /** Smallest possible distance between two batches, in bytes. */
  readonly batchBytesMin: number;
  /** After `readPrefix`: highest offset the prefix announces, 0…2^53−1; −1 if there is none. */
  readonly announcedOffset: number;
  /**
   * True if no checksum covers the offset of a batch. The caller then checks that offset against the next batch, so
   * `read` must be able to go back to an earlier batch.
   */
  readonly hasUncheckedOffsets?: boolean;
  /** True if `write` runs the prefilter, the kernel's quick test that rules records out. If not, the cursor runs it. */
  readonly sifts?: boolean;

  /** Reads the prefix in `bytes[0, end)`, where `end` ≥ prefixBytes unless the segment is shorter. OK or CORRUPT. */
  readPrefix(bytes: Uint8Array, end: number, batch: Batch): FrameStatus;

  /** Reads the batch that starts at `bytes[at]`. The arguments and statuses are those of `FrameReader.read`. */
  read(bytes: Uint8Array, at: number, end: number, left: number, batch: Batch): FrameStatus;

  /**
   * Has the kernel convert a run of consecutive whole batches from `bytes[at, end)` to plain frames, in the first
   * `room` bytes of the kernel's read buffer. Returns the total size of the frames, which may be 0. The run includes
   * only batches that `read`, `unpack` and `write` would accept, and whose offsets continue from `offset` without gaps
   * and stay below `offsetEnd`. The run ends once it has produced `enough` bytes of frames.
   */
  writeRun?(
    bytes: Uint8Array,
    at: number,
    end: number,
    enough: number,
    room: number,
    offset: number,
    offsetEnd: number,
  ): number;
  /** Sets `next`, `lastOffset` and the `BatchOrigin` for the batch of the last run that starts at `bytes[at]`. */
  readInRun?(bytes: Uint8Array, at: number, batch: Batch): void;

  /** Describes the batch that `read` saw last; absent if batches are single records. */
  describe?(bytes: Uint8Array, batch: Batch): BatchDetails;

  /**
   * Prepares the records from `fromOffset` on for `write`. Returns why they can't be read, or ''. `bytes` must be those
   * given to `read`, and must not change until all records are written.
   */
  unpack(bytes: Uint8Array, batch: Batch, fromOffset: number): FrameFault;

  /**
   * Writes the next records of the unpacked batch as plain frames, back to back, to `into[at, end)`, and returns where
   * they end. Returns `at` if none is left, or if not even one fits: `needed` is then the size of its frame, else 0.
   */
  write(into: Uint8Array, at: number, end: number): number;
  readonly needed: number;
  /**
   * Why the record after the last written one can't be read (a length that leaves the batch, for example); '' if it
   * can.
   */
  readonly fault: FrameFault;
}
