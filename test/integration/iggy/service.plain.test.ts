/** A service with an Iggy server in `[brokers]`: scans, searches, groups and grants, against a stand-in for each version. */
import { createHash } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { cel, type ConsumerGroup, type SearchOptions, type Start, Winnow } from '../../../src/client/client.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import { ask, serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { IGGY_VERSIONS, IggyStandIn } from '../../support/iggy/stand-in.js';

const STREAM = 'eu/shop one';
const START_US = 1_800_000_000_000_000;
const ON_GROUPS = ['source:read', 'offset:store', 'filter:read', 'filter:write', 'filter:admin'];
const KEYS = {
  all: `scan stream:*/* broker:*/* ${ON_GROUPS.map((action) => `${action}:*/*/*`).join(' ')}`,
  one: 'scan stream:a/orders broker:main/*',
  byTopic: 'scan stream:*/* broker:main/orders broker:main/a*',
};

const upTo = (length: number): number[] => Array.from({ length }, (_, n) => n);

async function listOf<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}

describe.each(IGGY_VERSIONS)('on Iggy %s', (version) => {
  let iggy: IggyStandIn;
  let service: TestService;
  let removeCatalog: () => Promise<void>;
  let topics = 0;

  beforeAll(async () => {
    iggy = await IggyStandIn.start({ version });
    const { catalog, remove } = await newCatalog();
    removeCatalog = remove;
    const keys = Object.entries(KEYS).map(
      ([name, grants]) => `${name} sha256:${createHash('sha256').update(name).digest('hex')} ${grants}`,
    );
    service = await serviceWith({ WINNOW_BROKERS_MAIN: iggy.url(), WINNOW_AUTH_KEYS: keys.join(',') }, { catalog });
  });
  afterAll(async () => {
    await stopServices();
    await iggy.close();
    await removeCatalog();
  });

  const as = (token: keyof typeof KEYS = 'all') => new Winnow({ address: service.address, token });

  /** Record `n` is written a microsecond after the one before it. Their sizes vary, so that estimates are wrong. */
  function write(topic: string, numbers: readonly number[], partitions = 1): void {
    for (const n of numbers) {
      const payload = JSON.stringify({ n, pad: 'x'.repeat(n % 500 < 50 ? 3000 : n % 97) });
      iggy.append(STREAM, topic, n % partitions, [{ payload, timestamp: BigInt(START_US + n) }]);
    }
  }

  function newTopic(records: number, partitions = 1): string {
    const topic = `orders/${++topics}`;
    iggy.createTopic(STREAM, topic, partitions);
    write(topic, upTo(records), partitions);
    return topic;
  }

  const search = (topic: string, more: Partial<SearchOptions> = {}) =>
    as().search({ broker: 'main', source: { stream: STREAM, topic }, filter: cel`n >= 0`, ...more });
  const numberOf = ({ timestamp }: { timestamp: unknown }): number => Number(timestamp) - START_US;

  async function newGroup(topic: string, filter = cel`n >= 0`): Promise<ConsumerGroup> {
    const group = as().stream(STREAM).topic(topic, { broker: 'main' }).consumerGroup('g');
    await group.create({ filter });
    return group;
  }

  async function nextOffsets(group: ConsumerGroup, start: Start = { kind: 'next' }): Promise<readonly number[]> {
    await using reader = group.reader().partition(0).start(start).build();
    const page = await reader.tryNextPage();
    if (page !== undefined && start.kind === 'next') await reader.ackPage(page);
    return page?.offsets ?? [];
  }

  const statusOf = async (topic: string) => (await listOf(as().groups({ stream: STREAM, topic })))[0]!;

  it('a search gives every record of many chunks once, in both directions and in parts', async () => {
    const topic = newTopic(6000, 2);
    expect((await listOf(search(topic))).map(numberOf)).toEqual(upTo(6000));
    expect((await listOf(search(topic, { order: 'newest' }))).map(numberOf)).toEqual(upTo(6000).toReversed());
    const found: number[] = [];
    for (let continuation: string | undefined; found.length < 6000;) {
      const part = search(topic, { order: 'newest', limit: 700, ...(continuation && { continuation }) });
      found.push(...(await listOf(part)).map(numberOf));
      ({ continuation } = part.summary!);
    }
    expect(found).toEqual(upTo(6000).toReversed());
    const times = { since: new Date(START_US / 1000 + 2), until: new Date(START_US / 1000 + 3) };
    expect((await listOf(search(topic, times))).map(numberOf)).toEqual(upTo(3000).slice(2000));
  });

  it('a scan goes through many chunks', async () => {
    const group = await newGroup(newTopic(6000), cel`n == 1 || n == 3000 || n == 5999`);
    await using reader = group.reader().partition(0).build();
    const offsets: number[] = [];
    while (offsets.length < 3) offsets.push(...(await reader.nextPage())!.offsets);
    expect(offsets).toEqual([1, 3000, 5999]);
  });

  it('a scan starts at the last record, at an offset, and at the very microsecond', async () => {
    const group = await newGroup(newTopic(5));
    expect(await nextOffsets(group, { kind: 'last' })).toEqual([4]);
    expect(await nextOffsets(group, { kind: 'offset', offset: 3 })).toEqual([3, 4]);
    expect(await nextOffsets(group, { kind: 'timestamp', micros: BigInt(START_US + 2) })).toEqual([2, 3, 4]);
    expect(await nextOffsets(group, { kind: 'timestamp', micros: BigInt(START_US + 9) })).toEqual([]);
    expect(await nextOffsets(await newGroup(newTopic(0)), { kind: 'last' })).toEqual([]);
  });

  it('a live search gets new records and partitions, and ends at a purge', async () => {
    const topic = newTopic(1);
    const live = search(topic, { follow: true })[Symbol.asyncIterator]();
    const next = async () => numberOf((await live.next()).value);
    expect(await next()).toBe(0);
    write(topic, [1]);
    expect(await next()).toBe(1);
    iggy.addPartition(STREAM, topic);
    write(topic, [3], 2);
    expect(await next()).toBe(3);
    iggy.purge(STREAM, topic);
    await expect(next()).rejects.toMatchObject({ code: 'source_changed' });
  });

  it('a scan and a live search that have only waited are told of a purge', async () => {
    const topic = newTopic(3);
    const post = async (path: string, members: object) => {
      const body = JSON.stringify({ broker: 'main', source: { stream: STREAM, topic }, ...members });
      return (await ask(service, { path, body, headers: { authorization: 'Bearer all' } })).text;
    };
    const filter = { dialect: 'cel', filter_text: 'true' };
    const scan = (start: object) =>
      post('/v1/scan', { v: 1, partition_id: 0, filters: [{ id: 'f', ...filter }], start });
    const live = (continuation?: string) =>
      post('/v1/search', { ...filter, follow: true, offsets: { start: 3 }, deadline_ms: 100, continuation });
    const tokenIn = (text: string): string => JSON.parse(text.trimEnd().split('\n').at(-1)!).continuation;
    const [ofScan, ofSearch] = [tokenIn(await scan({ offset: 3 })), tokenIn(await live())];
    iggy.purge(STREAM, topic);
    write(topic, upTo(20).slice(10));
    expect(await scan({ continue: ofScan })).toContain('source_changed');
    expect(await live(ofSearch)).toContain('source_changed');
  });

  it('a waiting scan wakes for a new record', async () => {
    const topic = newTopic(0);
    const filters = [{ id: 'f', filter_text: 'n >= 0', dialect: 'cel' }];
    const request = { v: 1, broker: 'main', source: { stream: STREAM, topic }, partition_id: 0, filters };
    const headers = { authorization: 'Bearer all', 'content-type': 'application/json' };
    const before = iggy.requests.length;
    const waiting = ask(service, { headers, body: JSON.stringify({ ...request, reply: 'offsets', wait_ms: 20_000 }) });
    await expect.poll(() => iggy.requests.length, { timeout: 60_000 }).toBeGreaterThan(before + 5);
    write(topic, [0]);
    expect((await waiting).text).toContain('"offsets":[0]');
  });

  it('a member gets the matches of all partitions, and the lag follows', async () => {
    const topic = newTopic(9, 3);
    const group = await newGroup(topic, cel`n > 5`);
    expect(await statusOf(topic)).toMatchObject({ place: { broker: 'main' }, lag: 9, estimated_matches_left: 3 });
    const consumer = group.consumer({ commit: 'each' });
    const [found, done] = [[] as number[], new AbortController()];
    await consumer.run((record) => void (found.push(numberOf(record)) === 3 && done.abort()), done.signal);
    await consumer.close();
    expect(found.toSorted((a, b) => a - b)).toEqual([6, 7, 8]);
    await expect.poll(() => statusOf(topic), { timeout: 60_000 }).toMatchObject({ lag: 0 });
  });

  it('a group has its lag again once it is reset on a deleted partition, as its status advises', async () => {
    const topic = newTopic(4, 2);
    const group = await newGroup(topic);
    await group.reset(1, 'latest');
    iggy.deleteTopic(STREAM, topic);
    iggy.createTopic(STREAM, topic, 1);
    expect((await statusOf(topic)).problem?.detail).toContain('reset the group to earliest');
    await group.reset(1, 'earliest');
    expect(await statusOf(topic)).toMatchObject({ lag: 0 });
  });

  it('a group is reset and skips without naming the only server', async () => {
    const topic = newTopic(5);
    const [group, unplaced] = [await newGroup(topic), as().stream(STREAM).topic(topic).consumerGroup('g')];
    await unplaced.reset(0, 'latest');
    expect(await group.offsets()).toEqual(new Map([[0, 4]]));
    await unplaced.reset(0, 2);
    expect(await unplaced.skip(0, 2)).toBe(2);
    expect(await nextOffsets(group)).toEqual([3, 4]);
  });

  it.each([0, 3, 7])('a group is told of a purge that %d records have followed, until it is reset', async (count) => {
    const topic = newTopic(3);
    const group = await newGroup(topic);
    expect(await nextOffsets(group)).toEqual([0, 1, 2]);
    iggy.purge(STREAM, topic);
    write(topic, upTo(10 + count).slice(10));
    await expect(nextOffsets(group)).rejects.toMatchObject({ code: 'source_changed' });
    const status = await statusOf(topic);
    expect([status.lag, status.problem?.code]).toEqual([undefined, 'source_changed']);
    await group.reset(0, 'earliest');
    expect(await nextOffsets(group)).toEqual(upTo(count));
  });

  it.each(['latest', 2, new Date(START_US / 1000 + 1000)] as const)(
    'a group that was reset to %s is told of a purge before its first read',
    async (to) => {
      const topic = newTopic(3);
      const group = await newGroup(topic);
      await group.reset(0, to);
      iggy.purge(STREAM, topic);
      write(topic, upTo(20).slice(10));
      await expect(nextOffsets(group)).rejects.toMatchObject({ code: 'source_changed' });
    },
  );

  it('a group goes on after a restart, and counts what retention took', async () => {
    const topic = newTopic(2);
    const group = await newGroup(topic);
    await nextOffsets(group);
    write(topic, [2, 3, 4]);
    iggy.partition(STREAM, topic).deleteBefore(4);
    await iggy.restart();
    await using reader = group.reader().partition(0).build();
    expect(await reader.nextPage()).toMatchObject({ offsets: [4], skippedOffsets: 2 });
  });

  it('a grant on a topic of the broker opens only the stream of that name, and stream grants choose the others', async () => {
    for (const stream of ['a', 'b', 'main']) iggy.createTopic(stream, 'orders');
    const streamsOf = async (key: keyof typeof KEYS) => (await listOf(as(key).topics('main'))).map((one) => one.stream);
    expect([await streamsOf('one'), await streamsOf('byTopic')]).toEqual([['a'], ['main']]);
    const log = { broker: 'main', source: { stream: 'a', topic: 'orders' } };
    await expect(listOf(as('byTopic').search({ ...log, filter: cel`true` }))).rejects.toMatchObject({
      code: 'forbidden',
      message: expect.stringContaining('the grants scan stream:a/orders broker:main/*'),
    });
    expect([(await as('one').me()).maySearch(log), (await as('byTopic').me()).maySearch(log)]).toEqual([true, false]);
  });
});

it('a skip and a reset go to the server that the group has read, although another has the name of its stream', async () => {
  const [read, other] = await Promise.all([IggyStandIn.start(), IggyStandIn.start()]);
  const { catalog, remove } = await newCatalog();
  onTestFinished(async () => {
    await stopServices();
    await Promise.all([read.close(), other.close(), remove()]);
  });
  for (const server of [read, other]) server.createTopic('shop', 'orders');
  read.append('shop', 'orders', 0, ['{}', '{}', '{}', '{}']);
  const brokers = { WINNOW_BROKERS_MAIN: read.url(), WINNOW_BROKERS_SHOP: other.url() };
  const stream = new Winnow({ address: (await serviceWith(brokers, { catalog })).address }).stream('shop');
  const group = stream.topic('orders', { broker: 'main' }).consumerGroup('g');
  await group.create();
  await using reader = group.reader().partition(0).build();
  await reader.tryNextPage();
  const unplaced = stream.topic('orders').consumerGroup('g');
  expect(await unplaced.skip(0, 0)).toBe(0);
  await unplaced.reset(0, 'latest');
  expect(await group.offsets()).toEqual(new Map([[0, 3]]));
});
