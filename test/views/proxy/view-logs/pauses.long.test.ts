/** Readers that pause between their fetches, or sleep while something changes. */
import { afterEach, describe, expect, it, vi } from 'vitest';
import { PROCESS_CLOCK } from '../../../../src/core/clock.js';
import { type KeptResult, ResultMemory } from '../../../../src/views/proxy/passes/result-memory.js';
import { FIRST_WINDOW_BYTES } from '../../../../src/views/proxy/view-logs/limits.js';
import { ViewRead } from '../../../../src/views/proxy/view-logs/view-read.js';
import { until } from '../relay/stage.js';
import { type Answer, type Consumer, LIBRARIES } from './consumer.js';
import { isForBacklog } from './filling-stage.js';
import { only, SLEEPING, Stage } from './stage.js';

const stage = new Stage({ kafka: { tail_interval: '0ms' } });

afterEach(() => void vi.restoreAllMocks());

function stopClock(): void {
  const nowMs = PROCESS_CLOCK.nowMs();
  vi.spyOn(PROCESS_CLOCK, 'nowMs').mockReturnValue(nowMs);
}

/** Resolves once what was written is filtered. */
async function resultsOf(write: () => void): Promise<KeptResult[]> {
  const add = vi.spyOn(ResultMemory.prototype, 'add');
  write();
  await until(() => expect(add).toHaveBeenCalled());
  return add.mock.calls.map(([result]) => result);
}

/** Resolves once the proxy has the Fetch. */
async function sleep(reader: Consumer): Promise<{ readonly reply: Promise<Answer[]> }> {
  const wait = vi.spyOn(ViewRead.prototype, 'wait');
  const reply = reader.poll(SLEEPING);
  await until(() => expect(wait).toHaveBeenCalled());
  wait.mockRestore();
  return { reply };
}

it('the window of a reader that is behind grows, also if it pauses after each Fetch', async () => {
  const base = stage.base();
  // Much more than what is read ahead during the first Fetch.
  for (let batch = 0; batch < 200; batch++) base.write('a', { padding: 10_000 });
  const reader = await stage.open({ [await base.view('a')]: 0 });
  while (reader.got.length < 200) {
    await reader.poll(SLEEPING);
    // An answer of the broker after the pause would spare the position its next check.
    await stage.winnow.view(reader.place.topic).status();
    await until(() => expect(stage.broker.waitingFor(base.name).filter(isForBacklog)).toEqual([]));
    stage.skipTime(5000);
  }
  const fetches = stage.broker.fetchesOf(base.name).filter(isForBacklog);
  const windows = fetches.map(({ partitions }) => partitions[0]!.bytesMax);
  expect(Math.max(...windows)).toBeGreaterThan(FIRST_WINDOW_BYTES);
});

it("a reader without markers doesn't sleep on a match of its new filter", async () => {
  const base = stage.base();
  const [reader] = await base.follow('a', { library: LIBRARIES.unknown });
  await base.costOf([reader!], () => base.write('ab'), 1);
  await stage.winnow.view(reader!.place.topic).change(only('b'));
  base.write('c');
  expect(await reader!.read(2, SLEEPING)).toEqual([0, 1]);
});

it('a Fetch that sleeps gets the next match, although its earlier results had to make room', async () => {
  // Otherwise the tail fetches would ask after a second whether it still waits.
  stopClock();
  const base = stage.base();
  const [reader] = await base.follow('a');
  await base.costOf([reader!], () => base.write('a'), 1);
  const { reply } = await sleep(reader!);
  const results = await resultsOf(() => base.write('b'));
  await base.untilAwaited();
  for (const result of results) result.drop();
  base.write('a');
  expect(await reply).toMatchObject([{ records: [{ offset: 2 }] }]);
});

describe('a partition whose marker is deferred', () => {
  async function deferred() {
    stopClock();
    const base = stage.base(2);
    const view = await base.view('a');
    const reader = await stage.open({ [view]: 0, [`${view}/1`]: 0 }, { user: 'reader' });
    await reader.poll();
    for (const partition of [0, 1]) base.write('a', { partition });
    await reader.read(2, SLEEPING);
    await resultsOf(() => base.write('b', { partition: 1 }));
    base.write('a');
    expect(await reader.poll(SLEEPING)).toMatchObject([{ next: 2 }, { next: 1, highWatermark: 2 }]);
    return { base, view, reader };
  }

  it('is judged again by a new filter', async () => {
    const { view, reader } = await deferred();
    await stage.winnow.view(view).change(only('b'));
    expect(await reader.read(4, SLEEPING)).toEqual([0, 1, 0, 1]);
  });

  it('shows no offsets to a reader that has lost its right', async () => {
    const { base, reader } = await deferred();
    stage.broker.unreadable.add(`reader ${base.name}`);
    vi.restoreAllMocks();
    stage.skipTime(1500);
    const nothing = { bytes: 0, highWatermark: -1 };
    expect(await reader.poll()).toMatchObject([nothing, nothing]);
  });
});
