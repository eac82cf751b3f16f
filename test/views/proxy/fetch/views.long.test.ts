/** What the readers of a view get, and readers whose group is unknown (docs/contract/kafka-progress.md). */
import { gzipSync } from 'node:zlib';
import { describe, expect, it, vi } from 'vitest';
import { PAUSE_MS, VIEW_STOP_HELD_MS } from '../../../../src/core/limits/fetch-limits.js';
import { viewKey } from '../../../../src/core/view-key.js';
import type { Reader } from '../../../../src/views/proxy/exchange.js';
import { GROUP } from '../../../support/catalog/catalog-scene.js';
import { FakeRegistry, FilterStage } from '../../../support/kafka/fetch-filter-stage.js';
import { kafkaBatch } from '../../../support/kafka/kafka-writer.js';
import { batchOf, FetchStage, partitionsOf, savedOf } from './stage.js';
import { BASE, JAVA, KAFKAJS, ViewStage } from './view-stage.js';

const ONES = { stream: GROUP.stream, name: 'ones' };
const EVERYTHING: Reader = { is: 'named', filter: null };
const UNCLEAR: Reader = { is: 'unclear', groups: ['a', 'b'] };
const READERS: Reader[] = [
  { is: 'unknown' },
  UNCLEAR,
  EVERYTHING,
  { is: 'named', filter: 'missing' },
  { is: 'group', group: GROUP.group },
];
/** Nothing in it can move a position, or end a read. */
const SILENT = { error: 0, highWatermark: -1n, lastStableOffset: -1n, logStart: -1n, records: Buffer.of() };
const BY_ID_AND_NAME = [
  ['id', JAVA],
  ['name', KAFKAJS],
] as const;

/** The base has the views `ones` and `zeros`. */
async function open(...partitions: string[][]): Promise<ViewStage> {
  const views = await ViewStage.open(...partitions);
  await views.putView('ones', 'n == 1');
  await views.putView('zeros', 'n == 0');
  await views.learn();
  return views;
}

describe.each(BY_ID_AND_NAME)('a view that is fetched by %s', (_, library) => {
  it('applies only its own filter, whoever reads it', async () => {
    const views = await open(['.x.x.']);
    views.stage.require_filter = true;
    views.stage.restart();
    await views.learn();
    for (const reader of READERS) {
      views.stage.reader = reader;
      const consumer = views.consumer(library, { zeros: 1 });
      expect(await consumer.poll()).toMatchObject([{ error: 0, highWatermark: 5n }]);
      expect([consumer.got, views.asked]).toEqual([{ zeros: [2, 4] }, [`${BASE}/0@1`]]);
    }
  });

  it.each([0, 2])("hides the empty topic's answer at offset %i if another replica has just made it", async (offset) => {
    const views = await open(['.x.x.']);
    for (const [index, reader] of READERS.entries()) {
      const name = `new${index}`;
      views.stage.reader = reader;
      await views.putView(name, 'n == 0');
      const consumer = views.consumer(library, { [name]: offset });
      expect(await consumer.poll()).toMatchObject([SILENT]);
      expect(await consumer.polls(1)).toEqual({ [name]: [0, 2, 4].filter((one) => one >= offset) });
    }
  });

  it("hides the empty topic's answer while the catalog is down, even if this replica doesn't know the view", async () => {
    const views = await open(['.x.x.']);
    views.stage.reader = EVERYTHING;
    await views.putView('new', 'n == 0');
    const mend = views.stage.breakCatalog();
    const consumer = views.consumer(library, { new: 2, ones: 2 });
    for (let round = 0; round < 2; round++) expect(await consumer.poll()).toMatchObject([SILENT, SILENT]);
    expect(views.asked, 'the broker is not asked again at once').toEqual([]);
    expect(await views.stage.counted('kafka_withheld_total')).toEqual({ catalog_unavailable: 2 });
    mend();
    views.stage.endPauses();
    expect(await consumer.polls(3)).toEqual({ new: [2, 4], ones: [3] });
  });

  it('delivers nothing once it is paused or deleted, even while the broker waits', async () => {
    const views = await open(['.x.x.']);
    const { stage } = views;
    const consumer = views.consumer(library, { ones: 2 });
    stage.whileBrokerWaits = () => stage.scene.done({ kind: 'set_view_paused', ...ONES, paused: true });
    for (let round = 0; round < 2; round++) expect(await consumer.poll()).toMatchObject([SILENT]);
    stage.whileBrokerWaits = () => undefined;
    await stage.scene.done({ kind: 'set_view_paused', ...ONES, paused: false });
    expect(await consumer.polls(2)).toEqual({ ones: [3] });
    await stage.scene.done({ kind: 'delete_view', ...ONES });
    for (let round = 0; round < 2; round++) expect(await consumer.poll()).toMatchObject([SILENT]);
    expect(stage.warnings).toEqual([0, 1].map(() => ({ client_id: 'till', view: 'ones' })));
  });

  it.each([1, 9])('gets nothing from a new topic that has the name of its base, at offset %i', async (offset) => {
    const views = await open(['.'.repeat(9)]);
    views.createTopic(BASE, ['xxx']);
    expect(await views.consumer(library, { ones: offset }).poll()).toMatchObject([SILENT]);
    expect(await views.stage.counted('kafka_withheld_total')).toEqual({ base_replaced: 1 });
  });

  it('stays the view if its empty topic is created again', async () => {
    const views = await open(['.x.x.']);
    views.stage.reader = EVERYTHING;
    views.createTopic('ones', []);
    expect(await views.consumer(library, { ones: 2 }).polls(1)).toEqual({ ones: [3] });
  });

  it('has the filter that it was given while the broker waited', async () => {
    const views = await open(['.x.x.']);
    views.stage.whileBrokerWaits = () => views.putView('ones', 'n == 0');
    expect(await views.consumer(library, { ones: 0 }).polls(1)).toEqual({ ones: [0, 2, 4] });
  });
});

describe('a view', () => {
  it.each([
    { error: 6, tags: [{ tag: 1, bytes: Buffer.from('000000020000000900', 'hex') }] },
    { error: 0, tags: [{ tag: 0, bytes: Buffer.from('00000001000000000000000200', 'hex') }] },
    { error: 0, preferredReplica: 2 },
    { error: 1 },
  ])("has its base's error, leader, diverging epoch or preferred replica: %#", async (more) => {
    const views = await open(['.x']);
    views.stage.more = more;
    const consumer = views.consumer(JAVA, { ones: 2, zeros: 2 });
    consumer.partition = { leaderEpoch: 7, lastFetchedEpoch: 6 };
    expect(await consumer.poll()).toMatchObject([more, more]);
    expect(partitionsOf(views.stage.forwarded.at(-1)!)).toMatchObject([consumer.partition]);
  });

  it('stops at a fault until that is skipped, and no other view or group skips it', async () => {
    const views = await open(['x!x']);
    const { stage } = views;
    const consumer = views.consumer(JAVA, { ones: 0, zeros: 0 });
    expect(await consumer.polls(2)).toEqual({ ones: [0], zeros: [] });
    const record = { partition_id: 0, offset: 1 };
    await stage.scene.catalog.progress.skipInProxy(viewKey(GROUP.stream, 'ones'), record, () => undefined);
    stage.endPauses();
    await consumer.polls(1);
    expect(consumer.positions).toEqual({ ones: 3, zeros: 1 });
  });

  it('stays stuck at its first fault while other readers get later records, so that it can be skipped', async () => {
    const views = await open(['x!x', 'x!', 'xx']);
    const { stage } = views;
    const [first, second, ahead] = [0, 3, 5].map((ones) => views.consumer(JAVA, { ones }));
    for (let round = 0; round < 3; round++) {
      stage.endPauses();
      views.log().write('x');
      for (const consumer of [first, second, ahead]) await consumer!.poll();
    }
    expect(stage.events.map(({ fault, isStuck }) => [fault.offset, isStuck])).toEqual([[1, true]]);
    const record = { partition_id: 0, offset: 1 };
    await stage.scene.catalog.progress.skipInProxy(viewKey(GROUP.stream, 'ones'), record, () => undefined);
    stage.endPauses();
    expect(await first!.polls(1)).toEqual({ ones: [0, 2, 3] });
    expect(stage.events.at(-1)).toMatchObject({ fault: { offset: 4 }, isStuck: true });
  });

  it('is no longer stuck once its reader has left the fault, and a later record is fetched', async () => {
    const views = await open(['x!x']);
    await views.consumer(JAVA, { ones: 0 }).poll();
    for (let waitedMs = 0; waitedMs < VIEW_STOP_HELD_MS; waitedMs += PAUSE_MS) views.stage.endPauses();
    await views.consumer(JAVA, { ones: 2 }).poll();
    const { faults } = (await views.stage.scene.catalog.progress.of(viewKey(GROUP.stream, 'ones')))!;
    expect(faults.get(0)).toMatchObject({ fault: { offset: 1 }, isStuck: false });
  });

  it("passes a broken record that can't match, unless it validates all, and forgets the stop in between", async () => {
    const views = await open([]);
    const [safe, broken] = [{ value: '{"mode":"safe"}' }, { value: '{"mode":' }];
    views.log().append(kafkaBatch({ records: [safe, broken, safe] }));
    const change = async (filter: Parameters<ViewStage['putView']>[1]) => {
      await views.putView('ones', filter);
      await views.learn();
      views.stage.endPauses();
      return (await views.stage.scene.catalog.progress.proxyStops(viewKey(GROUP.stream, 'ones'))).stuck;
    };
    await change('mode == "safe"');
    const consumer = views.consumer(JAVA, { ones: 0 });
    expect(await consumer.polls(2)).toEqual({ ones: [0] });
    await change(savedOf('mode == "safe"'));
    expect(await consumer.polls(1)).toEqual({ ones: [0, 2] });
    expect(await change('mode == "safe"')).toEqual([]);
  });

  it("doesn't hold a read_committed reader at an aborted record that stops another", async () => {
    const views = await open([]);
    views.log().append(batchOf('!', { producerId: 7n, attributes: 0x10 }));
    views.log().write('x');
    views.stage.more = { aborted: [{ producerId: 7n, firstOffset: 0 }] };
    const [stuck, committed] = [views.consumer(JAVA, { ones: 0 }), views.consumer(JAVA, { ones: 0 })];
    committed.request = { isCommitted: true };
    expect([await stuck.polls(1), await committed.polls(1)]).toEqual([{ ones: [] }, { ones: [1] }]);
  });

  it('shares a pass with other views and with the groups of its base', async () => {
    const views = await open(['.x']);
    const { stage } = views;
    stage.reader = { is: 'group', group: GROUP.group };
    const consumers = ['zeros', 'ones', BASE].map((name) => views.consumer(JAVA, { [name]: 0 }));
    for (const consumer of consumers) await consumer.poll();
    views.log().write('x.');
    const before = stage.filtering.tasks.length;
    for (const consumer of consumers) await consumer.poll();
    expect(consumers.map(({ got }) => got)).toEqual([{ zeros: [0, 3] }, { ones: [1, 2] }, { [BASE]: [1, 2] }]);
    expect(stage.filtering.tasks.length - before).toBe(1);
  });

  it('asks for schemas under its base', async () => {
    const registry = new FakeRegistry();
    registry.ids.add(7);
    const answer = vi.spyOn(registry, 'answer');
    const views = ViewStage.before(await FetchStage.open(undefined, '', new FilterStage({}, registry)), ['7.']);
    await views.putView('ones', 'n == 1');
    expect(await views.consumer(JAVA, { ones: 0 }).polls(2)).toEqual({ ones: [0] });
    expect(answer.mock.calls.map(([, topic]) => topic)).toEqual([BASE]);
  });

  it('is refused to a share group, which acquires nothing', async () => {
    const views = await open(['.x']);
    const request = { group: 'workers', topics: [{ id: views.topics.get('ones')!.id, partitions: [{}] }] };
    const reply = await views.stage.send({ kind: 'ShareFetch', version: 2 }, request, () => []);
    expect([partitionsOf(reply), views.asked]).toMatchObject([[{ error: 17 }], []]);
    expect(views.stage.warnings).toEqual([{ client_id: 'till', view: 'ones' }]);
    expect(await views.stage.counted('kafka_withheld_total')).toEqual({ view_in_share_group: 1 });
  });
});

describe('a view that hides fields', () => {
  async function openHiding(): Promise<ViewStage> {
    const views = await ViewStage.open(['.x']);
    const filter = { dialect: 'cel', filter_text: 'n == 1', hide: ['n'], validate: 'candidates' as const };
    await views.putView('ones', views.stage.filtering.group(filter).definition!);
    await views.learn();
    expect(await views.consumer(JAVA, { ones: 0 }).polls(1)).toEqual({ ones: [1] });
    return views;
  }

  it("doesn't lend its filter to a client in kafka.clients, although that filter is planned already", async () => {
    const views = await openHiding();
    const [own] = await views.stage.scene.catalog.listFilters({ page_size: 1, owner: viewKey(GROUP.stream, 'ones') });
    views.stage.reader = { is: 'named', filter: own!.name };
    expect(await views.consumer(JAVA, { [BASE]: 0 }).polls(1)).toEqual({ [BASE]: [] });
    expect(views.stage.warnings).toMatchObject([{ filter: own!.name, code: 'conflict' }]);
  });

  it('gives a share group nothing', async () => {
    const views = await openHiding();
    const request = { group: 'workers', topics: [{ id: views.topics.get('ones')!.id, partitions: [{}] }] };
    const reply = await views.stage.send({ kind: 'ShareFetch', version: 2 }, request, () => []);
    expect(partitionsOf(reply)).toMatchObject([{ error: 17, records: Buffer.of() }]);
  });
});

describe('a base and its views in one Fetch', () => {
  const waits = ({ stage }: ViewStage): number[] =>
    stage.forwarded.map(({ waitMs, bytesMin }) => (bytesMin > 0 ? waitMs : 0));

  it('are asked for once at the same offset', async () => {
    const views = await open(['.x']);
    views.stage.reader = EVERYTHING;
    const consumer = views.consumer(JAVA, { ones: 0, [BASE]: 0, zeros: 0 });
    expect(await consumer.polls(1)).toEqual({ ones: [1], [BASE]: [0, 1], zeros: [0] });
    expect(views.asked).toEqual([`${BASE}/0@0`]);
  });

  it('share one pass there', async () => {
    const views = await open(['.x']);
    const { tasks } = views.stage.filtering;
    const consumer = views.consumer(JAVA, { ones: 0, zeros: 0 });
    await consumer.poll();
    views.log().write('x.');
    const before = tasks.length;
    expect(await consumer.polls(1)).toEqual({ ones: [1, 2], zeros: [0, 3] });
    expect(tasks.slice(before).flatMap(({ jobs }) => jobs.map(({ filters }) => filters.length))).toEqual([2]);
  });

  it('take turns at other offsets, and one at the end makes no other wait', async () => {
    const views = await open(['x', 'x', 'x']);
    views.batchesMax = 1;
    const consumer = views.consumer(JAVA, { zeros: 3, ones: 0 });
    consumer.request = { waitMs: 500, bytesMin: 1 };
    expect(await consumer.polls(7)).toEqual({ zeros: [], ones: [0, 1, 2] });
    // A turn of `ones` may wait, because the broker has records for it and answers at once.
    expect(waits(views)).toEqual([0, 500, 0, 500, 0, 500, 500]);
  });

  it("wait once all have found nothing, so the client doesn't spin", async () => {
    const views = await open(['xx']);
    // An open transaction holds all records back.
    views.stage.more = { lastStableOffset: 0n, records: Buffer.alloc(0) };
    const consumer = views.consumer(JAVA, { ones: 0, zeros: 2 });
    consumer.request = { waitMs: 500, bytesMin: 1, isCommitted: true };
    await consumer.polls(4);
    expect(waits(views)).toEqual([0, 500, 500, 500]);
  });

  it('keep their right to exceed the limit while others have their turn', async () => {
    const views = await open(Array(4).fill('x'), Array(8).fill('x'));
    views.stage.roomBytes = 10;
    const consumer = views.consumer(JAVA, { 'ones/1': 0, ones: 0, zeros: 4 });
    expect((await consumer.polls(6))['ones']).not.toEqual([]);
  });
});

it('serves a partition whose batch the broker sends only first, while others always exceed their limit', async () => {
  // Each small batch fits the limit only as long as it is compressed.
  const records = [{ value: JSON.stringify({ n: 1, text: 'a'.repeat(2000) }) }];
  const views = await open([], [], ['x'.repeat(100)]);
  for (let baseOffset = 0; baseOffset < 12; baseOffset++) {
    const small = kafkaBatch({ baseOffset, records, codec: [1, (bytes) => gzipSync(bytes)] });
    for (const partition of [0, 1]) views.log(partition).append(small);
  }
  const keys = ['ones', 'ones/1', 'ones/2'];
  const consumer = views.consumer(JAVA, Object.fromEntries(keys.map((key) => [key, 0])));
  consumer.partition = { bytesMax: 500 };
  // Like librdkafka, it lets another partition lead each request.
  for (let round = 0; round < 6; round++) await consumer.poll([...keys.slice(round % 3), ...keys.slice(0, round % 3)]);
  for (const key of keys) expect(consumer.positions[key], key).toBeGreaterThan(1);
});

describe('a reader whose group is not known', () => {
  async function withPlainTopic(reader: Reader): Promise<ViewStage> {
    const views = await open(['.x']);
    views.createTopic('plain', ['.x']);
    views.stage.reader = reader;
    return views;
  }

  it('reads the topics without a filter, and is named for the others', async () => {
    const views = await withPlainTopic({ is: 'unknown' });
    const consumer = views.consumer(JAVA, { [BASE]: 0, plain: 0 });
    expect(await consumer.poll()).toMatchObject([SILENT, { error: 0 }]);
    expect(consumer.got).toEqual({ [BASE]: [], plain: [0, 1] });
    expect(views.stage.warnings).toEqual([{ client_id: 'till', topic: BASE }]);
    expect(views.stage.proxyState.unknownReaders.list()).toEqual([{ client_id: 'till', topic: BASE }]);
    await views.stage.scene.done({ kind: 'release', group: GROUP });
    expect(await consumer.polls(2)).toEqual({ [BASE]: [0, 1], plain: [0, 1] });
  });

  it('gets INVALID_GROUP_ID for two groups only where a group has a filter', async () => {
    const views = await withPlainTopic(UNCLEAR);
    const consumer = views.consumer(JAVA, { [BASE]: 0, plain: 0, ones: 0 });
    expect((await consumer.poll()).map(({ error }) => error)).toEqual([24, 0, 0]);
    expect(consumer.got).toEqual({ [BASE]: [], plain: [0, 1], ones: [1] });
  });

  it('gets nothing if a group is given a filter while the broker waits', async () => {
    const views = await withPlainTopic({ is: 'unknown' });
    const { scene } = views.stage;
    const group = { ...GROUP, topic: 'plain' };
    await scene.createGroup(group);
    views.stage.whileBrokerWaits = () => scene.done({ kind: 'bind', group, filter_id: 1, revision: 1 });
    expect(await views.consumer(JAVA, { plain: 0 }).poll()).toMatchObject([SILENT]);
  });

  it('waits while the catalog is down, and with `kafka.require_filter`', async () => {
    const views = await withPlainTopic({ is: 'unknown' });
    const consumer = views.consumer(JAVA, { plain: 0 });
    const mend = views.stage.breakCatalog();
    expect(await consumer.poll()).toMatchObject([SILENT]);
    mend();
    views.stage.require_filter = true;
    views.stage.restart();
    for (let round = 0; round < 2; round++) expect(await consumer.poll()).toMatchObject([SILENT]);
  });
});

describe('a client in `kafka.clients`', () => {
  it.each<Reader>([
    { is: 'unknown', otherwise: 'ones' },
    { is: 'group', group: 'other', otherwise: 'ones' },
  ])("gets its pattern's filter where it would get everything: %j", async (reader) => {
    const views = await open(['.x']);
    views.createTopic('plain', ['.x']);
    views.stage.reader = reader;
    expect(await views.consumer(JAVA, { plain: 0, zeros: 0 }).polls(1)).toEqual({ plain: [1], zeros: [0] });
  });

  it('without a filter reads on while the catalog is down, and learns of a new leader', async () => {
    const views = await open(['.x'], []);
    views.stage.reader = EVERYTHING;
    views.stage.breakCatalog();
    const consumer = views.consumer(JAVA, { [BASE]: 0, [`${BASE}/1`]: 0 });
    expect(await consumer.poll()).toMatchObject([{ highWatermark: 2n }, { highWatermark: 0n }]);
    expect(consumer.got[BASE]).toEqual([0, 1]);
    views.stage.more = { error: 6, highWatermark: -1n };
    expect(await consumer.poll()).toMatchObject([{ error: 6 }, { error: 6 }]);
  });
});
