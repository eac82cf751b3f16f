/** What generated clients need of `/openapi.json` and of the service. The release suite runs the real ones. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { RESOURCES } from '../../../../src/app/resources.js';
import { checked } from '../../../../src/api/check.js';
import { encodeMsgpack } from '../../../../src/api/msgpack.js';
import { PutViewRequestSchema } from '../../../../src/api/views.js';
import {
  ask,
  framesOfText,
  scanBody,
  serviceWith,
  stopServices,
  type TestService,
} from '../../../support/http-service.js';
import { newFolder, removeFolders, writeUnder } from '../../../support/scan/column-store.js';
import { segmentOf } from '../../../support/scan/scan-requests.js';

const STREAM = '/v1/scan/stream';
const NDJSON = 'application/x-ndjson';
const PROBLEM = 'application/problem+json';
const LINES = '{"a":1}\n{"b":1}\n{"a":2}\n';
const FILTER = { id: 'f', dialect: 'cel', filter_text: 'has(payload.a)' };
const SEARCH = { source: { stream: 's', topic: 'single' }, store: 'data', dialect: 'cel', filter_text: 'a == 1' };

let service: TestService;
let document;

beforeAll(async () => {
  const store = newFolder();
  writeUnder(store, `s/single/0/${'0'.repeat(20)}.log`, segmentOf(LINES.split('\n', 3)));
  service = await serviceWith({ WINNOW_STORES_DATA: store });
  document = JSON.parse((await ask(service, { method: 'GET', path: '/openapi.json' })).text);
});
afterAll(async () => {
  await stopServices();
  removeFolders();
});

/** Yields every object in a value with its path, but for those in examples. */
function* partsOf(part, path = '') {
  if (typeof part !== 'object' || part === null) return;
  yield { part, path };
  for (const [key, inner] of Object.entries(part)) {
    if (!/^examples?$/.test(key)) yield* partsOf(inner, `${path}/${key}`);
  }
}

const pathsWhere = (isWanted, root = document.components.schemas): string[] =>
  [...partsOf(root)].filter(({ part }) => isWanted(part)).map(({ path }) => path);
const typesOf = (schema): unknown[] => [schema.type].flat();
const resolved = (schema) => document.components.schemas[schema.$ref?.split('/').at(-1)] ?? schema;

/** Yields the optional members of all requests, at any depth. */
function* optionalMembers() {
  const bodies = [...partsOf(document.paths)].filter(({ path }) => path.endsWith('/requestBody'));
  const reached = new Set(bodies.map(({ part }) => part));
  for (const root of reached) {
    for (const { part } of partsOf(root)) {
      if (part.$ref !== undefined) reached.add(resolved(part));
      for (const [name, schema] of Object.entries(part.properties ?? {})) {
        if (!part.required?.includes(name)) yield { name, schema: resolved(schema) };
      }
    }
  }
}

describe('the document', () => {
  it('gives every number 64 bits', () => {
    expect(pathsWhere((part) => part.format === 'int64').length).toBeGreaterThan(300);
    expect(pathsWhere((part) => typesOf(part).includes('integer') && part.format !== 'int64')).toEqual([]);
    expect(pathsWhere((part) => typesOf(part).includes('number') && part.format !== 'double')).toEqual([]);
  });

  it('keeps clients from sending a member that was never set', () => {
    const members = [...optionalMembers()];
    expect(members.map(({ name }) => name)).toEqual(expect.arrayContaining(['hide', 'aborted', 'byte_rate']));
    const isSent = ({ schema }) =>
      schema.type === 'array' ||
      (schema.type ?? schema.anyOf) === undefined ||
      'default' in schema ||
      (typesOf(schema).includes('null') && schema['x-omitempty'] !== true);
    expect(members.filter(isSent)).toEqual([]);
  });

  it('has enums only of texts', () => {
    expect(pathsWhere((part) => part.enum !== undefined && part.type !== 'string', document)).toEqual([]);
  });

  it('keeps Jackson from reading an empty payload as a tombstone', () => {
    expect(document.components.schemas.PageRecord.properties.payload).toMatchObject({ type: 'string', format: 'byte' });
  });

  it('has only the unions that generated clients were tried with', () => {
    const isUnion = (part) =>
      (part.anyOf ?? part.oneOf ?? part.allOf ?? typesOf(part)).filter((one) => (one?.type ?? one) !== 'null').length >
      1;
    expect(
      pathsWhere(isUnion)
        .filter((path) => !path.endsWith('/x-msgpack'))
        .toSorted(),
    ).toEqual(['/RecordTime', '/ResetOffsetRequest/properties/to', '/ScanFrame', '/SearchFrame', '/Start']);
  });

  it('names every object of a scan, and tells its frames apart', () => {
    const { ScanRequest, Page, ScanFrame, Problem } = document.components.schemas;
    const reached = new Set([ScanRequest, Page, ScanFrame, Problem]);
    for (const root of reached) {
      for (const { part } of partsOf(root)) if (part.$ref !== undefined) reached.add(resolved(part));
      expect(pathsWhere((part) => part !== root && part.properties !== undefined, root)).toEqual([]);
    }
    const frames = Object.entries(ScanFrame.discriminator.mapping);
    expect(frames.map(([name]) => name)).toEqual(['begin', 'page', 'progress', 'end', 'error', 'left_out']);
    for (const [name, $ref] of frames) expect(resolved({ $ref }).properties.frame.enum).toEqual([name]);
  });

  it('gives one name to one schema', () => {
    const schemas = RESOURCES.flatMap(({ routes }) => routes).flatMap(({ body, reply }) => [body, reply]);
    const named = new Map<string, string>();
    for (const { part } of partsOf(schemas)) {
      if (part.$id === undefined) continue;
      if (!named.has(part.$id)) named.set(part.$id, JSON.stringify(part));
      expect(JSON.stringify(part)).toBe(named.get(part.$id));
    }
    expect(named.size).toBe(Object.keys(document.components.schemas).length);
  });

  it("says what each of a scan's numbers means", () => {
    for (const name of ['ScanRequest', 'Segment', 'ListedRecord', 'AbortedTransaction']) {
      const { properties } = document.components.schemas[name];
      expect(pathsWhere((part) => part.type === 'integer' && !part.description, properties)).toEqual([]);
    }
  });

  it('describes the headers of a scan', () => {
    for (const path of ['/v1/scan', STREAM]) {
      const { parameters, responses } = document.paths[path].post;
      expect(parameters.map(({ name }) => name)).toEqual(['winnow-shard', 'traceparent']);
      expect(Object.keys(responses['200'].headers)).toEqual(['X-Request-Id']);
      expect(Object.keys(responses['4XX'].headers)).toEqual(['Retry-After', 'X-Request-Id']);
    }
  });
});

describe('a client that accepts all types of an operation', () => {
  const post = (path: string, more: object = {}) => {
    const types = Object.values<{ content: object }>(document.paths[path].post.responses).flatMap(({ content }) =>
      Object.keys(content),
    );
    return ask(service, { path, body: scanBody(more), headers: { accept: types.join(', ') } });
  };

  it('gets a page from one, and frames from the other', async () => {
    expect(JSON.parse((await post('/v1/scan')).text)).toMatchObject({ matched: 2 });
    expect(framesOfText((await post(STREAM)).text).at(-1)).toMatchObject({
      frame: 'end',
      filters: [{ totals: { matched: 2 } }],
    });
  });

  it.each([{ pages: 0 }, { pages: 2 }, { sparse: true }, { filters: [FILTER, { ...FILTER, id: 'g' }] }])(
    'is sent to the other operation, and gets no frame for a page: %j',
    async (more) => {
      expect(JSON.parse((await post('/v1/scan', more)).text)).toMatchObject({
        status: 406,
        detail: expect.stringContaining('streamScan'),
      });
      expect((await post(STREAM, more)).headers['content-type']).toBe(NDJSON);
    },
  );
});

it.each([
  [STREAM, PROBLEM, NDJSON],
  [STREAM, '*/*', NDJSON],
  [STREAM, 'application/vnd.winnow.frames+msgpack', 'application/vnd.winnow.frames+msgpack'],
  [STREAM, 'application/json', PROBLEM],
  ['/v1/search', PROBLEM, NDJSON],
  ['/v1/search', `application/json, ${PROBLEM}`, PROBLEM],
  ['/v1/scan', `application/json, ${NDJSON}`, NDJSON],
])('%s answers Accept: %s with %s', async (path, accept, type) => {
  const body = path === '/v1/search' ? JSON.stringify(SEARCH) : scanBody();
  expect((await ask(service, { path, body, headers: { accept } })).headers['content-type']).toBe(type);
});

describe.each(['json', 'msgpack'])('members that were never set, in %s,', (encoding) => {
  const scan = async (more: object) => {
    const request = JSON.parse(scanBody({ filters: [FILTER], reply: 'offsets', ...more }));
    const body = encoding === 'json' ? JSON.stringify(request) : encodeMsgpack(request);
    return JSON.parse((await ask(service, { body, headers: { 'content-type': `application/${encoding}` } })).text);
  };
  const bytes = Buffer.from(LINES).toString('base64');
  const records = LINES.split('\n', 3).map((payload_text, offset) => ({
    offset,
    payload_text,
    payload: null,
    headers: null,
  }));
  const file = { store: 'data', path: `s/single/0/${'0'.repeat(20)}.log` };

  it.each([[[]], [null]])('conflict with nothing if a list is %j', async (none) => {
    const laser = { ...JSON.parse(scanBody()).filters[0], schema_refs: none };
    for (const more of [
      { wait_for: none, schemas: none, segments: [{ bytes, records: none, aborted: none }] },
      { segments: [{ ...file, records: none, aborted: none }] },
      { segments: none, store: 'data', wait_ms: 0, wait_for: none },
      { filters: [laser] },
    ])
      expect(await scan(more), JSON.stringify(more)).toMatchObject({ offsets: [0, 2] });
  });

  it('conflict with nothing if a filter or bytes are null', async () => {
    for (const segment of [{ records }, file]) {
      const more = { filters: [{ ...FILTER, filter: null }], segments: [{ ...segment, bytes: null }] };
      expect(await scan(more)).toMatchObject({ offsets: [0, 2] });
    }
  });

  it('stand in for nothing that a scan needs', async () => {
    for (const more of [
      { filters: [{ id: 'f', filter: null }] },
      { filters: null },
      { segments: null },
      { segments: [{ bytes: null }] },
    ])
      expect(await scan(more), JSON.stringify(more)).toMatchObject({ status: 400 });
  });

  it('give an ordinary page if `sparse` is false', async () => {
    expect(await scan({ sparse: false })).toMatchObject({ offsets: [0, 2] });
  });

  it('leave an empty segment and an empty log their meaning', async () => {
    for (const segments of [[], [{ records: [] }]])
      expect(await scan({ segments })).toMatchObject({ examined: 0, stop: 'end_of_visible' });
  });

  it('leave offsets and budgets as decimal text working', async () => {
    const more = { segments: [{ bytes, base_offset: '4294967296' }], start: { offset: '4294967297' }, count: '5' };
    expect(await scan(more)).toMatchObject({ offsets: [4294967298], budgets: { count: 5 } });
  });
});

it('an empty list never stands for all partitions or all fields of a search', async () => {
  const search = (more: object) => ask(service, { path: '/v1/search', body: JSON.stringify({ ...SEARCH, ...more }) });
  for (const name of ['partitions', 'select']) {
    expect([(await search({ [name]: [] })).status, (await search({ [name]: null })).status]).toEqual([400, 200]);
  }
});

it("a view's empty list stays, and its null is no list", () => {
  expect(checked(PutViewRequestSchema, { hide: [], keep: null, byte_rate: null })).toEqual({
    hide: [],
    byte_rate: null,
  });
});
