/** Backlogs beside each other and beside live readers (docs/guides/kafka-listener.md "Backlogs and quotas"). */
import { describe, expect, it } from 'vitest';
import { until } from '../relay/stage.js';
import type { Consumer } from './consumer.js';
import { type Base, SLEEPING, Stage } from './stage.js';

/** Each batch is one record of 20 kB that no view keeps. Create the views first, or their checks parse all of these. */
function fill(base: Base, batches: number, partition = 0): void {
  for (let batch = 0; batch < batches; batch++) base.write('x', { partition, padding: 20_000 });
}

function offsetsOf(consumers: readonly Consumer[]): number {
  return consumers.flatMap(({ places }) => places).reduce((sum, { offset }) => sum + offset, 0);
}

/** Returns how far the crowd moves in all, for each offset that the lone reader moves. */
async function race(lone: Consumer, crowd: readonly Consumer[]): Promise<number> {
  const readUpTo = (offset: number): Promise<unknown> =>
    Promise.all(
      [lone, ...crowd].map(async (consumer) => {
        while (lone.place.offset < offset) await consumer.poll();
      }),
    );
  const [loneFrom, crowdFrom] = [lone.place.offset, offsetsOf(crowd)];
  await readUpTo(loneFrom + 300);
  return (offsetsOf(crowd) - crowdFrom) / (lone.place.offset - loneFrom);
}

describe('two views that are behind', () => {
  const stage = new Stage({ kafka: { cache_max: '2MiB' } });

  it('get similar shares although one has eight partitions', async () => {
    const [narrow, wide] = [stage.base(), stage.base(8)];
    const [view, lone, crowd] = [await wide.view('a'), await narrow.view('b'), [] as Consumer[]];
    fill(narrow, 400);
    for (let partition = 0; partition < 8; partition++) {
      fill(wide, 200, partition);
      crowd.push(await stage.open({ [`${view}/${partition}`]: 0 }));
    }
    expect(await race(await stage.open({ [lone]: 0 }), crowd)).toBeLessThan(2.5);
    for (const { place } of crowd) expect(place.offset).toBeGreaterThan(0);
  });

  it('get similar shares of a partition although one has six consumers', async () => {
    const base = stage.base();
    const [view, lone, crowd] = [await base.view('a'), await base.view('b'), [] as Consumer[]];
    fill(base, 2400);
    for (let at = 0; at < 6; at++) crowd.push(await stage.open({ [view]: 250 * at }));
    expect(await race(await stage.open({ [lone]: 2000 }), crowd)).toBeLessThan(2.5);
    for (const [at, { place }] of crowd.entries()) expect(place.offset).toBeGreaterThan(250 * at);
  });
});

describe("a view's backlog in two partitions", () => {
  const stage = new Stage({ kafka: { cache_max: '2MiB' } });

  it('moves in both, although new records keep arriving in one', async () => {
    const base = stage.base(2);
    const [view, ofLive] = [await base.view('b'), await base.view('a')];
    for (const partition of [0, 1]) fill(base, 300, partition);
    const live = await stage.open({ [`${ofLive}/1`]: 300 });
    const replay = await stage.open({ [`${view}/0`]: 0, [`${view}/1`]: 0 });
    // Each fetch of the backlog is throttled once, and a tail fetch brings a record meanwhile.
    let fetches = 0;
    stage.broker.beforeFetch = ({ partitions }) => {
      if (partitions.every(({ offset }) => offset >= 300n) || fetches++ % 2 === 1) return undefined;
      base.write('a', { partition: 1 });
      return 4;
    };
    while (replay.places.every(({ offset }) => offset < 200)) await Promise.all([replay.poll(), live.poll()]);
    for (const { offset } of replay.places) expect(offset).toBeGreaterThan(100);
  });
});

describe('a backlog that the broker throttles', () => {
  const stage = new Stage();

  it('holds up neither a live reader nor a new one, and is named in the log', async () => {
    const base = stage.base();
    fill(base, 100);
    const [live] = await base.follow('a');
    const view = await base.view('b');
    const replay = await stage.open({ [view]: 0 });
    stage.broker.beforeFetch = ({ partitions, bytesMax }) =>
      bytesMax > 1 && partitions.some(({ offset }) => offset > 0n && offset < 100n) ? 300_000 : undefined;
    await until(async () => {
      await replay.poll();
      expect(stage.broker.fetches.some(({ throttleMs }) => throttleMs)).toBe(true);
    });
    const [late] = await base.follow('c');
    await base.costOf([live!, late!], () => base.write('ac'), 2);
    base.write('a');
    expect(await live!.read(3, SLEEPING)).toEqual([100, 102, 104]);
    const lines = stage.service.lines.filter(({ message }) => message.includes('quota'));
    expect(lines).toHaveLength(1);
    expect(JSON.stringify(lines[0])).toContain(`"backlogs":[{"view":"${view}"`);
  });
});
