/** A service whose schemas are in AWS Glue (docs/guides/schema-registry.md, "AWS Glue"). */
import { createHash, randomUUID } from 'node:crypto';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { cel, Winnow } from '../../../src/client/client.js';
import { PAUSE_MS } from '../../../src/core/limits/fetch-limits.js';
import { until } from '../../views/proxy/relay/stage.js';
import { Stage } from '../../views/proxy/view-logs/stage.js';
import { MockGlue } from '../../support/mock-glue.js';
import { encodeIggySegment } from '../../support/segment/iggy-frames.js';

/** A key's name is also its secret. */
const KEYS = {
  owner: 'scan stream:*/* broker:*/* filter:admin:*/*/*',
  view: 'scan stream:kafka/shared broker:kafka/shared',
  topic: 'scan stream:kafka/orders broker:kafka/orders',
};
type Key = keyof typeof KEYS;
const WINNOW_AUTH_KEYS = Object.entries(KEYS)
  .map(([key, grants]) => `${key} sha256:${createHash('sha256').update(key).digest('hex')} ${grants}`)
  .join(',');

const schemaOf = (name: string): string =>
  JSON.stringify({ type: 'record', name: 'R', fields: [{ name, type: 'int' }] });
/** Without a `body`, the only field of an Avro record is 1. */
const payloadOf = (id: string, body = '02'): Buffer => Buffer.from(`0300${id.replaceAll('-', '')}${body}`, 'hex');
const filterOf = (filter_text: string): object => ({ dialect: 'cel', filter_text });

const glue = new MockGlue();
const OWN = glue.add('orders', 'AVRO', schemaOf('own_marker'));

beforeAll(async () => {
  await glue.start();
  vi.stubEnv('AWS_ENDPOINT_URL_GLUE', glue.endpoint);
});
afterAll(async () => {
  vi.unstubAllEnvs();
  await glue.stop();
});

const env = () => ({ WINNOW_AUTH_KEYS, WINNOW_SCHEMAS_REGISTRY_URL: glue.url, WINNOW_POOL_WORKERS: '1' });
const stage = new Stage({ kafka: { private_bases: 'orders', tail_interval: '0ms' }, env });
const owner = (): Winnow => new Winnow({ address: stage.service.address, token: 'owner' });

beforeAll(async () => {
  stage.broker.add('orders', { partitions: 1 });
  await owner()
    .view('shared')
    .create('orders', cel`true`, { private: true, overrule: ['no_acl'] });
});

/** Returns the reply without what differs between any two requests. */
async function reply(key: Key, route: string, body: object): Promise<string> {
  const headers = { authorization: `Bearer ${key}`, 'content-type': 'application/json' };
  const sent = { method: 'POST', headers, body: JSON.stringify(body) };
  const text = await (await fetch(`${stage.service.address}/v1/${route}`, sent)).text();
  return text.replaceAll(/"(request_id|instance|continuation|digest)":"[^"]*"/g, '"$1":""');
}

/** Sends a record of this schema in both ways that could show its fields. */
async function repliesTo(key: Key, payload: Buffer): Promise<string> {
  const source = { stream: 'kafka', topic: key === 'view' ? 'shared' : 'orders' };
  const bytes = Buffer.from(encodeIggySegment([{ offset: 0, payload }])).toString('base64');
  const test = { ...filterOf('payload != null'), record: { payload: payload.toString('base64') } };
  const fields = { source, partition_id: 0, segments: [{ format: 'iggy', bytes }] };
  return (await reply(key, 'filters/test', test)) + (await reply(key, 'fields', fields));
}

it.each(['view', 'topic'] as const)("the key %s can't tell another topic's schema from none", async (key) => {
  const without = async (id: string): Promise<string> => (await repliesTo(key, payloadOf(id))).replaceAll(id, 'ID');
  const unknown = await without(randomUUID());
  expect(unknown).toContain('region and account');
  for (const name of ['salaries', 'orders-hr', 'orders-value', 'other/orders']) {
    const id = glue.add(name, 'AVRO', schemaOf('foreign_marker'));
    // The owner's requests leave the schema in every cache.
    expect(await repliesTo('owner', payloadOf(id))).toContain('foreign_marker');
    expect(await without(id)).toBe(unknown);
  }
  expect(await without(glue.add('broken', 'XML' as 'AVRO', ''))).toBe(unknown);
  expect(await repliesTo(key, payloadOf(OWN))).toContain('own_marker');
});

it("a filter is checked against the schema with its topic's name, and gets no warning if there is none", async () => {
  const warnings = async (topic: string, text: string): Promise<unknown[]> =>
    JSON.parse(await reply('owner', 'filters/validate', { ...filterOf(text), topic })).warnings;
  expect(await warnings('orders', 'own_marker == 1')).toEqual([]);
  expect(JSON.stringify(await warnings('orders', 'own_markre == 1'))).toMatch(
    /In the topic's latest schema.*own_marker/,
  );
  expect(await warnings('unregistered', 'anything == 1')).toEqual([]);
});

it('the check of a view finds the former name of a hidden field, and advises no alias', async () => {
  stage.broker.add('people', { partitions: 1 });
  glue.add('people', 'PROTOBUF', 'syntax = "proto3"; message P { int32 phone = 1; }');
  const id = glue.add('people', 'PROTOBUF', 'syntax = "proto3"; message P { int32 mobile = 1; }');
  stage.broker.log('people').append([payloadOf(id, '000801')]);
  const check = await reply('owner', 'filters/check', {
    ...filterOf('true'),
    view: 'v',
    topic: 'people',
    hide: ['mobile'],
  });
  expect(check).toContain('phone');
  expect(check).not.toContain('registry_url');
});

it.each([{ schema_refs: [7] }, { reader_schema: 7 }])('%j is refused, because Glue has no such ids', async (option) => {
  expect(await reply('owner', 'filters/validate', { ...filterOf('n == 1'), ...option })).toContain('is AWS Glue');
});

it.each(['schema_registry', 'registry_url'])('a request with %s reaches no registry', async (member) => {
  const before = glue.requests.length;
  const test = { ...filterOf('n == 1'), record: { payload: payloadOf(randomUUID()).toString('base64') } };
  expect(await reply('owner', 'filters/test', { ...test, [member]: 'glue://eu-west-1' })).toContain('invalid_request');
  expect(glue.requests).toHaveLength(before);
});

it("reads Protobuf with the imports of Glue's library, and names any other that it lacks", async () => {
  const replyWith = (imports: string[], type: string): Promise<string> => {
    const head = imports.map((path) => `import "${path}.proto";`).join('');
    const text = `syntax = "proto3"; ${head} message M { ${type} price = 1 [(metadata.metadata_key) = "scale"]; }`;
    return repliesTo('owner', payloadOf(glue.add('prices', 'PROTOBUF', text), '000a020805'));
  };
  const builtIn = ['metadata/metadata', 'additionalTypes/decimal', 'google/type/money', 'google/protobuf/timestamp'];
  expect(await replyWith(builtIn, 'additionalTypes.Decimal')).toContain('units');
  expect(await replyWith([...builtIn, 'shop/price'], 'shop.Price')).toContain('shop/price.proto');
});

it('a view waits at a record whose schema is unknown, and goes on once Glue has it', async () => {
  const SchemaVersionId = randomUUID();
  stage.broker.add('late', { partitions: 1 });
  await owner()
    .view('late-ones')
    .create('late', cel`n == 1`);
  const reader = await stage.open({ 'late-ones': 0 });
  stage.broker.log('late').append([payloadOf(SchemaVersionId)]);
  await until(async () => {
    await reader.poll();
    expect(JSON.stringify(await owner().view('late-ones').status())).toMatch(
      /"schema_guid":"glue:.*region and account/,
    );
  });
  glue.add('late', 'AVRO', schemaOf('n'), { SchemaVersionId });
  await until(async () => {
    stage.skipTime(5 * PAUSE_MS);
    await reader.poll();
    expect(reader.got).toEqual([0]);
  });
});
