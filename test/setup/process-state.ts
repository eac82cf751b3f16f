/**
 * Runs with each test file that shares a process, and fails the file if it leaves the process changed. Otherwise some
 * later file would fail, and only in some orders. The environment isn't compared, because `src/aws/key-chain.ts` sets
 * two variables for the life of the process.
 */
import { afterAll, expect, vi } from 'vitest';
import { PROCESS_CLOCK, WALL_CLOCK } from '../../src/core/clock.js';

function processState(): Record<string, unknown> {
  return { ...PROCESS_CLOCK, ...WALL_CLOCK, cwd: process.cwd(), Date, setTimeout, setInterval, fetch };
}

const before = processState();

afterAll(() => {
  // Vitest remembers a spy even after `mockRestore`. This call in a later file would put back what the spy had replaced.
  vi.restoreAllMocks();
  const after = processState();
  const changed = Object.keys(before).filter((name) => before[name] !== after[name]);
  expect(changed, 'what the file has left changed in its process').toEqual([]);
});
