/** Which topics a search reads, what it does about those that fail, and what each of them costs. */
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { refuse } from '../../src/core/error-codes.js';
import { KAFKA_ERRORS } from '../../src/connectors/kafka/protocol/error-codes.js';
import { TOPICS_MAX } from '../../src/search/limits.js';
import type { SearchQuery } from '../../src/search/query.js';
import { ModelPartition } from '../support/search/model-partition.js';
import { cel, type ModelTopic, type Searched, SearchStage } from '../support/search/search-stage.js';

let stage: SearchStage;
beforeAll(async () => void (stage = await SearchStage.start()));
afterAll(() => stage.close());

/** A partition for each time, with one record. */
function topicAt(...times: number[]): ModelTopic {
  return { partitions: times.map((timeMs) => new ModelPartition().append([{ timeMs, value: '{}' }])) };
}

function queryOf(log: SearchQuery['log'], names: string[], forbidden: readonly string[] = []): SearchQuery {
  const access = (topic: string): (() => boolean) => {
    if (forbidden.includes(topic)) refuse('forbidden', `No grant for ${topic}.`);
    return () => !forbidden.includes(topic);
  };
  return { log, filter: cel('true'), topics: { names, access, isView: async (topic) => topic === 'listed-view' } };
}

const topicsIn = ({ records }: Searched): unknown[] => records.map(({ topic }) => topic);
const refusalOf = (query: SearchQuery): Promise<unknown> => stage.search(query).catch(({ problem }) => problem);

describe('the choice of topics', () => {
  it("leaves views, forbidden topics and Kafka's own out of a pattern", async () => {
    const view = { partitions: [new ModelPartition()], refusesWrites: true };
    const log = stage.cluster({
      a: topicAt(2),
      __own: topicAt(1),
      secret: topicAt(1),
      'listed-view': topicAt(1),
      view,
    });
    expect((await stage.search(queryOf(log, ['*'], ['secret']))).end).toMatchObject({
      isComplete: true,
      topics: [{ topic: 'a' }],
    });
    const named = await stage.search(queryOf(log, ['a', '__own', 'view']));
    expect(topicsIn(named)).toEqual(['__own', 'a']);
    expect(named.problems).toMatchObject([{ topic: 'view', problem: { code: 'invalid_request' } }]);
  });

  it.each([
    ['sec*', 'not_found'],
    ['secrets', 'not_found'],
    ['secret$', 'not_found'],
    ['secret', 'forbidden'],
  ])('refuses %s in the same way whether or not a forbidden topic exists', async (text, code) => {
    const without = await refusalOf(queryOf(stage.cluster({ a: topicAt(1) }), ['a', text], ['secret']));
    const log = stage.cluster({ a: topicAt(1), secret: topicAt(1) });
    expect(await refusalOf(queryOf(log, ['a', text], ['secret']))).toEqual(without);
    expect(without).toMatchObject({ code });
  });

  it('takes a text as a name if a topic has exactly that name', async () => {
    const log = stage.cluster({ 'a*': topicAt(1), ab: topicAt(1) });
    expect(topicsIn(await stage.search(queryOf(log, ['a*'])))).toEqual(['a*']);
  });

  it.each(['shop.+', '^shop.*', 'shop\\..*', 'shop.eu$', 'shop.(eu|us)', 'shop.[a-z]*'])(
    'says that %s is a regular expression, and gives no other advice',
    async (text) => {
      const log = stage.cluster({ 'shop.eu': topicAt(1) });
      await expect(stage.search(queryOf(log, [text]))).rejects.toThrow(
        `${text}. A regular expression can't choose topics. A search takes names, and patterns in which * stands for any text.`,
      );
    },
  );

  it('takes a name with the signs of a regular expression as a name', async () => {
    const log = stage.cluster({ 'orders[eu]': topicAt(1) });
    expect(topicsIn(await stage.search(queryOf(log, ['orders[*'])))).toEqual(['orders[eu]']);
    await expect(stage.search(queryOf(log, ['ordres[eu]']))).rejects.toThrow('ordres[eu]. Did you mean orders[eu]?');
  });

  it("doesn't backtrack over many wildcards", async () => {
    const log = stage.cluster({ ['a'.repeat(240)]: topicAt(1) });
    expect(await refusalOf(queryOf(log, [`${'*a'.repeat(100)}*b*`]))).toMatchObject({ code: 'not_found' });
  });

  it('reads a partition in the topics that have it, and refuses one that none has', async () => {
    const log = stage.cluster({ a: topicAt(1), b: topicAt(1, 2) });
    expect(topicsIn(await stage.search(queryOf({ ...log, partitions: [1] }, ['*'])))).toEqual(['b']);
    expect(await refusalOf(queryOf({ ...log, partitions: [2] }, ['*']))).toMatchObject({ code: 'not_found', given: 2 });
  });

  it('refuses too many topics', async () => {
    const log = stage.cluster({});
    for (let at = 0; at <= TOPICS_MAX; at++) stage.add(`t${at}`, { partitions: [] });
    expect(await refusalOf(queryOf(log, ['*']))).toMatchObject({ code: 'too_large', limit: TOPICS_MAX });
  });
});

describe("a topic that can't be read", () => {
  it.each(['at the start', 'later'])(
    'is a problem with its name, and a continuation tries it again: %s',
    async (when) => {
      const query = queryOf(stage.cluster({ a: topicAt(1), b: topicAt(2), c: topicAt(3) }), ['*']);
      const fail = (): void => void (stage.named.get('b')!.error = KAFKA_ERRORS.topicForbidden);
      if (when === 'at the start') fail();
      const first = await stage.search(query, fail);
      const failed = { topic: 'b', problem: { code: 'unavailable' } };
      expect(topicsIn(first)).toEqual(['a', 'c']);
      expect(first).toMatchObject({ problems: [failed], end: { isComplete: false, topics: [{}, failed, {}] } });
      expect(first.end.shareRead).not.toBe(1);

      stage.named.get('b')!.error = 0;
      const second = await stage.search({ ...query, continuation: first.end.continuation });
      expect([topicsIn(second), second.end.isComplete]).toEqual([['b'], true]);
    },
  );

  it('gives no waiting match once its grant is gone', async () => {
    const forbidden: string[] = [];
    const query = queryOf(stage.cluster({ a: topicAt(1), b: topicAt(2) }), ['*'], forbidden);
    stage.named.get('a')!.partitions[0]!.append([{ timeMs: 1, value: JSON.stringify('x'.repeat(600_000)) }]);
    const found = await stage.search(query, (event) => {
      if (event.kind === 'records') forbidden.push('b');
    });
    expect(topicsIn(found)).not.toContain('b');
    expect(found.end).toMatchObject({ stop: 'failed', problem: { code: 'forbidden' } });
  });
});

it('keeps its topics in a continuation, and checks their grants again', async () => {
  const log = stage.cluster({ a: topicAt(1), secret: topicAt(2) });
  const { continuation } = (await stage.search({ ...queryOf(log, ['*']), limit: 1 })).end;
  stage.add('new', topicAt(3));
  expect(topicsIn(await stage.search({ ...queryOf(log, ['*']), continuation }))).toEqual(['secret']);
  expect(await refusalOf({ ...queryOf(log, ['a*']), continuation })).toMatchObject({ code: 'conflict' });
  expect(await refusalOf({ ...queryOf(log, ['*'], ['secret']), continuation })).toMatchObject({
    code: 'forbidden',
    detail: expect.not.stringContaining('secret'),
  });
});

it('follows a new topic from its start, also after the last one was deleted, and keeps it', async () => {
  const query = {
    ...queryOf(stage.cluster({ a1: topicAt(1) }), ['a*'], ['a3']),
    sinceUs: 5000,
    follow: true,
    limit: 1,
  };
  const first = await stage.search(query, ({ kind }) => {
    if (kind !== 'begin') return;
    for (const name of ['a2', 'a3', 'b']) stage.add(name, topicAt(1, 2));
    stage.named.delete('a1');
  });
  const second = await stage.search({ ...query, continuation: first.end.continuation });
  expect([...first.records, ...second.records]).toMatchObject([0, 1].map((partition) => ({ topic: 'a2', partition })));
  expect(second.end.topics).toMatchObject([{ topic: 'a1' }, { topic: 'a2' }]);
  expect(first.problems).toMatchObject([{ topic: 'a1', problem: { code: 'not_found' } }]);
});

it('tells a live search that a deleted topic is back', async () => {
  const query = { ...queryOf(stage.cluster({ a: topicAt(1), b: topicAt(1) }), ['*']), sinceUs: 5000, follow: true };
  const { problems } = await stage.search(query, ({ kind }) => {
    if (kind === 'begin') stage.named.delete('a');
    if (kind !== 'problem') return false;
    if (stage.named.has('a')) return true;
    stage.add('a', topicAt(9));
    return false;
  });
  expect(problems).toMatchObject(['not_found', 'source_changed'].map((code) => ({ topic: 'a', problem: { code } })));
});

it.each([{}, { order: 'newest', limit: 1000 }] as const)('lets 200 topics share their requests: %o', async (more) => {
  const log = stage.cluster({});
  for (let at = 0; at < 200; at++) stage.add(`t${at}`, topicAt(at + 1, at + 1));
  expect((await stage.search({ ...queryOf(log, ['*']), ...more })).records).toHaveLength(400);
  for (const request of ['Metadata', 'ListOffsets', 'Fetch'])
    expect(stage.asked.filter((one) => one.startsWith(request)).length, request).toBeLessThan(50);
});

it('reads most of many small partitions with one scan each, if they have no match', async () => {
  const records = Array.from({ length: 500 }, (_, at) => ({ timeMs: at + 1, value: '{}' }));
  const log = stage.cluster({
    a: { partitions: Array.from({ length: 80 }, () => new ModelPartition().append(records)) },
  });
  const scan = vi.spyOn(stage.runtime.runner, 'scan');
  onTestFinished(() => scan.mockRestore());
  const { end } = await stage.search({ ...queryOf(log, ['*']), filter: cel('id == 1'), order: 'newest', limit: 10 });
  expect(end).toMatchObject({ isComplete: true, totals: { examined: 40_000 } });
  expect(scan.mock.calls.length).toBeLessThan(90);
});

it('gives unordered counts before all partitions were read', async () => {
  const query = queryOf(stage.cluster({ a: topicAt(3, 4), b: topicAt(1, 2) }), ['*']);
  const countBy = { rows: { fields: [], padsTimes: false, everyMs: 1000 }, isUnordered: true, take() {} };
  const { end } = await stage.search({ ...query, countBy, budgets: { examined: 2 } });
  expect(end).toMatchObject({ stop: 'budget', totals: { examined: 2, matched: 2 } });
});

it.each(['oldest', 'newest'] as const)('counts matches that wait as examined, but not as read: %s', async (order) => {
  const query = queryOf(stage.cluster({ a: topicAt(1, 2), b: topicAt(3, 4) }), ['*']);
  expect((await stage.search({ ...query, order, limit: 1 })).end).toMatchObject({ shareRead: 0.25, shareExamined: 1 });
});

it('says where a pattern belongs if it is given as the one topic', async () => {
  const log = stage.cluster({ 'team-1': { partitions: [new ModelPartition()] } });
  const searching = stage.search({ log: { ...log, source: { ...log.source, topic: 'team-1*' } }, filter: cel('true') });
  await expect(searching).rejects.toThrow('has no topic team-1*. A pattern works only in the `topics` of a search.');
});

it('says that the one topic is a regular expression, though a topic has a similar name', async () => {
  const log = stage.cluster({ payments: { partitions: [new ModelPartition()] } });
  const source = { ...log.source, topic: 'payments.+' };
  const searching = stage.search({ log: { ...log, source }, filter: cel('true') });
  await expect(searching).rejects.toThrow("has no topic payments.+. A regular expression can't choose topics.");
});
