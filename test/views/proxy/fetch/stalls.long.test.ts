/** A view whose readers wait although there are records shows as stuck (docs/contract/kafka-progress.md). */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { STALL_REPORT_MS } from '../../../../src/core/limits/fetch-limits.js';
import { WAIT_AGE_MS_MAX, WAIT_STUCK_MS } from '../../../../src/core/limits/status-limits.js';
import { viewKey } from '../../../../src/core/view-key.js';
import { GroupFigures } from '../../../../src/server/metrics/group-figures.js';
import type { ViewFigures } from '../../../../src/api/group-status.js';
import { GROUP } from '../../../support/catalog/catalog-scene.js';
import { FakeRegistry, FilterStage } from '../../../support/kafka/fetch-filter-stage.js';
import { FetchStage } from './stage.js';
import { BASE, type Consumer, JAVA, KAFKA_GO, ViewStage } from './view-stage.js';

async function open(patterns: string[], registry?: FakeRegistry, ...others: string[][]) {
  const stage = await FetchStage.open(undefined, '', new FilterStage({}, registry));
  const views = ViewStage.before(stage, patterns, ...others);
  await views.putView('ones', 'n == 1');
  await views.learn();
  const status = async (): Promise<ViewFigures> => {
    const { group } = (await stage.scene.catalog.progress.of(viewKey(GROUP.stream, 'ones')))!;
    return stage.monitor.tallies.withLocalFigures<ViewFigures>({ stuck: false, partitions: [], groups: [] }, group);
  };
  /** Each reader tries once a second. */
  const pollFor = async (ms: number, ...readers: Consumer[]) => {
    for (let second = 0; second < ms / 1000; second++) {
      for (const reader of readers) await reader.poll();
      stage.endPauses();
    }
  };
  stage.rangesOf = async () => ({ id: views.topics.get(BASE)!.id, partitions: [{ start: 0, end: views.log().end }] });
  return { stage, views, status, pollFor };
}

const LONG_MS = WAIT_STUCK_MS + 1000;
const SOUND = { stuck: false, partitions: [], groups: [] };

function stalled(offset: number, cause: string) {
  return { stuck: true, last_fault: { offset, reason: 'stalled', detail: expect.stringContaining(cause) } };
}

function downRegistry(): FakeRegistry {
  const registry = new FakeRegistry();
  registry.ids.add(7);
  registry.isDown = true;
  return registry;
}

describe('a view', () => {
  it('is stuck while a fetch of its records gets no answer, in its status, metrics and log', async () => {
    const { stage, views, status } = await open(['x']);
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    onTestFinished(() => void vi.useRealTimers());
    stage.filtering.silentTasks = 1;
    void views.consumer(JAVA, { ones: 0 }).poll();
    while (stage.filtering.tasks.length === 0) await new Promise(setImmediate);
    for (let ms = 0; ms <= WAIT_STUCK_MS; ms += STALL_REPORT_MS) {
      expect((await status()).stuck).toBe(false);
      stage.passTime(STALL_REPORT_MS);
      vi.advanceTimersByTime(STALL_REPORT_MS);
    }
    const last_fault = { partition_id: 0, offset: 0, reason: 'stalled' };
    expect(await status()).toMatchObject({ stuck: true, last_fault, partitions: [{ stuck: true, last_fault }] });
    const figures = new GroupFigures();
    figures.addView({ stream: 's', name: 'ones', state: 'active' }, await status());
    expect(figures.series().views).toContainEqual([{ state: 'stuck' }, 1]);
    expect(figures.series().group_stuck_offset).toMatchObject([[{ view: 'ones', reason: 'stalled' }, 0]]);
    expect(await stage.counted('kafka_withheld_total')).toEqual({ stalled: 3 });
    expect(stage.warnings).toMatchObject([{ view: 'ones', partition_id: 0, offset: 0 }]);
  });

  it('is stuck while one reader waits for a schema and another is served, until the first goes on', async () => {
    const registry = downRegistry();
    const { views, status, pollFor } = await open(['x7', 'x'], registry);
    views.batchesMax = 1;
    const [behind, ahead] = [views.consumer(JAVA, { ones: 0 }), views.consumer(JAVA, { ones: 2 })];
    await pollFor(2000, behind, ahead);
    expect(await status()).toMatchObject({ stuck: false, waiting: [{ offset: 1, reason: 'schema_pending' }] });
    for (let second = 0; second < WAIT_STUCK_MS / 1000; second++) {
      views.log().write('x');
      await pollFor(1000, behind, ahead);
    }
    const detail = expect.stringContaining('The schema registry is down.');
    expect(await status()).toMatchObject({ stuck: true, last_fault: { offset: 1, reason: 'stalled', detail } });
    registry.isDown = false;
    await pollFor(2000, behind);
    expect(behind.got['ones']).toContain(1);
    expect(await status()).toEqual({ stuck: false, partitions: [], groups: [] });
  });

  it('is stuck while its filter loses every worker, and no longer once its readers have left', async () => {
    const { stage, views, status, pollFor } = await open(['x']);
    stage.filtering.onTask = () => true;
    await pollFor(WAIT_STUCK_MS + 1000, views.consumer(JAVA, { ones: 0 }));
    expect((await status()).stuck).toBe(true);
    stage.passTime(WAIT_AGE_MS_MAX);
    expect((await status()).stuck).toBe(false);
  });

  it('is stuck after 10 s of answers without records below the end, until records come', async () => {
    const { stage, views, status, pollFor } = await open(['x']);
    const reader = views.consumer(JAVA, { ones: 0 });
    views.batchesMax = 0;
    await pollFor(WAIT_STUCK_MS, reader);
    expect([await status(), stage.warnings]).toEqual([SOUND, []]);
    await reader.poll();
    expect(await status()).toMatchObject(stalled(0, 'tiered storage'));
    expect(stage.warnings).toMatchObject([{ view: 'ones', offset: 0, reason: 'stalled' }]);
    expect(await stage.counted('kafka_withheld_total')).toEqual({ stalled: 1 });
    views.batchesMax = 1;
    await reader.poll();
    expect(await status()).toEqual(SOUND);
  });

  it("isn't stuck while a slow reader's other views of the same base have their turns", async () => {
    const { stage, views, status } = await open(Array.from({ length: 40 }, () => 'x'));
    for (const name of ['a', 'b', 'c', 'd']) await views.putView(name, 'n == 1');
    await views.learn();
    views.batchesMax = 1;
    const reader = views.consumer(JAVA, { a: 30, b: 20, c: 10, d: 5, ones: 0 });
    for (let fetches = 0; fetches < 10; fetches++) {
      await reader.poll();
      expect(await status()).toEqual(SOUND);
      stage.passTime(WAIT_STUCK_MS / 2);
    }
    expect(reader.got['ones']).toEqual([0, 1]);
  });

  it('is stuck although its reader connects anew for each fetch, and its other partition gets records', async () => {
    const { stage, views, status } = await open(['x'], undefined, []);
    const answer = views.answer.bind(views);
    views.answer = (request) =>
      answer(request).map((topic) => ({
        ...topic,
        partitions: topic['partitions'].map((one) => (one.index === 0 ? { ...one, records: Buffer.alloc(0) } : one)),
      }));
    for (let second = 0; second < LONG_MS / 1000; second++) {
      views.log(1).write('x');
      expect(await views.consumer(JAVA, { ones: 0, 'ones/1': second }).polls(1)).toMatchObject({ 'ones/1': [second] });
      stage.endPauses();
    }
    expect(await status()).toMatchObject({ stuck: true, partitions: [{ partition_id: 0 }] });
  });

  it.each([
    ['has records', 0, stalled(0, 'error code 56')],
    ['has none', 1, SOUND],
  ])("goes by the log's end if the broker answers with errors, and the base %s", async (_, offset, expected) => {
    const { stage, views, status, pollFor } = await open(['x']);
    stage.more = { error: 56, records: Buffer.alloc(0), highWatermark: -1n };
    await pollFor(LONG_MS, views.consumer(JAVA, { ones: offset }));
    expect(await status()).toMatchObject(expected);
  });

  it.each([
    ['has records', 0, stalled(0, 'The catalog could not be read')],
    ['has none', 1, SOUND],
  ])("goes by the log's end while the catalog is away, and the base %s", async (_, offset, expected) => {
    const { stage, views, status, pollFor } = await open(['x']);
    stage.breakCatalog();
    await pollFor(LONG_MS, views.consumer(JAVA, { ones: offset }));
    expect(await status()).toMatchObject(expected);
  });

  it.each([JAVA, KAFKA_GO])('is not stuck while a reader moves over rejected records: %j', async (library) => {
    const { views, status, pollFor } = await open(Array.from({ length: 15 }, () => '..'));
    views.batchesMax = 1;
    const reader = views.consumer(library, { ones: 0 });
    for (let second = 0; second < 30; second++) {
      await pollFor(1000, reader);
      expect(await status()).toEqual(SOUND);
    }
  });

  it('is stuck behind an open transaction only for a reader that should get its records', async () => {
    const { stage, views, status, pollFor } = await open(['x']);
    stage.more = { lastStableOffset: 0n, records: Buffer.alloc(0) };
    const reader = views.consumer(JAVA, { ones: 0 });
    reader.request = { isCommitted: true };
    await pollFor(LONG_MS, reader);
    expect(await status()).toEqual(SOUND);
    reader.request = {};
    await pollFor(LONG_MS, reader);
    expect((await status()).stuck).toBe(true);
  });

  it('is not stuck because of a client without the right, or of one that seldom asks', async () => {
    const { stage, views, status, pollFor } = await open(['x']);
    stage.more = { error: 29, records: Buffer.alloc(0) };
    await pollFor(LONG_MS, views.consumer(JAVA, { ones: 0 }));
    stage.more = { records: Buffer.alloc(0) };
    const seldom = views.consumer(JAVA, { ones: 0 });
    await seldom.poll();
    stage.passTime(2 * WAIT_STUCK_MS);
    await seldom.poll();
    expect(await status()).toEqual(SOUND);
  });

  it('is not stuck because a reader waited once and left', async () => {
    const { stage, views, status } = await open(['7'], downRegistry());
    await views.consumer(JAVA, { ones: 0 }).poll();
    stage.passTime(2 * WAIT_STUCK_MS);
    expect(await status()).toMatchObject({ stuck: false, waiting: [{ offset: 0 }] });
  });
});

it("a group's filter is stuck in the same way, but not while its revision is paused", async () => {
  const { stage, views, pollFor } = await open(['x']);
  stage.reader = { is: 'group', group: GROUP.group };
  const reader = views.consumer(JAVA, { [BASE]: 0 });
  views.batchesMax = 0;
  await pollFor(LONG_MS, reader);
  expect(await stage.status()).toMatchObject(stalled(0, 'its answers bring none'));
  views.batchesMax = 1;
  await stage.pause();
  await pollFor(LONG_MS, reader);
  expect(await stage.status()).toMatchObject({ stuck: false });
});
