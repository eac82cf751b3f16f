/**
 * Writes what Iggy servers wrote before 0.7 and write since 0.9, for tests: frames with the early header, batches, and the
 * replies that carry batches. `test/support/segment/iggy-frames.ts` writes what came between.
 *
 * The records are those of that writer, their checksums always set. Tests compare its batches with recorded ones, byte for
 * byte.
 */
import { xxh3Of } from '../../../src/engine/segment/checksum.js';
import { writeU32 } from '../../../src/engine/segment/little-endian.js';
import type { IggyRecord } from './iggy-frames.js';
import { writeU64 } from './write-u64.js';

const NO_BYTES = new Uint8Array(0);

/** A producer that numbers its records, so that none is written twice. */
export interface Producer {
  readonly id: bigint;
  readonly epoch: number;
  readonly sequence: number;
}

export interface WrittenBatch {
  /** Offsets are those of the records; the first may be above `baseOffset`, as in a slice of a stored batch. */
  readonly records: readonly IggyRecord[];
  readonly baseOffset?: number;
  readonly partitionId?: number;
  /** Microseconds; default the first record's. */
  readonly timestamp?: bigint;
  readonly originTimestamp?: bigint;
  readonly producer?: Producer;
}

export function join(parts: readonly Uint8Array[]): Uint8Array {
  return new Uint8Array(Buffer.concat(parts));
}

/** Frames of 0.5 and 0.6. Header blocks are written as they are given: `earlyHeaders` makes them. */
export function encodeEarlySegment(records: readonly IggyRecord[]): Uint8Array {
  return join(
    records.map((record) => {
      const headers = record.headers ?? NO_BYTES;
      const frame = join([new Uint8Array(56), record.payload, headers]);
      writeU64(frame, 8, record.id ?? 0n);
      writeU64(frame, 16, (record.id ?? 0n) >> 64n);
      writeU64(frame, 24, BigInt(record.offset));
      writeU64(frame, 32, record.timestamp ?? 0n);
      writeU64(frame, 40, record.originTimestamp ?? 0n);
      writeU32(frame, 48, headers.length);
      writeU32(frame, 52, record.payload.length);
      writeU64(frame, 0, xxh3Of(frame, 8, frame.length));
      return frame;
    }),
  );
}

/** The same entries as in `block`, without the kind of their keys: how servers before 0.7 stored them. */
export function earlyHeaders(block: Uint8Array): Uint8Array {
  const entries: Uint8Array[] = [];
  for (let at = 0; at < block.length;) {
    const valueAt = at + 5 + block[at + 1]!;
    const next = valueAt + 5 + block[valueAt + 1]!;
    entries.push(block.subarray(at + 1, next));
    at = next;
  }
  return join(entries);
}

/** One batch as 0.9 and 0.10 store it. */
export function encodeBatch(batch: WrittenBatch): Uint8Array {
  const { records, producer } = batch;
  const baseOffset = batch.baseOffset ?? records[0]!.offset;
  const originTimestamp = batch.originTimestamp ?? records[0]!.originTimestamp ?? 0n;
  const frames = records.map((record) => {
    const headers = record.headers ?? NO_BYTES;
    const frame = join([new Uint8Array(48), record.payload, headers]);
    writeU64(frame, 8, record.id ?? 0n);
    writeU64(frame, 16, (record.id ?? 0n) >> 64n);
    writeU32(frame, 24, record.offset - baseOffset);
    writeU32(frame, 28, Number((record.originTimestamp ?? originTimestamp) - originTimestamp));
    writeU32(frame, 32, headers.length);
    writeU32(frame, 36, record.payload.length);
    writeU64(frame, 0, xxh3Of(frame, 8, frame.length));
    return frame;
  });
  const bytes = join([new Uint8Array(256), ...frames]);
  writeU64(bytes, 0, BigInt(batch.partitionId ?? 0));
  writeU64(bytes, 8, BigInt(baseOffset));
  writeU64(bytes, 16, batch.timestamp ?? records[0]!.timestamp ?? 0n);
  writeU64(bytes, 24, originTimestamp);
  writeU64(bytes, 32, BigInt(bytes.length));
  writeU32(bytes, 48, records.length);
  const hashed = [bytes.slice(0, 40), bytes.slice(48, 52)];
  if (producer !== undefined) {
    bytes[52] = 1;
    writeU64(bytes, 56, producer.id);
    writeU32(bytes, 64, producer.epoch);
    writeU32(bytes, 68, producer.sequence);
    hashed.push(bytes.slice(52, 53), bytes.slice(56, 66), bytes.slice(68, 72));
  }
  const input = join([...hashed, ...frames.map((frame) => frame.subarray(0, 8))]);
  writeU64(bytes, 40, xxh3Of(input, 0, input.length));
  return bytes;
}

/** The body of a poll reply: a prefix of 16 bytes, or of 40 as protocol 0.12.2 has it, and `records` as they are. */
export function encodeReply(
  prefixBytes: 16 | 40,
  partitionId: number,
  currentOffset: number,
  count: number,
  records: Uint8Array,
): Uint8Array {
  const prefix = new Uint8Array(prefixBytes);
  writeU32(prefix, 0, partitionId);
  writeU64(prefix, 4, BigInt(currentOffset));
  writeU32(prefix, 12, count);
  if (prefixBytes === 40) {
    // The partition's incarnation, the generation of its owner in the group, the broker's last change of metadata.
    writeU64(prefix, 16, 7n);
    writeU64(prefix, 24, 3n);
    writeU64(prefix, 32, 1_234n);
  }
  return join([prefix, records]);
}
