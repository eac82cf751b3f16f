/**
 * Consuming a group over HTTP (docs/contract/catalog.md §3, §4, §5), with a real catalog and a partition in a store: configure, read,
 * acknowledge, go on; what consumers may read, and what they are told when they may not.
 */
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { encodeIggySegment } from '../../../support/segment/iggy-frames.js';
import { newCatalog } from '../../../support/catalog/catalog.js';
import { ask, framesOfText, serviceWith, stopServices, type TestService } from '../../../support/http-service.js';

const KEYS = {
  operator:
    'scan admin stream:*/* store:data/* filter:read:*/*/* filter:admin:*/*/* filter:write:*/*/* filter:delete:*/*/* ' +
    'offset:store:*/*/*',
  consumer: 'source:read:s/t/g offset:store:s/t/g',
  inline: 'scan stream:s/*',
};
const filterOn = (field: string): object => ({ v: 1, evaluator_version: 1, expr: { present: field }, codec: 'json' });

let folder: string;
let remove: () => Promise<void>;
/** Two services on one catalog. */
let service: TestService;
let other: TestService;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'winnow-reads-'));
  mkdirSync(join(folder, 's/t/0'), { recursive: true });
  const records = ['{"a":1}', '{"b":1}', '{"a":2}', '{"b":2}'].map((text, offset) => ({
    offset,
    payload: Buffer.from(text),
  }));
  writeFileSync(join(folder, 's/t/0/00000000000000000000.log'), encodeIggySegment(records.slice(0, 2)));
  writeFileSync(join(folder, 's/t/0/00000000000000000002.log'), encodeIggySegment(records.slice(2)));
  const opened = await newCatalog();
  remove = opened.remove;
  const keys = Object.entries(KEYS).map(([name, grants]) => {
    return `${name} sha256:${createHash('sha256').update(name).digest('hex')} ${grants}`;
  });
  const env = {
    WINNOW_STORES_DATA: folder,
    WINNOW_AUTH_KEYS: keys.join(','),
    WINNOW_CONTINUATION_KEYS: 'a'.repeat(16),
  };
  service = await serviceWith(env, { catalog: opened.catalog });
  other = await serviceWith(env, { catalog: opened.catalog });
});
afterAll(async () => {
  await stopServices();
  await remove();
  rmSync(folder, { recursive: true });
});

async function call(
  method: string,
  path: string,
  body: object = {},
  key: keyof typeof KEYS = 'operator',
  at = service,
) {
  const headers = { authorization: `Bearer ${key}`, accept: 'application/json' };
  const reply = await ask(at, { method, path, headers, body: JSON.stringify(body) });
  return { ...reply, json: JSON.parse(reply.text) };
}

function read(entry: object, more: object = {}, key: keyof typeof KEYS = 'operator', at = service) {
  const source = { stream: 's', topic: 't' };
  const filters = [{ id: 'f', ...entry }];
  return call(
    'POST',
    '/v1/scan',
    { v: 1, source, partition_id: 0, store: 'data', filters, reply: 'offsets', ...more },
    key,
    at,
  );
}

/** Creates a group of s/t, with a filter if one is given; the outcome of the last change. */
async function group(name: string, filter?: object) {
  const path = `/v1/groups/s/t/${name}`;
  const created = await call('PUT', path);
  if (filter === undefined) return created.json;
  const configured = await call('PUT', `${path}/filter`, { filter });
  expect(configured.status, configured.text).toBe(200);
  return configured.json;
}

describe('a consumer group', () => {
  it('is read, acknowledged and read on, by nothing but its name', async () => {
    await group('g', filterOn('a'));
    const first = await read({ group: 'g', start: 'next' }, { count: 1 }, 'consumer');
    expect(first.json, first.text).toMatchObject({ offsets: [0], policy: { mode: 'filtered', revision: 1 } });
    const { policy, generation, safe_ack_offset: offset } = first.json;
    const { mode, digest, group_id, policy_generation } = policy;
    const ack = { partition_id: 0, offset, generation, mode, digest, group_id, policy_generation };
    expect((await call('POST', '/v1/groups/s/t/g/acks', ack)).status).toBe(200);
    const second = await read({ group: 'g', start: 'next' }, {}, 'consumer');
    expect(second.json).toMatchObject({ offsets: [2], examined: 3, stop: 'end_of_visible' });
  });

  it('goes on with a replaced filter, and never from a page of the old one', async () => {
    const put = (query: string, field: string) =>
      call('PUT', `/v1/groups/s/t/swapped/filter?${query}`, { filter: filterOn(field) });
    const from = async (start: unknown, more = {}) => (await read({ group: 'swapped', start }, more)).json;
    await put('create=true', 'a');
    const { continuation } = await from('next', { count: 1 });
    expect(await from({ continue: continuation })).toMatchObject({ offsets: [2] });
    await put('replace=true', 'b');
    expect(await from('next')).toMatchObject({ offsets: [1, 3] });
    expect(await from({ continue: continuation })).toMatchObject({ code: 'conflict' });
    await put('replace=true', 'a');
    expect(await from({ continue: continuation })).toMatchObject({ code: 'conflict' });
  });

  it('without a filter is read whole', async () => {
    await group('whole');
    const page = await read({ group: 'whole' });
    expect(page.json).toMatchObject({ offsets: [0, 1, 2, 3], policy: { mode: 'unfiltered' } });
  });

  it('keeps running a filter that was archived, which nobody can name any more', async () => {
    const { result } = await group('archived', filterOn('b'));
    const { filter_id, revision } = result.binding;
    expect((await read({ revision: { filter_id, revision } })).json).toMatchObject({ offsets: [1, 3] });
    expect((await call('PATCH', `/v1/filters/${filter_id}`, { state: 'archived' })).status).toBe(200);
    expect((await read({ group: 'archived' })).json).toMatchObject({ offsets: [1, 3] });
    expect((await read({ revision: { filter_id, revision } })).json).toMatchObject({ code: 'conflict' });
  });

  it('is refused while its revision is paused, and read again afterwards', async () => {
    const { result } = await group('paused', filterOn('b'));
    const state = `/v1/filters/${result.binding.filter_id}/revisions/1/state`;
    await read({ group: 'paused' });
    await call('PUT', state, { enabled: false });
    const refused = await read({ group: 'paused' });
    expect(refused.json).toMatchObject({ code: 'revision_disabled', retryable: true, field: '/filters/0/group' });
    expect(refused.headers['retry-after']).toBeDefined();
    await call('PUT', state, { enabled: true });
    expect((await read({ group: 'paused' })).json).toMatchObject({ offsets: [1, 3] });
  });

  it('that is configured through one service is read through another as it is now', async () => {
    await group('shared');
    const reads = () => read({ group: 'shared' }, {}, 'operator', other);
    expect((await reads()).json.policy.mode).toBe('unfiltered');
    const { catalog_position: position } = await group('shared', filterOn('a'));
    expect((await reads()).json).toMatchObject({ offsets: [0, 2], policy: { mode: 'filtered' } });
    const fresh = await read({ group: 'shared' }, { min_catalog_position: position }, 'operator', other);
    expect(fresh.json.offsets).toEqual([0, 2]);
    const early = await read({ group: 'shared' }, { min_catalog_position: position + 1 }, 'operator', other);
    expect(early.json).toMatchObject({ code: 'catalog_unavailable', field: '/min_catalog_position', retryable: true });
    const { text } = await ask(other, {
      method: 'GET',
      path: '/metrics',
      headers: { authorization: 'Bearer operator' },
    });
    expect(text).toContain('winnow_policies_total{mode="filtered",from="cache"} 1\n');
    // Two policies, and the stored offset that each of the three reads checks against the log.
    expect(text).toContain('winnow_catalog_reads_total{kind="lookup",outcome="ok"} 5\n');
  });
});

describe('whoever may only consume a group', () => {
  const segments = [{ format: 'iggy', store: 'data', path: 's/t/0/00000000000000000000.log' }];
  const REFUSED: readonly [string, object, object?][] = [
    ['another group', { group: 'whole' }],
    ['a filter of its own', { filter: filterOn('a') }],
    ['a revision', { revision: { filter_id: 1, revision: 1 } }],
    ['a segment by its path', { group: 'g' }, { store: undefined, segments }],
    ['another topic', { group: 'g' }, { source: { stream: 's', topic: 'u' } }],
  ];
  it.each(REFUSED)('may not read by %s', async (_, entry, more) => {
    expect((await read(entry, more, 'consumer')).json).toMatchObject({ status: 403, code: 'forbidden' });
  });
});

it('a caller without a store reads no partition in one, also not by a group', async () => {
  expect((await read({ group: 'g' }, {}, 'inline')).json).toMatchObject({ code: 'forbidden', field: '/store' });
});

it('groups and filters that are sent go in one stream', async () => {
  const source = { stream: 's', topic: 't' };
  const filters = [
    { id: 'group', group: 'g' },
    { id: 'sent', filter: filterOn('b') },
  ];
  const { text } = await ask(service, {
    headers: { authorization: 'Bearer operator', accept: 'application/x-ndjson' },
    body: JSON.stringify({ v: 1, source, partition_id: 0, store: 'data', filters, reply: 'offsets' }),
  });
  const frames = framesOfText(text);
  expect(frames[0]).toMatchObject({ filters: [{ policy: { mode: 'filtered' } }, { policy: { dialect: 'laser' } }] });
  // A slice that ends early sends the first match on a page of its own.
  const offsetsOf = (id: string) => frames.flatMap((frame) => (frame['id'] === id ? frame['offsets'] : []));
  expect([offsetsOf('group'), offsetsOf('sent')]).toEqual([
    [0, 2],
    [1, 3],
  ]);
});
