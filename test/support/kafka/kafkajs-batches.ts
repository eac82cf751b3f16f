/** Reads batches of magic 2 with the decoder of kafkajs, and with codecs that our own reader doesn't use. */
import { createRequire } from 'node:module';
import { decompressFrameSync } from 'lz4-napi';
import { uncompressSync } from 'snappy';
import { ZSTDDecoder } from 'zstddec';
import { recordedBytes, type RecordedKafkaRecord } from './kafka-fixtures.js';

const require = createRequire(import.meta.url);
const Decoder = require('kafkajs/src/protocol/decoder');
const decodeBatch = require('kafkajs/src/protocol/recordBatch/v0/decoder');
const crc32c = require('kafkajs/src/protocol/recordBatch/crc32C');
const { Codecs } = require('kafkajs/src/protocol/message/compression');

/** Java's zstd frames don't say how large their content is. */
const UNPACKED_BYTES_MAX = 2 ** 21;

/** Java writes a header of 16 bytes, and then blocks that each have their length in front. */
function unpackSnappy(bytes: Buffer): Buffer {
  if (bytes.toString('latin1', 1, 7) !== 'SNAPPY') return uncompressSync(bytes) as Buffer;
  const blocks: Buffer[] = [];
  for (let rest = bytes.subarray(16); rest.length > 0; rest = rest.subarray(4 + rest.readInt32BE()))
    blocks.push(uncompressSync(rest.subarray(4, 4 + rest.readInt32BE())) as Buffer);
  return Buffer.concat(blocks);
}

const zstd = new ZSTDDecoder();
await zstd.init();
Codecs[2] = () => ({ decompress: unpackSnappy });
Codecs[3] = () => ({ decompress: decompressFrameSync });
Codecs[4] = () => ({ decompress: (bytes: Buffer) => Buffer.from(zstd.decode(bytes, UNPACKED_BYTES_MAX)) });

export type SeenRecord = Omit<RecordedKafkaRecord, 'committed'>;

export interface SeenBatch {
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly leaderEpoch: number;
  readonly attributes: number;
  readonly isControl: boolean;
  readonly records: readonly SeenRecord[];
}

interface DecodedRecord {
  readonly offset: string;
  readonly timestamp: string;
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly headers: Record<string, Buffer | null | (Buffer | null)[]>;
}

/** Throws if a batch is cut or has a wrong checksum. */
export async function readBatches(bytes: Uint8Array): Promise<SeenBatch[]> {
  const batches: SeenBatch[] = [];
  for (let rest = Buffer.from(bytes); rest.length > 0; rest = rest.subarray(12 + rest.readInt32BE(8))) {
    const batch = await decodeBatch(new Decoder(rest));
    const checksum = crc32c(rest.subarray(21, 12 + rest.readInt32BE(8)));
    if (rest[16] !== 2 || checksum !== rest.readUInt32BE(17)) throw new Error('wrong magic or checksum');
    batches.push({
      firstOffset: Number(batch.firstOffset),
      lastOffset: Number(batch.firstOffset) + batch.lastOffsetDelta,
      leaderEpoch: batch.partitionLeaderEpoch,
      attributes: rest.readInt16BE(21),
      isControl: batch.isControlBatch,
      records: batch.records.map(seen),
    });
  }
  return batches;
}

/** The offsets that a consumer would hand to its program. */
export async function offsetsIn({ records }: { readonly records: Uint8Array }): Promise<number[]> {
  return (await readBatches(records)).flatMap((batch) =>
    batch.isControl ? [] : batch.records.map(({ offset }) => offset),
  );
}

/** kafkajs keeps headers by key, so only those with the same key stay in order. */
export function byHeaderKey(record: SeenRecord): SeenRecord {
  return { ...record, headers: record.headers.toSorted(([one], [other]) => String(one).localeCompare(String(other))) };
}

function seen({ offset, timestamp, key, value, headers }: DecodedRecord): SeenRecord {
  return byHeaderKey({
    offset: Number(offset),
    timestamp: Number(timestamp),
    key: recordedBytes(key),
    headers: Object.entries(headers).flatMap(([name, values]) =>
      [values].flat().map((one) => [name, recordedBytes(one)] as const),
    ),
    value: recordedBytes(value),
  });
}
