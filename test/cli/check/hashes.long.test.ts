/** A view's own hashes, and what the check and `winnow grep` say of hashes that no join would match. */
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { Winnow } from '../../../src/client/winnow.js';
import type { HidingOptions } from '../../../src/core/options/filter-options.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import { winnow } from '../../support/command.js';
import { ask, framesOfText, serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { LogBroker } from '../../support/kafka/log-broker.js';
import { MockRegistry } from '../../support/mock-registry.js';
import { hex } from '../../support/rewrite/binary-rewriting.js';
import { HASH_SECRET, hashOfText } from '../../support/rewrite/obvious-rewriter.js';
import { ANY_MISTAKE } from '../../support/overrule.js';

/** The hash of `ann` in the context `team-a`, as `openssl kdf` and `openssl mac` make it. */
const IN_TEAM_A = 'd9a17da5-22cd-872c-8974-eab29f2411fa';

const UUID = hex('0f8fad5b d9cb 469f a165 70867728950e');
const FIXED = { type: 'fixed', name: 'Id', size: 16 };
const RULE = { name: 'lock', kind: 'TRANSFORM', mode: 'WRITEREAD', type: 'ENCRYPT', tags: ['PII'] };
const TAGS = { 'confluent:tags': ['PII'] };
const REASONS = ['two_hashes', 'hash_of_ciphertext', 'empty_ciphertext'];

let broker: LogBroker;
let registry: MockRegistry;
let removeCatalog: () => Promise<void>;
let service: TestService;
let client: Winnow;
let [topic, tests] = ['', 0];

beforeAll(async () => {
  [broker, registry] = [await LogBroker.start(), await new MockRegistry().start()];
  const { catalog, remove } = await newCatalog();
  removeCatalog = remove;
  const env = { WINNOW_SCHEMAS_REGISTRY_URL: registry.url, WINNOW_VIEWS_HASH_SECRET: HASH_SECRET };
  service = await serviceWith({ ...broker.env, ...env }, { catalog });
  client = new Winnow({ address: service.address });
  vi.stubEnv('WINNOW_VIEWS_HASH_SECRET', HASH_SECRET);
});
afterAll(async () => {
  vi.unstubAllEnvs();
  await stopServices();
  await removeCatalog();
  await registry.stop();
  broker.stop();
});
beforeEach(() => {
  tests += 1;
  topic = `base${tests}`;
  broker.add(topic, { partitions: 1 });
});

const avroOf = (fields: Record<string, object>, name = 'Order'): object => ({
  type: 'record',
  name,
  fields: Object.entries(fields).map(([own, field]) => ({ name: own, ...field })),
});
const sized = (value: string | Buffer): Buffer => Buffer.of(2 * value.length, ...Buffer.from(value));
const field = (number: number, value: string | Buffer): Buffer =>
  Buffer.of(8 * number + 2, value.length, ...Buffer.from(value));
const prefixed = (...parts: Buffer[]): Buffer => Buffer.concat([Buffer.of(0, 0, 0, 0, tests), ...parts]);

/** Only the latest schema of the topic, or only a record of it, has the schema. */
type Source = 'schema' | 'record';

function provide(source: Source, schema: object | string, datum: Buffer, kind?: string, rule?: object): void {
  const extras = { ...(source === 'schema' && { subject: `${topic}-value` }), ruleSet: { domainRules: [rule ?? {}] } };
  registry.add(tests, typeof schema === 'string' ? schema : JSON.stringify(schema), [], kind, extras);
  if (source === 'record') broker.log(topic).append([prefixed(datum)]);
}

async function findingsOf(lists: HidingOptions, reasons = REASONS): Promise<string[]> {
  const { findings } = await client.filters.check({ view: 'v', topic }, { dialect: 'cel', filter: 'true', ...lists });
  return findings
    .filter(({ reason }) => reasons.includes(reason))
    .map(({ level, reason, hint }) => `${level} ${reason} ${hint}`);
}

const one = (pattern: RegExp): unknown[] => [expect.stringMatching(pattern)];

describe('a context', () => {
  const put = async (name: string, options: object): Promise<string> => {
    const body = JSON.stringify({ topic, hash: ['user'], ...ANY_MISTAKE, widen: true, ...options });
    return (await ask(service, { method: 'PUT', path: `/v1/views/${name}`, body })).text;
  };

  async function hashIn(name: string, options: object): Promise<unknown> {
    await put(name, options);
    const place = { broker: 'kafka', source: { stream: 'kafka', topic: name } };
    const body = JSON.stringify({ ...place, dialect: 'cel', filter_text: 'true' });
    const frames = framesOfText((await ask(service, { path: '/v1/search', body })).text);
    return (frames.find(({ frame }) => frame === 'record')!.payload as { user: string }).user;
  }

  it('gives hashes that only the views with that context share', async () => {
    broker.log(topic).append(['{"user":"ann"}']);
    expect(await hashIn('a1', { hash_context: 'team-a' })).toBe(IN_TEAM_A);
    expect(await hashIn('a2', { hash_context: 'team-a', hide: ['other'] })).toBe(IN_TEAM_A);
    expect(await hashIn('none', {})).toBe(hashOfText('ann'));
    expect(await hashIn('empty', { hash_context: '' })).toBe(hashOfText('ann'));
    expect([IN_TEAM_A, hashOfText('ann')]).not.toContain(await hashIn('b', { hash_context: 'Team-a' }));
    expect(await hashIn('longest', { hash_context: '😀'.repeat(255) })).toHaveLength(IN_TEAM_A.length);
  });

  it('is saved only if it is not empty, because release 0.4.0 waits at an option that it does not know', async () => {
    await Promise.all([put('with', { hash_context: 'x' }), put('without', { hash_context: '' })]);
    expect((await client.view('with').status()).revision!.beside).toHaveProperty('hash_context', 'x');
    expect((await client.view('without').status()).revision!.beside).not.toHaveProperty('hash_context');
  });

  it.each([
    ['without a hash', { hash: [], hide: ['user'], hash_context: 'x' }, 'does nothing without `hash`'],
    ['with a line break', { hash_context: 'x\n' }, 'has a control character'],
    ['if it is too long', { hash_context: 'x'.repeat(256) }, '255'],
    ['if its accents make it too long', { hash_context: 'e\u0301'.repeat(128) }, '255'],
  ])('is refused %s', async (_, options, detail) => {
    expect(JSON.parse(await put('refused', options))).toMatchObject({
      code: 'invalid_request',
      field: '/hash_context',
      detail: expect.stringContaining(detail),
    });
  });
});

describe.each<Source>(['schema', 'record'])('the check of a %s', (source) => {
  it.each([
    ['a fixed UUID', { ...FIXED, logicalType: 'uuid' }, UUID, /^note two_hashes .*`id` .* a `fixed` UUID/],
    ['a fixed of 16', FIXED, UUID, /^note two_hashes .*`id` is made from 16 bytes/],
    ['bytes that are a UUID', { type: 'bytes', logicalType: 'uuid' }, sized(UUID), /^note two_hashes .* 16 bytes/],
  ])('names %s that is hashed', async (_, type, datum, note) => {
    provide(source, avroOf({ id: { type } }), datum);
    expect(await findingsOf({ hash: ['id'] })).toEqual(one(note));
    expect(await findingsOf({ hide: ['id'] })).toEqual([]);
  });

  it('says nothing of a UUID as a text', async () => {
    provide(source, avroOf({ id: { type: { type: 'string', logicalType: 'uuid' } } }), sized(UUID.toString('hex')));
    expect(await findingsOf({ hash: ['id'] })).toEqual([]);
  });

  // `name` and `items.note` are encrypted, and `region` and `items.sku` aren't.
  const [plain, secret] = [{ type: 'string' }, { type: 'string', ...TAGS }];
  const inAvro = { type: { type: 'array', items: avroOf({ sku: plain, note: secret }, 'Item') } };
  const inJson = { type: 'array', items: { type: 'object', properties: { sku: plain, note: secret } } };
  const tag = '[(confluent.field_meta).tags = "PII"]';

  it.each([
    [
      'AVRO',
      avroOf({ name: secret, region: plain, items: inAvro }),
      Buffer.concat([sized('q83v'), sized('eu'), hex('02'), sized('A-1'), sized('EjRW'), hex('00')]),
    ],
    [
      'PROTOBUF',
      `syntax = "proto3"; import "confluent/meta.proto"; message Item { string sku = 1; string note = 2 ${tag}; }
       message Order { string name = 1 ${tag}; string region = 2; repeated Item items = 3; }`,
      Buffer.concat([hex('0202'), field(1, 'q83v'), field(2, 'eu'), field(3, hex('0a0141 1204456a5257'))]),
    ],
    [
      'JSON',
      { type: 'object', properties: { name: secret, region: plain, items: inJson }, required: ['name', 'region'] },
      Buffer.from('{"name":"q83v","region":"eu","items":[{"sku":"A-1","note":"EjRW"}]}'),
    ],
  ])('finds the encrypted fields in %s', async (kind, schema, datum) => {
    provide(source, schema, datum, kind, RULE);
    expect(await findingsOf({ hash: ['NAME', 'region', 'items.sku', 'items.note'] })).toEqual(
      one(/^mistake hash_of_ciphertext .* encrypts `NAME`, `items.note`, so/),
    );
    expect(await findingsOf({ hash: ['region'], hide: ['items'] })).toEqual([]);
    expect(await findingsOf({ hide: ['name', 'region'] })).toEqual(one(/^note empty_ciphertext .*: `[\w$]+\.name`\. /));
  });

  it('notes a hidden encrypted field only if a consumer gets an empty value for it', async () => {
    const fields = {
      maybe: { type: ['null', 'string'], ...TAGS },
      list: { type: { type: 'array', items: 'string' }, ...TAGS },
      away: { type: ['null', avroOf({ street: secret }, 'Away')] },
      home: { type: avroOf({ street: secret }, 'Home') },
      id: plain,
    };
    provide(source, avroOf(fields), hex('020261 02026100 020261 0261 0261'), 'AVRO', RULE);
    expect(await findingsOf({ keep: ['id'] })).toEqual(one(/^note empty_ciphertext .*: `Home.street`\. /));
    expect(await findingsOf({ hash: ['list'] })).toEqual(one(/^mistake hash_of_ciphertext/));
  });

  it('refuses a path into a payload that is encrypted whole', async () => {
    provide(source, avroOf({ name: plain }), sized('q83v'), 'AVRO', { ...RULE, type: 'ENCRYPT_PAYLOAD' });
    expect(await findingsOf({ hash: ['name'] }, ['not_rewritable'])).toEqual(one(/^mistake .*whole payload/));
    expect(await findingsOf({ hash: ['record.key'] }, ['not_rewritable'])).toEqual([]);
  });
});

it('the check names a header in JSON quotes, but not a key or a field', async () => {
  const headers: [string, string][] = [
    ['quoted', '"ann"'],
    ['bare', 'ann'],
  ];
  broker.log(topic).append([JSON.stringify({ said: '"ann"' })], { each: { key: '"ann"', headers } });
  expect(await findingsOf({ hash: ['said', 'record.key', 'headers.bare', 'headers.quoted'] })).toEqual(
    one(/^note two_hashes The hash of `headers.quoted` is made from a header in JSON quotes/),
  );
});

it('the check takes bytes of several lengths for no UUID', async () => {
  provide('record', avroOf({ id: { type: 'bytes' } }), sized(UUID));
  broker.log(topic).append([prefixed(sized('ann'))]);
  expect(await findingsOf({ hash: ['id'] })).toEqual([]);
});

it('grep takes a context, says each cause once, and exits with 0', async () => {
  const fields = { id: { type: { ...FIXED, logicalType: 'uuid' } }, name: { type: 'string', ...TAGS } };
  provide('schema', avroOf(fields), Buffer.of(), 'AVRO', RULE);
  const record = prefixed(UUID, sized('ann'));
  broker.log(topic).append(Array.from({ length: 40 }, () => '{}'));
  broker.log(topic).append([record, record], { each: { headers: [['user', '"ann"']] } });
  const flags = ['--hash', 'id,name,headers.user', '--hash-context', 'team-a', '--schema-registry', registry.url];
  const { code, out, error } = await winnow(['grep', 'true', `kafka://${broker.address}/${topic}`, ...flags]);
  expect([code, out.split(IN_TEAM_A).length - 1]).toEqual([0, 2]);
  expect(error.match(/.*hash.*/g)).toEqual([
    ...one(/encrypts `name`/),
    ...one(/`id` .* `fixed` UUID/),
    ...one(/`headers.user` .* JSON quotes/),
  ]);
});
