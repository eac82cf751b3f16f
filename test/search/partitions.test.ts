/** A few searches of several partitions, so that the quick suite notices a merge that loses or repeats a record. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ModelPartition } from '../support/search/model-partition.js';
import { cel, placeOf, SearchStage } from '../support/search/search-stage.js';

/** The partitions end at different times, and one is empty. */
const LENGTHS = [250, 40, 0, 130];
const filter = cel('n % 10 == 3');
const timeOf = (partition: number, n: number): number => 2000 + 10 * n + partition;

const OLDEST_FIRST = LENGTHS.flatMap((length, partition) =>
  Array.from({ length }, (_, offset) => ({ partition, offset })),
)
  .filter(({ offset }) => offset % 10 === 3)
  .toSorted((a, b) => timeOf(a.partition, a.offset) - timeOf(b.partition, b.offset))
  .map(placeOf);

let stage: SearchStage;
beforeAll(async () => void (stage = await SearchStage.start()));
afterAll(() => stage.close());

function partitions(): ModelPartition[] {
  return LENGTHS.map((length, partition) =>
    new ModelPartition().fill(length, (n) => ({ timeMs: timeOf(partition, n), value: `{"n":${n}}` })),
  );
}

describe.each([
  ['oldest', OLDEST_FIRST],
  ['newest', OLDEST_FIRST.toReversed()],
] as const)('%s first', (order, matches) => {
  it('gives each match once and in the order of time, also across a continuation', async () => {
    const query = { log: stage.topic(partitions()), filter, order };
    const first = await stage.search({ ...query, limit: 17 });
    expect(first.end).toMatchObject({ stop: 'limit', isComplete: false });
    const rest = await stage.search({ ...query, continuation: first.end.continuation });
    expect([...first.records, ...rest.records].map(placeOf)).toEqual(matches);
    expect(rest.end.isComplete).toBe(true);
  });
});
