/** What the console asks the service for a text, a click and a time range. */
import { expect, test } from 'vitest';
import { curlOf, expressionOf, narrowed, questionOf, typedAs } from '../../src/console/search/question.js';
import { chartOf, sumOfTimes } from '../../src/console/search/times.js';

const PLACE = { kind: 'store', name: 'shop', stream: 'shop', topic: 'orders' } as const;
const NOW_MS = Date.parse('2026-01-31T08:00:00Z');

test.each([
  ['cust "42"', undefined, String.raw`search("cust \"42\"", "i")`],
  ['state = "paid"', undefined, 'state = "paid"'],
  ['a == 1', 'text', 'search("a == 1", "i")'],
  ['paid', 'filter', 'paid'],
  ['true', undefined, 'true'],
  ['true love', undefined, 'search("true love", "i")'],
  [' ', 'text', ''],
])('%s as %s is searched as %s', (q, as, expression) => {
  expect(expressionOf({ q, as })).toBe(expression);
});

test.each([
  ['', 'c == 1'],
  ['timeout', 'search("timeout", "i") && c == 1'],
  ['a == 1 || b', '(a == 1 || b) && c == 1'],
  ['a > 1 ? b : d', '(a > 1 ? b : d) && c == 1'],
  ['(a || b) && url == "http://x?a||b"', '(a || b) && url == "http://x?a||b" && c == 1'],
  ['a == 1 // why', 'a == 1 // why\n && c == 1'],
  ['a == 1 // && c == 1', 'a == 1 // && c == 1\n && c == 1'],
  ['a == 1 || b && c == 1', '(a == 1 || b && c == 1) && c == 1'],
  ['a == 1 && c == 1', 'a == 1 && c == 1'],
  ['a) || (b', 'a) || (b && c == 1'],
])('a click narrows %j to %j', (q, expected) => {
  expect(narrowed({ q, as: undefined }, 'c == 1')).toEqual({ q: expected, as: undefined });
});

test('a condition stays a condition, however it looks', () => {
  expect(narrowed({ q: 'a == 1', as: undefined }, 'b || c').q).toBe('a == 1 && (b || c)');
  expect(narrowed({ q: '', as: 'text' }, 'paid')).toEqual({ q: 'paid', as: 'filter' });
  expect(typedAs('text', 'paid')).toEqual({ q: 'paid', as: undefined });
});

test('an expression validates every record, and text only the candidates', () => {
  expect(['a == 1', 'abc'].map((q) => questionOf(PLACE, { q }, NOW_MS).filter.validate)).toEqual(['all', 'candidates']);
});

test('a time is how long ago, or has a zone', () => {
  const { since, until } = questionOf(PLACE, { since: '1h30m', until: '2026-01-31T08:00:00+01:00' }, NOW_MS);
  expect([since, until]).toEqual([new Date('2026-01-31T06:30:00Z'), new Date('2026-01-31T07:00:00Z')]);
});

test.each([
  { since: '15' },
  { since: '2026-01-31T08:00:00' },
  { since: '2026-02-31T08:00:00Z' },
  { until: '1969-01-01T00:00:00Z' },
  { since: '1m', until: '2m' },
  { partitions: '1,x' },
])('%j is refused, not ignored', (params) => {
  expect(() => questionOf(PLACE, params, NOW_MS)).toThrow();
});

test('a command has no character that a terminal acts on, and names the key without showing it', () => {
  const command = curlOf(questionOf(PLACE, { q: '\u001b[201~\u009b\u202e' }, NOW_MS), 'http://localhost:7373', true);
  expect(command).toMatch(/^[ -~\n]+$/);
  expect(command).toContain('Bearer $WINNOW_TOKEN');
});

const timesOf = (width_us: number, starts: number[]) => ({
  width_us,
  buckets: starts.map((timestamp) => ({ timestamp, examined: 2, matched: 1 })),
});

test('histograms of different widths add up, and stay bounded', () => {
  expect(sumOfTimes([timesOf(1000, [4000, 7000]), undefined, timesOf(4000, [4000])])).toEqual({
    width_us: 4000,
    buckets: [{ timestamp: 4000, examined: 6, matched: 3 }],
  });
  const many = Array.from({ length: 1024 }, (_, at) => at * 1000);
  expect(sumOfTimes([timesOf(1000, many)])!.buckets.map(({ matched }) => matched)).toEqual(Array(128).fill(8));
});

test.each([
  [{ reached: 'end' }, undefined],
  [{ reached: 12_000 }, [8500, 12_000]],
  [{ reached: 12_000, sinceUs: 2000 }, [2000, 12_000]],
  [{ reached: 12_000, isNewestFirst: false }, [12_000, 21_500]],
  [{ reached: 'unknown', sinceUs: 2000 }, [2000, 20_000]],
] as const)('with %j, the time that is hatched is %j', (coverage, unread) => {
  const whole = { sinceUs: undefined, untilUs: undefined, isNewestFirst: true, ...coverage };
  expect(chartOf(timesOf(1000, [10_000, 19_000]), whole)!.unread).toEqual(unread);
});
