/** A search with `key` finds every record of the key, and those in its usual partitions first. */
import { beforeAll, describe, expect, it, vi } from 'vitest';
import { cel } from '../../src/client/client.js';
import { usualPartitions } from '../../src/search/by-key/partitioners.js';
import { SearchStage, START_MS } from './http/search-stage.js';
import { winnow } from '../support/command.js';
import { fuzzSample } from '../support/fuzz-mode.js';
import { Seeded } from '../support/random/seeded.js';

const stage = new SearchStage({});
const [PARTITIONS, KEYS] = [12, 1500];
const sourceOf = (topic: string) => ({ source: { stream: 'kafka', topic } });
const usualOf = (key: string, count = PARTITIONS) => usualPartitions(Buffer.from(key), count);
const unusualOf = (key: string) => [...Array(PARTITIONS).keys()].find((one) => !usualOf(key).includes(one))!;
let time = START_MS;

function write(topic: string, partition: number, key: string, value: object | null): string {
  const log = stage.broker.log(topic, partition);
  log.appendRecords([{ key, value: value && JSON.stringify(value), timestamp: (time += 1) }]);
  return `${partition}:${log.end - 1}`;
}

function fill(topic: string, first = 0, keyOf = (n: number) => `k${n}`): void {
  if (first === 0) stage.broker.add(topic, { partitions: PARTITIONS });
  for (let n = first; n < first + KEYS; n++) write(topic, usualOf(keyOf(n))[0]!, keyOf(n), { n });
}

/** Goes on to the end of the range, in replies with these budgets. */
async function search(members: object) {
  const places: string[] = [];
  const values: unknown[] = [];
  for (let continuation: string | undefined; ;) {
    const { records, end } = await stage.search({ ...members, continuation });
    places.push(...records.map(({ partition, offset }) => `${partition}:${offset}`));
    values.push(...records.map(({ payload }) => payload));
    const reasons = end.warnings?.map(({ reason }) => reason) ?? [];
    if (end.stop === 'end_of_range')
      return { places, values, reasons, isComplete: end.is_complete, read: end.partitions.map((one) => one.partition) };
    ({ continuation } = end);
  }
}

beforeAll(() => {
  stage.broker.findsTimes = true;
  fill('orders');
  write('orders', unusualOf('stray'), 'stray', { n: -1 });
  write('orders', usualOf('twice')[0]!, 'twice', { state: 'open' });
  write('orders', usualOf('twice').at(-1)!, 'twice', { state: 'paid' });
  write('orders', usualOf('gone')[0]!, 'gone', { state: 'open' });
  write('orders', usualOf('gone').at(-1)!, 'gone', null);
  write('orders', usualOf('moved')[0]!, 'moved', { state: 'open' });
  write('orders', unusualOf('moved'), 'moved', { state: 'paid' });
  write('orders', usualOf('erased')[0]!, 'erased', { state: 'open' });
  write('orders', unusualOf('erased'), 'erased', null);
  write('orders', usualOf('k7')[0]!, 'other', { n: 7 });
  fill('orders', KEYS);
  fill('quoted', 0, (n) => `"k${n}"`);
  stage.write('avro', 0, { n: 7 }, { key: '\0\0\0\0\x01\x04k7' });
  stage.write('small', 0, { n: 7 }, { key: 'k7' });
});

describe.each([{}, { max_examined: 50 }, { order: 'newest', limit: 1 }, { order: 'newest' }])(
  'in replies with %o',
  (budgets) => {
    const find = (members: object) => search({ ...sourceOf('orders'), ...budgets, ...members });

    it('finds the records in other partitions too, after a hit in the usual ones', async () => {
      const found = await find({ key: 'moved' });
      expect(found).toMatchObject({ isComplete: true, reasons: [] });
      expect(found.values).toEqual(
        ['open', 'paid'].map((state) => ({ state }))['order' in budgets ? 'toReversed' : 'slice'](),
      );
    });

    it.each([
      ['a key that a producer has put elsewhere', { key: 'stray' }, [{ n: -1 }]],
      ['a key that is nowhere', { key: 'k' }, [], 'key_not_found'],
      ['the latest of such a key', { key: 'k', latest: true }, [], 'key_not_found'],
      [
        'a match that only another partition has',
        { key: 'moved', filter_text: 'state == "paid"' },
        [{ state: 'paid' }],
      ],
      ['a deleted key', { key: 'gone', latest: true }, [], 'key_deleted'],
      ['a key that was deleted elsewhere', { key: 'erased', latest: true }, [], 'key_deleted'],
      ['the latest of a key that has moved', { key: 'moved', latest: true }, [{ state: 'paid' }]],
      ['the latest of a key that is only elsewhere', { key: 'stray', latest: true }, [{ n: -1 }]],
      ['an old state', { key: 'twice', latest: true, filter_text: 'state == "open"' }, []],
      ['a later state elsewhere', { key: 'moved', latest: true, filter_text: 'state == "paid"' }, [{ state: 'paid' }]],
    ])('reads all for %s', async (_, members, values, ...reasons) => {
      const found = await find(members);
      expect(found).toMatchObject({ values, isComplete: true, reasons });
      expect(found.read).toHaveLength(PARTITIONS);
    });

    it("gives a key's latest value, whichever client wrote it", async () => {
      expect(await find({ key: 'twice', latest: true })).toMatchObject({ values: [{ state: 'paid' }] });
    });
  },
);

it('has read only the usual partitions at its first match, and is not complete there', async () => {
  const { records, end } = await stage.search({ ...sourceOf('orders'), key: 'k7', limit: 1 });
  const begun = end.partitions.filter(({ read }) => read!.end > read!.start).map(({ partition }) => partition);
  expect([records.length, end.is_complete]).toEqual([1, false]);
  expect(usualOf('k7')).toEqual(expect.arrayContaining(begun));
});

it('takes the filter of any language, and inverts only that', async () => {
  const request = { ...sourceOf('orders'), key: 'twice' };
  const inIii = { dialect: 'iii', document: 'input', filter_text: '{"input.state": {"$eq": "paid"}}' };
  expect((await search({ ...request, ...inIii })).values).toEqual([{ state: 'paid' }]);
  expect((await search({ ...request, filter_text: 'state == "paid"', invert: true })).values).toEqual([
    { state: 'open' },
  ]);
});

it.each([
  ['a value', { state: 'newer' }, [{ state: 'newer' }]],
  ['a tombstone', null, []],
])('finds the latest of a key behind a backfill: %s', async (name, value, values) => {
  const topic = name.replace(' ', '-');
  stage.broker.add(topic, { partitions: 3 });
  const add = (partition: number, key: string, state: object | null, ms: number, count = 1) =>
    stage.broker
      .log(topic, partition)
      .appendRecords(
        Array.from({ length: count }, () => ({ key, value: state && JSON.stringify(state), timestamp: START_MS + ms })),
      );
  add(0, 'a', { state: 'older' }, 1000);
  add(1, 'a', value, 900_000);
  // Within its partition, the later offset has replaced this one.
  add(2, 'a', { state: 'replaced' }, 990_000);
  add(2, 'a', { state: 'oldest' }, 500);
  for (let batch = 0; batch < 400; batch++) add(1 + (batch % 2), 'b', {}, 0, 100);
  expect(await search({ ...sourceOf(topic), key: 'a', latest: true })).toMatchObject({ values, isComplete: true });
});

it('keeps the order of time among several topics, wherever the key is', async () => {
  stage.broker.add('early');
  stage.broker.log('early').appendRecords([{ key: 'stray', value: '{"n":0}', timestamp: START_MS }]);
  const { records } = await stage.search({ topics: ['orders', 'early'], key: 'stray', order: 'newest', limit: 1 });
  expect(records).toMatchObject([{ topic: 'orders' }]);
});

it('reads a small topic whole, and names each topic whose keys have another encoding', async () => {
  expect(await search({ ...sourceOf('small'), key: 'k7' })).toMatchObject({ isComplete: true, reasons: [] });
  const { records, end } = await stage.search({ topics: ['orders', 'small', 'quoted'], key: 'k7' });
  expect(records.map(({ topic }) => topic).toSorted()).toEqual(['orders', 'small']);
  expect(end.warnings!.map(({ hint }) => hint)).toEqual([
    expect.stringMatching(/quoted are in JSON quotes.*with its quotes/),
  ]);
  expect((await search({ ...sourceOf('quoted'), key: '"k7"' })).values).toEqual([{ n: 7 }]);
});

it("is refused for a group, whose readers may know nothing of other records' keys", async () => {
  const request = { ...sourceOf('orders'), key: 'k7', group: 'billing', dialect: undefined, filter_text: undefined };
  expect(await stage.refusal(request)).toMatchObject({ code: 'invalid_request', field: '/key' });
});

it('refuses the continuation of another key', async () => {
  const { continuation } = (await stage.search({ ...sourceOf('orders'), key: 'k7', max_examined: 1 })).end;
  expect(await stage.refusal({ ...sourceOf('orders'), key: 'k8', continuation })).toHaveProperty('code', 'conflict');
});

it('chooses among the partitions of a view by time', async () => {
  await stage.winnow.view('states').create('orders', { ...cel`has(state) || payload == null`, as_table: 'none' });
  const valuesOf = async (more: object) => (await search({ ...sourceOf('states'), latest: true, ...more })).values;
  expect(await valuesOf({})).toEqual([{ state: 'paid' }, { state: 'paid' }]);
  expect([await valuesOf({ key: 'moved' }), await valuesOf({ key: 'erased' })]).toEqual([[{ state: 'paid' }], []]);
});

it("finds no key of a view's rejected records, nor one that it hides", async () => {
  await stage.winnow.view('even').create('orders', { ...cel`n % 2 == 0`, as_table: 'none' });
  await stage.winnow.view('keyless').create('orders', { ...cel`true`, hide: ['record.key'] });
  const valuesOf = async (view: string, key: string) => (await search({ ...sourceOf(view), key })).values;
  expect([await valuesOf('even', 'k8'), await valuesOf('even', 'k7'), await valuesOf('keyless', 'k8')]).toEqual([
    [{ n: 8 }],
    [],
    [],
  ]);
});

it.each(['directly', 'through a service'])('is --key in a command that reads %s', async (way) => {
  vi.stubEnv('WINNOW_TOKEN', 'owner');
  const input =
    way === 'directly'
      ? [`kafka://${stage.broker.address}/orders`]
      : ['kafka/orders', '--address', stage.service.address];
  const grep = (...words: string[]) => winnow(['grep', 'true', ...input, ...words]);
  for (const words of [['--latest'], ['--newest', '-m', '1']])
    expect(await grep('--key', 'moved', ...words)).toEqual({ code: 0, out: '{"state":"paid"}\n', error: '' });
  expect(await grep('--key', 'moved', '-c')).toEqual({ code: 0, out: '2\n', error: '' });
  expect(await grep('--key', 'k', '-c')).toMatchObject({
    code: 1,
    out: '0\n',
    error: expect.stringContaining('No record with exactly this key'),
  });
  const { error } = await grep('--key', 'gone', '--latest');
  expect(error).toMatch(/deleted from orders: .*tombstone, at offset \d+ of partition/);
  expect(error).not.toContain('no records');
  expect((await grep('--key', 'gone', '--latest', '--since', String(START_MS))).error).not.toContain('no records');
  expect(await grep('--key', '"k7"')).toMatchObject({ code: 2, error: expect.stringContaining('without quotes') });
  expect((await grep('--key', 'moved', '--newest')).out).toBe('{"state":"paid"}\n{"state":"open"}\n');
  const ofAvro = ['grep', 'true', '--key', 'k7', ...input.with(0, input[0]!.replace(/orders$/, 'avro'))];
  expect(await winnow(ofAvro)).toMatchObject({ code: 2, out: '', error: expect.stringContaining('are binary') });
  expect((await grep('--key', 'K7')).error).toContain('`search("K7", "i")`');
  expect(await grep('--key', 'k7', '--key', 'k8')).toMatchObject({ code: 2, out: '' });
});

const inEnvelope = (payload: unknown) => JSON.stringify({ schema: { type: 'struct', optional: false }, payload });

it.each([
  ['envelope', (n: number) => inEnvelope({ id: n }), '{"id":70}'],
  ['envelope-with-spaces', (n: number) => inEnvelope({ id: n }), '{"schema": {}, "payload": {"id": 70}}'],
  ['text-in-envelope', (n: number) => inEnvelope(`k${n}`), '"k70"'],
  ['spaces', (n: number) => `{"id": ${n}}`, '{"id":70}'],
  ['order', (n: number) => inEnvelope({ 'org-id': 'a"b', in: [n, true] }), '{"in":[70,true],"org-id":"a\\"b"}'],
  ['null', (n: number) => `{"id":${n},"part":null}`, '{"part":null,"id":70}'],
  ['long', (n: number) => `{"id": ${2n ** 62n + BigInt(n)}}`, `{"id":${2n ** 62n + 70n}}`],
  ['unsigned', (n: number) => `{"id": ${2n ** 63n + BigInt(n)}}`, `{"id":${2n ** 63n + 70n}}`],
])("each advice for a JSON key that isn't stored as it was typed finds its record: %s", async (name, keyOf, key) => {
  const topic = `json-${name}`;
  stage.broker.add(topic);
  for (let n = 0; n < 100; n++) write(topic, 0, keyOf(n), { n });
  const grep = (...words: string[]) => winnow(['grep', ...words, `kafka://${stage.broker.address}/${topic}`]);
  const { code, error } = await grep('true', '--key', key);
  const advised = Array.from(error.matchAll(/search for `([^`]+)`/g), ([, expression]) => expression!);
  expect([code, advised.length > 0]).toEqual([name === 'text-in-envelope' ? 2 : 1, true]);
  for (const expression of advised) expect(await grep(expression)).toMatchObject({ code: 0, out: '{"n":70}\n' });
});

it('is refused for lines, which have no keys', async () => {
  expect(await winnow(['grep', 'true', '--key', 'a'], '{}\n')).toMatchObject({ code: 2, out: '' });
});

it.each(fuzzSample([1, 2, 3, 4, 5, 6, 7, 8], 3))(
  'finds every key, however producers have placed it: seed %d',
  async (seed) => {
    const random = new Seeded(seed);
    const topic = `random-${seed}`;
    const written = new Map<string, string[]>();
    let count = 4 + random.below(6);
    stage.broker.add(topic, { partitions: count });
    const usual = (key: string) => random.pick(usualOf(key, count));
    // The middle of a log is where no sample looks.
    for (const phase of ['first', 'middle', 'last']) {
      const isRoundRobin = random.chance(phase === 'middle' ? 0.6 : 0.15);
      if (random.chance(0.2)) stage.broker.topics.get(topic)!.partitions = count += 1 + random.below(4);
      for (let n = 0; n < 600; n++) {
        const key = `${phase}-${random.below(200)}`;
        written.set(key, [
          ...(written.get(key) ?? []),
          write(topic, isRoundRobin ? n % count : usual(key), key, { n }),
        ]);
      }
    }
    for (let turn = 0; turn < 12; turn++) {
      const key = random.pick([...written.keys()]);
      const { places, isComplete } = await search({
        ...sourceOf(topic),
        key,
        ...random.pick([{}, { max_examined: 200 }]),
      });
      expect([places.toSorted(), isComplete], key).toEqual([written.get(key)!.toSorted(), true]);
      const latest = await search({ ...sourceOf(topic), key, latest: true });
      expect(latest.places, key).toEqual(written.get(key)!.slice(-1));
    }
  },
);
