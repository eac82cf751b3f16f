/** Many groups that start together queue for the catalog. A long queue is no outage, and must cause no retries. */
import { expect, it } from 'vitest';
import { Refusal } from '../../../../src/core/error-codes.js';
import { CATALOG_ANSWER_MS_MAX } from '../../../../src/core/limits/read-limits.js';
import { NOTE_STEPS_AT_ONCE, REPLY_HELD_MS_MAX } from '../../../../src/core/limits/start-limits.js';
import { GroupKeeper } from '../../../../src/views/proxy/commits/group-keeper.js';
import { VirtualTime } from './simulation/virtual-time.js';

/** Queues ten batches of steps at once, for a catalog that runs one step at a time. */
async function queueSteps(batchMs: number): Promise<{ answered: number; tookMs: number }> {
  const time = new VirtualTime();
  let freeAtMs = time.nowMs;
  const run = () => time.sleep((freeAtMs += batchMs / NOTE_STEPS_AT_ONCE) - time.nowMs).then(() => 'noted');
  const late = () => Promise.reject(new Refusal({ code: 'catalog_unavailable', detail: 'The catalog is late.' }));
  const withStarts = (work) => Promise.race([work({ run }), time.sleep(CATALOG_ANSWER_MS_MAX).then(late)]);
  const keeper = new GroupKeeper({ policies: { withStarts } });
  const [startMs, steps] = [time.nowMs, Array.from({ length: 10 * NOTE_STEPS_AT_ONCE }, () => ({}))];
  let results = [];
  await time.run(async () => {
    results = await Promise.all(steps.map((step) => keeper.unlessStalled(keeper.run(step))));
  });
  return { answered: results.filter((result) => result === 'noted').length, tookMs: time.nowMs - startMs };
}

it("a step gets its answer although the queue before it takes longer than the catalog's timeout", async () => {
  expect(await queueSteps(1024)).toEqual({ answered: 10 * NOTE_STEPS_AT_ONCE, tookMs: 10_240 });
});

it('a client is told to ask again as soon as the queue has stood still', async () => {
  expect(await queueSteps(60_000)).toEqual({ answered: 0, tookMs: REPLY_HELD_MS_MAX });
});
