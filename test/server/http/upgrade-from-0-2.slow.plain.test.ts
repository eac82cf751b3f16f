/**
 * A service starts on the catalog and the columns that release 0.2.0 wrote, and its readers go on where they were.
 * The group `billing` has the filter `kind == 7`, and has done offset 7.
 */
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ask, serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { newFolder, removeFolders, writeOrders } from '../../support/scan/column-store.js';

const RELEASE = join(import.meta.dirname, '../../fixtures/release-0.2.0');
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
  service = await serviceWith({
    WINNOW_STORES_DATA: root,
    WINNOW_CATALOG_FILE: join(root, 'catalog.db'),
    WINNOW_COLUMNS_FOLDER: join(root, 'columns'),
  });
});

afterAll(async () => {
  await stopServices();
  removeFolders();
});

it('goes on after the stored offset', async () => {
  expect(await read(GROUP, 'next')).toMatchObject({ offsets: [57, 107] });
});

it('does not use the block of columns, which is a cache of that release', async () => {
  expect(JSON.parse((await ask(service, { method: 'GET', path: '/v1/index' })).text)).toMatchObject({ blocks: 0 });
  expect(await read(GROUP, 'first')).toMatchObject({ offsets: [7, 57] });
});
