/** A search without a limit fetches ahead of its windows. That saves round trips, and must change nothing else. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { BROKER_ANSWER_MS_MAX } from '../../src/core/limits/broker-limits.js';
import { FetchSizes } from '../../src/search/chunks/fetch-sizes.js';
import { FETCH_BYTES_MAX, FETCH_BYTES_MIN, QUICK_FETCH_MS, TASKS_AT_ONCE } from '../../src/search/limits.js';
import { replyMemory, reuseReplyMemory } from '../../src/connectors/remote/reply-memory.js';
import { ModelPartition } from '../support/search/model-partition.js';
import { cel, placeOf, SearchStage } from '../support/search/search-stage.js';

let stage: SearchStage;

beforeAll(async () => void (stage = await SearchStage.start()));
afterAll(() => stage.close());

const filter = cel('hit');

/** Each batch has one match. */
function partitionOf(batches: number, records: number, bytesIn: (batch: number) => number): ModelPartition {
  const partition = new ModelPartition();
  for (let batch = 0; batch < batches; batch++) {
    const text = 'x'.repeat(bytesIn(batch));
    const values = Array.from({ length: records }, (_, at) => `{"hit":${at === batch % records},"text":"${text}"}`);
    partition.append(
      values.map((value) => ({ timeMs: 1000 + batch, value })),
      batch % 7 === 3 ? 'abort' : undefined,
    );
  }
  return partition;
}

async function expectAllMatches(log: ReturnType<SearchStage['topic']>): Promise<void> {
  const { records, end } = await stage.search({ log, filter });
  const stored = stage.partitions.flatMap((one, partition) => one.records.map((record) => ({ ...record, partition })));
  const matches = stored.filter(({ value }) => value.startsWith('{"hit":true'));
  expect(records.map(placeOf).toSorted()).toEqual(matches.map(placeOf).toSorted());
  expect(end).toMatchObject({ isComplete: true, totals: { examined: stored.length } });
}

const countOf = (name: string): number => stage.asked.filter((one) => one.startsWith(name)).length;

it('fetches many small partitions in few requests', async () => {
  await expectAllMatches(stage.topic(Array.from({ length: 200 }, () => partitionOf(3, 10, () => 20))));
  expect(countOf('Fetch')).toBeLessThan(25);
});

it('fetches a partition alone if its batch did not fit a joint request', async () => {
  await expectAllMatches(stage.topic(Array.from({ length: 12 }, (_, id) => partitionOf(2, 10, () => 9 ** (id % 5)))));
});

it('has several ranges of one large partition under way, and fetches little twice', async () => {
  const partition = partitionOf(600, 50, () => 1000);
  const log = stage.topic([partition]);
  let [atOnce, mostAtOnce] = [0, 0];
  stage.onFetch = () => {
    mostAtOnce = Math.max(mostAtOnce, (atOnce += 1));
    setImmediate(() => (atOnce -= 1));
  };
  await expectAllMatches(log);
  expect(mostAtOnce).toBeGreaterThanOrEqual(3);
  expect(stage.fetchedBytes).toBeLessThan(1.2 * partition.batches.reduce((sum, { bytes }) => sum + bytes.length, 0));
});

it.each([
  ['grow', (batch: number) => 10 * batch],
  ['shrink', (batch: number) => 3000 - 10 * batch],
  ['jump', (batch: number) => (batch % 100 < 50 ? 3000 : 5)],
])('loses and repeats nothing between ranges if the sizes of records %s', async (_, bytesIn) => {
  await expectAllMatches(stage.topic([partitionOf(300, 50, bytesIn)]));
});

it.each([2, 3, 4, 6])('reads all if the leader changes at fetch %d', async (fetch) => {
  const log = stage.topic([partitionOf(200, 50, () => 1000)]);
  stage.onFetch = () => void (countOf('Fetch') === fetch && stage.partitions[0].elect());
  await expectAllMatches(log);
});

it.each([3, 4, 5])('never joins the records from before a cut at fetch %d with those after it', async (fetch) => {
  const partition = partitionOf(200, 50, () => 1000);
  const log = stage.topic([partition]);
  stage.onFetch = () => {
    if (countOf('Fetch') !== fetch) return;
    partition.elect(partition.batches[10].first);
    while (partition.end < 11_000) partition.append([{ timeMs: 5000, value: '{"hit":true,"new":1}', gap: 99 }]);
  };
  const { records, end } = await stage.search({ log, filter });
  expect(records.filter(({ frame }) => Buffer.from(frame).includes('"new"'))).toEqual([]);
  expect(end).toMatchObject({ isComplete: false, partitions: [{ problem: { code: 'source_changed' } }] });
});

it('lets fetches grow on a quick link, and shrink on a slow one', () => {
  const sizes = new FetchSizes();
  const after = (waitedMs: number): number => {
    for (let round = 0; round < 8; round++)
      sizes.learn('0 t', { bytes: { length: sizes.bytesMax }, firstOffset: 0, nextOffset: 9 }, waitedMs);
    return sizes.bytesMax;
  };
  expect([after(1), after(3 * QUICK_FETCH_MS)]).toEqual([FETCH_BYTES_MAX, FETCH_BYTES_MIN]);
});

it.each([100, 170, 900])('asks for no more at once than a link of %d kB/s brings in time', (bytesPerMs) => {
  const sizes = new FetchSizes();
  for (let round = 0, length = 140_000; round < 4; round++, length = sizes.bytesMax) {
    sizes.learn('0 t', { bytes: { length }, firstOffset: 0, nextOffset: 9 }, length / bytesPerMs);
    expect((TASKS_AT_ONCE * sizes.bytesMax) / bytesPerMs).toBeLessThan(BROKER_ANSWER_MS_MAX / 2);
  }
});

it('gives the memory of a reply to one later reply, however often it is given back', () => {
  const first = replyMemory(20_000_000);
  expect(replyMemory(20_000_000).buffer === first.buffer).toBe(false);
  reuseReplyMemory(first.subarray(5));
  reuseReplyMemory(first);
  expect([1, 2].map(() => replyMemory(19_000_000).buffer === first.buffer)).toEqual([true, false]);
});
