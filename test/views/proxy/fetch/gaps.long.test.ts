/** What one reader has found to be without matches serves the next (docs/contract/kafka-progress.md "Gaps"). */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { KAFKA_ERRORS } from '../../../../src/connectors/kafka/protocol/error-codes.js';
import { Gaps } from '../../../../src/views/status/gaps.js';
import { ask } from '../../../support/http-service.js';
import { until } from '../relay/stage.js';
import { type Consumer, LIBRARIES, type Terms } from '../view-logs/consumer.js';
import { type Base, only, Stage } from '../view-logs/stage.js';

const ONE_STEP = { waitMs: 0, partitionBytesMax: 1000 };
const OUT_OF_RANGE = [{ error: KAFKA_ERRORS.offsetOutOfRange }];

/** In batches of 100. With `isLong`, they take several fetches. */
function reject(base: Base, count: number, isLong = false): void {
  for (let done = 0; done < count; done += 100) base.write('.'.repeat(100), { padding: isLong ? 3000 : 0 });
}

async function readToEnd(reader: Consumer, base: Base): Promise<void> {
  while (reader.place.offset < base.log().end) expect(await reader.poll()).toMatchObject([{ error: 0 }]);
}

describe.each(['true', 'false'])('with fetch_once %s', (fetch_once) => {
  const stage = new Stage({ kafka: { fetch_once } });

  /** Returns a view of `a` that one reader has read to its end. */
  async function readView(base: Base, terms: Partial<Terms> = {}): Promise<string> {
    const view = await base.view('a');
    const reader = await stage.open({ [view]: 0 }, terms);
    await readToEnd(reader, base);
    await reader.disconnect();
    return view;
  }

  it.each(['librdkafka', 'checking', 'old'] as const)(
    'a short job gets across a gap in a few runs (%s)',
    async (name) => {
      const base = stage.base();
      reject(base, 2000, true);
      base.write('a');
      const view = await base.view('a');
      const runs: number[][] = [];
      while (runs.flat().length === 0 && runs.length < 20) {
        const job = await stage.open({ [view]: 0 }, { library: LIBRARIES[name], ...ONE_STEP });
        for (let poll = 0; poll < 2; poll++) await job.poll();
        runs.push(job.got);
        await job.disconnect();
      }
      expect([runs[0], runs.at(-1)]).toEqual([[], [2000]]);
    },
  );

  it('a gap outlasts a clean election, but not a cut', async () => {
    const base = stage.base();
    reject(base, 1000, true);
    const view = await readView(base);
    base.log().elect();
    expect(await (await stage.open({ [view]: 0 })).poll(ONE_STEP)).toMatchObject([{ next: 1000 }]);
    base.log().elect(undefined, 900);
    base.write('a');
    reject(base, 200);
    expect(await (await stage.open({ [view]: 0 }, ONE_STEP)).read(1)).toEqual([900]);
  });

  it('a new filter reads the gap again', async () => {
    const base = stage.base();
    reject(base, 1000, true);
    base.write('b.');
    const view = await readView(base);
    await stage.winnow.view(view).change(only('b'));
    expect(await (await stage.open({ [view]: 0 }, ONE_STEP)).read(1)).toEqual([1000]);
  });

  it('an aborted match still reaches read_uncommitted, and everybody once its abort marker is lost', async () => {
    const base = stage.base();
    reject(base, 1000, true);
    base.write('a', { producer: 1 });
    base.write('.');
    base.log().endTransaction(1, 'abort');
    const view = await readView(base, { isCommitted: true });
    const open = (isCommitted: boolean) => stage.open({ [view]: 0 }, { ...ONE_STEP, isCommitted });
    expect(await (await open(true)).poll()).toMatchObject([{ next: 1003 }]);
    expect(await (await open(false)).read(1)).toEqual([1000]);
    base.log().elect(undefined, 1002);
    base.log().endTransaction(1, 'commit');
    expect(await (await open(true)).read(1)).toEqual([1000]);
  });

  it('a jump ends at the last stable offset, and before a fault', async () => {
    const base = stage.base();
    reject(base, 1000, true);
    base.write('..', { producer: 1 });
    base.write('.!.');
    const view = await base.view('a');
    const first = await stage.open({ [view]: 0 }, ONE_STEP);
    while (first.place.offset < 1003) await first.poll();
    for (const isCommitted of [true, false]) {
      const answers = await (await stage.open({ [view]: 0 }, { isCommitted })).poll(ONE_STEP);
      expect(answers).toMatchObject([{ next: isCommitted ? 1000 : 1003 }]);
    }
  });

  it.each(Object.entries(LIBRARIES))('retention of rejected records is no error (%s)', async (name, library) => {
    const base = stage.base();
    base.write('a');
    reject(base, 200);
    const view = await readView(base, { isCommitted: true });
    base.log().elect();
    base.write('a');
    base.log().start = 101;
    expect(await (await stage.open({ [view]: 1 }, { library })).read(1)).toEqual([201]);
    const logged = () => JSON.stringify(stage.service.lines.filter(({ message }) => message.includes("log's start")));
    expect(logged()).not.toContain(view);
    // Once a match is gone, the client gets the error, or goes on at the log's start (kafka-progress.md "Retention").
    const reportsLoss = ['java', 'librdkafka', 'kcat'].includes(name);
    const pollAt = async (offset: number) => (await stage.open({ [view]: offset }, { library })).poll();
    expect(await pollAt(0)).toMatchObject(reportsLoss ? OUT_OF_RANGE : [{ error: 0 }]);
    if (!reportsLoss) {
      expect(logged()).toContain(view);
      expect(await (await stage.open({ [view]: 0 }, { library })).read(1)).toEqual([201]);
    }
    base.log().start = 202;
    expect(await pollAt(1)).toMatchObject(reportsLoss ? OUT_OF_RANGE : [{ error: 0, records: [] }]);
  });

  it('a gap must reach the start of the log, and gives no right to it', async () => {
    const base = stage.base();
    reject(base, 100);
    const view = await readView(base);
    base.write('..');
    base.log().start = 100;
    expect(await (await stage.open({ [view]: 0 })).poll(ONE_STEP)).toMatchObject([{ next: 100, highWatermark: 102 }]);
    stage.broker.unreadable.add(`guest ${base.name}`);
    const refused = await (await stage.open({ [view]: 0 }, { user: 'guest' })).poll();
    expect(refused).toMatchObject([{ error: KAFKA_ERRORS.topicForbidden, next: 0 }]);
    base.log().start = 101;
    expect(await (await stage.open({ [view]: 0 })).poll()).toMatchObject(OUT_OF_RANGE);
  });

  it('a gap over many leader epochs holds after retention has deleted most of them', async () => {
    const base = stage.base();
    const view = await base.view('a');
    const reader = await stage.open({ [view]: 0 });
    const confirm = vi.spyOn(Gaps.prototype, 'confirm');
    onTestFinished(() => confirm.mockRestore());
    for (let round = 0; round < 6; round++) {
      base.log().elect();
      reject(base, 100);
      await reader.findLeaders();
      await readToEnd(reader, base);
      await confirm.mock.results.at(-1)?.value;
    }
    base.log().start = 550;
    expect(await (await stage.open({ [view]: 0 })).poll()).toMatchObject([{ error: 0, next: 600 }]);
  });

  it('the log warns when readers keep leaving inside a gap, but not if they keep their progress', async () => {
    const base = stage.base();
    reject(base, 3000, true);
    const [healthy, stalled] = [await base.view('a'), await base.view('b')];
    for (const view of [healthy, stalled]) {
      for (let run = 0, offset = 0; run < 3; run++) {
        const job = await stage.open({ [view]: offset });
        await job.poll(ONE_STEP);
        if (view === healthy) ({ offset } = job.place);
        await job.disconnect();
      }
    }
    const warnings = () => stage.service.lines.filter(({ message }) => message.includes('keep leaving'));
    await until(() => expect(JSON.stringify(warnings())).toContain(stalled));
    expect(JSON.stringify(warnings())).not.toContain(healthy);
  });
});

describe('other sources of gaps', () => {
  const stage = new Stage();

  it.each(['java', 'kcat'] as const)(
    "a group's filter has gaps until its topic is created again (%s)",
    async (name) => {
      const base = stage.base();
      await stage.winnow
        .stream('kafka')
        .topic(base.name)
        .consumerGroup('billing')
        .create({ filter: only('a') });
      const open = async (): Promise<Consumer> => {
        const reader = await stage.open({ [base.name]: 0 }, { library: LIBRARIES[name], ...ONE_STEP });
        await reader.nameGroup('billing');
        return reader;
      };
      reject(base, 1000, true);
      await until(async () => {
        await readToEnd(await open(), base);
        expect(await (await open()).poll()).toMatchObject([{ next: 1000 }]);
      });
      stage.broker.add(base.name, { partitions: 1 });
      reject(base, 900, true);
      base.write('a');
      reject(base, 200);
      expect(await (await open()).read(1)).toEqual([900]);
    },
  );

  it("the match lag's search finds gaps, but leaves it to readers to count what is left out", async () => {
    const base = stage.base(2);
    const view = await base.view('a', { ...only('a'), fault_policy: 'drop' });
    base.write('...a');
    base.write('.!.a', { partition: 1 });
    stage.broker.commits.set('stopped', view);
    stage.broker.offsets.set('stopped', [0, 0]);
    await until(async () => {
      stage.skipTime(20_000);
      expect((await ask(stage.service, { method: 'GET', path: '/metrics' })).text).toMatch(/match_lag{.*"stopped"} 2/);
    });
    base.log().start = base.log(1).start = 3;
    expect(await (await stage.open({ [view]: 0 })).read(1)).toEqual([3]);
    expect(await (await stage.open({ [`${view}/1`]: 0 })).poll()).toMatchObject(OUT_OF_RANGE);
  });
});
