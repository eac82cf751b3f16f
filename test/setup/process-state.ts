/**
 * Fails a test file that shares its process and leaves part of `processState` replaced, such as a clock. Otherwise a
 * later file would fail, and only in some orders. The environment isn't compared, because `src/connectors/aws/key-chain.ts` sets
 * two variables for the life of the process.
 */
import { afterAll, expect, vi } from 'vitest';
import { PROCESS_CLOCK, WALL_CLOCK } from '../../src/core/clock.js';

function processState(): Record<string, unknown> {
  return { ...PROCESS_CLOCK, ...WALL_CLOCK, cwd: process.cwd(), Date, setTimeout, setInterval, fetch };
}

const before = processState();

afterAll(() => {
  // `restoreAllMocks` restores a spy again, even after `mockRestore`. If the spy wrapped a fake clock, that clock comes
  // back. Calling it here blames the file that made the spy.
  vi.restoreAllMocks();
  const after = processState();
  const changed = Object.keys(before).filter((name) => before[name] !== after[name]);
  expect(changed, 'what the file has left changed in its process').toEqual([]);
});
