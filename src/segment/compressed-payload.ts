/** Unpacks a payload that its producer compressed, with the codecs of Kafka's batches (docs/contract/packed-values.md §1). */
import { inflateSync } from 'node:zlib';
import { UNPACKED_PAYLOAD_BYTES_MAX } from '../core/limits/limits.js';
import { compressedStart, type Compression, compressionOf } from '../core/record/compression.js';
import { MISREAD_WORDS } from '../core/record/fault-advice.js';
import type { FrameFault } from './frame.js';
import { unpackRecords } from './kafka/codecs.js';
import { UnpackedBytes } from './unpacked-bytes.js';

const KAFKA_CODECS: Partial<Record<Compression, number>> = { gzip: 1, snappy: 2, lz4: 3, zstd: 4 };

/** Apart from the worker's own, which holds the batch that the payload is in. */
const unpacked = new UnpackedBytes();

/**
 * Takes a payload that `compressionOf` recognises. Returns new bytes, with the prefix if it has one, or else the reason
 * in words.
 */
export function unpackPayload(payload: Uint8Array, maxPayloadBytes: number): Uint8Array | string {
  const name = compressionOf(payload, 0, payload.length)!;
  const codec = KAFKA_CODECS[name];
  const compressed = `the payload ${MISREAD_WORDS.compressed} ${name}`;
  if (codec === undefined && name !== 'zlib') return `${compressed}, which Winnow can't unpack`;
  const start = compressedStart(payload, 0, payload.length);
  const bytesMax = Math.min(maxPayloadBytes, UNPACKED_PAYLOAD_BYTES_MAX);
  const fault =
    codec === undefined
      ? unpackZlib(payload.subarray(start), bytesMax - start)
      : unpackRecords(codec, payload, start, payload.length, bytesMax - start, unpacked);
  if (fault === 'unpacked_size') return `${compressed}, and unpacks to over ${bytesMax} bytes`;
  if (fault !== '') return `the payload begins like ${name}, but is damaged or cut off`;
  return Buffer.concat([payload.subarray(0, start), unpacked.bytes.subarray(unpacked.start, unpacked.end)]);
}

function unpackZlib(bytes: Uint8Array, bytesMax: number): FrameFault {
  try {
    unpacked.take(inflateSync(bytes, { maxOutputLength: bytesMax }));
    return '';
  } catch (thrown) {
    return (thrown as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE' ? 'unpacked_size' : 'compressed';
  }
}
