/**
 * The service opens the catalog that its configuration names, and closes it (docs/operating/catalog-and-backups.md).
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { checkCatalog } from '../../../../src/server/catalog/backup.js';
import { ask, serviceWith, stopServices } from '../../../support/http-service.js';

let folder: string;
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'winnow-place-'));
});
afterEach(stopServices);
afterAll(() => rmSync(folder, { recursive: true }));

const GROUP = '/v1/groups/orders/new/billing';

it('keeps groups from one run of the service to the next, and logs the path of a new catalog', async () => {
  const file = join(folder, 'catalog.db');
  const first = await serviceWith({ WINNOW_CATALOG_FILE: file });
  const body = JSON.stringify({ source_generation: '1', operation_id: '7' });
  const made = await ask(first, { method: 'PUT', path: GROUP, body });
  expect([made.status, made.text]).toEqual([200, expect.stringContaining('"group":"billing"')]);
  await stopServices();

  const second = await serviceWith({ WINNOW_CATALOG_FILE: file });
  const news = [first, second].map(({ lines }) => lines.filter(({ message }) => message.includes('catalog is new')));
  expect(news).toMatchObject([[{ file }], []]);
  expect((await ask(second, { method: 'GET', path: GROUP })).status).toBe(200);
  await stopServices();
  expect(await checkCatalog({ file, url: '' })).toEqual([]);
});

it('answers unsupported without a catalog', async () => {
  const { status, text } = await ask(await serviceWith(), { method: 'GET', path: GROUP });
  expect([status, JSON.parse(text)]).toEqual([501, expect.objectContaining({ code: 'unsupported' })]);
});

it('does not start with a file that is no catalog', async () => {
  const file = join(folder, 'letter');
  writeFileSync(file, 'Dear catalog, '.repeat(1000));
  await expect(serviceWith({ WINNOW_CATALOG_FILE: file })).rejects.toMatchObject({ code: 'catalog_unavailable' });
});
