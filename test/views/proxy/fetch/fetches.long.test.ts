/** What a client sees in replies to Fetch (docs/contract/kafka-progress.md). */
import { setTimeout } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import { describe, expect, it, vi } from 'vitest';
import { sectionOf } from '../../../docs/pages.js';
import { GROUP, refusalOf } from '../../../support/catalog/catalog-scene.js';
import { FakeRegistry, FilterStage } from '../../../support/kafka/fetch-filter-stage.js';
import { batchOf, FetchStage, partitionsOf, savedOf, seenIn, TOPIC } from './stage.js';

const ALL = [[0, 1, 2, 3, 4]];
const UNCLEAR = { is: 'unclear', groups: ['a', 'b'] } as const;

const VIEW = { stream: GROUP.stream, name: 'ones' };

/** The topic that the stage fetches becomes the view's. */
async function makeView(stage: FetchStage): Promise<void> {
  const topics = { topic: 'base', base_id: 'cd'.repeat(16), topic_id: TOPIC.id };
  await stage.scene.done({ kind: 'put_view', ...VIEW, ...topics, use: { definition: savedOf('n == 1') } });
}

async function endNamedFilter(stage: FetchStage, kind: 'archive' | 'drop'): Promise<void> {
  stage.reader = { is: 'named', filter: 'ones' };
  expect(await stage.read(0)).toEqual([[1, 3]]);
  await stage.scene.done({ kind, filter_id: 1, unused: false });
}

describe('a partition that cannot be filtered', () => {
  const cases: Record<string, (stage: FetchStage) => unknown> = {
    "The group isn't known yet, as after a restart": (stage) => (stage.reader = { is: 'unknown' }),
    'One client id is in two groups': (stage) => (stage.reader = UNCLEAR),
    'The group becomes unclear while the broker waits': async (stage) => {
      stage.whileBrokerWaits = () => (stage.reader = UNCLEAR);
      expect(await stage.read(0)).toEqual([[]]);
    },
    "The topic's id isn't known yet": (stage) => (stage.topicName = undefined),
    'The view is paused': async (stage) => {
      await makeView(stage);
      await stage.scene.done({ kind: 'set_view_paused', ...VIEW, paused: true });
      await stage.policies.kafkaTopics(VIEW.stream);
    },
    'The view is deleted': async (stage) => {
      await makeView(stage);
      await stage.scene.done({ kind: 'delete_view', ...VIEW });
      await stage.policies.kafkaTopics(VIEW.stream);
    },
    "The view's base was deleted, or created again": async (stage) => {
      await makeView(stage);
      await stage.policies.kafkaTopics(VIEW.stream);
      stage.isBaseReplaced = true;
      stage.more = { error: 100 };
    },
    'The catalog fails': (stage) => stage.breakCatalog(),
    "The catalog doesn't answer in time": (stage) => {
      stage.restart({ confirmMsMax: 1, answerMsMax: 1 });
      stage.breakCatalog(() => new Promise(() => undefined));
    },
    'The catalog fails, and the group had no filter': async (stage) => {
      await stage.scene.done({ kind: 'release', group: GROUP });
      expect(await stage.read(0)).toEqual(ALL);
      stage.breakCatalog();
    },
    'With `kafka.require_filter`, the group is not in the catalog': (stage) => {
      stage.require_filter = true;
      stage.restart();
      stage.reader = { is: 'group', group: 'misspelt' };
    },
    'With `kafka.require_filter`, the group has lost its filter': (stage) => {
      stage.require_filter = true;
      stage.restart();
      return stage.scene.done({ kind: 'release', group: GROUP });
    },
    'The revision is paused': (stage) => stage.pause(),
    "The filter can't be compiled": async (stage) => {
      const group = { ...GROUP, group: 'newer' };
      await stage.scene.createGroup(group);
      const definition = { ...savedOf('n == 1'), filter_text: 'n ==' };
      await stage.scene.done({ kind: 'configure_group', group, use: { definition } });
      stage.reader = { is: 'group', group: 'newer' };
    },
    'No worker can run the filter': (stage) => {
      stage.logs = [batchOf('x..x')];
      stage.filtering.onTask = () => true;
    },
    "The workers' queue is full, or gives no turn in time": (stage) => {
      stage.logs = [batchOf('x..x')];
      const refusal = { reason: 'queue_full', retryAfterS: 1 } as const;
      vi.spyOn(stage.filtering.admission.turns, 'take').mockReturnValue({ state: 'refused', refusal });
    },
    "A filter in `kafka.clients` doesn't exist": (stage) => (stage.reader = { is: 'named', filter: 'one' }),
    'A filter in `kafka.clients` is archived': (stage) => endNamedFilter(stage, 'archive'),
    'A filter in `kafka.clients` is dropped': (stage) => endNamedFilter(stage, 'drop'),
    "The schema registry hasn't answered for the next record": (stage) => (stage.logs = [batchOf('7x')]),
    'The next record is a fault, and the policy is `stop`': (stage) => (stage.logs = [batchOf('!x')]),
    'The next batch is damaged': (stage) => (stage.logs = [batchOf('xx').fill(7, 70)]),
  };
  const codes: Record<string, number> = { waits: 0, 'gets `INVALID_GROUP_ID`': 24, 'gets `UNKNOWN_TOPIC_ID`': 100 };
  const rows: [name: string, sees: string, reason: string][] = [
    ["The group isn't known yet, as after a restart", 'waits', 'group_unknown'],
    ['One client id is in two groups', 'gets `INVALID_GROUP_ID`', 'group_unclear'],
    ['The group becomes unclear while the broker waits', 'gets `INVALID_GROUP_ID`', 'group_unclear'],
    ["The topic's id isn't known yet", 'gets `UNKNOWN_TOPIC_ID`', 'topic_unknown'],
    ['The view is paused', 'waits', 'view_paused'],
    ['The view is deleted', 'waits', 'view_deleted'],
    ["The view's base was deleted, or created again", 'waits', 'base_replaced'],
    ['The catalog fails', 'waits', 'catalog_unavailable'],
    ["The catalog doesn't answer in time", 'waits', 'catalog_unavailable'],
    ['The catalog fails, and the group had no filter', 'waits', 'catalog_unavailable'],
    ['With `kafka.require_filter`, the group is not in the catalog', 'waits', 'filter_failed'],
    ['With `kafka.require_filter`, the group has lost its filter', 'waits', 'filter_failed'],
    ['The revision is paused', 'waits', 'revision_disabled'],
    ["The filter can't be compiled", 'waits', 'filter_failed'],
    ['No worker can run the filter', 'waits', 'filter_failed'],
    ["The workers' queue is full, or gives no turn in time", 'waits', 'overloaded'],
    ["A filter in `kafka.clients` doesn't exist", 'waits', 'filter_failed'],
    ['A filter in `kafka.clients` is archived', 'waits', 'filter_failed'],
    ['A filter in `kafka.clients` is dropped', 'waits', 'filter_failed'],
    ["The schema registry hasn't answered for the next record", 'waits', 'schema_pending'],
    ['The next record is a fault, and the policy is `stop`', 'waits', 'stuck'],
    ['The next batch is damaged', 'waits', 'stuck'],
  ];

  it('has an outcome for each case', () => expect(rows.map(([name]) => name)).toEqual(Object.keys(cases)));

  it('has a reason that the manual explains', () => {
    const section = sectionOf('docs/contract/kafka-progress.md', 'When a partition waits');
    for (const [, , reason] of rows) expect(section).toContain(`\`${reason}\``);
  });

  it.each(rows)('%s: the client %s', async (name, sees, reason) => {
    const registry = Object.assign(new FakeRegistry(), { isDown: true });
    const stage = await FetchStage.open(
      undefined,
      '',
      reason === 'schema_pending' ? new FilterStage({}, registry) : undefined,
    );
    expect(await stage.read(0)).toEqual([[1, 3]]);
    await cases[name]!(stage);
    for (let round = 0; round < 2; round++) {
      expect(partitionsOf(await stage.fetch([0]))).toMatchObject([{ error: codes[sees], records: Buffer.of() }]);
    }
    expect(partitionsOf(stage.forwarded.at(-1)!), 'the broker is not asked again at once').toEqual([]);
    const counted = (await stage.metrics.snapshot())['winnow_kafka_withheld_total']!.filter(({ value }) => value! > 0);
    expect(counted.map(({ labels }) => labels['reason'])).toEqual([reason]);
    expect(reason === 'stuck' ? stage.events : stage.warnings).toHaveLength(1);
  });
});

describe('which filter applies', () => {
  it("is the group's in every version, whatever its source generation", async () => {
    const stage = await FetchStage.open(undefined, 'g7');
    for (let version = 4; version <= 18; version++) {
      stage.reader = { is: 'unknown' };
      expect(partitionsOf(await stage.fetch([2], {}, version))).toMatchObject([
        { highWatermark: -1n, lastStableOffset: -1n },
      ]);
      stage.reader = { is: 'group', group: GROUP.group };
      expect(await seenIn(await stage.fetch([2], {}, version))).toEqual([[3]]);
    }
    const series = (await stage.metrics.snapshot())['winnow_kafka_group_records_examined_total'];
    expect(series).toEqual([{ labels: GROUP, value: 45 }]);
  });

  it.each([
    { is: 'group', group: 'other' },
    { is: 'named', filter: null },
  ] as const)('is none for %j', async (reader) => {
    const stage = await FetchStage.open();
    stage.reader = reader;
    stage.more = { aborted: [{ producerId: 7n, firstOffset: 0 }], records: Buffer.from(stage.logs[0]!) };
    expect(partitionsOf(await stage.fetch([0], { isCommitted: true }))).toMatchObject([stage.more]);
  });

  it.each([[[GROUP.group]], [['other', GROUP.group]]])(
    'is never that of a mere candidate, as in %j, and the reader is told why it waits',
    async (candidates) => {
      const stage = await FetchStage.open();
      stage.reader = { is: 'group', group: candidates[0]!, candidates };
      expect(await stage.read(0)).toEqual([[]]);
      expect(stage.proxyState.unknownReaders.list()).toEqual([{ client_id: 'till', topic: GROUP.topic }]);
      expect(await stage.counted('kafka_withheld_total')).toEqual({ group_unknown: 1 });
      await stage.scene.done({ kind: 'release', group: GROUP });
      stage.endPauses();
      expect(await stage.read(0)).toEqual(ALL);
    },
  );

  it.each([
    { is: 'group', group: 'a', candidates: ['a'] },
    { ...UNCLEAR, candidates: ['a', 'b'] },
  ] as const)('is none for %j, until a candidate gets a filter while the broker waits', async (reader) => {
    const stage = await FetchStage.open();
    await stage.policies.kafkaTopics(GROUP.stream);
    stage.reader = reader;
    expect(await stage.read(0)).toEqual(ALL);
    const group = { ...GROUP, group: 'a' };
    await stage.scene.createGroup(group, '');
    stage.whileBrokerWaits = () => stage.scene.done({ kind: 'bind', group, filter_id: 1, revision: 1 });
    expect(await stage.read(0)).toEqual([[]]);
  });

  it('is one that was bound while the broker waited', async () => {
    const stage = await FetchStage.open();
    await stage.scene.done({ kind: 'release', group: GROUP });
    expect(await stage.read(0)).toEqual(ALL);
    stage.whileBrokerWaits = () => stage.scene.done({ kind: 'bind', group: GROUP, filter_id: 1, revision: 1 });
    expect(await stage.read(0)).toEqual([[1, 3]]);
  });

  it('is the latest revision for a client without a group', async () => {
    const stage = await FetchStage.open();
    stage.reader = { is: 'named', filter: 'ones' };
    expect(await stage.read(0)).toEqual([[1, 3]]);
    await stage.scene.done({ kind: 'revise', filter_id: 1, expected_revision: 1, definition: savedOf('n == 0') });
    expect(await stage.read(0)).toEqual([[0, 2, 4]]);
  });
});

describe('a reply', () => {
  it("has the broker's errors, and the proxy's addresses", async () => {
    const stage = await FetchStage.open();
    // Tag 1 names the current leader.
    stage.more = { error: 6, tags: [{ tag: 1, bytes: Buffer.from('000000020000000900', 'hex') }] };
    const reply = await stage.fetch([0]);
    expect(partitionsOf(reply)).toMatchObject([{ ...stage.more, records: Buffer.of() }]);
    expect(reply['endpoints']).toEqual([{ nodeId: 2, host: 'proxy', port: 9195, rack: 'r' }]);
  });

  it('ends a session that the client had with the broker', async () => {
    const stage = await FetchStage.open();
    expect(await stage.fetch([], { sessionId: 5, sessionEpoch: 3 })).toMatchObject({ error: 70, topics: [] });
  });

  it('has neither aborted records nor their list', async () => {
    const stage = await FetchStage.open();
    stage.logs = [Buffer.concat([batchOf('x', { producerId: 7n, attributes: 0x10 }), batchOf('x', { baseOffset: 1 })])];
    stage.more = { aborted: [{ producerId: 7n, firstOffset: 0 }] };
    const reply = await stage.fetch([0], { isCommitted: true });
    expect(await seenIn(reply)).toEqual([[1]]);
    expect(partitionsOf(reply)).toMatchObject([{ aborted: [] }]);
  });

  it('shares its limit among partitions whose records grow, and exceeds it only to move on', async () => {
    const stage = await FetchStage.open();
    stage.logs = [0, 1].map(() => batchOf('x'.repeat(200), { codec: [1, gzipSync] }));
    const sizes = partitionsOf(await stage.fetch([0, 0], { bytesMax: 2000 })).map(({ records }) => records.length);
    expect(sizes.map((size) => size > 800 && size <= 1000)).toEqual([true, true]);
    expect(await seenIn(await stage.fetch([0, 0], { bytesMax: 10 }))).toEqual([[0], []]);
  });

  it('lets partitions take turns to exceed its limit, even if the client keeps their order', async () => {
    const stage = await FetchStage.open();
    stage.logs = [0, 1, 2].map(() => batchOf('xxxxxx'));
    const offsets = [0, 0, 0];
    for (let round = 0; round < 6; round++) {
      const seen = await seenIn(await stage.fetch(offsets, { bytesMax: 10 }));
      for (const [partition, got] of seen.entries()) offsets[partition]! += (got as number[]).length;
    }
    expect(offsets).toEqual([2, 2, 2]);
  });

  it('has a limit even if the client asks for 2 GiB', async () => {
    const stage = await FetchStage.open();
    const filter = vi.spyOn(stage.filtering.fetchFilter, 'filter');
    const topics = [{ ...TOPIC, partitions: [{ bytesMax: 2 ** 31 - 1 }] }];
    await stage.fetch([], { topics, bytesMax: 2 ** 31 - 1 });
    expect(filter.mock.lastCall![0][0]!.bytesMax).toBe(64 * 2 ** 20);
    filter.mockRestore();
  });

  it('has no more filtered batches than `kafka.buffer_max` has room for, but for one record', async () => {
    const stage = await FetchStage.open();
    stage.logs = [0, 1].map(() => batchOf('x'.repeat(200), { codec: [1, gzipSync] }));
    stage.roomBytes = 2000;
    const sizes = partitionsOf(await stage.fetch([0, 0])).map(({ records }) => records.length);
    expect(sizes.map((size) => size > 800 && size <= 1000)).toEqual([true, true]);
    stage.roomBytes = 10;
    expect(await stage.read(0, 0)).toEqual([[0], []]);
  });

  it('is not sent at once if all partitions wait', async () => {
    const stage = await FetchStage.open();
    stage.reader = { is: 'unknown' };
    let isSent = false;
    const sent = stage.fetch([0], { waitMs: 100 }).then(() => (isSent = true));
    // Timers fire in the order in which they are due, however busy the machine is.
    await setTimeout(1);
    expect([stage.forwarded.length, isSent]).toEqual([1, false]);
    await sent;
  });
});

describe('a fault', () => {
  it('stops only its partition, until exactly that record is skipped', async () => {
    const stage = await FetchStage.open();
    stage.logs = [batchOf('x.!x!x'), batchOf('xx')];
    expect(await stage.read(0, 0)).toEqual([[0], [0, 1]]);
    expect(await stage.read(2, 1)).toEqual([[], [1]]);
    expect(await refusalOf(stage.skip(4))).toMatchObject({ code: 'conflict' });
    expect([await stage.skip(2), await stage.skip(2)]).toEqual([true, false]);
    stage.endPauses();
    expect(await stage.read(2)).toEqual([[3]]);
    await stage.skip(4);
    stage.restart();
    expect(await stage.read(0)).toEqual([[0, 3, 5]]);
    expect(stage.events.filter(({ isStuck }) => isStuck).map(({ fault }) => fault.offset)).toEqual([2, 4]);
    expect(await stage.scene.catalog.offsets(GROUP)).toEqual(new Map());
  });

  it("doesn't starve another partition if the broker fills each reply from the first, and pauses run out", async () => {
    const stage = await FetchStage.open();
    const logs = [batchOf('!'), batchOf('!'), batchOf('x')];
    const topics = [{ ...TOPIC, partitions: logs.map((_, index) => ({ index })) }];
    const filled: number[] = [];
    for (let round = 0; round < 4; round++) {
      await stage.exchange('Fetch', 17, { topics }, (asked) => {
        const { index } = partitionsOf(asked)[0]!;
        filled.push(index);
        return [{ index, records: logs[index] }];
      });
      stage.endPauses();
    }
    expect(filled).toEqual([0, 1, 2, 0]);
  });

  it('ends when the client reads behind it, not by a stored offset', async () => {
    const stage = await FetchStage.open();
    const { catalog } = stage.scene;
    await catalog.acknowledge(await stage.scene.page(), () => undefined);
    stage.logs = [batchOf('!x')];
    expect(await stage.read(0)).toEqual([[]]);
    expect((await catalog.progress.proxyStops(GROUP)).stuck).toMatchObject([{ offset: 0, reason: 'malformed' }]);
    stage.restart();
    expect(await stage.read(1)).toEqual([[1]]);
    expect((await catalog.progress.proxyStops(GROUP)).stuck).toEqual([]);
  });

  it("can't be skipped if it is damage", async () => {
    const stage = await FetchStage.open();
    stage.logs = [batchOf('xx').fill(7, 70)];
    await stage.read(0);
    expect(await refusalOf(stage.skip(0))).toMatchObject({ code: 'source_corrupt' });
  });
});
