/** The searches of 0.9.0 go on at their continuations, and older exports and blocks of columns do no harm. */
import { cpSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { usualPartitions } from '../../../src/search/by-key/partitioners.js';
import { fileNameOf } from '../../../src/engine/source/files/segment-name.js';
import { runHere } from '../../cli/run-here.js';
import { ask, serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { newFolder, ordersWith, removeFolders, writeOrders, writeUnder } from '../../support/scan/column-store.js';
import { ModelPartition } from '../../support/search/model-partition.js';
import { encodeIggySegment } from '../../support/segment/iggy-frames.js';

const START_US = 1_700_000_000_000_000;
/** A letter stands for a record with that key. */
const KEYS = { 'users-0': 'abacb', 'users-1': 'dbd', 'teams-0': 'xyx' };
let service: TestService;

function fileOf(release: string, name: string): string {
  return join(import.meta.dirname, `../../fixtures/release-${release}`, name);
}

/** Each follows the first match of its search. */
function continuationOf(name: string): string {
  return JSON.parse(readFileSync(fileOf('0.9.0', 'search-continuations.json'), 'utf8'))[name];
}

beforeAll(async () => {
  const root = newFolder();
  for (const release of ['0.3.0', '0.4.0', '0.5.0', '0.6.0', '0.7.0', '0.8.0', '0.9.0'])
    cpSync(fileOf(release, 'columns'), join(root, 'columns'), { recursive: true });
  writeOrders(root, { segments: 2, records: 100 });
  const late = [1, 2, 3, 90, 4, 91].map((us, offset) => ({
    offset,
    timestamp: BigInt(START_US + us),
    payload: Buffer.from('{}'),
  }));
  writeUnder(root, `shop/late/0/${fileNameOf(0)}`, encodeIggySegment(late));
  for (const [folder, keys] of Object.entries(KEYS)) {
    const records = keys
      .split('')
      .map((key, at) => ({ key, timeMs: 1000 + 10 * at + Number(folder.at(-1)), value: '{}' }));
    new ModelPartition().append(records).write(join(root, 'kafka', folder), 'kafka', 1);
  }
  // A search by key skips partitions only in a topic with over 64 records in each. Here each key has 3.
  const accounts = Array.from({ length: 8 }, () => new ModelPartition());
  for (let at = 0; at < 600; at++) {
    const key = `account-${at % 200}`;
    accounts[usualPartitions(Buffer.from(key), 8)[0]!]!.append([{ key, timeMs: 1000 + at, value: '{}' }]);
  }
  for (const [id, partition] of accounts.entries()) partition.write(join(root, `kafka/accounts-${id}`), 'kafka', 100);
  // Retention has taken the first 5 records.
  const trimmed = new ModelPartition();
  for (let at = 0; at < 7; at++) trimmed.append([{ timeMs: 2000 + at, value: '{}' }]);
  trimmed.write(join(root, 'kafka/trimmed-0'), 'kafka', 1);
  for (let offset = 0; offset < 5; offset++) rmSync(join(root, 'kafka/trimmed-0', fileNameOf(offset)));
  service = await serviceWith({
    WINNOW_STORES_DATA: root,
    WINNOW_STORES_KAFKA: join(root, 'kafka'),
    WINNOW_CATALOG_FILE: join(root, 'catalog.db'),
    WINNOW_COLUMNS_FOLDER: join(root, 'columns'),
    WINNOW_CONTINUATION_KEYS: 'a key of the ninth release',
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
  const records = frames.filter(({ frame }) => frame === 'record');
  const places = records.map((record) => `${record.topic ?? topic}-${record.partition}:${record.offset}`);
  return { offsets: records.map(({ offset }) => offset), places, last: frames.at(-1) };
}

it.each([
  ['oldest', [57, 107, 157]],
  ['newest', [107, 57, 7]],
])('goes on with a search of 0.9.0 from the %s record', async (order, offsets) => {
  const continuation = continuationOf(order);
  const found = await search('orders', { filter_text: 'kind == 7', order, continuation });
  expect(found).toMatchObject({ offsets, last: { frame: 'end', is_complete: true } });
});

it.each([
  ['oldest', [1, 2, 4]],
  ['newest', [2, 1, 0]],
])('looks past the `until` of a search of 0.9.0 from the %s record', async (order, offsets) => {
  const [until, continuation] = [{ timestamp: START_US + 50 }, continuationOf(`${order} with until`)];
  expect(await search('late', { filter_text: 'true', order, until, continuation })).toMatchObject({
    offsets,
    last: { is_complete: true },
  });
});

it.each([
  ['oldest', [1, 2, 4]],
  ['newest', [2, 1, 0]],
])('goes on with a search of 0.9.0 with `read_to_end` from the %s record', async (order, offsets) => {
  const continuation = continuationOf(`${order} with until, to the end`);
  const members = { filter_text: 'true', order, until: { timestamp: START_US + 50 }, read_to_end: true, continuation };
  expect(await search('late', members)).toMatchObject({ offsets, last: { is_complete: true } });
});

const ONE = { source: { stream: 'kafka', topic: 'users' } };
const BOTH = { source: { stream: 'kafka' }, topics: ['users', 'teams'] };
/** The key `b` is in two partitions, and its older record at `users-1:1` no longer comes. */
const SPLIT_KEY = { is_complete: true };

describe('0.9.0 with `latest` or several topics', () => {
  it.each([
    ['latest', { ...ONE, latest: true }, 'users-0:2 users-1:2 users-0:3 users-0:4', SPLIT_KEY],
    ['topics', { ...BOTH, limit: 4 }, 'users-0:0 users-1:0 teams-0:1 users-0:1', { stop: 'limit' }],
    ['latest of topics', { ...BOTH, latest: true }, 'teams-0:2 users-0:2 users-1:2 users-0:3 users-0:4', SPLIT_KEY],
  ])('goes on with its search for %s', async (name, members, places, last) => {
    const continuation = continuationOf(name);
    const found = await search('users', { store: 'kafka', filter_text: 'true', continuation, ...members });
    expect(found).toMatchObject({ places: places.split(' '), last });
  });
});

/** These continuations also hold the partitions that the key has chosen, and what retention had taken. */
describe('0.9.0 with `key` or `since`', () => {
  it.each([
    ['key', 'accounts', { key: 'account-7' }, 'accounts-3:28 accounts-3:55', undefined],
    ['key in a small topic', 'users', { key: 'b' }, 'users-1:1 users-0:4', undefined],
    ['deleted records', 'trimmed', { order: 'newest', since: { timestamp: 1e6 } }, 'trimmed-0:5', 'records_deleted'],
  ])('goes on with its search for %s, and keeps its warning', async (name, topic, members, places, reason) => {
    const place = { store: 'kafka', source: { stream: 'kafka', topic }, continuation: continuationOf(name) };
    const found = await search(topic, { ...place, filter_text: 'true', ...members });
    expect(found).toMatchObject({ places: places.split(' '), last: { stop: 'end_of_range' } });
    expect(found.last.warnings).toEqual(reason && [expect.objectContaining({ reason })]);
  });
});

/** With both `key` and `latest`, the search had ended at its only match, and that match must not come again. */
it.each([
  ['key, newest first', 'accounts', { key: 'account-7', order: 'newest' }, [28, 1]],
  ['key with until', 'accounts', { key: 'account-7', until: { timestamp: 1_300_000 } }, [28]],
  ['latest of a key', 'accounts', { key: 'account-7', latest: true }, []],
  ['latest of a key in two partitions', 'users', { key: 'b', latest: true }, []],
  ['latest, newest first', 'teams', { latest: true, order: 'newest' }, [1]],
  ['latest with until', 'teams', { latest: true, until: { timestamp: 1_015_000 } }, [1]],
])('goes on with the search of 0.9.0 for %s', async (name, topic, members, offsets) => {
  const place = { store: 'kafka', source: { stream: 'kafka', topic }, continuation: continuationOf(name) };
  const found = await search(topic, { ...place, filter_text: 'true', ...members });
  expect(found).toMatchObject({ offsets, last: { stop: 'end_of_range' } });
});

it('applies the exported file, and exports the same again', async () => {
  const file = fileOf('0.3.0', 'filters.toml');
  const address = ['--address', `http://127.0.0.1:${service.port}`];
  expect(await runHere(['apply', file, '--yes', ...address])).toMatchObject({ code: 0 });
  expect((await runHere(['export', ...address])).out).toBe(readFileSync(file, 'utf8'));
});

it('scans correctly with the blocks of columns in its folder', async () => {
  const body = JSON.stringify({ ...ordersWith('kind', 7), reply: 'offsets', start: 'first' });
  expect(JSON.parse((await ask(service, { body })).text)).toMatchObject({ offsets: [7, 57, 107, 157] });
});
