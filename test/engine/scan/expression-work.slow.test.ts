/** An expression can't keep a worker busy until it is killed: neither on one record, nor on many small ones. */
import { expect, it } from 'vitest';
import { answerOf } from '../filter/dialect/cel/judge.js';
import { newRunner, scanned, SteppingClock, WIDE_BOUNDS } from '../../support/scan/scan-harness.js';
import { requestOf, segmentOf } from '../../support/scan/scan-requests.js';

const payloadOf = (length: number, text = ''): string => JSON.stringify({ a: Array(length).fill(0), text });

/** A slice is out of time whenever it reads the clock. */
function scanOf(filter: string, payloads: string[]) {
  const request = requestOf([segmentOf(payloads)], { filters: [{ id: 'f', dialect: 'cel', filter_text: filter }] });
  return scanned([newRunner({ clock: new SteppingClock(1) })], request, { bounds: { ...WIDE_BOUNDS, timeMaxMs: 1 } });
}

it('reads the clock after each record that took much work', () => {
  const slicesOf = (length: number): number =>
    scanOf('a.exists(x, a.exists(y, x < y))', Array(10).fill(payloadOf(length))).slices;
  expect(slicesOf(2)).toBe(1);
  expect(slicesOf(40)).toBeGreaterThanOrEqual(10);
});

it.each([
  ['long texts', 'a.exists(x, text == "b")', payloadOf(100, 'a'.repeat(50_000))],
  ['wide objects', 'o.exists(k, o[k] == 1)', JSON.stringify({ o: Object.fromEntries(Array(600).fill(0).entries()) })],
  ['slow functions', 'a.exists(x, string(timestamp(x)) == "")', payloadOf(6000)],
])('shares the work of a record among the conditions: %s', (_, loop, payload) => {
  expect(answerOf(loop, payload)).toBe(false);
  expect(scanOf(loop, [payload]).pages[0]).toMatchObject({ stop: 'end_of_visible' });
  const many = loop + ' || b == c'.repeat(63);
  expect(answerOf(many, payload)).toBe('too_large');
  expect(scanOf(many, [payload]).pages[0]).toMatchObject({ stop: 'fault', fault: { reason: 'too_large' } });
});
