/** Consumer groups over HTTP: their filter, its test and preview, stored offsets, and the fences of acknowledgments. */
import { resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { restoreCatalog } from '../../../../src/server/catalog/backup.js';
import { openCatalog } from '../../../../src/server/catalog/open-catalog.js';
import { DEFAULT_SETTINGS } from '../../../../src/server/catalog/settings.js';
import { sqliteDatabases } from '../../../support/catalog/databases.js';
import { newCatalog } from '../../../support/catalog/catalog.js';
import { ask, serviceWith, stopServices, type Reply, type TestService } from '../../../support/http-service.js';

const filterOn = (field: string): object => ({ v: 1, evaluator_version: 1, expr: { present: field }, codec: 'json' });

const { create: newFile } = sqliteDatabases();

let service: TestService;
let remove: () => Promise<void>;

beforeAll(async () => {
  const opened = await newCatalog();
  remove = opened.remove;
  service = await serviceWith({}, { catalog: opened.catalog });
});
afterAll(async () => {
  await stopServices();
  await remove();
});

type Answer = Reply & { readonly json: any };

async function call(
  method: string,
  path: string,
  body?: object,
  headers: Record<string, string> = {},
): Promise<Answer> {
  const given = body === undefined ? {} : { body: JSON.stringify(body) };
  const reply = await ask(service, { method, path, headers, ...given });
  return { ...reply, text: reply.text, json: reply.text === '' ? undefined : JSON.parse(reply.text) };
}

/** Creates a group and returns its path. */
async function group(name: string, body?: object): Promise<string> {
  const path = `/v1/groups/orbit/changes/${encodeURIComponent(name)}`;
  const { status, text } = await call('PUT', path, body);
  expect(status, text).toBe(200);
  return path;
}

describe('a group', () => {
  it('is stated, shown and deleted, whatever its name', async () => {
    const name = 'Früh/spät 100%*';
    const path = await group(name);
    const { json, headers } = await call('GET', path);
    expect(json).toMatchObject({ stream: 'orbit', topic: 'changes', group: name, identity: { source_generation: '' } });
    expect(headers.etag).toBe(`"${json.changed_at}"`);
    expect((await call('GET', path, undefined, { 'if-none-match': headers.etag! })).status).toBe(304);
    expect((await call('DELETE', path)).json).toMatchObject({ status: 'applied', result: { group: name } });
    expect((await call('GET', path)).json).toMatchObject({ code: 'not_found' });
  });

  it('keeps the identity that its broker gives it', async () => {
    const path = await group('broker', { source_generation: 'g7', group_id: 4711 });
    const identity = { source_generation: 'g7', group_id: 4711 };
    expect((await call('GET', path)).json.identity).toEqual(identity);
    const other = await call('DELETE', path, { expected_identity: { ...identity, group_id: 4712 } });
    expect(other.json.code).toMatch(/^(conflict|not_found)$/);
    expect((await call('DELETE', path, { expected_identity: identity })).status).toBe(200);
  });

  it('is found by its id, which only one of a topic may have', async () => {
    const path = await group('by-id', { group_id: 9_007_199_254_740_991 });
    const found = (id: number | string) => call('GET', `/v1/groups/orbit/changes/by-id/${id}`);
    expect((await found(9_007_199_254_740_991)).json).toEqual((await call('GET', path)).json);
    expect((await call('GET', `${path}/offsets`)).json).toEqual({ offsets: [] });
    expect((await found(4_000_000)).json).toMatchObject({ code: 'not_found' });
    expect((await found('9999999999999999')).status).toBe(404);
    expect((await call('GET', '/v1/groups/orbit/other/by-id/9007199254740991')).status).toBe(404);
    await group('twin', { group_id: 9_007_199_254_740_991 });
    expect((await found(9_007_199_254_740_991)).json).toMatchObject({ code: 'conflict' });
    // An id goes with its group.
    await call('DELETE', path);
    expect((await found(9_007_199_254_740_991)).json).toMatchObject({ group: 'twin' });
  });

  it.each(['x'.repeat(256), 'é'.repeat(128)])('is refused with a name over 255 bytes', async (name) => {
    const { status, json } = await call('PUT', `/v1/groups/a/b/${encodeURIComponent(name)}`);
    expect([status, json.code, json.limit, json.given]).toEqual([400, 'invalid_request', 255, 256]);
  });
});

it.each(['x'.repeat(2_000), 'a%00', '%ff'])('a name that no group can have is refused: %s', async (name) => {
  const { status, json } = await call('GET', `/v1/groups/a/b/${name}`);
  expect([status, json.code]).toEqual([400, 'invalid_request']);
});

describe('the filter of a group', () => {
  it('is configured, shown, revised, released and deleted', async () => {
    const path = await group('life');
    expect((await call('GET', `${path}/filter`)).json).toMatchObject({ code: 'not_found' });
    const configured = await call('PUT', `${path}/filter`, { filter: filterOn('a') });
    const { binding } = configured.json.result;
    expect(configured.json.result).toMatchObject({ group: 'life', policy_generation: 2 });
    const shown = await call('GET', `${path}/filter`);
    expect(shown.json).toMatchObject({
      binding,
      filter: { id: binding.filter_id, owner: { stream: 'orbit', topic: 'changes', group: 'life' } },
      revision: { revision: 1, digest: binding.digest },
    });
    const revised = await call('POST', `${path}/filter/revise`, { expected_revision: 1, filter: filterOn('b') });
    expect(revised.json.result).toMatchObject({ filter_id: binding.filter_id, revision: 2 });
    // The draft changes nothing of what runs.
    expect((await call('GET', `${path}/filter`)).json.revision.revision).toBe(1);
    expect((await call('DELETE', `${path}/filter?release=true`)).json.result.binding).toBeUndefined();
    const released = await call('GET', `${path}/filter`);
    expect(released.json).toMatchObject({ filter: { id: binding.filter_id }, revision: { revision: 2 } });
    expect(released.json.binding).toBeUndefined();
    expect((await call('DELETE', `${path}/filter`)).status).toBe(200);
    expect((await call('GET', `${path}/filter`)).status).toBe(404);
  });

  it('is revised once, also if the group has given it up meanwhile', async () => {
    const path = await group('revised');
    await call('PUT', `${path}/filter`, { filter: filterOn('a') });
    const revise = (field: string): Promise<Answer> =>
      call('POST', `${path}/filter/revise`, { expected_revision: 1, filter: filterOn(field), operation_id: '601' });
    const headers = { 'if-match': (await call('GET', `${path}/filter`)).headers.etag! };
    const first = await revise('b');
    expect(first.json).toMatchObject({ status: 'applied', result: { revision: 2 } });
    const late = { expected_revision: 2, filter: filterOn('c') };
    expect((await call('POST', `${path}/filter/revise`, late, headers)).json).toMatchObject({ code: 'conflict' });
    const now = { 'if-match': (await call('GET', `${path}/filter`)).headers.etag! };
    expect((await call('POST', `${path}/filter/revise`, late, now)).status).toBe(200);
    expect((await revise('c')).json).toMatchObject({ code: 'conflict', field: '/operation_id' });
    await call('DELETE', `${path}/filter`);
    expect((await revise('b')).json).toEqual(first.json);
  });

  it('may be a saved one', async () => {
    const saved = await call('POST', '/v1/filters', { name: 'shared', filter: filterOn('a') });
    const path = await group('sharing');
    const use = { filter_id: saved.json.result.id, revision: 1 };
    expect((await call('PUT', `${path}/filter`, use)).json.result.binding).toMatchObject(use);
    expect((await call('GET', `${path}/filter`)).json.filter).toEqual(saved.json.result);
  });

  it('goes over to another revision of the same selection only when told', async () => {
    const filters = ['first', 'second'].map((name) => ({ name: `moving-${name}`, filter: filterOn('a') }));
    const [first, second] = [
      await call('POST', '/v1/filters', filters[0]),
      await call('POST', '/v1/filters', filters[1]),
    ];
    const useOf = ({ json }: Answer) => ({ filter_id: json.result.id, revision: 1 });
    const path = await group('moving');
    await call('PUT', `${path}/filter`, useOf(first));
    const bound = async (use: object) => (await call('PUT', `${path}/filter`, use)).json.result;
    expect(await bound(useOf(second))).toMatchObject({ policy_generation: 2, binding: useOf(first) });
    const moved = await bound({ ...useOf(second), rebind: true });
    expect(moved).toMatchObject({ policy_generation: 3, binding: useOf(second) });
    expect(await bound({ ...useOf(second), rebind: true })).toEqual(moved);
    const other = await call('POST', '/v1/filters', { name: 'moving-other', filter: filterOn('b') });
    const refused = await call('PUT', `${path}/filter`, { ...useOf(other), rebind: true });
    expect([refused.status, refused.json.code]).toEqual([409, 'conflict']);
  });

  it.each([
    ['', { filter: filterOn('a'), source_generation: 'g' }, '/source_generation'],
    ['?create=true', { filter_id: 1, revision: 1, rebind: true }, '/rebind'],
    ['?create=true', { filter_text: 'mode ==', dialect: 'cel' }, undefined],
    ['?create=true&replace=yes', { filter: filterOn('a') }, undefined],
  ])('is refused at %j with %j, and no group is left', async (query, body, field) => {
    const path = '/v1/groups/orbit/changes/never';
    expect((await call('PUT', `${path}/filter${query}`, body)).json).toMatchObject({
      code: 'invalid_request',
      ...(field && { field }),
    });
    expect((await call('GET', path)).status).toBe(404);
  });

  it('has the outcome that release 0.2.0 stored, on a retry with the flags off', async () => {
    const place = { file: newFile(), url: '' };
    await restoreCatalog(place, resolve(import.meta.dirname, '../../../fixtures/release-0.2.0/catalog-backup.jsonl'));
    const catalog = (await openCatalog({ ...place, ...DEFAULT_SETTINGS }))!;
    onTestFinished(() => catalog.close());
    const body = { dialect: 'cel', filter_text: 'kind == 7', operation_id: '197678619788575532312033378126581362931' };
    const path = '/v1/groups/shop/orders/billing/filter?replace=false&create=false';
    const { text } = await ask(await serviceWith({}, { catalog }), { method: 'PUT', path, body: JSON.stringify(body) });
    expect(JSON.parse(text)).toMatchObject({ status: 'applied', catalog_position: 2 });
  });

  it('is another one only with replace', async () => {
    const path = await group('settled');
    const first = await call('PUT', `${path}/filter`, { filter: filterOn('a') });
    const same = await call('PUT', `${path}/filter`, { filter: filterOn('a') });
    expect(same.json.result).toEqual(first.json.result);
    const other = await call('PUT', `${path}/filter`, { filter: filterOn('b') });
    expect([other.status, other.json.code]).toEqual([409, 'conflict']);
    const replaced = await call('PUT', `${path}/filter?replace=true`, { filter: filterOn('b') });
    expect(replaced.json.result).toMatchObject({ policy_generation: 3, binding: { revision: 2 } });
  });

  it('is released only where it is the expected one, if one is', async () => {
    const path = await group('expected');
    const { json } = await call('PUT', `${path}/filter`, { filter: filterOn('a') });
    const release = (expected_digest: string): Promise<Answer> =>
      call('DELETE', `${path}/filter?release=true`, { expected_digest });
    expect((await release('0'.repeat(64))).json).toMatchObject({ code: 'conflict', field: '/expected_digest' });
    expect((await release(json.result.binding.digest.toUpperCase())).status).toBe(200);
  });

  it('is not changed over what somebody else has done meanwhile', async () => {
    const path = await group('contested');
    await call('PUT', `${path}/filter`, { filter: filterOn('a') });
    const headers = { 'if-match': (await call('GET', `${path}/filter`)).headers.etag! };
    await call('DELETE', `${path}/filter?release=true`);
    await call('PUT', `${path}/filter`, { filter: filterOn('a') });
    expect((await call('DELETE', `${path}/filter`, undefined, headers)).json).toMatchObject({ code: 'conflict' });
  });

  it.each<[string, string, string, object | undefined, object]>([
    ['half a saved one', 'PUT', '', { filter_id: 1 }, { code: 'invalid_request' }],
    ['a saved one and another', 'PUT', '', { filter_id: 1, revision: 1, filter: {} }, { field: '/filter' }],
    ['none', 'PUT', '', {}, { code: 'invalid_request', field: '' }],
    ['a move to no saved one', 'PUT', '', { filter: {}, rebind: true }, { field: '/rebind' }],
    [
      'a move of an expected identity',
      'PUT',
      '',
      { filter_id: 1, revision: 1, rebind: true, expected_identity: { source_generation: '', group_id: 1 } },
      { field: '/expected_identity' },
    ],
    ['a digest without a release', 'DELETE', '', { expected_digest: '0'.repeat(64) }, { field: '/expected_digest' }],
    ['a release that is neither', 'DELETE', '?release=1', undefined, { code: 'invalid_request' }],
  ])('is refused with %s', async (_name, method, query, body, problem) => {
    const { status, json } = await call(method, `/v1/groups/orbit/changes/life/filter${query}`, body);
    expect(status).toBe(400);
    expect(json).toMatchObject(problem);
  });

  it('is tested and previewed as it is saved, also while it is paused', async () => {
    const path = await group('tried');
    const filter = { 'input.a': { $gt: 1 } };
    const { json } = await call('PUT', `${path}/filter`, { dialect: 'iii', document: 'input', filter });
    const { filter_id, digest } = json.result.binding;
    await call('PUT', `/v1/filters/${filter_id}/revisions/1/state`, { enabled: false });
    const tested = await call('POST', `${path}/filter/test`, { record: { payload_text: '{"a":2}' } });
    expect(tested.json).toMatchObject({ policy: { dialect: 'iii', digest }, explanation: { verdict: 'selected' } });
    const bytes = Buffer.from('{"a":1}\n{"a":2}\n').toString('base64');
    const previewed = await call('POST', `${path}/filter/preview`, { segments: [{ format: 'ndjson', bytes }] });
    expect(previewed.json).toMatchObject({ policy: { digest }, examined: 2, matched: 1 });
  });
});

describe('an acknowledgment', () => {
  it('stores an offset, which never falls, and unset is not 0', async () => {
    const path = await group('acks');
    const { json } = await call('PUT', `${path}/filter`, { filter: filterOn('a') });
    const { identity, policy_generation, binding } = json.result;
    const { group_id } = identity;
    const page = { partition_id: 3, group_id, policy_generation, mode: 'filtered', digest: binding.digest };
    const acknowledge = (offset: number, more: object = {}): Promise<Answer> =>
      call('POST', `${path}/acks`, { ...page, offset, ...more });
    expect((await call('GET', `${path}/offsets`)).json).toEqual({ offsets: [] });
    expect((await acknowledge(0)).json).toEqual({ offset: 0 });
    expect((await acknowledge(7)).json).toEqual({ offset: 7 });
    expect((await acknowledge(5)).json).toEqual({ offset: 7 });
    expect((await call('GET', `${path}/offsets`)).json).toEqual({ offsets: [{ partition_id: 3, offset: 7 }] });

    expect((await acknowledge(9, { policy_generation: policy_generation + 1 })).json.code).toBe('conflict');
    expect((await acknowledge(9, { mode: 'unfiltered', digest: undefined })).json.code).toBe('conflict');
    expect((await acknowledge(9, { mode: 'diagnostic' })).json.code).toBe('conflict');
    expect((await acknowledge(9, { generation: 'other' })).json.code).toBe('source_changed');
    expect((await acknowledge(9, { offset: -1 })).json).toMatchObject({ code: 'invalid_request', field: '/offset' });
    expect((await call('GET', `${path}/offsets`)).json).toEqual({ offsets: [{ partition_id: 3, offset: 7 }] });
  });
});

describe('a reset', () => {
  it('is logged with both offsets, done once, and keeps out pages that were read before it', async () => {
    const path = await group('moved');
    const { identity, policy_generation } = (await call('GET', path)).json;
    const page = { partition_id: 3, group_id: identity.group_id, policy_generation, mode: 'unfiltered' };
    await call('POST', `${path}/acks`, { ...page, offset: 40 });
    const back = { partition_id: 3, to: { offset: '8' }, operation_id: '4711' };
    const { json } = await call('POST', `${path}/offsets/reset`, back);
    expect(json).toMatchObject({
      status: 'applied',
      result: {
        policy_generation: policy_generation + 1,
        reset: { partition_id: 3, stored_before: 40, stored_offset: 7 },
      },
    });
    expect(service.lines.at(-1)).toMatchObject({ level: 'info', message: 'request', route: 'offsets' });
    expect(service.lines.filter(({ message }) => message === 'offset reset')).toMatchObject([
      { operation_id: '4711', group: 'moved', partition_id: 3, stored_before: 40, stored_offset: 7 },
    ]);
    expect((await call('POST', `${path}/acks`, { ...page, offset: 41 })).json.code).toBe('conflict');
    expect((await call('POST', `${path}/offsets/reset`, back)).json).toEqual(json);
    expect((await call('GET', `${path}/offsets`)).json).toEqual({ offsets: [{ partition_id: 3, offset: 7 }] });
  });

  it.each([
    [{ to: 'latest' }, '/store'],
    [{ to: 'next' }, '/to'],
    [{ to: { offset: '9007199254740993' } }, '/to/offset'],
    [{ to: { offset: 1, timestamp: 1 } }, '/to'],
  ])('to %j is refused where nobody can tell what that is', async (body, field) => {
    const path = await group('lost');
    const { status, json } = await call('POST', `${path}/offsets/reset`, { partition_id: 0, ...body });
    expect([status, json.code]).toEqual([400, 'invalid_request']);
    expect(json.field ?? json.errors[0].field).toContain(field);
  });
});
