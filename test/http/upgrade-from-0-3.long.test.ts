/** What release 0.3.0 wrote still works: continuations of searches, the file of `winnow export`, and a block of columns. */
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { fileNameOf } from '../../src/source/files/segment-name.js';
import { runHere } from '../cli/run-here.js';
import { ask, serviceWith, stopServices, type TestService } from '../support/http-service.js';
import { newFolder, ordersWith, removeFolders, writeOrders, writeUnder } from '../support/scan/column-store.js';
import { encodeIggySegment } from '../support/segment/iggy-frames.js';

const RELEASE = join(import.meta.dirname, '../fixtures/release-0.3.0');
/** Each follows the first match in its order. */
const CONTINUATIONS = JSON.parse(readFileSync(join(RELEASE, 'search-continuations.json'), 'utf8'));
const START_US = 1_700_000_000_000_000;
let service: TestService;

beforeAll(async () => {
  const root = newFolder();
  cpSync(join(RELEASE, 'columns'), join(root, 'columns'), { recursive: true });
  writeOrders(root, { segments: 2, records: 100 });
  const late = [1, 2, 3, 90, 4, 91].map((us, offset) => ({
    offset,
    timestamp: BigInt(START_US + us),
    payload: Buffer.from('{}'),
  }));
  writeUnder(root, `shop/late/0/${fileNameOf(0)}`, encodeIggySegment(late));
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

async function search(topic: string, members: object) {
  const request = { source: { stream: 'shop', topic }, store: 'data', dialect: 'cel', ...members };
  const { text } = await ask(service, { path: '/v1/search', body: JSON.stringify(request) });
  const frames = text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  return { offsets: frames.filter(({ frame }) => frame === 'record').map(({ offset }) => offset), last: frames.at(-1) };
}

it.each([
  ['oldest', [57, 107, 157]],
  ['newest', [107, 57, 7]],
])('goes on with a search from the %s record', async (order, offsets) => {
  const found = await search('orders', { filter_text: 'kind == 7', order, continuation: CONTINUATIONS[order] });
  expect(found).toMatchObject({ offsets, last: { frame: 'end', is_complete: true } });
});

it.each([
  ['oldest', [1, 2, 4], { is_complete: true }],
  ['newest', [1, 0], { is_complete: false, partitions: [{ unread: { start: 3, end: 6 } }] }],
])('looks past the `until` of a search from the %s record', async (order, offsets, last) => {
  const [until, continuation] = [{ timestamp: START_US + 50 }, CONTINUATIONS[`${order} with until`]];
  expect(await search('late', { filter_text: 'true', order, until, continuation })).toMatchObject({ offsets, last });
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
