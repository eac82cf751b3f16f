/** A shard whose slices overrun leaves one worker to the other shards. */
import { expect, it } from 'vitest';
import { createAdmission } from '../../../src/server/admission/admission.js';
import { SlowShards } from '../../../src/server/admission/slow-shards.js';

const CAPS = { scans_per_shard: 16, scans_total: 64, queue_per_shard: 0, inline_bytes_max: 2 ** 20 };

/** A pool with slices of 10 ms, in which each shard of `past` has just had a turn of that many ms. */
function poolAfter(past: Record<string, number>, workers = 2) {
  const [slow, clock, granted] = [new SlowShards(10), { nowMs: 0 }, []];
  const onHeld = (shard: string, heldMs: number) => slow.record(shard, heldMs, clock.nowMs);
  const { turns } = createAdmission({ ...CAPS, workers }, { onHeld, isSlow: (shard) => slow.has(shard, clock.nowMs) });
  for (const [shard, heldMs] of Object.entries(past)) onHeld(shard, heldMs);
  const ask = (shard: string) =>
    turns.take({ shard, units: 1, nowMs: clock.nowMs, deadlineAtMs: Infinity }, () => granted.push(shard));
  return { clock, ask, granted, statesOf: (...shards: string[]) => shards.map((shard) => ask(shard).state) };
}

it('a quiet shard gets a worker at once beside a shard with costly filters', () => {
  expect(poolAfter({ quiet: 1, costly: 500 }).statesOf('costly', 'costly', 'quiet')).toEqual([
    'held',
    'waiting',
    'held',
  ]);
  expect(poolAfter({ costly: 500, quiet: 1 }, 3).statesOf('costly', 'costly', 'costly', 'quiet')).toEqual([
    'held',
    'held',
    'waiting',
    'held',
  ]);
});

it("the costly shard's waiting slice runs when its running one ends", () => {
  const { ask, granted } = poolAfter({ quiet: 1, costly: 500 });
  const [running] = [ask('costly'), ask('costly')];
  running.permit.release(500);
  expect(granted).toEqual(['costly']);
});

it.each([
  ['its slices are merely long', { quiet: 1, costly: 79 }, 0],
  ['it is the only shard', { costly: 500 }, 0],
  ['its overrun is long past', { quiet: 1, costly: 100 }, 2000],
  ['the other shards have gone', { quiet: 1, costly: 1000 }, 10_000],
])('a shard may use all workers if %s', (_, past, nowMs) => {
  const { clock, statesOf } = poolAfter(past);
  clock.nowMs = nowMs;
  expect(statesOf('costly', 'costly')).toEqual(['held', 'held']);
});

it('a costly shard may use the only worker', () => {
  expect(poolAfter({ quiet: 1, costly: 500 }, 1).statesOf('costly')).toEqual(['held']);
});
