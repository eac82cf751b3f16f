/** When a replica looks for commits that are due. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { POLL_BUSY_MS } from '../../../../src/core/limits/start-limits.js';
import { DueCommits } from '../../../../src/views/proxy/commits/due-commits.js';

it('a replica stops polling without a group connection, and polls again for one that follows at once', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const run = vi.fn(async () => ({ due: new Set(), taken: [] }));
  const due = new DueCommits({ run, options: { onFault: expect.unreachable } });
  due.add('first', {});
  due.remove('first');
  await vi.advanceTimersByTimeAsync(3 * POLL_BUSY_MS);
  expect(run).toHaveBeenCalledTimes(1);
  due.add('next', {});
  await vi.advanceTimersByTimeAsync(POLL_BUSY_MS);
  expect(run).toHaveBeenCalledTimes(2);
});
