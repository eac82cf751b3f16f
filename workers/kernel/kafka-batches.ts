/**
 * Reads a *run* of consecutive ordinary Kafka batches in one call: it verifies their checksums, decompresses them, and
 * writes their records to the read buffer as *plain frames*, Winnow's internal record layout.
 * `src/engine/segment/kafka/layout.ts` documents a batch's header. The *host* is the calling TypeScript code.
 *
 * A batch is ordinary if it has magic 2, is packed with LZ4, Snappy or not at all, and has a visible record for each
 * offset, from the one after the batch before. So the last frame of a run ends a batch, and each frame's offset says
 * which batch it is from.
 *
 * It never reports errors. It stops before any other batch, and before one that is damaged or doesn't fit. No frame of
 * that batch counts, and the host's reader handles it.
 */
import { crc32c } from './crc32c';
import { TIMESTAMP_MAX, writeWholeBatch } from './kafka-records';
import { RUN_AT, RUN_BYTES, READ_BUFFER_AT } from './layout';
import { unpackLz4 } from './lz4';
import { unpackSnappy } from './snappy';

const LENGTH_AT: usize = 8;
const LENGTH_COUNTS_FROM: usize = 12;
const MAGIC_AT: usize = 16;
const CRC_AT: usize = 17;
const ATTRIBUTES_AT: usize = 21;
const LAST_OFFSET_DELTA_AT: usize = 23;
const BASE_TIMESTAMP_AT: usize = 27;
const MAX_TIMESTAMP_AT: usize = 35;
const RECORD_COUNT_AT: usize = 57;
const RECORDS_AT: usize = 61;

const CODEC_BITS: u32 = 7;
const LOG_APPEND_TIME_BIT: u32 = 8;
const NONE: u32 = 0;
const SNAPPY: u32 = 2;
const LZ4: u32 = 3;

/**
 * Larger batches are left to the host. A worker's time slice often ends inside such a batch, and only the host keeps
 * the decompressed bytes for the next slice. Producers fill 16 KiB by default.
 */
const BATCH_BYTES_MAX: usize = 32 * 1024;

/**
 * Reads batches from the addresses `at`…`end`, and returns how many bytes of frames it wrote, at most `room`. They
 * begin at `offset` and stay below `offsetEnd`. It stops at a batch with one of `oddAttributes`, and at one that
 * unpacks to more than `unpackedMax` bytes. The batch that brings the frames to `enough` bytes is the last.
 */
export function writeKafkaBatches(
  at: usize,
  end: usize,
  enough: usize,
  room: usize,
  offset: f64,
  offsetEnd: f64,
  oddAttributes: u32,
  unpackedMax: usize,
  checksChecksums: bool,
  mayLackChecksums: bool,
): usize {
  let first = <i64>offset;
  let frame = READ_BUFFER_AT;
  while (at + RECORDS_AT <= end && frame - READ_BUFFER_AT < enough) {
    const length = <usize>readInt(at + LENGTH_AT);
    if (length < RECORDS_AT - LENGTH_COUNTS_FROM || length > min(end - at - LENGTH_COUNTS_FROM, BATCH_BYTES_MAX)) break;
    const next = at + LENGTH_COUNTS_FROM + length;
    const attributes = <u32>load<u8>(at, ATTRIBUTES_AT + 1);
    const codec = attributes & CODEC_BITS;
    const count = readInt(at + RECORD_COUNT_AT);
    if (load<u8>(at, MAGIC_AT) != 2 || (attributes & oddAttributes) != 0) break;
    if (codec != NONE && codec != SNAPPY && codec != LZ4) break;
    if (count <= 0 || readInt(at + LAST_OFFSET_DELTA_AT) != count - 1) break;
    if (readLong(at) != first || first + <i64>count > <i64>offsetEnd) break;
    const isLogAppendTime = (attributes & LOG_APPEND_TIME_BIT) != 0;
    const timestamp = readLong(at + (isLogAppendTime ? MAX_TIMESTAMP_AT : BASE_TIMESTAMP_AT));
    if (<u64>timestamp > <u64>TIMESTAMP_MAX) break;
    const crc = <u32>readInt(at + CRC_AT);
    if (checksChecksums && !(mayLackChecksums && crc == 0) && crc32c(at + ATTRIBUTES_AT, next) != crc) break;

    let records = at + RECORDS_AT;
    let recordsEnd = next;
    if (codec != NONE) {
      const unpacked = unpack(codec, records, next, min(unpackedMax, RUN_BYTES));
      if (unpacked < 0) break;
      records = RUN_AT;
      recordsEnd = RUN_AT + <usize>unpacked;
    }
    const written = writeWholeBatch(
      records,
      recordsEnd,
      first,
      count,
      timestamp,
      isLogAppendTime,
      frame,
      READ_BUFFER_AT + room,
    );
    if (written == 0) break;
    frame = written;
    first += <i64>count;
    at = next;
  }
  return frame - READ_BUFFER_AT;
}

/** How Java's Snappy library begins its blocks (`src/engine/segment/kafka/snappy.ts`), and the size of that header. */
const SNAPPY_FRAMING: u64 = ((<u64>0x00595050) << 32) | 0x414e5382;
const SNAPPY_FRAMING_BYTES: usize = 16;

/** Unpacks `at`…`end` to RUN_AT. Returns the length, which is at most `capacity`, or a negative number. */
function unpack(codec: u32, at: usize, end: usize, capacity: usize): i32 {
  if (codec == LZ4) return unpackLz4(at, end - at, RUN_AT, capacity);
  if (end - at < SNAPPY_FRAMING_BYTES || load<u64>(at) != SNAPPY_FRAMING) {
    return unpackSnappy(at, end - at, RUN_AT, capacity);
  }
  let total: usize = 0;
  for (at += SNAPPY_FRAMING_BYTES; at < end;) {
    const blockBytes = <usize>readInt(at);
    at += 4;
    if (at > end || blockBytes > end - at) return -1;
    const length = unpackSnappy(at, blockBytes, RUN_AT + total, capacity - total);
    if (length < 0) return length;
    total += <usize>length;
    at += blockBytes;
  }
  return <i32>total;
}

function readInt(at: usize): i32 {
  return bswap<i32>(load<i32>(at));
}

function readLong(at: usize): i64 {
  return bswap<i64>(load<i64>(at));
}
