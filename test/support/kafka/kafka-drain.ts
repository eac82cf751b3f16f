/**
 * Reads a Kafka segment through both engines, which have to agree on every record and on how it ends.
 */
import { isDeepStrictEqual } from 'node:util';
import { Batch } from '../../../src/engine/segment/batch.js';
import { FRAME_OK, type ReaderOptions } from '../../../src/engine/segment/frame.js';
import { kafkaReader } from '../../../src/engine/segment/kafka/reader.js';
import { type BatchDrainOptions, drainBatches, type DrainedBatches } from '../segment/batch-drain.js';
import { newKernel } from '../kernel.js';

const kernel = newKernel();

export function drainKafka(
  options: ReaderOptions,
  bytes: Uint8Array,
  drainOptions: BatchDrainOptions = {},
): DrainedBatches {
  const drained = drainBatches(kafkaReader(options), bytes, drainOptions);
  const byKernel = drainBatches(kafkaReader({ ...options, kernel }), bytes, { ...drainOptions, kernel });
  if (isDeepStrictEqual(byKernel, drained)) return drained;
  const differs = drained.records.findIndex((record, index) => !isDeepStrictEqual(record, byKernel.records[index]));
  const [one, other] = [drained, byKernel].map(({ records, ending }) => [records.length, ending, records[differs]]);
  throw new Error(
    `The engines differ: ${JSON.stringify([one, other], (_, value) => (typeof value === 'bigint' ? `${value}` : value))}`,
  );
}

export type StoredBatch = Pick<Batch, 'start' | 'next' | 'firstOffset' | 'lastOffset'>;

/** The whole batches that a segment begins with. */
export function storedBatches(bytes: Uint8Array): StoredBatch[] {
  const reader = kafkaReader({ partitionId: 0, baseOffset: 0, sealed: true, verifyChecksums: true });
  const batches: Batch[] = [];
  for (;;) {
    const at = batches.at(-1)?.next ?? 0;
    const batch = new Batch();
    if (reader.read(bytes, at, bytes.length, bytes.length - at, batch) !== FRAME_OK) return batches;
    batches.push(batch);
  }
}
