/** A scrape sees a shard's refusals, however many other shards are active. */
import { expect, it } from 'vitest';
import { REFUSALS_KEPT_MS, ShardFigures } from '../../../src/server/metrics/shard-figures.js';
import { SHARD_LABELS_MAX } from '../../../src/server/metrics/table.js';

const MANY = Array.from({ length: 2 * SHARD_LABELS_MAX }, (_, index) => `tenant-${index}`);

function refusalsIn(figures: ShardFigures): Record<string, number> {
  const series = figures.series().shard_refused_total!;
  expect(series.length).toBeLessThanOrEqual(SHARD_LABELS_MAX + 1);
  return Object.fromEntries(series.filter(([, count]) => count > 0).map(([{ shard }, count]) => [shard, count]));
}

it('a refused shard keeps its series while others come and go, until its last refusal is old', () => {
  let nowMs = 0;
  const figures = new ShardFigures({ nowMs: () => nowMs });
  figures.countRefusal('noisy');
  nowMs = REFUSALS_KEPT_MS - 1;
  for (const shard of MANY) figures.of(shard);
  expect(refusalsIn(figures)).toEqual({ noisy: 1 });
  nowMs += 1;
  for (const shard of MANY) figures.of(shard);
  expect(refusalsIn(figures)).toEqual({});
});

it('with more refused shards than series, the further refusals count as other', () => {
  const figures = new ShardFigures({ nowMs: () => 0 });
  for (const shard of MANY) figures.countRefusal(shard);
  const named = MANY.slice(0, SHARD_LABELS_MAX).map((shard) => [shard, 1]);
  expect(refusalsIn(figures)).toEqual({ ...Object.fromEntries(named), other: MANY.length - SHARD_LABELS_MAX });
});
