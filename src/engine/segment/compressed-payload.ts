/**
 * Unpacks a payload that its producer compressed, with the codecs of Kafka's batches
 * (docs/contract/typed-values.md "Compressed payloads").
 */
import { type Inflate, inflateSync } from 'node:zlib';
import { reportRecordSize } from '../../core/large-record.js';
import { compressedStart, type Compression, compressionOf } from '../../core/record/compression.js';
import type { Diagnosis } from '../../core/record/diagnosis.js';
import { GLUE_HEAD_BYTES, GLUE_PLAIN, isGlueFrame } from '../../core/record/glue-frame.js';
import type { FrameFault } from './frame.js';
import { unpackRecords } from './kafka/codecs.js';
import { unpackMsgpackLz4 } from './msgpack-lz4.js';
import { UnpackedBytes } from './unpacked-bytes.js';

const KAFKA_CODECS: Partial<Record<Compression, number>> = { gzip: 1, snappy: 2, lz4: 3, zstd: 4 };

/**
 * A payload over the limit is decompressed up to the limit, but never decoded. That takes about this share of the usual
 * time, so `unpackedSoFar` counts only this share of the limit.
 */
const UNDECODED_SHARE = 1 / 32;

/** Where a zstd frame says that it needs a dictionary (`kafka/zstd-frame.ts`). */
const ZSTD_DESCRIPTOR_AT = 4;
const ZSTD_DICTIONARY_BITS = 0b11;

interface Inflated {
  readonly buffer: Buffer;
  readonly engine: Inflate;
}

/** A separate buffer, because the worker's own buffer still holds the batch that contains the payload. */
const unpacked = new UnpackedBytes();

let unpackedTotal = 0;

/**
 * Returns how many bytes this thread has decompressed from payloads, keys and fields in total. To measure an operation,
 * subtract the value before it from the value after it. Filtering, counting and rewriting all add to the total.
 */
export function unpackedSoFar(): number {
  return unpackedTotal;
}

/**
 * Decompresses a payload that `compressionOf` recognises. Returns new bytes, which keep any prefix in front of the
 * compressed data, or else a diagnosis. The diagnosis has the cause `compressed`, unless the bytes are damaged.
 *
 * A compressed AWS Glue frame becomes an uncompressed Glue frame. With `isKey`, bytes after the zlib stream are kept,
 * because Kafka Streams may have appended a window to the key.
 */
export function unpackPayload(payload: Uint8Array, bytesMax: number, isKey = false): Uint8Array | Diagnosis {
  const name = compressionOf(payload, 0, payload.length)!;
  const codec = KAFKA_CODECS[name];
  const isGlue = name === "Glue's zlib" && isGlueFrame(payload, 0, payload.length);
  const part = isKey ? 'the frame' : 'the payload';
  const compressed = `${part} is compressed with ${name}`;
  const isMsgpack = name === "MessagePack's LZ4";
  if (codec === undefined && name !== 'zlib' && !isGlue && !isMsgpack)
    return { detail: `${compressed}, which Winnow can't decompress`, cause: 'compressed' };
  const start = isGlue ? GLUE_HEAD_BYTES : compressedStart(payload, 0, payload.length);
  const fault = isMsgpack
    ? unpackMsgpackLz4(payload, bytesMax, unpacked)
    : codec === undefined
      ? unpackZlib(payload.subarray(start), bytesMax - start, isKey)
      : unpackRecords(codec, payload, start, payload.length, bytesMax - start, unpacked);
  if (fault === '') unpackedTotal += unpacked.end - unpacked.start;
  else unpackedTotal += fault === 'unpacked_size' ? Math.ceil(bytesMax * UNDECODED_SHARE) : payload.length;
  if (fault === 'unpacked_size')
    return { detail: `${compressed}, and decompresses to over ${bytesMax} bytes`, cause: 'compressed' };
  if (fault !== '' && name === 'zstd' && (payload[start + ZSTD_DESCRIPTOR_AT]! & ZSTD_DICTIONARY_BITS) !== 0)
    return { detail: `${compressed} and a dictionary, which Winnow doesn't have`, cause: 'compressed' };
  if (fault !== '') return { detail: `${part} begins like ${name}, but is damaged or cut off` };
  const whole = Buffer.concat([payload.subarray(0, start), unpacked.bytes.subarray(unpacked.start, unpacked.end)]);
  if (isGlue) whole[1] = GLUE_PLAIN;
  reportRecordSize(whole.length);
  return whole;
}

function unpackZlib(bytes: Uint8Array, bytesMax: number, keepsRest: boolean): FrameFault {
  try {
    // Node's types don't know that `info` changes the result.
    const { buffer, engine } = inflateSync(bytes, { maxOutputLength: bytesMax, info: true }) as unknown as Inflated;
    unpacked.take(keepsRest ? Buffer.concat([buffer, bytes.subarray(engine.bytesWritten)]) : buffer);
    return '';
  } catch (thrown) {
    return (thrown as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE' ? 'unpacked_size' : 'compressed';
  }
}
