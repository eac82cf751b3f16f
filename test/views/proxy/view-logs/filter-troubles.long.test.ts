/** Filters that need a schema, are slow or fail, among the views that one loop serves. */
import { once } from 'node:events';
import { BroadcastChannel } from 'node:worker_threads';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { cel } from '../../../../src/client/client.js';
import { PAUSE_MS } from '../../../../src/core/limits/fetch-limits.js';
import { TaskScheduler } from '../../../../src/views/proxy/passes/task-scheduler.js';
import { MockRegistry } from '../../../support/mock-registry.js';
import { MIB, until } from '../relay/stage.js';
import type { Consumer } from './consumer.js';
import { type Base, only, SLEEPING, Stage } from './stage.js';

const HELD_FILTER_WORKER = new URL('../../../../dist/test/support/held-filter-worker.js', import.meta.url);

/** For the next pass that the worker holds. */
function heldPass(): { isHeld: Promise<unknown>; release: () => void } {
  const channel = new BroadcastChannel('held-filter');
  // oxlint-disable-next-line unicorn/require-post-message-target-origin
  const release = (): void => channel.postMessage('go on');
  onTestFinished(() => {
    release();
    channel.close();
  });
  return { isHeld: once(channel, 'message'), release };
}

describe('with a schema registry', () => {
  const registry = new MockRegistry();
  beforeAll(() => registry.start());
  afterAll(() => registry.stop());
  const env = () => ({ WINNOW_SCHEMAS_REGISTRY_URL: registry.url });
  const stage = new Stage({ kafka: { tail_interval: '0ms' }, env });

  function register(id: number): void {
    registry.add(id, JSON.stringify({ type: 'record', name: `V${id}`, fields: [{ name: 'n', type: 'int' }] }));
  }

  /** Avro records in which `n` is 0 to 4, and a reader for each. */
  async function avroBase(): Promise<{ base: Base; readers: Consumer[]; write: (id: number) => void }> {
    const [base, numbers, readers] = [stage.base(), [0, 1, 2, 3, 4], [] as Consumer[]];
    for (const n of numbers) readers.push(await stage.open({ [await base.view(`${n}`, cel`n == ${n}`)]: 0 }));
    await Promise.all(readers.map((reader) => reader.poll()));
    const write = (id: number): void => base.log().append(numbers.map((n) => Uint8Array.of(0, 0, 0, 0, id, 2 * n)));
    return { base, readers, write };
  }

  it('the broker sends each batch once, although new schemas keep coming', async () => {
    const { base, readers, write } = await avroBase();
    let batches = 0;
    for (const id of [1, 2, 3, 4]) register(id);
    expect(await base.costOf(readers, () => write(1 + Math.floor(batches++ / 3)))).toBeLessThanOrEqual(1.3);
    for (const [at, { got }] of readers.entries()) expect(got).toEqual(got.map((_, round) => 5 * round + at));
  });

  it('readers wait before a record while the registry is down, and then go on', async () => {
    const { readers, write } = await avroBase();
    for (const id of [11, 12]) register(id);
    write(11);
    await Promise.all(readers.map((reader) => reader.read(1)));
    registry.isDown = true;
    onTestFinished(() => void (registry.isDown = false));
    write(12);
    await until(async () => {
      await Promise.all(readers.map((reader) => reader.poll()));
      const { waiting } = await stage.winnow.view(readers[0]!.place.topic).status();
      expect(waiting).toMatchObject([{ offset: 5, reason: 'schema_pending' }]);
    });
    for (const { place } of readers) expect(place).toMatchObject({ offset: 5, got: [expect.anything()] });
    registry.isDown = false;
    await until(async () => {
      stage.skipTime(5 * PAUSE_MS);
      await Promise.all(readers.map((reader) => reader.poll()));
      expect(readers.map(({ got }) => got)).toEqual(readers.map((_, at) => [at, 5 + at]));
    });
  });
});

describe('beside a filter that goes wrong', () => {
  const env = () => ({ WINNOW_POOL_WORKERS: '2' });
  const stage = new Stage({ kafka: { tail_interval: '0ms', cache_max: '1 MiB' }, env, workerUrl: HELD_FILTER_WORKER });

  it('other views get their records while a slow filter is still at work', async () => {
    const base = stage.base();
    const quick = await base.follow('ab');
    const slowFilter = cel`items.all(x, items.all(y, x + y >= 0.0 && kind != "held")) == (kind == "a")`;
    const slow = await stage.open({ [await base.view('slow', slowFilter)]: 0 });
    // One quick pass would end the filter's quarantine, and a pass may have only one record. So each record alone must
    // take several times SLOW_PASS_MS.
    const items = Array.from({ length: 400 }, (_, at) => at);
    const write = (text: string): void =>
      base.log().append('abcccccccc'.split('').map((kind) => JSON.stringify({ kind, items, text })));
    await base.costOf([...quick, slow], () => write(''), 12);

    const [{ isHeld, release }, slowRead] = [heldPass(), slow.read(21, SLEEPING)];
    await base.costOf(quick, () => write('hold'), 1);
    await isHeld;
    // These need more than all the memory for batches, but must not overwrite the one that the slow filter reads.
    await base.costOf(quick, () => write('-'.repeat(10_000)), 8);
    expect(slow.got).toHaveLength(12);
    release();
    expect(await slowRead).toEqual(quick[0]!.got);
    expect(await stage.metric('withheld_total')).toBe(0);
  });

  it('other views go on when a filter keeps losing its worker', async () => {
    const base = stage.base();
    const sound = await base.follow('ab');
    const deadly = await stage.open({ [await base.view('deadly', cel`kind in ["a", "deadly"]`)]: 0 });
    await base.costOf([...sound, deadly], () => base.write('ab'), 3);
    const poisoned = ['a', 'b'].map((kind) => JSON.stringify({ kind, text: 'poison' }));
    await Promise.all([base.costOf(sound, () => base.log().append(poisoned), 1), deadly.poll()]);
    await Promise.all([base.costOf(sound, () => base.write('ab'), 3), deadly.poll()]);
    expect(sound[0]!.got).toEqual([0, 2, 4, 6, 8, 10, 12]);
    expect(deadly.place).toMatchObject({ got: [0, 2, 4], offset: 6 });
  });

  it('a filter that loses its worker in several partitions at once rests', async () => {
    const base = stage.base(4);
    const view = await base.view('deadly', cel`kind in ["a", "deadly"]`);
    for (const index of [0, 1, 2, 3]) base.log(index).append([JSON.stringify({ kind: 'a', text: 'poison' })]);
    const tasks = vi.spyOn(TaskScheduler.prototype, 'runViews');
    onTestFinished(() => tasks.mockRestore());
    const reader = await stage.open(Object.fromEntries([0, 1, 2, 3].map((index) => [`${view}/${index}`, 0])));
    for (let poll = 0; poll < 2; poll++) await reader.poll();
    expect(tasks.mock.calls.length, 'the tasks that lost a worker').toBeLessThanOrEqual(12);
  });
});

describe("when the workers can't keep up", () => {
  const stage = new Stage({ kafka: { tail_interval: '0ms', cache_max: '1 MiB' }, workerUrl: HELD_FILTER_WORKER });

  it('the login fetches no more than there is room for, and readers catch up afterwards', async () => {
    const [base, other] = [stage.base(), stage.base()];
    const reader = await stage.open({ [await base.view('a', cel`kind in ["a", "held"]`)]: 0 });
    const plain = await stage.open({ [other.name]: 0 });
    await base.costOf([reader], () => base.write('a'), 3);
    const [{ isHeld, release }, read] = [heldPass(), reader.read(44, SLEEPING)];
    base.log().append([JSON.stringify({ kind: 'a', text: 'hold' })]);
    await isHeld;
    for (let round = 0; round < 40; round++) {
      base.write('ab', { padding: 50_000 });
      // It needs no worker, and gives the proxy time to fetch.
      await other.costOf([plain], () => other.write('a'), 1);
    }
    expect(base.bytesSent()).toBeLessThan(MIB);
    release();
    expect((await read).at(-1)).toBe(82);
  });
});

describe('while a reader that is behind waits for its pass', () => {
  const env = () => ({ WINNOW_POOL_WORKERS: '2' });
  const stage = new Stage({ kafka: { cache_max: '1 MiB' }, env, workerUrl: HELD_FILTER_WORKER });

  it('records that are written and fetched meanwhile are never judged by the old filter', async () => {
    const base = stage.base();
    const view = await base.view('a', cel`kind in ["a", "held"]`);
    // The login's first fetch has room only for the first batch.
    base.log().append([JSON.stringify({ kind: 'a', text: 'hold'.repeat(50_000) })]);
    base.write('a');
    let goOn!: () => void;
    const written = new Promise<void>((resolve) => (goOn = resolve));
    stage.broker.beforeFetch = ({ partitions }) => (partitions[0]?.offset === 1n ? written : undefined);
    const [{ isHeld, release }, reader] = [heldPass(), await stage.open({ [view]: 0 })];
    const answers = reader.poll(SLEEPING);
    await isHeld;
    await stage.winnow.view(view).change(only('b'));
    base.write('a');
    const before = await stage.metric('bytes_fetched_total');
    goOn();
    await until(async () => expect(await stage.metric('bytes_fetched_total')).toBeGreaterThan(before));
    release();
    expect(await answers).toMatchObject([{ error: 0, highWatermark: 3 }]);
    base.write('b');
    while (reader.place.offset < 4) await reader.poll();
    expect(reader.got.filter((offset) => offset >= 2)).toEqual([3]);
  });
});
