/** A large inline segment gets long slices only while no other task waits for the worker. */
import { expect, it } from 'vitest';
import { kafkaBatch } from '../../support/kafka/kafka-writer.js';
import { newRunner, scanned, SteppingClock, WIDE_BOUNDS } from '../../support/scan/scan-harness.js';

const RECORDS = 6000;
const bytes = kafkaBatch({ records: Array.from({ length: RECORDS }, () => ({ value: '{"a":1}'.padEnd(500) })) });
const REQUEST = {
  v: 1,
  source: { stream: 's', topic: 't' },
  partition_id: 0,
  segments: [{ format: 'kafka', bytes }],
  filters: [{ id: 'f', dialect: 'cel', filter_text: 'a == 2' }],
};

it('a batch of 3 MB takes one slice if nobody waits', () => {
  const { counters } = scanned([newRunner({ isAwaited: () => false })], REQUEST);
  expect(counters.map(({ recordsScanned }) => recordsScanned)).toEqual([RECORDS]);
});

it('a waiting task gets the worker at the bound of bytes, even inside a batch', () => {
  const { counters, pages } = scanned([newRunner({ isAwaited: () => true })], REQUEST);
  expect(Math.max(...counters.map(({ bytesScanned }) => bytesScanned))).toBeLessThan(WIDE_BOUNDS.bytesMax + 1000);
  expect(pages).toMatchObject([{ examined: RECORDS }]);
});

it('a waiting task gets the worker at the bound of time, even inside a batch', () => {
  const runner = newRunner({ isAwaited: () => true, clock: new SteppingClock(1), recordsBetweenChecks: 1 });
  const bounds = { recordsMax: 1e6, bytesMax: 1e9, timeMaxMs: 200 };
  const matching = { ...REQUEST, filters: [{ id: 'f', dialect: 'cel', filter_text: 'a == 1' }], count: 1000 };
  const { counters } = scanned([runner], matching, { bounds });
  expect(counters.length).toBeGreaterThan(1);
  expect(Math.max(...counters.map(({ sliceMs }) => sliceMs))).toBeLessThan(1.2 * bounds.timeMaxMs);
});
