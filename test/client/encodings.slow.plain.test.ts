/** The client gives the same records whether a service answers in MessagePack or in JSON. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { RECORD_FRAMES_TYPE } from '../../src/api/record-types.js';
import { ConnectionError, Winnow } from '../../src/client/client.js';
import { fuzzSeed } from '../support/fuzz-mode.js';
import { serviceWith, stopServices } from '../support/http-service.js';
import { RANDOM_LOG_RECORDS, RANDOM_LOGS, writeRandomLogs } from '../support/random/random-stored.js';

const store = mkdtempSync(join(tmpdir(), 'winnow-encodings-'));
let address: string;

beforeAll(async () => {
  writeRandomLogs(store, fuzzSeed(1));
  ({ address } = await serviceWith({ WINNOW_STORES_DATA: store }));
});

afterAll(() => stopServices().finally(() => rmSync(store, { recursive: true })));

async function scan(path, reply, send) {
  const pages = new Winnow({ address, fetch: send }).scan({
    v: 1,
    source: { stream: 's', topic: 't' },
    partition_id: 0,
    segments: [{ store: 'data', path }],
    filters: [{ id: 'f', dialect: 'cel', filter_text: 'true' }],
    reply,
  });
  return (await Array.fromAsync(pages)).flatMap(({ records }) => records);
}

const cases = RANDOM_LOGS.flatMap((path) => ['records', 'headers'].map((reply) => [path, reply]));

test.each(cases)('%s gives the same %s in both encodings', async (path, reply) => {
  const types: unknown[] = [];
  const offering = (suffix) => async (url, init) => {
    const headers = { ...init.headers, accept: init.headers.accept.replace('+msgpack', suffix) };
    const response = await fetch(url, { ...init, headers });
    types.push(response.headers.get('content-type'));
    return response;
  };
  const records = await scan(path, reply, offering('+msgpack'));
  expect(records).toHaveLength(RANDOM_LOG_RECORDS);
  expect(records).toStrictEqual(await scan(path, reply, offering('+unknown')));
  expect(types).toEqual([RECORD_FRAMES_TYPE, 'application/x-ndjson']);
});

test.each([1, 2000])('a MessagePack stream that lacks its last %d bytes is an error', async (missing) => {
  async function cutting(url, init) {
    const response = await fetch(url, init);
    return new Response((await response.arrayBuffer()).slice(0, -missing), { headers: response.headers });
  }
  await expect(scan(RANDOM_LOGS[0], 'records', cutting)).rejects.toThrow(ConnectionError);
});
