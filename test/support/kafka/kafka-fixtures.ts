/**
 * Partition folders that real Kafka brokers wrote, and what the official consumer returned (`test/fixtures/kafka/README.md`).
 */
import { readdirSync, readFileSync } from 'node:fs';
import { readTransactionIndex } from '../../../src/engine/segment/kafka/transactions.js';
import type { AbortedTransaction } from '../../../src/engine/segment/frame.js';
import type { PlainRecord } from '../segment/batch-drain.js';

/** Where the recorded partitions are, also for a build. */
export const KAFKA_FIXTURES = new URL(
  import.meta.url.endsWith('.ts') ? '../../fixtures/kafka/' : '../../../../test/fixtures/kafka/',
  import.meta.url,
);

/** Text, or bytes that are not UTF-8. */
export type RecordedBytes = string | { readonly base64: string } | null;

/** One record as the official client returned it. */
export interface RecordedKafkaRecord {
  readonly committed: boolean;
  readonly offset: number;
  /** Milliseconds; −1 for none. */
  readonly timestamp: number;
  readonly key: RecordedBytes;
  readonly headers: readonly (readonly [RecordedBytes, RecordedBytes])[];
  readonly value: RecordedBytes;
}

/** One partition: its segments in order, and what the broker said of it. */
export interface RecordedKafkaPartition {
  readonly name: string;
  readonly segments: readonly { readonly baseOffset: number; readonly bytes: Uint8Array }[];
  readonly logStart: number;
  readonly highWatermark: number;
  readonly lastStableOffset: number;
  readonly aborted: readonly AbortedTransaction[];
  readonly expected: readonly RecordedKafkaRecord[];
}

function readPartition(name: string): RecordedKafkaPartition {
  const folder = new URL(`${name}/`, KAFKA_FIXTURES);
  const isTiered = name === 'tiered';
  const logs = isTiered ? new URL('remote/', folder) : folder;
  const named = (names: readonly string[], ending: string) => names.filter((file) => file.endsWith(ending)).toSorted();
  const bounds = JSON.parse(readFileSync(new URL('case.json', folder), 'utf8'));
  const lines = readFileSync(new URL('expected.jsonl', folder), 'utf8').trimEnd().split('\n');
  return {
    name,
    segments: named(readdirSync(logs), '.log').map((file) => ({
      baseOffset: Number(file.slice(0, 20)),
      bytes: new Uint8Array(readFileSync(new URL(file, logs))),
    })),
    logStart: bounds.log_start_offset,
    highWatermark: bounds.high_watermark,
    lastStableOffset: bounds.last_stable_offset,
    aborted: named(readdirSync(folder), '.txnindex').flatMap((file) =>
      readTransactionIndex(readFileSync(new URL(file, folder)))!,
    ),
    expected: lines.map((line) => JSON.parse(line)),
  };
}

/** All recorded partitions. */
export const KAFKA_PARTITIONS: readonly RecordedKafkaPartition[] = readdirSync(KAFKA_FIXTURES, { withFileTypes: true })
  .filter((entry) => entry.isDirectory())
  .map((entry) => readPartition(entry.name));

/** Bytes as the recordings write them. */
export function recordedBytes(bytes: Uint8Array | null): RecordedBytes {
  if (bytes === null) return null;
  const text = Buffer.from(bytes).toString();
  return Buffer.from(text).equals(bytes) ? text : { base64: Buffer.from(bytes).toString('base64') };
}

/** A record that our reader returned, as the recordings write it. */
export function asRecorded(record: PlainRecord): Omit<RecordedKafkaRecord, 'committed'> {
  return {
    offset: record.offset,
    timestamp: record.timestamp === null ? -1 : Number(record.timestamp / 1000n),
    key: recordedBytes(record.key),
    headers: record.headers.map(({ key, value }) => [recordedBytes(key), recordedBytes(value)]),
    value: recordedBytes(record.value),
  };
}

/** What the official consumer returned, reading committed records or all. */
export function expectedOf(
  partition: RecordedKafkaPartition,
  isCommitted: boolean,
): Omit<RecordedKafkaRecord, 'committed'>[] {
  return partition.expected
    .filter(({ committed }) => committed || !isCommitted)
    .map(({ offset, timestamp, key, headers, value }) => ({ offset, timestamp, key, headers, value }));
}
