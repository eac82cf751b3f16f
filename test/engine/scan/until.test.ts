/** A scan with `until` ends before the first record of that time, with exact progress. */
import { expect, it } from 'vitest';
import { kafkaBatch } from '../../support/kafka/kafka-writer.js';
import { newRunner, scan, scanned, WIDE_BOUNDS } from '../../support/scan/scan-harness.js';
import { filterText, requestOf, segmentOf } from '../../support/scan/scan-requests.js';

const runners = [newRunner()];
/** The low half of the times wraps around at offset 100. */
const FIRST = 400_000 * 2 ** 32 - 100;
const segment = segmentOf(Array(300).fill('{"n":1}'), (offset) => ({
  timestamp: BigInt(FIRST + (offset === 250 ? 0 : offset)),
}));
const until = (offset: number) => ({ until: { timestamp: FIRST + offset } });
const request = (more: object) => requestOf([segment], { reply: 'offsets', count: 1000, ...more });
const pageOf = (more: object) => scanned(runners, request(more)).pages[0]!;
const ON_HEADERS = [
  { id: 'f', filter: filterText({ expr: { header: { key: 'a', op: 'eq', value: { kind: 'int', value: 1 } } } }) },
];

it.each([1, 99, 100, 177])('stops before record %i, whether records match or are skipped in rows', (at) => {
  const progress = { stop: 'until', examined: at, next_scan_offset: at, safe_ack_offset: at - 1 };
  for (const bounds of [WIDE_BOUNDS, { ...WIDE_BOUNDS, recordsMax: 7 }]) {
    expect(scanned(runners, request(until(at)), { bounds }).pages).toMatchObject([{ ...progress, matched: at }]);
    const skipping = request({ ...until(at), filters: ON_HEADERS });
    expect(scanned(runners, skipping, { bounds }).pages).toMatchObject([{ ...progress, matched: 0 }]);
  }
});

it('continues at the record that stopped it', () => {
  const start = { continue: pageOf(until(5)).continuation };
  expect(pageOf({ start, ...until(5) })).toMatchObject({ stop: 'until', examined: 0 });
  expect(pageOf({ start, ...until(7) }).offsets).toEqual([5, 6]);
  expect(pageOf({ start })).toMatchObject({ stop: 'end_of_visible', examined: 295 });
});

it('keeps a start that lies after the time', () => {
  const page = pageOf({ start: { timestamp: FIRST + 298 }, ...until(5) });
  expect(page).toMatchObject({ stop: 'until', examined: 0 });
  expect(page).not.toHaveProperty('safe_ack_offset');
  expect(pageOf({ start: { continue: page.continuation } }).offsets).toEqual([298, 299]);
});

it('gives each filter what it would get alone', () => {
  const filters = [0, 250].map((offset) => ({ id: `f${offset}`, filter: filterText(), start: { offset } }));
  const { pages } = scanned(runners, request({ filters, ...until(2) }), { framed: true, wantsWholePages: true });
  expect(pages.map(({ offsets }) => offsets)).toEqual([[0, 1], [250]]);
});

it('stops inside a Kafka batch', () => {
  const records = Array.from({ length: 50 }, (_, at) => ({ value: '{"n":1}', timestamp: 1000 + at }));
  const segments = [{ format: 'kafka', bytes: kafkaBatch({ baseOffset: 0, records }) }];
  expect(pageOf({ segments, filters: ON_HEADERS, until: { timestamp: 1_030_000 } })).toMatchObject({
    stop: 'until',
    examined: 30,
    next_scan_offset: 30,
  });
});

it('refuses lines, which have no time', () => {
  expect(scan(runners, requestOf([{ bytes: Buffer.from('{}\n') }], until(1)))).toMatchObject({
    problem: { code: 'invalid_request', field: '/until/timestamp' },
  });
});
