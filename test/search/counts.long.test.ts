/** Searches that count by values. Each record has a value of its own, so one that is lost or counted twice shows. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type CountedRun, forEachRow } from '../../src/engine/scan/pages/plain-page.js';
import type { SearchQuery } from '../../src/search/query.js';
import { ModelPartition } from '../support/search/model-partition.js';
import { cel, SearchStage } from '../support/search/search-stage.js';

const rows = { fields: [{ root: 'payload', path: ['id'] }], padsTimes: false };
const [PARTITIONS, RECORDS, BATCH] = [3, 3000, 50];
const isBad = (id: number): boolean => id % 401 === 7;
const IDS = Array.from({ length: PARTITIONS * RECORDS }, (_, id) => id);

let stage: SearchStage;
beforeAll(async () => void (stage = await SearchStage.start()));
afterAll(() => stage.close());

function counting(place: 'broker' | 'kafka' | 'iggy'): { query: SearchQuery; counted: number[] } {
  const partitions = Array.from({ length: PARTITIONS }, () => new ModelPartition());
  for (let first = 0; first < IDS.length; first += BATCH) {
    const ids = IDS.slice(first, first + BATCH);
    const records = ids.map((id) => ({ timeMs: 1000 + id, value: isBad(id) ? '{"id":' : `{"id":${id}}` }));
    partitions[(first / BATCH) % PARTITIONS]!.append(records);
  }
  const counted: number[] = [];
  const take = (run: CountedRun): void =>
    forEachRow(run, (text, count) => counted.push(...Array.from({ length: count }, () => Number(text))));
  return { query: { log: stage.topic(partitions, place), filter: cel('id >= 0'), countBy: { rows, take } }, counted };
}

it.each([
  ['broker', 'oldest'],
  ['broker', 'newest'],
  ['kafka', 'newest'],
  ['iggy', 'oldest'],
] as const)(
  'counts each match once in %s, %s first, although what is held is dropped at each bad record',
  async (place, order) => {
    const { query, counted } = counting(place);
    const totals = { records: 0, problems: 0, matched: 0 };
    for (let continuation: string | undefined, isComplete = false; !isComplete;) {
      const { records, problems, end } = await stage.search(
        { ...query, order, continuation },
        ({ kind }) => kind === 'problem',
      );
      totals.records += records.length;
      totals.problems += problems.length;
      totals.matched += end.totals.matched;
      expect(end.problem).toBeUndefined();
      ({ continuation, isComplete } = end);
    }
    expect(counted.toSorted((a, b) => a - b)).toEqual(IDS.filter((id) => !isBad(id)));
    expect(totals).toEqual({ records: 0, problems: IDS.filter(isBad).length, matched: counted.length });
  },
);

it.each(['oldest', 'newest'] as const)(
  'counts a range of times, %s first, and tells of bad records in the usual order',
  async (order) => {
    const { query, counted } = counting('broker');
    const ranged = { ...query, order, sinceUs: 2_025_000, untilUs: 8_025_000 };
    const { problems } = await stage.search(ranged);
    expect(counted.toSorted((a, b) => a - b)).toEqual(IDS.slice(1025, 7025).filter((id) => !isBad(id)));
    expect(problems).toEqual((await stage.search({ ...ranged, countBy: undefined })).problems);
  },
);

it('gives records if it has a limit', async () => {
  const { query, counted } = counting('broker');
  expect((await stage.search({ ...query, limit: 5 })).records).toHaveLength(5);
  expect(counted).toEqual([]);
});
