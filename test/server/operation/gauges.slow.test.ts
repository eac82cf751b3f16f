/** A gauge of groups or views is there only while it is measured, since 0 or an old value would look like good news. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { Refusal } from '../../../src/core/error-codes.js';
import { ROUND_LATE_MS, SCRAPE_OVERDUE_MS, SCRAPE_WAIT_MS } from '../../../src/core/limits/status-limits.js';
import type { AppOptions } from '../../../src/server/http/app-options.js';
import { GroupGauges } from '../../../src/app/group-gauges.js';
import { Metrics } from '../../../src/server/metrics/metrics.js';

const FIGURES = ['ok', 'stuck', 'drifted', 'unmeasured'].map((state) => `groups{state="${state}"} 0`);

it('figures are absent before the first round, after one that failed, and when the next is overdue', async () => {
  const metrics = new Metrics('0.1.0', 1, [], () => ({ queueDepth: 0, workersBusy: 0, workersIdle: 1 }));
  let nowMs = 0;
  let answer: () => Promise<never[]>;
  const groups = async function* () {
    yield* await answer();
  };
  const gauges = new GroupGauges({
    metrics,
    catalog: { progress: { groups } },
    clock: { nowMs: () => nowMs },
    runner: () => ({ stopped: new AbortController().signal }),
  } as unknown as AppOptions);
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const scrapeAt = async (atMs: number): Promise<string[]> => {
    nowMs = atMs;
    await Promise.all([gauges.refresh(), vi.advanceTimersByTimeAsync(SCRAPE_WAIT_MS)]);
    return (await metrics.exposition()).match(/(?<=^winnow_)(group|view|column_b[ly]).*/gm) ?? [];
  };
  const down = () => Promise.reject(new Refusal({ code: 'catalog_unavailable', detail: 'It is down.' }));
  const measured = (age: number) => [...FIGURES, 'group_partitions_omitted 0', `group_status_age_seconds ${age}`];

  answer = down;
  expect(await scrapeAt(0)).toEqual([]);
  answer = async () => [];
  expect(await scrapeAt(1000)).toEqual(measured(0));
  answer = down;
  expect(await scrapeAt(4000)).toEqual(['group_status_age_seconds 3']);
  answer = async () => [];
  expect(await scrapeAt(5000)).toEqual(measured(0));
  answer = () => new Promise(() => undefined);
  expect(await scrapeAt(5000 + SCRAPE_OVERDUE_MS)).toEqual(measured(300));
  expect(await scrapeAt(6000 + SCRAPE_OVERDUE_MS)).toEqual(['group_status_age_seconds 301']);
});

/** `round` stands for the time that a measurement takes. */
function timedGauges(kafka?: object) {
  const metrics = new Metrics('0.1.0', 1, [], () => ({ queueDepth: 0, workersBusy: 0, workersIdle: 1 }));
  const scene = { nowMs: 0, rounds: 0, round: async (): Promise<unknown> => undefined };
  const groups = async function* () {
    scene.rounds += 1;
    await scene.round();
    yield* [];
  };
  const gauges = new GroupGauges({
    metrics,
    catalog: { progress: { groups } },
    kafka,
    clock: { nowMs: () => scene.nowMs },
    runner: () => ({ stopped: new AbortController().signal }),
  } as unknown as AppOptions);
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const scrapeAfter = async (ms: number): Promise<string> => {
    scene.nowMs += ms;
    await Promise.all([gauges.refresh(), vi.advanceTimersByTimeAsync(SCRAPE_WAIT_MS)]);
    return metrics.exposition();
  };
  return { scene, scrapeAfter, gauges };
}

it('one slow round is followed by the next at once, and only rounds that stay slow by a long rest', async () => {
  const { scene, scrapeAfter } = timedGauges();
  await scrapeAfter(0);
  scene.round = async () => (scene.nowMs += 7000);
  await scrapeAfter(1000);
  await scrapeAfter(1000);
  expect(scene.rounds).toBe(3);
  for (let round = 0; round < 20; round++) await scrapeAfter(70_000);
  await scrapeAfter(60_000);
  expect(scene.rounds).toBe(23);
});

it('figures are withdrawn while a round takes far longer than the last', async () => {
  const { scene, scrapeAfter } = timedGauges();
  await scrapeAfter(0);
  scene.round = () => new Promise(() => undefined);
  expect(await scrapeAfter(1000)).toContain('winnow_groups{state="ok"}');
  expect(await scrapeAfter(ROUND_LATE_MS + 1)).not.toContain('winnow_groups{state="ok"}');
});

it('a slow search for the match lag holds back no other figure, and the next scrape does not wait for it', async () => {
  let endSearch: (series: unknown[]) => void;
  const matchLag = { measure: () => new Promise((resolve) => (endSearch = resolve)) };
  const kafka = { settings: {}, topics: async () => ({ views: [] }), knownAccess: { refresh() {} }, matchLag };
  const { scene, scrapeAfter, gauges } = timedGauges(kafka);
  expect(await scrapeAfter(0)).toContain('winnow_groups{state="ok"}');
  scene.nowMs += 3000;
  endSearch!([[{ stream: 'kafka', view: 'eu', group: 'app' }, 7]]);
  expect(await scrapeAfter(0)).toMatch(/^winnow_view_match_lag.* 7$/m);
  scene.nowMs += 12_000;
  // No timer runs meanwhile.
  await gauges.refresh();
  expect(scene.rounds).toBe(2);
  expect(await scrapeAfter(0)).toContain('winnow_group_status_age_seconds 15');
});
