/** The order in which the proxy's tasks get a worker. */
import { expect, it } from 'vitest';
import { FairSemaphore } from '../../../../src/server/admission/fair-semaphore.js';
import { LIVE_SHARD, type SchedulerOptions, TaskScheduler } from '../../../../src/views/proxy/passes/task-scheduler.js';

function semaphoreOf(units: number): FairSemaphore {
  return new FairSemaphore({ units, queue: 256, holdersPerShard: 256, queuePerShard: 0 });
}

it('a tail fetch and another filter overtake the many consumers of one filter', async () => {
  const admission = { tasks: semaphoreOf(8), turns: semaphoreOf(1) };
  const scheduler = new TaskScheduler({ admission, clock: { nowMs: () => 0 } } as SchedulerOptions);
  const served: string[] = [];
  const shards = [...Array<string>(20).fill('crowded'), 'quiet', LIVE_SHARD];
  await Promise.all(
    shards.map((shard) => scheduler.take(shard, new AbortController().signal, async () => served.push(shard))),
  );
  expect(served).toHaveLength(shards.length);
  expect(served.indexOf(LIVE_SHARD)).toBeLessThanOrEqual(1);
  expect(served.indexOf('quiet')).toBeLessThanOrEqual(4);
});
