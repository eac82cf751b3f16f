/** Saved filters and their revisions over HTTP: each route, what it refuses, and that a change happens once. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { decodeMsgpack, encodeMsgpack } from '../../../../src/api/msgpack.js';
import { newCatalog } from '../../../support/catalog/catalog.js';
import { ask, serviceWith, stopServices, type Reply, type TestService } from '../../../support/http-service.js';

const filterOn = (field: string): object => ({ v: 1, evaluator_version: 1, expr: { present: field }, codec: 'json' });

let service: TestService;
let remove: () => Promise<void>;

beforeAll(async () => {
  const opened = await newCatalog();
  remove = opened.remove;
  service = await serviceWith({}, { catalog: opened.catalog });
});
afterAll(async () => {
  await stopServices();
  await remove();
});

type Answer = Reply & { readonly json: any };

async function call(
  method: string,
  path: string,
  body?: object,
  headers: Record<string, string> = {},
): Promise<Answer> {
  const reply = await ask(service, {
    method,
    path,
    headers,
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
  return { ...reply, text: reply.text, json: reply.text === '' ? undefined : JSON.parse(reply.text) };
}

/** Registers a filter and returns it as the catalog keeps it. */
async function registered(name: string, more: object = {}): Promise<{ id: number; changed_at: number }> {
  const { status, json, text } = await call('POST', '/v1/filters', { name, filter: filterOn('a'), ...more });
  expect(status, text).toBe(200);
  return json.result;
}

describe('a filter', () => {
  it('is registered with its first revision, and answered with an operation of its own', async () => {
    const body = { name: 'alerts', description: 'What wakes people', filter: filterOn('alarm') };
    const { status, json, headers } = await call('POST', '/v1/filters', body);
    expect(status).toBe(200);
    expect(json).toMatchObject({
      status: 'applied',
      result: { name: 'alerts', description: 'What wakes people', state: 'active', revision: 1 },
    });
    expect(json.operation_id).toMatch(/^[1-9]\d*$/);
    expect(json.catalog_position).toBe(json.result.changed_at);
    expect(headers.etag).toBe(`"${json.result.changed_at}"`);
    const got = await call('GET', `/v1/filters/${json.result.id}`);
    expect(got.json).toEqual(json.result);
    expect(got.headers.etag).toBe(headers.etag);
  });

  it('keeps its canonical text, its digest, and everything beside it that was left to defaults', async () => {
    const validated = await call('POST', '/v1/filters/validate', { filter: filterOn('b') });
    const { id } = await registered('canonical', { filter: filterOn('b') });
    const { json } = await call('GET', `/v1/filters/${id}/revisions`);
    expect(json.revisions).toEqual([
      expect.objectContaining({
        filter_id: id,
        revision: 1,
        dialect: 'laser',
        filter_text: validated.json.canonical,
        digest: validated.json.digest,
        beside: {},
        enabled: true,
      }),
    ]);
    const other = await registered('beside', {
      dialect: 'iii',
      filter: { 'input.a': { $exists: true } },
      document: 'input',
    });
    const saved = await call('GET', `/v1/filters/${other.id}/revisions`);
    expect(saved.json.revisions[0].beside).toEqual({
      codec: 'json',
      fault_policy: 'stop',
      foreign_policy: 'reject',
      mismatch_policy: 'reject',
      document: 'input',
    });
    expect(JSON.parse(saved.json.revisions[0].options)).toHaveLength(7);
  });

  it('is described, revised, paused, archived and dropped', async () => {
    const { id } = await registered('life');
    const path = `/v1/filters/${id}`;
    expect((await call('PATCH', path, { description: 'x' })).json.result).toMatchObject({ description: 'x' });
    const revised = await call('POST', `${path}/revisions`, { expected_revision: 1, filter: filterOn('b') });
    expect(revised.json.result).toMatchObject({ filter_id: id, revision: 2, enabled: true });
    const paused = await call('PUT', `${path}/revisions/2/state`, { enabled: false });
    expect(paused.json.result).toMatchObject({ revision: 2, enabled: false });
    const { json } = await call('GET', `${path}/revisions?page_size=1`);
    expect(json.revisions).toEqual([paused.json.result]);
    expect((await call('GET', `${path}/revisions?before_id=2`)).json.revisions).toHaveLength(1);
    expect((await call('PATCH', path, { state: 'archived' })).json.result.state).toBe('archived');
    expect((await call('DELETE', path)).json.result.state).toBe('dropped');
    expect((await call('GET', path)).json.state).toBe('dropped');
    expect((await call('POST', '/v1/filters', { name: 'life', filter: filterOn('a') })).status).toBe(409);
  });

  it('comes in both encodings', async () => {
    const reply = await ask(service, {
      path: '/v1/filters',
      headers: { 'content-type': 'application/msgpack', accept: 'application/msgpack' },
      body: encodeMsgpack({ name: 'packed', filter: filterOn('a') }),
    });
    expect(decodeMsgpack(reply.bytes)).toMatchObject({ status: 'applied', result: { name: 'packed' } });
  });
});

describe('a list', () => {
  it('is newest first, and pages stay the same while filters come', async () => {
    const names = ['list.1', 'list.2', 'list.3', 'list.4'];
    for (const name of names) await registered(name);
    const first = await call('GET', '/v1/filters?page_size=2&name_contains=list.');
    expect(first.json.filters.map(({ name }: { name: string }) => name)).toEqual(['list.4', 'list.3']);
    await registered('list.5');
    const before = first.json.filters.at(-1).id;
    const second = await call('GET', `/v1/filters?page_size=3&before_id=${before}&name_contains=list.`);
    expect(second.json.filters.map(({ name }: { name: string }) => name)).toEqual(['list.2', 'list.1']);
  });

  it('may be of one state', async () => {
    const { id } = await registered('stale');
    await call('PATCH', `/v1/filters/${id}`, { state: 'archived' });
    const { json } = await call('GET', '/v1/filters?state=archived');
    expect(json.filters.map((filter: { id: number }) => filter.id)).toEqual([id]);
  });

  it.each([
    'page_size=0',
    'page_size=201',
    'page_size=x',
    'page_size=1&page_size=2',
    'before_id=0',
    'before_id=4294967296',
    'state=gone',
    'sort=name',
  ])('is refused with ?%s', async (query) => {
    const { status, json } = await call('GET', `/v1/filters?${query}`);
    expect([status, json.code]).toEqual([400, 'invalid_request']);
  });
});

describe('a change', () => {
  it.each<[string, string, string, object, number, object]>([
    ['a name that is none', 'POST', '/v1/filters', { name: '-x', filter: {} }, 400, { field: '/name' }],
    ['no filter', 'POST', '/v1/filters', { name: 'x' }, 400, { field: '' }],
    [
      'a faulty filter',
      'POST',
      '/v1/filters',
      { name: 'x', filter: { ...filterOn('a'), expr: {} } },
      400,
      { field: '/filter/expr' },
    ],
    [
      'another digest than expected',
      'POST',
      '/v1/filters',
      { name: 'x', filter: filterOn('a'), expect_digest: '0'.repeat(64) },
      409,
      { code: 'conflict', field: '/expect_digest' },
    ],
    [
      'a member that is not known',
      'POST',
      '/v1/filters',
      { name: 'x', filter: {}, owner: 1 },
      400,
      { field: '/owner' },
    ],
    [
      'a schema that is not there',
      'POST',
      '/v1/filters',
      { name: 'x', filter: { ...filterOn('a'), codec: 'avro', schema_refs: [7] } },
      400,
      { field: '/filter/schema_refs/0' },
    ],
    ['nothing to change', 'PATCH', '/v1/filters/1', {}, 400, { code: 'invalid_request' }],
    ['two changes in one', 'PATCH', '/v1/filters/1', { description: '', state: 'archived' }, 400, {}],
    [
      'another last revision',
      'POST',
      '/v1/filters/1/revisions',
      { expected_revision: 9, filter: filterOn('c') },
      409,
      {
        code: 'conflict',
        field: '/expected_revision',
      },
    ],
    ['a filter that is not there', 'PATCH', '/v1/filters/999', { description: '' }, 404, { code: 'not_found' }],
    ['a revision that is not there', 'PUT', '/v1/filters/1/revisions/99/state', { enabled: true }, 404, {}],
    ['an id that nothing can have', 'DELETE', '/v1/filters/9999999999', {}, 404, { code: 'not_found' }],
  ])('is refused with %s', async (_name, method, path, body, status, problem) => {
    const reply = await call(method, path, body);
    expect(reply.status, reply.text).toBe(status);
    expect(reply.headers['content-type']).toBe('application/problem+json');
    expect(reply.json).toMatchObject(problem);
  });

  it('is refused before it is applied where its reply would not be accepted', async () => {
    const reply = await call(
      'POST',
      '/v1/filters',
      { name: 'unheard', filter: filterOn('a') },
      { accept: 'text/html' },
    );
    expect(reply.status).toBe(406);
    expect((await call('GET', '/v1/filters?name_contains=unheard')).json.filters).toEqual([]);
  });

  it('happens once, whether the header or the body names the operation', async () => {
    const body = { name: 'once', filter: filterOn('a') };
    const first = await call('POST', '/v1/filters', body, { 'idempotency-key': '77' });
    expect(first.json).toMatchObject({ operation_id: '77', status: 'applied' });
    const again = await call('POST', '/v1/filters', { ...body, operation_id: '77' });
    expect(again.json).toEqual(first.json);
    const number = await call('POST', '/v1/filters', { ...body, operation_id: 77 }, { 'idempotency-key': '77' });
    expect(number.json).toEqual(first.json);
    expect((await call('GET', '/v1/operations/77')).json).toEqual(first.json);
  });

  it('is a conflict under the id of another operation', async () => {
    await registered('first of 78', { name: 'first-of-78', operation_id: '78' });
    const { status, json } = await call('POST', '/v1/filters', {
      name: 'second',
      filter: filterOn('a'),
      operation_id: '78',
    });
    expect([status, json.code, json.operation_id]).toEqual([409, 'conflict', '78']);
  });

  it('that was rejected stays rejected, and says so', async () => {
    await registered('taken');
    const body = { name: 'taken', filter: filterOn('a'), operation_id: String(2n ** 128n - 1n) };
    const { status, json } = await call('POST', '/v1/filters', body);
    expect(status).toBe(409);
    expect(json).toMatchObject({ code: 'conflict', field: '/name', retryable: false, operation_id: body.operation_id });
    expect(json.catalog_position).toBeGreaterThan(0);
    const outcome = await call('GET', `/v1/operations/${body.operation_id}`);
    expect(outcome.status).toBe(200);
    expect(outcome.json).toMatchObject({ status: 'rejected', problem: { code: 'conflict', field: '/name' } });
    expect((await call('POST', '/v1/filters', body)).json.catalog_position).toBe(json.catalog_position);
  });

  it('gets its first outcome also after the filter was dropped', async () => {
    const { id } = await registered('gone');
    const change = (): Promise<Answer> => call('PATCH', `/v1/filters/${id}`, { description: 'y', operation_id: '79' });
    const first = await change();
    await call('DELETE', `/v1/filters/${id}`);
    expect((await change()).json).toEqual(first.json);
  });

  it.each<[string, Record<string, string>, unknown]>([
    ['0', { 'idempotency-key': '0' }, undefined],
    ['an empty text', { 'idempotency-key': '""' }, undefined],
    ['two texts', { 'idempotency-key': '"a", "b"' }, undefined],
    ['the nil UUID', { 'idempotency-key': '00000000-0000-0000-0000-000000000000' }, undefined],
    ['a text', { 'idempotency-key': 'abc' }, undefined],
    ['more than 128 bits', { 'idempotency-key': String(2n ** 128n) }, undefined],
    ['more than 128 bits in the body', {}, String(2n ** 128n)],
    ['0 in the body', {}, 0],
    ['two that differ', { 'idempotency-key': '5' }, '6'],
  ])('is refused under %s for an operation', async (_name, headers, operation_id) => {
    const body = { name: 'never', filter: filterOn('a'), ...(operation_id === undefined ? {} : { operation_id }) };
    const { status, json } = await call('POST', '/v1/filters', body, headers);
    expect([status, json.code]).toEqual([400, 'invalid_request']);
    expect((await call('GET', '/v1/filters?name_contains=never')).json.filters).toEqual([]);
  });
});

describe('an Idempotency-Key', () => {
  const uuid = '8e03978e-40d5-43e8-bc93-6894a57f9324';
  it.each([
    ['"4711"', '4711', 4711n],
    [uuid, `"${uuid.toUpperCase()}"`, 0x8e03978e40d543e8bc936894a57f9324n],
    // The first half of the SHA-256 of "abc".
    ['"abc"', '"abc"', 0xba7816bf8f01cfea414140de5dae2223n],
  ])('%s names the same operation as %s', async (key, again, id) => {
    const body = { name: `key-${id}`, filter: filterOn('a') };
    const { json } = await call('POST', '/v1/filters', body, { 'idempotency-key': key });
    expect(json).toMatchObject({ status: 'applied', operation_id: String(id) });
    expect((await call('POST', '/v1/filters', body, { 'idempotency-key': again })).json).toEqual(json);
    expect((await call('GET', `/v1/operations/${id}`)).json).toEqual(json);
  });
});

describe('an ETag', () => {
  it('differs between JSON and MessagePack, and either allows a change', async () => {
    const path = `/v1/filters/${(await registered('two-forms')).id}`;
    const packed = (held: string): Promise<Reply> =>
      ask(service, { method: 'GET', path, headers: { accept: 'application/msgpack', 'if-none-match': held } });
    const first = await packed((await call('GET', path)).headers.etag!);
    expect(first).toMatchObject({ status: 200, headers: { vary: 'Accept' } });
    const etag = first.headers.etag!;
    expect(await packed(etag)).toMatchObject({ status: 304, headers: { etag, vary: 'Accept' } });
    expect((await call('GET', path, undefined, { 'if-none-match': etag })).status).toBe(200);
    expect((await call('PATCH', path, { description: 'a' }, { 'if-match': etag })).status).toBe(200);
    expect((await call('PATCH', path, { description: 'b' }, { 'if-match': etag })).status).toBe(409);
    expect((await call('GET', '/v1/filters')).headers.vary).toBe('Accept');
  });

  it('allows a change from any place in a list, also if a proxy has made the tag weak', async () => {
    const { id, changed_at } = await registered('tag-list');
    const change = async (tags: string): Promise<number> =>
      (await call('PATCH', `/v1/filters/${id}`, { description: 'new' }, { 'if-match': tags })).status;
    expect(await change(`"0", W/"${changed_at + 1}", "a,*,b"`)).toBe(409);
    expect(await change(`"0", "a,b",, "${changed_at}" ,"999999"`)).toBe(200);
    const weak = `W/${(await call('GET', `/v1/filters/${id}`)).headers.etag}`;
    expect(await change(`W/"${changed_at}"`)).toBe(409);
    expect(await change(weak)).toBe(200);
  });

  it('spares a reader what it holds', async () => {
    const { id, changed_at } = await registered('held');
    const headers = { 'if-none-match': `"0", W/"${changed_at}"` };
    const held = await call('GET', `/v1/filters/${id}`, undefined, headers);
    expect([held.status, held.text, held.headers.etag]).toEqual([304, '', `"${changed_at}"`]);
    await call('PATCH', `/v1/filters/${id}`, { description: 'new' });
    expect((await call('GET', `/v1/filters/${id}`, undefined, headers)).status).toBe(200);
  });

  it('keeps a change from what somebody else has changed meanwhile, and a retry from nothing', async () => {
    const { id, changed_at } = await registered('contested');
    const change = (description: string, operation_id: string): Promise<Answer> =>
      call('PATCH', `/v1/filters/${id}`, { description, operation_id }, { 'if-match': `"${changed_at}"` });
    const first = await change('mine', '90');
    expect(first.status).toBe(200);
    expect((await change('mine', '90')).json).toEqual(first.json);
    const late = await change('yours', '91');
    expect([late.status, late.json.code]).toEqual([409, 'conflict']);
    expect((await call('GET', `/v1/filters/${id}`)).json.description).toBe('mine');
  });

  it.each<[Record<string, string>, number]>([
    [{ 'if-match': '*' }, 200],
    [{ 'if-match': 'W/"1"' }, 409],
    [{ 'if-match': '"x"' }, 409],
    [{ 'if-none-match': '*' }, 400],
  ])('with %j a change is answered %i', async (headers, status) => {
    const { id } = await registered(`tag-${status}-${Object.values(headers)[0]!.length}`);
    expect((await call('PATCH', `/v1/filters/${id}`, { description: 'z' }, headers)).status).toBe(status);
  });
});

describe('a path', () => {
  it.each([
    ['/v1/filters', 'PUT', 'GET, HEAD, POST'],
    ['/v1/filters/1', 'POST', 'GET, HEAD, PATCH, DELETE'],
    ['/v1/filters/1/revisions/1/state', 'GET', 'PUT'],
    ['/v1/filters/validate', 'GET', 'POST'],
    ['/v1/groups/a/b/c', 'POST', 'GET, HEAD, PUT, DELETE'],
    ['/v1/groups/a/b/c/filter', 'PATCH', 'GET, HEAD, PUT, DELETE'],
  ])('%s does not take %s, and says what it takes', async (path, method, allowed) => {
    const reply = await call(method, path);
    expect([reply.status, reply.headers.allow]).toEqual([405, allowed]);
  });

  it.each(['/v1/filters/0', '/v1/filters/01', '/v1/filters/x', '/v1/operations/0', '/v1/groups/a/b'])(
    '%s is none',
    async (path) => {
      expect((await call('GET', path)).status).toBe(404);
    },
  );
});

it('without a catalog every route says that it takes one', async () => {
  const bare = await serviceWith();
  for (const [method, path] of [
    ['GET', '/v1/filters'],
    ['POST', '/v1/filters'],
    ['DELETE', '/v1/filters/1'],
    ['GET', '/v1/groups/a/b/c'],
    ['POST', '/v1/groups/a/b/c/acks'],
    ['GET', '/v1/operations/1'],
  ] as const) {
    const reply = await ask(bare, { method, path });
    expect([path, reply.status]).toEqual([path, 501]);
    expect(JSON.parse(reply.text)).toMatchObject({ code: 'unsupported', detail: expect.stringContaining('catalog') });
  }
});
