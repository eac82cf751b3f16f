/** Small records that take much work can't carry a search far past its deadline (docs/contract/search.md §4). */
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { ScannedChunk } from '../../src/server/run/chunks-run.js';
import type { SearchQuery } from '../../src/search/query.js';
import { sumOf } from '../../src/search/totals.js';
import { COMPRESSORS } from '../support/compressors.js';
import { ModelPartition } from '../support/search/model-partition.js';
import { cel, placeOf, SearchStage } from '../support/search/search-stage.js';

/** Just under 1 MiB, so the fifth uses up the work of a window. */
const LARGE = JSON.stringify({ n: 1, padding: 'x'.repeat(1_000_000) });
const PACKED = COMPRESSORS.zstd(Buffer.from(LARGE));
const LARGE_PER_WINDOW = 5;

/** With it, a search stops after the one step that it always makes. */
const OVERDUE = { budgets: { deadlineMs: 0 } };
const ORDERS = ['oldest', 'newest'] as const;

let stage: SearchStage;
beforeAll(async () => void (stage = await SearchStage.start()));
afterAll(() => stage.close());

function packedRecords(count: number, packed = PACKED): ModelPartition {
  return new ModelPartition().fill(count, (at) => ({ timeMs: 1000 + at, value: '', packed }));
}

async function examinedBy(query: SearchQuery): Promise<number> {
  const { end } = await stage.search({ ...query, ...OVERDUE });
  expect(end.stop).toBe('deadline');
  expect(end.totals.examined).toBeGreaterThan(0);
  return end.totals.examined;
}

describe.each(ORDERS)('the one step of an overdue search for the %s', (order) => {
  it('unpacks about 4 MiB of payloads', async () => {
    const log = stage.topic([packedRecords(300)]);
    expect(await examinedBy({ log, order, filter: cel('n == 2') })).toBeLessThanOrEqual(LARGE_PER_WINDOW);
  });

  it('counts payloads that turn out too large', async () => {
    const log = stage.topic([packedRecords(300, COMPRESSORS.zstd(Buffer.from(LARGE + LARGE)))], 'kafka');
    expect(await examinedBy({ log, order, filter: cel('n == 2') })).toBeLessThanOrEqual(128);
  });

  it('counts what is unpacked only to be counted by a path', async () => {
    const countBy = {
      rows: { fields: [{ root: 'payload', path: ['n'] }], padsTimes: false },
      take() {},
    };
    const log = stage.topic([packedRecords(300)]);
    expect(await examinedBy({ log, order, filter: cel('true'), countBy })).toBeLessThanOrEqual(LARGE_PER_WINDOW);
  });

  it('gives its reader few packed matches to decode', async () => {
    const log = stage.topic([packedRecords(300)]);
    const { records } = await stage.search({ log, order, filter: cel('true'), ...OVERDUE });
    expect(records).toHaveLength(16);
  });

  it.each(['plain', 'packed'])('counts the work of an expensive filter on %s payloads', async (form) => {
    const value = JSON.stringify({ list: Array.from({ length: 100 }, (_, at) => at) });
    const stored = form === 'plain' ? Buffer.from(value) : COMPRESSORS.zstd(Buffer.from(value));
    const filter = cel('list.exists(a, list.exists(b, a + b < 0))');
    expect(await examinedBy({ log: stage.topic([packedRecords(300, stored)]), order, filter })).toBeLessThan(32);
  });

  it('reads about 16 MiB of a batch that unpacks to more', async () => {
    const partition = new ModelPartition();
    partition.codec = [4, COMPRESSORS.zstd];
    partition.fill(20, (at) => ({ timeMs: 1000 + at, value: LARGE }));
    const log = stage.topic([partition]);
    expect(await examinedBy({ log, order, filter: cel('n == 2') })).toBeLessThanOrEqual(16);
  });
});

it('leaves the later windows of a shared task unread once it has unpacked as much as one may', async () => {
  const plain = Array.from({ length: 2 }, () => packedRecords(100, Buffer.from('{"n":0}')));
  const log = stage.topic([...plain, ...Array.from({ length: 4 }, () => packedRecords(3))]);
  const tasks = vi.spyOn(stage.runtime.runner, 'scanChunks');
  onTestFinished(() => tasks.mockRestore());
  const { end } = await stage.search({ log, filter: cel('n == 1') });
  expect(end).toMatchObject({ isComplete: true, totals: { examined: 212, matched: 12 } });
  const results = await Promise.all(tasks.mock.results.map(({ value }) => value as Promise<ScannedChunk[]>));
  const matched = results.map((chunks) =>
    sumOf(
      chunks.flatMap(({ pages }) => pages),
      'matched',
    ),
  );
  expect(Math.max(...matched)).toBe(6);
});

it.each(ORDERS)('finds every packed match once, and counts its stored bytes (%s)', async (order) => {
  const query = { log: stage.topic([packedRecords(8)]), order };
  const stored = await stage.search({ ...query, filter: cel('true') });
  const budgets = { bytes: 3 * stored.end.totals.examinedBytes };
  const unpacked = await stage.search({ ...query, filter: cel('n == 1'), budgets });
  expect(unpacked.records.map(placeOf)).toEqual(stored.records.map(placeOf));
  expect(unpacked.end.totals).toEqual(stored.end.totals);
  expect(unpacked.end).toMatchObject({ isComplete: true, totals: { matched: 8 } });
});
