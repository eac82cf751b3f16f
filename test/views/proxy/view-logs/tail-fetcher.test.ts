/** What the tail fetches of a broker keep in memory, and how long they are delayed. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { TailDelay } from '../../../../src/views/proxy/view-logs/tail-delay.js';
import { TailFetcher } from '../../../../src/views/proxy/view-logs/tail-fetcher.js';

it('tail fetches keep no connection while all readers are behind, so that none runs', async () => {
  const unused = undefined as never;
  const fetcher = new TailFetcher(unused, unused, unused, unused);
  const connection = new WeakRef({});
  fetcher.noteReply(connection.deref()!, 1);
  await nextTurn();
  gc!();
  expect([connection.deref(), fetcher]).toEqual([undefined, expect.any(TailFetcher)]);
});

/**
 * Returns the delays after 200 tail fetches of ten readers of 96 partitions, for each time that a tail fetch takes the
 * main thread.
 */
function delaysAt(costsMs: number[], intervalMs = 20, size = {}): number[] {
  const times = { active: 0, idle: 0 };
  const delay = new TailDelay(() => ({ ...times }));
  return costsMs.map((costMs) => {
    let delayMs = 0;
    for (let round = 0; round < 200; round++) {
      delayMs = delay.msAfter({ replies: 10, partitions: 11 * 96, fanOutReaders: 0, ...size }, intervalMs);
      times.active += costMs;
      times.idle += Math.max(delayMs - costMs, 0);
    }
    return Math.round(delayMs);
  });
}

it('the delay settles by the load, between kafka.tail_interval and what the size of a tail fetch gives', () => {
  // Between those, delay = 65 ms × (cost ÷ delay) ÷ 0.8.
  expect(delaysAt([12, 1, 100, 12, 6])).toEqual([31, 20, 65, 31, 22]);
});

it('a thousand readers keep their whole delay while the main thread is half busy', () => {
  expect(delaysAt([75, 15], 20, { fanOutReaders: 3000 })).toEqual([150, 75]);
});

it('tail fetches are never delayed if kafka.tail_interval is 0', () => {
  expect(delaysAt([100], 0)).toEqual([0]);
});

it.each([
  ['auto is short at 100 records a second', 'auto', 1, 1, 0.1, 8],
  ['auto is as short on a machine that is three times slower', 'auto', 1, 1, 0.3, 8],
  ['auto is whole with many records, even on a fast machine', 'auto', 10, 1, 0.05, 20],
  ['auto is whole if few records make many replies', 'auto', 1, 10, 0.1, 20],
  ['auto is whole if other work fills the main thread', 'auto', 1, 1, 0.9, 20],
  ['an interval that is set is never shortened', 20, 1, 1, 0.1, 20],
] as const)('%s', (_name, interval, records, replies, load, expectedMs) => {
  const times = { active: 0, idle: 0 };
  const delay = new TailDelay(() => ({ ...times }));
  let delayMs = 0;
  for (let round = 0; round < 300; round++) {
    times.active += 10 * load;
    times.idle += 10 * (1 - load);
    delay.noteTraffic(records, replies);
    delayMs = delay.msAfter({ replies, partitions: 6, fanOutReaders: 0 }, interval);
  }
  expect(Math.round(delayMs)).toBe(expectedMs);
});
