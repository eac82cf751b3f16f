/** A search, a sample and the list of topics read a view as its consumers do (docs/contract/search.md §5). */
import { createHash } from 'node:crypto';
import { gzipSync, inflateRawSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { cel, Winnow } from '../../src/client/client.js';
import { type ApiKey, readApiKeys } from '../../src/config/grant.js';
import { WindowScans } from '../../src/search/windows/window-scans.js';
import type { SearchFrame } from '../../src/api/browse/search.js';
import { type Base, LOGIN, Stage } from '../views/proxy/view-logs/stage.js';
import { winnow } from '../support/command.js';
import { testSize } from '../support/fuzz-mode.js';
import { ask, serviceWith, type TestService } from '../support/http-service.js';
import { MockRegistry } from '../support/mock-registry.js';
import { ANY_MISTAKE } from '../support/overrule.js';

const OF_VIEWS = 'scan stream:kafka/view* broker:kafka/view*';
const OF_ALL = 'scan stream:kafka/* broker:kafka/*';
const GRANTS = {
  owner: `${OF_ALL} admin source:read:*/*/* filter:admin:*/*/* filter:delete:*/*/*`,
  reader: OF_VIEWS,
  insider: OF_ALL,
};

/** It is in every hidden value and rejected record, and in the view's filter. */
const MARKER = 'planted';
const where = (filter_text: string) => ({ dialect: 'cel', filter_text });
const OF_KIND_A = { ...where(`kind == "a" && kind != "${MARKER}"`), validate: 'all' };
const HIDING = { keep: ['*'], hide: ['card'] };

function keysOf(grants: Record<string, string>): string[] {
  return Object.entries(grants).map(
    ([name, own]) => `${name} sha256:${createHash('sha256').update(name).digest('hex')} ${own}`,
  );
}

const registry = new MockRegistry();
beforeAll(async () => void (await registry.start()));
afterAll(() => registry.stop());

const stage = new Stage({
  kafka: { private_bases: 'topic*' },
  env: () => ({
    WINNOW_AUTH_KEYS: keysOf(GRANTS).join(','),
    WINNOW_SCHEMAS_REGISTRY_URL: registry.url,
    WINNOW_VIEWS_HASH_SECRET: 's'.repeat(32),
  }),
});
beforeAll(() => void (stage.winnow = new Winnow({ address: stage.service.address, token: 'owner' })));

async function send(
  key: string,
  method: string,
  path: string,
  body?: object,
  service = stage.service,
): Promise<string> {
  const headers = { authorization: `Bearer ${key}` };
  return (await ask(service, { method, path, headers, ...(body && { body: JSON.stringify(body) }) })).text;
}

/** Appends a batch, with a record of each kind. `!` is a broken one. */
function write(base: Base, kinds: string, secret = MARKER): void {
  const log = base.log();
  const recordOf = (kind: string, at: number): string => {
    if (kind === '!') return `{"kind":"a","card":"${secret}`;
    return JSON.stringify({ kind, n: log.end + at, [kind === 'a' ? 'card' : secret]: secret });
  };
  log.append(kinds.split('').map(recordOf));
}

let views = 0;

/** A view, as the holder of one key reads it. */
class Named {
  readonly name = `view${++views}`;
  readonly place = { broker: 'kafka', source: { stream: 'kafka', topic: this.name } };
  readonly base: Base;
  key: keyof typeof GRANTS = 'reader';
  service: TestService = stage.service;

  constructor(base: Base) {
    this.base = base;
  }

  async put(body: object, query = ''): Promise<this> {
    const path = `/v1/views/${this.name}${query}`;
    const reply = await send('owner', 'PUT', path, { topic: this.base.name, ...ANY_MISTAKE, ...body });
    expect(JSON.parse(reply), reply).toMatchObject({ status: 'applied' });
    return this;
  }

  change(body: object): Promise<this> {
    return this.put(body, '?replace=true');
  }

  text(route: string, members: object = {}): Promise<string> {
    const filter = ['search', 'filters/preview'].includes(route) && where('true');
    return send(this.key, 'POST', `/v1/${route}`, { ...this.place, ...filter, ...members }, this.service);
  }

  async post(route: string, members?: object) {
    return JSON.parse(await this.text(route, members));
  }

  async search(members?: object) {
    const text = await this.text('search', { deadline_ms: 60_000, ...members });
    const frames = text
      .trim()
      .split('\n')
      .map((line): SearchFrame => JSON.parse(line));
    expect(frames[0], text.slice(0, 500)).toMatchObject({ frame: 'begin' });
    const records = frames.filter((one) => one.frame === 'record');
    const problems = frames.filter((one) => one.frame === 'problem');
    const end = frames.at(-1) as SearchFrame<'end'>;
    return { text, records, offsets: records.map(({ offset }) => offset), problems, end };
  }

  async listed(query = '') {
    return JSON.parse(await send(this.key, 'GET', `/v1/topics?source=kafka&topic=${this.name}${query}`)).topics;
  }

  /** Returns what waits for the next record of a live search. */
  follow(): () => Promise<unknown> {
    const client = new Winnow({ address: stage.service.address, token: this.key });
    const found = client.search({ ...this.place, filter: cel`true`, follow: true });
    const records = found[Symbol.asyncIterator]();
    onTestFinished(async () => void (await records.return?.()));
    return async () => (await records.next()).value;
  }
}

/** Returns a private view of the kind `a`. Its second partition is empty. */
function published(kinds: string, more: object = {}, secret = MARKER): Promise<Named> {
  const base = stage.base(2);
  if (kinds !== '') write(base, kinds, secret);
  return new Named(base).put({ private: true, ...OF_KIND_A, ...more });
}

it.each(['oldest', 'newest'])(
  'ends the one step of an overdue search early if the view unpacks much (%s)',
  async (order) => {
    const base = stage.base(1);
    const packed = gzipSync(JSON.stringify({ kind: 'b', padding: 'x'.repeat(1_000_000) }));
    const view = await new Named(base).put({ private: true, ...OF_KIND_A });
    base.log().append(Array.from({ length: 100 }, () => packed));
    const { end } = await view.search({ order, deadline_ms: 1 });
    expect(end.stop).toBe('deadline');
    expect(end.share_read).toBeGreaterThan(0);
    expect(end.share_read).toBeLessThan(0.1);
  },
);

it('has the size of a record as it is delivered, so the length of a hidden field stays unknown', async () => {
  const view = await published('a', HIDING);
  write(view.base, 'a', MARKER.repeat(100));
  const size = (await view.search()).records[0]!.payload_bytes!;
  const { records } = await view.search({ ...where(`record.size == ${size}`), select: ['record.size'] });
  expect(records.map(({ values }) => values)).toEqual([{ 'record.size': size }, { 'record.size': size }]);
  expect((await view.search(where(`record.size > ${size}`))).offsets).toEqual([]);
});

it('goes straight to an offset', async () => {
  const { offsets, end } = await (await published('abaa')).search(where('record.offset in [1, 2]'));
  expect(offsets).toEqual([2]);
  expect(end).toMatchObject({ is_narrowed: true, is_complete: true, totals: { examined: 1 } });
});

const ROUTES = ['search', 'fields', 'filters/preview'];

describe('a view', () => {
  it("gives its matches to the reader's filter, and counts only those", async () => {
    const view = await published('abaabb');
    const { offsets, end } = await view.search({ ...where('n > 0'), histogram: true });
    expect(offsets).toEqual([2, 3]);
    expect(end).toMatchObject({ is_complete: true, totals: { examined: 3, matched: 2 } });
    expect(end.histogram!.buckets).toMatchObject([{ examined: 3, matched: 2 }]);
    expect((await view.search({ offsets: { start: 2, end: 3 } })).offsets).toEqual([2]);
    expect(await view.search({ offsets: { start: 1, end: 2 } })).toMatchObject({
      offsets: [],
      end: { is_complete: true },
    });
    expect(await view.post('filters/preview', where('n > 0'))).toMatchObject({ examined: 3, matched: 2, rejected: 1 });
    expect(await view.post('filters/diff', { a: where('n > 0'), b: where('true') })).toMatchObject({
      only_b: { count: 1 },
    });
  });

  it("is listed with its base's offsets", async () => {
    const view = await published('abb');
    const entry = { stream: 'kafka', topic: view.name, partition_count: 2, is_view: true };
    expect(await view.listed('&offsets=false')).toEqual([entry]);
    expect(await view.listed()).toEqual([{ ...entry, records: 3, partitions: expect.any(Array) }]);
  });

  it.each(['oldest', 'newest'])('loses and repeats nothing over many chunks and continuations: %s', async (order) => {
    const view = await published('');
    const kinds = `ab!${'b'.repeat(3000)}${'aab!b'.repeat(400)}${'b'.repeat(2000)}!ab`;
    for (const batch of kinds.match(/.{1,97}/g)!) write(view.base, batch, 'x'.repeat(400));
    const found: Record<string, unknown[]> = { a: [], '!': [] };
    let examined = 0;
    for (let end: SearchFrame<'end'> | undefined; end?.stop !== 'end_of_range';) {
      const reply = await view.search({ order, limit: 130, continuation: end?.continuation });
      ({ end } = reply);
      expect(end.frame).toBe('end');
      found['a']!.push(...reply.offsets);
      found['!']!.push(...reply.problems.map(({ offset }) => offset));
      examined += end.totals.examined;
    }
    for (const [kind, offsets] of Object.entries(found)) {
      const written = kinds.split('').flatMap((one, at) => (one === kind ? [at] : []));
      expect(offsets).toEqual(order === 'newest' ? written.toReversed() : written);
    }
    expect(examined).toBe(802);
    expect(await view.post('fields', { max_examined: 50 })).toMatchObject({ examined: 50 });
  });

  it.each(['oldest', 'newest'])('reads batches with more matches or faults than a chunk holds: %s', async (order) => {
    const view = await published('');
    const [codec, faults] = [[1, gzipSync], testSize === 'quick' ? 4200 : 9000] as const;
    view.base.log().append(Array(60).fill(JSON.stringify({ kind: 'a', text: '-'.repeat(100_000) })), { codec });
    view.base.log().append(Array(faults).fill('{'), { codec });
    view.base.log().append(Array(6000).fill('{}'), { codec });
    const { offsets, problems, end } = await view.search({ order, max_value_bytes: 100 });
    expect([new Set(offsets).size, new Set(problems.map(({ offset }) => offset)).size]).toEqual([60, faults]);
    expect(end).toMatchObject({ is_complete: true, totals: { matched: 60, broken: faults } });
  });

  it('follows the isolation, and begins where retention has left the base', async () => {
    const view = await published('aaa');
    const log = view.base.log();
    log.start = 2;
    log.append(['{"kind":"a"}', '{"kind":"b"}'], { producer: 1 });
    log.endTransaction(1, 'abort');
    write(view.base, 'a');
    log.append(['{"kind":"a"}'], { producer: 2 });
    expect(await view.search()).toMatchObject({ offsets: [2, 6], end: { held_back: [0] } });
    expect((await view.search({ isolation: 'uncommitted' })).offsets).toEqual([2, 3, 6, 7]);
  });

  it.each([{}, { fault_policy: 'pass' }, { fault_policy: 'drop' }, { codec: 'text' }, { validate: 'all' }])(
    'tells only the offset and reason of a fault, with %j',
    async (options) => {
      const view = await published('a!ba');
      const { offsets, problems } = await view.search({ ...options, raw: true });
      expect(offsets).toEqual([0, 3]);
      expect(problems).toEqual([{ frame: 'problem', partition: 0, offset: 1, reason: 'malformed' }]);
    },
  );

  it('has a sample name a fault that lies in it, and go on', async () => {
    const view = await published('aa!ba');
    const problems = [{ partition: 0, detail: expect.stringContaining('offset 2 (malformed)') }];
    expect(await view.post('fields')).toMatchObject({ examined: 3, sample: { is_whole: false, problems } });
    const first = { partition_id: 0, from_offset: 0, max_examined: 1 };
    expect(await view.post('fields', first)).toMatchObject({ examined: 1, sample: { problems: [] } });
  });

  it('tells of the faults that it drops too, because one may be what is sought', async () => {
    const { problems, end } = await (await published('a!b', { fault_policy: 'drop' })).search();
    expect(problems).toEqual([{ frame: 'problem', partition: 0, offset: 1, reason: 'malformed' }]);
    expect(end.totals).toMatchObject({ examined: 1, broken: 1 });
  });

  it('refuses schemas, a group and a scan', async () => {
    const view = await published('a');
    const schemas = [{ id: 1, source: { kind: 'avro', schema: '"string"' } }];
    for (const route of ROUTES)
      expect(await view.post(route, { schemas })).toMatchObject({ code: 'invalid_request', field: '/schemas' });
    expect(await view.post('search', { group: 'g' })).toMatchObject({ code: 'invalid_request', field: '/group' });
    // A search must not make the empty topic pass for one that has records.
    await view.search();
    const { detail } = await view.post('scan', { v: 1, partition_id: 0, filters: [{ id: 'f', ...where('true') }] });
    expect(detail).toContain('by its name, in the console of its service or with POST /v1/search');
    expect(detail).not.toContain(view.base.name);
  });
});

describe('the grants', () => {
  it('of a private view open neither its base nor a store', async () => {
    const view = await published('a');
    for (const place of [{ source: { stream: 'kafka', topic: view.base.name } }, { store: 'data' }])
      for (const route of ROUTES) expect(await view.post(route, place)).toMatchObject({ code: 'forbidden' });
  });

  it("of an ordinary view include its base's, also while a search runs", async () => {
    const view = await published('ab', { private: false });
    for (const route of ROUTES) expect(await view.post(route)).toMatchObject({ code: 'forbidden' });
    expect(await view.listed()).toEqual([]);
    view.key = 'insider';
    const next = view.follow();
    expect(await next()).toMatchObject({ offset: 0 });
    const renew = (grants: typeof GRANTS) => stage.service.renewKeys(readApiKeys(keysOf(grants)) as ApiKey[]);
    onTestFinished(() => renew(GRANTS));
    renew({ ...GRANTS, insider: OF_VIEWS });
    await expect(next()).rejects.toMatchObject({ code: 'forbidden' });
  });

  it("include the base's on a replica that doesn't list it as private", async () => {
    const view = await published('ab');
    const brokers = { WINNOW_BROKERS_KAFKA: stage.env['WINNOW_KAFKA_BROKER']! };
    view.service = await serviceWith({ ...stage.env, ...brokers, WINNOW_KAFKA_PRIVATE_BASES: 'other' });
    onTestFinished(() => view.service.close());
    expect(await view.post('search')).toMatchObject({ code: 'forbidden' });
    view.key = 'insider';
    expect((await view.search()).offsets).toEqual([0]);
  });
});

describe('a change', () => {
  const CHANGES: Record<string, (view: Named) => unknown> = {
    'a pause': ({ name }) => stage.winnow.view(name).pause(),
    'a deletion': ({ name }) => stage.winnow.view(name).delete(),
    'a new base of the same name': ({ base }) => stage.broker.add(base.name, { partitions: 2 }),
    'another filter': (view) => view.change({ ...where('true'), widen: true }),
    'another list': (view) => view.change({ ...OF_KIND_A, ...HIDING }),
    'the loss of privacy': async (view) => {
      await stage.winnow.view(view.name).delete();
      await view.put(OF_KIND_A);
      view.key = 'insider';
    },
  };

  const codeAfter = (change: string): string => (change.includes('base') ? 'source_changed' : 'conflict');

  it.each(Object.keys(CHANGES))('ends a live search and its continuations: %s', async (change) => {
    const view = await published('aba');
    const { continuation } = (await view.search({ limit: 1 })).end;
    const next = view.follow();
    expect([await next(), await next()]).toMatchObject([{ offset: 0 }, { offset: 2 }]);
    write(view.base, 'ba');
    expect(await next()).toMatchObject({ offset: 4 });
    await CHANGES[change]!(view);
    write(view.base, 'aaaaaaaa');
    await expect(next()).rejects.toMatchObject({ code: codeAfter(change) });
    const rest = await view.text('search', { continuation });
    expect(rest).toContain(`"code":"${codeAfter(change)}"`);
    expect(rest).not.toContain('"frame":"record"');
  });

  it.each(Object.keys(CHANGES).slice(0, 3))('has every read refused: %s', async (change) => {
    const view = await published('a');
    await CHANGES[change]!(view);
    const problem = { code: codeAfter(change), detail: expect.not.stringContaining(view.base.name) };
    for (const route of ROUTES) expect(await view.post(route)).toMatchObject(problem);
    expect(await view.listed()).toMatchObject([{ is_view: true, problem }]);
  });
});

it('keeps a view out of the tasks that plain topics beside it share, because those would drop its faults', async () => {
  const together = vi.spyOn(WindowScans.prototype, 'readTogether');
  onTestFinished(() => together.mockRestore());
  const plain = stage.base(3);
  for (const partition of [0, 1, 2]) plain.write('abab', { partition });
  const view = await published('a!a');
  view.key = 'insider';
  const { problems } = await view.search({ source: { stream: 'kafka' }, topics: [plain.name, view.name] });
  expect(problems).toMatchObject([{ topic: view.name, offset: 1 }]);
  const shared = together.mock.calls.flatMap(([windows]) => windows.map(({ cursor }) => cursor.topic.name));
  expect(new Set(shared)).toEqual(new Set([plain.name]));
});

describe("the base's name and id", () => {
  it('are not in a continuation', async () => {
    const view = await published('aa');
    const token = Buffer.from((await view.search({ limit: 1 })).end.continuation, 'base64url');
    const saved = inflateRawSync(token).toString();
    const idOf = (topic: string): string =>
      Buffer.from(stage.broker.topics.get(topic)!.id, 'hex').toString('base64url');
    expect(saved).toContain(idOf(view.name));
    for (const secret of [view.base.name, idOf(view.base.name)]) expect(saved).not.toContain(secret);
  });

  it('are in a problem only for a caller who may read the base', async () => {
    const view = await published('ab');
    view.base.log().append(['{}'], { damage: (bytes) => (bytes[bytes.length - 2]! ^= 1) });
    expect(await view.search()).toMatchObject({ offsets: [0], end: { problem: { code: 'source_corrupt' } } });
    const replies = () => Promise.all([view.text('search'), view.text('fields', { partition_id: 0, from_offset: 99 })]);
    for (const text of await replies()) expect(text).not.toContain(view.base.name);
    view.key = 'insider';
    for (const text of await replies()) expect(text).toContain(view.base.name);
  });

  it("are not in the lists of topics and fields, nor are the base's settings, also once it is deleted", async () => {
    const view = await published('ab', HIDING);
    stage.broker.alter(view.base.name, { cleanup: 'compact', bytes: 100 });
    const told = async () => (await send('reader', 'GET', '/v1/topics?source=kafka')) + (await view.text('fields'));
    const ofBase = new RegExp(`${view.base.name}|${MARKER}|is_compacted|size_bytes|retention_`);
    expect(await told()).toContain(view.name);
    expect(await told()).not.toMatch(ofBase);
    const path = `/v1/topics?source=kafka&topic=${view.base.name}`;
    expect(JSON.parse(await send('insider', 'GET', path)).topics).toMatchObject([
      { is_compacted: true, size_bytes: 200 },
    ]);
    stage.broker.topics.delete(view.base.name);
    expect(await told()).not.toMatch(ofBase);
  });

  it('are not told if the login may not read the base', async () => {
    const view = await published('a');
    stage.broker.unreadable.add(`${LOGIN} ${view.base.name}`);
    const { text, end } = await view.search();
    expect(end).toMatchObject({ frame: 'error', is_complete: false });
    expect(text).not.toContain(view.base.name);
  });
});

describe('a view that hides fields', () => {
  it('shows the rewritten record, its bytes and its size', async () => {
    const view = await published('ba', HIDING);
    const rewritten = '{"kind":"a","n":1}';
    expect((await view.search({ raw: true })).records).toMatchObject([
      { payload: JSON.parse(rewritten), payload_base64: btoa(rewritten), payload_bytes: rewritten.length },
    ]);
    expect((await view.post('fields')).fields).toMatchObject([{ path: 'kind' }, { path: 'n' }]);
    expect((await view.search(where('payload.?card.orValue("none") == "none"'))).offsets).toEqual([1]);
  });

  it("has the hashes that a command gets at the proxy's address", async () => {
    const view = await published('bab', { keep: ['*'], hash: ['card'] });
    const { card } = (await view.search()).records[0]!.payload as { card: string };
    expect(card).toMatch(/^[\da-f-]{36}$/);
    expect((await view.search(where(`card == "${card}"`))).offsets).toEqual([1]);
    const url = `kafka://ann:secret@${stage.service.kafkaAddress!}/${view.name}?sasl=plain`;
    expect(await winnow(['grep', 'true', url])).toMatchObject({ code: 0, out: expect.stringContaining(card) });
    expect(await winnow(['fields', '--json', url])).toMatchObject({ code: 0, out: expect.stringContaining(card) });
    expect(await winnow(['topics', url])).toMatchObject({ code: 0, out: expect.stringContaining(view.name) });
  });

  it('answers the same whatever its hidden values and rejected records are, and shows them nowhere', async () => {
    const twins = [await published('aba!bbaab', HIDING), await published('aca!cdaac', HIDING, 'other'.repeat(500))];
    const filters = [
      'true',
      'card.startsWith("plan")',
      'has(payload.card)',
      'size(card) > 9',
      'payload.?card.orValue("").startsWith("plan")',
      'search("plant")',
      'kind == "B"',
    ];
    const requests: [string, object][] = [
      ['fields', {}],
      ['fields', { codec: 'text' }],
      ['search', { max_examined_bytes: 200 }],
      ['search', { max_examined: 2, order: 'newest' }],
      ['search', { limit: 1 }],
      ['search', { ...where('n > 1'), codec: 'cbor', fault_policy: 'pass', validate: 'all' }],
      ...filters.flatMap((text): [string, object][] => [
        ['search', { ...where(text), raw: true, histogram: true }],
        ['filters/preview', { ...where(text), explain: true, fault_policy: 'pass' }],
        ['filters/diff', { a: where(text), b: where('true') }],
      ]),
    ];
    // The log has the filter of each view that is created.
    const logged = stage.service.lines.length;
    // Progress comes by the clock.
    const varying = /"(request_id|continuation)":"[^"]*"|\{"frame":"progress".*\n/g;
    for (const request of requests) {
      const [one, other] = await Promise.all(
        twins.map(async (view) => (await view.text(...request)).replaceAll(varying, '')),
      );
      expect(one).toContain('"examined"');
      expect(one).toBe(other);
      expect(one).not.toContain(MARKER);
    }
    const metrics = await send('owner', 'GET', '/metrics');
    expect(metrics).toContain('route="search"');
    expect(metrics + JSON.stringify(stage.service.lines.slice(logged))).not.toContain(MARKER);
  });

  it('has a view of faults, which gives them as stored to those who may read the base', async () => {
    const view = await published('a!b', { keep: ['*'], hash: ['n'] });
    expect((await view.search()).problems).toMatchObject([{ reason: 'not_rewritable' }, { reason: 'malformed' }]);
    const faults = await new Named(view.base).put({ faults_of: view.name });
    expect(await faults.post('search')).toMatchObject({ code: 'forbidden' });
    faults.key = 'insider';
    const { records } = await faults.search(where('headers["winnow.fault"] == "not_rewritable"'));
    expect(records).toMatchObject([{ offset: 0, payload: { n: 0, card: MARKER } }]);
    const { offsets, end } = await faults.search();
    expect(offsets).toEqual([0, 1]);
    await view.change({ ...OF_KIND_A, keep: ['*'], hash: [], widen: true });
    expect(await faults.post('search', { continuation: end.continuation })).toMatchObject({ code: 'conflict' });
  });
});

describe('with a schema registry', () => {
  const SCHEMA = 'syntax = "proto3"; message Order { string kind = 1; optional string card = 2; }';
  const order = (id: number, kind: string): Buffer =>
    Buffer.from([0, 0, 0, 0, id, 0, ...Buffer.from(`\n\x01${kind}\x12\x07${MARKER}`)]);

  async function ofOrders(id: number, more: object): Promise<Named> {
    const base = stage.base();
    registry.add(id, SCHEMA, [], 'PROTOBUF', { subject: `${base.name}-value` });
    base.log().append([order(id, 'b'), order(id, 'a'), order(99, 'a')]);
    return new Named(base).put({ private: true, ...OF_KIND_A, ...more });
  }

  const validated = ({ key, place }: Named): Promise<string> =>
    send(key, 'POST', '/v1/filters/validate', { ...where('cart == "1"'), ...place.source });

  it("a view fetches its records' schemas, and warns by its base's latest one", async () => {
    const view = await ofOrders(1, {});
    expect(await view.search()).toMatchObject({ offsets: [1], problems: [{ offset: 2, reason: 'unknown_schema' }] });
    expect(await validated(view)).toContain('card');
    expect(await validated(view)).not.toContain(view.base.name);
  });

  it("a failure is no empty result, and doesn't name the base's subject", async () => {
    const view = await ofOrders(3, {});
    const subject = `${view.base.name}-value`;
    registry.add(3, `${SCHEMA} import "${subject}";`, [subject], 'PROTOBUF', { subject });
    const { text, problems } = await view.search();
    expect(problems).not.toEqual([]);
    expect(text + (await validated(view))).not.toContain(view.base.name);
  });

  it("a hidden field is neither declared nor suggested, and the reader's schemas don't uncover it", async () => {
    const view = await ofOrders(2, HIDING);
    expect((await view.text('fields')) + (await validated(view))).not.toContain('card');
    const { offsets, text } = await view.search({ codec: 'protobuf', schema_refs: [2] });
    expect(offsets).toEqual([1]);
    expect(text).not.toContain(MARKER);
    view.key = 'insider';
    expect(await validated(view)).toContain('card');
  });
});

describe("a command at the proxy's address", () => {
  const count = (topics: string, ...flags: string[]) =>
    winnow(['grep', '-c', 'true', `kafka://ann:secret@${stage.service.kafkaAddress!}/${topics}?sasl=plain`, ...flags]);

  it.each([true, false])('reads a view only if it is named (may read settings: %s)', async (mayReadSettings) => {
    const { name, base } = await published('ab');
    if (!mayReadSettings) stage.broker.denied.add('DescribeConfigs');
    onTestFinished(() => void stage.broker.denied.delete('DescribeConfigs'));
    expect(await count(`${name}*`)).toMatchObject({ code: 2, error: expect.stringContaining('leaves out views') });
    expect(await count(`*${base.name},${name}`)).toMatchObject({ code: 0, out: `${base.name}:2\n${name}:1\n` });
  });

  it("warns, as a search does, that a view's latest records may be old states", async () => {
    const view = await published('b');
    view.base.log().append(['{"kind":"a"}', '{"kind":"b"}'], { each: { key: 'k' } });
    expect(await count(view.name, '--latest')).toMatchObject({
      out: '1\n',
      error: expect.stringContaining('is a view'),
    });
    expect((await count(view.base.name, '--latest')).error).not.toContain('is a view');
    expect((await view.search({ latest: true })).text).toContain('latest_of_view');
  });
});

describe('choosing and counting in a private view', () => {
  it('see no hidden field, no rejected record and not the name of the base', async () => {
    const view = await published('abab', HIDING);
    const paths = ['kind', 'card', 'record.topic'];
    const values = { kind: 'a', 'record.topic': view.name };
    const selected = await view.search({ select: paths });
    expect(selected.records.map((record) => record.values)).toEqual([values, values]);
    const counted = await view.search({ count_by: paths, count_each: ['payload', 'card', 'record.topic'] });
    expect(counted.end.counts).toEqual([{ count: 2, values }]);
    expect(selected.text + counted.text).not.toMatch(new RegExp(`${MARKER}|${view.base.name}`));
  });

  it("give the base as record.topic to the view's own filter only", async () => {
    const view = await published('ab', where('kind == "a" && record.topic.startsWith("topic")'));
    for (const [topic, matched] of [
      [view.name, 1],
      [view.base.name, 0],
    ] as const) {
      const filter = where(`record.topic == "${topic}"`);
      expect((await view.search(filter)).records).toHaveLength(matched);
      expect(await view.post('filters/preview', filter)).toMatchObject({ matched });
    }
  });
});

it('finds the deletes of a table, and nothing of the rows that have left it', async () => {
  const base = stage.base(1);
  const [ours, theirs] = [{ kind: 'a' }, { kind: MARKER }];
  const update = (before: object | null, after: object): string => JSON.stringify({ before, after, op: 'u' });
  base.log().append([update(theirs, ours), update(theirs, theirs), update(ours, theirs), update(null, theirs)]);
  const view = await new Named(base).put({ private: true, ...where('after.kind == "a"'), as_table: 'debezium' });
  const { offsets, text } = await view.search({ order: 'oldest' });
  expect(offsets).toEqual([0, 2]);
  expect(text).not.toContain(MARKER);
  expect((await view.search(where('op == "d"'))).offsets).toEqual([2]);
});

it("finds no row that a private table can't judge, and counts none for its reader", async () => {
  const base = stage.base(1);
  const view = await new Named(base).put({ private: true, ...where('after.level != "secret"'), as_table: 'debezium' });
  const event = (before: object | null, after: object): string =>
    JSON.stringify({ before, after, source: { connector: 'sqlserver' }, op: before ? 'u' : 'c' });
  const unchanged = event({ level: null, title: MARKER }, { level: 'secret', title: MARKER });
  const values = [event(null, { level: 'open' }), unchanged, event(null, { level: 1, title: MARKER })];
  base.log().append(values, { each: { timestamp: Date.now() + 1 } });
  const { offsets, text, end } = await view.search({ order: 'oldest' });
  expect([offsets, end.totals.left_out]).toEqual([[0], {}]);
  expect(text).not.toContain(MARKER);
});
