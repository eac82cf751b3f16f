/** The messages of a channel and their replies (docs/contract/channel.md). */
import { once } from 'node:events';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { encodeMsgpack } from '../../../../src/api/msgpack.js';
import { add, batch, matchesOf, openChannel } from '../../../support/channel.js';
import { ask, eventually, scanBody, serviceWith, stat, stopServices } from '../../../support/http-service.js';
import type { TestService } from '../../../support/http-service.js';

let service: TestService;

beforeAll(async () => {
  // Slices are short, so that most batches here take several.
  const env = { WINNOW_POOL_WORKERS: '2', WINNOW_SLICE_RECORDS_MAX: '64', WINNOW_SLICE_TIME_MAX: '2ms' };
  service = await serviceWith({ ...env, WINNOW_HTTP_JSON_BODY_MAX: '1 MiB', WINNOW_HTTP_MSGPACK_BODY_MAX: '2 MiB' });
});
afterAll(stopServices);

const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

describe.each(['json', 'msgpack'] as const)('in %s', (encoding) => {
  it('a batch is judged by the filters at its place in the order, however many messages are in flight', async () => {
    const channel = await openChannel(service);
    const records = batch({ n: 1 }, { n: 20 });
    const messages = [
      records,
      add('a', 'n > 10'),
      records,
      add('b', 'n > 0'),
      add('a', 'n < 10'),
      records,
      add('a', 'n >'),
      { remove: 'b' },
      { remove: 'nobody' },
      records,
      { records: [] },
    ];
    const replies = await Promise.all(messages.map((message) => channel.send(message, encoding)));
    expect(replies.map((reply) => (reply.matches ? matchesOf(reply) : reply))).toEqual([
      {},
      { added: 'a' },
      { a: [1] },
      { added: 'b' },
      { added: 'a' },
      { a: [0], b: [0, 1] },
      { problem: expect.objectContaining({ code: 'invalid_request', status: 400, field: '/add/filter_text' }) },
      { removed: 'b' },
      { removed: 'nobody' },
      { a: [0] },
      {},
    ]);
  });

  it('a record keeps its own offset and its headers', async () => {
    const channel = await openChannel(service, {}, 'stream=s&topic=sales');
    await channel.send(add('a', 'record.topic == "sales" && record.offset > 5 && headers.h == "v"'), encoding);
    const records = [5, 2 ** 40].map((offset) => ({
      offset,
      payload_text: '',
      headers: [{ key: 'h', value: { kind: 'string', value: 'v' } }],
    }));
    const reply = await channel.send({ records }, encoding);
    expect(reply).toEqual({ matches: [{ id: 'a', offsets: [2 ** 40] }], left_out: [] });
  });

  it('a filter document keeps its exact numbers, and drops what it cannot read', async () => {
    const channel = await openChannel(service);
    const filter = { v: 1, evaluator_version: 1, expr: { present: 'a' }, codec: 'json' };
    expect(await channel.send({ add: { id: 'l', filter } }, encoding)).toEqual({ added: 'l' });
    expect(await channel.send(batch('{', { a: 1 }), encoding)).toEqual({
      matches: [{ id: 'l', offsets: [1] }],
      left_out: [{ offset: 0, reason: 'malformed', filter_count: 1, ids: ['l'] }],
    });
    const stops = await channel.send({ add: { id: 'l', filter: { ...filter, fault_policy: 'stop' } } }, encoding);
    expect(stops).toMatchObject({ problem: { field: '/add/filter' } });
  });

  it.each<[string, object, string | undefined]>([
    ['no member', {}, undefined],
    ['a list', [], ''],
    ['two members', { remove: 'a', ...add('b', 'true') }, undefined],
    ['a batch with another member', { ...batch({}), remove: 'a' }, undefined],
    ['an unknown member', { join: 'a' }, '/join'],
    ['a start', add('b', 'true', { start: 'first' }), '/add/start'],
    ['a group', { add: { id: 'b', group: 'g' } }, '/add/group'],
    ['the policy stop', add('b', 'true', { fault_policy: 'stop' }), '/add/fault_policy'],
    ['a long id', add('é'.repeat(100), 'true'), '/add/id'],
    ['a large bad filter', add('a', `n >${' '.repeat(40_000)}`), '/add/filter_text'],
    [
      'a saved filter without a catalog',
      { add: { id: 'a', revision: { filter_id: 1, revision: 1 } } },
      '/add/revision',
    ],
    ['records that are no list', { records: 5 }, '/records'],
    ['a record without a payload', { records: [{ payload_text: '' }, {}] }, '/records/1'],
    ['falling offsets', { records: [{ offset: 4, payload_text: '' }, { payload_text: '' }] }, '/records/1/offset'],
  ])('a message with %s is refused, and changes nothing', async (_name, message, field) => {
    const channel = await openChannel(service);
    const sent = [add('a', 'n == 1'), message, batch({ n: 1 })];
    const [, refusal, after] = await Promise.all(sent.map((one) => channel.send(one, encoding)));
    expect(refusal.problem).toMatchObject({ retryable: false, request_id: expect.any(String) });
    expect(refusal.problem.field ?? '').toBe(field ?? '');
    expect(matchesOf(after)).toEqual({ a: [0] });
  });

  it.each<[object, string]>([
    [{ records: [], id: 5 }, "It can't have /id."],
    [{ id: 5, ...batch({}) }, "It can't have /id."],
    [{ ...add('a', 'true'), 'a/b': 5 }, "It can't have /a~1b."],
    [{ record: [] }, "It can't have /record."],
    [{ records: [], remove: 'a' }, 'This one has `records` and `remove`.'],
    [{ add: null, remove: 'a' }, 'This one has `add` and `remove`.'],
    [[batch({})], ''],
    [{}, ''],
  ])('%j is told that a message has exactly one member', async (message, more) => {
    const { problem } = await (await openChannel(service)).send(message, encoding);
    const rule = 'A message must be an object with exactly one member: `add`, `remove` or `records`.';
    expect(problem.detail).toBe(`${rule} ${more}`.trim());
  });

  it('a message in the other encoding is told so, whatever its kind and size', async () => {
    const channel = await openChannel(service);
    const isBinary = encoding === 'msgpack';
    for (const message of [add('a', 'true'), { remove: 'a' }, batch({}), batch('x'.repeat(200_000))]) {
      const bytes = isBinary ? Buffer.from(JSON.stringify(message, null, 2)) : encodeMsgpack(message);
      const { problem } = await channel.send(bytes, encoding);
      expect(problem.detail).toContain(
        isBinary ? 'Send JSON as a text message' : 'Send MessagePack as a binary message',
      );
    }
  });
});

it('bytes that are no JSON or MessagePack are refused, and the channel stays open', async () => {
  const channel = await openChannel(service);
  const replies = await Promise.all([
    channel.send(''),
    channel.send('{"records": [{"payload_text": ""}'),
    channel.send(Buffer.from('{"records": [{"payload_text": "\xff"}]}', 'latin1')),
    channel.send(encodeMsgpack(batch({})).subarray(0, -1), 'msgpack'),
    channel.send(Buffer.from('{"remove": "a"}'), 'msgpack'),
    channel.send(`${' '.repeat(100)}{"r\\u0065cords": [{"payload_text": "{}"}]}`),
  ]);
  expect(replies.map((reply) => reply.problem?.code)).toEqual([...Array(5).fill('invalid_request'), undefined]);
});

it('a message may come in many fragments, with pings between them', async () => {
  const channel = await openChannel(service);
  await channel.send(add('a', 'n == 1'));
  const text = JSON.stringify(batch({ n: 1, pad: 'x'.repeat(300_000) }));
  for (let at = 0; at < 290_000; at += 1000) {
    channel.socket.send(text.slice(at, at + 1000), { fin: false });
    if (at % 100_000 === 0) channel.socket.ping();
  }
  expect(matchesOf(await channel.send(text.slice(290_000)))).toEqual({ a: [0] });
});

it('a new filter gets its warnings', async () => {
  const channel = await openChannel(service);
  const filter = { v: 1, evaluator_version: 1, expr: { present: 'a' }, codec: 'json', colour: 'red' };
  expect(await channel.send({ add: { id: 'a', filter } })).toMatchObject({ added: 'a', warnings: [{}] });
});

it('`left_out` counts each present filter once, whichever list it is in, and `pass` delivers the record', async () => {
  const channel = await openChannel(service);
  for (const n of range(40)) void channel.send(add(`f${n}`, `n == ${n}`));
  void channel.send(batch({}));
  void channel.send(add('late', 'n == 0'));
  void channel.send(add('passes', 'n == 0', { fault_policy: 'pass' }));
  const all = channel.send(batch('{', { n: 0 }));
  void channel.send({ remove: 'f0' });
  const withoutOne = channel.send(batch('{', { n: 0 }));
  for (const n of range(39)) void channel.send({ remove: `f${n}` });
  const few = await channel.send(batch('{'));
  expect(matchesOf(await all)).toEqual({ f0: [1], late: [1], passes: [0, 1] });
  expect((await all).left_out).toEqual([{ offset: 0, reason: 'malformed', filter_count: 41 }]);
  expect(matchesOf(await withoutOne)).toEqual({ late: [1], passes: [0, 1] });
  expect((await withoutOne).left_out).toEqual([{ offset: 0, reason: 'malformed', filter_count: 40 }]);
  expect(few.left_out[0].ids.toSorted()).toEqual(['f39', 'late']);
});

it('a batch that takes many tasks gets all its matches in one reply, and is not overtaken', async () => {
  const channel = await openChannel(service);
  for (const n of range(30)) void channel.send(add(`f${n}`, `n % 30 == ${n}`));
  void channel.send(batch({}));
  void channel.send(add('all', 'n >= 0'));
  const offsets = range(20_000);
  const large = channel.send(batch(...offsets.map((n) => (n === 15_000 ? '{' : { n }))));
  expect(matchesOf(await channel.send(batch({ n: 1 })))).toEqual({ f1: [0], all: [0] });
  const read = offsets.filter((n) => n !== 15_000);
  const expected = range(30).map((rest) => [`f${rest}`, read.filter((n) => n % 30 === rest)]);
  expect(matchesOf(await large)).toEqual({ ...Object.fromEntries(expected), all: read });
  expect((await large).left_out).toEqual([{ offset: 15_000, reason: 'malformed', filter_count: 31 }]);
});

it.each([
  ['json', 1],
  ['msgpack', 2],
] as const)('a message in %s that is larger than a body closes the channel with 1009', async (encoding, mib) => {
  const channel = await openChannel(service);
  const payload = (bytes: number): object => batch('x'.repeat(bytes));
  expect(await channel.send(payload(mib * 2 ** 20 - 100), encoding)).toEqual({ matches: [], left_out: [] });
  void channel.send(payload(mib * 2 ** 20), encoding);
  expect(await channel.closed).toBe(1009);
});

it('the metrics count its batches and filters, and the log gets one line when it closes', async () => {
  const filtersBefore = await stat(service, 'winnow_channel_filters');
  const channel = await openChannel(service, { 'winnow-shard': 'counted' });
  for (const message of [add('a', 'n > 0'), add('b', '>'), batch({ n: 1 }, '{'), { records: 1 }])
    await channel.send(message);
  const shard = 'counted';
  expect(await stat(service, 'winnow_channel_filters')).toBe(filtersBefore + 1);
  expect(await stat(service, 'winnow_shard_scans_total', { shard, result: 'ok' })).toBe(1);
  expect(await stat(service, 'winnow_shard_scans_total', { shard, result: 'invalid' })).toBe(1);
  expect(await stat(service, 'winnow_shard_filters_refused_total', { shard })).toBe(1);
  expect(await stat(service, 'winnow_shard_records_left_out_total', { shard })).toBe(1);
  channel.socket.close();
  await eventually(() => service.lines.some((line) => line['shard'] === shard));
  expect(service.lines.filter((line) => line['shard'] === shard)).toMatchObject([
    { route: 'channel', status: 101, outcome: 'ok', stream: 's', topic: 't' },
  ]);
  expect(await stat(service, 'winnow_channel_filters')).toBe(filtersBefore);
});

describe('the handshake', () => {
  it("works with Node's own client", async () => {
    const socket = new WebSocket(`ws://127.0.0.1:${service.port}/v1/channel?stream=s&topic=t`);
    await once(socket, 'open');
    socket.send('{"remove": "a"}');
    expect((await once(socket, 'message'))[0].data).toBe('{"removed":"a"}');
  });

  it.each<[string, Record<string, string>, string, number]>([
    ['no topic', {}, 'stream=s', 400],
    ['an unknown parameter', {}, 'stream=s&topic=t&sparse=1', 400],
    ['an unknown registry', {}, 'stream=s&topic=t&registry=r', 404],
    ['a bad shard', { 'winnow-shard': 'a b' }, 'stream=s&topic=t', 400],
    ["another site's page", { origin: 'https://example.org' }, 'stream=s&topic=t', 403],
  ])('is refused with a problem for %s', async (_name, headers, query, status) => {
    await expect(openChannel(service, headers, query)).rejects.toMatchObject({ status, problem: { status } });
  });

  it('is explained to a caller that sends none, or a broken one', async () => {
    const request = { method: 'GET', path: '/v1/channel?stream=s&topic=t' };
    expect(await ask(service, request)).toMatchObject({ status: 426, headers: { upgrade: 'websocket' } });
    const broken = await ask(service, { ...request, headers: { connection: 'upgrade', upgrade: 'websocket' } });
    expect(broken).toMatchObject({ status: 400, text: expect.stringContaining('Sec-WebSocket-Key') });
  });

  it.each(['h2c', 'websocket'])('leaves other requests alone that ask to upgrade to %s', async (upgrade) => {
    const headers = { connection: 'upgrade', upgrade };
    expect(await ask(service, { headers, body: scanBody() })).toMatchObject({ status: 200 });
    expect(await ask(service, { headers, method: 'GET', path: '/livez' })).toMatchObject({ status: 200 });
  });
});
