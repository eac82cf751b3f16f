/** Compresses the records of a batch. A consumer is waiting, so each codec first tries its fastest level. */
import { nativeLibrary } from '../native-library.js';
import { packGzip } from './gzip.js';
import { packZstd } from './zstd.js';

export const GZIP = 1;
export const SNAPPY = 2;
export const LZ4 = 3;
const ZSTD = 4;

/** Producers' defaults are 6 for gzip and 3 for zstd. Higher levels gain little, and take several times as long. */
const TIGHT_LEVEL = 6;

type Pack = (records: Uint8Array) => Uint8Array | undefined;

const snappy = nativeLibrary<{ compressSync: Pack }>('snappy');
const lz4 = nativeLibrary<{ compressFrameSync: Pack }>('lz4-napi');

const PACK: readonly (Pack | undefined)[] = [
  undefined,
  (records) => packGzip(records, 1),
  (records) => snappy().compressSync(records),
  (records) => lz4().compressFrameSync(Buffer.from(records.buffer, records.byteOffset, records.length)),
  (records) => packZstd(records, 1),
];

/**
 * Compresses with codec number `codec`. The result is valid until the next use of a codec. It is undefined if it
 * wouldn't be smaller.
 */
export function packRecords(codec: number, records: Uint8Array): Uint8Array | undefined {
  const packed = PACK[codec]?.(records);
  return packed !== undefined && packed.length < records.length ? packed : undefined;
}

/** Compressed records, and the number of their codec. */
export interface Packed {
  readonly codec: number;
  readonly bytes: Uint8Array;
}

/**
 * Like {@link packRecords}, but retries at a higher level if the result exceeds `bytesMax`, which it may still do then.
 * Snappy and LZ4 have no higher level, so their retry uses gzip.
 */
export function packWithin(codec: number, records: Uint8Array, bytesMax: number): Packed | undefined {
  const fast = packRecords(codec, records);
  if ((fast ?? records).length <= bytesMax) return fast && { codec, bytes: fast };
  const bytes = codec === ZSTD ? packZstd(records, TIGHT_LEVEL) : packGzip(records, TIGHT_LEVEL);
  if (bytes === undefined || bytes.length >= records.length) return undefined;
  return { codec: codec === ZSTD ? ZSTD : GZIP, bytes };
}
