/**
 * Writes Kafka batches, including ones that no producer would write. A test can set every field and use any function as
 * the compression codec.
 */
import { crc32, crc32c } from '@node-rs/crc32';
import { compressSync as compressSnappy } from 'snappy';

export interface KafkaRecordInput {
  /** Default: the one after the record before. */
  readonly offset?: number;
  /** Milliseconds; default 1,000. */
  readonly timestamp?: number;
  readonly key?: Uint8Array | string | null;
  readonly value: Uint8Array | string | null;
  readonly headers?: readonly (readonly [Uint8Array | string, Uint8Array | string | null])[];
}

export interface KafkaBatchInput {
  readonly baseOffset?: number;
  readonly records: readonly KafkaRecordInput[];
  /** Number of the codec, and what it does. */
  readonly codec?: readonly [number, (records: Uint8Array) => Uint8Array];
  /** Beside the codec's bits. */
  readonly attributes?: number;
  readonly producerId?: bigint;
  /** These may lie. */
  readonly recordCount?: number;
  readonly lastOffset?: number;
}

const BASE_TIMESTAMP = 1000n;
const LOG_APPEND_TIME = 8;

/** A batch of magic 2. */
export function kafkaBatch(input: KafkaBatchInput): Uint8Array {
  const baseOffset = input.baseOffset ?? 0;
  let offset = baseOffset - 1;
  const records = Buffer.concat(
    input.records.map((record) => {
      offset = record.offset ?? offset + 1;
      return recordBytes(record, offset - baseOffset);
    }),
  );
  const [codec, compress] = input.codec ?? [0, (bytes: Uint8Array) => bytes];
  const body = compress(records);
  const batch = Buffer.alloc(61 + body.length);
  batch.writeBigInt64BE(BigInt(baseOffset), 0);
  batch.writeInt32BE(batch.length - 12, 8);
  batch.writeInt8(2, 16);
  batch.writeInt16BE((input.attributes ?? 0) | codec, 21);
  batch.writeInt32BE((input.lastOffset ?? Math.max(offset, baseOffset)) - baseOffset, 23);
  batch.writeBigInt64BE(BASE_TIMESTAMP, 27);
  // With the broker's own time, the header says it for all records.
  const times = (input.attributes ?? 0) & LOG_APPEND_TIME ? [] : input.records.map(({ timestamp = 1000 }) => timestamp);
  batch.writeBigInt64BE(BigInt(times.reduce((a, b) => Math.max(a, b), times[0] ?? 1000)), 35);
  batch.writeBigInt64BE(input.producerId ?? -1n, 43);
  batch.writeInt16BE(-1, 51);
  batch.writeInt32BE(-1, 53);
  batch.writeInt32BE(input.recordCount ?? input.records.length, 57);
  batch.set(body, 61);
  return sealBatch(batch);
}

/** Writes the right checksum into a batch of magic 2 that was changed. */
export function sealBatch(batch: Uint8Array): Uint8Array {
  new DataView(batch.buffer, batch.byteOffset).setUint32(17, crc32c(batch.subarray(21)));
  return batch;
}

/** A message of magic 0 or 1. `attributes` name the codec of a compressed set, which is the value then. */
export function kafkaMessage(
  magic: 0 | 1,
  offset: number,
  { key = null, value, timestamp = Number(BASE_TIMESTAMP) }: KafkaRecordInput,
  attributes = 0,
): Uint8Array {
  const content = Buffer.concat([
    Uint8Array.of(magic, attributes),
    magic === 1 ? bigEndian(BigInt(timestamp), 8) : Buffer.alloc(0),
    ...[key, value].flatMap((part) => {
      const bytes = bytesOf(part);
      return [bigEndian(BigInt(bytes?.length ?? -1), 4), bytes ?? Buffer.alloc(0)];
    }),
  ]);
  return Buffer.concat([
    bigEndian(BigInt(offset), 8),
    bigEndian(BigInt(content.length + 4), 4),
    bigEndian(BigInt(crc32(content)), 4),
    content,
  ]);
}

/** Compresses with Snappy in Java's framing. */
export function snappyInBlocks(bytes: Uint8Array, blockBytes = 32 * 1024): Uint8Array {
  const parts: Uint8Array[] = [Buffer.from('82534e41505059000000000100000001', 'hex')];
  for (let at = 0; at < bytes.length; at += blockBytes) {
    const block = compressSnappy(bytes.subarray(at, at + blockBytes));
    parts.push(bigEndian(BigInt(block.length), 4), block);
  }
  return Buffer.concat(parts);
}

/** A zig-zag varint. */
export function varint(value: number | bigint): Uint8Array {
  const wide = BigInt(value);
  let left = wide < 0n ? -2n * wide - 1n : 2n * wide;
  const bytes: number[] = [];
  for (; left > 0x7fn; left >>= 7n) bytes.push(Number(left & 0x7fn) | 0x80);
  return Uint8Array.of(...bytes, Number(left));
}

function recordBytes(record: KafkaRecordInput, offsetDelta: number): Uint8Array {
  const headers = record.headers ?? [];
  const content = Buffer.concat([
    Uint8Array.of(0),
    varint(BigInt(record.timestamp ?? 1000) - BASE_TIMESTAMP),
    varint(offsetDelta),
    field(record.key ?? null),
    field(record.value),
    varint(headers.length),
    ...headers.flatMap(([key, value]) => [field(key), field(value)]),
  ]);
  return Buffer.concat([varint(content.length), content]);
}

function field(value: Uint8Array | string | null): Uint8Array {
  const bytes = bytesOf(value);
  return bytes === null ? varint(-1) : Buffer.concat([varint(bytes.length), bytes]);
}

function bytesOf(value: Uint8Array | string | null): Uint8Array | null {
  return typeof value === 'string' ? Buffer.from(value) : value;
}

function bigEndian(value: bigint, width: number): Uint8Array {
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64BE(value);
  return bytes.subarray(8 - width);
}
