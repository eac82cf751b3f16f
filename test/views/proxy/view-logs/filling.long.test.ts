/** What readers get from view logs, and what the broker and the workers do for that. */
import { describe, expect, it, vi } from 'vitest';
import { cel } from '../../../../src/client/client.js';
import { Refusal } from '../../../../src/core/error-codes.js';
import { PAUSE_MS } from '../../../../src/core/limits/fetch-limits.js';
import { WAIT_STUCK_MS } from '../../../../src/core/limits/status-limits.js';
import { TaskScheduler } from '../../../../src/views/proxy/passes/task-scheduler.js';
import type { ViewJob } from '../../../../src/views/tasks/fetch/view-task.js';
import type { SeenFetch } from '../../../support/kafka/log-broker.js';
import { CODECS } from '../../../support/kafka/producer-codecs.js';
import { until } from '../relay/stage.js';
import { everyFifth, fill, FillingStage, gate, isForBacklog, readToEnd } from './filling-stage.js';
import { LOGIN, SLEEPING } from './stage.js';

const stage = new FillingStage();

describe('a view log', () => {
  it('is filled once for all readers of its view, also for one that takes its batches later', async () => {
    const base = stage.base();
    const [first] = await base.follow('a');
    const second = await stage.open({ [first!.place.topic]: 0 });
    await second.poll();
    await base.costOf([first!, second], () => base.write('ab'), 1);
    await base.costOf([first!], () => base.write('ab'), 3);
    expect(await second.read(4)).toEqual([0, 2, 4, 6]);
    const starts = stage.passesAt(base).map(({ from }) => from);
    // A task may end inside a batch.
    expect(starts.filter((from) => from % 2 === 0)).toEqual([0, 2, 4, 6]);
  });

  it('is answered in one reply for a small log, also if each task gets through one partition only', async () => {
    const base = stage.base(3);
    for (const partition of [0, 1, 2]) base.write('aba', { partition });
    const view = await base.view('a');
    stage.beforeTask = (jobs) => jobs[0]!.parts.splice(1);
    const reader = await stage.open({ [`${view}/0`]: 0, [`${view}/1`]: 0, [`${view}/2`]: 0 });
    await reader.poll(SLEEPING);
    expect(reader.places.map(({ got }) => got)).toEqual([0, 1, 2].map(() => [0, 2]));
  });

  it('serves a reader that starts inside a batch, and one whose limit is smaller than a batch', async () => {
    const base = stage.base();
    const [first] = await base.follow('a');
    const view = first!.place.topic;
    base.write('aaba', { padding: 500 });
    await first!.read(3);
    const [inside, small] = [await stage.open({ [view]: 1 }), await stage.open({ [view]: 0 })];
    expect(await inside.read(2)).toEqual([1, 3]);
    expect(await small.poll({ ...SLEEPING, partitionBytesMax: 800 })).toMatchObject([{ records: [{ offset: 0 }] }]);
    expect(await small.read(3, { partitionBytesMax: 800 })).toEqual([0, 1, 3]);
  });

  it('serves such readers from the middle of a joined batch too', async () => {
    const base = stage.base();
    for (let batch = 0; batch < 4; batch++) base.write('ab', { padding: 500, codec: CODECS.gzip });
    const view = await base.view('a');
    expect(await (await stage.open({ [view]: 0 })).read(4)).toEqual([0, 2, 4, 6]);
    const [inside, small] = [await stage.open({ [view]: 4 }), await stage.open({ [view]: 0 })];
    expect(await inside.read(2)).toEqual([4, 6]);
    expect(await small.poll({ ...SLEEPING, partitionBytesMax: 100 })).toMatchObject([{ records: [{ offset: 0 }] }]);
    expect(await small.read(4, { partitionBytesMax: 100 })).toEqual([0, 2, 4, 6]);
  });
});

it('a reader that is inside a batch joins the pass of a slower one in the same fetched range', async () => {
  const base = stage.base(2);
  fill(base, 6);
  const readers = await stage.behind(base, { [await base.view('a')]: 0, [await base.view('d')]: 12 });
  const got = await Promise.all(readers.map((reader) => readToEnd(base, reader)));
  expect(got).toEqual([everyFifth(0, 30), everyFifth(13, 30)]);
  expect(stage.passesAt(base)).toMatchObject([{ from: 0, boundaries: [12] }]);
});

it('readers that are behind meet, and then share their passes', async () => {
  const base = stage.base(2);
  fill(base, 60);
  const readers = await stage.behind(base, { [await base.view('a')]: 0, [await base.view('b')]: 80 });
  const got = await Promise.all(readers.map((reader) => readToEnd(base, reader)));
  expect(got).toEqual([everyFifth(0, 300), everyFifth(81, 300)]);
  expect(stage.passesAt(base).find(({ from }) => from === 0)!.filters).toHaveLength(1);
  expect(stage.passesAt(base).at(-1)!.filters).toHaveLength(2);
  expect(base.bytesSent() / base.log().bytes).toBeLessThanOrEqual(1.3);
});

describe('a reader at the end', () => {
  it("doesn't wait for a backlog that the broker is slow to send", async () => {
    const [base, { opened, open }] = [stage.base(), gate()];
    fill(base, 3);
    const live = await base.follow('a');
    stage.broker.beforeFetch = (fetch) => (isForBacklog(fetch) ? opened : undefined);
    const late = (await stage.open({ [live[0]!.place.topic]: 0 })).read(5, SLEEPING);
    await until(() => expect(stage.broker.waitingFor(base.name).filter(isForBacklog)).toHaveLength(1));
    await base.costOf(live, () => fill(base, 1), 2);
    expect(live[0]!.got).toEqual([15, 20]);
    open();
    expect(await late).toEqual(everyFifth(0, 25));
  });

  it("doesn't wait for a new filter that is slow", async () => {
    const [base, { opened, open }] = [stage.base(), gate()];
    const [quick, slow] = await base.follow('ab');
    await base.costOf([quick!], () => base.write('a'), 1);
    await stage.winnow.view(slow!.place.topic).change(cel`kind in ["b", "slow"]`);
    const isSlow = ({ spec }: ViewJob): boolean => Buffer.from(spec).includes('slow');
    await new Promise<void>((isHeld) => {
      stage.beforeTask = (jobs) => jobs.some(isSlow) && (isHeld(), opened);
      void slow!.poll();
    });
    await base.costOf([quick!], () => base.write('ab'), 3);
    expect([quick!.got, slow!.got]).toEqual([[0, 1, 3, 5], []]);
    open();
    await until(() => expect(slow!.place.offset).toBeGreaterThan(0));
    expect(await slow!.read(3)).toEqual([2, 4, 6]);
  });

  it('shares one tail fetch with the readers of other bases, and goes on when one of those fails', async () => {
    const bases = [stage.base(), stage.base(), stage.base()];
    const readers = (await Promise.all(bases.map((base) => base.follow('a')))).flat();
    const isForAll = ({ partitions }: SeenFetch): boolean =>
      bases.every(({ name }) => partitions.some(({ topic }) => topic === name));
    const writeAndRead = async (): Promise<void> => {
      for (const base of bases) base.write('a');
      await Promise.all(readers.map((reader) => reader.read(reader.got.length + 1)));
    };
    // Partitions that join during a tail fetch are on a second connection, until both tail fetches get an answer
    // together.
    await until(async () => {
      await writeAndRead();
      expect(stage.broker.waitingFor(bases[0]!.name, 'own').filter(isForAll)).toHaveLength(1);
    });
    stage.broker.unreadable.add(`${LOGIN} ${bases[0]!.name}`);
    for (let round = 0; round < 3; round++) await writeAndRead();
    expect(bases.map((base) => base.bytesSent('client') > 0)).toEqual([true, false, false]);
  });
});

it('a reader that gets no worker in time waits, says why, and loses nothing', async () => {
  const base = stage.base();
  const [reader] = await base.follow('a');
  await base.costOf([reader!], () => base.write('ab'), 1);
  const refusal = new Refusal({ code: 'capacity_exhausted', detail: 'The deadline passed in the queue.' });
  const take = vi.spyOn(TaskScheduler.prototype, 'take').mockRejectedValue(refusal);
  base.write('ab');
  await until(() => expect(take).toHaveBeenCalled());
  let polls = 0;
  for (; polls * 3000 <= WAIT_STUCK_MS + 3000; polls++) {
    stage.skipTime(3000);
    expect(await reader!.poll()).toMatchObject([{ error: 0, bytes: 0 }]);
  }
  const status = await stage.winnow.view(reader!.place.topic).status();
  expect(status).toMatchObject({ waiting: [{ offset: 2, reason: 'capacity_exhausted' }] });
  expect(take.mock.calls.length, 'the tasks that were asked for').toBeLessThanOrEqual(4 * polls);
  take.mockRestore();
  stage.skipTime(PAUSE_MS);
  expect(await reader!.read(2)).toEqual([0, 2]);
});
