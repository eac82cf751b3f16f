/** With `catalog.grace`, ordinary views go on while the catalog is away (docs/contract/kafka-progress.md). */
import { describe, expect, it, vi } from 'vitest';
import { Refusal } from '../../../../src/core/error-codes.js';
import { viewKey } from '../../../../src/core/view-key.js';
import { GROUP } from '../../../support/catalog/catalog-scene.js';
import { BASE, JAVA, ViewStage } from './view-stage.js';

const GRACE_MS = 300_000;

async function open(patterns: string[]) {
  const views = await ViewStage.open(patterns);
  const { stage } = views;
  await views.putView('ones', 'n == 1');
  stage.graceMs = GRACE_MS;
  stage.restart({ confirmMsMax: 20, answerMsMax: 20 });
  const grace = stage.grace!;
  /** The first call may join a renewal that began earlier. */
  const renew = () => grace.renew().then(() => grace.renew());
  await renew();
  return { views, stage, grace, renew };
}

describe('while the catalog is away', () => {
  it('a view that nobody has read goes on until the grace is over, and again when the catalog is back', async () => {
    const { views, stage, grace } = await open(['x.x']);
    const mend = stage.breakCatalog();
    const reader = views.consumer(JAVA, { ones: 0 });
    stage.passTime(GRACE_MS - 1000);
    expect(await reader.polls(1)).toEqual({ ones: [0, 2] });
    expect([grace.leftMs, grace.isOver]).toEqual([1000, false]);
    stage.passTime(1000);
    views.log().write('x');
    expect(await reader.polls(1)).toEqual({ ones: [0, 2] });
    expect([grace.leftMs, grace.isOver]).toEqual([0, true]);
    mend();
    stage.endPauses();
    expect(await reader.polls(1)).toEqual({ ones: [0, 2, 3] });
    expect([grace.leftMs, grace.trouble]).toEqual([GRACE_MS, undefined]);
    expect(stage.graceLines).toEqual(
      ['may miss a change or pause', 'catalog.grace is over', 'answers again'].map((one) =>
        expect.stringContaining(one),
      ),
    );
  });

  it("a view's fetches don't ask a catalog that hangs, not even for a group's filter beside it", async () => {
    const { views, stage, grace } = await open(['x']);
    stage.reader = { is: 'group', group: GROUP.group };
    stage.breakCatalog(() => new Promise(() => undefined));
    const reader = views.consumer(JAVA, { ones: 0, [BASE]: 0 });
    expect(await reader.polls(1)).toEqual({ ones: [0], [BASE]: [] });
    grace.stop();
    await grace.renew();
    const before = await stage.metrics.snapshot();
    views.log().write('x');
    for (let round = 0; round < 3; round++) {
      stage.endPauses();
      await reader.poll();
    }
    expect(reader.got).toEqual({ ones: [0, 1], [BASE]: [] });
    expect((await stage.metrics.snapshot())['winnow_catalog_reads_total']).toEqual(
      before['winnow_catalog_reads_total'],
    );
  });

  it('a change that this replica has made but not loaded stops the old filter', async () => {
    const { views, stage, grace } = await open(['x']);
    grace.stop();
    await views.putView('ones', 'n == 0');
    stage.breakCatalog();
    expect(await views.consumer(JAVA, { ones: 0 }).polls(1)).toEqual({ ones: [] });
    expect(grace.trouble).toContain("Its last change isn't loaded");
  });

  it('a view goes on with the change that was loaded last', async () => {
    const { views, stage, renew } = await open(['x.']);
    await views.putView('ones', 'n == 0');
    await renew();
    stage.breakCatalog();
    expect(await views.consumer(JAVA, { ones: 0 }).polls(1)).toEqual({ ones: [1] });
  });

  it('a view keeps its skips, and stops at another fault', async () => {
    const { views, stage } = await open(['!x']);
    const key = viewKey(GROUP.stream, 'ones');
    await views.consumer(JAVA, { ones: 0 }).poll();
    await stage.scene.catalog.progress.skipInProxy(key, { partition_id: 0, offset: 0 }, () => undefined);
    stage.endPauses();
    await views.consumer(JAVA, { ones: 0 }).poll();
    stage.breakCatalog();
    const stops = vi.spyOn(stage.scene.catalog.progress, 'stopsOfViews');
    stage.passTime(GRACE_MS / 2);
    views.log().write('x!x');
    expect(await views.consumer(JAVA, { ones: 0 }).polls(1)).toEqual({ ones: [1, 2] });
    expect(stops).not.toHaveBeenCalled();
  });
});

it('a catalog that refuses for good gets no grace', async () => {
  const { views, stage, renew } = await open(['x']);
  const refusal = new Refusal({ code: 'catalog_unavailable', detail: 'Its schema is newer.', retryable: false });
  stage.breakCatalog(() => Promise.reject(refusal));
  await renew();
  expect(await views.consumer(JAVA, { ones: 0 }).polls(1)).toEqual({ ones: [] });
});
