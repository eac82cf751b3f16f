/** Many small windows share a task. That saves work, and must change nothing else. */
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { timestampOf } from '../../src/engine/scan/pages/plain-page.js';
import { STRETCH_RECORDS } from '../../src/search/limits.js';
import { ModelPartition } from '../support/search/model-partition.js';
import { cel, placeOf, SearchStage } from '../support/search/search-stage.js';

const ORDERS = ['oldest', 'newest'] as const;

let stage: SearchStage;
beforeAll(async () => void (stage = await SearchStage.start()));
afterAll(() => stage.close());

/** Record `n` of partition `id` has the time 1000 × n + id, so no two have the same. */
function partitionsOf(count: number, records = 20): ModelPartition[] {
  return Array.from({ length: count }, (_, id) =>
    new ModelPartition().fill(records, (n) => ({ timeMs: 1000 * (n + 1) + id, value: `{"n":${n}}` })),
  );
}

/** Returns what counts the scans from now on. Each takes a slot, and at least one task. */
function scansOf({ runtime }: SearchStage): () => number {
  const admitted = vi.spyOn(runtime.runner, 'admit');
  onTestFinished(() => admitted.mockRestore());
  return () => admitted.mock.calls.length;
}

function placesOf(count: number, offset: number): string[] {
  return Array.from({ length: count }, (_, partition) => placeOf({ partition, offset }));
}

describe.each(ORDERS)('a search for the %s in 300 small partitions', (order) => {
  const inOrder = (places: string[]): string[] => (order === 'newest' ? places.toReversed() : places);

  it('takes few scans, and gives every match in its order', async () => {
    const scans = scansOf(stage);
    const { records, end } = await stage.search({ log: stage.topic(partitionsOf(300)), filter: cel('n == 7'), order });
    expect(records.map(placeOf)).toEqual(inOrder(placesOf(300, 7)));
    expect(end).toMatchObject({ isComplete: true, totals: { examined: 6000, matched: 300 } });
    expect(scans()).toBeLessThan(30);
  });

  it('takes few scans for the look-ahead too', async () => {
    const scans = scansOf(stage);
    const partitions = partitionsOf(300);
    partitions[200]!.append([{ timeMs: 1, value: '{"n":0}' }]);
    const { records, end } = await stage.search({
      log: stage.topic(partitions),
      filter: cel('true'),
      order,
      untilUs: 2e6,
    });
    expect(records.map(placeOf).toSorted()).toEqual([...placesOf(300, 0), '200:20'].toSorted());
    expect(end.isComplete).toBe(true);
    expect(scans()).toBeLessThan(60);
  });

  it('names the one that is damaged, and reads the others', async () => {
    const partitions = partitionsOf(300);
    partitions[150]!.batches[0]!.bytes[70]! ^= 1;
    const { records, problems, end } = await stage.search({
      log: stage.topic(partitions),
      filter: cel('n == 7'),
      order,
    });
    expect(records.map(placeOf)).toEqual(inOrder(placesOf(300, 7).toSpliced(150, 1)));
    expect(problems).toMatchObject([{ partition: 150, problem: { code: 'source_corrupt' } }]);
    expect(end.isComplete).toBe(false);
  });

  it('keeps to its budget, and loses and repeats nothing in its continuations', async () => {
    const query = { log: stage.topic(partitionsOf(300)), filter: cel('n == 7'), order, budgets: { examined: 1000 } };
    const found: string[] = [];
    for (let continuation: string | undefined, isComplete = false; !isComplete;) {
      const { records, end } = await stage.search({ ...query, continuation });
      expect(end.totals.examined).toBeLessThanOrEqual(1000);
      found.push(...records.map(placeOf));
      ({ continuation, isComplete } = end);
    }
    expect(found).toEqual(inOrder(placesOf(300, 7)));
  });
});

it('shows the filter the topic and the partition of each window', async () => {
  const topics = Array.from({ length: 30 }, (_, at) => [`t${at}`, { partitions: partitionsOf(10, 3) }]);
  const filter = cel('record.topic.endsWith("7") && record.partition % 10 == 4 && n == 1');
  const { records } = await stage.search({
    log: stage.cluster(Object.fromEntries(topics)),
    topics: { names: ['*'] },
    filter,
  });
  expect(records.map((one) => `${one.topic} ${placeOf(one)}`)).toEqual(['t17 4:1', 't27 4:1', 't7 4:1']);
});

it('judges no record of a topic whose grant is gone', async () => {
  const log = stage.cluster({ a: { partitions: partitionsOf(5) }, b: { partitions: partitionsOf(100) } });
  let isGranted = true;
  const topics = { names: ['*'], access: (topic: string) => () => topic === 'a' || isGranted };
  const query = { log, topics, filter: cel('true'), countsOnly: true };
  const { end } = await stage.search(query, () => void (isGranted = false));
  expect(end).toMatchObject({ stop: 'failed', problem: { code: 'forbidden' } });
  expect(end.topics![1]!.totals).toMatchObject({ examined: 0, matched: 0 });
});

it('goes on with a window in the next task if its slice has ended', async () => {
  const hasty = await SearchStage.start({ WINNOW_SLICE_RECORDS_MAX: '1' });
  onTestFinished(() => hasty.close());
  const { records, end } = await hasty.search({ log: hasty.topic(partitionsOf(40, 150)), filter: cel('n % 3 == 0') });
  const times = records.map(timestampOf);
  expect(times).toEqual(times.toSorted((a, b) => a - b));
  expect(new Set(records.map(placeOf)).size).toBe(2000);
  expect(end).toMatchObject({ isComplete: true, totals: { examined: 6000, matched: 2000 } });
});

it('skips partitions that are empty or have only older records, but for a look at the times in four', async () => {
  const scans = scansOf(stage);
  const empty = Array.from({ length: 100 }, () => new ModelPartition());
  const older = partitionsOf(100);
  const log = stage.topic([...empty, ...older]);
  const { end } = await stage.search({ log, filter: cel('true'), sinceUs: 60e6, untilUs: 120e6 });
  expect(end).toMatchObject({ isComplete: true, totals: { examined: 0 } });
  // One scan only checks the filter. Each look has such a scan too, and one of the partition's last batch.
  expect([scans(), stage.fetchedBytes]).toEqual([1 + 4 * 2, 4 * older[0]!.batches.at(-1)!.bytes.length]);
});

it.each(ORDERS)('fetches little more for a short range than the quick look-ahead has to see (%s)', async (order) => {
  const value = JSON.stringify({ text: 'x'.repeat(180) });
  const partitions = Array.from({ length: 4 }, () =>
    new ModelPartition().fill(9000, (n) => ({ timeMs: n + 1, value })),
  );
  const range = { sinceUs: 2001e3, untilUs: 2101e3, readsToEnd: false };
  const { end } = await stage.search({ log: stage.topic(partitions), filter: cel('false'), order, ...range });
  expect(end).toMatchObject({ isComplete: false, totals: { examined: 400 } });
  const needed = partitions[0]!.batches.filter(({ first }) => first >= 2000 && first < 2100 + STRETCH_RECORDS);
  const neededBytes = partitions.length * needed.reduce((sum, { bytes }) => sum + bytes.length, 0);
  expect(stage.fetchedBytes / neededBytes).toBeLessThan(1.05);
});
