/** Readers at the end of a base, for whom one loop fetches and filters. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { Winnow } from '../../../../src/client/client.js';
import { PAUSE_MS } from '../../../../src/core/limits/fetch-limits.js';
import { serviceWith } from '../../../support/http-service.js';
import { until } from '../relay/stage.js';
import { type Consumer, LIBRARIES } from './consumer.js';
import { type Base, only, SLEEPING, Stage } from './stage.js';

const KINDS = 'abcdefghij';

/** A pause of 2 ms in a worker would make a filter look slow, and its reader would be woken for a pass of its own. */
const STILL_CLOCK = new URL('../../../../dist/test/support/later-worker.js', import.meta.url);

describe('at the end of a base', () => {
  const stage = new Stage({ kafka: { tail_interval: '0ms' }, workerUrl: STILL_CLOCK });

  it('the broker sends each batch once for ten views, whatever their clients are', async () => {
    const base = stage.base();
    const libraries = Object.values(LIBRARIES);
    const readers: Consumer[] = [];
    for (const [at, kind] of KINDS.split('').entries())
      readers.push(...(await base.follow(kind, { library: libraries[at % libraries.length]!, isCommitted: at > 4 })));
    expect(await base.costOf(readers, () => base.write(KINDS))).toBeLessThanOrEqual(1.3);
    for (const [at, { got }] of readers.entries()) expect(got).toEqual(got.map((_, round) => 10 * round + at));
    const { fetching } = await stage.winnow.view(readers[0]!.place.topic).status();
    expect(fetching).toMatchObject({ mode: 'once', bytes_fetched: base.bytesSent() });
    expect(fetching!.bytes_spared).toBe(10 * base.log().bytes - base.bytesSent());
  });

  it("a partition that joins doesn't wait for a Fetch that is at the broker", async () => {
    const base = stage.base(2);
    const [first] = await base.follow('a');
    const sleeping = first!.read(1, SLEEPING);
    await base.untilAwaited();
    const second = await stage.open({ [`${first!.place.topic}/1`]: 0 });
    await second.poll();
    base.write('a', { partition: 1 });
    expect(await second.read(1, SLEEPING)).toEqual([0]);
    base.write('a');
    await sleeping;
  });

  it('a base is not fetched before it has readers, or when they have left', async () => {
    const [base, busy] = [stage.base(), stage.base()];
    const view = await base.view('a');
    const others = await busy.follow('a');
    base.write('a');
    await busy.costOf(others, () => busy.write('a'), 2);
    expect(stage.broker.fetchesOf(base.name)).toEqual([]);
    const reader = await stage.open({ [view]: 0 });
    await reader.read(1);
    await reader.poll();
    await reader.disconnect();
    await until(async () => {
      stage.skipTime(60_000);
      const before = base.bytesSent();
      base.write('a');
      await busy.costOf(others, () => busy.write('a'), 3);
      expect([base.bytesSent(), stage.broker.waitingFor(base.name)]).toEqual([before, []]);
    });
  });

  it('a Fetch sleeps through batches without a match', async () => {
    const base = stage.base();
    const [rare, busy] = await base.follow('ab');
    await base.costOf([rare!, busy!], () => base.write('ab'), 3);
    const sleeping = rare!.poll(SLEEPING);
    await base.costOf([busy!], () => base.write('b'), 3);
    base.write('a');
    expect(await sleeping).toMatchObject([{ records: [{ offset: 9 }], next: 10 }]);
  });

  it('a sleeping Fetch is answered as soon as its match is filtered', async () => {
    const base = stage.base();
    const readers = await base.follow('ab');
    await base.costOf(readers, () => base.write('ab'), 3);
    const reads = readers.map((reader) => reader.read(4, SLEEPING));
    // A round trip, in which those fetches begin to sleep.
    await stage.metric('fetches_total');
    await base.untilAwaited();
    base.hangLoop();
    base.write('ab');
    expect((await Promise.all(reads)).map((got) => got.at(-1))).toEqual([6, 7]);
  });

  it('a Fetch without a match gets a marker when its wait ends, if its client hides one', async () => {
    const base = stage.base();
    const [java, busy] = await base.follow('ab');
    const [librdkafka] = await base.follow('c', { library: LIBRARIES.librdkafka });
    const [old] = await base.follow('d', { library: LIBRARIES.old });
    base.write('bbb');
    await busy!.read(3);
    expect(await java!.poll()).toMatchObject([{ batches: [{ isControl: true, records: [{}] }], next: 3 }]);
    expect(await librdkafka!.poll()).toMatchObject([{ batches: [{ isControl: true, records: [] }], next: 3 }]);
    expect(await old!.poll()).toMatchObject([{ bytes: 0 }]);
    expect(await old!.poll()).toMatchObject([{ bytes: 0, highWatermark: 0 }]);
  });

  it('a reader that starts after a write gets it before it sees the end', async () => {
    const base = stage.base();
    const [first] = await base.follow('a');
    base.write('a');
    await first!.read(1);
    // What is kept ends before the write.
    base.hangLoop();
    stage.broker.wake(true);
    await base.untilAwaited();
    base.write('a');
    for (const offset of [0, 1]) {
      const kcat = await stage.open({ [first!.place.topic]: offset }, { library: LIBRARIES.kcat });
      expect(await kcat.poll()).toMatchObject([{ highWatermark: expect.toBeOneOf([-1, 2]) }]);
    }
  });

  it('fetch.min.bytes counts the matches of its own reader', async () => {
    const base = stage.base();
    const [patient, eager] = await base.follow('ab');
    await base.costOf([patient!, eager!], () => base.write('ab'), 3);
    const sleeping = patient!.poll({ ...SLEEPING, bytesMin: 2500 });
    await base.costOf([eager!], () => base.write('ab', { padding: 1000 }), 3);
    expect(await sleeping).toMatchObject([{ records: [{ offset: 6 }, { offset: 8 }, { offset: 10 }] }]);
    base.write('a');
    expect((await patient!.read(7, { bytesMin: 2500 })).at(-1)).toBe(12);
  });

  it('fetch.min.bytes above the limits of a Fetch holds no records back for good', async () => {
    const base = stage.base();
    const [reader] = await base.follow('a', { bytesMin: 100_000, partitionBytesMax: 1500 });
    for (let batch = 0; batch < 3; batch++) base.write('a', { padding: 1000 });
    expect(await reader!.read(3)).toEqual([0, 1, 2]);
  });

  it('a Fetch for a view and another topic is answered when either has a record', async () => {
    const [base, other] = [stage.base(), stage.base()];
    const reader = await stage.open({ [await base.view('a')]: 0, [other.name]: 0 });
    await reader.poll();
    for (const [at, topic] of [base, other, base, other].entries()) {
      const read = reader.read(at + 1, SLEEPING);
      await until(() => expect(stage.broker.waitingFor(other.name)).not.toEqual([]));
      topic.write('a');
      await read;
    }
    expect(base.bytesSent('client')).toBe(0);
  });

  it('client.rack is ignored', async () => {
    const base = stage.base();
    const [reader] = await base.follow('a', { rack: 'east' });
    base.write('a');
    expect(await reader!.poll(SLEEPING)).toMatchObject([{ preferredReplica: -1, next: 1 }]);
    expect(stage.broker.fetchesOf(base.name).filter(({ rack }) => rack !== '')).toEqual([]);
  });

  it("each reader's records count in its view's status and in the metrics", async () => {
    const base = stage.base();
    const [one] = await base.follow('a');
    const view = one!.place.topic;
    await stage.winnow.view(view).change({ ...only('a'), fault_policy: 'drop' });
    const two = await stage.open({ [view]: 0 });
    const before = await stage.metric('records_matched_total');
    await Promise.all([one!.poll(), two.poll()]);
    base.write('ab!ab');
    await Promise.all([one!.read(2), two.read(2)]);
    const { listener, left_out } = await stage.winnow.view(view).status();
    expect(listener).toMatchObject({ records_examined: 10, records_matched: 4, last_offsets: [{ offset: 4 }] });
    expect(Object.values(left_out ?? {})).toEqual([2]);
    expect(await stage.metric('records_matched_total')).toBe(before + 4);
  });

  describe('with transactions', () => {
    it('read_uncommitted never waits for one, and read_committed gets only the committed', async () => {
      const base = stage.base();
      const [all] = await base.follow('a');
      const committed = await stage.open({ [all!.place.topic]: 0 }, { isCommitted: true });
      await committed.poll();
      base.write('a', { producer: 1 });
      base.write('a', { producer: 2 });
      base.write('a');
      expect(await all!.read(3, SLEEPING)).toEqual([0, 1, 2]);
      base.log().endTransaction(2, 'commit');
      expect(await committed.poll()).toMatchObject([{ records: [], next: 0 }]);
      base.log().endTransaction(1, 'abort');
      expect(await committed.read(2, SLEEPING)).toEqual([1, 2]);
    });

    it('the broker sends each batch once for ten views', async () => {
      const base = stage.base();
      const readers = await base.follow(KINDS, { isCommitted: true });
      const write = (): void => {
        for (const outcome of ['abort', 'commit'] as const) {
          base.write(KINDS, { producer: 1 });
          base.log().endTransaction(1, outcome);
        }
      };
      await base.costOf(readers, write, 2);
      expect(await base.costOf(readers, write)).toBeLessThanOrEqual(1.3);
      for (const [at, { got }] of readers.entries()) expect(got).toEqual(got.map((_, round) => 22 * round + 11 + at));
    });
  });

  describe('once a change of a view is answered', () => {
    /** The matches at 0 and 2 are kept, and `late` hasn't asked for them yet. */
    async function kept(): Promise<{ base: Base; view: string; late: Consumer }> {
      const base = stage.base();
      const [first] = await base.follow('a');
      const view = first!.place.topic;
      const late = await stage.open({ [view]: 0 });
      await late.poll();
      base.write('aba');
      await first!.read(2);
      return { base, view, late };
    }

    it('kept records are judged by the new filter', async () => {
      const { view, late } = await kept();
      await stage.winnow.view(view).change(only('b'));
      expect(await late.read(1)).toEqual([1]);
    });

    it('a Fetch that sleeps gets what the new filter chooses', async () => {
      const { base, view, late } = await kept();
      await late.read(2);
      const read = late.read(3, SLEEPING);
      await base.untilAwaited();
      await stage.winnow.view(view).change(only('b'));
      base.write('ab');
      expect(await read).toEqual([0, 2, 4]);
    });

    it.each(['pause', 'delete'] as const)('a %s withholds kept records, and keeps the position', async (change) => {
      const { view, late } = await kept();
      await stage.winnow.view(view)[change]();
      for (let poll = 0; poll < 2; poll++) expect(await late.poll()).toMatchObject([{ error: 0, bytes: 0 }]);
    });

    it('another replica follows with its next Fetch', async () => {
      const { view, late } = await kept();
      const other = await serviceWith(stage.env);
      onTestFinished(() => other.close());
      await new Winnow({ address: other.address }).view(view).change(only('b'));
      expect(await late.read(1)).toEqual([1]);
    });
  });

  it('a view that is stuck at a fault delays no other, and goes on after a skip', async () => {
    const base = stage.base();
    const [stuck] = await base.follow('a');
    const lenient = await stage.open({ [await base.view('b', { ...only('b'), fault_policy: 'drop' })]: 0 });
    await lenient.poll();
    base.write('ab!ab');
    await Promise.all([stuck!.read(1), lenient.read(2, SLEEPING)]);
    await base.costOf([lenient], () => base.write('b'), 3);
    const view = stage.winnow.view(stuck!.place.topic);
    await until(async () => {
      await stuck!.poll();
      expect(await view.status()).toMatchObject({ stuck: true, last_fault: { offset: 2 } });
    });
    expect(stuck!.got).toEqual([0]);
    await view.skip(0, 2);
    stage.skipTime(PAUSE_MS);
    expect(await stuck!.read(2)).toEqual([0, 3]);
  });

  it("the login's next Fetch waits for the broker's throttle time", async () => {
    const base = stage.base();
    const [reader] = await base.follow('a');
    const isThrottled = (): boolean => stage.broker.fetchesOf(base.name).some(({ throttleMs }) => throttleMs);
    stage.broker.beforeFetch = ({ partitions }) =>
      partitions[0]?.topic === base.name && !isThrottled() ? 100 : undefined;
    await until(async () => {
      await base.costOf([reader!], () => base.write('a'), 1);
      expect(isThrottled()).toBe(true);
    });
    await base.costOf([reader!], () => base.write('a'), 1);
    const fetches = stage.broker.fetchesOf(base.name);
    const at = fetches.findIndex(({ throttleMs }) => throttleMs);
    const { session, endedAtMs } = fetches[at]!;
    // Node's timers count whole milliseconds, so one may end early by that much.
    expect(fetches.slice(at + 1).filter((one) => one.session === session && one.atMs < endedAtMs! + 98)).toEqual([]);
  });
});

describe('with kafka.tail_interval', () => {
  const stage = new Stage({ kafka: { tail_interval: '100ms' }, workerUrl: STILL_CLOCK });

  it('the loop fetches at most once in that time, however often records arrive', async () => {
    const base = stage.base();
    const [reader] = await base.follow('a');
    await base.costOf([reader!], () => base.write('a'), 1);
    const [before, startedAtMs] = [stage.broker.fetchesOf(base.name).length, performance.now()];
    await base.costOf([reader!], () => base.write('a'), 5);
    const intervals = (performance.now() - startedAtMs) / 100;
    expect(stage.broker.fetchesOf(base.name).length - before).toBeLessThanOrEqual(intervals + 2);
  });

  it('one Fetch asks for all partitions', async () => {
    const base = stage.base(3);
    const views = [await base.view('a'), await base.view('b'), await base.view('c')];
    const readers = await Promise.all(views.map((view, index) => stage.open({ [`${view}/${index}`]: 0 })));
    // Partitions that join during a wait at the broker are asked for apart at first.
    await until(async () => {
      const reads = readers.map((reader) => reader.read(reader.got.length + 1, SLEEPING));
      for (const partition of [0, 1, 2]) base.write('abc', { partition });
      await Promise.all(reads);
      expect(stage.broker.fetchesOf(base.name).at(-1)!.partitions).toHaveLength(3);
    });
  });

  it('a Fetch waits at the broker during a silence, so the next record is not delayed', async () => {
    const base = stage.base();
    const [reader] = await base.follow('a');
    const read = reader!.read(1, SLEEPING);
    await base.untilAwaited();
    expect(stage.broker.waitingFor(base.name)).toMatchObject([{ bytesMin: 1 }]);
    base.write('a');
    await read;
  });
});
