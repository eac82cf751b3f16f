/** The codecs of Kafka's producers, for `kafkaBatch`. */
import { gzipSync } from 'node:zlib';
import { compressFrameSync } from 'lz4-napi';
import { compressSync } from 'snappy';
import { packZstd } from '../../../src/engine/segment/kafka/zstd.js';
import type { KafkaBatchInput } from './kafka-writer.js';

export type Codec = NonNullable<KafkaBatchInput['codec']>;

/** At the levels that producers use by default. */
export const CODECS = {
  gzip: [1, (bytes) => gzipSync(bytes)],
  snappy: [2, (bytes) => compressSync(bytes)],
  lz4: [3, (bytes) => compressFrameSync(Buffer.from(bytes))],
  zstd: [4, (bytes) => Uint8Array.from(packZstd(bytes, 3) ?? [])],
} satisfies Record<string, Codec>;
