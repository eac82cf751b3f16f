/** The demo's topic: one Kafka partition in a folder, and the records of it that the filter must select. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { kafkaBatch } from '../../test/support/kafka/kafka-writer.js';
import { orbitDataset } from '../../test/support/datasets/orbit.js';

export interface TopicRecord {
  readonly offset: number;
  readonly payload: Uint8Array;
}

interface Satellite {
  readonly id: number;
  readonly mode: string;
  readonly fuel: number;
}

export const TOPIC = 'fleet';
export const SEGMENT = `${TOPIC}-0/00000000000000000000.log`;
export const FILTER = 'after.mode == "safe"';
const BATCH_RECORDS = 100;
/** The records are spread over this long before now, so that a search of the last hour finds them. */
const PAST_MS = 15 * 60_000;

/** Writes `count` records below `folder`. `expected` has those that `JSON.parse` and plain JavaScript select. */
export function writeTopic(folder: string, count: number): { records: TopicRecord[]; expected: TopicRecord[] } {
  const dataset = orbitDataset();
  const records = Array.from({ length: count }, (_, offset) => ({ offset, payload: dataset.record(offset).payload }));
  const now = Date.now();
  const timeAt = (offset: number): number => Math.floor(now - PAST_MS * (1 - offset / count));
  const batches: Uint8Array[] = [];
  for (let baseOffset = 0; baseOffset < count; baseOffset += BATCH_RECORDS) {
    const batch = records.slice(baseOffset, baseOffset + BATCH_RECORDS);
    const written = batch.map(({ offset, payload }) => ({ value: payload, timestamp: timeAt(offset) }));
    batches.push(kafkaBatch({ baseOffset, records: written }));
  }
  const path = join(folder, SEGMENT);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, Buffer.concat(batches));
  return { records, expected: records.filter((record) => satelliteOf(record).mode === 'safe') };
}

/** Throws at the first record whose offset or bytes differ. */
export function compare(expected: readonly TopicRecord[], received: readonly TopicRecord[]): void {
  const nameOf = (record: TopicRecord | undefined): string => (record ? `offset ${record.offset}` : 'nothing more');
  for (let index = 0; index < Math.max(expected.length, received.length); index += 1) {
    const [wanted, got] = [expected[index], received[index]];
    if (wanted === undefined || got?.offset !== wanted.offset) {
      throw new Error(`The consumer received ${nameOf(got)} where it should receive ${nameOf(wanted)}.`);
    }
    if (Buffer.compare(wanted.payload, got.payload) !== 0) {
      throw new Error(`The record at ${nameOf(got)} arrived with other bytes than the topic has.`);
    }
  }
}

export function satelliteOf({ payload }: TopicRecord): Satellite {
  return (JSON.parse(new TextDecoder().decode(payload)) as { after: Satellite }).after;
}

export function bytesOf(records: readonly TopicRecord[]): number {
  return records.reduce((sum, { payload }) => sum + payload.length, 0);
}
