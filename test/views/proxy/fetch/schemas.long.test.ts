/** Fetches whose records name schemas that only the registry has (docs/contract/kafka-progress.md). */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { SCHEMA_WAIT_MS } from '../../../../src/core/limits/fetch-filter-limits.js';
import type { FaultPolicy } from '../../../../src/engine/filter/ir.js';
import { GROUP } from '../../../support/catalog/catalog-scene.js';
import { FakeRegistry, FilterStage, recordsOf } from '../../../support/kafka/fetch-filter-stage.js';
import { offsetsIn } from '../../../support/kafka/kafkajs-batches.js';
import { batchOf, FetchStage, savedOf, share } from './stage.js';

function withRegistry(...ids: number[]) {
  const registry = new FakeRegistry();
  for (const id of ids) registry.ids.add(id);
  const filtering = new FilterStage({}, registry);
  const open = (policy?: FaultPolicy) => FetchStage.open(savedOf('n == 1', policy), '', filtering);
  return { registry, filtering, open };
}

/** Lets a pause end, and a question that was asked meanwhile get its answer. */
async function later<Result>(stage: FetchStage, fetch: () => Promise<Result>): Promise<Result> {
  stage.endPauses();
  const result = await fetch();
  await new Promise(setImmediate);
  return result;
}

describe('a fetch', () => {
  it('gets all its matches at once if the registry is quick', async () => {
    const stage = await withRegistry(1, 2, 3).open();
    stage.logs = [batchOf('x1.21x3')];
    expect(await stage.read(0)).toEqual([[0, 1, 3, 4, 5, 6]]);
    expect([stage.warnings, await stage.counted('kafka_withheld_total')]).toEqual([[], {}]);
    expect(stage.metrics.fetches.ofGroup(GROUP)).toMatchObject({ records_examined: 7 });
  });

  it.each(['stop', 'drop', 'pass'] as const)(
    'waits only in one partition during an outage, with %s',
    async (policy) => {
      const { registry, open } = withRegistry(7);
      const stage = await open(policy);
      registry.isDown = true;
      stage.logs = [batchOf('x.7x'), batchOf('.x')];
      expect(await stage.read(0, 0)).toEqual([[0], [1]]);
      for (let round = 0; round < 3; round++) expect(await later(stage, () => stage.read(2, 0))).toEqual([[], [1]]);
      const wait = { partition_id: 0, offset: 2, reason: 'schema_pending', schema_id: 7 };
      expect(await stage.status()).toMatchObject({ stuck: false, waiting: [wait] });
      expect(stage.warnings).toMatchObject([{ ...wait, group: GROUP.group, detail: 'The schema registry is down.' }]);
      expect(await stage.counted('kafka_withheld_total')).toEqual({ schema_pending: 4 });
      registry.isDown = false;
      await later(stage, () => stage.read(2));
      expect(await later(stage, () => stage.read(2))).toEqual([[2, 3]]);
      expect(await stage.status()).not.toHaveProperty('waiting');
      expect([stage.events, await stage.counted('records_left_out_total')]).toEqual([[], {}]);
    },
  );

  it.each(['stop', 'drop'] as const)('stops at an unknown schema until it is registered, with %s', async (policy) => {
    const { registry, open } = withRegistry();
    const stage = await open(policy);
    stage.logs = [batchOf('x7x')];
    expect(await stage.read(0)).toEqual([[0]]);
    const fault = {
      offset: 1,
      reason: 'unknown_schema',
      schema_id: 7,
      detail: expect.any(String),
      cause: 'not_in_registry',
    };
    expect(await stage.status()).toMatchObject({ partitions: [{ stuck: true, last_fault: fault }] });
    expect(stage.events).toMatchObject([{ fault }]);
    registry.ids.add(7);
    await later(stage, () => stage.read(1));
    expect(await later(stage, () => stage.read(1))).toEqual([[1, 2]]);
    expect(await stage.status()).toMatchObject({ stuck: false });
  });

  it('waits for a slow registry only once, and takes a late "no" without asking again', async () => {
    const { registry, filtering } = withRegistry();
    const entry = filtering.group({ dialect: 'cel', filter_text: 'n == 1', fault_policy: 'pass' });
    const fetch = (from: number) => filtering.filter({ entry, from, records: batchOf('x7x') });
    let answer!: (value?: unknown) => void;
    registry.delay = new Promise((resolve) => (answer = resolve));
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    const asked = new Promise((resolve) => (filtering.onTask = () => resolve(undefined)));
    const first = fetch(0);
    await asked;
    await new Promise(setImmediate);
    vi.advanceTimersByTime(SCHEMA_WAIT_MS);
    expect(await first).toMatchObject({ lastOffset: 0, unanswered: { code: 'unavailable' } });
    expect(await fetch(1)).toMatchObject({ lastOffset: 0, unanswered: { code: 'unavailable' } });
    answer();
    await new Promise(setImmediate);
    expect(await fetch(1)).toMatchObject({ lastOffset: 2, counts: { matched: 2, unevaluated: 1 } });
    expect(registry.asked).toEqual([7]);
  });

  it("isn't stopped by another topic's flood", async () => {
    const { registry, filtering } = withRegistry(7);
    registry.flooded = 'garbage';
    const entry = filtering.group('n == 1');
    const all = await filtering.filterAll(
      { entry, topic: 'garbage', records: batchOf('9') },
      { entry, records: batchOf('7') },
    );
    expect(all).toMatchObject([{ fault: { reason: 'unknown_schema' } }, { lastOffset: 0, counts: { matched: 1 } }]);
  });
});

describe('a shared pass', () => {
  async function twoGroups(...filters: Parameters<FilterStage['group']>[0][]) {
    const { registry, filtering } = withRegistry();
    const groups = filters.map((filter) => filtering.group(filter));
    for (const entry of groups) await filtering.filter({ entry, records: batchOf('.') });
    const read = (group: number, pattern: string) =>
      filtering.filter({ entry: groups[group]!, from: 1, records: batchOf(pattern, { baseOffset: 1 }) });
    return { registry, filtering, read };
  }

  it("doesn't make its owner wait for a sharer's schema", async () => {
    const { registry, filtering, read } = await twoGroups('record.offset > 0', 'n == 1');
    expect(await offsetsIn(await read(0, 'x7x'))).toEqual([1, 2, 3]);
    expect([filtering.tasks.at(-1)!.jobs[0]!.filters.length, registry.asked]).toEqual([2, []]);
    registry.ids.add(7);
    expect(await offsetsIn(await read(1, 'x7x'))).toEqual([1, 2, 3]);
  });

  it('keeps no verdict that rests on an unknown schema', async () => {
    const filter = { dialect: 'cel', filter_text: 'n == 2', fault_policy: 'pass' } as const;
    const { registry, read } = await twoGroups(filter, filter);
    expect(await offsetsIn(await read(0, '7x'))).toEqual([1]);
    registry.ids.add(7);
    expect(await offsetsIn(await read(1, '7x'))).toEqual([]);
  });

  it('gives each group its own counts', async () => {
    const dropping = { dialect: 'cel', filter_text: 'n > 0', fault_policy: 'drop' } as const;
    const { filtering, read } = await twoGroups({ ...dropping, fault_policy: 'pass' }, dropping);
    filtering.tasks.length = 0;
    expect((await read(0, '?!x!?')).counts.leftOut).toEqual({ type_mismatch: 2 });
    expect((await read(1, '?!x!?')).counts.leftOut).toEqual({ type_mismatch: 2, malformed: 2 });
    expect(filtering.tasks).toHaveLength(1);
  });

  it('tells each topic its own name', async () => {
    const { filtering } = withRegistry();
    const entry = filtering.group('record.topic != "b"');
    const all = await filtering.filterAll(...['a', 'b', 'c'].map((topic) => ({ entry, topic, records: batchOf('x') })));
    expect(all.map((one) => recordsOf(one).counts.matched)).toEqual([1, 0, 1]);
  });

  it('tells each partition its own number', async () => {
    const { filtering } = withRegistry();
    const entry = filtering.group('record.partition == 1');
    const all = await filtering.filterAll(
      ...[0, 1, 2].map((partition) => ({ entry, partition, records: batchOf('x') })),
    );
    expect(all.map((one) => recordsOf(one).counts.matched)).toEqual([0, 1, 0]);
  });
});

describe('a share group', () => {
  it('loses no delivery to a quick answer', async () => {
    const { fetch } = await share('x7.8', withRegistry(7, 8).open());
    expect(await fetch(0)).toMatchObject({ seen: [[0, 1, 3]], acquired: ['0-3'] });
  });

  it('spends one delivery on an outage', async () => {
    const { registry, open } = withRegistry(7);
    const { stage, broker, fetch } = await share('x.7x', open());
    registry.isDown = true;
    expect(await fetch(0)).toMatchObject({ seen: [[0]], acquired: ['0-1'] });
    for (let epoch = 1; epoch < 7; epoch++) await later(stage, () => fetch(epoch));
    expect(await stage.status()).toMatchObject({ waiting: [{ offset: 2, schema_id: 7 }] });
    registry.isDown = false;
    await later(stage, () => fetch(7));
    expect(broker.deliveries).toBe(1);
    expect(await later(stage, () => fetch(8))).toMatchObject({ acquired: ['0-3'] });
    expect(await stage.status()).not.toHaveProperty('waiting');
  });

  it.each(['unknown', 'not asked for in a flood'])('spends one delivery on a schema that is %s', async (why) => {
    const { registry, open } = withRegistry();
    const { stage, broker, fetch } = await share('x7x', open());
    if (why !== 'unknown') registry.flooded = GROUP.topic;
    expect(await fetch(0)).toMatchObject({ seen: [[0, 2]], acquired: ['0-0', '2-2'] });
    for (let epoch = 1; epoch < 7; epoch++) await later(stage, () => fetch(epoch));
    expect(await stage.status()).toMatchObject({ stuck: true });
    registry.ids.add(7);
    registry.flooded = undefined;
    await later(stage, () => fetch(7));
    expect(broker.deliveries).toBe(1);
    expect(await later(stage, () => fetch(8))).toMatchObject({ acquired: ['0-2'] });
    expect(await stage.status()).toMatchObject({ stuck: false });
  });

  it('says how to go on if it was stuck at an unknown schema before a restart', async () => {
    const { registry, open } = withRegistry();
    const { stage, broker, fetch } = await share('7', open());
    await fetch(0);
    stage.restart();
    registry.ids.add(7);
    await fetch(0);
    expect(broker.deliveries).toBe(1);
    expect(await stage.status()).toMatchObject({ waiting: [{ detail: expect.stringContaining('group reset') }] });
    await stage.scene.done({ kind: 'reset_offset', group: GROUP, partition_id: 0, to: 'earliest' });
    expect(await fetch(1)).toMatchObject({ seen: [[0]] });
  });
});
