/** A list of filters that is sent again is the same frozen array, for its own caller and at its own place only. */
import { describe, expect, it } from 'vitest';
import { JSON_VALUES_MAX } from '../../../src/core/limits/limits.js';
import { KNOWN_LIST_FILTERS_MIN, KNOWN_LISTS_MAX } from '../../../src/core/limits/service-limits.js';
import { decodeBody } from '../../../src/server/http/decode-body.js';
import { KnownFilters } from '../../../src/server/http/known-filters.js';
import { BodyMemory } from '../../../src/server/run/body-memory.js';
import { type BodyTask, runBodyTask } from '../../../src/engine/body/body.js';
import { encodeMsgpack } from '../../../src/api/msgpack.js';
import { quickCheckOf } from '../../../src/api/quick-check.js';
import { bytesIn } from '../../../src/engine/body/segment-room.js';

const listOf = (count: number, tag = 't', length = 0) =>
  Array.from({ length: count }, (_, at) => ({ id: `f${at}`, filter_text: `tenant == "${tag}${at}"`.padEnd(length) }));
const segmentsOf = (count: number) => [
  { records: Array.from({ length: count }, (_, offset) => ({ offset, payload_text: 'x'.repeat(600) })) },
];

describe.each([
  ['JSON', false],
  ['MessagePack', true],
])('in %s,', (_encoding, isMsgpack) => {
  const encode = (value: unknown): Buffer =>
    isMsgpack ? Buffer.from(encodeMsgpack(value)) : Buffer.from(JSON.stringify(value));

  /** `tasks` has what went to a worker. Its replies are cloned, as between threads. */
  function newService() {
    const known = new KnownFilters();
    const tasks: BodyTask[] = [];
    const runner: any = { parseBody: async (task: BodyTask) => (tasks.push(task), structuredClone(runBodyTask(task))) };
    const send = (body: object, identity?: string): Promise<any> => {
      const trace: any = { bodyMemory: new BodyMemory(), caller: identity && { identity } };
      return decodeBody(Buffer.isBuffer(body) ? body : encode(body), isMsgpack, trace, runner, known);
    };
    return { known, tasks, send, filtersOf: async (filters, identity?) => (await send({ filters }, identity)).filters };
  }

  it.each([10, 1000])('a list is skipped before and behind %i records', async (count) => {
    const { send, known } = newService();
    const [filters, segments] = [listOf(1000), segmentsOf(count)];
    const first = await send({ filters, segments });
    expect(first.filters).toStrictEqual(filters);
    expect(Object.isFrozen(first.filters)).toBe(true);
    for (const body of [
      { v: 1, filters, segments, count: 5 },
      { v: 1, segments, filters, count: 5 },
    ]) {
      expect(known.find(encode(body), { identity: undefined, isMsgpack })).toBeDefined();
      const again = await send(body);
      expect(again.filters).toBe(first.filters);
      expect(again.count).toBe(5);
      expect(Buffer.compare(bytesIn(again)[0]!.bytes, bytesIn(first)[0]!.bytes)).toBe(0);
    }
  });

  it('a list in the middle of a large body is the same array too', async () => {
    const { send } = newService();
    const body = { before: 'x'.repeat(50_000), filters: listOf(20), after: 'x'.repeat(50_000) };
    expect((await send(body)).filters).toBe((await send(body)).filters);
  });

  it('ten records with 4,096 known filters of 200 bytes need no worker', async () => {
    const { send, tasks } = newService();
    const body = { segments: segmentsOf(10), filters: listOf(4096, 't', 200) };
    expect((await send(body)).filters).toBe((await send(body)).filters);
    expect(tasks).toHaveLength(1);
  });

  it('a list that is too short or too large is neither remembered nor frozen', async () => {
    const { filtersOf } = newService();
    for (const list of [listOf(KNOWN_LIST_FILTERS_MIN - 1), listOf(100, 't', 20_000), listOf(4097)]) {
      const filters = await filtersOf(list);
      expect([Object.isFrozen(filters), Object.keys(filters).length]).toEqual([false, list.length]);
      expect(await filtersOf(list)).not.toBe(filters);
    }
  });

  it("one caller never gets another caller's list", async () => {
    const { filtersOf } = newService();
    const callers = ['key:a', 'key:b', undefined];
    const lists: unknown[] = [];
    for (const caller of callers) lists.push(await filtersOf(listOf(20), caller));
    expect(new Set(lists).size).toBe(callers.length);
    for (const [at, caller] of callers.entries()) expect(await filtersOf(listOf(20), caller)).toBe(lists[at]);
  });

  it('a list that differs in one byte is read', async () => {
    const { filtersOf } = newService();
    await filtersOf(listOf(20));
    const changed = listOf(20).with(9, { id: 'f9', filter_text: 'tenant == "u9"' });
    expect(await filtersOf(changed)).toEqual(changed);
  });

  it("a known list's bytes elsewhere in a body are not taken for its filters", async () => {
    const { send, filtersOf, known } = newService();
    const [filters, others] = [Array.from({ length: 20 }, (_, at) => at), listOf(20, 'other')];
    await filtersOf(filters);
    const payload = encode({ filters });
    const decoys: object[] = [{ inner: { filters } }, { my_filters: filters }, { 'a"filters': filters }];
    if (isMsgpack) decoys.push({ segments: [{ records: [{ offset: 0, payload }] }] }, { text: payload.subarray(1) });
    for (const decoy of decoys) {
      expect(known.find(encode(decoy), { identity: undefined, isMsgpack })).toBeDefined();
      expect(await send(decoy)).not.toHaveProperty('filters');
      expect((await send({ ...decoy, filters: others })).filters).toEqual(others);
    }
    const text = JSON.stringify({ filters });
    expect(await send({ text, filters: others })).toEqual({ text, filters: others });
  });

  it('a body with a known list gets the same refusal as without the cache', async () => {
    const { send, filtersOf } = newService();
    const filters = listOf(20);
    await filtersOf(filters);
    const twice = Buffer.from(
      encode({ filters, filterz: filters }).toString('latin1').replace('filterz', 'filters'),
      'latin1',
    );
    const tooMany = encode({ filters, filter: Array(JSON_VALUES_MAX - 30).fill(0) });
    for (const body of [twice, encode({ filters, v: 'abc' }).subarray(0, -2), tooMany]) {
      const refusal = await send(body).catch(({ problem }) => problem);
      expect(refusal).toHaveProperty('code');
      expect(
        await newService()
          .send(body)
          .catch(({ problem }) => problem),
      ).toEqual(refusal);
    }
  });

  it('a list that keeps changing pushes out no stable list, and the cache stays bounded', async () => {
    const { filtersOf } = newService();
    const ofOther = await filtersOf(listOf(20), 'key:other');
    await filtersOf(listOf(20), 'key:busy');
    const ofSame = await filtersOf(listOf(20), 'key:busy');
    const oldest = await filtersOf(listOf(20, 'v0-'), 'key:busy');
    for (let version = 1; version < 2 * KNOWN_LISTS_MAX; version += 1)
      await filtersOf(listOf(20, `v${version}-`), 'key:busy');
    expect(await filtersOf(listOf(20), 'key:other')).toBe(ofOther);
    expect(await filtersOf(listOf(20), 'key:busy')).toBe(ofSame);
    expect(await filtersOf(listOf(20, 'v0-'), 'key:busy')).not.toBe(oldest);
  });

  it('large lists are evicted for their memory', async () => {
    const { filtersOf } = newService();
    const large = (version: number) => listOf(20, `v${version}-`, 70_000);
    const oldest = await filtersOf(large(0));
    expect(Object.isFrozen(oldest)).toBe(true);
    for (let version = 1; version < 5; version += 1) await filtersOf(large(version));
    expect((await filtersOf(large(0))) === oldest).toBe(false);
  });

  if (isMsgpack)
    it('a list with a bin value, which may be a view of the body, is not remembered', async () => {
      const filters = await newService().filtersOf([...listOf(20), { id: Buffer.from('a') }]);
      expect(Object.isFrozen(filters)).toBe(false);
    });
});

it('the entries of a frozen list are checked against their schema only once', () => {
  const check = quickCheckOf({ type: 'array', items: { type: 'object', properties: { id: { type: 'string' } } } });
  let reads = 0;
  const list = Object.freeze([Object.defineProperty({}, 'id', { enumerable: true, get: () => `${(reads += 1)}` })]);
  expect([check(list), check(list), reads]).toEqual([true, true, 1]);
  const invalid = Object.freeze([{ id: 1 }]);
  expect([check(invalid), check(invalid)]).toEqual([false, false]);
});
