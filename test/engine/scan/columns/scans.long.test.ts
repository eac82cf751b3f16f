/** When scans make and use columns, and what that saves. */
import { mkdirSync, mkdtempSync, realpathSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, describe, expect, it, vi } from 'vitest';
import { BLOCK_WORK_MS_MAX, FILE_SETTLED_MS } from '../../../../src/engine/scan/columns/limits.js';
import { releaseTest } from '../../../support/release-test.js';
import { encodeIggySegment } from '../../../support/segment/iggy-frames.js';
import { kafkaReader } from '../../../../src/engine/segment/kafka/reader.js';
import { ColumnStage, replyOf } from '../../../support/scan/column-stage.js';
import { recordedPartitions } from '../../../support/segment/iggy-fixtures.js';
import { encodeEarlySegment } from '../../../support/segment/iggy-writer.js';
import { KAFKA_PARTITIONS } from '../../../support/kafka/kafka-fixtures.js';
import { layOut } from '../../../support/kafka/kafka-stores.js';
import { kafkaBatch } from '../../../support/kafka/kafka-writer.js';
import { listed } from '../../../support/segment/listed-partition.js';
import { WIDE_BOUNDS } from '../../../support/scan/scan-harness.js';
import { filterText, recordsOf, requestOf, segmentOf } from '../../../support/scan/scan-requests.js';

const folder = realpathSync(mkdtempSync(join(tmpdir(), 'winnow-columns-')));
afterAll(() => rmSync(folder, { recursive: true }));

/** Of 4,000 records, 500, 1,500, 2,500 and 3,500 have `n` = 1. */
const PAYLOADS = Array.from({ length: 4000 }, (_, id) =>
  JSON.stringify({ n: Number(id % 1000 === 500), id, text: 'x'.repeat(300) }),
);
const FOUND = { pages: [{ offsets: [500, 1500, 2500, 3500], examined: 4000, stop: 'end_of_visible' }] };
const where = (field: string, op: string, kind: string, value: unknown) =>
  filterText({ expr: { pred: { field, op, value: { kind, value } } } });

function staged(bytes = segmentOf(PAYLOADS), segment = {}) {
  writeFileSync(join(folder, 'a.log'), bytes);
  const stage = new ColumnStage(folder, 256 * 1024);
  /** Scans, and then builds what was missed. */
  function scan(filter = filterText()) {
    Object.assign(stage.totals, { skipped: 0, bytesRead: 0 });
    const members = { reply: 'offsets', max_examined: 10_000, filters: [{ id: 'f', filter }] };
    const reply = stage.with(requestOf([{ store: 'data', path: 'a.log', sealed: true, ...segment }], members));
    const totals = { ...stage.totals };
    stage.build();
    return { ...reply, ...totals };
  }
  return { stage, scan };
}

describe('a second scan', () => {
  it('reads little more than its matches', () => {
    const { scan } = staged(undefined, { format: 'iggy' });
    const [first, second] = [scan(), scan()];
    expect(second).toMatchObject({ ...FOUND, skipped: 3995 });
    expect(second.bytesRead).toBeLessThan(first.bytesRead / 10);
  });

  it('unpacks only the Kafka batches that have a match', () => {
    const batches = Array.from({ length: 40 }, (_, batch) => {
      const records = PAYLOADS.slice(batch * 100, batch * 100 + 100).map((value) => ({ value }));
      return kafkaBatch({ baseOffset: batch * 100, records, codec: [1, gzipSync] });
    });
    const { scan } = staged(Buffer.concat(batches));
    scan();
    const reader = kafkaReader({ partitionId: 0, baseOffset: 0, sealed: true, verifyChecksums: true });
    const unpack = vi.spyOn(Object.getPrototypeOf(reader), 'unpack');
    expect(scan()).toMatchObject(FOUND);
    expect(unpack).toHaveBeenCalledTimes(4);
    unpack.mockRestore();
  });

  it('finds the spans of early Iggy frames again, although it reads other parts of the file', () => {
    const payloads = PAYLOADS.map((text, id) => text.padEnd(id % 301 === 9 ? 9000 : 0));
    const { scan } = staged(encodeEarlySegment(recordsOf(payloads, () => ({ timestamp: 17n * 10n ** 14n }))));
    const filter = where(
      'id',
      'in',
      'list',
      FOUND.pages[0]!.offsets.map((value) => ({ kind: 'int', value })),
    );
    scan(filter);
    expect(scan(filter)).toMatchObject({ ...FOUND, stale: 0, skipped: 3996 });
  });

  it('uses the columns of another filter on the same path, also after others were added', () => {
    const { scan } = staged();
    scan();
    expect(scan(where('id', 'lt', 'int', 3)).skipped).toBe(0);
    expect(scan(where('n', 'gt', 'int', 0))).toMatchObject({ ...FOUND, skipped: 3995 });
  });

  it('asks the record about a value that is too long to keep', () => {
    const { scan } = staged();
    const filter = where('text', 'lt', 'string', 'a');
    scan(filter);
    expect(scan(filter)).toMatchObject({ skipped: 0, pages: [{ rejected: 4000 }] });
  });
});

describe('columns', () => {
  it('are not made for a segment that may still grow', () => {
    const { stage, scan } = staged(undefined, { sealed: false });
    scan();
    expect(stage.blocks.size).toBe(0);
  });

  it('are not made until the file has settled', () => {
    const { stage, scan } = staged();
    stage.unixMs = statSync(join(folder, 'a.log')).ctimeMs + FILE_SETTLED_MS - 5;
    scan();
    expect(stage.blocks.size).toBe(0);
    stage.unixMs += 10;
    scan();
    expect(stage.blocks.size).toBe(6);
  });

  it('are given up if a record is not where they say, although the file looks unchanged', () => {
    const { stage, scan } = staged();
    stage.fileVersion = 'stuck';
    scan();
    writeFileSync(join(folder, 'a.log'), segmentOf(PAYLOADS.with(7, PAYLOADS[3500]!).with(3500, PAYLOADS[7]!)));
    expect(scan()).toMatchObject({ stale: 1, skipped: 0, pages: [{ offsets: [7, 500, 1500, 2500], examined: 4000 }] });
  });

  it('are made for the rest of a segment after a block has run out of time', () => {
    const { stage, scan } = staged();
    const members = { max_examined: 1, filters: [{ id: 'f', filter: filterText() }] };
    stage.with(requestOf([{ store: 'data', path: 'a.log', sealed: true }], members));
    vi.spyOn(stage.clock, 'nowMs').mockReturnValueOnce(-BLOCK_WORK_MS_MAX);
    stage.build(Infinity);
    expect(stage.blocks.size).toBe(6);
    const second = scan();
    expect(second).toMatchObject(FOUND);
    expect(second.skipped).toBeGreaterThan(3000);
    expect(second.skipped).toBeLessThan(3500);
  });

  it('do not hide a Kafka batch whose length takes in the next batch', () => {
    const batches = [0, 100, 500].map((baseOffset) => {
      const records = PAYLOADS.slice(baseOffset, baseOffset + 100).map((value) => ({ value }));
      return kafkaBatch({ baseOffset, records });
    });
    const bytes = Buffer.concat(batches);
    const lengthAt = batches[0]!.length + 8;
    bytes.writeInt32BE(bytes.readInt32BE(lengthAt) + batches[2]!.length, lengthAt);
    const { scan } = staged(bytes, { format: 'kafka', verify_checksums: false });
    for (const reply of [scan(), scan()]) expect(reply).toMatchObject({ pages: [{ examined: 200, stop: 'corrupt' }] });
    // By default, its checksum gives the batch away before its records are read.
    const { scan: checked } = staged(bytes, { format: 'kafka' });
    for (const reply of [checked(), checked()])
      expect(reply).toMatchObject({ pages: [{ examined: 100, stop: 'corrupt' }] });
  });

  it("never hide an Iggy record's wrong checksum", () => {
    const records = PAYLOADS.map((text, offset) => ({ offset, payload: Buffer.from(text), hasChecksum: true }));
    const bytes = Buffer.from(encodeIggySegment(records));
    bytes.write('****', bytes.indexOf('xxxx', bytes.length / 2));
    const { scan } = staged(bytes, { format: 'iggy' });
    const { pages } = scan();
    expect(pages).toMatchObject([{ stop: 'corrupt' }]);
    expect(scan()).toMatchObject({ pages: [{ stop: 'corrupt', examined: pages[0].examined }] });
  });

  it('are ignored if their bytes are no block', () => {
    const { stage, scan } = staged();
    scan();
    for (const [key, bytes] of stage.blocks) stage.blocks.set(key, bytes.subarray(0, -9));
    expect(scan()).toMatchObject({ ...FOUND, skipped: 0 });
  });
});

describe('listed partitions give the same pages and log identities with columns', () => {
  /** Returns the number of skipped records. */
  function compare(root: string, name: string): number {
    const stage = new ColumnStage(root, 1000);
    const [stream, topic, id] = name.split('/');
    const filters = [{ id: 'f', filter: filterText({ fault_policy: 'drop' }) }];
    for (const isolation of ['committed', 'uncommitted'] as const) {
      const options = { partition: listed(stage.stores, name, { isolation }) };
      for (const max_examined of [10_000, 1, 2, 7, 20, 33, 10_000]) {
        const request = {
          v: 1,
          source: { stream, topic },
          partition_id: Number(id),
          store: 'data',
          filters,
          isolation,
          max_examined,
        };
        const expected = replyOf(stage.without(request, options));
        for (const bounds of [WIDE_BOUNDS, { ...WIDE_BOUNDS, timeMaxMs: 0 }])
          expect(replyOf(stage.with(request, { ...options, bounds })), root).toEqual(expected);
        stage.build();
      }
    }
    expect(stage.totals.stale).toBe(0);
    return stage.totals.skipped;
  }

  releaseTest('as Kafka wrote them', () => {
    const skipped = KAFKA_PARTITIONS.filter(({ name }) => name !== 'tiered').map(({ name }) =>
      compare(join(folder, name), `data/${layOut(join(folder, name), name).topic}/0`),
    );
    expect(Math.max(...skipped)).toBeGreaterThan(0);
  });

  it('as Iggy wrote them', () => {
    const names = recordedPartitions()
      .map(({ name }) => name)
      .filter((name) => / partition \d$/.test(name));
    const skipped = names
      .map((name) => name.split(', partition '))
      .map(([server, id]) => compare(join(import.meta.dirname, '../../../fixtures/iggy', server!), `0/0/${id}`));
    expect(Math.max(...skipped)).toBeGreaterThan(0);
  });

  it('in our own layout', () => {
    const partition = join(folder, 'own/s/t/0');
    mkdirSync(partition, { recursive: true });
    const records = recordsOf(PAYLOADS.slice(480, 540), (offset) => ({
      id: BigInt(offset),
      timestamp: BigInt(offset),
    }));
    for (const base of [0, 30])
      writeFileSync(
        join(partition, `${String(base).padStart(20, '0')}.log`),
        encodeIggySegment(records.slice(base, base + 30)),
      );
    expect(compare(join(folder, 'own'), 's/t/0')).toBeGreaterThan(0);
  });
});
