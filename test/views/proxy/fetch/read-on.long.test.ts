/** Within the client's wait, a Fetch reads on to a match or to the end (docs/contract/kafka-progress.md). */
import { describe, expect, it } from 'vitest';
import { GROUP } from '../../../support/catalog/catalog-scene.js';
import { LIBRARIES } from '../view-logs/consumer.js';
import { type Base, SLEEPING, Stage } from '../view-logs/stage.js';
import { BASE, JAVA, KAFKA_GO, ViewStage } from './view-stage.js';

const WAITING = { waitMs: 500, bytesMin: 1 };

/** The broker sends one batch of each partition at a time. */
async function open(...partitions: string[][]): Promise<ViewStage> {
  const views = await ViewStage.open(...partitions);
  views.batchesMax = 1;
  await views.putView('ones', 'n == 1');
  await views.learn();
  return views;
}

/** Returns what one Fetch gives its program, and the positions after it. */
async function pollOnce(views: ViewStage, positions: Record<string, number>, library = JAVA) {
  const consumer = Object.assign(views.consumer(library, positions), { request: WAITING });
  return [await consumer.polls(1), consumer.positions];
}

describe("over the client's connection, a Fetch", () => {
  it.each([JAVA, KAFKA_GO])('ends at the first match, for a view and for a group: %j', async (library) => {
    const views = await open(['..', '..', '.x', 'x']);
    views.stage.reader = { is: 'group', group: GROUP.group };
    for (const name of ['ones', BASE])
      expect(await pollOnce(views, { [name]: 0 }, library)).toEqual([{ [name]: [5] }, { [name]: 6 }]);
  });

  it('ends at the end of the log, and asks for each batch once', async () => {
    const views = await open(['..', '..', '..']);
    expect(await pollOnce(views, { ones: 0 })).toEqual([{ ones: [] }, { ones: 6 }]);
    expect(views.stage.forwarded).toHaveLength(3);
  });

  it('keeps the marker of a partition that has ended, or has met a fault, while another goes on', async () => {
    const views = await open(['..'], ['.!x'], ['.', '.', 'x']);
    expect(await pollOnce(views, { ones: 0, 'ones/1': 0, 'ones/2': 0 })).toEqual([
      { ones: [], 'ones/1': [], 'ones/2': [2] },
      { ones: 2, 'ones/1': 1, 'ones/2': 3 },
    ]);
  });

  it('reads on in views of one base that take turns', async () => {
    const views = await open(['.', '.', 'x', '.']);
    await views.putView('none', 'n == 2');
    await views.learn();
    expect(await pollOnce(views, { none: 3, ones: 0 })).toEqual([
      { none: [], ones: [2] },
      { none: 4, ones: 3 },
    ]);
  });

  it("gives its progress when the client's wait is over", async () => {
    const views = await open(['.', '.', '.', 'x']);
    views.stage.whileBrokerWaits = () => views.stage.passTime(WAITING.waitMs / 2);
    expect(await pollOnce(views, { ones: 0 })).toEqual([{ ones: [] }, { ones: 2 }]);
  });

  it.each([
    ['an error', { error: 1, records: Buffer.alloc(0) }],
    ['nothing', { records: Buffer.alloc(0) }],
  ])('gives its progress if the broker answers the next step with %s', async (_, more) => {
    const views = await open(['..', 'x']);
    const { stage } = views;
    stage.whileBrokerWaits = () => stage.forwarded.length === 2 && (stage.more = more);
    expect(await pollOnce(views, { ones: 0 })).toEqual([{ ones: [] }, { ones: 2 }]);
    expect(stage.forwarded).toHaveLength(2);
  });

  it.each([
    ['selects the next record', ['..', '.x'], 'n == 0', [0, 1, 2]],
    ['rejects the next record', ['.', 'x'], 'n == 0', [0]],
  ])("applies a filter that is changed between two iterations from the client's position, if it %s", async (...row) => {
    const [, batches, filter, matches] = row;
    for (const library of [JAVA, KAFKA_GO]) {
      const views = await open([...batches, 'x']);
      const { stage } = views;
      // The old filter has rejected the first batch by then.
      stage.whileBrokerWaits = () => stage.forwarded.length === 2 && views.putView('ones', filter);
      const consumer = Object.assign(views.consumer(library, { ones: 0 }), { request: WAITING });
      expect(await consumer.polls(4)).toEqual({ ones: matches });
    }
  });

  it('drops the marker of a partition that has ended, if the filter is changed while another goes on', async () => {
    const views = await open(['.'], ['.', '.']);
    const { stage } = views;
    stage.whileBrokerWaits = () => stage.forwarded.length === 2 && views.putView('ones', 'n == 0');
    const consumer = Object.assign(views.consumer(JAVA, { ones: 0, 'ones/1': 0 }), { request: WAITING });
    expect(await consumer.polls(4)).toEqual({ ones: [0], 'ones/1': [0, 1] });
  });

  it("leaves out a marker that exceeds the client's limits, and with it the error behind that marker", async () => {
    const views = await open(['.', '.'], ['x']);
    const consumer = views.consumer(JAVA, { ones: 0, 'ones/1': 0 });
    views.stage.whileBrokerWaits = () => views.stage.forwarded.length === 2 && (views.log().batches = []);
    Object.assign(consumer, { request: WAITING, partition: { bytesMax: 1 } });
    expect(await consumer.poll()).toMatchObject([{ error: 0, records: Buffer.of() }, { error: 0 }]);
    expect(consumer.got['ones/1']).toEqual([0]);
  });

  it("doesn't hold back the batches of a topic without a filter", async () => {
    const views = await open(['.', '.', 'x']);
    views.stage.reader = { is: 'named', filter: null };
    expect(await pollOnce(views, { ones: 0, [BASE]: 0 })).toEqual([
      { ones: [], [BASE]: [0] },
      { ones: 1, [BASE]: 1 },
    ]);
  });
});

describe.each(['true', 'false'])('with fetch_once = %s', (fetch_once) => {
  const stage = new Stage({ kafka: { fetch_once } });
  const terms = { ...SLEEPING, partitionBytesMax: 20_000 };

  /** That is several times what a reader's first fetch brings. */
  function writeGap(base: Base, partition: number): void {
    for (let batch = 0; batch < 50; batch++) base.write('b', { partition, padding: 10_000 });
  }

  it.each([LIBRARIES.java, LIBRARIES.checking, LIBRARIES.unknown])(
    'one Fetch finds a match behind a gap, although another partition ends first: %j',
    async (library) => {
      const base = stage.base(2);
      base.write('b');
      writeGap(base, 1);
      base.write('a', { partition: 1 });
      const view = await base.view('a');
      const consumer = await stage.open({ [view]: 0, [`${view}/1`]: 0 }, { ...terms, library });
      await consumer.poll();
      expect(consumer.places).toMatchObject([{ offset: library.hidesMarkers ? 1 : 0 }, { got: [50] }]);
    },
  );

  it("one Fetch reaches the end, and doesn't wait there", async () => {
    const base = stage.base();
    writeGap(base, 0);
    const consumer = await stage.open({ [await base.view('a')]: 0 }, terms);
    expect(await consumer.poll()).toMatchObject([{ records: [], next: 50, highWatermark: 50 }]);
  });

  it('the matches behind a gap have all the room that the client offers', async () => {
    const base = stage.base();
    writeGap(base, 0);
    base.write('a'.repeat(50), { padding: 10_000 });
    const consumer = await stage.open({ [await base.view('a')]: 0 }, SLEEPING);
    await consumer.poll();
    expect(consumer.got).toHaveLength(50);
  });
});
