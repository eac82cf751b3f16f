/**
 * Kafka's records in replies (docs/contract/logs.md §5 "Replies"): what a broker's own consumer returns of a partition is what the
 * reader of a page finds, in batches and in objects.
 */
import { describe, expect, it } from 'vitest';
import { kafkaReader } from '../../../../src/engine/segment/kafka/reader.js';
import type { Page } from '../../../../src/api/page.js';
import { fuzzScale } from '../../../support/fuzz-mode.js';
import { drainBatches } from '../../../support/segment/batch-drain.js';
import { asRecorded, expectedOf, KAFKA_PARTITIONS, recordedBytes } from '../../../support/kafka/kafka-fixtures.js';
import { batchesOf, EVERYTHING, pagesOf } from '../../../support/kafka/kafka-pages.js';
import { kafkaBatch, type KafkaRecordInput } from '../../../support/kafka/kafka-writer.js';
import { Seeded } from '../../../support/random/seeded.js';
import { newRunner, type ScanOptions, scanned } from '../../../support/scan/scan-harness.js';
import { requestOf } from '../../../support/scan/scan-requests.js';

const runners = [newRunner(), newRunner()];

type RecordObject = Extract<NonNullable<Page['records']>, readonly unknown[]>[number];

const objectsOf = ({ records }: Page) => records as RecordObject[];

/** The records of a MessagePack page, read by the reader of Kafka's own files, which checks every checksum. */
function recordsIn(page: Page) {
  const { format, bytes, offsets, positions, timestamps } = batchesOf(page);
  expect(format).toBe('kafka');
  const reader = kafkaReader({ partitionId: 0, baseOffset: 0, sealed: true, verifyChecksums: true });
  const { records, batches, ending } = drainBatches(reader, bytes);
  expect(ending).toBe('end');
  expect(records.map(({ offset }) => offset)).toEqual(offsets);
  expect(records.map(({ timestamp }) => Number(timestamp ?? 0))).toEqual(timestamps.map(Number));
  expect(positions.length).toBe(offsets.length);
  return { records, batches };
}

const base64 = (value: string | Uint8Array | null | undefined) =>
  typeof value === 'string' ? recordedBytes(Buffer.from(value, 'base64')) : value;

function asObjectRecorded({ offset, timestamp, key, headers, payload }: RecordObject) {
  return {
    offset,
    timestamp: Number(timestamp) / 1000,
    key: base64(key),
    headers: headers!.map((header) => [
      header.key_kind === 2 ? header.key : base64(header.key),
      base64(header.value === null ? null : String(header.value.value)),
    ]),
    value: base64(payload),
  };
}

describe.each(KAFKA_PARTITIONS.map((partition) => [partition.name, partition] as const))('%s', (_name, partition) => {
  const expected = expectedOf(partition, true);

  it('comes in batches with every field of its records', () => {
    const records = pagesOf(partition, runners).flatMap((page) => recordsIn(page).records.map(asRecorded));
    expect(records).toEqual(expected);
  });

  it('comes in batches that went from thread to thread, within the bytes of a page', () => {
    const options: ScanOptions = {
      framed: true,
      wantsWholePages: true,
      bounds: { recordsMax: 3, bytesMax: 1024 * 1024, timeMaxMs: 10_000 },
      pickRunner: (slice) => slice % 2,
    };
    const most = 2000;
    const pages = pagesOf(partition, runners, options, { max_reply_bytes: most, pages: 0 });
    expect(pages.flatMap((page) => recordsIn(page).records.map(asRecorded))).toEqual(expected);
    for (const page of pages) expect(batchesOf(page).bytes.length).toBeLessThanOrEqual(most);
  });

  it('comes as objects with the key beside the headers', () => {
    const records = pagesOf(partition, runners, { encoding: 'json' }).flatMap(objectsOf);
    const withoutTime = expected.map((record) => ({ ...record, timestamp: Math.max(record.timestamp, 0) }));
    expect(records.map(asObjectRecorded)).toEqual(withoutTime);
  });
});

/** The page of records with these fields; they are the only batch of their log. */
function pageOf(records: readonly KafkaRecordInput[], encoding: 'json' | 'msgpack', more: object = {}): Page {
  const request = requestOf([{ format: 'kafka', bytes: kafkaBatch({ records }) }], { filters: EVERYTHING, ...more });
  return scanned(runners, request, { encoding }).pages[0]!;
}

describe('null', () => {
  const records: KafkaRecordInput[] = [
    { key: null, value: null, headers: [['h', null]] },
    { key: '', value: '', headers: [['h', '']] },
  ];
  const header = (value: unknown) => [{ key: 'h', key_kind: 2, value }];
  const empty = { kind: 'raw', value: '' };

  it('differs from empty in objects, for keys, values and header values', () => {
    expect(pageOf(records, 'json').records).toEqual([
      { offset: 0, timestamp: 1_000_000, key: null, headers: header(null), payload: null },
      { offset: 1, timestamp: 1_000_000, key: '', headers: header(empty), payload: '' },
    ]);
  });

  it.each(['json', 'msgpack'] as const)('differs from empty in %s headers without payloads', (encoding) => {
    const none = encoding === 'json' ? '' : new Uint8Array(0);
    const page = pageOf(records, encoding, { reply: 'headers' });
    expect(page.records).toEqual([
      { offset: 0, timestamp: 1_000_000, key: null, headers: header(null), payload: null },
      { offset: 1, timestamp: 1_000_000, key: none, headers: header(empty) },
    ]);
  });

  it('differs from empty in batches', () => {
    expect(recordsIn(pageOf(records, 'msgpack')).records.map(asRecorded)).toEqual([
      { offset: 0, timestamp: 1000, key: null, headers: [['h', null]], value: null },
      { offset: 1, timestamp: 1000, key: '', headers: [['h', '']], value: '' },
    ]);
  });
});

describe('the bytes of a page', () => {
  const records: KafkaRecordInput[] = [{ value: 'x'.repeat(300) }, { value: 'y'.repeat(500) }];

  it('hold a record that just fits, and say what one takes that does not', () => {
    const pageWithin = (most: number) => pageOf(records.slice(0, 1), 'msgpack', { max_reply_bytes: most });
    const refused = pageWithin(300);
    expect(refused).toMatchObject({ stop: 'oversized_record', matched: 0, fault: { offset: 0 } });
    const taken = refused.fault!.bytes!;
    expect(pageWithin(taken - 1).fault).toEqual(refused.fault);
    expect(batchesOf(pageWithin(taken)).bytes.length).toBeLessThanOrEqual(taken);
  });

  it('are never more than asked for, and the pages are the same in every encoding', () => {
    const random = new Seeded(20_261_224);
    for (let trial = 0; trial < fuzzScale(100); trial += 1) {
      const input = Array.from({ length: 1 + random.below(6) }, () => randomRecord(random));
      const most = 70 + random.below(600);
      const request = requestOf([{ format: 'kafka', bytes: kafkaBatch({ records: input }) }], {
        filters: EVERYTHING,
        max_reply_bytes: most,
        pages: 0,
      });
      const pages = scanned(runners, request, { framed: true, wantsWholePages: true }).pages;
      for (const page of pages) {
        expect(batchesOf(page).bytes.length).toBeLessThanOrEqual(most);
        recordsIn(page);
      }
      const objects = scanned(runners, request, { encoding: 'json', framed: true, wantsWholePages: true }).pages;
      expect(objects.map((page) => objectsOf(page).map(({ offset }) => offset))).toEqual(
        pages.map((page) => batchesOf(page).offsets),
      );
    }
  });
});

function randomRecord(random: Seeded): KafkaRecordInput {
  const bytes = () => (random.chance(0.2) ? null : 'é'.repeat(random.below(random.pick([2, 80]))));
  return {
    timestamp: random.pick([0, 1000, 1_750_000_000_000, 2 ** 53 - 1]),
    key: bytes(),
    value: bytes(),
    headers: Array.from({ length: random.below(3) }, () => [bytes() ?? '', bytes()] as const),
  };
}

describe('batches', () => {
  it('are one for a page, and another where an offset is too far from the first', () => {
    const far = 2 ** 31 + 5;
    const segment = Buffer.concat([
      kafkaBatch({ baseOffset: 5, records: [{ value: 'a' }, { offset: 9, value: 'b' }] }),
      kafkaBatch({ baseOffset: far - 1, records: [{ value: 'c' }, { value: 'd' }, { value: 'e' }] }),
    ]);
    const request = requestOf([{ format: 'kafka', bytes: segment }], { filters: EVERYTHING });
    const { records, batches } = recordsIn(scanned(runners, request).pages[0]!);
    expect(records.map(({ offset }) => offset)).toEqual([5, 9, far - 1, far, far + 1]);
    expect(batches).toEqual([
      [5, far - 1],
      [far, far + 1],
    ]);
  });

  it('have the content type and the schema id as the text that they were', () => {
    const headers = ['0', '7', '255', '256', '65535', '65536', '4294967295', '4294967296', '007', '-1', ''].flatMap(
      (text) => [
        ['agdx.ct', text],
        ['agdx.sid', text],
      ],
    ) as [string, string][];
    const { bytes } = batchesOf(pageOf([{ value: '{}', headers }], 'msgpack'));
    const sent = kafkaBatch({ records: [{ value: '{}', headers }] });
    expect(Buffer.from(bytes).subarray(61).equals(Buffer.from(sent).subarray(61))).toBe(true);
  });

  it('are the same bytes as those of the log where every record of a plain batch is delivered', () => {
    const records: KafkaRecordInput[] = [{ key: 'k', value: 'a', headers: [['h', 'v']] }, { value: null }];
    const stored = Buffer.from(kafkaBatch({ baseOffset: 7, records }));
    const request = requestOf([{ format: 'kafka', bytes: stored }], { filters: EVERYTHING });
    const delivered = Buffer.from(batchesOf(scanned(runners, request).pages[0]!).bytes);
    expect(delivered.toString('hex')).toBe(stored.toString('hex'));
  });
});
