/** A search with `until` finds the records that are out of order, however late they are. A quick one says that it may not have. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { cel as celFilter, Winnow } from '../../src/client/client.js';
import { DISORDER_BYTES, JITTER_US, STRETCH_RECORDS } from '../../src/search/limits.js';
import type { SearchQuery } from '../../src/search/query.js';
import { fileNameOf } from '../../src/engine/source/files/segment-name.js';
import { winnow } from '../support/command.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../support/fuzz-mode.js';
import { serviceWith, stopServices } from '../support/http-service.js';
import { Seeded } from '../support/random/seeded.js';
import { ModelPartition, type ModelRecord } from '../support/search/model-partition.js';
import { cel, type Searched, SearchStage } from '../support/search/search-stage.js';

const ORDERS = ['oldest', 'newest'] as const;
const ALL = cel('true');
const START_MS = 1_700_000_000_000;
const LATER_MS = 1_790_000_000_000;

let stage: SearchStage;
beforeAll(async () => void (stage = await SearchStage.start()));
afterAll(() => stage.close());

const at = (second: number, value = '{}') => ({ timeMs: START_MS + Math.round(second * 1000), value });
const usAt = (second: number): number => at(second).timeMs * 1000;
const offsetsOf = ({ records }: Pick<Searched, 'records'>): number[] =>
  records.map(({ offset }) => offset).toSorted((a, b) => a - b);

/** Appends `count` records. Each batch of 100 has one time, which is its first offset in seconds. */
function typed(partition: ModelPartition, setter: 'broker' | 'producer', count: number): ModelPartition {
  const first = partition.end;
  partition.isLogAppendTime = setter === 'broker';
  return partition.fill(count, (n) => at(first + n - (n % 100)));
}

describe.each(ORDERS)('a search for the %s', (order) => {
  it('of a partition with broker times keeps its range and totals, and fetches only a stretch more', async () => {
    const partition = typed(new ModelPartition(), 'broker', 30_000);
    const query = { log: stage.topic([partition]), filter: ALL, order, sinceUs: usAt(1000), untilUs: usAt(3000) };
    const { end } = await stage.search({ ...query, budgets: { examined: 2000 } });
    const range = { start: 1000, end: 3000 };
    expect(end).toMatchObject({ isComplete: true, totals: { examined: 2000, matched: 2000 } });
    expect(end.partitions).toEqual([{ partition: 0, range, read: range }]);
    const bytesEach = partition.batches[0]!.bytes.length / 100;
    const withLookAhead = stage.fetchedBytes;
    await stage.search({ ...query, log: stage.topic([partition]), offsets: { end: 3000 } });
    expect(withLookAhead - stage.fetchedBytes).toBeLessThan(1.5 * STRETCH_RECORDS * bytesEach);
  });

  it.each(['broker', 'kafka'] as const)('finds a late record behind any number of ordered ones: %s', async (place) => {
    const partition = new ModelPartition()
      .fill(30_000, at)
      .append([at(7.5)])
      .fill(100, (n) => at(30_000 + n));
    const query = { log: stage.topic([partition], place), filter: ALL, order, sinceUs: usAt(7), untilUs: usAt(9) };
    const found = await stage.search(query);
    expect([offsetsOf(found), found.end.isComplete]).toEqual([[7, 8, 30_000], true]);
    const quick = await stage.search({ ...query, readsToEnd: false });
    expect([offsetsOf(quick), quick.end.isComplete]).toEqual([[7, 8], false]);
    expect(quick.end.partitions).toMatchObject([{ unread: { end: 30_101 }, isDisordered: false }]);
  });

  describe.each(['broker', 'kafka'] as const)('in a topic whose timestamp type was changed: %s', (place) => {
    const search = (partition: ModelPartition, more = {}) =>
      stage.search({ log: stage.topic([partition], place, 1000), filter: ALL, order, untilUs: usAt(1), ...more });

    it('finds a late record from before the broker set the times', async () => {
      const partition = typed(new ModelPartition(), 'producer', 20_000).append([at(0)]);
      expect(offsetsOf(await search(typed(partition, 'broker', 10_000))).at(-1)).toBe(20_000);
    });

    it.each([undefined, 'commit'] as const)('finds one from after that, with the ending %s', async (ending) => {
      const partition = typed(typed(new ModelPartition(), 'broker', 20_000), 'producer', 100);
      partition.append([at(0)]).append([at(50_000)], ending, LATER_MS);
      expect(offsetsOf(await search(partition)).at(-1)).toBe(20_100);
    });

    it('finds one between two changes only with `readsToEnd`', async () => {
      const changedTwice = (): ModelPartition => {
        const partition = typed(typed(new ModelPartition(), 'broker', 20_000), 'producer', 100).append([at(0)]);
        return typed(partition, 'broker', 100).append([at(50_000)], 'commit', LATER_MS);
      };
      expect(offsetsOf(await search(changedTwice())).at(-1)).toBe(99);
      expect(offsetsOf(await search(changedTwice(), { readsToEnd: true })).at(-1)).toBe(20_100);
    });

    it("reads to the end once it has seen the broker's clock go back", async () => {
      const partition = typed(new ModelPartition(), 'broker', 1000).append([at(500)]);
      typed(typed(partition, 'broker', 20_000).append([at(0)]), 'broker', 100);
      expect(offsetsOf(await search(partition)).at(-1)).toBe(21_001);
    });
  });

  it("doesn't read all of an Iggy partition, whose times the server sets", async () => {
    const log = stage.topic([new ModelPartition().fill(30_000, at)], 'iggy');
    const { end } = await stage.search({ log, filter: ALL, order, untilUs: usAt(10), budgets: { bytes: 1_000_000 } });
    expect(end).toMatchObject({ isComplete: true, totals: { matched: 10 } });
    const whole = { log, filter: ALL, order, untilUs: usAt(10), budgets: { bytes: 1_000_000 }, readsToEnd: true };
    const stopped = (await stage.search(whole)).end;
    expect([stopped.stop, stopped.shareExamined! < 1]).toEqual(['budget', true]);
  });

  it('takes neither markers nor aborted records for the ends of the range, or for disorder', async () => {
    const partition = new ModelPartition().append([at(99_999)], 'abort', LATER_MS);
    for (let from = 0; from < 30_000; from += 500)
      partition.append(
        Array.from({ length: 500 }, (_, n) => at(from + n)),
        'commit',
        LATER_MS,
      );
    const query = { log: stage.topic([partition]), filter: ALL, order, sinceUs: usAt(5000), untilUs: usAt(5899) };
    const { records, end } = await stage.search(query);
    expect([records.length, end.totals.examined, end.isComplete]).toEqual([899, 899, true]);
  });

  it('stops early if it is quick, despite jitter that leaves `until` alone', async () => {
    const partition = new ModelPartition().fill(30_000, (n) => at((n ^ 1) / 100));
    const { end } = await stage.search({
      log: stage.topic([partition]),
      filter: ALL,
      order,
      untilUs: usAt(1),
      readsToEnd: false,
    });
    expect(end).toMatchObject({ isComplete: false, totals: { matched: 100 }, partitions: [{ isDisordered: false }] });
    expect(stage.fetchedBytes).toBeLessThan(partition.batches[0]!.bytes.length * 150);
  });

  it('reads the range although damage follows it, and is not complete', async () => {
    const log = stage.topic([new ModelPartition().fill(400, at)], 'kafka', 1);
    const file = join(stage.folder, `${log.source.topic}-0`, fileNameOf(200));
    writeFileSync(file, readFileSync(file).fill(0xff, 100, 110));
    const { records, end } = await stage.search({ log, filter: ALL, order, untilUs: usAt(50) });
    expect(records).toHaveLength(50);
    expect(end).toMatchObject({ isComplete: false, partitions: [{ problem: { code: 'source_corrupt' } }] });
  });

  it('keeps to `offsets` while it looks ahead', async () => {
    const log = stage.topic([new ModelPartition().append([0, 90, 1, 2, 3, 4].map((second) => at(second)))]);
    const found = await stage.search({ log, filter: ALL, order, untilUs: usAt(50), offsets: { start: 3, end: 5 } });
    expect([offsetsOf(found), found.end.isComplete]).toEqual([[3, 4], true]);
  });

  it('finds late records in a single file', async () => {
    const { source } = stage.topic(
      [new ModelPartition().append([90, 1, 91, 2, 92].map((second) => at(second)))],
      'kafka',
    );
    const segments = [{ store: 'data', path: `${source.topic}-0/${fileNameOf(0)}`, format: 'kafka' }];
    const found = await stage.search({ log: { source, segments }, filter: ALL, order, untilUs: usAt(50) });
    expect([offsetsOf(found), found.end.isComplete]).toEqual([[1, 3], true]);
  });
});

describe.each(['broker', 'kafka'] as const)('a live search: %s', (place) => {
  it('goes past a record from a clock that runs ahead, and then ends', async () => {
    const log = stage.topic([new ModelPartition().append([0, 90, 1, 91].map((second) => at(second)))], place);
    const found = await stage.search({ log, filter: ALL, follow: true, untilUs: usAt(50) });
    expect([offsetsOf(found), found.end.stop, found.end.isComplete]).toEqual([[0, 2], 'end_of_range', true]);
  });

  it('stays open while the clock is before `until`', async () => {
    const untilMs = Date.now() + 86_400_000;
    const partition = new ModelPartition().append([{ timeMs: untilMs, value: '{}' }]);
    const log = stage.topic([partition], place);
    const found = await stage.search(
      { log, filter: ALL, follow: true, untilUs: untilMs * 1000, limit: 1 },
      ({ kind }) => {
        if (kind !== 'progress' || partition.end > 1) return;
        partition.append([at(0)]);
        if (place === 'kafka') partition.write(join(stage.folder, `${log.source.topic}-0`), 'kafka', 5);
      },
    );
    expect(offsetsOf(found)).toEqual([1]);
  });
});

describe('disorder, with more after it than a quick search looks at', () => {
  const LARGE = `"${'x'.repeat(500_000)}"`;
  const until = new Date(at(50).timeMs);
  let [topic, last] = ['', 0];
  beforeAll(() => {
    const partition = new ModelPartition().append([at(0), at(90), at(1)]);
    for (let n = 0; n * LARGE.length < 1.3 * DISORDER_BYTES; n++) partition.append([at(100 + n, LARGE)]);
    last = partition.append([at(2)]).end - 1;
    topic = stage.topic([partition], 'kafka', 1000).source.topic;
  });

  it('makes grep exit with 2, and its advice finds the rest', async () => {
    const grep = (...words: string[]) =>
      winnow(['grep', '-n', '--until', until.toISOString(), ...words, 'true', join(stage.folder, `${topic}-0`)]);
    const first = await grep('--no-read-to-end');
    expect(first).toMatchObject({ code: 2, out: '0:{}\n2:{}\n' });
    expect(first.error).toContain('leave out --no-read-to-end');
    for (const words of [[], ['--read-to-end']])
      expect(await grep(...words)).toEqual({ code: 0, out: `0:{}\n2:{}\n${last}:{}\n`, error: '' });
  });

  it('makes the client throw, and the default finds the rest', async () => {
    const { address } = await serviceWith({ WINNOW_STORES_DATA: stage.folder });
    onTestFinished(stopServices);
    const options = { source: { stream: 'data', topic }, store: 'data', filter: celFilter`true`, until };
    const offsets: number[] = [];
    const read = async (search: AsyncIterable<{ offset: number }>) => {
      for await (const { offset } of search) offsets.push(offset);
    };
    const quick = { ...options, order: 'newest', read_to_end: false } as const;
    const first = new Winnow({ address }).search(quick);
    await expect(read(first)).rejects.toThrow('"read_to_end": true');
    expect(first.summary).toMatchObject({ stop: 'end_of_range', is_complete: false, partitions: [{ unread: {} }] });
    await read(new Winnow({ address }).search({ ...options, order: 'newest' }));
    expect(offsets).toEqual([2, 0, last, 2, 0]);
    // Its match may not be the newest.
    await expect(read(new Winnow({ address }).search({ ...quick, limit: 1 }))).rejects.toThrow('out of order');
  });
});

/** Times ascend by 10 ms. A few records, or whole batches, jump forwards or backwards. */
function randomPartition(random: Seeded): ModelPartition {
  const partition = new ModelPartition();
  const jumpsIn = random.pick([0, 0.05, 0.2]);
  const jump = (): number => (random.chance(jumpsIn) ? random.pick([-1, 1]) * random.pick([0.02, 5, 60, 150]) : 0);
  for (let n = 0; n < 14_000;) {
    const [first, ofBatch, ofFirst] = [n, jump() / 2, jump()];
    const records = Array.from({ length: 1 + random.below(1000) }, (_, row) =>
      at((first + row) / 100 + ofBatch + (row === 0 ? ofFirst : 0)),
    );
    n += records.length;
    const ending = random.chance(0.01) ? 'open' : random.pick([undefined, 'commit', 'commit', 'abort'] as const);
    partition.append(records, ending, random.pick([records.at(-1)!.timeMs, LATER_MS]));
  }
  return partition;
}

/** The records that the contract makes a quick search look at, if it stays within the bound for disorder. */
function lookedAt(records: readonly ModelRecord[], sinceUs: number, untilUs: number): readonly ModelRecord[] {
  const first = records.findIndex(({ timeMs }) => timeMs * 1000 >= sinceUs);
  let [highestUs, inARow] = [0, 0];
  for (let index = Math.max(first, 0); index < records.length; index++) {
    const timeUs = records[index]!.timeMs * 1000;
    if (highestUs - timeUs > JITTER_US || (timeUs < untilUs && highestUs >= untilUs)) break;
    highestUs = Math.max(highestUs, timeUs);
    inARow = timeUs < untilUs ? 0 : inARow + 1;
    if (inARow === STRETCH_RECORDS) return records.slice(0, index);
  }
  return records;
}

async function trial(random: Seeded, place: 'broker' | 'kafka'): Promise<void> {
  const partition = randomPartition(random);
  const since = random.below(40);
  const [sinceUs, untilUs] = [usAt(since), usAt(since + 1 + random.below(30))];
  const order = random.pick(ORDERS);
  const readsToEnd = random.pick([undefined, false]);
  const query: SearchQuery = { log: stage.topic([partition], place), filter: ALL, order, sinceUs, untilUs, readsToEnd };
  const steps: Searched[] = [];
  while (steps.at(-1)?.end.stop !== 'end_of_range') {
    const budgets = { examined: random.pick([300, undefined]), bytes: random.pick([20_000, 200_000, undefined]) };
    const continuation = steps.at(-1)?.end.continuation;
    steps.push(await stage.search({ ...query, budgets, limit: random.pick([50, 1000, undefined]), continuation }));
  }
  const { end } = steps.at(-1)!;
  const found = steps.flatMap(({ records }) => records.map(({ offset }) => offset));
  const inRange = (records: readonly ModelRecord[]): number[] =>
    records.filter(({ timeMs }) => timeMs * 1000 >= sinceUs && timeMs * 1000 < untilUs).map(({ offset }) => offset);
  const { range, unread, isDisordered } = end.partitions[0]!;
  const wanted = inRange(partition.records);
  expect(order === 'newest' ? found.toReversed() : found).toEqual(wanted.filter((offset) => offset < range!.end!));
  const missed = inRange(lookedAt(partition.records, sinceUs, untilUs)).filter((offset) => offset >= range!.end!);
  expect(missed.filter((offset) => offset < (unread?.start ?? Infinity))).toEqual([]);
  expect(end.isComplete).toBe(unread === undefined && end.heldBack.length === 0);
  if (unread === undefined) expect(found).toHaveLength(wanted.length);
  if (readsToEnd === undefined) expect(unread).toBeUndefined();
  if (order === 'oldest') expect(isDisordered).not.toBe(true);
  expect(end.heldBack).toEqual(partition.stableEnd < partition.end ? [0] : []);
}

describe('a search of a long random partition, in random steps', FUZZ_SUITE, () => {
  it.each(['broker', 'kafka'] as const)(
    'gives every record of the time range or, if it is quick, says where more may be: %s',
    async (place) => {
      for (let round = 0; round < fuzzScale(8, 500); round++) {
        const seed = fuzzSeed(1) + round;
        await trial(new Seeded(seed), place).catch((thrown: Error) => {
          throw Object.assign(thrown, { message: `seed ${seed}: ${thrown.message}` });
        });
      }
    },
  );
});
