/** Fetching from a schema registry: the cache, retries, credentials and bounds. */
import type { ServerResponse } from 'node:http';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { schemaHash } from '../../src/codec/schema-source.js';
import { readRegistry } from '../../src/config/registry-url.js';
import { SCHEMA_BYTES_MAX } from '../../src/core/limits/limits.js';
import {
  REGISTRY_FAILURE_MS,
  REGISTRY_FETCHES_MAX,
  REGISTRY_REFERENCES_MAX,
  REGISTRY_REPLY_BYTES_MAX,
} from '../../src/core/limits/registry-limits.js';
import { SchemaRegistry } from '../../src/registry/schema-registry.js';
import { MockRegistry } from '../support/mock-registry.js';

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
    await Promise.all([registry.find(7), registry.find(7)]);
    nowMs += 1e9;
    expect(await registry.find(7)).toMatchObject({ source: { kind: 'avro', schema: '"int"' } });
    expect(mock.requests).toHaveLength(1);
  });

  it('is asked again for a missing id, but not at once', async () => {
    expect(await registry.find(8)).toBeUndefined();
    mock.add(8, '"long"');
    expect(await registry.find(8)).toBeUndefined();
    nowMs += REGISTRY_FAILURE_MS;
    expect(await registry.find(8)).toMatchObject({ id: 8 });
  });

  it.each([408, 429, 500, 502, 503, 504])('is tried four times on status %i, and again later', async (code) => {
    mock.mishaps.push(...Array.from({ length: 4 }, () => status(code)));
    await expect(registry.find(7)).rejects.toMatchObject({ code: 'unavailable' });
    expect(waits.map((ms, retry) => ms <= 1000 * 2 ** retry)).toEqual([true, true, true]);
    nowMs += REGISTRY_FAILURE_MS;
    expect(await registry.find(7)).toMatchObject({ id: 7 });
  });

  it('is retried after a lost connection, and no sooner than it asks', async () => {
    mock.mishaps.push((reply) => reply.destroy(), status(429, { 'retry-after': '9' }));
    expect(await registry.find(7)).toMatchObject({ id: 7 });
    expect(waits[1]).toBe(9000);
  });

  it('is given up if its replies never end', async () => {
    registry = new SchemaRegistry({ url: mock.url, wait, answerMsMax: 20 }, clock);
    mock.mishaps.push(...Array.from({ length: 4 }, () => (reply: ServerResponse) => reply.write('{')));
    await expect(registry.find(7)).rejects.toThrow('within 20 ms');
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
    await expect(registry.find(7)).rejects.toMatchObject({
      code: 'unavailable',
      message: expect.stringContaining(word),
    });
    expect(mock.requests).toHaveLength(1);
  });

  it('gives each reference once, after those that it uses, and they count for the hash', async () => {
    mock.add(8, '"int"', ['a/b', 'c']);
    mock.add('a/b', 'A', ['c']);
    mock.add('c', 'C', ['a/b']);
    const { source } = (await registry.find(8))!;
    expect(source).toMatchObject({ references: [{ text: 'C' }, { text: 'A' }] });
    expect(schemaHash(source)).not.toBe(schemaHash((await registry.find(7))!.source));
    expect(schemaHash((await registry.find(7))!.source)).toBe(schemaHash({ kind: 'avro', schema: '"int"' }));
  });

  it('is refused for what is too large, gone or of another type', async () => {
    mock.add(0, 'x'.repeat(REGISTRY_REPLY_BYTES_MAX));
    mock.add(1, 'x'.repeat(SCHEMA_BYTES_MAX), ['s0']);
    mock.add(2, 'x', ['s0']);
    mock.add(3, 'x', ['lost']);
    mock.add(4, '{}', [], 'JSON');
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
    for (const [id, word] of words.entries()) await expect(registry.find(id)).rejects.toThrow(word);
  });

  it('gets a bounded number of requests at once', async () => {
    const open = Array.from({ length: REGISTRY_FETCHES_MAX }, (_, id) => registry.find(100 + id));
    await expect(registry.find(7)).rejects.toThrow('too many');
    await Promise.all(open);
    expect(await registry.find(7)).toMatchObject({ id: 7 });
  });
});

describe("a registry's URL", () => {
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
