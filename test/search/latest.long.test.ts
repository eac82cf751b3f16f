/** A search for each key's latest record gives what a plain read gives, or says that it can't. */
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { forEachRow } from '../../src/engine/scan/pages/plain-page.js';
import { KeyTable } from '../../src/search/latest/key-table.js';
import { KEPT_OFFSETS } from '../../src/search/latest/latest.js';
import { KeyAccount, PROCESS_KEY_MEMORY } from '../../src/search/latest/memory.js';
import { STEP_NUMBERS } from '../../src/search/latest/sort-in-steps.js';
import type { SearchEnd, SearchEvent, SearchQuery } from '../../src/search/query.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../support/fuzz-mode.js';
import { Seeded } from '../support/random/seeded.js';
import { ModelPartition, type ModelRecord } from '../support/search/model-partition.js';
import { cel, placeOf, type Searched, SearchStage } from '../support/search/search-stage.js';

const BROKEN = '{"tier":"gold"';
const TIERS = ['gold', 'free', 'trial'];
const ODD_KEYS = [undefined, undefined, '', '\0', 'x'.repeat(300), 'y'.repeat(70_000)];
const BY_TIER = { fields: [{ root: 'payload', path: ['tier'] }], padsTimes: false };

let stage: SearchStage;
beforeAll(async () => void (stage = await SearchStage.start({ WINNOW_SLICE_RECORDS_MAX: '10' })));
afterAll(() => stage.close());
afterEach(() => expect(PROCESS_KEY_MEMORY.usedBytes).toBe(0));

/** As if the continuation came to another replica. */
function forgetOffsets(): void {
  for (const digest of KEPT_OFFSETS.keys()) KEPT_OFFSETS.delete(digest);
}

function randomPartition(random: Seeded): ModelPartition {
  const partition = new ModelPartition();
  const keys = random.pick([3, 40, 1000]);
  let timeMs = 2000;
  for (let batches = random.pick([0, 1, 5, 40]); batches > 0; batches--) {
    const records = Array.from({ length: 1 + random.below(30) }, () => ({
      timeMs: (timeMs += random.below(4)) + (random.chance(0.1) ? random.below(400) - 200 : 0),
      key: random.chance(0.04) ? random.pick(ODD_KEYS) : `k${random.below(keys)}`,
      value: random.chance(0.03) ? BROKEN : `{"tier":"${random.pick(TIERS)}"}`,
      isTombstone: random.chance(0.1),
      gap: random.chance(0.05) ? random.pick([1, 5000]) : 0,
    }));
    const staysOpen = random.chance(0.01) && records[0]!.gap === 0;
    partition.append(records, staysOpen ? 'open' : random.pick([undefined, 'commit', 'abort'] as const), timeMs);
  }
  return partition;
}

function inRange({ records }: ModelPartition, { sinceUs = 0, untilUs = Infinity }: SearchQuery): ModelRecord[] {
  return records.filter(({ timeMs }) => timeMs * 1000 >= sinceUs && timeMs * 1000 < untilUs);
}

function latestOf(records: readonly ModelRecord[]): ModelRecord[] {
  const byKey = new Map(records.map((record) => [record.key, record]));
  return records.filter((one) => one.key !== undefined && byKey.get(one.key) === one && one.isTombstone !== true);
}

/** Of each key's last records in the partitions, returns the newest. Among equal times, the last partition wins. */
function latestOfTopic(ranges: readonly ModelRecord[][]): (ModelRecord & { partition: number })[] {
  const byKey = new Map<string | undefined, ModelRecord & { partition: number }>();
  for (const [partition, records] of ranges.entries())
    for (const last of new Map(records.map((record) => [record.key, record])).values())
      if (last.timeMs >= (byKey.get(last.key)?.timeMs ?? 0)) byKey.set(last.key, { ...last, partition });
  return [...byKey.values()].filter(({ key, isTombstone }) => key !== undefined && isTombstone !== true);
}

async function inSteps(random: Seeded, query: SearchQuery): Promise<Searched[]> {
  const steps: Searched[] = [];
  while (steps.at(-1)?.end.stop !== 'end_of_range') {
    if (random.chance(0.3)) forgetOffsets();
    const budgets = { examined: random.pick([10, 300, undefined]) };
    const mayCancel = random.chance(0.2);
    const step = await stage.search(
      { ...query, budgets, continuation: steps.at(-1)?.end.continuation },
      () => mayCancel && random.chance(0.5),
    );
    expect(step.end.problem).toBeUndefined();
    steps.push(step);
  }
  expect(steps.at(-1)!.end.isComplete).toBe(steps.at(-1)!.end.heldBack.length === 0);
  return steps;
}

async function trial(random: Seeded, place: 'broker' | 'kafka'): Promise<void> {
  const partitions = Array.from({ length: 1 + random.below(3) }, () => randomPartition(random));
  const query: SearchQuery = {
    log: stage.topic(partitions, place),
    filter: { ...cel('tier in ["gold", "trial"]'), validate: random.pick(['all', 'candidates'] as const) },
    latest: true,
    order: random.pick(['oldest', 'newest'] as const),
    isInverted: random.chance(0.3),
    sinceUs: random.chance(0.3) ? (2000 + random.below(100)) * 1000 : undefined,
    untilUs: random.chance(0.3) ? (2100 + random.below(500)) * 1000 : undefined,
  };
  const ranges = partitions.map((partition) => inRange(partition, query));
  const latest = latestOfTopic(ranges);
  const matches = latest.filter(({ value }) => value !== BROKEN && value.includes('free') === query.isInverted);

  const steps = await inSteps(random, { ...query, limit: random.pick([20, undefined]) });
  expect(steps.flatMap(({ records }) => records.map(placeOf)).toSorted()).toEqual(matches.map(placeOf).toSorted());
  expect(steps.flatMap(({ problems }) => problems)).toHaveLength(latest.filter(({ value }) => value === BROKEN).length);
  const keyless = steps.reduce((sum, { end }) => sum + (end.totals.leftOut['no_key'] ?? 0), 0);
  expect(keyless).toBe(ranges.flat().filter(({ key }) => key === undefined).length);
  for (const key of ['k0', 'k1', 'k2']) {
    const { records } = await stage.search({ ...query, key });
    expect(records.map(placeOf), key).toEqual(matches.filter((one) => one.key === key).map(placeOf));
  }

  expect((await stage.search({ ...query, countsOnly: true })).end.totals.matched).toBe(matches.length);
  const counted: string[] = [];
  const add = (text: string, count: number): void =>
    void counted.push(...Array.from({ length: count }, () => `{"tier":${text}}`));
  await inSteps(random, { ...query, countBy: { rows: BY_TIER, take: (run) => forEachRow(run, add) } });
  expect(counted.toSorted()).toEqual(matches.map(({ value }) => value).toSorted());
}

describe('random topics', FUZZ_SUITE, () => {
  it.each(['broker', 'kafka'] as const)('have the latest records and counts of a plain read (%s)', async (place) => {
    const random = new Seeded(fuzzSeed(1));
    for (let round = 0; round < fuzzScale(15, 1000); round++) await trial(random, place);
  });
});

/** Appends a batch for each letter, with that letter as its key. */
function write(partition: ModelPartition, keys: string): ModelPartition {
  for (const key of keys) partition.append([{ key, value: '{}', timeMs: 1000 + partition.end }]);
  return partition;
}

function compact({ batches, records }: ModelPartition): void {
  const latest = latestOf(records);
  batches.splice(0, Infinity, ...batches.filter((batch) => latest.includes(batch.records[0]!)));
}

function queryOf(partition: ModelPartition, place?: 'iggy'): SearchQuery {
  return { log: stage.topic([partition], place), filter: cel('true'), latest: true };
}

describe('a topic that changes', () => {
  const CHANGED = { end: { isComplete: false }, problems: [{ problem: { code: 'source_changed' } }] };

  it('keeps a key that is written and compacted before its turn', async () => {
    const partition = write(new ModelPartition(), 'abc');
    const query = queryOf(partition);
    stage.onFetch = () => {
      if (partition.end === 3) compact(write(partition, 'b'));
    };
    const { records, end } = await stage.search(query);
    expect(records.map(placeOf)).toEqual(['0:0', '0:2', '0:3']);
    expect(end.isComplete).toBe(true);
  });

  it.each([true, false])(
    'goes on with the same state, until compaction takes it (offsets kept: %s)',
    async (areKept) => {
      const partition = write(new ModelPartition(), 'abbc');
      const query = queryOf(partition);
      const { continuation } = (await stage.search({ ...query, limit: 1 })).end;
      const goOn = (): Promise<Searched> => {
        if (!areKept) forgetOffsets();
        return stage.search({ ...query, continuation });
      };
      compact(partition);
      write(partition, 'b');
      expect((await goOn()).records.map(placeOf)).toEqual(['0:2', '0:3']);
      compact(partition);
      expect(await goOn()).toMatchObject(CHANGED);
    },
  );

  it('notices a new leader that has other records at the same offsets', async () => {
    const partition = write(new ModelPartition(), 'abc');
    const query = queryOf(partition);
    let fetches = 0;
    stage.onFetch = () => {
      if (++fetches === 2) write(partition.elect(1), 'aa');
    };
    expect(await stage.search(query)).toMatchObject({ ...CHANGED, records: [] });
  });
});

describe('a key in several partitions', () => {
  /** `b` is newest in the first partition, `a` is deleted in the second, and `c` has two records of one time. */
  function splitQuery(): SearchQuery {
    const record = (key: string, timeMs: number, isTombstone = false) => ({ key, timeMs, value: '{}', isTombstone });
    const log = stage.topic([
      new ModelPartition().append([record('a', 10), record('b', 50), record('c', 20), record('d', 60)]),
      new ModelPartition().append([record('a', 30, true), record('b', 90), record('b', 40), record('c', 20)]),
    ]);
    return { log, filter: cel('true'), latest: true };
  }

  it.each([true, false])('has one latest record, also in a continuation (offsets kept: %s)', async (areKept) => {
    const query = splitQuery();
    const first = await stage.search({ ...query, limit: 1 });
    if (!areKept) forgetOffsets();
    const keyBudgets = areKept ? { examined: 0, bytes: 0 } : undefined;
    const rest = await stage.search({ ...query, keyBudgets, continuation: first.end.continuation });
    expect([...first.records, ...rest.records].map(placeOf)).toEqual(['1:3', '0:1', '0:3']);
    expect([rest.end.isComplete, rest.end.warnings]).toEqual([true, undefined]);
  });

  it.each(['at the start', 'later'])('gives no match while one partition is unreachable %s', async (when) => {
    const query = splitQuery();
    if (when === 'later') stage.onFetch = () => void (stage.down = [2]);
    else stage.down = [2];
    const first = await stage.search(query);
    expect([first.records, first.end.isComplete]).toEqual([[], false]);
    expect(first.end.partitions[0]!.problem!.detail).toContain('Partition 1 may have the latest record');
    Object.assign(stage, { down: [], onFetch() {} });
    const rest = await stage.search({ ...query, continuation: first.end.continuation });
    expect([rest.records.map(placeOf), rest.end.isComplete]).toEqual([['1:3', '0:1', '0:3'], true]);
  });

  it('is not one that two topics have', async () => {
    const topic = (): { partitions: ModelPartition[] } => ({
      partitions: ['a', 'b'].map((keys) => write(new ModelPartition(), keys)),
    });
    const log = stage.cluster({ one: topic(), two: topic() });
    const found = await stage.search({ log, topics: { names: ['*'] }, filter: cel('true'), latest: true });
    expect(found.records).toHaveLength(4);
  });
});

it('fails before any match if the keys outgrow their memory', async () => {
  const { bytesMax } = PROCESS_KEY_MEMORY;
  onTestFinished(() => void (PROCESS_KEY_MEMORY.bytesMax = bytesMax));
  PROCESS_KEY_MEMORY.bytesMax = 200_000;
  // Each partition alone would fit.
  const partitions = [0, 1, 2, 3].map((id) =>
    new ModelPartition().fill(500, (n) => ({ key: `${id} ${n}`.padEnd(100), value: '{}', timeMs: 1 })),
  );
  expect(await stage.search({ log: stage.topic(partitions), filter: cel('true'), latest: true })).toMatchObject({
    records: [],
    end: { stop: 'failed', problem: { code: 'too_large' } },
  });
});

it.each([
  [6, Infinity, undefined],
  [5, Infinity, 'too_large'],
  [3, Infinity, 'too_large'],
  [Infinity, 10, 'too_large'],
])('reads the keys of all partitions within %d records and %d bytes, or fails', async (examined, bytes, code) => {
  const log = stage.topic(['abc', 'def'].map((keys) => write(new ModelPartition(), keys)));
  const { records, end } = await stage.search({
    log,
    filter: cel('true'),
    latest: true,
    keyBudgets: { examined, bytes },
  });
  expect([end.problem?.code, records.length]).toEqual([code, code === undefined ? 6 : 0]);
});

it('tells keys apart that are so many that some hashes are equal', () => {
  const random = new Seeded(1);
  const count = 300_000;
  const words = Uint32Array.from({ length: 2 * count }, (_, at) => (at % 2 === 0 ? at : random.below(2 ** 30)));
  const offsets = Float64Array.from({ length: count }, (_, at) => at);
  const table = new KeyTable(new KeyAccount({ bytesMax: Infinity, usedBytes: 0 }));
  const keys = {
    bytes: new Uint8Array(words.buffer),
    ends: Uint32Array.from(offsets, (at) => 8 * (at + 1)),
    offsets,
    timesUs: offsets,
    keyless: 0,
  };
  table.add(keys, 0);
  table.add(keys, 0);
  const steps = table.offsets();
  let [step, pauses] = [steps.next(), 0];
  for (; step.done !== true; step = steps.next()) pauses += 1;
  expect(Buffer.from(step.value[0]!.buffer).equals(Buffer.from(offsets.buffer))).toBe(true);
  expect(pauses).toBeGreaterThan(count / STEP_NUMBERS);
});

describe('a cancel while the keys are read', () => {
  it('ends the search at any request to the broker, and blames no partition', async () => {
    const partitions = Array.from({ length: 3 }, () => write(new ModelPartition(), 'abc'));
    for (let requests = 1; requests <= 9; requests++) {
      const query = { log: stage.topic(partitions), filter: cel('true'), latest: true };
      const [cancel, events] = [new AbortController(), [] as SearchEvent[]];
      for await (const event of stage.events(query, cancel.signal)) {
        events.push(event);
        if (event.kind !== 'begin') continue;
        stage.asked = [];
        stage.onAsk = () => void (stage.asked.length === requests && cancel.abort());
      }
      const end = events.at(-1) as SearchEnd;
      expect(end.stop).toBe('cancelled');
      expect(stage.asked.slice(requests).filter((name) => name.startsWith('Fetch'))).toEqual([]);
      expect(end.partitions.filter(({ problem }) => problem !== undefined)).toEqual([]);
    }
  });

  it('is heard while their offsets are sorted', async () => {
    const keys = new ModelPartition().fill(1, () => ({ timeMs: 1000, key: 'a', value: '{}' }));
    const cancel = new AbortController();
    let steps = 0;
    const sorting = vi.spyOn(KeyTable.prototype, 'offsets').mockImplementation(function* () {
      setImmediate(() => cancel.abort());
      for (; steps < 100; steps++) yield;
      return [Float64Array.of(0)];
    });
    onTestFinished(() => sorting.mockRestore());
    let last;
    for await (const event of stage.events(queryOf(keys), cancel.signal)) last = event;
    expect([last, steps]).toMatchObject([{ kind: 'end', stop: 'cancelled' }, 0]);
  });
});

it('refuses a live search, a log without keys, and the continuation of a plain search', async () => {
  const query = queryOf(write(new ModelPartition(), 'ab'));
  await expect(stage.search({ ...query, follow: true })).rejects.toThrow('A live search has no end');
  const { continuation } = (await stage.search({ ...query, latest: false, limit: 1 })).end;
  await expect(stage.search({ ...query, continuation })).rejects.toMatchObject({ code: 'conflict' });
  const { end } = await stage.search(queryOf(write(new ModelPartition(), 'ab'), 'iggy'));
  expect(end.problem).toMatchObject({ code: 'invalid_request', field: '/latest' });
});
