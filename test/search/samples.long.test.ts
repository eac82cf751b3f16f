/** The sample of a topic: which records it takes, how it shares the budget, and what it says about the rest. */
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { createCliContext } from '../../src/cli/local-engine.js';
import { PROCESS_CLOCK } from '../../src/core/clock.js';
import { explainRange } from '../../src/server/samples/newest-records.js';
import { type DiffReply, DiffReplySchema, type PreviewReply, PreviewReplySchema } from '../../src/api/preview.js';
import type { PreviewRequest } from '../../src/api/preview.js';
import { fuzzScale } from '../support/fuzz-mode.js';
import { expectSchema } from '../support/scan/explain-harness.js';
import { ModelPartition } from '../support/search/model-partition.js';
import { cel, SearchStage } from '../support/search/search-stage.js';

const { signal } = new AbortController();

let stage: SearchStage;
beforeAll(async () => void (stage = await SearchStage.start()));
afterAll(() => stage.close());

const recordOf = (n: number) => ({ timeMs: 1000, value: `{"n":${n}}` });
const filled = (...counts: number[]) => counts.map((count) => new ModelPartition().fill(count, recordOf));
const placesOf = ({ records }: PreviewReply) =>
  records.map(({ partition, offset }) => `${partition}:${offset}`).toSorted();

async function preview(given: object, filter = 'n >= 0', mayRead = () => true): Promise<PreviewReply> {
  const request = { ...cel(filter), max_records: 100, ...given } as PreviewRequest;
  const asker = { ...createCliContext(PROCESS_CLOCK), mayRead };
  const reply = await explainRange<PreviewReply>(
    stage.runtime.runner,
    ['preview', request],
    asker,
    new AbortController().signal,
  );
  expectSchema(PreviewReplySchema, reply);
  return reply;
}

const batches = fc.array(
  fc.record({
    gaps: fc.array(fc.constantFrom(0, 0, 0, 1, 300), { minLength: 1, maxLength: 8 }),
    ending: fc.constantFrom(undefined, 'commit' as const, 'abort' as const),
  }),
  { maxLength: 6 },
);

it('takes exactly the newest records of each partition, in even shares, and wastes none of the budget', async () => {
  const places = fc.constantFrom('broker' as const, 'kafka' as const, 'iggy' as const);
  const topics = fc.array(batches, { minLength: 1, maxLength: 4 });
  const property = fc.property(topics, places, fc.integer({ min: 1, max: 40 }), async (topic, place, budget) => {
    const partitions = topic.map((all) =>
      all.reduce((partition, { gaps, ending }) => {
        const records = gaps.map((gap) => ({ ...recordOf(1), gap }));
        return partition.append(records, place === 'iggy' ? undefined : ending);
      }, new ModelPartition()),
    );
    const reply = await preview({ ...stage.topic(partitions, place, 2), max_examined: budget });
    const total = partitions.reduce((sum, { records }) => sum + records.length, 0);
    expect([reply.examined, reply.matched]).toEqual([Math.min(total, budget), Math.min(total, budget)]);
    if (total !== budget) expect(reply.sample!.is_whole).toBe(total < budget);
    for (const [id, { records }] of partitions.entries()) {
      const taken = reply.records.filter(({ partition }) => partition === id).map(({ offset }) => offset);
      const newest = records.slice(records.length - taken.length).map(({ offset }) => offset);
      expect(taken.toSorted((a, b) => a - b)).toEqual(newest);
      expect(taken.length).toBeGreaterThanOrEqual(Math.min(records.length, Math.floor(budget / partitions.length)));
    }
  });
  await fc.assert(property, { numRuns: fuzzScale(200) });
});

it('says how much it saw, and names the partition of each example', async () => {
  const reply = await preview({ ...stage.topic(filled(500, 0, 1)), max_examined: 3 }, 'n < 0');
  expect(reply).toMatchObject({ examined: 3, rejected: 3, stop: 'budget', budget: 'examined' });
  expect(reply.sample).toEqual({ partitions: 3, partitions_examined: 2, is_whole: false, problems: [] });
  expect(reply).not.toHaveProperty('next_scan_offset');
  expect(reply.funnel.root).toMatchObject({
    examples: [498, 499, 0],
    example_places: [
      { partition: 0, offset: 498 },
      { partition: 0, offset: 499 },
      { partition: 2, offset: 0 },
    ],
  });
});

it('fetches once from each partition of a wide topic, and crosses a long gap in few steps', async () => {
  const warned = vi.spyOn(process, 'emitWarning');
  const wide = await preview({ ...stage.topic(filled(...Array<number>(70).fill(3))), max_examined: 70 });
  expect(warned, 'of too many listeners').not.toHaveBeenCalled();
  expect(wide.sample).toMatchObject({ partitions_examined: 70 });
  expect(stage.asked.filter((asked) => asked.startsWith('Fetch'))).toHaveLength(70);
  expect(stage.asked.length).toBeLessThan(80);

  const sparse = filled(50)[0]!.append([{ ...recordOf(0), gap: 1_000_000 }], 'abort');
  expect(placesOf(await preview({ ...stage.topic([sparse]), max_examined: 2 }))).toEqual(['0:48', '0:49']);
  expect(stage.asked.filter((asked) => asked.startsWith('Fetch')).length).toBeLessThan(35);
});

it('reads one partition from its end, or from an offset', async () => {
  const log = { ...stage.topic(filled(9, 9)), max_examined: 2 };
  expect(placesOf(await preview({ ...log, partition_id: 1 }))).toEqual(['1:7', '1:8']);
  const from = await preview({ ...log, partition_id: 1, from_offset: 3 });
  expect([placesOf(from), from.next_scan_offset]).toEqual([['1:3', '1:4'], 5]);
  await expect(preview({ ...log, from_offset: 3 })).rejects.toMatchObject({ problem: { field: '/from_offset' } });
  await expect(preview({ ...log, partition_id: 2 })).rejects.toMatchObject({ problem: { code: 'not_found' } });
  await expect(preview({ ...log, segments: [] })).rejects.toMatchObject({ problem: { field: '/segments' } });
});

it.each(['before', 'during'])('lists the partitions of a broker that died %s it, and goes on', async (when) => {
  const log = stage.topic(filled(2, 2, 2));
  if (when === 'before') stage.down = [2];
  else stage.onFetch = () => void (stage.down = [2]);
  const reply = await preview(log);
  expect(placesOf(reply)).toEqual(['0:0', '0:1', '2:0', '2:1']);
  expect(reply.sample).toMatchObject({ is_whole: false, problems: [{ partition: 1, code: 'unavailable' }] });
  await expect(preview({ ...log, partition_id: 1 })).rejects.toMatchObject({ problem: { code: 'unavailable' } });
});

it('ends at a record that stops the filter, and adds up what another policy leaves out', async () => {
  const log = stage.topic(filled(1, 1, 1).map((partition) => partition.append([{ timeMs: 1000, value: '{' }])));
  expect(await preview({ ...log, fault_policy: 'stop' })).toMatchObject({
    examined: 1,
    stop: 'fault',
    fault: { offset: 1 },
    sample: { is_whole: false, stopped_in: { partition: 0 } },
  });
  expect(await preview({ ...log, fault_policy: 'drop' })).toMatchObject({ dropped: 3, left_out: { malformed: 3 } });
});

it('refuses a bad filter before it asks the broker, and a caller who loses permission', async () => {
  const log = stage.topic(filled(1, 1));
  await expect(preview(log, 'n >')).rejects.toMatchObject({ problem: { field: '/filter_text' } });
  expect(stage.asked).toEqual([]);
  await expect(preview(log, 'n > 0', () => false)).rejects.toMatchObject({ problem: { code: 'forbidden' } });
});

it('compares two filters over all partitions', async () => {
  const request = { a: cel('n > 0'), b: cel('n > 1'), ...stage.topic(filled(3, 2)) };
  const reply = await explainRange<DiffReply>(
    stage.runtime.runner,
    ['diff', request],
    createCliContext(PROCESS_CLOCK),
    signal,
  );
  expectSchema(DiffReplySchema, reply);
  expect(reply).toMatchObject({ examined: 5, both: { count: 1 }, sample: { is_whole: true } });
  expect(reply.only_a.example_places).toEqual([0, 1].map((partition) => ({ partition, offset: 1 })));
});

it.each(['broker', 'kafka'] as const)(
  'names the partitions with an open transaction, unless it reads uncommitted records: %s',
  async (place) => {
    const partitions = filled(2, 2);
    partitions[1]!.append([recordOf(2)], 'open').append([recordOf(3)]);
    const log = stage.topic(partitions, place);
    for (const [given, examined, heldBack] of [
      [{}, 4, [{ partition: 1 }]],
      [{ partition_id: 1, from_offset: 1 }, 1, [{ partition: 1 }]],
      [{ partition_id: 0 }, 2, undefined],
      [{ isolation: 'uncommitted' }, 6, undefined],
    ] as const) {
      const reply = await preview({ ...log, ...given });
      expect([reply.examined, reply.sample!.held_back]).toEqual([examined, heldBack]);
    }
  },
);
