/**
 * A service starts on the catalog and the columns that release 0.2.0 wrote, and its readers go on where they were.
 * The group `billing` has the filter `kind == 7`, and has done offset 7.
 */
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ask, serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { newFolder, removeFolders, writeOrders, writeUnder } from '../../support/scan/column-store.js';

const RELEASE = join(import.meta.dirname, '../../fixtures/release-0.2.0');
const TOKENS = JSON.parse(readFileSync(join(RELEASE, 'continuations.json'), 'utf8'));
const GROUP = { store: 'data', filters: [{ id: 'f', group: 'billing' }] };
let service: TestService;

async function read(request: object, start: unknown) {
  const place = { source: { stream: 'shop', topic: 'orders' }, partition_id: 0 };
  const body = JSON.stringify({ v: 1, ...place, reply: 'offsets', count: 2, start, ...request });
  return JSON.parse((await ask(service, { body })).text);
}

beforeAll(async () => {
  const root = newFolder();
  cpSync(RELEASE, root, { recursive: true });
  writeOrders(root, { segments: 2, records: 100 });
  writeUnder(root, 'lines.ndjson', Array.from({ length: 20_000 }, (_, n) => `{"kind":${n % 50}}\n`).join(''));
  service = await serviceWith({
    WINNOW_STORES_DATA: root,
    WINNOW_CATALOG_FILE: join(root, 'catalog.db'),
    WINNOW_COLUMNS_FOLDER: join(root, 'columns'),
    WINNOW_CONTINUATION_KEYS: 'a key of the second release',
  });
});

afterAll(async () => {
  await stopServices();
  removeFolders();
});

it('goes on after the stored offset', async () => {
  expect(await read(GROUP, 'next')).toMatchObject({ offsets: [57, 107] });
});

it('goes on at a continuation of version 3, which has the identity of the log', async () => {
  expect(Buffer.from(TOKENS.group, 'base64url')[0]).toBe(3);
  expect(await read(GROUP, { continue: TOKENS.group })).toMatchObject({ offsets: [57, 107] });
});

it('goes on at a continuation of version 4, deep in JSON lines', async () => {
  expect(Buffer.from(TOKENS.lines, 'base64url')[0]).toBe(4);
  const segments = [{ format: 'ndjson', store: 'data', path: 'lines.ndjson' }];
  const filters = [{ id: 'f', dialect: 'cel', filter_text: 'kind == 7' }];
  expect(await read({ segments, filters }, { continue: TOKENS.lines })).toMatchObject({ offsets: [19_057, 19_107] });
});

it('does not use the block of columns, which is a cache of that release', async () => {
  expect(JSON.parse((await ask(service, { method: 'GET', path: '/v1/index' })).text)).toMatchObject({ blocks: 0 });
  expect(await read(GROUP, 'first')).toMatchObject({ offsets: [7, 57] });
});
