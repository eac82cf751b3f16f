/** Compresses the records of a batch. Each codec runs at its fastest level, because a consumer is waiting. */
import { gzipSync } from 'node:zlib';
import { nativeLibrary } from '../native-library.js';
import { packZstd } from './zstd.js';

type Pack = (records: Uint8Array) => Uint8Array | undefined;

const snappy = nativeLibrary<{ compressSync?: Pack }>('snappy', {});
const lz4 = nativeLibrary<{ compressFrameSync?: Pack }>('lz4-napi', {});

const PACK: readonly (Pack | undefined)[] = [
  undefined,
  (records) => gzipSync(records, { level: 1 }),
  (records) => snappy().compressSync?.(records),
  (records) => lz4().compressFrameSync?.(Buffer.from(records.buffer, records.byteOffset, records.length)),
  packZstd,
];

/**
 * Compresses with codec number `codec`. The result is valid until the next use of a codec. It is undefined if it
 * wouldn't be smaller, or if the codec's native library isn't installed.
 */
export function packRecords(codec: number, records: Uint8Array): Uint8Array | undefined {
  const packed = PACK[codec]?.(records);
  return packed !== undefined && packed.length < records.length ? packed : undefined;
}
