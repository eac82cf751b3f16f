/**
 * The field positions in stored Kafka batches. All integers are big-endian.
 *
 * Magic 2, a record batch (Kafka 0.11 and later):
 *
 *   0  base offset i64
 *   8  batch length i32, counted from byte 12
 *  12  partition leader epoch i32
 *  16  magic i8
 *  17  CRC-32C u32 of everything from byte 21 on
 *  21  attributes i16: bits 0–2 codec, 3 LogAppendTime, 4 transactional, 5 control batch, 6 delete horizon
 *  23  last offset delta i32
 *  27  base timestamp i64, max timestamp i64 at 35; milliseconds
 *  43  producer id i64, producer epoch i16 at 51, base sequence i32 at 53
 *  57  record count i32
 *  61  records, compressed as one block (`batch-records.ts`)
 *
 * Magic 0 and 1, a message, which holds one record or a compressed set of messages (`message-set.ts`):
 *
 *   0  offset i64
 *   8  message length i32, counted from byte 12
 *  12  CRC-32 u32 of everything from byte 16 on
 *  16  magic i8
 *  17  attributes i8: bits 0–2 codec, 3 LogAppendTime
 *  18  timestamp i64, only in magic 1; milliseconds
 *      key length i32 (−1: null), key, value length i32 (−1: null), value
 *
 * Offset, length and magic are at the same place in all three, so one file may mix them.
 */

/** What the length field does not count. */
export const LENGTH_COUNTS_FROM = 12;
export const LENGTH_AT = 8;
export const LEADER_EPOCH_AT = 12;
export const MAGIC_AT = 16;
/** Bytes that say how long a batch is and which fields it has. */
export const HEAD_BYTES = 17;

export const BATCH_CRC_AT = 17;
export const BATCH_ATTRIBUTES_AT = 21;
export const LAST_OFFSET_DELTA_AT = 23;
export const BASE_TIMESTAMP_AT = 27;
export const MAX_TIMESTAMP_AT = 35;
export const PRODUCER_ID_AT = 43;
export const PRODUCER_EPOCH_AT = 51;
export const RECORD_COUNT_AT = 57;
export const RECORDS_AT = 61;

export const MESSAGE_CRC_AT = 12;
export const MESSAGE_ATTRIBUTES_AT = 17;
export const MESSAGE_TIMESTAMP_AT = 18;
/** The smallest message: magic 0 with a null key and a null value. */
export const MESSAGE_BYTES_MIN = 26;

export const CODEC_BITS = 0b111;
export const LOG_APPEND_TIME_BIT = 1 << 3;
export const TRANSACTIONAL_BIT = 1 << 4;
export const CONTROL_BIT = 1 << 5;

const TWO_POW_32 = 0x1_0000_0000;

/** An i64 as a number, which is inexact beyond ±2^53. */
export function readLong(view: DataView, at: number): number {
  return view.getInt32(at) * TWO_POW_32 + view.getUint32(at + 4);
}

/** Writes an integer within ±2^53 as an i64. */
export function writeLong(view: DataView, at: number, value: number): void {
  const high = Math.floor(value / TWO_POW_32);
  view.setInt32(at, high);
  view.setUint32(at + 4, value - high * TWO_POW_32);
}
