/** A `laser` filter's `schema_stream`. Schema 1 of the registries of `dev` and `prod` has its fields in opposite order. */
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Winnow } from '../../../src/client/client.js';
import { FilterGuard } from '../../../src/guard/filter-guard.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import { cachedRegexEngine } from '../../support/filter/regex-engine.js';
import { ask, serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { kafkaBatch } from '../../support/kafka/kafka-writer.js';
import { MockRegistry } from '../../support/mock-registry.js';

const sha256 = (text: string): string => createHash('sha256').update(text).digest('hex');
const digestOf = (text: string): string => sha256(`agdx.consumer-filter.v1\0${text}`);
const schemaOf = (...names: string[]): string =>
  JSON.stringify({ type: 'record', name: 'Payment', fields: names.map((name) => ({ name, type: 'string' })) });
/** Canonical, unless `more` says otherwise. */
const textOf = (schema_stream?: unknown, more = {}): string => {
  const expr = { pred: { field: 'payer', op: 'eq', value: { kind: 'string', value: 'ann' } } };
  const filter = { v: 1, evaluator_version: 1, expr, codec: 'avro', fault_policy: 'stop', schema_refs: [1] };
  return JSON.stringify({ ...filter, schema_stream, ...more });
};

const records = ['\x06ann\x06bob', '\x06bob\x06ann'].map((value) => ({ value, headers: [['agdx.sid', '1']] as const }));
const BATCH = Buffer.from(kafkaBatch({ baseOffset: 0, records }));
const INLINE = {
  source: { stream: 'any', topic: 'payments' },
  segments: [{ format: 'kafka', bytes: BATCH.toString('base64') }],
};
const PROD = { source: { stream: 'prod', topic: 'payments' }, store: 'prod' };
const [dev, prod] = [new MockRegistry(), new MockRegistry()];
const folder = mkdtempSync(join(tmpdir(), 'winnow-stream-'));
const { catalog, remove } = await newCatalog();
let service: TestService;

const client = (token = 'all'): Winnow =>
  new Winnow({ address: `http://127.0.0.1:${service.port}`, token, onWarning() {} });

async function scan(place: object, filter: object, key = 'all'): Promise<unknown> {
  const body = JSON.stringify({ v: 1, partition_id: 0, reply: 'offsets', filters: [{ id: 'f', ...filter }], ...place });
  const reply = JSON.parse((await ask(service, { body, headers: { authorization: `Bearer ${key}` } })).text);
  return reply.code ?? reply.offsets;
}

beforeAll(async () => {
  prod.add(1, schemaOf('payer', 'payee'), [], undefined, { subject: 'payments-value' });
  dev.add(1, schemaOf('payee', 'payer'), [], undefined, { subject: 'payments-value' });
  mkdirSync(join(folder, 'payments-0'));
  writeFileSync(join(folder, 'payments-0', `${'0'.repeat(20)}.log`), BATCH);
  const settings = {
    WINNOW_AUTH_KEYS: `all sha256:${sha256('all')} owner:*/*,prod sha256:${sha256('prod')} scan stream:*/* store:prod/*`,
    WINNOW_STORES_DEV: `kafka ${folder}`,
    WINNOW_STORES_PROD: `kafka ${folder}`,
    WINNOW_REGISTRIES_DEV: (await dev.start()).url,
    WINNOW_REGISTRIES_PROD: (await prod.start()).url,
  };
  service = await serviceWith(settings, { catalog });
});
afterAll(async () => {
  await stopServices();
  await Promise.all([dev.stop(), prod.stop(), remove()]);
  rmSync(folder, { recursive: true });
});

it('opens no registry that the caller may not use', async () => {
  const asked = dev.requests.length;
  await expect(client('prod').filters.validate({ filter: textOf('dev') })).rejects.toMatchObject({ code: 'forbidden' });
  expect(await scan(INLINE, { filter_text: textOf('dev') }, 'prod')).toBe('forbidden');
  expect(dev.requests).toHaveLength(asked);
});

it('is the last member of the hashed text, and absent if it is null', async () => {
  const first = JSON.stringify({ schema_stream: 'dev', ...JSON.parse(textOf()) });
  expect(await client().filters.validate({ filter: first })).toMatchObject({
    // From `ConsumerFilter.digest` of LaserData's Python package, laser-sdk 0.8.2.
    digest: '107afb825528fd5b3028f8eb3194f86263e982edb69a5c455bc519723ee01162',
    warnings: [{ reason: 'stricter_rules' }],
  });
  expect((await client().filters.validate({ filter: textOf(null), registry: 'dev' })).digest).toBe(digestOf(textOf()));
});

it.each(['a/b', 7, {}, '\ud800', 'é'.repeat(128)])('is ignored with a warning if it is no name (%#)', async (name) => {
  const { digest, warnings } = await client('prod').filters.validate({ filter: textOf(name), registry: 'prod' });
  expect(digest).toBe(digestOf(textOf()));
  expect(warnings).toContainEqual(expect.objectContaining({ reason: 'unknown_member', pointer: '/schema_stream' }));
  expect(await scan(PROD, { filter_text: textOf(name) }, 'prod')).toEqual([0]);
  expect(await scan(PROD, { filter_text: textOf(name), strict: true })).toBe('invalid_request');
});

it('still fits the `expect_digest` that 0.5.0 gave, but not that of another stream', async () => {
  const expecting = (text: string) => scan(PROD, { filter_text: textOf('prod'), expect_digest: digestOf(text) });
  expect(await expecting(textOf('prod'))).toEqual([0]);
  expect(await expecting(textOf())).toEqual([0]);
  expect(await expecting(textOf('dev'))).toBe('conflict');
});

it.each([
  ['', {}],
  ['dev', { codec: 'json', schema_refs: undefined }],
])('changes neither digest nor registry where it means nothing: "%s" with %j', async (name, more) => {
  const { digest } = await client('prod').filters.validate({ filter: textOf(name, more), registry: 'prod' });
  expect(digest).toBe(digestOf(textOf(undefined, more)));
});

it('chooses the registry of records that come with the request', async () => {
  expect(await scan(INLINE, { filter_text: textOf('prod') })).toEqual([0]);
  expect(await scan(INLINE, { filter_text: textOf('dev') })).toEqual([1]);
  expect(await scan(INLINE, { filter_text: textOf('dev').replace('_stream', '\\u005fstream') })).toEqual([1]);
});

it("never reads stored records with another source's registry, even when it is saved", async () => {
  expect(await scan(PROD, { filter_text: textOf('prod') })).toEqual([0]);
  expect(await scan(PROD, { filter_text: textOf('dev') })).toBe('invalid_request');
  const { id } = await client().filters.register({ name: 'of-dev', filter: textOf('dev') });
  expect(await scan(PROD, { revision: { filter_id: id, revision: 1 } })).toBe('conflict');
});

it('leaves a group that was saved without it as it is, and its guard content', async () => {
  const group = client().stream('prod').topic('payments', { store: 'prod' }).consumerGroup('billing');
  const [filter, digest] = [{ filter: textOf('prod') }, digestOf(textOf())];
  await group.filter().configure({ filter: textOf() }, { create: true });
  await group.filter().configure(filter);
  expect((await group.info()).binding).toMatchObject({ revision: 1, digest });
  const schemas = [{ id: 1, source: { kind: 'avro', schema: schemaOf('payer', 'payee') } as const }];
  const guard = new FilterGuard(cachedRegexEngine, { filter, schemas });
  const judgeOf = (text: string) =>
    guard.judgeOf({ digest: digestOf(text) }, () => Promise.reject(new Error('unused')));
  for (const text of [textOf(), textOf('prod')]) await expect(judgeOf(text)).resolves.toBeDefined();
  await expect(judgeOf(textOf('dev'))).rejects.toMatchObject({ code: 'conflict' });
  await group.filter().configure(filter, { replace: true });
  expect((await group.info()).binding).toMatchObject({ revision: 2, digest: digestOf(filter.filter) });
});

async function scanSparsely(filters: object[], more = {}) {
  const body = JSON.stringify({ v: 1, partition_id: 0, reply: 'offsets', sparse: true, filters, ...INLINE, ...more });
  const { text } = await ask(service, { body, headers: { authorization: 'Bearer all' } });
  const { refused, others } = JSON.parse(text.trimEnd().split('\n').at(-1)!);
  return { refused: refused.map(({ id }) => id), matches: others.matches.map(({ id, offsets }) => [id, offsets]) };
}

it("in a sparse scan, one subscriber's schema_stream doesn't choose the registry for the others", async () => {
  const filters = [
    { id: 'dev', filter_text: textOf('dev') },
    { id: 'prod', filter_text: textOf('prod') },
  ];
  expect(await scanSparsely(filters, { registry: 'prod' })).toEqual({ refused: ['dev'], matches: [['prod', [0]]] });
  expect(await scanSparsely(filters, { registry: 'dev' })).toEqual({ refused: ['prod'], matches: [['dev', [1]]] });
  expect((await scanSparsely(filters)).refused).toContain('dev');
});

it('in a sparse scan, a filter that lists a schema of the wrong kind is refused by itself', async () => {
  prod.add(77, '{"type":"object"}', [], 'JSON');
  const filters = [
    { id: 'wrong', filter_text: textOf(undefined, { schema_refs: [77] }) },
    { id: 'right', filter_text: textOf() },
  ];
  expect(await scanSparsely(filters, { registry: 'prod' })).toEqual({ refused: ['wrong'], matches: [['right', [0]]] });
});
