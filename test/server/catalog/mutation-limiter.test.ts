/** Mutations beyond those that may run wait for their turn, but not for ever (docs/contract/catalog.md §2). */
import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { MutationLimiter } from '../../../src/server/catalog/mutation-limiter.js';
import { refusalOf } from '../../support/catalog/catalog-scene.js';

/** One caller's eight mutations, which hang until `end` is called. */
function busyLimiter() {
  const time = { ms: 0 };
  const limiter = new MutationLimiter({ nowMs: () => time.ms });
  let end!: () => void;
  const promise = new Promise<void>((resolve) => (end = resolve));
  for (let n = 0; n < 8; n++) void limiter.run('ann', () => promise);
  const started: string[] = [];
  return { time, end, started, ask: (caller: string) => limiter.run(caller, async () => void started.push(caller)) };
}

it("a caller's ninth mutation waits, and another caller's doesn't", async () => {
  const { end, started, ask } = busyLimiter();
  const both = Promise.all([ask('ann'), ask('bob')]);
  await setImmediate();
  expect(started).toEqual(['bob']);
  end();
  await both;
  expect(started).toEqual(['bob', 'ann']);
});

it('a mutation whose turn comes after 10 s is refused, and never runs', async () => {
  const { time, end, started, ask } = busyLimiter();
  const late = refusalOf(ask('ann'));
  time.ms = 10_000;
  end();
  expect(await late).toMatchObject({ code: 'capacity_exhausted', retryable: true });
  expect(started).toEqual([]);
});
