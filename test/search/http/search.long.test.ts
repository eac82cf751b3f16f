/** `POST /v1/search` and the client's `search()`, on a real service that reads a broker's data folder. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { appendFileSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { newestOrders } from '../../../examples/newest-orders.js';
import { cel, type SearchOptions, type SearchProblem, Winnow } from '../../../src/client/client.js';
import { type ApiKey, readApiKeys } from '../../../src/config/grant.js';
import { Guard } from '../../../src/server/http/auth/access.js';
import type { SearchFrame } from '../../../src/api/browse/search.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import {
  ask,
  eventually,
  framesOfText,
  scanBody,
  serviceWith,
  stat,
  stopServices,
  type TestService,
} from '../../support/http-service.js';
import { kafkaBatch, type KafkaRecordInput, sealBatch } from '../../support/kafka/kafka-writer.js';
import { releaseTests } from '../../support/release-test.js';
import { MockRegistry } from '../../support/mock-registry.js';

const folder = mkdtempSync(join(tmpdir(), 'winnow-search-'));
const ID = '2252587866922698251';
const MAX_TIMESTAMP_AT = 35;
const ORDER = '{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}';
const START_MS = 1_769_846_400_000;

const key = (name: string, grants: string): string =>
  `${name} sha256:${createHash('sha256').update(name).digest('hex')} ${grants}`;
const ALL = 'scan stream:*/* store:data/*';
const KEYS = [
  key('all', `${ALL} admin filter:admin:*/*/* filter:write:*/*/* filter:read:*/*/*`),
  key('scans', ALL),
  key('member', 'source:read:data/orders/even source:read:data/broken/even'),
  key('one', 'scan stream:data/orders store:data/data/orders/1/*'),
];

let service: TestService;
let registry: MockRegistry;
let removeCatalog: () => Promise<void>;

function write(topic: string, partition: number, records: readonly KafkaRecordInput[], baseOffset = 0): void {
  const path = join(folder, `${topic}-${partition}`);
  mkdirSync(path, { recursive: true });
  const batch = Buffer.from(kafkaBatch({ baseOffset, records }));
  batch.writeBigInt64BE(BigInt(records.at(-1)!.timestamp ?? 1000), MAX_TIMESTAMP_AT);
  appendFileSync(join(path, `${'0'.repeat(20)}.log`), sealBatch(batch));
}

/** Avro after the prefix of Confluent's serializers: one long, 2252587866922698251. */
const avro = (schemaId: number): Buffer => Buffer.from(`000000000${schemaId}9698c294deaee6c23e`, 'hex');

beforeAll(async () => {
  // Order n is in partition n % 3, and was written in second n.
  for (const partition of [0, 1, 2]) {
    const numbers = [0, 3, 6, 9].map((first) => first + partition);
    const orders = numbers.map((n) => ({ timestamp: START_MS + n * 1000, value: `{"n":${n}}` }));
    write('orders', partition, orders);
  }
  write('kinds', 0, [
    { timestamp: START_MS, key: `{"id":${ID}}`, headers: [['trace', 'a1']], value: `{"id": ${ID},\n"price":1.10}` },
    { key: 'gone', value: null },
    { key: Buffer.from([0xff]), value: Buffer.from([0xff, 0xfe]) },
    { key: 'k'.repeat(100), value: JSON.stringify({ text: 'é'.repeat(100) }) },
  ]);
  write('broken', 0, [{ value: '{"n":0}' }, { value: '{"secret" 1}' }, { value: '{"n":2}' }]);
  write('avro', 0, [{ value: avro(7) }]);
  write('later', 0, [{ value: avro(8) }]);
  registry = await new MockRegistry().start();
  registry.add(7, ORDER);
  const { catalog, remove } = await newCatalog();
  removeCatalog = remove;
  const env = { WINNOW_STORES_DATA: folder, WINNOW_AUTH_KEYS: KEYS.join(), WINNOW_SCHEMAS_REGISTRY_URL: registry.url };
  service = await serviceWith(env, { catalog });
  for (const topic of ['orders', 'broken'])
    await client()
      .stream('data')
      .topic(topic)
      .consumerGroup('even')
      .create({ filter: cel`n % 2 == 0` });
});
afterAll(async () => {
  await stopServices();
  await registry.stop();
  await removeCatalog();
  rmSync(folder, { recursive: true });
});

function client(token = 'all', { address }: TestService = service): Winnow {
  return new Winnow({ address, token });
}

const placeOf = (topic: string) => ({ source: { stream: 'data', topic }, store: 'data' });
const where = (filter_text: string) => ({ dialect: 'cel', filter_text });

function post(topic: string, members: object, token = 'all', headers = {}) {
  const body = JSON.stringify({ ...placeOf(topic), deadline_ms: 60_000, ...members });
  return ask(service, { path: '/v1/search', body, headers: { authorization: `Bearer ${token}`, ...headers } });
}

async function frames(topic: string, members: object, token?: string) {
  const { status, text } = await post(topic, members, token);
  expect(status, text).toBe(200);
  const all = framesOfText(text) as SearchFrame[];
  const records = all.filter((one) => one.frame === 'record');
  return {
    text,
    begin: all[0] as SearchFrame<'begin'>,
    records,
    numbers: records.map(({ payload }) => (payload as { n?: number } | null)?.n),
    problems: all.filter((one) => one.frame === 'problem'),
    last: all.at(-1) as SearchFrame<'end'>,
  };
}

/** Opens a search that follows, and returns what reads its frames one by one. */
async function following(topic: string, { address }: TestService, headers = {}, members = {}) {
  const disconnected = new AbortController();
  const response = await fetch(`${address}/v1/search`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...headers },
    body: JSON.stringify({ ...placeOf(topic), ...where('true'), follow: true, ...members }),
    signal: disconnected.signal,
  });
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  let text = '';
  const next = async <Name extends SearchFrame['frame']>(name: Name): Promise<SearchFrame<Name>> => {
    for (;;) {
      while (!text.includes('\n')) text += (await reader.read()).value ?? expect.fail(`no ${name} frame came`);
      const [line] = text.split('\n', 1);
      text = text.slice(line!.length + 1);
      const frame = JSON.parse(line!) as SearchFrame;
      if (frame.frame === name) return frame as SearchFrame<Name>;
    }
  };
  return { response, next, leave: () => disconnected.abort() };
}

describe('a search', () => {
  it('merges all partitions by time, and says what it read of each', async () => {
    const { numbers, last } = await frames('orders', where('n % 2 == 0'));
    expect(numbers).toEqual([0, 2, 4, 6, 8, 10]);
    const whole = { range: { start: 0, end: 4 }, read: { start: 0, end: 4 } };
    expect(last).toMatchObject({
      frame: 'end',
      stop: 'end_of_range',
      is_complete: true,
      share_read: 1,
      totals: { examined: 12, matched: 6, broken: 0 },
      partitions: [0, 1, 2].map((partition) => ({ partition, ...whole })),
    });
  });

  it('goes newest first within a time range, and on from its continuation', async () => {
    const times = { since: { timestamp: (START_MS + 2000) * 1000 }, until: { timestamp: (START_MS + 9000) * 1000 } };
    const members = { ...where('true'), ...times, order: 'newest', limit: 4 };
    const first = await frames('orders', members);
    const second = await frames('orders', { ...members, continuation: first.last.continuation });
    expect([first.numbers, second.numbers]).toEqual([
      [8, 7, 6, 5],
      [4, 3, 2],
    ]);
    expect([first.last.is_complete, second.last.is_complete]).toEqual([false, true]);
  });

  it('that its budget stops is not complete', async () => {
    const { records, last } = await frames('orders', { ...where('n == 11'), max_examined: 3 });
    expect(records).toEqual([]);
    expect(last).toMatchObject({ stop: 'budget', is_complete: false });
  });

  it('finds one record by its partition and offset', async () => {
    const { records } = await frames('orders', { ...where('true'), partitions: [1], offsets: { start: 2, end: 3 } });
    expect(records).toMatchObject([{ partition: 1, offset: 2, payload: { n: 7 } }]);
  });

  it('counts examined and matched records by time', async () => {
    const { last } = await frames('orders', { ...where('n == 1'), histogram: true });
    expect(last.histogram!.buckets).toHaveLength(12);
    expect(last.histogram!.buckets.filter(({ matched }) => matched > 0)).toEqual([
      { timestamp: (START_MS + 1000) * 1000, examined: 1, matched: 1 },
    ]);
  });

  it('lists a broken record with what is wrong, and goes on', async () => {
    const { numbers, problems, last } = await frames('broken', { ...where('n >= 0'), validate: 'all' });
    expect(numbers).toEqual([0, 2]);
    expect(problems).toMatchObject([{ partition: 0, offset: 1, reason: 'malformed', detail: /^byte \d+/ }]);
    expect(last.totals.broken).toBe(1);
  });

  it("by default only counts a broken record that can't match, but runs a group's filter as it was saved", async () => {
    const { problems, last } = await frames('broken', where('name == "Ada"'));
    expect([problems, last.totals.broken, last.totals.left_out]).toEqual([[], 0, { malformed: 1 }]);
    expect((await frames('broken', { group: 'even' })).last.totals.broken).toBe(1);
  });

  it("reports every record that doesn't begin like JSON, although it lacks the wanted text", async () => {
    write(
      'binary',
      0,
      Array.from({ length: 200 }, () => ({ value: Buffer.of(0xa1, 0x61, 0x6e, 1) })),
    );
    expect((await frames('binary', where('name == "Ada"'))).last.totals.broken).toBe(200);
  });

  it('says once that the codec may be wrong, although it validates few records', async () => {
    const records = Array.from({ length: 2000 }, () => ({ value: '{"n":1} and more' }));
    write('lax', 0, records);
    const { problems, last } = await frames('lax', where('name == "Ada"'));
    const { unvalidated = 0, left_out } = last.totals;
    expect([unvalidated > 1000, left_out]).toEqual([true, { malformed: 2000 - unvalidated }]);
    expect(problems).toMatchObject([{ problem: { detail: expect.stringContaining("filter's codec") } }]);
    await expect(found('lax', { filter: cel`name == "Ada"` })).rejects.toThrow("filter's codec");
  });

  it('ends with an error that names a damaged partition, after the records of the others', async () => {
    for (const partition of [0, 1]) write('damaged', partition, [{ value: `{"n":${partition}}` }]);
    const damaged = kafkaBatch({ baseOffset: 1, records: [{ value: '{"n":5}' }] });
    damaged[damaged.length - 3]! ^= 1;
    appendFileSync(join(folder, 'damaged-0', `${'0'.repeat(20)}.log`), damaged);
    write('damaged', 0, [{ value: '{"n":6}' }], 2);
    const { numbers, last } = await frames('damaged', where('n == 1'));
    expect(numbers).toEqual([1]);
    expect(last).toMatchObject({ frame: 'error', is_complete: false, problem: { code: 'source_corrupt' } });
    expect(JSON.stringify(last)).toContain('Partition 0 could not be read');
    await expect(found('damaged', { filter: cel`n == 9`, onProblem: () => undefined })).rejects.toThrow('Partition 0');
  });

  it('has the warnings about its filter', async () => {
    const { begin } = await frames('orders', where('n == 1 && n == 2'));
    const { warnings } = await client().filters.validate(cel`n == 1 && n == 2`, { topic: 'orders' });
    expect(warnings).not.toEqual([]);
    expect(begin.warnings).toEqual(warnings);
  });

  it.each([
    ['a filter that does not parse', where('n =='), 400, '/filter_text'],
    ['no filter', {}, 400, ''],
    ['a false continuation', { ...where('true'), continuation: 'AAAA' }, 400, '/continuation'],
    ['a missing topic', { ...where('true'), source: { stream: 'data', topic: 'none' } }, 404, '/source/topic'],
  ])('with %s is refused with a status', async (_name, members, status, field) => {
    const reply = await post('orders', members);
    expect(JSON.parse(reply.text)).toMatchObject({ status, field });
    expect(reply.status).toBe(status);
  });

  it.each([
    [{ since: '1h' }, 'A time is {"timestamp": MICROSECONDS}'],
    [{ v: 1, start: { continue: 'A' } }, 'A search goes on with "continuation"'],
  ])('with %j is told what to send instead', async (members, advice) => {
    expect(JSON.parse((await post('orders', { ...where('true'), ...members })).text).detail).toContain(advice);
  });

  it('is warned of a time in milliseconds', async () => {
    const times = { since: { timestamp: 0 }, until: { timestamp: START_MS } };
    expect((await frames('orders', { v: 1, ...where('true'), ...times })).begin.warnings).toMatchObject([
      { reason: 'time_in_1970', hint: expect.stringContaining('`until` is in microseconds, so it means 1970-01-21') },
    ]);
  });

  it('is warned of swapped times', async () => {
    const times = { since: { timestamp: 2 }, until: { timestamp: 1 } };
    const { begin } = await frames('orders', { ...where('true'), ...times });
    expect(begin.warnings).toMatchObject([{ reason: 'times_swapped' }]);
  });

  it('is refused if the caller takes no NDJSON', async () => {
    expect((await post('orders', where('true'), 'all', { accept: 'application/json' })).status).toBe(406);
  });
});

describe('a record', () => {
  it('keeps every digit, and has its key, headers and time as text', async () => {
    const { text, records } = await frames('kinds', where('true'));
    expect(text).toContain(`"key_value":{"id":${ID}},"payload":{"id": ${ID},"price":1.10}}\n`);
    expect(records.slice(0, 3)).toMatchObject([
      { time: '2026-01-31T08:00:00.000Z', headers_text: { trace: 'a1' } },
      { key_text: 'gone', payload: null },
      { key: '/w==', payload_base64: '//4=', payload_bytes: 2 },
    ]);
  });

  it('has the start of a long member in `cut`, in whole characters, and not in its place', async () => {
    const { records } = await frames('kinds', { ...where('true'), offsets: { start: 3 }, max_value_bytes: 12 });
    expect(records[0]).toMatchObject({ cut: { key_text: '"kkkkkkkkkkk', payload: '{"text":"é' }, payload_bytes: 211 });
    expect(Object.keys(records[0]!)).not.toContain('payload');
    expect(Object.keys(records[0]!)).not.toContain('key_text');
  });

  it('is decoded with the schema that it names, and comes as stored too on request', async () => {
    const { text, records } = await frames('avro', { ...where('true'), raw: true });
    expect(text).toContain(`"payload":{"id":${ID}}`);
    expect(records).toMatchObject([{ schema: 'Order', schema_id: 7, payload_base64: avro(7).toString('base64') }]);
  });

  it('is decoded although a flood of binary keys seems to name unknown schemas', async () => {
    const keyOf = (n: number): Buffer => Buffer.from(`00${(1000 + n).toString(16).padStart(8, '0')}000000`, 'hex');
    registry.add(9, ORDER);
    write(
      'keyed',
      0,
      Array.from({ length: 130 }, (_, n) => ({ key: keyOf(n), value: avro(n < 129 ? 7 : 9) })),
    );
    const { records } = await frames('keyed', where('true'));
    expect(records.map(({ schema }) => schema)).toEqual(Array(130).fill('Order'));
  });

  it('comes undecoded if the registry fails, and a problem says so', async () => {
    registry.mishaps.push((reply) => reply.writeHead(401).end());
    const { records, problems } = await frames('later', where('true'));
    expect(records).toMatchObject([{ schema_id: 8, payload_base64: avro(8).toString('base64') }]);
    expect(problems).toMatchObject([{ problem: { detail: expect.stringContaining('come undecoded') } }]);
  });
});

describe('grants', () => {
  it("the ranges don't show the offsets that a group's filter names", async () => {
    const group = client().stream('data').topic('orders').consumerGroup('second');
    await group.create({ filter: cel`record.offset == 1` });
    const { last } = await frames('orders', { group: 'second' });
    expect(last.partitions).toEqual((await frames('orders', where('true'))).last.partitions);
    expect(last.is_narrowed).toBeUndefined();
  });

  it("a group's reader gets the group's records, and no detail of a broken one", async () => {
    expect((await frames('orders', { group: 'even' }, 'member')).numbers).toEqual([0, 2, 4, 6, 8, 10]);
    const { problems } = await frames('broken', { group: 'even' }, 'member');
    expect(problems).toEqual([{ frame: 'problem', partition: 0, offset: 1, reason: 'malformed' }]);
  });

  it.each([
    ['a filter of its own', where('true'), 403],
    ['a histogram', { group: 'even', histogram: true }, 403],
    ['the records that the group rejects', { group: 'even', invert: true }, 400],
    ['another group', { group: 'odd' }, 403],
    ['a filter beside the group', { group: 'even', ...where('true') }, 400],
    ['another policy', { group: 'even', fault_policy: 'pass' }, 400],
  ])("a group's reader can't ask for %s", async (_name, members, status) => {
    expect((await post('orders', members, 'member')).status).toBe(status);
  });

  it('a grant on one partition opens only that one', async () => {
    expect((await frames('orders', { ...where('true'), partitions: [1] }, 'one')).numbers).toEqual([1, 4, 7, 10]);
    for (const some of [{}, { partitions: [0, 1] }])
      expect((await post('orders', { ...where('true'), ...some }, 'one')).status).toBe(403);
  });

  it('a saved filter runs only for a caller who may read it', async () => {
    const { id } = await client().filters.register({ name: 'late', ...cel`n > 9` });
    const revision = { filter_id: id, revision: 1 };
    expect((await frames('orders', { revision })).numbers).toEqual([10, 11]);
    expect((await post('orders', { revision }, 'scans')).status).toBe(403);
  });

  it.each([
    ['its key', []],
    ['its grant on the store', [key('scans', 'scan stream:*/*')]],
  ])('a search that follows ends when %s is revoked', async (_name, left) => {
    const { next } = await following('orders', service, { authorization: 'Bearer scans' });
    await next('record');
    service.renewKeys(readApiKeys([KEYS[0]!, ...left]) as readonly ApiKey[]);
    const last = await next('error');
    service.renewKeys(readApiKeys(KEYS) as readonly ApiKey[]);
    expect(last.problem.code).toBe('forbidden');
  });
});

releaseTests('open searches', () => {
  const env = { WINNOW_STORES_DATA: folder, WINNOW_CONTINUATION_KEYS: Buffer.alloc(32, 1).toString('hex') };
  let small: TestService;
  const [batches, each] = [100, 100];
  beforeAll(async () => {
    const records = Array.from({ length: each }, () => ({ value: JSON.stringify({ pad: 'x'.repeat(10_000) }) }));
    for (let at = 0; at < batches; at++) write('large', 0, records, at * each);
    small = await serviceWith({ ...env, WINNOW_ADMISSION_SCANS_PER_SHARD: '1', WINNOW_ADMISSION_SCANS_TOTAL: '2' });
  });
  const closed = (count: number) =>
    eventually(
      async () => (await stat(small, 'winnow_requests_total', { route: 'search', outcome: 'client_gone' })) === count,
    );

  it('are bounded for each shard and in total, and a disconnect frees one', async () => {
    const of = (shard: string) => following('orders', small, { 'winnow-shard': shard });
    const [a, again, b, c] = [await of('a'), await of('a'), await of('b'), await of('c')];
    expect([a, again, b, c].map(({ response }) => response.status)).toEqual([200, 429, 200, 429]);
    expect(c.response.headers.get('retry-after')).not.toBeNull();
    a.leave();
    await closed(1);
    const later = await of('c');
    expect(later.response.status).toBe(200);
    for (const one of [b, later]) one.leave();
    await closed(3);
  });

  it('are freed if the client leaves while its token is checked, or while they wait in a pipeline', async () => {
    const disconnected = (await stat(small, 'winnow_requests_total', { route: 'search', outcome: 'client_gone' })) ?? 0;
    const admit = vi.spyOn(Guard.prototype, 'admit').mockImplementationOnce(async ({ socket }, { raw }) => {
      socket.destroy();
      await once(raw, 'close');
    });
    await expect(following('orders', small, { 'winnow-shard': 'a' })).rejects.toThrow('fetch failed');
    admit.mockRestore();
    const body = JSON.stringify({ ...placeOf('orders'), ...where('true'), follow: true });
    const head = `POST /v1/search HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json\r\ncontent-length: ${body.length}`;
    const socket = connect(small.port, '127.0.0.1');
    socket.write(['a', 'b'].map((shard) => `${head}\r\nwinnow-shard: ${shard}\r\n\r\n${body}`).join(''));
    expect(String(await once(socket, 'data'))).toContain('200 OK');
    socket.destroy();
    await closed(disconnected + 3);
    const later = await following('orders', small, { 'winnow-shard': 'b' });
    expect(later.response.status).toBe(200);
    later.leave();
    await closed(disconnected + 4);
  });

  it('whose reader does not read stop reading, leave their slot to others, and lose nothing', async () => {
    const scanned = () => stat(small, 'winnow_records_total', { outcome: 'matched' });
    const before = await scanned();
    const { next } = await following('large', small, {}, { follow: false, deadline_ms: 60_000 });
    // The shard has a single slot.
    for (let served = 0; served < 50;) if ((await ask(small, { body: scanBody() })).status === 200) served += 1;
    expect((await scanned()) - before).toBeLessThan((batches * each) / 2);
    for (let offset = 0; offset < batches * each; offset++) expect((await next('record')).offset).toBe(offset);
    expect((await next('end')).is_complete).toBe(true);
  });

  it('whose reader never reads lose their place in the end, and idle ones do not', async () => {
    const hasty = await serviceWith({ ...env, WINNOW_HTTP_REPLY_TIMEOUT: '10ms' });
    write('unread', 0, [{ value: '{}' }]);
    const idle = await following('unread', hasty);
    const stalled = await following('large', hasty, {}, { follow: false, deadline_ms: 60_000 });
    const outcome = { route: 'search', outcome: 'client_gone' };
    await eventually(async () => (await stat(hasty, 'winnow_requests_total', outcome)) === 1);
    await expect(stalled.next('end')).rejects.toThrow('terminated');
    for (let seen = 0; seen < 2; seen++) await idle.next('progress');
    idle.leave();
  });

  it('follow new records, send progress while idle, and end with a continuation at shutdown', async () => {
    write('live', 0, [{ value: '{"n":0}' }]);
    const { next } = await following('live', small);
    await next('record');
    await next('progress');
    write('live', 0, [{ value: '{"n":1}' }], 1);
    expect(await next('record')).toMatchObject({ offset: 1 });
    const closing = small.close();
    const { stop, continuation } = await next('end');
    // After an abort, `fetch` opens a spare connection, for which the service would wait.
    small.app.server.closeAllConnections();
    await closing;
    expect(stop).toBe('cancelled');
    write('live', 0, [{ value: '{"n":2}' }], 2);
    const resumed = await following('live', await serviceWith(env), {}, { continuation });
    expect(await resumed.next('record')).toMatchObject({ offset: 2 });
    resumed.leave();
  });
});

async function found(topic: string, options: Omit<SearchOptions, 'source'>, winnow = client()) {
  const search = winnow.search({ ...placeOf(topic), ...options });
  const texts: (string | undefined)[] = [];
  for await (const record of search) texts.push(record.payload_json);
  return { texts, summary: search.summary! };
}

describe('the client', () => {
  it('gives payloads as text with every digit', async () => {
    expect((await found('avro', { filter: cel`id == ${BigInt(ID)}` })).texts).toEqual([`{"id":${ID}}`]);
  });

  it("knows the partitions' ranges before the first record", async () => {
    const search = client().search({ ...placeOf('orders'), filter: cel`true`, limit: 1 });
    const records = search[Symbol.asyncIterator]();
    await records.next();
    expect(search.partitions.reduce((sum, { range }) => sum + range!.end! - range!.start, 0)).toBe(12);
    await records.return!();
  });

  it('goes through continuations up to its limit, and adds up the totals', async () => {
    // Each reply ends early, as if the service had a low cap.
    const capped: typeof fetch = (url, init) =>
      fetch(url, { ...init, body: JSON.stringify({ ...JSON.parse(init!.body as string), max_examined: 4 }) });
    const winnow = new Winnow({ address: service.address, token: 'all', fetch: capped });
    const all = await found('orders', { filter: cel`n % 2 == 1`, since: new Date(START_MS) }, winnow);
    expect(all.texts).toEqual([1, 3, 5, 7, 9, 11].map((n) => `{"n":${n}}`));
    expect(all.summary).toMatchObject({ is_complete: true, totals: { examined: 12, matched: 6 } });
    const some = await found('orders', { filter: { group: 'even' }, order: 'newest', limit: 5 }, winnow);
    expect(some.texts).toEqual([10, 8, 6, 4, 2].map((n) => `{"n":${n}}`));
  });

  it("throws if the caller's budget runs out, and the summary says where to go on", async () => {
    const options = { ...placeOf('orders'), filter: cel`n == 11` };
    const search = client().search({ ...options, max_examined: 3 });
    await expect(search[Symbol.asyncIterator]().next()).rejects.toMatchObject({ name: 'SearchIncompleteError' });
    expect(() => search[Symbol.asyncIterator]()).toThrow('only once');
    const { continuation } = search.summary!;
    expect((await found('orders', { ...options, continuation })).texts).toEqual(['{"n":11}']);
  });

  it('throws after a broken record, unless somebody listens for problems', async () => {
    const filter = { ...cel`n == 5`, validate: 'all' } as const;
    await expect(found('broken', { filter })).rejects.toThrow('Partition 0, offset 1: byte');
    await expect(found('broken', { filter, follow: true })).rejects.toThrow('Partition 0, offset 1');
    const problems: SearchProblem[] = [];
    await found('broken', { filter, onProblem: (problem) => problems.push(problem) });
    expect(problems).toMatchObject([{ offset: 1 }]);
  });

  it.each([
    [{ filter: 'n > 1' }, 'cel`'],
    [{ since: START_MS }, 'Date'],
    [{ until: new Date('soon') }, 'Date'],
  ])('says what it needs instead of %j', async (options, advice) => {
    await expect(found('orders', { filter: cel`true`, ...(options as object) })).rejects.toThrow(advice);
  });

  it('runs the example', async () => {
    write(
      'sales',
      0,
      [ID, '1', ID].map((id, n) => ({ value: `{"customer_id":${id},"n":${n}}` })),
    );
    expect(await newestOrders(client(), BigInt(ID))).toEqual([2, 0].map((n) => `{"customer_id":${ID},"n":${n}}`));
  });

  it('throws if the reply lacks its last frame', async () => {
    const cutting: typeof fetch = async (url, init) =>
      new Response((await (await fetch(url, init)).text()).replace(/[^\n]*\n$/, ''));
    const winnow = new Winnow({ address: service.address, token: 'all', fetch: cutting });
    await expect(found('orders', { filter: cel`false` }, winnow)).rejects.toThrow('cut off');
  });
});
