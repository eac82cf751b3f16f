/** Which shards count as busy, so that their scans wait for long slices. */
import { expect, it } from 'vitest';
import { BusyShards } from '../../../src/server/admission/busy-shards.js';

it('a shard is busy from the time of two long slices on, even if it is the only one', () => {
  const busy = new BusyShards();
  expect(busy.has('a', 0)).toBe(false);
  busy.record('a', 19, 19);
  expect(busy.has('a', 19)).toBe(false);
  busy.record('a', 1, 20);
  expect([busy.has('a', 20), busy.has('b', 20)]).toEqual([true, false]);
});

it('a shard that gets less than half the time of the busiest is quiet, until it has caught up', () => {
  const busy = new BusyShards();
  busy.record('long slices', 100, 100);
  busy.record('short slices', 49, 149);
  expect([busy.has('long slices', 149), busy.has('short slices', 149)]).toEqual([true, false]);
  busy.record('short slices', 1, 150);
  expect(busy.has('short slices', 150)).toBe(true);
});

it('a shard that pauses becomes quiet, and no longer sets the measure for others', () => {
  const busy = new BusyShards();
  busy.record('earlier', 200, 200);
  expect([busy.has('earlier', 750), busy.has('earlier', 1000)]).toEqual([true, false]);
  busy.record('later', 20, 1000);
  expect(busy.has('later', 1000)).toBe(true);
});

it('shards that have come and gone are forgotten', () => {
  const busy = new BusyShards();
  for (let nowMs = 0; nowMs < 10_000; nowMs += 1) busy.record(`shard ${nowMs}`, 1, nowMs);
  expect(busy.size).toBeLessThanOrEqual(250);
});
