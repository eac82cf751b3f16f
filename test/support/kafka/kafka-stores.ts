/** Recorded Kafka partitions, laid out in a folder as their broker had them. */
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { KAFKA_FIXTURES } from './kafka-fixtures.js';

/** What was recorded beside the partition's own files. */
const NOT_THE_BROKERS = new Set(['case.json', 'expected.jsonl', 'remote']);
const ABOVE = 'replication-offset-checkpoint';

export interface LaidOutPartition {
  /** The data folder of the broker. */
  readonly store: string;
  /** The partition's own. */
  readonly folder: string;
  readonly topic: string;
}

/** Copies the partition that was recorded as `name` into `store`, which it makes. */
export function layOut(store: string, name: string): LaidOutPartition {
  const recorded = fileURLToPath(new URL(name, KAFKA_FIXTURES));
  const { topic } = JSON.parse(readFileSync(join(recorded, 'case.json'), 'utf8')) as { topic: string };
  const folder = join(store, `${topic}-0`);
  mkdirSync(folder, { recursive: true });
  for (const file of readdirSync(recorded).filter((one) => !NOT_THE_BROKERS.has(one))) {
    cpSync(join(recorded, file), join(folder, file));
  }
  if (existsSync(join(folder, ABOVE))) renameSync(join(folder, ABOVE), join(store, ABOVE));
  return { store, folder, topic };
}
