/** What release 0.3.0 wrote still works: continuations of searches, the file of `winnow export`, and a block of columns. */
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { runHere } from '../cli/run-here.js';
import { ask, serviceWith, stopServices, type TestService } from '../support/http-service.js';
import { newFolder, ordersWith, removeFolders, writeOrders } from '../support/scan/column-store.js';

const RELEASE = join(import.meta.dirname, '../fixtures/release-0.3.0');
/** Each follows the first match of `kind == 7` in its order. */
const CONTINUATIONS = JSON.parse(readFileSync(join(RELEASE, 'search-continuations.json'), 'utf8'));
let service: TestService;

beforeAll(async () => {
  const root = newFolder();
  cpSync(join(RELEASE, 'columns'), join(root, 'columns'), { recursive: true });
  writeOrders(root, { segments: 2, records: 100 });
  service = await serviceWith({
    WINNOW_STORES_DATA: root,
    WINNOW_CATALOG_FILE: join(root, 'catalog.db'),
    WINNOW_COLUMNS_FOLDER: join(root, 'columns'),
    WINNOW_CONTINUATION_KEYS: 'a key of the third release',
  });
});

afterAll(async () => {
  await stopServices();
  removeFolders();
});

it.each([
  ['oldest', [57, 107, 157]],
  ['newest', [107, 57, 7]],
])('goes on with a search from the %s record', async (order, offsets) => {
  const place = { source: { stream: 'shop', topic: 'orders' }, store: 'data' };
  const request = { ...place, dialect: 'cel', filter_text: 'kind == 7', order, continuation: CONTINUATIONS[order] };
  const { text } = await ask(service, { path: '/v1/search', body: JSON.stringify(request) });
  const frames = text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  expect(frames.filter(({ frame }) => frame === 'record').map(({ offset }) => offset)).toEqual(offsets);
  expect(frames.at(-1)).toMatchObject({ frame: 'end', is_complete: true });
});

it('applies the exported file, and exports the same again', async () => {
  const file = join(RELEASE, 'filters.toml');
  const address = ['--address', `http://127.0.0.1:${service.port}`];
  expect(await runHere(['apply', file, '--yes', ...address])).toMatchObject({ code: 0 });
  expect((await runHere(['export', ...address])).out).toBe(readFileSync(file, 'utf8'));
});

it('scans correctly with the block of columns in its folder', async () => {
  const body = JSON.stringify({ ...ordersWith('kind', 7), reply: 'offsets', start: 'first' });
  expect(JSON.parse((await ask(service, { body })).text)).toMatchObject({ offsets: [7, 57, 107, 157] });
});
