/** Fetching from a schema registry: the cache, retries, credentials and bounds. */
import type { ServerResponse } from 'node:http';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { schemaHash } from '../../../src/engine/codec/schema-source.js';
import { loadConfig } from '../../../src/config/load.js';
import { readRegistry } from '../../../src/config/registry-url.js';
import { SCHEMA_BYTES_MAX } from '../../../src/core/limits/limits.js';
import {
  REGISTRY_FAILURE_MS,
  REGISTRY_FETCHES_MAX,
  REGISTRY_FETCHES_PER_CALLER,
  REGISTRY_LATEST_MS,
  REGISTRY_MISSES_OF_ALL,
  REGISTRY_MISSES_PER_TOPIC,
  REGISTRY_QUEUED_LOOKUPS_MAX,
  REGISTRY_LIKELY_MISSES_PER_TOPIC,
  REGISTRY_REFERENCES_MAX,
  REGISTRY_REPLY_BYTES_MAX,
} from '../../../src/core/limits/registry-limits.js';
import { SchemaRegistry } from '../../../src/connectors/registry/schema-registry.js';
import { MockRegistry } from '../../support/mock-registry.js';

let mock: MockRegistry;
let registry: SchemaRegistry;
let waits: number[];
let nowMs = 0;
const clock = { nowMs: () => nowMs };
const wait = async (ms: number): Promise<void> => void waits.push(ms);
const status =
  (code: number, headers = {}) =>
  (reply: ServerResponse) =>
    reply.writeHead(code, headers).end('<html>');

beforeEach(async () => {
  mock = await new MockRegistry().start();
  mock.add(7, '"int"');
  waits = [];
  registry = new SchemaRegistry({ url: mock.url, wait }, clock);
});
afterEach(async () => {
  registry.close();
  await mock.stop();
});

describe('a schema registry', () => {
  it('is asked once for a schema, whoever wants it and whenever', async () => {
    await Promise.all([registry.lookUp(7), registry.lookUp(7)]);
    nowMs += 1e9;
    expect(await registry.lookUp(7)).toMatchObject({ source: { kind: 'avro', schema: '"int"' } });
    expect(mock.requests).toHaveLength(1);
  });

  it('is asked again for a missing id, but not at once', async () => {
    expect(await registry.lookUp(8)).toBeUndefined();
    mock.add(8, '"long"');
    expect(await registry.lookUp(8)).toBeUndefined();
    nowMs += REGISTRY_FAILURE_MS;
    expect(await registry.lookUp(8)).toMatchObject({ id: 8 });
  });

  it.each([408, 429, 500, 502, 503, 504])('is tried four times on status %i, and again later', async (code) => {
    mock.mishaps.push(...Array.from({ length: 4 }, () => status(code)));
    await expect(registry.lookUp(7)).rejects.toMatchObject({ code: 'unavailable' });
    expect(waits.map((ms, retry) => ms <= 1000 * 2 ** retry)).toEqual([true, true, true]);
    nowMs += REGISTRY_FAILURE_MS;
    expect(await registry.lookUp(7)).toMatchObject({ id: 7 });
  });

  it('is retried after a lost connection, and no sooner than it asks', async () => {
    mock.mishaps.push((reply) => reply.destroy(), status(429, { 'retry-after': '9' }));
    expect(await registry.lookUp(7)).toMatchObject({ id: 7 });
    expect(waits[1]).toBe(9000);
  });

  it('is given up if its replies never end', async () => {
    registry = new SchemaRegistry({ url: mock.url, wait, answerMsMax: 20 }, clock);
    mock.mishaps.push(...Array.from({ length: 4 }, () => (reply: ServerResponse) => reply.write('{')));
    await expect(registry.lookUp(7)).rejects.toThrow('within 20 ms');
  });

  it.each([
    [401, 'credentials'],
    [403, 'credentials'],
    [404, 'URL'],
    [302, 'URL'],
    [200, 'URL'],
    [429, '429'],
  ])('is unavailable at once after a page with status %i', async (code, word) => {
    mock.mishaps.push(status(code, { location: `${mock.url}/schemas/ids/7`, 'retry-after': '3600' }));
    await expect(registry.lookUp(7)).rejects.toMatchObject({
      code: 'unavailable',
      message: expect.stringContaining(word),
    });
    expect(mock.requests).toHaveLength(1);
  });

  it('gives each reference once, after those that it uses, and they count for the hash', async () => {
    mock.add(8, '"int"', ['a/b', 'c']);
    mock.add('a/b', 'A', ['c']);
    mock.add('c', 'C', ['a/b']);
    const { source } = (await registry.lookUp(8))!;
    expect(source).toMatchObject({ references: [{ text: 'C' }, { text: 'A' }] });
    expect(schemaHash(source!)).not.toBe(schemaHash((await registry.lookUp(7))!.source!));
    expect(schemaHash((await registry.lookUp(7))!.source!)).toBe(schemaHash({ kind: 'avro', schema: '"int"' }));
  });

  it('is refused for what is too large, gone or of another type', async () => {
    mock.add(0, 'x'.repeat(REGISTRY_REPLY_BYTES_MAX));
    mock.add(1, 'x'.repeat(SCHEMA_BYTES_MAX), ['s0']);
    mock.add(2, 'x', ['s0']);
    mock.add(3, 'x', ['lost']);
    mock.add(4, '{}', [], 'XML');
    mock.add(5, 'x', ['..']);
    for (let at = 0; at < REGISTRY_REFERENCES_MAX; at++) mock.add(`s${at}`, 'x', [`s${at + 1}`]);
    const words = [
      'A reply',
      'bytes with its references',
      '128 references',
      'is gone',
      'neither',
      'other than a schema',
    ];
    for (const [id, word] of words.entries()) await expect(registry.lookUp(id)).rejects.toThrow(word);
    // Waiting wouldn't help the records of these schemas, so each gets an answer.
    expect((await registry.answer([...words.keys()], 'orders')).answers).toEqual(
      words.map((word, name) => ({ name, schema: null, problem: expect.stringContaining(word) })),
    );
  });

  it('gets a bounded number of requests at once', async () => {
    const open = Array.from({ length: REGISTRY_FETCHES_MAX }, (_, id) => registry.lookUp(100 + id));
    await expect(registry.lookUp(7)).rejects.toThrow('too many');
    await Promise.all(open);
    expect(await registry.lookUp(7)).toMatchObject({ id: 7 });
  });
});

describe('the schemas that records name', () => {
  const GUID = '5b1c7e0a-3f4d-4a58-9c21-0d6e8f7a9b10';
  const schemaOf = async (name: number | string): Promise<unknown> =>
    (await registry.answer([name], 'orders')).answers[0];
  const link = (subject: string): object => ({ name: subject, subject, version: 1 });

  it('are found by id and by GUID, each with the other name', async () => {
    mock.add(8, '"long"', [], undefined, { guid: GUID });
    const schema = { id: 8, guid: GUID, source: { kind: 'avro', schema: '"long"' } };
    expect(await registry.answer([8, GUID, 9, 8], 'orders')).toMatchObject({
      answers: [
        { name: 8, schema },
        { name: GUID, schema },
        { name: 9, schema: null },
      ],
      isFlooded: false,
    });
  });

  it('have the text of a JSON Schema, and need none of its references', async () => {
    mock.add(8, '{}', ['lost'], 'JSON');
    expect(await schemaOf(8)).toEqual({ name: 8, schema: { id: 8, source: null, jsonSchema: '{}', bytes: 2 } });
  });

  it('have the references of a JSON Schema, each once also in a cycle', async () => {
    mock.add('a', '{"$ref":"b"}', ['b'], 'JSON');
    mock.add('b', '{"$ref":"a"}', ['a'], 'JSON');
    mock.add(8, '{}', ['a'], 'JSON');
    expect((await registry.lookUp(8))?.jsonReferences?.map(({ name }) => name)).toEqual(['b', 'a']);
  });

  it('do without the references of a JSON Schema if they are forbidden, but not if the registry is down', async () => {
    const body = JSON.stringify({
      schemaType: 'JSON',
      schema: '{}',
      references: [{ name: 'a', subject: 'a', version: 1 }],
    });
    mock.mishaps.push((reply) => reply.end(body), status(403));
    expect(await registry.lookUp(8)).toEqual({ id: 8, source: null, jsonSchema: '{}', bytes: 2 });
    mock.mishaps.push((reply) => reply.end(body));
    mock.isDown = true;
    await expect(registry.lookUp(9)).rejects.toMatchObject({ code: 'unavailable' });
  });

  it.each([
    [{ domainRules: [{ type: 'CEL' }, { type: 'ENCRYPT' }] }, true],
    [{ encodingRules: [{ type: 'ENCRYPT_PAYLOAD' }] }, true],
    [{ domainRules: [{ type: 'ENCRYPT', disabled: true }, null], migrationRules: null }, false],
  ])('are encrypted or not by their rules: %j', async (ruleSet, isEncrypted) => {
    mock.add(8, '"long"', [], undefined, { ruleSet });
    expect((await registry.lookUp(8))!.encryption !== undefined).toBe(isEncrypted);
  });

  it('get no answer while the registry is down', async () => {
    mock.isDown = true;
    await expect(schemaOf(7)).rejects.toMatchObject({ code: 'unavailable' });
  });

  it('are unknown, with the reason, if the registry has no route for GUIDs', async () => {
    mock.hasGuids = false;
    expect(await schemaOf(GUID)).toEqual({
      name: GUID,
      schema: null,
      problem: expect.stringContaining("can't look up GUIDs"),
    });
  });

  it("are unknown if the registry can't parse so large an id", async () => {
    mock.mishaps.push((reply) => reply.writeHead(404).end('{"error_code":404,"message":"HTTP 404 Not Found"}'));
    expect(await schemaOf(2 ** 31)).toEqual({ name: 2 ** 31, schema: null });
  });

  it.each([7, 2 ** 31, GUID])("aren't called unknown because the URL is wrong: %s", async (name) => {
    registry = new SchemaRegistry({ url: `${mock.url}/wrong`, wait }, clock);
    await expect(schemaOf(name)).rejects.toThrow('Check its URL');
  });

  it('have their ids in the context of the URL', async () => {
    registry = new SchemaRegistry({ url: `${mock.url}/contexts/.eu`, wait }, clock);
    mock.bodies.set('/contexts/.eu/schemas/ids/7', { schema: '"long"' });
    mock.bodies.set(`/contexts/.eu/schemas/guids/${GUID}`, { schema: '"long"' });
    mock.bodies.set(`/contexts/.eu/schemas/guids/${GUID}/ids`, [
      { context: '.', id: 3 },
      { context: '.eu', id: 7 },
    ]);
    for (const name of [7, GUID])
      expect(await registry.lookUp(name)).toMatchObject({ id: 7, source: { schema: '"long"' } });
  });

  it('take their references from their own context, and have no id outside of ours', async () => {
    mock.bodies.set(`/schemas/guids/${GUID}`, { schema: 'root', references: [link('a'), link(':.us:b')] });
    mock.bodies.set(`/schemas/guids/${GUID}/ids`, [{ context: '.eu', id: 7 }]);
    mock.add(':.eu:a', 'A');
    mock.add(':.us:b', 'B', ['c']);
    mock.add(':.us:c', 'C');
    const schema = await registry.lookUp(GUID);
    expect(schema).toMatchObject({ source: { references: [{ text: 'A' }, { text: 'C' }, { text: 'B' }] } });
    expect(schema).not.toHaveProperty('id');
  });
});

describe('a flood of unknown ids', () => {
  const { burst, perSecond } = REGISTRY_MISSES_PER_TOPIC;
  const ids = (first: number, length: number): number[] => Array.from({ length }, (_, at) => first + at);

  it('costs a bounded number of requests, and keeps no real schema out for long', async () => {
    await registry.lookUp(7);
    mock.add(500_000, '"long"');
    mock.add(9, '"long"');
    const { answers, isFlooded } = await registry.answer([...ids(1000, 100_000), 7, 500_000], 'garbage');
    expect([isFlooded, answers.length, answers.at(-1)!.name]).toEqual([true, burst + 1, 7]);
    expect(mock.requests).toHaveLength(burst + 1);
    expect(await registry.answer([9], 'orders')).toMatchObject({ answers: [{ schema: { id: 9 } }] });
    nowMs += 1000 / perSecond;
    expect(await registry.answer([500_000], 'garbage')).toMatchObject({
      answers: [{ schema: { id: 500_000 } }],
      isFlooded: false,
    });
  });

  it('leaves a few requests for likely ids, and tells which names still get an answer', async () => {
    mock.add(8, '"long"');
    const first = await registry.answer([...ids(100_000, 300), 8], 'garbage');
    expect(first.answers.at(-1)).toMatchObject({ schema: { id: 8 } });
    expect(first.stillAnswered).toEqual({ cached: ['8'], idMax: 1008 });
    const second = await registry.answer(ids(100, 300), 'garbage');
    expect(second.stillAnswered).toEqual({ cached: ['8'], idMax: -1 });
    expect(mock.requests).toHaveLength(burst + 1 + REGISTRY_LIKELY_MISSES_PER_TOPIC.burst);
  });

  it("in many topics costs a bounded number too, and doesn't keep a healthy topic from its new schema", async () => {
    for (const topic of ids(1, 12)) await registry.answer(ids(1000 * topic, 100), `garbage-${topic}`);
    expect(mock.requests.length).toBeLessThanOrEqual(REGISTRY_MISSES_OF_ALL.burst + 12 * REGISTRY_FETCHES_PER_CALLER);
    expect(await registry.answer([7], 'orders')).toMatchObject({ answers: [{ schema: { id: 7 } }] });
  });

  it('makes those who need every answer wait in one queue of bounded length', async () => {
    await registry.answer(ids(100_000, burst), 'garbage');
    mock.add(200_001, '"long"');
    mock.mishaps.push(status(403));
    const asked = ids(200_000, REGISTRY_QUEUED_LOOKUPS_MAX + 1).map((id) =>
      registry.answer([id], 'garbage', undefined, true),
    );
    // More lookups at once than REGISTRY_FETCHES_MAX would be refused.
    const [failed, valid, ...rest] = await Promise.allSettled(asked);
    expect([failed, rest.pop()]).toMatchObject([
      { reason: { code: 'unavailable' } },
      { reason: { code: 'unavailable' } },
    ]);
    expect(valid).toMatchObject({ value: { answers: [{ schema: { id: 200_001 } }] } });
    for (const one of rest) expect(one).toMatchObject({ value: { answers: [{ schema: null }], isFlooded: false } });
    expect(await registry.answer([300_000], 'garbage', undefined, true)).toMatchObject({ isFlooded: false });
  });

  it('is not what many real schemas are', async () => {
    for (const id of ids(100, burst + 8)) mock.add(id, '"int"');
    expect(await registry.answer(ids(100, burst + 8), 'orders')).toMatchObject({ isFlooded: false });
  });
});

describe("a subject's latest schema", () => {
  it('is remembered for a short time', async () => {
    mock.add(8, '"long"', [], undefined, { subject: 'a/b-value' });
    expect(await registry.latest('a/b-value')).toMatchObject({ id: 8 });
    mock.add(9, '"string"', [], undefined, { subject: 'a/b-value' });
    expect(await registry.latest('a/b-value')).toMatchObject({ id: 8 });
    nowMs += REGISTRY_LATEST_MS;
    expect(await registry.latest('a/b-value')).toMatchObject({ id: 9, source: { schema: '"string"' } });
    expect(await registry.latest('none-value')).toBeUndefined();
  });

  it('is asked for only once if the registry is down', async () => {
    mock.isDown = true;
    await expect(registry.latest('orders-value')).rejects.toMatchObject({ code: 'unavailable' });
    expect(mock.requests).toHaveLength(1);
  });
});

describe("a registry's URL", () => {
  const cloud = { WINNOW_SCHEMAS_REGISTRY_CLUSTER: 'lsrc-1', WINNOW_SCHEMAS_REGISTRY_IDENTITY_POOL: 'pool-a' };

  it('gets the cluster and the identity pool with the token', async () => {
    const env = { ...cloud, WINNOW_SCHEMAS_REGISTRY_URL: mock.url };
    expect(() => loadConfig('', env)).toThrow('needs a token');
    registry = new SchemaRegistry(
      loadConfig('', { ...env, WINNOW_SCHEMAS_REGISTRY_TOKEN: 'abc' }).schemas.registry!,
      clock,
    );
    await registry.lookUp(7);
    expect(mock.lastHeaders).toMatchObject({
      authorization: 'Bearer abc',
      'target-sr-cluster': 'lsrc-1',
      'confluent-identity-pool-id': 'pool-a',
    });
  });

  it('keeps its path, and takes a token', () => {
    expect(readRegistry('https://r.example/api/', 'abc')).toEqual({
      url: 'https://r.example/api',
      authorization: 'Bearer abc',
    });
  });

  it.each([
    ['ftp://u:hidden@r.example', ''],
    ['http://u:hidden%@r.example', ''],
    ['http://u:12/hidden@r.example', ''],
    ['http://u:hidden@r.example', 'abc'],
    ['http://r.example', 'hidden\n'],
  ])('is refused without showing a secret: %s', (url, token) => {
    expect(readRegistry(url, token)).toEqual({ fault: expect.not.stringContaining('hidden') });
  });
});

it('takes 4 or 8 as the size of an id, from a file or a variable', () => {
  expect(loadConfig('', {}).schemas.id_bytes).toBe(4);
  expect(loadConfig('[schemas]\nid_bytes = 8', {}).schemas.id_bytes).toBe(8);
  expect(loadConfig('', { WINNOW_SCHEMAS_ID_BYTES: '8' }).schemas.id_bytes).toBe(8);
  expect(() => loadConfig('', { WINNOW_SCHEMAS_ID_BYTES: '6' })).toThrow('expected one of 4, 8');
});
