/**
 * Parses the files that a Kafka broker keeps next to its segments.
 *
 * Checkpoints are text: a version, the number of entries, and one line per entry.
 *
 *     replication-offset-checkpoint, log-start-offset-checkpoint    leader-epoch-checkpoint
 *     0                                                             0
 *     2                                                             2
 *     orders 0 120                                                  0 0
 *     orders 1 98                                                   4 57
 *
 * Every line must end in LF, CRLF or CR. Otherwise the text may have been cut inside a number, and a log start that is
 * too low would show deleted records.
 *
 * Invariant: a parser never throws. It returns undefined for invalid or incomplete input.
 */
import { crc32cOf } from '../checksum.js';
import { readLong } from './layout.js';

/** Returns a partition's offset in a checkpoint, null if it isn't listed, or undefined if the checkpoint is invalid. */
export function readOffsetCheckpoint(text: string, topic: string, partition: number): number | null | undefined {
  const lines = checkpointLines(text);
  if (lines === undefined) return undefined;
  const name = `${topic} ${partition} `;
  const line = lines.find((one) => one.startsWith(name));
  return line === undefined ? null : readOffset(line.slice(name.length));
}

/** A leader of the partition, and the first offset that it wrote. */
export interface LeaderEpoch {
  readonly epoch: number;
  readonly startOffset: number;
}

/** The leaders of a partition in their order, or undefined if the text is no checkpoint. */
export function readLeaderEpochs(text: string): LeaderEpoch[] | undefined {
  const lines = checkpointLines(text);
  if (lines === undefined) return undefined;
  const epochs: LeaderEpoch[] = [];
  for (const line of lines) {
    const [epoch, startOffset, ...others] = line.split(' ').map(readOffset);
    const before = epochs.at(-1) ?? { epoch: -1, startOffset: -1 };
    if (epoch === undefined || startOffset === undefined || others.length > 0) return undefined;
    if (epoch <= before.epoch || startOffset < before.startOffset) return undefined;
    epochs.push({ epoch, startOffset });
  }
  return epochs;
}

/** The topic's id in a `partition.metadata` file, 22 characters of base64url; undefined if there is none. */
export function readTopicId(text: string): string | undefined {
  return /^version: ?0\s+topic_id: ?([\w-]{22})\s*$/.exec(text)?.[1];
}

/** A transaction that has no marker yet. */
export interface OpenTransaction {
  readonly producerId: bigint;
  readonly firstOffset: number;
}

const SNAPSHOT_HEAD_BYTES = 10;
const PRODUCER_BYTES = 46;

/**
 * The transactions that were open at the offset that a `.snapshot` file is named by, or undefined if it is no whole
 * snapshot. Big-endian:
 *
 *   0  version i16, 1
 *   2  CRC-32C u32 of everything from byte 6 on
 *   6  number of producers i32, then 46 bytes for each:
 *        0  producer id i64
 *       38  first offset i64 of its open transaction, −1 without one
 */
export function readOpenTransactions(bytes: Uint8Array): OpenTransaction[] | undefined {
  if (bytes.length < SNAPSHOT_HEAD_BYTES) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const isWhole =
    view.getInt16(0) === 1 &&
    bytes.length === SNAPSHOT_HEAD_BYTES + view.getInt32(6) * PRODUCER_BYTES &&
    view.getUint32(2) === crc32cOf(bytes, 6, bytes.length);
  if (!isWhole) return undefined;
  const open: OpenTransaction[] = [];
  for (let at = SNAPSHOT_HEAD_BYTES; at < bytes.length; at += PRODUCER_BYTES) {
    const firstOffset = readLong(view, at + 38);
    if (firstOffset >= 0) open.push({ producerId: view.getBigInt64(at), firstOffset });
  }
  return open;
}

/** Returns a checkpoint's entry lines, or undefined if its version or count is wrong. */
function checkpointLines(text: string): string[] | undefined {
  const [version, count, ...lines] = text.split(/\r\n|\n|\r/);
  const isWhole = lines.pop() === '' && version === '0' && readOffset(count ?? '') === lines.length;
  return isWhole ? lines : undefined;
}

function readOffset(text: string): number | undefined {
  const offset = /^\d{1,16}$/.test(text) ? Number(text) : Number.NaN;
  return Number.isSafeInteger(offset) ? offset : undefined;
}
