/**
 * Detects from a segment's first bytes whether it contains Kafka batches.
 */
import { FRAME_BYTES_MAX, OFFSET_MAX } from '../../../core/limits/limits.js';
import type { SegmentHead } from '../head.js';
import {
  BATCH_ATTRIBUTES_AT,
  HEAD_BYTES,
  LAST_OFFSET_DELTA_AT,
  LENGTH_AT,
  LENGTH_COUNTS_FROM,
  MAGIC_AT,
  MESSAGE_TIMESTAMP_AT,
  readLong,
  RECORD_COUNT_AT,
  RECORDS_AT,
} from './layout.js';

/** The newest magic that is read. */
const MAGIC_MAX = 2;
/** A magic up to this is assumed to be from a newer Kafka. A higher one means that the file is something else. */
const MAGIC_SEEN_MAX = 15;
/** Attributes of a batch up to bit 6; the others are zero. */
const ATTRIBUTES_MAX = 0x7f;

/** True if the segment starts with plausible batch or message fields. A damaged batch is still recognised. */
export function isKafka({ bytes }: SegmentHead): boolean {
  const magic = magicOf(bytes);
  if (magic < 0 || magic > MAGIC_MAX) return false;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const end = LENGTH_COUNTS_FROM + view.getInt32(LENGTH_AT);
  if (magic === 2) return end >= RECORDS_AT && bytes.length >= RECORDS_AT && hasPossibleFields(view);
  return messageEndByFields(view) === end;
}

/**
 * Where the message at the start of `view` ends, going by the lengths of its key and value; −1 if they are not in view.
 */
export function messageEndByFields(view: DataView): number {
  let at = MESSAGE_TIMESTAMP_AT + (view.getUint8(MAGIC_AT) === 0 ? 0 : 8);
  for (let part = 0; part < 2; part += 1) {
    if (at + 4 > view.byteLength) return -1;
    at += 4 + Math.max(view.getInt32(at), 0);
  }
  return at;
}

function hasPossibleFields(view: DataView): boolean {
  const attributes = view.getUint16(BATCH_ATTRIBUTES_AT);
  const lastDelta = view.getInt32(LAST_OFFSET_DELTA_AT);
  const count = view.getInt32(RECORD_COUNT_AT);
  return attributes <= ATTRIBUTES_MAX && lastDelta >= 0 && count >= 0 && count <= lastDelta + 1;
}

/** Returns the magic if the first batch seems to be from a newer Kafka, otherwise undefined. */
export function laterKafkaMagic({ bytes }: SegmentHead): number | undefined {
  const magic = magicOf(bytes);
  return magic > MAGIC_MAX && magic <= MAGIC_SEEN_MAX ? magic : undefined;
}

/** The magic of the first batch; −1 if its offset or length is impossible. */
function magicOf(bytes: Uint8Array): number {
  if (bytes.length < HEAD_BYTES) return -1;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const offset = readLong(view, 0);
  const batchBytes = LENGTH_COUNTS_FROM + view.getInt32(LENGTH_AT);
  if (offset < 0 || offset > OFFSET_MAX || batchBytes < HEAD_BYTES || batchBytes > FRAME_BYTES_MAX) return -1;
  return view.getUint8(MAGIC_AT);
}
