/** The console's counts of matches: by field, and as bars. */
import * as fc from 'fast-check';
import { afterEach, expect, test, vi } from 'vitest';
import type { SearchRecord } from '../../src/client/client.js';
import { type ChartFrame, chartOf, chartTimeText } from '../../src/console/counts/chart.js';
import { figuresOf, isLikeId } from '../../src/console/counts/listed-fields.js';
import { rowCounter } from '../../src/console/counts/match-counts.js';
import { sumOf } from '../../src/console/parts/format.js';

const FRAME: ChartFrame = { sinceMs: undefined, untilMs: undefined, isNewestFirst: true, reached: 'end', width: 900 };

const countsAt = (everyMs: number, starts: number[]) => ({
  everyMs,
  intervals: starts.map((startMs) => ({ startMs, value: undefined, count: 1 })),
});

function figuresOfValues(type: string, values: string[]): ReturnType<typeof figuresOf> {
  const rows = values.map((value) => ({ timestamp: 0, payload_bytes: 1, payload_json: `{"a":${value}}` }));
  const { fields } = rowCounter({ paths: ['a'], split: undefined })(rows as SearchRecord[]);
  return figuresOf({ path: 'a', types: { [type]: 1 } }, fields.get('a')!);
}

afterEach(() => void vi.restoreAllMocks());

test('every match is in one bar or counted as timeless, and the bars fit the chart', async () => {
  const interval = fc.record({
    startMs: fc.oneof(fc.integer(), fc.maxSafeNat(), fc.integer({ min: 1e12, max: 2e12 })),
    value: fc.option(fc.string({ maxLength: 1 }), { nil: undefined }),
    count: fc.integer({ min: 1, max: 1e6 }),
  });
  await fc.assert(
    fc.property(fc.array(interval, { maxLength: 30 }), (intervals) => {
      const chart = chartOf({ everyMs: 1, intervals }, FRAME);
      fc.pre(chart !== undefined);
      const heights = Array.from(chart.bars.values(), sumOf);
      expect(sumOf(heights) + chart.timeless).toBe(sumOf(intervals.map(({ count }) => count)));
      expect(Math.max(...heights)).toBeLessThanOrEqual(chart.top);
      expect([...chart.bars.keys()].filter((start) => start < chart.from || start >= chart.to)).toEqual([]);
      expect((chart.to - chart.from) / chart.barMs).toBeLessThanOrEqual(102);
    }),
  );
});

test.each([
  [900_000, '2026-01-31 12:00 UTC+5:30'],
  [3_600_000, '2026-01-31 06:00 UTC'],
])('with intervals of %i ms, bars of three hours in India start at %s', (everyMs, start) => {
  vi.spyOn(Date.prototype, 'getTimezoneOffset').mockReturnValue(-330);
  const chart = chartOf(countsAt(everyMs, ['2026-01-31T08:00Z', '2026-02-10T08:00Z'].map(Date.parse)), FRAME)!;
  expect(`${chartTimeText(chart, chart.from)} ${chart.zone}`).toBe(start);
  expect(chart.ticks.slice(0, 2).map(({ label }) => label)).toEqual(['2026-02-01', '2026-02-02']);
});

test.each([
  [{ reached: 'end' }, undefined],
  [{ reached: 12_000 }, [8000, 12_000]],
  [{ reached: 12_000, sinceMs: 2000 }, [2000, 12_000]],
  [{ reached: 12_000, isNewestFirst: false }, [12_000, 22_000]],
  [{ reached: 'unknown', sinceMs: 2000 }, [2000, 20_000]],
] as const)('with %j, the time that is hatched is %j', (coverage, unread) => {
  expect(chartOf(countsAt(1000, [10_000, 19_000]), { ...FRAME, ...coverage })!.unread).toEqual(unread);
});

test.each([
  ['int', '2252587866922698251', 'a == 2252587866922698251'],
  ['string', '"2026-01-31T08:00:00Z"', 'a == "2026-01-31T08:00:00Z"'],
  ['timestamp', '"2026-01-31T08:00:00Z"', 'a == timestamp("2026-01-31T08:00:00Z")'],
])('a counted %s %s is selected by %s', (type, value, filter) => {
  expect(figuresOfValues(type, [value, value]).top_values).toMatchObject([{ filter, records: 2 }]);
});

test('ids have no top values, unless they are few or one stands out', () => {
  const ids = Array.from({ length: 300 }, (_, at) => String(at));
  const lists = [ids, ids.slice(0, 3), [...ids, ...Array<string>(20).fill('7')]];
  expect(lists.map((values) => isLikeId(figuresOfValues('int', values)))).toEqual([true, false, false]);
});
