/** `topics` in `POST /v1/search` and the client, and what grants let it tell (docs/contract/search.md §6). */
import { inflateRawSync } from 'node:zlib';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { cel, type SearchOptions } from '../../../src/client/client.js';
import { LOGIN } from '../../views/proxy/view-logs/stage.js';
import { releaseTest } from '../../support/release-test.js';
import { CLUSTER, reading, type Searched, SearchStage } from './search-stage.js';

const stage = new SearchStage({
  clerk: reading('shop-orders', 'shop-payments', 'view-*'),
  watcher: reading('live-open*'),
  halved: `${reading('shop-orders')} stream:kafka/shop-payments broker:kafka/shop-secret`,
  member: 'source:read:kafka/*/* broker:kafka/*',
});

const namesOf = (entries: readonly { topic?: string }[] = []) => entries.map(({ topic }) => topic);

/** All that a caller can read in a reply. */
function toldBy({ text, end }: Searched): string {
  return text + inflateRawSync(Buffer.from(end.continuation, 'base64url')).toString();
}

beforeAll(async () => {
  stage.write('shop-orders', 0, { n: 0 });
  stage.write('shop-payments', 1, { n: 1 }, { partition: 1 });
  stage.write('shop-secret', 2, { n: 2, kind: 'a', card: 'secret' });
  stage.write('shop-orders', 3, { n: 3 }, { partition: 1 });
  stage.write('shop-payments', 4, { n: 4 });
  stage.write('shop-secret', 5, { n: 5, kind: 'secret' });
  const view = { topic: 'shop-secret', dialect: 'cel', filter_text: 'kind == "a"' };
  for (const [name, more] of Object.entries({
    private: { private: true, keep: ['*', 'record.key'], hide: ['card'], overrule: ['no_acl'] },
    plain: {},
  }))
    expect(await stage.send('owner', 'PUT', `/v1/views/view-${name}`, { ...view, ...more })).toContain('"applied"');
});

describe('several topics', () => {
  it('are merged by time, each once, and every frame says which it means', async () => {
    const { begin, records, end } = await stage.search({ topics: ['shop-p*', 'shop-orders', '*-orders'] });
    expect(begin.topics).toEqual([{ topic: 'shop-orders' }, { topic: 'shop-payments' }]);
    expect(records.map(({ topic, payload }) => [topic, payload])).toEqual([
      ['shop-orders', { n: 0 }],
      ['shop-payments', { n: 1 }],
      ['shop-orders', { n: 3 }],
      ['shop-payments', { n: 4 }],
    ]);
    expect(end).toMatchObject({ is_complete: true, topics: [{ totals: { matched: 2 } }, { totals: { matched: 2 } }] });
    expect(namesOf(end.partitions)).toEqual(['shop-orders', 'shop-orders', 'shop-payments', 'shop-payments']);
  });

  it('add no member to the reply for `source.topic`', async () => {
    const { text } = await stage.search({ source: { stream: 'kafka', topic: 'shop-orders' } });
    expect(text).not.toMatch(/"(topic|count|values)/);
  });

  it('go on in the client, which adds up the totals of each', async () => {
    const options: SearchOptions = { ...CLUSTER, topics: ['shop-*'], filter: cel`true`, order: 'newest', limit: 4 };
    const first = stage.winnow.search(options);
    const found: number[] = [];
    for await (const record of first) found.push(JSON.parse(record.payload_json!).n);
    const second = stage.winnow.search({ ...options, after: first.progress });
    for await (const record of second) found.push(JSON.parse(record.payload_json!).n);
    expect(found).toEqual([5, 4, 3, 2, 1, 0]);
    expect(namesOf(second.topics)).toEqual(['shop-orders', 'shop-payments', 'shop-secret']);
    expect(second.summary!.topics!.map(({ totals }) => totals.matched)).toEqual([2, 2, 2]);
  });

  it("are read although one can't be, and end with an error that names it", async () => {
    stage.write('half-closed', 0, {});
    stage.write('half-open', 1, {});
    stage.broker.unreadable.add(`${LOGIN} half-closed`);
    const { records, problems, end } = await stage.search({ topics: ['half-*'] });
    expect([namesOf(records), namesOf(problems)]).toEqual([['half-open'], ['half-closed']]);
    expect(end).toMatchObject({ frame: 'error', is_complete: false });
    const search = stage.winnow.search({ ...CLUSTER, topics: ['half-*'], filter: cel`true`, onProblem: () => {} });
    await expect(search.finish()).rejects.toThrow('Topic half-closed could not be read');
  });

  it('each get a word on their broken records, however many another has', async () => {
    for (let minute = 0; minute < 25; minute++) stage.write('bad-many', minute, '{');
    for (let minute = 0; minute < 25; minute++) stage.write('bad-one', minute, { n: 1 });
    stage.write('bad-one', 30, '{');
    const request = { topics: ['bad-*'], filter_text: 'n > 1', codec: 'json' };
    const { problems } = await stage.search({ ...request, validate: 'all' });
    expect(namesOf(problems.filter(({ detail }) => detail))).toEqual([...Array(20).fill('bad-many'), 'bad-one']);
    const ofCodec = (await stage.search({ ...request, fault_policy: 'drop' })).problems;
    expect(ofCodec).toMatchObject([{ topic: 'bad-many', problem: { code: 'conflict' } }]);
  });

  it('say in which of them a transaction hides records', async () => {
    stage.write('open', 0, {});
    stage.broker.log('open', 1).append(['{}'], { producer: 1 });
    const { end } = await stage.search({ topics: ['open', 'shop-orders'] });
    expect([end.held_back, ...end.topics!.map(({ held_back }) => held_back)]).toEqual([undefined, [1], undefined]);
  });

  it.each([
    [{}, '/source'],
    [{ topics: [] }, '/topics'],
    [{ topics: ['*'], source: { stream: 'kafka', topic: 'shop-orders' } }, '/topics'],
    [{ topics: ['*'], group: 'billing' }, '/group'],
  ])('are refused as %j', async (members, field) => {
    expect(await stage.refusal(members)).toMatchObject({ code: 'invalid_request', field });
  });

  it('leave no pattern or path in metrics', async () => {
    await stage.search({ topics: ['sh*rders'], count_by: ['chosen_path'] });
    expect(await stage.send('owner', 'GET', '/metrics')).not.toMatch(/sh\*rders|chosen_path/);
  });
});

describe('grants', () => {
  it.each([{}, { limit: 1 }, { histogram: true }, { count_by: ['record.topic'] }])(
    'keep every other topic out of the reply to a pattern, with %j',
    async (members) => {
      const reply = await stage.search({ topics: ['*'], ...members }, 'clerk');
      expect(namesOf(reply.end.topics)).toEqual(['shop-orders', 'shop-payments']);
      expect(reply.end.totals.examined).toBeLessThanOrEqual(4);
      expect(toldBy(reply)).not.toContain('secret');
    },
  );

  it('cover a topic only with both its stream and its broker', async () => {
    expect(namesOf((await stage.search({ topics: ['*'] }, 'halved')).end.topics)).toEqual(['shop-orders']);
  });

  it.each([
    [['payroll*'], 'payroll', 'not_found'],
    [['shop-orders', 'wage*'], 'wages', 'not_found'],
    [['star*'], 'star*', 'not_found'],
    [['view-x'], 'view_x', 'not_found'],
    [['bonus'], 'bonus', 'forbidden'],
  ])('give %j the same error whether the forbidden topic %s exists or not', async (topics, forbidden, code) => {
    const without = await stage.refusal({ topics }, 'clerk');
    stage.write(forbidden, 0, {});
    expect(without).toMatchObject({ code });
    expect(await stage.refusal({ topics }, 'clerk')).toEqual(without);
  });

  it.each([
    ['member', {}, 'scope `scan`'],
    ['clerk', { broker: 'other' }, 'broker:other/*'],
    ['clerk', { broker: undefined, store: 'data' }, 'store:data/kafka/*/*'],
    ['clerk', { source: { stream: 'other' } }, 'stream:other/*'],
  ])("that can cover no topic don't get as far as a list: %s with %j", async (key, members, needed) => {
    const problem = await stage.refusal({ topics: ['*'], ...members }, key);
    expect(problem).toMatchObject({ code: 'forbidden', detail: expect.stringContaining(needed) });
  });

  it("are checked again for each topic of a continuation, also another caller's", async () => {
    const topics = ['shop-*'];
    const ofOwner = (await stage.search({ topics, limit: 1 })).end.continuation;
    const problem = await stage.refusal({ topics, continuation: ofOwner }, 'clerk');
    expect(problem).toMatchObject({ code: 'forbidden' });
    expect(JSON.stringify(problem)).not.toContain('secret');
    const { continuation } = (await stage.search({ topics, limit: 1 }, 'clerk')).end;
    expect((await stage.search({ topics, continuation })).records).toHaveLength(3);
    stage.regrant({ clerk: reading('shop-orders') });
    expect(await stage.refusal({ topics, continuation }, 'clerk')).toMatchObject({ code: 'forbidden' });
  });

  it('decide which new topics a live search reads, and end it when one is lost', async () => {
    stage.write('live-open1', 0, {});
    const search = stage.client('watcher').search({ ...CLUSTER, topics: ['live-*'], filter: cel`true`, follow: true });
    const records = search[Symbol.asyncIterator]();
    onTestFinished(async () => void (await records.return?.()));
    expect((await records.next()).value).toMatchObject({ topic: 'live-open1' });
    stage.write('live-secret', 1, {});
    stage.write('live-open2', 2, {});
    stage.skipTime(10_000);
    expect((await records.next()).value).toMatchObject({ topic: 'live-open2' });
    stage.regrant({ watcher: reading('live-open1') });
    stage.write('live-open2', 3, {});
    await expect(records.next()).rejects.toMatchObject({ code: 'forbidden' });
    expect(JSON.stringify(search.summary)).not.toContain('secret');
  });
});

describe('a view in a list', () => {
  const topics = ['shop-orders', 'view-private'];
  const paths = ['record.topic', 'card', 'kind'];
  const values = { 'record.topic': 'view-private', kind: 'a' };

  it.each([
    [{ raw: true }, { records: [{ topic: 'view-private', payload: { n: 2, kind: 'a' } }] }],
    [{ select: paths }, { records: [{ values }] }],
    [{ count_by: paths }, { end: { counts: [{ count: 1, values }] } }],
    [{ count_each: paths }, { end: { field_counts: [{ present: 1 }, { present: 0 }, { present: 1 }] } }],
    [{ latest: true }, { records: [{ offset: 0 }] }],
  ])('shows neither its base, nor hidden fields, nor rejected records, with %j', async (members, expected) => {
    const reply = await stage.search({ topics, filter_text: 'record.topic == "view-private"', ...members }, 'clerk');
    expect(reply).toMatchObject(expected);
    expect(toldBy(reply)).not.toContain('secret');
  });

  it("needs its base's grants unless it is private, and the refusal doesn't name the base", async () => {
    const problem = await stage.refusal({ topics: ['shop-orders', 'view-plain'] }, 'clerk');
    expect(problem).toMatchObject({ code: 'forbidden' });
    expect(JSON.stringify(problem)).not.toContain('secret');
  });

  it("gives no detail of a record that the reader's filter can't judge", async () => {
    const { problems } = await stage.search({ topics, filter_text: 'n > 0', codec: 'cbor', validate: 'all' }, 'clerk');
    expect(namesOf(problems)).toContain('view-private');
    expect(namesOf(problems.filter(({ detail }) => detail))).toEqual(['shop-orders', 'shop-orders']);
  });

  it('ends the continuations from before its change', async () => {
    const { continuation } = (await stage.search({ topics: ['shop-orders', 'view-plain'], limit: 1 })).end;
    const changed = { topic: 'shop-secret', dialect: 'cel', filter_text: 'n > 0' };
    await stage.send('owner', 'PUT', '/v1/views/view-plain?replace=true', changed);
    const problem = await stage.refusal({ topics: ['shop-orders', 'view-plain'], continuation });
    expect(problem).toMatchObject({ code: 'conflict' });
  });
});

releaseTest('takes the continuation of 1,000 topics with long names and 20,000 partitions', async () => {
  const topics = Array.from({ length: 1000 }, () => Array.from({ length: 6 }, () => crypto.randomUUID()).join('.'));
  for (const topic of topics) stage.broker.add(topic, { partitions: 20 });
  stage.write(topics[0]!, 0, {});
  stage.write(topics[999]!, 1, {}, { partition: 19 });
  const { continuation } = (await stage.search({ topics, limit: 1 })).end;
  const { records, end } = await stage.search({ topics, continuation });
  expect(records).toMatchObject([{ topic: topics[999], partition: 19 }]);
  expect([end.is_complete, end.partitions.length]).toEqual([true, 20_000]);
});
