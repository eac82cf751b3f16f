/** The reply from a broker's folder doesn't depend on where a slice happens to end. */
import { realpathSync } from 'node:fs';
import { afterAll, expect, it } from 'vitest';
import { openSegmentSource } from '../../../src/engine/scan/segment-place.js';
import { encodeIggySegment, type IggyRecord } from '../../support/segment/iggy-frames.js';
import { fileNameOf } from '../../../src/engine/source/files/segment-name.js';
import { Stores } from '../../../src/engine/source/files/store.js';
import { replyOf } from '../../support/scan/column-stage.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';
import { encodeBatch } from '../../support/segment/iggy-writer.js';
import { kafkaBatch } from '../../support/kafka/kafka-writer.js';
import { listed } from '../../support/segment/listed-partition.js';
import { newRunner, scanned, WIDE_BOUNDS } from '../../support/scan/scan-harness.js';
import { recordsOf, requestOf, filterText } from '../../support/scan/scan-requests.js';

afterAll(removeFolders);

/** Scans in one slice, and again with a slice for every step. Returns the page that both must give. */
function pageOf(folder: string, name: string, start: 'first' | { offset: number } = 'first') {
  const stores = new Stores({ data: { folder: realpathSync(folder) } });
  const runner = newRunner({ recordsBetweenChecks: 1, openSegment: (...place) => openSegmentSource(stores, ...place) });
  const { segments: _, ...request } = requestOf([], { store: 'data', reply: 'offsets', start });
  const partition = listed(stores, name);
  const [whole, stepped] = [WIDE_BOUNDS, { ...WIDE_BOUNDS, timeMaxMs: 0 }].map((bounds) =>
    scanned([runner], request, { partition, bounds }),
  );
  expect(replyOf(stepped!)).toEqual(replyOf(whole!));
  return whole!.pages[0];
}

it('reports deleted offsets only to a scan that asked for them', () => {
  const folder = newFolder();
  const records = [{ value: '{"n":1}' }, { value: '{"n":1}' }];
  const batches = [0, 2, 4, 6].map((baseOffset) => kafkaBatch({ baseOffset, records }));
  writeUnder(folder, `t-0/${fileNameOf(0)}`, Buffer.concat(batches));
  writeUnder(folder, 'replication-offset-checkpoint', '0\n1\nt 0 8\n');
  writeUnder(folder, 'log-start-offset-checkpoint', '0\n1\nt 0 5\n');
  expect(pageOf(folder, 'data/t/0', { offset: 1 })).toMatchObject({ offsets: [5, 6, 7], skipped_offsets: 4 });
  expect(pageOf(folder, 'data/t/0')).not.toHaveProperty('skipped_offsets');
});

it('finds a batch whose length takes in the next batch, although checksums are not verified', () => {
  const records = [{ value: '{"n":1}' }, { value: '{"n":1}' }];
  const batches = [0, 2, 4].map((baseOffset) => kafkaBatch({ baseOffset, records }));
  const bytes = Buffer.concat(batches);
  bytes.writeInt32BE(bytes.readInt32BE(8) + batches[1]!.length, 8);
  const request = requestOf([{ format: 'kafka', bytes, verify_checksums: false }], { reply: 'offsets' });
  for (const recordsMax of [1, 2, 4096]) {
    const { pages } = scanned([newRunner()], request, { bounds: { ...WIDE_BOUNDS, recordsMax } });
    expect(pages, `${recordsMax}`).toMatchObject([{ offsets: [0, 1], stop: 'corrupt' }]);
  }
});

it.each([
  ['frames', encodeIggySegment],
  ['batches', (records: IggyRecord[]) => encodeBatch({ records })],
])('counts what a crash left at the end of a sealed file of %s', (_, encode) => {
  const folder = newFolder();
  const timestamp = 17n * 10n ** 14n;
  const records = recordsOf(Array(4).fill('{"n":1}'), () => ({
    timestamp,
    originTimestamp: timestamp,
    hasChecksum: true,
  }));
  const newest = encode(records.slice(2));
  const sealed = Buffer.concat([encode(records.slice(0, 2)), newest.subarray(0, 70)]);
  writeUnder(folder, `streams/1/topics/1/partitions/0/${fileNameOf(0)}`, sealed);
  writeUnder(folder, `streams/1/topics/1/partitions/0/${fileNameOf(2)}`, newest);
  expect(pageOf(folder, '1/1/0')).toMatchObject({ offsets: [0, 1, 2, 3], torn_bytes: 70 });
});

it.each([1, 4096])('passes a broken batch that no filter wants any more, in slices of %i', (recordsMax) => {
  const records = [{ value: '{"n":1}' }];
  const broken = kafkaBatch({ baseOffset: 1, records, codec: [1, (plain) => plain] });
  const bytes = Buffer.concat([kafkaBatch({ records }), broken, kafkaBatch({ baseOffset: 2, records })]);
  const filters = [0, 2].map((offset) => ({ id: `from ${offset}`, filter: filterText(), start: { offset } }));
  const request = requestOf([{ format: 'kafka', bytes }], { filters, count: 1, pages: 1, reply: 'offsets' });
  const { pages } = scanned([newRunner()], request, { framed: true, bounds: { ...WIDE_BOUNDS, recordsMax } });
  expect(pages).toMatchObject([{ offsets: [0] }, { offsets: [2] }]);
});
