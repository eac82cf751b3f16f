/**
 * Partitions that real brokers wrote, read where they lie by a plain request (docs/contract/logs.md §1, §2): exactly the records that
 * the brokers' own clients returned.
 */
import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Isolation } from '../../../src/engine/source/files/listed-partition.js';
import { Stores } from '../../../src/engine/source/files/store.js';
import { kafkaReader } from '../../../src/engine/segment/kafka/reader.js';
import { openSegmentSource } from '../../../src/engine/scan/segment-place.js';
import type { Page } from '../../../src/api/page.js';
import type { StartInput } from '../../../src/api/scan-request.js';
import { fuzzSample } from '../../support/fuzz-mode.js';
import { drainBatches } from '../../support/segment/batch-drain.js';
import { recordedPartitions } from '../../support/segment/iggy-fixtures.js';
import { asRecorded, expectedOf, KAFKA_PARTITIONS } from '../../support/kafka/kafka-fixtures.js';
import { layOut } from '../../support/kafka/kafka-stores.js';
import { newKernel } from '../../support/kernel.js';
import { listed } from '../../support/segment/listed-partition.js';
import { problemFrom } from '../../support/refused.js';
import { newRunner, scanned, type ScanOptions } from '../../support/scan/scan-harness.js';
import { filterText } from '../../support/scan/scan-requests.js';

const IGGY = join(import.meta.dirname, '../../fixtures/iggy');
/** Every record, those that hold no JSON too. */
const EVERYTHING = filterText({
  expr: { not: { present: 'in no record' } },
  fault_policy: 'pass',
  foreign_policy: 'pass',
});

let folder = '';
const topics = new Map<string, string>();
beforeAll(() => {
  folder = realpathSync(mkdtempSync(join(tmpdir(), 'winnow-brokers-')));
  for (const { name } of KAFKA_PARTITIONS) topics.set(name, layOut(join(folder, name), name).topic);
});
afterAll(() => rmSync(folder, { recursive: true }));

/** For two workers. */
const KERNELS = { kernel: [newKernel(), newKernel()], walker: [undefined, undefined] };

interface Reading extends ScanOptions {
  readonly engine?: keyof typeof KERNELS;
  readonly start?: StartInput;
  readonly isolation?: Isolation;
}

/** All pages of `STREAM/TOPIC/PARTITION` in a store. */
function read(
  root: string,
  name: string,
  { start = 'first', isolation = 'committed', engine = 'kernel', ...options }: Reading,
): Page[] {
  const stores = new Stores({ data: { folder: root } });
  const runners = KERNELS[engine].map((kernel) =>
    newRunner({ kernel, openSegment: (...segment) => openSegmentSource(stores, ...segment) }),
  );
  const partition = listed(stores, name, { starts: [start], isolation });
  const [stream, topic, id] = name.split('/');
  const request = {
    v: 1,
    source: { stream, topic },
    partition_id: Number(id),
    store: 'data',
    filters: [{ id: 'f', filter: EVERYTHING, start }],
    count: 1000,
    isolation,
  };
  return scanned(runners, request, { ...options, partition }).pages;
}

/** Slices of three records, each in another thread than the one before. */
const SLICED: ScanOptions = {
  bounds: { recordsMax: 3, bytesMax: 1024 * 1024, timeMaxMs: 10_000 },
  pickRunner: (slice) => slice % 2,
};

function kafkaRecordsOf(pages: readonly Page[]) {
  return pages.flatMap(({ records }) => {
    const { bytes } = records as unknown as { readonly bytes: Uint8Array };
    const reader = kafkaReader({ partitionId: 0, baseOffset: 0, sealed: true, verifyChecksums: true });
    return drainBatches(reader, bytes).records.map(asRecorded);
  });
}

const local = KAFKA_PARTITIONS.filter(({ name }) => name !== 'tiered');

describe.each(local.map((partition) => [partition.name, partition] as const))('Kafka’s %s', (name, recorded) => {
  const from = (reading: Reading) => read(join(folder, name), `data/${topics.get(name)}/0`, reading);

  it.each(['committed', 'uncommitted'] as const)('gives the records of a consumer that reads %s', (isolation) => {
    const expected = expectedOf(recorded, isolation === 'committed');
    for (const engine of ['kernel', 'walker'] as const) {
      expect(kafkaRecordsOf(from({ isolation, engine }))).toEqual(expected);
      expect(kafkaRecordsOf(from({ isolation, engine, ...SLICED }))).toEqual(expected);
    }
  });

  it('gives the rest from any offset on, and says how far it was', () => {
    const expected = expectedOf(recorded, true);
    for (const offset of fuzzSample(Array(recorded.lastStableOffset + 1).keys(), 7)) {
      const pages = from({ start: { offset } });
      expect(kafkaRecordsOf(pages), `from ${offset}`).toEqual(expected.filter((record) => record.offset >= offset));
      expect(pages.at(-1)).toMatchObject({ stop: 'end_of_visible', frontier: recorded.lastStableOffset - 1 });
    }
  });

  it('gives the last record', () => {
    expect(kafkaRecordsOf(from({ start: 'last' }))).toEqual(expectedOf(recorded, true).slice(-1));
  });

  it('gives the records from a time on', () => {
    const expected = expectedOf(recorded, true);
    const time = expected[Math.floor(expected.length / 2)]!.timestamp;
    const first = expected.findIndex(({ timestamp }) => timestamp >= time);
    const start = { timestamp: Math.max(time, 0) * 1000 };
    expect(kafkaRecordsOf(from({ start }))).toEqual(expected.slice(first));
  });
});

describe('Kafka’s tiered storage', () => {
  it('is refused, because its records are not in the folder', () => {
    const name = `data/${topics.get('tiered')}/0`;
    expect(problemFrom(() => read(join(folder, 'tiered'), name, {}))).toMatchObject({ code: 'unsupported' });
    expect(read(join(folder, 'tiered'), name, { start: { offset: 60 } })).toMatchObject([
      { examined: 0, frontier: 59 },
    ]);
  });
});

const iggy = recordedPartitions().filter(({ name }) => / partition \d$/.test(name));

describe.each(iggy.map((partition) => [partition.name, partition] as const))('%s', (name, { expected }) => {
  const [server, id] = name.split(', partition ');

  it.each([
    ['at once', {}],
    ['in slices', SLICED],
  ])('gives the records of the makers’ client, read %s', (_how, options) => {
    const pages = read(join(IGGY, server!), `0/0/${id}`, { ...options, encoding: 'json' });
    const records = pages.flatMap((page) => page.records as readonly Record<string, unknown>[]);
    const payload = (text: string) => Buffer.from(text).toString('base64');
    expect(records).toMatchObject(
      expected.map((record) => ({
        offset: record.offset,
        id: record.id,
        timestamp: record.timestamp,
        origin_timestamp: record.origin_timestamp,
        payload: payload(record.payload),
      })),
    );
  });
});
