/** Keys that are replaced while the service runs: what is taken back is refused at once, also to what it has begun. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { readApiKeys, type ApiKey } from '../../../../src/config/grant.js';
import { newCatalog } from '../../../support/catalog/catalog.js';
import { ask, framesOfText, open, serviceWith, stopServices, type TestService } from '../../../support/http-service.js';

const GROUP = '/v1/groups/s/t/g';
const hashOf = (key: string): string => `sha256:${createHash('sha256').update(key).digest('hex')}`;
const entry = (name: string, grants: string): string => `${name} ${hashOf(name)} ${grants}`;
const ADMIN = entry('admin', 'filter:admin:s/t/*');
const READER = entry('reader', 'source:read:s/t/g');

let service: TestService;
let remove: () => Promise<void>;

beforeAll(async () => {
  const opened = await newCatalog();
  remove = opened.remove;
  service = await serviceWith(
    { WINNOW_AUTH_KEYS: [ADMIN, READER].join(','), WINNOW_SLICE_RECORDS_MAX: '1' },
    { catalog: opened.catalog },
  );
  await as('admin', 'PUT', GROUP);
});
afterAll(async () => {
  await stopServices();
  await remove();
});

async function as(key: string, method: string, path: string): Promise<number> {
  return (await ask(service, { method, path, headers: { authorization: `Bearer ${key}` } })).status;
}

function renew(...entries: readonly string[]): void {
  service.renewKeys(readApiKeys(entries) as readonly ApiKey[]);
}

it('a key, or one of its permissions, opens what it opens now', async () => {
  expect(await as('reader', 'GET', GROUP)).toBe(200);
  renew(ADMIN, entry('reader', 'source:read:s/t/other'));
  expect(await as('reader', 'GET', GROUP)).toBe(403);
  renew(ADMIN);
  expect(await as('reader', 'GET', GROUP)).toBe(401);
  renew();
  expect(await as('admin', 'GET', GROUP)).toBe(401);
  renew(ADMIN, READER);
  expect(await as('reader', 'GET', GROUP)).toBe(200);
});

it('a scan by a group ends with forbidden before the next slice, and without a part of a page', async () => {
  const records = Array.from({ length: 50_000 }, (_, a) => JSON.stringify({ a })).join('\n');
  const request = open(service, { headers: { authorization: 'Bearer reader', accept: 'application/x-ndjson' } });
  request.end(
    JSON.stringify({
      v: 1,
      source: { stream: 's', topic: 't' },
      partition_id: 0,
      segments: [{ format: 'ndjson', bytes: Buffer.from(`${records}\n`).toString('base64') }],
      filters: [{ id: 'f', group: 'g' }],
      pages: 0,
      count: 10,
      reply: 'offsets',
    }),
  );
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  renew(ADMIN);
  let text = '';
  for await (const chunk of response) text += String(chunk);
  const frames = framesOfText(text);
  expect(frames.at(-1)).toMatchObject({ frame: 'error', problem: { code: 'forbidden', status: 403 } });
  const pages = frames.filter(({ frame }) => frame === 'page');
  expect(pages.length).toBeLessThan(5_000);
  for (const page of pages) if (page['stop'] === 'filled') expect(page['offsets']).toHaveLength(10);
});

it('a service that was started without keys takes none later', async () => {
  const anybody = await serviceWith();
  expect(() => anybody.renewKeys(readApiKeys([ADMIN]) as readonly ApiKey[])).toThrow('Restart it');
});
