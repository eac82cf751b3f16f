/** How often a service reads its resident memory. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { watchMemory } from '../../src/app/watch-memory.js';
import { MEMORY_CHECK_PERIOD_MS } from '../../src/server/admission/memory-guard.js';

const MIB = 2 ** 20;

it.each([
  { maxMib: 8192, residentMib: 200, checks: 4 },
  { maxMib: 1024, residentMib: 200, checks: 7 },
  { maxMib: 1024, residentMib: 450, checks: 28 },
  { maxMib: 1024, residentMib: 900, checks: 28 },
  { maxMib: 512, residentMib: 160, checks: 28 },
])('checks $checks times in 28 periods with $residentMib of $maxMib MiB', ({ maxMib, residentMib, checks }) => {
  vi.useFakeTimers();
  const rss = vi.spyOn(process.memoryUsage, 'rss').mockReturnValue(residentMib * MIB);
  onTestFinished(() => {
    rss.mockRestore();
    vi.useRealTimers();
  });
  const seen: number[] = [];
  const stop = watchMemory(maxMib * MIB, (bytes) => seen.push(bytes));
  vi.advanceTimersByTime(28 * MEMORY_CHECK_PERIOD_MS);
  stop();
  vi.advanceTimersByTime(28 * MEMORY_CHECK_PERIOD_MS);
  expect(seen).toEqual(Array(checks).fill(residentMib * MIB));
});
