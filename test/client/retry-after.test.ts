/** How long the client waits when a service or a proxy says "try later". */
import { expect, it } from 'vitest';
import { backOffMs } from '../../src/client/connection.js';
import { ConnectionError } from '../../src/client/errors.js';
import { retryAfterMsOf } from '../../src/client/timer.js';

const CLOCK = { unixMs: () => Date.UTC(2027, 0, 1, 12) };

it.each([
  ['7', 7000],
  ['Fri, 01 Jan 2027 12:00:07 GMT', 7000],
  ['Friday, 01-Jan-27 12:00:07 GMT', 7000],
  ['Fri Jan  1 12:00:07 2027', 7000],
  ['Fri, 01 Jan 2027 11:00:00 GMT', 0],
  ['Sat, 02 Jan 2027 12:00:00 GMT', 60_000],
  ['-1', undefined],
  ['', undefined],
])('Retry-After %j asks for %s ms', (text, ms) => {
  expect(retryAfterMsOf(new Headers({ 'retry-after': text }), CLOCK)).toBe(ms);
});

it("a date is measured by the sender's clock", () => {
  const headers = new Headers({
    date: 'Fri, 01 Jan 2027 10:00:00 GMT',
    'retry-after': 'Fri, 01 Jan 2027 10:00:05 GMT',
  });
  expect(retryAfterMsOf(headers, CLOCK)).toBe(5000);
});

it('the wait doubles when nobody asks for a longer one', () => {
  expect([1, 2].map((attempts) => backOffMs(attempts, new ConnectionError('busy')))).toEqual([200, 400]);
});
