/** The fetch filter's replies at their edges, its tasks, and what groups do and don't share. */
import { gzipSync } from 'node:zlib';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { refuse } from '../../../../src/core/error-codes.js';
import {
  SHARING_PAUSE_MS,
  FETCH_FILTER_MS_MAX,
  FETCH_FILTER_BACKOFF_MS_MIN,
} from '../../../../src/core/limits/fetch-filter-limits.js';
import { FilterRun } from '../../../../src/views/proxy/passes/filter-run.js';
import { FetchedSchemas } from '../../../../src/server/run/fetched-schemas.js';
import { acquire } from '../../../../src/server/run/acquire.js';
import type { ResolvedEntry } from '../../../../src/engine/scan/plan/plan-resolved.js';
import { planSchemas } from '../../../../src/engine/scan/plan/plan-schemas.js';
import { kafkaBatch, type KafkaBatchInput, kafkaMessage, sealBatch } from '../../../support/kafka/kafka-writer.js';
import { offsetsIn, readBatches } from '../../../support/kafka/kafkajs-batches.js';
import { SteppingClock, WIDE_BOUNDS } from '../../../support/scan/scan-harness.js';
import { fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import { Seeded } from '../../../support/random/seeded.js';
import {
  type Asked,
  FakeRegistry,
  KEPT_BYTES_MAX,
  LOST,
  requestOf,
  recordsOf,
  STAYS,
  FilterStage,
} from '../../../support/kafka/fetch-filter-stage.js';

/** A record `{"n":…}` for each digit. An `x` makes one that isn't JSON. */
function batch(baseOffset: number, digits: string, more: Partial<KafkaBatchInput> = {}): Uint8Array {
  return kafkaBatch({ baseOffset, records: [...digits].map((digit) => ({ value: `{"n":${digit}}` })), ...more });
}

function filterOnes(batches: Uint8Array[], asked: Partial<Asked> = {}) {
  const stage = new FilterStage();
  return stage.filter({ entry: stage.group('n == 1'), records: Buffer.concat(batches), ...asked });
}

describe('a reply', () => {
  test('without matches is one COMMIT marker at the last offset', async () => {
    const { records } = await filterOnes([batch(0, '00'), batch(2, '', { lastOffset: 9 })]);
    expect(records).toHaveLength(78);
    expect(await readBatches(records)).toMatchObject([
      { attributes: 48, records: [{ offset: 9, key: '\0\0\0\u0001' }] },
    ]);
  });

  test('is empty if the only batch is cut', async () => {
    const filtered = await filterOnes([batch(5, '11').subarray(0, 70)], { from: 5 });
    expect([filtered.records.length, filtered.lastOffset, filtered.damage]).toEqual([0, 4, undefined]);
  });

  test('ends before a fault, but not one below the fetch offset, and skips only faults', async () => {
    const filtered = await filterOnes([batch(0, 'x1x10x1')], { from: 1, skips: [2, 3] });
    expect(await offsetsIn(filtered)).toEqual([1, 3]);
    expect(filtered).toMatchObject({ lastOffset: 4, fault: { offset: 5, reason: 'malformed' } });
    expect(filtered.counts).toMatchObject({ examined: 4, matched: 2, dropped: 1 });
  });

  test('for a share group has only acquired records, and no marker', async () => {
    const acquired = [
      { first: 1, last: 1 },
      { first: 4, last: 6 },
    ];
    const filtered = await filterOnes([batch(0, '11x10101')], { from: 1, acquired });
    expect(await readBatches(filtered.records)).toMatchObject([{ records: [{ offset: 1 }, { offset: 5 }] }]);
    expect(filtered.counts.examined).toBe(4);
  });

  test.each([
    ['checksum', batch(2, '11').fill(7, 70, 71)],
    ['length', batch(2, '11').fill(0, 8, 12)],
    ['order', batch(1, '11')],
    ['compressed', batch(2, '11', { attributes: 1 })],
  ])('ends before damage: %s', async (damage, damaged) => {
    for (const recordsMax of [2, 100]) {
      const stage = new FilterStage({ bounds: { ...WIDE_BOUNDS, recordsMax } });
      const records = Buffer.concat([batch(0, '10'), damaged, batch(4, '1')]);
      const filtered = await stage.filter({ entry: stage.group('n == 1'), records });
      expect([await offsetsIn(filtered), filtered.lastOffset, filtered.damage]).toEqual([[0], 1, damage]);
    }
  });

  test('keeps the offsets of old messages that are too far apart for one batch', async () => {
    const set = Buffer.concat([0, 2 ** 32].map((offset) => kafkaMessage(0, offset, { value: '{"n":1}' })));
    expect(await offsetsIn(await filterOnes([kafkaMessage(0, 2 ** 32, { value: gzipSync(set) }, 1)]))).toEqual([
      0,
      2 ** 32,
    ]);
  });

  test('is well formed whatever bytes were fetched', async () => {
    const random = new Seeded(fuzzSeed(1));
    const stage = new FilterStage({ bounds: { ...WIDE_BOUNDS, recordsMax: 3 } });
    const entry = stage.group('n == 1');
    for (let round = 0; round < fuzzScale(500); round += 1) {
      const batches = [batch(0, '101'), batch(3, '01'), batch(5, '10')];
      const changed = random.pick(batches);
      changed[random.below(changed.length)] = random.pick([0, 1, 0x7f, 0xff, random.below(256)]);
      sealBatch(changed);
      const filtered = await stage.filter({ entry, records: Buffer.concat(batches), compression: 'auto' });
      expect((await readBatches(filtered.records)).at(-1)?.lastOffset ?? -1).toBe(filtered.lastOffset);
    }
  });
});

describe('tasks', () => {
  const records = batch(0, '1'.repeat(10));
  const inPairs = () => new FilterStage({ bounds: { ...WIDE_BOUNDS, recordsMax: 2 } });

  test('small partitions travel in one task', async () => {
    const stage = new FilterStage();
    const entry = stage.group('n == 1');
    const all = await stage.filterAll(...[0, 1, 2].map((partition) => ({ entry, records, partition })));
    expect(all.map((one) => recordsOf(one).counts.matched)).toEqual([10, 10, 10]);
    expect(stage.tasks).toHaveLength(1);
  });

  test('a scan does not wait behind 400 fetches, and none of them is refused', async () => {
    const stage = new FilterStage();
    const entry = stage.group('n == 1');
    const fetches = Array.from({ length: 400 }, (_, partition) => stage.filter({ entry, records, partition }));
    await fetches[0];
    const before = stage.tasks.length;
    const turn = await acquire(
      stage.admission.turns,
      { shard: 'a', units: 1, deadlineAtMs: Infinity },
      stage.clock,
      STAYS,
    );
    expect(turn).toHaveProperty('permit');
    expect(stage.tasks.length - before).toBeLessThanOrEqual(2);
    await Promise.all(fetches);
  });

  test('a late fetch is answered with some progress in every partition', async () => {
    const stage = inPairs();
    const entry = stage.group('n == 1');
    stage.onTask = () => void (stage.clock.ms += FETCH_FILTER_MS_MAX);
    const all = await stage.filterAll({ entry, records }, { entry, records, partition: 1 });
    expect(all).toMatchObject([{ lastOffset: 1 }, { lastOffset: 1 }]);
  });

  test('a client that is gone gets no further task', async () => {
    const stage = inPairs();
    const disconnected = new AbortController();
    stage.onTask = () => disconnected.abort();
    await stage.fetchFilter.filter([requestOf({ entry: stage.group('n == 1'), records })], disconnected.signal);
    expect(stage.tasks).toHaveLength(1);
  });

  test('a partition that keeps losing its worker rests, and the others go on', async () => {
    const stage = new FilterStage();
    const entry = stage.group('n == 1');
    const fetch = () => stage.filterAll({ entry, records, from: 3 }, { entry, records, partition: 1 });
    let losses = 0;
    stage.onTask = ({ jobs }) => jobs.some(({ from }) => from === 3) && (losses += 1) > 0;
    for (let round = 0; round < 10; round += 1)
      expect(await fetch()).toMatchObject([{ problem: LOST }, { lastOffset: 9 }]);
    expect(losses).toBe(3);
    stage.onTask = () => false;
    stage.clock.ms += FETCH_FILTER_BACKOFF_MS_MIN;
    expect(await fetch()).toMatchObject([{ lastOffset: 9 }, { lastOffset: 9 }]);
  });
});

test('a filter runs once the registry gives its schema, and judges nothing before', async () => {
  const schema = JSON.stringify({ type: 'record', name: 'r', fields: [{ name: 'n', type: 'int' }] });
  const schemas = [{ id: 7, source: { kind: 'avro', schema } } as const];
  const answers = [
    () => refuse('unavailable', 'Down.'),
    () => undefined,
    () => ({ ...planSchemas(schemas)[0]!, isFetched: true as const }),
  ];
  const stage = new FilterStage({
    fetched: new FetchedSchemas(
      Object.assign(new FakeRegistry(), { lookUp: async () => answers.shift()!() }),
      [],
      new SteppingClock(0),
    ),
  });
  const entry = stage.group({ dialect: 'cel', filter_text: 'n == 1', codec: 'avro', schema_refs: [7], schemas });
  const records = kafkaBatch({ records: [0, 1].map((n) => ({ value: Uint8Array.of(0, 0, 0, 0, 7, 2 * n) })) });
  expect(await stage.filterAll({ entry, records })).toMatchObject([{ problem: { code: 'unavailable' } }]);
  expect((await stage.filterAll({ entry, records }))[0]).toHaveProperty('problem');
  expect(await offsetsIn(await stage.filter({ entry, records }))).toEqual([1]);
});

/** Groups that have each read offset 0, and so are expected at 1. */
async function atTheEnd(...filters: Parameters<FilterStage['group']>[0][]) {
  const stage = new FilterStage();
  const groups = filters.map((filter) => stage.group(filter));
  for (const entry of groups) await stage.filter({ entry, records: batch(0, '0') });
  stage.tasks.length = 0;
  const read = async (group: number, from: number, batches: Uint8Array[], asked: Partial<Asked> = {}) =>
    offsetsIn(await stage.filter({ entry: groups[group]!, from, records: Buffer.concat(batches), ...asked }));
  /** The number of filters in each pass so far. */
  const passes = () => stage.tasks.flatMap(({ jobs }) => jobs.map((job) => job.filters.length));
  return { stage, groups, read, passes };
}

describe('sharing', () => {
  test('groups that fetch at once need one pass, and equal filters run once', async () => {
    const { stage, read, passes } = await atTheEnd('n == 1', 'n == 2', 'n == 2');
    expect(await Promise.all([0, 1, 2].map((group) => read(group, 1, [batch(1, '120')])))).toEqual([[1], [2], [2]]);
    expect([passes(), stage.fetchFilter.memory.bytes]).toEqual([[2], 0]);
  });

  test('each batch is read once if fetches come apart and are cut differently', async () => {
    const { stage, read, passes } = await atTheEnd('n == 1', 'n == 2');
    const log = [1, 3, 5, 7].map((offset) => batch(offset, '12'));
    expect(await read(0, 1, log.slice(0, 2))).toEqual([1, 3]);
    expect(await read(0, 5, log.slice(2, 3))).toEqual([5]);
    stage.clock.ms += 500;
    expect(await read(1, 1, log.slice(0, 1))).toEqual([2]);
    expect(await read(1, 3, log.slice(1))).toEqual([4, 6, 8]);
    expect(await read(0, 7, log.slice(3))).toEqual([7]);
    expect([passes(), stage.fetchFilter.memory.bytes]).toEqual([[2, 2, 2], 0]);
  });

  test('a group that is one large fetch behind still shares', async () => {
    const { read, passes } = await atTheEnd('n == 1', 'n == 2');
    const value = JSON.stringify({ n: 2, text: 'a'.repeat(900_000) });
    const large = (from: number) =>
      [0, 1, 2, 3, 4, 5].map((n) => kafkaBatch({ baseOffset: from + n, records: [{ value }] }));
    for (const from of [1, 7]) await read(0, from, large(from));
    expect(new Set(passes())).toEqual(new Set([2]));
  });

  test('a large result is still there for a sharer after the owner has got its own', async () => {
    const { read, passes } = await atTheEnd('n == 1', 'n == 1');
    const log = [
      kafkaBatch({ baseOffset: 1, records: [{ value: JSON.stringify({ n: 1, text: 'a'.repeat(99_000) }) }] }),
    ];
    expect([await read(0, 1, log), await read(1, 1, log), passes()]).toEqual([[1], [1], [1]]);
  });

  test("a reader gets nothing from other bytes, even with the same header and in the owner's reused memory", async () => {
    const { stage, groups } = await atTheEnd('n == 1', 'n == 2');
    const records = new Uint8Array(new SharedArrayBuffer(batch(1, '12').length));
    records.set(batch(1, '12'));
    await stage.filter({ entry: groups[0]!, from: 1, records });
    records.set(batch(1, '21').subarray(61), 61);
    expect(await stage.filter({ entry: groups[1]!, from: 1, records })).toMatchObject({
      lastOffset: 0,
      damage: 'checksum',
    });
    expect(await offsetsIn(await stage.filter({ entry: groups[1]!, from: 1, records: sealBatch(records) }))).toEqual([
      1,
    ]);
  });

  test.each([0, 1])('each reader keeps its own isolation level, if reader %i hides aborted records', async (hider) => {
    const { read } = await atTheEnd('n == 1', 'n == 1');
    const log = [batch(1, '1'), batch(2, '1', { producerId: 7n, attributes: 16 })];
    for (const group of [0, 1]) {
      const aborted = group === hider ? [{ producerId: 7n, firstOffset: 2 }] : [];
      expect(await read(group, 1, log, { aborted })).toEqual(group === hider ? [1] : [1, 2]);
    }
  });

  test("one group's stop or skip is not another's", async () => {
    const { read } = await atTheEnd(
      'n == 1',
      { dialect: 'cel', filter_text: 'n == 1', fault_policy: 'pass' },
      'n == 1',
    );
    const log = [batch(1, '1x1')];
    expect(await read(0, 1, log, { skips: [2] })).toEqual([1, 3]);
    expect(await read(2, 1, log)).toEqual([1]);
    expect(await read(1, 1, log)).toEqual([1, 2, 3]);
  });

  test('a group whose filter has changed gets nothing from the old one', async () => {
    const { stage, groups, read } = await atTheEnd('n == 1', 'n > 0');
    await read(0, 1, [batch(1, '12')]);
    const entry = { ...stage.group('n == 2'), policy: groups[1]!.policy };
    expect(await read(1, 1, [batch(1, '12')], { entry })).toEqual([2]);
  });

  test("a filter that doesn't compile stays out of the pass of the others", async () => {
    const { stage, read, passes } = await atTheEnd('n == 1', 'n == 2');
    const { policy, definition } = stage.group('n == 1');
    const entry: ResolvedEntry = { policy, definition: { ...definition!, filter_text: 'n ==' } };
    const records = batch(1, '12');
    expect(await stage.filterAll({ entry, from: 1, records })).toMatchObject([{ problem: { code: 'conflict' } }]);
    expect([await read(0, 1, [records]), await read(1, 1, [records]), passes()]).toEqual([[1], [2], [1, 2]]);
  });

  test('if a shared pass loses its worker, all get their records alone, and share again later', async () => {
    const { stage, read, passes } = await atTheEnd('n == 1', 'n == 2');
    const both = (from: number) => Promise.all([0, 1].map((group) => read(group, from, [batch(from, '12')])));
    stage.onTask = () => stage.tasks.length === 1;
    expect([await both(1), await both(3)].flat(2)).toEqual([1, 2, 3, 4]);
    stage.clock.ms += SHARING_PAUSE_MS;
    expect(await both(5)).toEqual([[5], [6]]);
    expect(passes()).toEqual([2, 1, 1, 1, 1, 2]);
  });

  test('a slow filter ends up alone, and the others share again', async () => {
    const { stage, read, passes } = await atTheEnd('n == 1', 'n == 2', 'n == 3');
    for (const from of [1, 4, 7, 10, 13]) {
      for (const group of [0, 1, 2]) {
        stage.onTask = ({ jobs }) => void (stage.clock.stepMs = group === 2 || jobs[0]!.filters.length === 3 ? 60 : 0);
        expect(await read(group, from, [batch(from, '123')])).toEqual([from + group]);
      }
    }
    expect(passes()).toEqual([3, 1, 1, 1, 2, 1, 2, 1, 2, 1]);
  });

  test('filters that a busy machine holds up for a moment go on sharing', async () => {
    const { stage, read, passes } = await atTheEnd('n == 1', 'n == 2', 'n == 3');
    for (const from of [1, 4]) {
      stage.onTask = () => void (stage.clock.stepMs = from === 1 ? 5 : 0);
      for (const group of [0, 1, 2]) expect(await read(group, from, [batch(from, '123')])).toEqual([from + group]);
    }
    expect(passes()).toEqual([3, 3]);
  });

  test('sharers that an overdue task left in the middle of a record lose nothing', async () => {
    const { stage, read, passes } = await atTheEnd('n > 0', 'n > 1', 'n > 2');
    // Both workers link the program first, or the overdue task would end before its pass.
    for (const from of [1, 2]) await Promise.all([0, 1, 2].map((group) => read(group, from, [batch(from, '0')])));
    stage.tasks.length = 0;
    const log = [kafkaBatch({ baseOffset: 3, records: [{ value: `{"n":3${' '.repeat(300_000)}}` }] })];
    stage.onTask = () => void (stage.clock.stepMs = stage.tasks.length === 1 ? WIDE_BOUNDS.timeMaxMs : 0);
    for (const group of [0, 1, 2]) {
      stage.clock.stepMs = 0;
      expect(await read(group, 3, log)).toEqual([3]);
    }
    expect(passes()[0]).toBe(3);
    expect(passes().length).toBeGreaterThan(1);
  });

  test("when memory is short, a reader that lags keeps its own results and not the others'", async () => {
    const stage = new FilterStage({ keptBytesMax: 1_000_000 });
    const lagging = { dialect: 'cel', filter_text: 'n == 1', fault_policy: 'drop' } as const;
    const groups = [
      stage.group({ ...lagging, filter_text: 'n > 0' }),
      stage.group({ ...lagging, filter_text: 'n > 1' }),
      stage.group(lagging),
    ];
    for (const entry of groups) await stage.filter({ entry, records: batch(0, '0') });
    const values = [JSON.stringify({ n: 2, text: 'a'.repeat(100_000) }), '{"n":1}', '{"n":x}'];
    const log = [1, 4, 7, 10, 13].map((from) => ({
      from,
      records: kafkaBatch({ baseOffset: from, records: values.map((value) => ({ value })) }),
    }));
    for (const asked of log) for (const entry of groups.slice(0, 2)) await stage.filter({ entry, ...asked });
    stage.tasks.length = 0;
    const records = Buffer.concat(log.map((one) => one.records));
    const filtered = await stage.filter({ entry: groups[2]!, from: 1, records });
    expect([await offsetsIn(filtered), stage.tasks.length]).toEqual([[2, 5, 8, 11, 14], 0]);
    expect(filtered.counts).toMatchObject({ examined: 15, matched: 5, dropped: 5, leftOut: { malformed: 5 } });
  });

  test('the memory for readers that never come is bounded', async () => {
    const stage = new FilterStage();
    const [entry, absent] = [stage.group('record.offset > 0'), stage.group('record.offset > 0')];
    const records = kafkaBatch({ baseOffset: 1, records: [{ value: new Uint8Array(1_000_000) }] });
    for (let partition = 0; partition < 20; partition += 1) {
      await stage.filter({ entry: absent, partition, records: batch(0, '0') });
      await stage.filter({ entry, partition, from: 1, records });
    }
    expect(stage.fetchFilter.memory.bytes).toBeGreaterThan(KEPT_BYTES_MAX / 2);
    expect(stage.fetchFilter.memory.bytes).toBeLessThanOrEqual(KEPT_BYTES_MAX);
  });
});

describe('a sharer', () => {
  const log = [1, 2, 3].map((offset) => batch(offset, '1'));

  test('takes results that were kept in falling order of offsets, and leaves no pass unfinished', async () => {
    const { stage, groups, read } = await atTheEnd('n == 1', 'n > 0');
    for (const entry of groups) await stage.filter({ entry, partition: 1, records: batch(0, '0') });
    for (const from of [3, 2, 1]) await read(0, from, [log[from - 1]!], { partition: 1 });
    const asked = { entry: groups[1]!, from: 1, records: Buffer.concat(log) };
    const both = await stage.filterAll(asked, { ...asked, partition: 1 });
    for (const one of both) expect(await offsetsIn(recordsOf(one))).toEqual([1, 2, 3]);
    expect(await read(0, 1, log)).toEqual([1, 2, 3]);
    expect(stage.faults).toEqual([]);
  });

  test.each(['terms', 'take'] as const)("gets its records although its owner's %s throws", async (method) => {
    const { stage, groups, read } = await atTheEnd('n == 1', 'n > 0');
    for (const entry of groups) await stage.filter({ entry, partition: 1, records: batch(0, '0') });
    const mistake = new Error('a mistake');
    const original = FilterRun.prototype[method] as (...given: unknown[]) => never;
    // Planning fails at the task's second pass, and taking at its first. So another pass is open each time.
    const failsIn = method === 'terms' ? 1 : 0;
    const spy = vi.spyOn(FilterRun.prototype, method).mockImplementation(function (this: FilterRun, ...given) {
      if (this.request.entry === groups[0] && this.request.partition === failsIn) throw mistake;
      return original.apply(this, given);
    });
    onTestFinished(() => spy.mockRestore());
    const asked = { entry: groups[0]!, from: 1, records: Buffer.concat(log) };
    const [led, ...followed] = await Promise.all([
      stage.filterAll(asked, { ...asked, partition: 1 }),
      read(1, 1, log),
      read(1, 1, log, { partition: 1 }),
    ]);
    expect(led[failsIn]).toMatchObject({ problem: { code: 'backend' } });
    expect(followed.flat()).toEqual([1, 2, 3, 1, 2, 3]);
    expect(stage.faults).toEqual([mistake]);
  });

  test("runs a pass of its own once its time is up, if the owner's worker never answers", async () => {
    const { stage, read, passes } = await atTheEnd('n == 1', 'n > 0');
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    stage.silentTasks = 1;
    void read(0, 1, log);
    await new Promise(setImmediate);
    const following = read(1, 1, log);
    await new Promise(setImmediate);
    expect(passes()).toEqual([2]);
    stage.clock.ms += FETCH_FILTER_MS_MAX;
    vi.advanceTimersByTime(FETCH_FILTER_MS_MAX);
    expect(await following).toEqual([1, 2, 3]);
  });
});
