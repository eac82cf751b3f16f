/** What a search reads, how it ends, and what it says about the parts that it couldn't read. */
import { partsOf } from '../../src/engine/scan/pages/plain-page.js';
import { readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { DEADLINE_MS_MAX } from '../../src/core/limits/limits.js';
import { fileNameOf } from '../../src/engine/source/files/segment-name.js';
import { writePosition } from '../../src/search/continuation.js';
import { Cursor, type SavedCursor } from '../../src/search/cursor/cursor.js';
import type { SavedLookAhead } from '../../src/search/cursor/look-ahead.js';
import { DISORDER_BYTES, DISORDER_RECORDS, PARTITIONS_MAX, TOPICS_MAX } from '../../src/search/limits.js';
import type { SearchQuery } from '../../src/search/query.js';
import { SearchedTopic } from '../../src/search/searched-topic.js';
import { readSearchToken, SEARCH_CONTINUATION_CHARACTERS_MAX, writeSearchToken } from '../../src/api/continuation.js';
import { releaseTest, releaseTests } from '../support/release-test.js';
import { Seeded } from '../support/random/seeded.js';
import { ModelPartition } from '../support/search/model-partition.js';
import { cel, placeOf, SearchStage } from '../support/search/search-stage.js';

const ORDERS = ['oldest', 'newest'] as const;
const ALL = cel('n >= 0');

let stage: SearchStage;
beforeAll(async () => void (stage = await SearchStage.start({ WINNOW_ADMISSION_SCANS_PER_SHARD: '4' })));
afterAll(() => stage.close());

/** Record `n` of partition `p` has the time `2000 + 10n + p`. */
function numbered(partitions: number, records: number): ModelPartition[] {
  return Array.from({ length: partitions }, (_, partition) =>
    new ModelPartition().fill(records, (n) => ({ timeMs: 2000 + 10 * n + partition, value: `{"n":${n}}` })),
  );
}

function bytesOf(partitions: ModelPartition[]): number {
  return partitions.flatMap(({ batches }) => batches).reduce((sum, batch) => sum + batch.bytes.length, 0);
}

function count(request: string): number {
  return stage.asked.filter((asked) => asked.startsWith(request)).length;
}

releaseTests('what a search fetches', () => {
  let partitions: ModelPartition[];
  let bytes = 0;
  beforeAll(() => {
    partitions = numbered(2, 15_000);
    bytes = bytesOf(partitions);
  });

  it('is little for the newest matches', async () => {
    const query = { log: stage.topic(partitions), filter: cel('n % 100 == 0'), order: 'newest', limit: 4 } as const;
    const { records, end } = await stage.search(query);
    expect(records.map(placeOf)).toEqual(['1:14900', '0:14900', '1:14800', '0:14800']);
    expect(end).toMatchObject({ stop: 'limit', isComplete: false });
    expect(end.reachedUs).toBeLessThanOrEqual(150_000_000);
    expect(stage.fetchedBytes).toBeLessThan(bytes * 0.1);
  });

  it.each(ORDERS)(
    'is each batch about once for a whole topic, from one lookup for each partition: %s',
    async (order) => {
      const { end } = await stage.search({ log: stage.topic(partitions), filter: cel('n % 100 == 0'), order });
      expect(end).toMatchObject({ isComplete: true, shareRead: 1, totals: { examined: 30_000, matched: 300 } });
      expect(stage.fetchedBytes).toBeLessThan(bytes * 1.15);
      expect(count('Metadata')).toBe(3);
    },
  );

  it.each(ORDERS)('begins with the batch that has the first record of the range: %s', async (order) => {
    const { end } = await stage.search({ log: stage.topic(partitions), filter: ALL, order, sinceUs: 151_500_000 });
    expect(end.totals.matched).toBe(100);
    expect(stage.fetchedBytes).toBe(2 * partitions[0]!.batches.at(-1)!.bytes.length);
  });

  it.each([
    ['oldest', 10],
    ['newest', 14_990],
  ] as const)('is not all of another partition, only to learn that it has no match: %s', async (order, n) => {
    const filter = cel(`n == ${n} && record.partition % 2 == 1`);
    const { records, end } = await stage.search({ log: stage.topic(partitions), filter, order, limit: 1 });
    expect(records.map(placeOf)).toEqual([`1:${n}`]);
    expect(end.partitions[0]!.read).not.toEqual(end.partitions[0]!.range);
  });

  it('is told as a time, also without a match', async () => {
    const query = { log: stage.topic(numbered(1, 2000)), filter: cel('n < 0'), budgets: { examined: 256 } };
    const { end } = await stage.search({ ...query, order: 'newest' });
    expect(end).toMatchObject({ stop: 'budget', shareRead: 0.128, reachedUs: 21_990_000 });
  });

  it('is nothing while its reader does not read, and it holds no slot then', async () => {
    // Without a limit, a partition's second window has 16,384 offsets. The topic must be larger than that.
    const large = numbered(2, 60_000);
    const events = stage.events({ log: stage.topic(large), filter: ALL });
    while ((await events.next()).value!.kind !== 'records');
    await expect.poll(() => stage.runtime.admission.slots.used).toBe(0);
    expect(stage.fetchedBytes).toBeLessThan(bytesOf(large) * 0.75);
    await events.return();
  });
});

describe('a partition that cannot be read', () => {
  it('is named with all others of its dead broker, after one wait, and the continuation reads them', async () => {
    const query = { log: stage.topic(numbered(40, 30)), filter: ALL };
    stage.onFetch = () => void (count('Fetch') === 1 && (stage.down = [2]));
    const first = await stage.search(query);
    const failed = first.end.partitions.filter(({ problem }) => problem?.code === 'unavailable');
    expect(first.end).toMatchObject({ stop: 'end_of_range', isComplete: false });
    expect(first.problems.map(({ partition }) => partition).toSorted()).toEqual(
      failed.map(({ partition }) => partition).toSorted(),
    );
    expect(failed.length).toBeGreaterThan(15);
    expect(first.records).toHaveLength((40 - failed.length) * 30);
    expect(count('Fetch 2')).toBeLessThan(6);

    stage.down = [];
    const second = await stage.search({ ...query, continuation: first.end.continuation });
    expect(second.end.isComplete).toBe(true);
    expect(new Set([...first.records, ...second.records].map(placeOf)).size).toBe(1200);
  });

  it('is measured by the continuation if its broker was down from the start', async () => {
    const query = { log: stage.topic(numbered(2, 3)), filter: ALL };
    stage.down = [1];
    const first = await stage.search({ ...query, sinceUs: 2_010_000 });
    expect(first.records.map(placeOf)).toEqual(['1:1', '1:2']);
    expect(first.end).toMatchObject({ isComplete: false, shareRead: undefined });
    stage.down = [];
    const second = await stage.search({ ...query, continuation: first.end.continuation });
    expect(second.records.map(placeOf)).toEqual(['0:1', '0:2']);
  });

  it.each([
    ['oldest', { start: 0, end: 100 }],
    ['newest', { start: 200, end: 300 }],
  ] as const)('is read up to its damage, and the others go on: %s', async (order, read) => {
    const log = stage.topic(numbered(2, 300), 'kafka', 1);
    const file = join(stage.folder, `${log.source.topic}-0`, fileNameOf(100));
    writeFileSync(file, readFileSync(file).fill(0xff, 100, 110));
    const { records, end } = await stage.search({ log, filter: ALL, order });
    expect(records).toHaveLength(400);
    expect(end).toMatchObject({ isComplete: false, partitions: [{ read, problem: { code: 'source_corrupt' } }, {}] });
  });

  it.each([
    [1, 3, undefined],
    [2, 0, 'unavailable'],
  ])('is tried once more if its time ran out, as under Ctrl-Z: late %i times', async (times, records, code) => {
    const { runner } = stage.runtime;
    const original = runner.withPrepared.bind(runner);
    let left = times;
    const spy = vi.spyOn(runner, 'withPrepared').mockImplementation((request, asker, ...rest) => {
      const stoppedMs = asker.fetching !== undefined && left-- > 0 ? DEADLINE_MS_MAX : 0;
      return original(request, { ...asker, arrivedAtMs: asker.arrivedAtMs - stoppedMs }, ...rest);
    });
    onTestFinished(() => spy.mockRestore());
    const found = await stage.search({ log: stage.topic(numbered(1, 3)), filter: ALL });
    expect([found.records.length, found.end.partitions[0]!.problem?.code]).toEqual([records, code]);
  });

  it('is named if its log ends earlier than it did', async () => {
    const log = stage.topic(numbered(1, 300), 'kafka');
    const file = join(stage.folder, `${log.source.topic}-0`, fileNameOf(0));
    const cut = () => truncateSync(file, stage.partitions[0]!.batches[0]!.bytes.length);
    const { end } = await stage.search({ log, filter: ALL }, ({ kind }) => void (kind === 'begin' && cut()));
    expect(end).toMatchObject({ isComplete: false, partitions: [{ problem: { code: 'source_changed' } }] });
  });
});

describe('a record that cannot be judged', () => {
  it.each(ORDERS)('is a problem, also with inversion and if it is too large to send: %s', async (order) => {
    const values = ['{"n":1}', '{"n":', `{"n":"${'x'.repeat(17 << 20)}"}`, '{"n":"text"}', '{}', '{"n":-1}'];
    const log = stage.topic([new ModelPartition().append(values.map((value) => ({ timeMs: 2000, value })))]);
    const { records, problems, end } = await stage.search({ log, filter: ALL, order, isInverted: true });
    const inOrder = <T>(all: T[]) => (order === 'newest' ? all.toReversed() : all);
    expect(records.map(({ offset }) => offset)).toEqual(inOrder([3, 4, 5]));
    const broken = {
      offset: 1,
      reason: 'malformed',
      record: expect.toSatisfy((record) => Buffer.from(partsOf(record).payload!).toString() === '{"n":'),
    };
    expect(problems).toMatchObject(inOrder([broken, { offset: 2, reason: 'too_large', record: undefined }]));
    expect(end).toMatchObject({ isComplete: true, totals: { matched: 3, broken: 2 } });
  });
});

describe('the range in a store', () => {
  it.each(ORDERS)('may end in a gap that compaction left before the last batch: %s', async (order) => {
    const record = { timeMs: 1000, value: '{"n":1}' };
    const log = stage.topic([new ModelPartition().append([record]).append([{ ...record, gap: 5000 }])], 'kafka');
    const { records, end } = await stage.search({ log, filter: ALL, order, offsets: { end: 4000 } });
    expect([records.map(placeOf), end.isComplete]).toEqual([['0:0'], true]);
  });

  it('begins with the first record, also if a marker follows it', async () => {
    const partition = new ModelPartition().append([{ timeMs: 2000, value: '{"n":0}' }], 'commit');
    const log = stage.topic([partition.append([{ timeMs: 2000, value: '{"n":1}' }])], 'kafka');
    expect((await stage.search({ log, filter: ALL })).records.map(placeOf)).toEqual(['0:0', '0:2']);
  });
});

describe('a file of lines', () => {
  it.each(ORDERS)('is searched as one partition: %s', async (order) => {
    writeFileSync(join(stage.folder, 'lines'), Array.from({ length: 3000 }, (_, n) => `{"n":${n}}\n`).join(''));
    const log = { source: { stream: 's', topic: 't' }, segments: [{ store: 'data', path: 'lines', base_offset: 5 }] };
    const query = { log, filter: cel('n % 1000 == 999'), order };
    const first = await stage.search({ ...query, limit: 1 });
    const rest = await stage.search({ ...query, continuation: first.end.continuation });
    const offsets = [...first.records, ...rest.records].map(({ offset }) => offset);
    expect(order === 'newest' ? offsets.toReversed() : offsets).toEqual([1004, 2004, 3004]);
    expect(rest.end.isComplete).toBe(true);
    expect(first.end.totals.examined + rest.end.totals.examined).toBe(3000);
  });
});

describe('a continuation', () => {
  it('is refused for another filter, order, range or topic, and if it was changed', async () => {
    const query = { log: stage.topic(numbered(2, 5)), filter: ALL, sinceUs: 2_010_000, limit: 1 };
    const { continuation } = (await stage.search(query)).end;
    const refusals: [Partial<SearchQuery>, string][] = [
      [{ filter: cel('n > 0') }, 'conflict'],
      [{ order: 'newest' }, 'conflict'],
      [{ sinceUs: 0 }, 'conflict'],
      [{ isInverted: true }, 'conflict'],
      [{ log: { ...query.log, partitions: [0] } }, 'conflict'],
      [{ log: { ...query.log, source: { stream: 'main', topic: 'other' } } }, 'invalid_request'],
      [{ continuation: `A${continuation}` }, 'invalid_request'],
    ];
    for (const [change, code] of refusals) {
      const refused = stage.search({ ...query, continuation, ...change });
      await expect(refused).rejects.toMatchObject({ problem: { code, field: '/continuation' } });
    }
  });

  it.each(['broker', 'iggy'] as const)('reads nothing of a log that was made again: %s', async (place) => {
    const query = { log: stage.topic(numbered(1, 5), place), filter: ALL, limit: 1 };
    const { continuation } = (await stage.search(query)).end;
    stage.topicId = 'f'.repeat(32);
    if (place === 'iggy') {
      const folder = join(stage.folder, 'data', query.log.source.topic, '0');
      truncateSync(join(folder, fileNameOf(0)));
      numbered(2, 5)[1]!.write(folder, 'iggy', 5);
    }
    const { records, problems } = await stage.search({ ...query, continuation });
    expect([records, problems]).toMatchObject([[], [{ problem: { code: 'source_changed' } }]]);
  });

  releaseTest(
    'is within its limit for the most topics and partitions, with the longest names, offsets, identities and look-aheads',
    () => {
      const random = new Seeded(1);
      const large = () => Math.floor(random.next() * 2 ** 25) * 2 ** 26 + random.below(2 ** 26);
      const topics = Array.from({ length: TOPICS_MAX }, () => {
        const name = String.fromCodePoint(...Array.from({ length: 255 }, () => 32 + random.below(95)));
        const topic = new SearchedTopic({ source: { stream: 'main', topic: name } });
        topic.loss = { partitions: PARTITIONS_MAX, wholeFromUs: large() };
        return { topic, cursors: [] as Cursor[] };
      });
      for (let partition = 0; partition < PARTITIONS_MAX; partition++) {
        const { topic, cursors } = topics[partition % TOPICS_MAX]!;
        const [start, read, counted, end] = [large(), large(), large(), large()].toSorted((a, b) => a - b);
        const identity = `iggy@${large()}=${random.below(2 ** 32).toString(16)}-${large()}/${random.below(2 ** 32)}`;
        const [records, bytes] = [random.below(DISORDER_RECORDS), random.below(DISORDER_BYTES)];
        const ahead: SavedLookAhead = [end! + records, large(), records, bytes, large(), large(), -large(), 0];
        const offsets = [start!, end! - start!, read! - start!, counted! - read!] as const;
        const saved: SavedCursor = [partition, ...offsets, large(), 0, identity, null, ahead];
        cursors.push(Cursor.restore(topic, saved, { untilUs: large() }));
      }
      const query = { log: stage.topic([]), topics: { names: ['*'] }, filter: ALL };
      const token = writePosition([new Uint8Array(32)], query, { scanToken: '', topics });
      expect(token.length).toBeLessThan(SEARCH_CONTINUATION_CHARACTERS_MAX);
    },
  );
});

describe('a live search', () => {
  const late = [{ timeMs: 9000, value: '{"n":9}' }];

  it.each(['broker', 'kafka'] as const)(
    'gives the range, then new records, also of new partitions: %s',
    async (place) => {
      const log = stage.topic(numbered(2, 1), place);
      const { records, end } = await stage.search({ log, filter: ALL, follow: true, limit: 4 }, ({ kind }) => {
        if (kind !== 'begin') return;
        stage.partitions[1]!.append(late);
        stage.partitions.push(new ModelPartition().append(late));
        for (const id of place === 'kafka' ? [1, 2] : [])
          stage.partitions[id]!.write(join(stage.folder, `${log.source.topic}-${id}`), 'kafka', 5);
      });
      expect(records.map(placeOf)).toEqual(['0:0', '1:0', '1:1', '2:0']);
      expect(end.stop).toBe('limit');
    },
  );

  it.each(['broker', 'kafka'] as const)(
    'starts at the present end if its first offset lies beyond: %s',
    async (place) => {
      const log = stage.topic(numbered(2, 1), place);
      const query = { log, filter: ALL, follow: true, limit: 1, offsets: { start: Number.MAX_SAFE_INTEGER } };
      const { records } = await stage.search(query, ({ kind }) => {
        if (kind !== 'begin') return;
        stage.partitions[1]!.append(late);
        if (place === 'kafka') stage.partitions[1]!.write(join(stage.folder, `${log.source.topic}-1`), 'kafka', 5);
      });
      expect(records.map(placeOf)).toEqual(['1:1']);
    },
  );

  it('asks each leader once in a poll, however many partitions are idle', async () => {
    let polls = 0;
    const { end } = await stage.search(
      { log: stage.topic(numbered(1000, 0)), filter: ALL, follow: true },
      ({ kind }) => {
        if (kind === 'begin') stage.asked = [];
        return kind === 'progress' && (polls += 1) === 1;
      },
    );
    expect(end.stop).toBe('cancelled');
    expect(count('Fetch')).toBe(0);
    expect(count('ListOffsets')).toBeLessThanOrEqual(2 * (polls + 1));
  });

  it('names the partitions of a broker that dies, and reads on once it is back', async () => {
    const query = { log: stage.topic(numbered(2, 0)), filter: ALL, follow: true, limit: 1 };
    const { records, problems } = await stage.search(query, ({ kind }) => {
      if (kind !== 'progress') stage.down = kind === 'begin' ? [2] : [];
      if (kind === 'problem') stage.partitions[1]!.append(late);
    });
    expect(problems).toMatchObject([{ partition: 1, problem: { code: 'unavailable' } }]);
    expect(records.map(placeOf)).toEqual(['1:0']);
  });

  it('ends once no partition can be reached, or all have passed the end of the range', async () => {
    const query = { log: stage.topic(numbered(2, 2)), filter: ALL, follow: true };
    const passed = await stage.search({ ...query, untilUs: 2_010_000 });
    expect(passed.end).toMatchObject({ stop: 'end_of_range', isComplete: true, totals: { matched: 2 } });
    const dead = await stage.search(query, ({ kind }) => void (kind === 'records' && (stage.down = [1, 2])));
    expect([dead.end.isComplete, dead.problems.length]).toEqual([false, 2]);
  });
});

describe('admission and grants', () => {
  it('make a search wait while its shard is full, and blame no partition', async () => {
    const { runner } = stage.runtime;
    const events = stage.events({ log: stage.topic(numbered(3, 2)), filter: ALL });
    await events.next();
    const slots = await Promise.all([1, 2, 3, 4].map(() => runner.admit('default', Infinity, runner.stopped)));
    const release = () => slots.forEach((slot) => slot!.release());
    onTestFinished(release);
    expect((await events.next()).value!.kind).toBe('progress');
    release();
    let last;
    for await (last of events);
    expect(last).toMatchObject({ isComplete: true, totals: { matched: 6 } });
  });

  it('end a search whose caller may no longer read, even with matches in hand', async () => {
    let mayRead = true;
    const query = { log: stage.topic(numbered(2, 2000)), filter: ALL, mayRead: () => mayRead };
    const { end } = await stage.search(query, ({ kind }) => void (mayRead &&= kind !== 'records'));
    expect(end).toMatchObject({ stop: 'failed', problem: { code: 'forbidden' }, isComplete: false });
  });

  it('refuse a bad filter before any partition is read', async () => {
    const events = stage.events({ log: stage.topic(numbered(1, 1)), filter: cel('n >') });
    await expect(events.next()).rejects.toMatchObject({ code: 'invalid_request' });
    expect(stage.asked).toEqual([]);
  });
});

it('a continuation over the length limit is refused, even if it is signed', () => {
  const key = new Uint8Array(32);
  const tokenOf = (bytes: number) => writeSearchToken(key, new Uint8Array(bytes));
  expect(readSearchToken([key], tokenOf(10), '/continuation')).toHaveLength(10);
  const long = tokenOf(SEARCH_CONTINUATION_CHARACTERS_MAX);
  expect(() => readSearchToken([key], long, '/continuation')).toThrow('start a new search');
});
