/**
 * `winnow inspect` on logs whose records come in batches: codecs, generations, transactions, and damage.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type InspectArguments, runInspect } from '../../src/cli/inspect/inspect.js';
import { recordedPartitions } from '../support/segment/iggy-fixtures.js';
import { KAFKA_PARTITIONS } from '../support/kafka/kafka-fixtures.js';

let folder = '';

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'winnow-inspect-'));
});

afterAll(() => rmSync(folder, { recursive: true }));

function inspect(bytes: Uint8Array, options: InspectArguments = {}) {
  const file = join(folder, 'segment');
  writeFileSync(file, bytes);
  const lines: string[] = [];
  const output = { out: (line: string) => lines.push(line), error: (line: string) => lines.push(line) };
  return { code: runInspect(file, { unsealed: true, ...options }, output), text: lines.join('\n') };
}

function segmentsOf(name: string): Uint8Array[] {
  return KAFKA_PARTITIONS.find((partition) => partition.name === name)!.segments.map(({ bytes }) => bytes);
}

function reportOf(bytes: Uint8Array) {
  return JSON.parse(inspect(bytes, { json: true }).text);
}

describe('a Kafka segment', () => {
  it('is told by batches, codecs and magic', () => {
    expect(reportOf(segmentsOf('librdkafka-all-codecs')[0]!)).toMatchObject({
      format: 'kafka',
      frames: 30,
      batches: { count: 5, codecs: { none: 1, gzip: 1, snappy: 1, lz4: 1, zstd: 1 }, magic: { 2: 5 } },
    });
    expect(reportOf(segmentsOf('magic1')[0]!)).toMatchObject({ batches: { magic: { 1: 27 } } });
  });

  it('tells transactions by how they ended in it', () => {
    const { segments, aborted } = KAFKA_PARTITIONS.find(({ name }) => name === 'transactions-open-at-end')!;
    const whole = Buffer.concat(segments.map(({ bytes }) => bytes));
    const { batches } = reportOf(whole);
    expect(batches.transactions).toEqual({ committed: 3, aborted: aborted.length, open: 1 });
    expect(batches.without_records).toBe(6);
    expect(inspect(whole).text).toMatch(/^transactions {2}3 committed, 3 aborted, 1 open at the end$/m);
  });

  it('is damaged, with place and reason, where a byte of a batch changed', () => {
    const bytes = Uint8Array.from(segmentsOf('lz4')[0]!);
    bytes[300]! ^= 0xff;
    const { code, text } = inspect(bytes, { unsealed: false, verify: true });
    expect(code).toBe(1);
    expect(text).toMatch(/^damage +at position 0, before any record: checksum$/m);
  });
});

it('an Iggy segment of batches is told by them too', () => {
  const { files } = recordedPartitions().find(({ name }) => name.startsWith('iggy-0.9'))!;
  expect(reportOf(files[0]!.bytes)).toMatchObject({ format: 'iggy', frames: 60, batches: { count: 5 } });
});
