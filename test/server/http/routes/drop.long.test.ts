/** Nobody releases a group unknowingly by dropping its filter (docs/contract/catalog.md §2). */
import { createHash } from 'node:crypto';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import type { GroupKey } from '../../../../src/server/catalog/catalog.js';
import { CatalogScene } from '../../../support/catalog/catalog-scene.js';
import { newCatalog } from '../../../support/catalog/catalog.js';
import { ask, serviceWith, stopServices, type TestService } from '../../../support/http-service.js';

const ALL = 'filter:read:*/*/* filter:delete:*/*/*';

let service: TestService;
let scene: CatalogScene;
let remove: () => Promise<void>;

beforeAll(async () => {
  const opened = await newCatalog();
  remove = opened.remove;
  scene = new CatalogScene(opened.catalog);
  const keys = Object.entries({ all: ALL, denied: `${ALL} deny:filter:read:s/t/secret` }).map(
    ([name, grants]) => `${name} sha256:${createHash('sha256').update(name).digest('hex')} ${grants}`,
  );
  service = await serviceWith({ WINNOW_AUTH_KEYS: keys.join(',') }, { catalog: opened.catalog });
});
afterAll(async () => {
  await stopServices();
  await remove();
});

async function call(method: string, path: string, more: Record<string, string> = {}) {
  const { status, headers, text } = await ask(service, {
    method,
    path: `/v1/${path}`,
    headers: { authorization: 'Bearer all', ...more },
  });
  return { status, etag: String(headers.etag), json: text === '' ? undefined : JSON.parse(text) };
}

async function bind(filter_id: number, name: string): Promise<GroupKey> {
  const group = { stream: 's', topic: 't', group: name };
  await scene.createGroup(group);
  await scene.done({ kind: 'bind', group, filter_id, revision: 1 });
  return group;
}

it('a filter and its drop name the oldest 100 groups and count all', async () => {
  const { id } = await scene.register('many');
  const groups: GroupKey[] = [];
  for (let n = 0; n < 101; n += 1) groups.push(await bind(id, `many-${n}`));
  const named = { groups: groups.slice(0, 100), group_count: 101 };
  expect((await call('GET', `filters/${id}`)).json).toMatchObject(named);
  expect((await call('DELETE', `filters/${id}?unused=false`)).json.result).toMatchObject({
    state: 'dropped',
    ...named,
  });
  expect((await call('GET', `filters/${id}`)).json).not.toHaveProperty('groups');
});

it.each(['', '?unused=true'])('a drop with the query "%s" leaves a group its filter', async (query) => {
  const { id } = await scene.register(`used${query.length}`);
  const group = await bind(id, `user${query.length}`);
  await scene.done({ kind: 'set_revision_enabled', filter_id: id, revision: 1, enabled: query === '' });
  const { json } = await call('DELETE', `filters/${id}${query}`);
  expect(json).toMatchObject({ code: 'conflict', given: 1, detail: expect.stringContaining('unused=false') });
  expect(await scene.catalog.filterWithGroups(id)).toMatchObject({ state: 'active', groups: [group] });
});

it('a drop sees a group that is bound just before the transaction, and drops once it is released', async () => {
  const { id } = await scene.register('raced');
  let group!: GroupKey;
  const spy = vi.spyOn(scene.catalog, 'apply').mockImplementationOnce(async (...asked) => {
    spy.mockRestore();
    group = await bind(id, 'late');
    return scene.catalog.apply(...asked);
  });
  expect((await call('DELETE', `filters/${id}`)).json).toMatchObject({ code: 'conflict', given: 1 });
  expect(await scene.catalog.policy(group, 'g1')).toMatchObject({ mode: 'filtered' });
  await scene.done({ kind: 'release', group });
  expect((await call('DELETE', `filters/${id}`)).json.result.state).toBe('dropped');
});

it('a misspelled condition drops nothing', async () => {
  const { id } = await scene.register('kept');
  for (const query of ['unused', 'unused=1', 'unsued=true', 'unused=true&unused=false']) {
    expect((await call('DELETE', `filters/${id}?${query}`)).json.code).toBe('invalid_request');
  }
  expect((await scene.catalog.filter(id)).state).toBe('active');
});

it('a change of groups makes a cached filter stale, but not its If-Match', async () => {
  const { id } = await scene.register('cached');
  const first = await bind(id, 'first');
  const { etag } = await call('GET', `filters/${id}`);
  expect((await call('GET', `filters/${id}`, { 'if-none-match': etag })).status).toBe(304);
  await scene.done({ kind: 'delete_group', group: first });
  const second = await bind(id, 'second');
  expect((await call('GET', `filters/${id}`, { 'if-none-match': etag })).json.groups).toEqual([second]);
  expect((await call('DELETE', `filters/${id}?unused=false`, { 'if-match': etag })).status).toBe(200);
});

it('a group that the caller is denied is counted but never named', async () => {
  const { id } = await scene.register('shared');
  await bind(id, 'secret');
  const seen = { groups: [await bind(id, 'open')], group_count: 2 };
  const denied = { authorization: 'Bearer denied' };
  expect((await call('GET', `filters/${id}`, denied)).json).toMatchObject(seen);
  const { result, operation_id } = (await call('DELETE', `filters/${id}?unused=false`, denied)).json;
  expect(result).toMatchObject(seen);
  expect((await call('GET', `operations/${operation_id}`, denied)).json.result).toEqual(result);
});
