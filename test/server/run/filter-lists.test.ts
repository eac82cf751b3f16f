/** How a channel spreads its filters over immutable lists. */
import { expect, it } from 'vitest';
import { packedForThread } from '../../../src/api/msgpack.js';
import { PackedList } from '../../../src/engine/scan/channel/plan-list.js';
import type { ListVersion } from '../../../src/engine/scan/channel/task.js';
import type { ScanSpec } from '../../../src/engine/scan/plan/spec.js';
import { FilterLists } from '../../../src/server/run/channel/filter-lists.js';

const BATCH_BYTES = 5000;

function listsWith(count: number): FilterLists {
  const lists = new FilterLists({} as ScanSpec, 2);
  for (let n = 0; n < count; n++) join(lists, `f${n}`);
  return lists;
}

function join(lists: FilterLists, id: string): void {
  lists.add({ id, packed: Buffer.from(packedForThread({ id })), memoryBytes: 1, schemas: [] });
}

function idsIn(versions: readonly ListVersion[]): string[] {
  return versions.flatMap(({ memory, removals }) => {
    const list = new PackedList(memory);
    const present = [...list.serials.keys()].filter((index) => !list.isRemoved(index, removals));
    return present.map((index) => list.readFilter(index).id);
  });
}

it('the lists of a batch keep their filters, whatever joins and leaves later', () => {
  const [lists, present] = [listsWith(0), new Set<string>()];
  const batches: [readonly ListVersion[], string[]][] = [];
  for (let step = 0; step < 600; step++) {
    const id = `f${(step * step * 7 + step) % 61}`;
    present.delete(id);
    if (step % 5 < 2) lists.remove(id);
    else join(lists, present.add(id) && id);
    if (step % 3 === 0) batches.push([lists.forBatch(BATCH_BYTES), [...present]]);
  }
  for (const [versions, ids] of batches) expect(idsIn(versions)).toEqual(ids);
});

it.each([100, 20_000])('with a batch after each, joins to %i filters link few filters into few lists', (count) => {
  const lists = listsWith(count);
  const seen = new Set(lists.forBatch(BATCH_BYTES).map(({ key }) => key));
  let linked = 0;
  for (let n = 0; n < 1000; n++) {
    join(lists, `new${n}`);
    const versions = lists.forBatch(BATCH_BYTES);
    // There are at most two lists for each power of three, and the first one.
    expect(versions.length).toBeLessThanOrEqual(2 * 7 + 1);
    for (const { key, memory } of versions) if (seen.size < seen.add(key).size) linked += new PackedList(memory).count;
  }
  expect(linked / 1000).toBeLessThan(10);
});

it('filters that stay the same end up as one list without removed ones', () => {
  const lists = listsWith(200);
  lists.forBatch(BATCH_BYTES);
  lists.remove('f7');
  join(lists, 'late');
  expect(lists.forBatch(BATCH_BYTES)).toMatchObject([{ removals: 1 }, { removals: 0 }]);
  for (let n = 0; n < 1000; n++) lists.forBatch(BATCH_BYTES);
  const settled = lists.forBatch(BATCH_BYTES);
  expect(settled).toMatchObject([{ removals: 0 }]);
  expect(lists.forBatch(2 ** 30)).toBe(settled);
});

it('a long list is not linked again while a few filters keep joining', () => {
  const lists = listsWith(5000);
  const [first] = lists.forBatch(BATCH_BYTES);
  for (let n = 0; n < 100; n++) {
    join(lists, `new${n}`);
    expect(lists.forBatch(2 ** 23)[0]!.key).toBe(first!.key);
  }
  for (let n = 0; n < 100; n++) lists.forBatch(2 ** 23);
  expect(lists.forBatch(BATCH_BYTES)).toHaveLength(1);
});

it('the lists of removed filters are given up even if no batch follows', () => {
  const lists = listsWith(200);
  const [first] = lists.forBatch(BATCH_BYTES);
  for (let n = 0; n < 200; n++) lists.remove(`f${n}`);
  expect(lists.takeReplaced()![0]!.memory).toBe(first!.memory);
  expect([lists.memoryBytes, lists.forBatch(BATCH_BYTES)]).toEqual([0, []]);
});
