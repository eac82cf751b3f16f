/** The memory for results stays within its bound, and results are made no faster than their readers take them. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { RESULTS_STALLED_MS, SHARED_LAG_MS_MAX } from '../../../../src/core/limits/fetch-filter-limits.js';
import { type KeptResult, ResultMemory } from '../../../../src/views/proxy/passes/result-memory.js';

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'] }));
afterEach(() => void vi.useRealTimers());

/** A memory of 1,000 bytes, with results of these sizes. */
function holding(...sizes: number[]) {
  const memory = new ResultMemory(1000, { nowMs: () => Date.now() });
  const dropped: number[] = [];
  const results = sizes.map((bytes, at) => {
    const drop = (): void => void (memory.remove(result) && dropped.push(at));
    const result: KeptResult = { bytes, keptAtMs: Date.now(), drop };
    memory.add(result);
    return result;
  });
  /** Lets a pass wait. The function that it returns moves the time, and says whether the pass may run by then. */
  const wait = () => {
    let mayRun = false;
    void memory.untilTaken().then(() => (mayRun = true));
    return (afterMs = 0) => vi.advanceTimersByTimeAsync(afterMs).then(() => mayRun);
  };
  return { memory, results, dropped, wait };
}

test.each([
  [[400, 600], [], 1000],
  [[100, 300, 400, 500], [0, 1], 900],
  [[100, 1001], [0, 1], 0],
])('of results of %j bytes, the oldest go until the others fit', (sizes, gone, bytes) => {
  const { memory, dropped } = holding(...sizes);
  memory.shrink();
  expect([dropped, memory.bytes]).toEqual([gone, bytes]);
});

test('a result that is removed twice is freed once', () => {
  const { memory, results } = holding(100, 200);
  expect([memory.remove(results[0]!), memory.remove(results[0]!), memory.bytes]).toEqual([true, false, 200]);
});

test('passes run at once while results fill at most half', async () => {
  expect(await holding(250, 250).wait()()).toBe(true);
});

test('all passes wait while readers take from a crowded memory, until half is free', async () => {
  const { memory, results, wait } = holding(100, 100, 100, 500);
  const [first, second] = [wait(), wait()];
  for (const result of results.slice(0, 2)) {
    memory.remove(result);
    expect([await first(RESULTS_STALLED_MS), await second(), memory.isStalled]).toEqual([false, false, false]);
  }
  memory.remove(results[2]!);
  expect([await first(), await second()]).toEqual([true, true]);
});

test('results that nobody takes hold up one pass briefly, and no later one', async () => {
  const { memory, results, wait } = holding(300, 300);
  const first = wait();
  expect([await first(RESULTS_STALLED_MS - 1), await first(1), memory.isStalled]).toEqual([false, true, true]);
  expect(await wait()()).toBe(true);
  memory.remove(results[0]!);
  expect(memory.isStalled).toBe(false);
});

test('old results hold up no pass', async () => {
  const { memory, wait } = holding(300, 300);
  vi.advanceTimersByTime(SHARED_LAG_MS_MAX + 1);
  expect([await wait()(), memory.isStalled]).toEqual([true, false]);
});
