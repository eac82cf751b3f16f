/**
 * The batches of a MessagePack page can go straight to a Kafka consumer (docs/contract/logs.md §5 "Replies"): they keep
 * each record's leader epoch and timestamp type, and end at the last offset that the filter has judged.
 */
import { describe, expect, it } from 'vitest';
import type { Page } from '../../../../src/api/page.js';
import { fuzzScale } from '../../../support/fuzz-mode.js';
import { batchesOf } from '../../../support/kafka/kafka-pages.js';
import { kafkaBatch, type KafkaBatchInput, kafkaMessage, sealBatch } from '../../../support/kafka/kafka-writer.js';
import { Seeded } from '../../../support/random/seeded.js';
import { newRunner, type ScanOptions, scanned } from '../../../support/scan/scan-harness.js';
import { requestOf } from '../../../support/scan/scan-requests.js';

const runners = [newRunner(), newRunner()];

const LOG_APPEND_TIME = 8;
const TRANSACTIONAL = 16;
const CONTROL = 32;

/** The filter selects `x`, rejects `.`, and can't read `!`. */
const VALUES: Readonly<Record<string, string>> = { x: '{"n":1}', '.': '{"n":2}', '!': '{' };

function batch(baseOffset: number, pattern: string, epoch: number, more: Partial<KafkaBatchInput> = {}): Buffer {
  const records = Array.from(pattern, (mark) => ({ value: VALUES[mark]! }));
  const bytes = Buffer.from(kafkaBatch({ baseOffset, records, ...more }));
  bytes.writeInt32BE(epoch, 12);
  return bytes;
}

function appendedAt(timestamp: number, bytes: Buffer): Uint8Array {
  bytes.writeInt16BE(LOG_APPEND_TIME, 21);
  bytes.writeBigInt64BE(BigInt(timestamp), 35);
  return sealBatch(bytes);
}

function pagesOf(
  batches: readonly Uint8Array[],
  more: object = {},
  segment: object = {},
  options?: ScanOptions,
): Page[] {
  const segments = [{ format: 'kafka', bytes: Buffer.concat(batches), sealed: false, ...segment }];
  return scanned(runners, requestOf(segments, more), options).pages;
}

function headersOf(page: Page) {
  const headers = [];
  for (let rest = Buffer.from(batchesOf(page).bytes); rest.length > 0; rest = rest.subarray(12 + rest.readInt32BE(8))) {
    const first = Number(rest.readBigInt64BE(0));
    headers.push({
      first,
      last: first + rest.readInt32BE(23),
      epoch: rest.readInt32BE(12),
      attributes: rest.readInt16BE(21),
      timestamp: Number(rest.readBigInt64BE(35)),
      records: rest.readInt32BE(57),
    });
  }
  return headers;
}

const marker = (last: number, epoch: number) => ({
  first: last,
  last,
  epoch,
  attributes: TRANSACTIONAL | CONTROL,
  records: 0,
});

describe('a progress marker', () => {
  const log = [batch(10, '..', 5), batch(12, '..', 6)];
  const inTransaction = { attributes: TRANSACTIONAL, producerId: 7n };

  it('is the only batch of a page without a match, and has no record', () => {
    const [page] = pagesOf(log);
    expect(headersOf(page!)).toMatchObject([marker(13, 6)]);
    expect(batchesOf(page!)).toMatchObject({ offsets: [], positions: [], timestamps: [] });
  });

  it('follows the last match, unless that is the last record', () => {
    expect(headersOf(pagesOf([batch(0, '.x.', 5)])[0]!)).toMatchObject([{ first: 1, last: 1 }, marker(2, 5)]);
    expect(headersOf(pagesOf([batch(0, '..x', 5)])[0]!)).toMatchObject([{ first: 2, last: 2, records: 1 }]);
  });

  it.each<[string, Uint8Array[], object, object]>([
    ['a fault', [log[0]!, batch(12, '!.', 6)], {}, {}],
    ['the budget of records', log, { max_examined: 2 }, {}],
    ['the last visible offset', log, {}, { last_offset: 11 }],
    ['an open transaction', [log[0]!, batch(12, 'x.', 6, inTransaction)], {}, {}],
    ['a batch that is cut off', [log[0]!, log[1]!.subarray(0, -1)], {}, { last_offset: 99 }],
    ['a match that is too large', [log[0]!, batch(12, 'x.', 6)], { max_reply_bytes: 70 }, {}],
    ['damage', [log[0]!, Buffer.from(log[1]!).fill(0, 62, 70), batch(14, 'x', 6)], {}, {}],
  ])('stops before %s, with the epoch of its own offset', (_name, batches, more, segment) => {
    expect(headersOf(pagesOf(batches, more, segment)[0]!)).toMatchObject([marker(11, 5)]);
  });

  it('passes an aborted transaction, and offsets that compaction has removed', () => {
    const aborted = { last_offset: 13, aborted: [{ producer_id: 7, first_offset: 12 }] };
    expect(headersOf(pagesOf([log[0]!, batch(12, 'xx', 6, inTransaction)], {}, aborted)[0]!)).toMatchObject([
      marker(13, 6),
    ]);
    expect(headersOf(pagesOf([batch(0, 'x', 5, { lastOffset: 9 })])[0]!)).toMatchObject([{ last: 0 }, marker(9, 5)]);
  });

  it('is absent from a page that made no progress', () => {
    expect(headersOf(pagesOf([batch(10, '!.', 5)])[0]!)).toEqual([]);
    expect(headersOf(pagesOf(log, { start: { offset: 14 } })[0]!)).toEqual([]);
  });

  it('is left out if the page has a match and no room for it', () => {
    expect(headersOf(pagesOf([batch(0, 'x.', 5)], { max_reply_bytes: 100 })[0]!)).toMatchObject([
      { last: 0, records: 1 },
    ]);
  });

  it('keeps its epoch if the scan is cancelled on a worker that has just read another log', () => {
    const bounds = { recordsMax: 2, bytesMax: 2 ** 20, timeMaxMs: 10_000 };
    const cancelBefore = (slice: number): boolean => slice === 1 && pagesOf([batch(0, '.', 99)]).length > 0;
    const [page] = pagesOf(log, {}, {}, { bounds, cancelBefore });
    expect(page!.stop).toBe('cancelled');
    expect(headersOf(page!)).toMatchObject([marker(11, 5)]);
  });
});

describe('the batches with matches', () => {
  it('keep the timestamp type of an old message, which has no epoch', () => {
    const message = (offset: number, attributes: number) =>
      kafkaMessage(1, offset, { value: VALUES['x']! }, attributes);
    expect(headersOf(pagesOf([message(0, LOG_APPEND_TIME), message(1, 0), batch(2, 'x', 3)])[0]!)).toMatchObject([
      { epoch: -1, attributes: LOG_APPEND_TIME },
      { epoch: -1, attributes: 0 },
      { epoch: 3, attributes: 0 },
    ]);
  });

  it('are split where a timestamp delta would overflow 32 bits', () => {
    const records = [0, 2 ** 31].map((timestamp) => ({ value: VALUES['x']!, timestamp }));
    expect(headersOf(pagesOf([kafkaBatch({ records })])[0]!)).toMatchObject([{ last: 0 }, { last: 1 }]);
  });

  it('keep the epoch, timestamp type and append time of each record, wherever slices and pages end', () => {
    const random = new Seeded(20_270_108);
    for (let trial = 0; trial < fuzzScale(100); trial++) {
      const stored: { epoch: number; attributes: number; timestamp: number }[] = [];
      const matches: number[] = [];
      let epoch = 0;
      const batches = Array.from({ length: 1 + random.below(12) }, () => {
        const pattern = Array.from({ length: 1 + random.below(4) }, () => (random.chance(0.3) ? 'x' : '.')).join('');
        if (random.chance(0.4)) epoch += 1;
        const timestamp = random.pick([1000, 2000, 2001]);
        const attributes = timestamp === 1000 ? 0 : LOG_APPEND_TIME;
        const bytes = batch(stored.length, pattern, epoch);
        for (const mark of pattern) {
          if (mark === 'x') matches.push(stored.length);
          stored.push({ epoch, attributes, timestamp });
        }
        return attributes === 0 ? bytes : appendedAt(timestamp, bytes);
      });
      const bounds = { recordsMax: random.pick([1, 3, 1000]), bytesMax: 2 ** 20, timeMaxMs: 10_000 };
      const options = { framed: true, bounds, pickRunner: (slice: number) => slice % 2 };
      const pages = pagesOf(batches, { pages: 0, count: random.pick([1, 2, 100]) }, {}, options);
      expect(pages.flatMap((page) => batchesOf(page).offsets)).toEqual(matches);
      for (const page of pages) {
        const headers = headersOf(page);
        expect(headers.at(-1)?.last).toBe(page.safe_ack_offset);
        for (const offset of batchesOf(page).offsets) {
          expect(headers.find(({ last }) => offset <= last)).toMatchObject(stored[offset]!);
        }
        for (const one of headers)
          if (one.records === 0) expect(one).toMatchObject(marker(one.last, stored[one.last]!.epoch));
      }
    }
  });
});
