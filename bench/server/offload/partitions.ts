/** Writes the topic of `bench:offload`: partitions of a dataset as files of Iggy's frames (`src/engine/segment/plain-frame.ts`). */
import { appendFileSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import type { Dataset } from '../../../test/support/datasets/dataset.js';
import { segmentBytes } from '../../../test/support/datasets/write.js';

export interface Partition {
  readonly id: number;
  /** Names in the topic's folder, oldest first. */
  readonly files: readonly string[];
}

export const FRAME_HEADER_BYTES = 64;

/** The topic repeats these under new offsets, because making a record costs ten times as much as scanning it. */
const DISTINCT_RECORDS = 100_000;
const FILE_RECORDS = 5 * DISTINCT_RECORDS;
const FIRST_TIME_US = Date.UTC(2026, 0, 1) * 1000;

/** Returns when all files are on the disk, so that no side runs beside their writing. */
export function writePartitions(folder: string, dataset: Dataset, count: number, recordsEach: number): Partition[] {
  const distinct = Math.min(recordsEach, DISTINCT_RECORDS);
  const frames = Buffer.from(segmentBytes(dataset, 'iggy', distinct));
  checkRoom(folder, (frames.length / distinct) * count * recordsEach);
  return Array.from({ length: count }, (_, id) => {
    const files = new Set<string>();
    for (let first = 0; first < recordsEach; first += distinct) {
      const file = `${id}-${Math.floor(first / FILE_RECORDS)}.log`;
      const end = renumber(frames, first, Math.min(distinct, recordsEach - first));
      appendFileSync(join(folder, file), frames.subarray(0, end), { flush: true } as object);
      files.add(file);
    }
    return { id, files: [...files] };
  });
}

export function payloadEndOf(frames: Buffer, start: number): number {
  return start + FRAME_HEADER_BYTES + frames.readUInt32LE(start + 52);
}

export function frameEndOf(frames: Buffer, start: number): number {
  return payloadEndOf(frames, start) + frames.readUInt32LE(start + 48);
}

export function offsetOf(frames: Buffer, start: number): number {
  return frames.readUIntLE(start + 24, 6);
}

/** Gives the first `count` frames the offsets from `first` on, with ids and times to match. Returns their end. */
function renumber(frames: Buffer, first: number, count: number): number {
  let start = 0;
  for (let offset = first; offset < first + count; offset += 1) {
    frames.writeUIntLE(offset + 1, start + 8, 6);
    frames.writeUIntLE(offset, start + 24, 6);
    frames.writeBigUInt64LE(BigInt(FIRST_TIME_US + 1000 * offset), start + 32);
    start = frameEndOf(frames, start);
  }
  return start;
}

function checkRoom(folder: string, bytes: number): void {
  const { bavail, bsize } = statfsSync(folder);
  if (bytes <= bavail * bsize) return;
  const [needed, free] = [bytes, bavail * bsize].map((size) => (size / 1e9).toFixed(1));
  throw new Error(`The topic needs ${needed} GB, but ${folder} has ${free} free. Set TMPDIR, or lower --records.`);
}
