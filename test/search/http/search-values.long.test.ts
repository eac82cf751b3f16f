/** `select` and counts in `POST /v1/search` and the client (docs/contract/search.md §7). */
import { beforeAll, describe, expect, it } from 'vitest';
import { errorsByService } from '../../../examples/errors-by-service.js';
import { cel, type SearchOptions, type SearchProgress } from '../../../src/client/client.js';
import { progressPauseMs } from '../../../src/search/http/search-reply.js';
import { randomJson, randomScalar } from '../../support/random/random-json.js';
import { Seeded } from '../../support/random/seeded.js';
import { CLUSTER, SearchStage, START_MS } from './search-stage.js';

const ID = '2252587866922698251';
const HOUR_MS = 3_600_000;
const LOGS = { topics: ['logs*'], filter_text: 'level == "ERROR"' };

const stage = new SearchStage({ member: 'source:read:kafka/logs-a/errors broker:kafka/logs-a' });
const one = (topic: string) => ({ source: { stream: 'kafka', topic } });
const hour = (number: number): number => (START_MS + number * HOUR_MS) * 1000;

beforeAll(() => {
  stage.write('logs-a', 0, { level: 'ERROR', service: 'cart', tags: ['x', 'y'] });
  stage.write('logs-b', 10, { level: 'ERROR', service: 'pay', tags: ['x'] });
  stage.write('logs-a', 20, { level: 'INFO', service: 'mail' });
  stage.write('logs-a', 59, { level: 'ERROR', service: 'pay' }, { partition: 1 });
  stage.write('logs-b', 60, { level: 'ERROR', service: 'pay' });
  stage.write('logs-b', 180, { level: 'ERROR', service: 'cart' });
  stage.write('logs-b', 240, { level: 'ERROR' });
  stage.write('odd', 0, `{"id":${ID},"log":"{\\"level\\":3}","none":null,"__proto__":1,"text":"${'-'.repeat(99)}"}`);
  stage.broker.log('odd', 0).append([Uint8Array.of(0xff, 0xfe)]);
  const random = new Seeded(50);
  const scalar = () => random.pick(['1.50', '"\\u0061é"', '[1,\n\t2 ]', 'NaN', randomScalar(random)]);
  const value = () => randomJson(random, { keys: ['a', 'b'], depth: 2, scalar });
  for (let at = 0; at < 200; at++)
    stage.write('random', at, at % 9 === 0 ? value() : `{"a": ${value()},\r\n"b":${value()}}`);
});

describe('select', () => {
  it('gives the place, the time and only the chosen values, and says what it could not give', async () => {
    const select = ['json(log).level', 'none', 'absent', 'record.topic', 'text'];
    const { records } = await stage.search({ ...one('odd'), select, max_value_bytes: 50 });
    expect(records).toMatchObject([
      { partition: 0, offset: 0, timestamp: hour(0), cut: { text: expect.any(String) } },
      { offset: 1, is_undecoded: true },
    ]);
    expect(records[0]!.values).toEqual({ 'json(log).level': 3, none: null, 'record.topic': 'odd' });
    for (const member of ['payload', 'key_text']) expect(records[0]).not.toHaveProperty(member);
  });

  it.each([{}, { json_as_text: true, order: 'newest' }, { max_value_bytes: 5 }])(
    'gives the same frames whether or not the matches are decoded, with %j',
    async (members) => {
      const framesOf = async (request: object, select: string[]) => {
        const { text } = await stage.search({ ...request, ...members, select });
        return text.split('\n').filter((line) => line.startsWith('{"frame":"record"'));
      };
      for (const request of [one('random'), LOGS])
        for (const select of [['a', 'b.a', 'service'], ['payload'], ['a[0]', 'b[]', 'headers.a']]) {
          // No record has this field, but asking for it makes the search decode every match.
          const decoded = await framesOf(request, [...select, 'record.key.none']);
          expect(decoded).not.toEqual([]);
          expect(await framesOf(request, select)).toEqual(decoded);
        }
    },
  );
});

describe('values', () => {
  it.each(['select', 'count_by', 'count_each'])('keep every digit in %s', async (member) => {
    const request = { ...one('odd'), [member]: ['id'] };
    expect((await stage.search(request)).text).toContain(`:${ID}}`);
    expect((await stage.search({ ...request, json_as_text: true })).text).toContain(`:"${ID}"}`);
  });

  it.each(['select', 'count_by'])('have their path as a name in %s, whatever it is', async (member) => {
    const { text } = await stage.search({ ...one('odd'), [member]: ['__proto__', 'payload["none"]'] });
    expect(text).toContain('{"__proto__":1,"payload[\\"none\\"]":null}');
  });

  it.each([
    [{ select: ['a', 'b c'] }, '/select/1'],
    [{ count_by: ['a', 'a'] }, '/count_by/1'],
    [{ count_each: [] }, '/count_each'],
    [{ every_ms: 1e15 }, '/every_ms'],
    [{ every_ms: 0 }, '/every_ms'],
    [{ select: ['a'], every_ms: 1 }, '/select'],
    [{ select: ['a'], raw: true }, '/raw'],
    [{ count_by: ['a'], raw: true }, '/raw'],
    [{ latest: true, follow: true }, '/latest'],
  ])('are refused as %j', async (members, field) => {
    expect(await stage.refusal({ ...one('odd'), ...members })).toMatchObject({ code: 'invalid_request', field });
  });
});

describe('counts', () => {
  it.each([{}, { order: 'newest' }, { limit: 100 }])('come by time and value in one pass, with %j', async (members) => {
    const counting = { count_by: ['service'], every_ms: HOUR_MS, count_each: ['tags[]'] };
    const { records, end } = await stage.search({ ...LOGS, ...counting, ...members });
    expect(records).toEqual([]);
    expect(end.counts).toEqual([
      { count: 2, timestamp: hour(0), values: { service: 'pay' } },
      { count: 1, timestamp: hour(0), values: { service: 'cart' } },
      { count: 1, timestamp: hour(1), values: { service: 'pay' } },
      { count: 1, timestamp: hour(3), values: { service: 'cart' } },
      { count: 1, timestamp: hour(4), values: {} },
    ]);
    expect(end.field_counts).toMatchObject([
      {
        path: 'tags[]',
        values: [
          { count: 2, value: 'x' },
          { count: 1, value: 'y' },
        ],
      },
    ]);
    expect(end).not.toHaveProperty('counts_approximate');
  });

  it('stop at the limit, and are an empty list without a match', async () => {
    const request = { ...LOGS, every_ms: HOUR_MS };
    expect((await stage.search({ ...request, limit: 2 })).end.counts).toEqual([{ count: 2, timestamp: hour(0) }]);
    expect((await stage.search({ ...request, filter_text: 'false' })).end.counts).toEqual([]);
  });

  it("can't change in a continuation, because they would not add up", async () => {
    const { continuation } = (await stage.search({ ...LOGS, every_ms: HOUR_MS, limit: 1 })).end;
    for (const other of [{}, { every_ms: 1000 }, { every_ms: HOUR_MS, count_by: ['service'] }])
      expect(await stage.refusal({ ...LOGS, ...other, continuation })).toMatchObject({ code: 'conflict' });
  });

  it("say how many matches didn't decode", async () => {
    expect((await stage.search({ ...one('odd'), count_by: ['id'] })).end.counts_undecoded).toBe(1);
  });

  it("cover only a group's matches for its reader", async () => {
    await stage.winnow
      .stream('kafka')
      .topic('logs-a')
      .consumerGroup('errors')
      .create({ filter: cel`level == "ERROR"` });
    const request = { ...one('logs-a'), dialect: undefined, filter_text: undefined, group: 'errors' };
    const { end, text } = await stage.search({ ...request, count_by: ['level'], count_each: ['service'] }, 'member');
    expect(end.counts).toEqual([{ count: 2, values: { level: 'ERROR' } }]);
    expect(text).not.toContain('mail');
  });

  it('keep the frequent values and are marked if there are too many, or their text is too long', async () => {
    stage.broker.add('ids');
    const ids = Array.from({ length: 12_000 }, (_, at) => `{"id":${at % 10 === 0 ? -1 : at}}`);
    stage.broker.log('ids', 0).append(ids);
    const many = await stage.search({ ...one('ids'), count_by: ['id'], count_each: ['id'] });
    expect(many.end.field_counts).toMatchObject([{ present: 12_000, is_approximate: true }]);
    const paths = ['id', ...[500, 501].map((spaces) => `id${' '.repeat(spaces)}`)];
    const long = await stage.search({ ...one('ids'), count_by: paths, offsets: { end: 6000 } });
    for (const { end } of [many, long]) {
      expect([end.counts_approximate, end.counts![0]!.values!['id']]).toEqual([true, -1]);
      expect(JSON.stringify(end.counts).length).toBeLessThanOrEqual(4 * 1024 * 1024);
    }
    const options = { ...CLUSTER, ...one('ids'), filter: cel`true`, count_by: ['id'] };
    await expect(stage.winnow.search(options).finish()).rejects.toMatchObject({ code: 'too_large' });
    const accepted = await stage.winnow.search({ ...options, onProblem: () => {} }).finish();
    expect(accepted.counts_approximate).toBe(true);
  });

  it('come less often the larger their frame is, but before a client gives up', () => {
    expect([2000, 1_000_000, 8_000_000].map(progressPauseMs)).toEqual([1000, 4000, 10_000]);
  });
});

/** Ends each reply early, as if the service had a low cap. */
const capped: typeof fetch = (url, init) =>
  fetch(url, { ...init, body: JSON.stringify({ ...JSON.parse(init!.body as string), max_examined: 1 }) });

const sumsOf = ({ counts, field_counts, totals }: SearchProgress) => ({
  counts,
  field_counts,
  matched: totals.matched,
});

describe("the client's counts", () => {
  const options: SearchOptions = {
    ...CLUSTER,
    topics: ['logs*'],
    filter: cel`level == "ERROR"`,
    count_by: ['service'],
    every_ms: HOUR_MS,
    count_each: ['service', 'tags[]'],
  };
  const ofOneReply = async () => sumsOf(await stage.winnow.search(options).finish());

  it.each(['oldest', 'newest'] as const)('add up over continuations: %s', async (order) => {
    const search = stage.client('owner', capped).search({ ...options, order });
    expect(sumsOf(await search.finish())).toEqual(await ofOneReply());
  });

  /** What becomes of the second reply, which the service has sent whole. */
  const MISHAPS: Record<string, (text: string) => string> = {
    'is cut inside its last frame': (text) => text.slice(0, -10),
    'is cut after two frames of progress': (text) =>
      text.replace(/\{"frame":"end"(.*\n)/, '{"frame":"progress"$1'.repeat(2)),
  };

  it.each(Object.keys(MISHAPS))('have no match twice if a reply %s', async (mishap) => {
    let requests = 0;
    const winnow = stage.client('owner', async (url, init) => {
      const reply = await capped(url, init);
      return ++requests === 2 ? new Response(MISHAPS[mishap]!(await reply.text())) : reply;
    });
    const search = winnow.search(options);
    await expect(search.finish()).rejects.toThrow('cut off');
    expect(sumsOf(await winnow.search({ ...options, after: search.progress }).finish())).toEqual(await ofOneReply());
  });

  it('have no match twice if a reply is lost, and the request is repeated', async () => {
    let requests = 0;
    const winnow = stage.client('owner', async (url, init) => {
      const text = await (await capped(url, init)).text();
      if (++requests === 2) throw new TypeError('fetch failed');
      return new Response(text);
    });
    expect(sumsOf(await winnow.search(options).finish())).toEqual(await ofOneReply());
    expect(requests).toBeGreaterThan(2);
  });

  it('have each key once with `latest`, also over continuations', async () => {
    for (const [minute, [key, tier]] of ['a1', 'b1', 'c1', 'a2', 'b2'].entries())
      stage.write('customers', minute, { tier: Number(tier) }, { key });
    const latest = { ...CLUSTER, ...one('customers'), filter: cel`true`, latest: true, count_by: ['tier'] };
    expect((await stage.client('owner', capped).search(latest).finish()).counts).toEqual([
      { count: 2, values_json: { tier: '2' } },
      { count: 1, values_json: { tier: '1' } },
    ]);
  });

  it('have a key that is in several partitions once, with its newest record', async () => {
    for (const partition of [0, 1]) stage.write('moved', 5 - partition, { tier: partition }, { key: 'a', partition });
    const search = stage.winnow.search({
      ...CLUSTER,
      ...one('moved'),
      filter: cel`true`,
      latest: true,
      count_by: ['tier'],
    });
    expect((await search.finish()).counts).toEqual([{ count: 1, values_json: { tier: '0' } }]);
  });

  it('are those of the example', async () => {
    expect(await errorsByService(stage.winnow)).toEqual([
      ['pay', 3],
      ['cart', 2],
      [null, 1],
    ]);
  });
});
