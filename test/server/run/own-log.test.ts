/** A log needs three methods. Scans, searches, ranges and lists of topics then work on it. */
import { afterAll, expect, it } from 'vitest';
import { createCliContext } from '../../../src/cli/local-engine.js';
import { PROCESS_CLOCK } from '../../../src/core/clock.js';
import type { Log } from '../../../src/server/run/logs/log.js';
import { planSegments } from '../../../src/engine/scan/plan/plan-segments.js';
import { EVERY_RECORD } from '../../../src/engine/scan/plan/query.js';
import { rangesOf } from '../../../src/server/samples/ranges.js';
import { measureTopics } from '../../../src/search/topics.js';
import { kafkaBatch } from '../../support/kafka/kafka-writer.js';
import { cel, placeOf, SearchStage } from '../../support/search/search-stage.js';

/** By partition. Offsets begin at 10. */
const VALUES = [['{"n":1}', '{"n":2}', '{"n":3}'], ['{"n":4}']];
const source = { stream: 'memory', topic: 'numbers' };

const inMemory: Log = {
  title: 'The memory',
  topics: async () => [{ ...source, ids: [...VALUES.keys()] }],
  partitions: async ({ topic }) => (topic === source.topic ? [...VALUES.keys()] : []),
  async open({ place }) {
    const records = VALUES[place.partition_id]!.map((value) => ({ value }));
    return planSegments([{ format: 'kafka', bytes: kafkaBatch({ baseOffset: 10, records }) }]);
  },
};

const stage = await SearchStage.start({}, { asLog: () => inMemory, recentSchemas: () => [] });
afterAll(() => stage.close());

const { runner } = stage.runtime;
const log = { store: 'memory', source };
const { signal } = new AbortController();

it('is scanned without a filter, a group or a request', async () => {
  const query = { place: { ...log, partition_id: 0 }, filters: [EVERY_RECORD], end: 12, reply: 'offsets' } as const;
  const page = await runner.readPage(query, createCliContext(PROCESS_CLOCK), signal);
  expect([page.stop, ...page.offsets]).toEqual(['end_of_visible', 10, 11]);
});

it('is searched from its newest records on', async () => {
  const { records, end } = await stage.search({ log, filter: cel('n != 2'), order: 'newest' });
  expect([end.isComplete, records.map(placeOf).toSorted()]).toEqual([true, ['0:10', '0:12', '1:10']]);
});

it('is measured and listed', async () => {
  const asker = createCliContext(PROCESS_CLOCK);
  expect((await rangesOf(runner, log, {}, asker, signal)).partitions).toEqual([
    { partition: 0, start: 10, end: 13 },
    { partition: 1, start: 10, end: 11 },
  ]);
  const topics = await runner.logs.topics({ store: 'memory' }, {}, { ...asker, signal });
  const { value: entry } = await measureTopics(runner, { store: 'memory' }, topics, asker, signal).next();
  expect(entry).toMatchObject({ ...source, partition_count: 2, records: 4 });
});

it('names a similar topic for one that it lacks', async () => {
  const misspelt = { ...log, source: { ...source, topic: 'numbres' } };
  await expect(rangesOf(runner, misspelt, {}, createCliContext(PROCESS_CLOCK), signal)).rejects.toThrow(
    'The memory has no topic numbres. Did you mean numbers?',
  );
});
