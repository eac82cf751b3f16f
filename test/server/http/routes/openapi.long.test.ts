/** `/openapi.json`: complete, resolvable, and its examples run as they stand. */
import { readFileSync } from 'node:fs';
import * as Schema from 'typebox/schema';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { decodeCbor } from '../../../../src/engine/codec/cbor/decode.js';
import type { Value } from '../../../../src/engine/codec/value.js';
import { VERSION } from '../../../../src/core/version.js';
import { PAST_VIEW, VIEW } from '../../../../src/server/http/routes/catalog-examples.js';
import { decodeMsgpack, encodeMsgpack } from '../../../../src/api/msgpack.js';
import { newCatalog } from '../../../support/catalog/catalog.js';
import { saveWhatExamplesSpeakOf } from '../../../support/catalog/example-catalog.js';
import { AdminBroker } from '../../../support/kafka/admin-broker.js';
import { saveView, stickView } from '../../../support/kafka/example-views.js';
import { newFolder, removeFolders, writeUnder } from '../../../support/scan/column-store.js';
import { ask, serviceWith, stat, stopServices, type Reply, type TestService } from '../../../support/http-service.js';
import { examplePath } from '../../../support/openapi-requests.js';
import { encodeIggySegment } from '../../../support/segment/iggy-frames.js';
import { decodeMsgpackFrames } from '../../../support/msgpack-frames.js';

interface Media {
  readonly schema: { readonly $ref?: string; readonly contentSchema?: { readonly items: object } };
  readonly example?: unknown;
  readonly examples?: Record<string, { readonly value: unknown }>;
}
interface Operation {
  readonly operationId?: string;
  readonly summary?: string;
  readonly tags?: readonly string[];
  readonly security?: readonly object[];
  readonly parameters?: Parameters<typeof examplePath>[1]['parameters'];
  readonly requestBody?: { readonly content: Record<string, Media> };
  readonly responses: Record<string, { readonly content?: Record<string, Media> }>;
}
interface OpenApi {
  readonly openapi: string;
  readonly info: { readonly version: string; readonly license?: object };
  readonly servers?: readonly object[];
  readonly security?: readonly object[];
  readonly tags: readonly { readonly name: string }[];
  readonly paths: Record<string, Record<string, Operation>>;
  readonly components: { readonly schemas: Record<string, { readonly examples?: unknown[] }> };
}

let service: TestService;
let broker: AdminBroker;
let remove: () => Promise<void>;
let document: OpenApi;

beforeAll(async () => {
  const opened = await newCatalog();
  remove = opened.remove;
  const store = newFolder();
  writeUnder(store, 'changes.ndjson', '{}\n');
  writeUnder(store, `fleet/changes/0/${'0'.repeat(20)}.ndjson`, '{"table":"satellites"}\nbroken\n');
  broker = await AdminBroker.start();
  broker.add(VIEW.topic);
  broker.commits.set('billing', VIEW.topic);
  service = await serviceWith({ WINNOW_STORES_DATA: store, ...broker.env }, { catalog: opened.catalog });
  await saveWhatExamplesSpeakOf(service);
  for (const view of [VIEW, PAST_VIEW]) await saveView(service, view);
  await stickView(opened.catalog, VIEW.name);
  document = JSON.parse((await ask(service, { method: 'GET', path: '/openapi.json' })).text) as OpenApi;
});
afterAll(async () => {
  await stopServices();
  broker.stop();
  await remove();
  removeFolders();
});

it('names the version and the license of the package', () => {
  const manifest = JSON.parse(readFileSync(new URL('../../../../package.json', import.meta.url), 'utf8')) as {
    version: string;
    license: string;
  };
  expect(VERSION).toBe(manifest.version);
  expect(document.info.version).toBe(VERSION);
  expect(document.info.license).toEqual({ name: manifest.license, identifier: manifest.license });
  expect(document.openapi).toBe('3.1.0');
});

describe('what OpenAPI linters and client generators require', () => {
  const operationsOf = ({ paths }: OpenApi): Operation[] =>
    Object.values(paths).flatMap((methods) => Object.values(methods));

  it('every operation has a summary and a unique id', () => {
    const all = operationsOf(document);
    for (const { operationId, summary } of all) {
      expect(operationId, summary).toMatch(/^[a-z][A-Za-z]+$/);
      expect(summary, operationId).toMatch(/^[A-Z]/);
    }
    expect(new Set(all.map(({ operationId }) => operationId)).size).toBe(all.length);
  });

  it('every operation is in one declared section, and no section is empty', () => {
    const used = new Set(operationsOf(document).map(({ tags }) => tags?.join()));
    expect(used).toEqual(new Set(document.tags.map(({ name }) => name)));
  });

  it('the server is the service itself', () => {
    expect(document.servers).toMatchObject([{ url: '/' }]);
  });

  it('security is declared, both without and with API keys', async () => {
    expect(document.security).toEqual([]);
    const guarded = await serviceWith({ WINNOW_AUTH_KEYS: `operator sha256:${'0'.repeat(64)} admin` });
    const withKeys = JSON.parse((await ask(guarded, { method: 'GET', path: '/openapi.json' })).text) as OpenApi;
    expect(withKeys.security).toBeUndefined();
    expect(operationsOf(withKeys).filter(({ security }) => security === undefined)).toEqual([]);
  });
});

it('refers only to schemas that it holds', () => {
  const references = [...JSON.stringify(document).matchAll(/"\$ref":"#\/components\/schemas\/([^"]+)"/g)];
  expect(references.length).toBeGreaterThan(20);
  for (const [, name] of references) expect(document.components.schemas).toHaveProperty([name!]);
});

/** The operations of the document that are built, each with the bodies that it shows; a route without a body is asked once. */
function* operations(): Generator<{ path: string; method: string; operation: Operation; bodies: unknown[] }> {
  for (const [template, methods] of Object.entries(document.paths)) {
    for (const [method, operation] of Object.entries(methods)) {
      const path = examplePath(template, operation);
      if (operation.responses['200'] === undefined) continue;
      const name = operation.requestBody?.content['application/json']?.schema.$ref?.split('/').at(-1);
      const bodies = name === undefined ? [undefined] : document.components.schemas[name]!.examples!;
      yield { path, method: method.toUpperCase(), operation, bodies };
    }
  }
}

/**
 * True where `value`, or a frame, is what `schema` says, which may refer into the document. A member that it doesn't
 * list is wrong, because Java's default client throws on one.
 */
function fits(schema: Media['schema'], value: unknown, type = 'application/json'): boolean {
  const isPacked = type.includes('msgpack');
  if (!strictComponents.has(isPacked)) strictComponents.set(isPacked, strict(document.components, isPacked));
  const components = strictComponents.get(isPacked);
  return Schema.Check({ ...strict(schema.contentSchema?.items ?? schema, isPacked), components } as object, value);
}

const strictComponents = new Map<boolean, object>();

/** Closes every object. `isPacked` gives the forms of MessagePack. */
function strict(schemas: object, isPacked: boolean): object {
  return JSON.parse(JSON.stringify(schemas), (_key, part) => {
    if (isPacked && part?.['x-msgpack'] !== undefined) return part['x-msgpack'];
    if (isPacked && part?.format === 'byte') return {};
    return part?.type === 'object' && part.properties ? { additionalProperties: false, ...part } : part;
  });
}

/** Reads CBOR with the decoder for payloads, which shares no code with the writer. Only wide integers stay bigints. */
function cborValue({ bytes }: Reply): unknown {
  const plain = (value: Value): unknown => {
    if (value instanceof Map) return Object.fromEntries([...value].map(([key, member]) => [key, plain(member)]));
    if (Array.isArray(value)) return value.map(plain);
    if (typeof value === 'number') expect(Number.isSafeInteger(value), `${value} as a float`).toBe(false);
    return typeof value === 'bigint' && Number.isSafeInteger(Number(value)) ? Number(value) : value;
  };
  const decoded = decodeCbor(bytes, { maxPayloadBytes: bytes.length, maxDepth: 64 });
  if (!decoded.ok) throw new Error(decoded.detail);
  return plain(decoded.value);
}

/** The values of a reply in any of its forms, or its text. */
function valuesIn(reply: Reply, type: string): unknown[] {
  const { bytes, text } = reply;
  if (type === 'application/cbor') return [cborValue(reply)];
  if (type === 'application/json') return [JSON.parse(text)];
  if (type === 'application/msgpack') return [decodeMsgpack(bytes)];
  if (type.endsWith('+msgpack')) return decodeMsgpackFrames(bytes);
  if (type === 'application/x-ndjson')
    return text
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line) as unknown);
  return [text];
}

it('its examples run as they stand, in both encodings, and every reply is what the document says', async () => {
  const run = new Map<string, number>();
  for (const { path, method, operation, bodies } of operations()) {
    for (const body of bodies) {
      for (const [type, { schema }] of Object.entries(operation.responses['200']!.content!)) {
        for (const encoding of body === undefined ? ['json'] : ['json', 'msgpack']) {
          const reply = await ask(service, {
            method,
            path,
            headers: { accept: type, 'content-type': `application/${encoding}` },
            ...(body === undefined ? {} : { body: encoding === 'json' ? JSON.stringify(body) : encodeMsgpack(body) }),
          });
          // A scan of several pages or filters needs a stream.
          if (reply.status === 406 && path === '/v1/scan') continue;
          expect(reply.status, `${path} ${type}: ${reply.text}`).toBe(200);
          expect(reply.headers['content-type']).toContain(type);
          for (const value of valuesIn(reply, type)) {
            expect(fits(schema, value, type), `${path} ${type}: ${JSON.stringify(value).slice(0, 400)}`).toBe(true);
          }
          run.set(`${method} ${path} ${type}`, (run.get(`${method} ${path} ${type}`) ?? 0) + 1);
        }
      }
    }
  }
  const documented = [...operations()].flatMap(({ path, method, operation }) =>
    Object.keys(operation.responses['200']!.content!).map((type) => `${method} ${path} ${type}`),
  );
  expect([...run.keys()].toSorted()).toEqual(documented.toSorted());
});

it('the first example of a route uses CEL, and the routes that take a new filter show every language', () => {
  const languagesIn = (value: unknown) => new Set(JSON.stringify(value).match(/(?<="dialect":")\w+/g));
  const { schemas } = document.components;
  const firsts = Object.values(schemas).map(({ examples }) => examples?.[0]);
  expect(languagesIn(firsts)).toEqual(new Set(['cel']));
  expect(JSON.stringify(firsts)).not.toContain('"filter":');
  for (const name of ['Scan', 'Validate', 'Test', 'Preview', 'Diff', 'Register']) {
    expect(languagesIn(schemas[`${name}Request`]!.examples), name).toEqual(new Set(['cel', 'laser', 'net', 'iii']));
  }
});

describe('Accept: application/cbor', () => {
  const CBOR = 'application/cbor';
  const GROUP = '/v1/groups/orbit/changes/dashboard';
  const get = (path: string, accept: string, more: object = {}): Promise<Reply> =>
    ask(service, { method: 'GET', path, headers: { accept, ...more } });

  it('gets the same value as JSON from every route but scans, searches and the metrics as text', async () => {
    const without: string[] = [];
    for (const { path, method, operation, bodies } of operations()) {
      if (operation.responses['200']!.content![CBOR] === undefined) without.push(path);
      // The statistics change with every request, and a second deletion of columns finds none.
      if (without.includes(path) || path === '/stats' || operation.operationId === 'dropIndex') continue;
      const body = bodies[0] === undefined ? {} : { body: JSON.stringify(bodies[0]) };
      const send = (accept: string) => ask(service, { method, path, headers: { accept }, ...body });
      await send('*/*');
      const [json, cbor] = [await send('*/*'), await send(CBOR)];
      expect([cbor.status, cbor.headers['content-type'], cbor.headers.vary], path).toEqual([200, CBOR, 'Accept']);
      expect(cborValue(cbor), path).toStrictEqual(JSON.parse(json.text));
    }
    expect(without).toEqual(['/v1/scan', '/v1/scan/stream', '/v1/search', '/metrics']);
  });

  it('gets an integer beyond 2^53 as an integer, where JSON has text', async () => {
    const timestamp = 2n ** 63n + 1n;
    const record = { offset: 0, payload: Buffer.from('{}'), id: 1n, timestamp, originTimestamp: 0n };
    const segments = [{ format: 'iggy', bytes: Buffer.from(encodeIggySegment([record])).toString('base64') }];
    const body = JSON.stringify({ dialect: 'cel', filter_text: 'a == 1', segments });
    const preview = (accept: string) => ask(service, { path: '/v1/filters/preview', headers: { accept }, body });
    expect(JSON.parse((await preview('*/*')).text)).toMatchObject({ records: [{ timestamp: String(timestamp) }] });
    expect(cborValue(await preview(CBOR))).toMatchObject({ records: [{ timestamp }] });
  });

  it('has an ETag of its own, which If-Match accepts too', async () => {
    const [json, cbor] = [(await get(GROUP, '*/*')).headers.etag!, (await get(GROUP, CBOR)).headers.etag!];
    expect(cbor).toBe(json.replace(/"$/, '-cbor"'));
    expect(await get(GROUP, CBOR, { 'if-none-match': cbor })).toMatchObject({
      status: 304,
      headers: { etag: cbor, vary: 'Accept' },
    });
    expect((await get(GROUP, CBOR, { 'if-none-match': json })).status).toBe(200);
    const put = (etag: string) =>
      ask(service, { method: 'PUT', path: GROUP, headers: { 'if-match': etag }, body: '{}' });
    expect([(await put('"999-cbor"')).status, (await put(cbor)).status]).toEqual([409, 200]);
  });

  it('gets a problem as JSON', async () => {
    const reply = await get('/v1/filters/999', CBOR);
    expect(reply).toMatchObject({ status: 404, headers: { 'content-type': 'application/problem+json' } });
  });

  it('is refused by a scan, unless the client accepts another type too', async () => {
    const body = JSON.stringify(document.components.schemas['ScanRequest']!.examples![0]);
    const scan = (accept: string) => ask(service, { body, headers: { accept } });
    expect(JSON.parse((await scan(CBOR)).text)).toMatchObject({ status: 406, detail: expect.stringContaining('CBOR') });
    expect((await scan(`${CBOR}, application/json;q=0.1`)).headers['content-type']).toBe('application/json');
  });

  it.each(['text/plain', 'application/msgpack'])('leaves a health check that accepts %s its JSON', async (accept) => {
    expect(await get('/readyz', accept)).toMatchObject({ status: 200, text: '{"status":"ok"}' });
  });
});

it('every route has an example reply that fits its schema', () => {
  for (const { path, operation } of operations()) {
    const media = Object.values(operation.responses['200']!.content!);
    const shown = media.flatMap(({ schema, example, examples = {} }) =>
      [example ?? Object.values(examples).map(({ value }) => value)].flat().map((value) => fits(schema, value)),
    );
    expect(new Set(shown), path).toEqual(new Set([true]));
  }
});

it('a refusal is what the document says of refusals', async () => {
  const reply = await ask(service, { body: '{' });
  expect(reply.status).toBe(400);
  expect(fits({ $ref: '#/components/schemas/Problem' }, JSON.parse(reply.text))).toBe(true);
});

describe('the page', () => {
  const get = (path: string, headers: Record<string, string> = {}): Promise<Reply> =>
    ask(service, { method: 'GET', path, headers });

  it("has our name and icon, and no bar with a framework's logo", async () => {
    const { text } = await get('/docs');
    expect(text).toContain('<title>Winnow API</title>');
    expect(text.match(/<link rel="icon".*/g)).toEqual([expect.stringContaining('winnow.svg')]);
    expect((await get('/docs/static/swagger-initializer.js')).text).toContain('"BaseLayout"');
  });

  it('is there, with everything that it loads, and shows this document', async () => {
    const page = await get('/docs');
    expect(page.headers['content-type']).toContain('text/html');
    expect(page.headers['content-security-policy']).toContain("default-src 'self'");
    const files = [...page.text.matchAll(/(?:src|href)="([^"]+)"/g)].map(
      ([, path]) => new URL(path!, 'http://localhost/docs').pathname,
    );
    expect(files.length).toBeGreaterThan(4);
    for (const file of files) expect((await get(file)).status, file).toBe(200);
    expect(JSON.parse((await get('/docs/json')).text)).toEqual(document);
  });

  it.each([
    '/docs/nothing',
    '/docs/yaml',
    '/docs/static/nothing.js',
    '/docs/static/..%2f..%2fpackage.json',
    '/docs/static/../../package.json',
    '/docs/static/%00',
    '/docs/static//',
    `/docs/static/${'a'.repeat(5_000)}`,
  ])('has nothing at %s, which is a problem like any other', async (path) => {
    const reply = await get(path);
    expect(reply.status).toBe(404);
    expect(JSON.parse(reply.text)).toMatchObject({ code: 'not_found', status: 404 });
  });

  it.each([
    { range: 'bytes=99999999-' },
    { 'if-match': 'x' },
    { 'if-unmodified-since': 'Thu, 01 Jan 1970 00:00:00 GMT' },
  ])('its files come whole whatever is asked of them: %j', async (headers) => {
    expect((await get('/docs/static/swagger-ui.css', headers)).status).toBe(200);
  });

  it('counts as the document does', async () => {
    const before = await stat(service, 'winnow_requests_total', { route: 'openapi', outcome: 'ok' });
    await get('/docs');
    expect(await stat(service, 'winnow_requests_total', { route: 'openapi', outcome: 'ok' })).toBe(before + 1);
  });
});

it('the example of a scan selects one of two records', async () => {
  const example = document.components.schemas['ScanRequest']!.examples![0];
  const reply = await ask(service, { body: JSON.stringify(example) });
  expect(JSON.parse(reply.text)).toMatchObject({ examined: 2, matched: 1, rejected: 1, stop: 'end_of_visible' });
});

it('says that metrics are text, as they are', async () => {
  const { headers } = await ask(service, { method: 'GET', path: '/metrics' });
  expect(headers['content-type']).toContain('text/plain');
  expect(JSON.stringify(document.paths['/metrics'])).toContain('"text/plain"');
});
