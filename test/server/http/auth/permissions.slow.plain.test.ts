/**
 * Who may do what with groups and filters (docs/operating/access-control.md): a table of every route and what opens it,
 * denials, and that a permission is asked again when a change is applied.
 */
import { createHash } from 'node:crypto';
import { tmpdir } from 'node:os';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Catalog } from '../../../../src/server/catalog/catalog.js';
import { ACTIONS, type Action } from '../../../../src/core/access/permission.js';
import { newCatalog } from '../../../support/catalog/catalog.js';
import { ask, serviceWith, stopServices, type Reply, type TestService } from '../../../support/http-service.js';
import { ANY_MISTAKE } from '../../../support/overrule.js';

const filter = { v: 1, evaluator_version: 1, expr: { present: 'a' }, codec: 'json' };
const segments = [{ format: 'ndjson', bytes: Buffer.from('{"a":1}\n').toString('base64') }];
const GROUP = '/v1/groups/s/t/g';

/** What opens each route, beside the path of the group or filter. Filter 1 is the own one of s/t/g. */
const TABLE: readonly (readonly [method: string, path: string, body: object | undefined, by: readonly Action[]])[] = [
  ['GET', '/v1/filters', undefined, ['filter:read']],
  ['GET', '/v1/filters/1', undefined, ['filter:read']],
  ['GET', '/v1/filters/1/revisions', undefined, ['filter:read']],
  ['PATCH', '/v1/filters/1', { description: 'x' }, ['filter:write']],
  ['POST', '/v1/filters/1/revisions', { expected_revision: 9, filter }, ['filter:write']],
  ['PUT', '/v1/filters/1/revisions/1/state', { enabled: true }, ['filter:admin']],
  ['PATCH', '/v1/filters/2', { state: 'archived' }, ['filter:delete']],
  ['DELETE', '/v1/filters/2', undefined, ['filter:delete']],
  ['GET', GROUP, undefined, ['source:read', 'filter:read', 'filter:admin', 'broker']],
  ['GET', '/v1/groups/s/t/by-id/1', undefined, ['source:read', 'filter:read', 'filter:admin', 'broker']],
  ['PUT', GROUP, undefined, ['filter:admin', 'broker']],
  ['PUT', GROUP, { group_id: 1 }, ['broker']],
  ['DELETE', GROUP, { expected_identity: { source_generation: '?', group_id: 0 } }, ['filter:admin', 'broker']],
  ['GET', `${GROUP}/filter`, undefined, ['filter:read']],
  ['PUT', `${GROUP}/filter`, { filter, ...ANY_MISTAKE }, ['filter:admin']],
  ['DELETE', `${GROUP}/filter?release=true`, { expected_digest: '0'.repeat(64) }, ['filter:admin']],
  ['DELETE', '/v1/groups/s/t/h/filter', undefined, ['filter:delete']],
  ['POST', `${GROUP}/filter/revise`, { expected_revision: 9, filter }, ['filter:write']],
  ['POST', `${GROUP}/filter/test`, { record: { payload_text: '{}' } }, ['filter:read']],
  ['POST', `${GROUP}/filter/preview`, { segments }, ['filter:read']],
  ['GET', `${GROUP}/offsets`, undefined, ['source:read', 'offset:store']],
  [
    'POST',
    `${GROUP}/acks`,
    { partition_id: 0, offset: 0, group_id: 0, policy_generation: 0, mode: 'unfiltered' },
    ['offset:store'],
  ],
  ['POST', `${GROUP}/members/heartbeat`, { member: 'm', sequence: 0, held: [], store: 'data' }, ['offset:store']],
  ['POST', `${GROUP}/members/leave`, { member: 'm' }, ['offset:store']],
];

const hashOf = (key: string): string => `sha256:${createHash('sha256').update(key).digest('hex')}`;
const short = (action: Action): string => action.replace(':', '-');

/** Keys by name: one for each action on the groups of s/t, and some that are alike but for one thing. */
const KEYS: Readonly<Record<string, string>> = {
  ...Object.fromEntries(ACTIONS.map((action) => [short(action), `${action}:s/t/*`])),
  scanner: 'scan stream:s/*',
  nobody: 'scan stream:other/*',
  everything: ACTIONS.map((action) => `${action}:*/*/*`).join(' '),
  denied: `${ACTIONS.map((action) => `${action}:*/*/*`).join(' ')} deny:filter:read:s/t/g deny:source:read:s/t/g`,
  elsewhere: ACTIONS.map((action) => `${action}:s/t/other ${action}:s/other/g ${action}:other/t/g`).join(' '),
  deniedScanner: 'scan stream:s/* deny:source:read:s/t/g',
  seeingScanner: 'scan stream:s/* filter:read:s/t/g',
};

let service: TestService;
let catalog: Catalog;
let remove: () => Promise<void>;

beforeAll(async () => {
  ({ catalog, remove } = await newCatalog());
  const keys = Object.entries(KEYS).map(([name, grants]) => `${name} ${hashOf(name)} ${grants}`);
  service = await serviceWith({ WINNOW_AUTH_KEYS: keys.join(','), WINNOW_STORES_DATA: tmpdir() }, { catalog });
  for (const group of ['g', 'h']) {
    await as('everything', 'PUT', `/v1/groups/s/t/${group}`);
    await as('everything', 'PUT', `/v1/groups/s/t/${group}/filter`, { filter, ...ANY_MISTAKE });
  }
});
afterAll(async () => {
  await stopServices();
  await remove();
});

function as(key: string, method: string, path: string, body?: object): Promise<Reply> {
  const given = body === undefined ? {} : { body: JSON.stringify(body) };
  return ask(service, { method, path, headers: { authorization: `Bearer ${key}` }, ...given });
}

describe.each(TABLE)('%s %s %j', (method, path, body, by) => {
  const others = ACTIONS.filter((action) => !by.includes(action));

  it(`is refused to who may only ${others.join(', ')}`, async () => {
    for (const key of [...others.map(short), 'nobody']) {
      const reply = await as(key, method, path, body);
      expect([key, reply.status], reply.text).toEqual([key, 403]);
      expect(JSON.parse(reply.text)).toMatchObject({ code: 'forbidden' });
    }
  });

  it('is refused on other groups', async () => {
    const reply = await as('elsewhere', method, path, body);
    // A list shows what there is to see, which is nothing.
    if (path === '/v1/filters') expect(JSON.parse(reply.text)).toEqual({ filters: [] });
    else expect(reply.status, reply.text).toBe(403);
  });

  it(`is open to who may ${by.join(' or ')}`, async () => {
    for (const action of by) {
      const { status, text } = await as(short(action), method, path, body);
      expect([401, 403, 500, 501], text).not.toContain(status);
    }
  });
});

it('registering needs the permission on all groups: what is registered belongs to none', async () => {
  const body = { name: 'shared', filter };
  expect((await as('filter-write', 'POST', '/v1/filters', body)).status).toBe(403);
  expect((await as('everything', 'POST', '/v1/filters', body)).status).toBe(200);
  const { filters } = JSON.parse((await as('filter-read', 'GET', '/v1/filters')).text);
  expect(filters.map(({ owner }: { owner?: object }) => owner)).toEqual([{ stream: 's', topic: 't', group: 'g' }]);
});

it('a skip reads the log and stores an offset, so it needs both permissions', async () => {
  const skip = (key: string) => as(key, 'POST', `${GROUP}/offsets/skip`, { partition_id: 0, offset: 5, store: 'data' });
  for (const key of ['offset-store', 'source-read', 'denied']) expect((await skip(key)).status, key).toBe(403);
  expect(JSON.parse((await skip('everything')).text)).toMatchObject({ code: 'not_found', field: '/store' });
});

it('a denial beats every grant', async () => {
  expect((await as('denied', 'GET', `${GROUP}/filter`)).status).toBe(403);
  expect((await as('denied', 'GET', '/v1/filters/1')).status).toBe(403);
  expect((await as('denied', 'GET', GROUP)).status).toBe(200);
  expect((await as('everything', 'GET', `${GROUP}/filter`)).status).toBe(200);
});

it('who may scan a topic may consume its groups, unless that is denied', async () => {
  expect((await as('scanner', 'GET', GROUP)).status).toBe(200);
  expect((await as('scanner', 'GET', `${GROUP}/filter`)).status).toBe(403);
  expect((await as('deniedScanner', 'GET', GROUP)).status).toBe(403);
});

it('a saved filter runs by its revision for who may see it, not for all who may scan', async () => {
  const revision = (id: number) => ({
    v: 1,
    source: { stream: 's', topic: 't' },
    partition_id: 0,
    segments,
    filters: [{ id: 'f', revision: { filter_id: id, revision: 1 } }],
  });
  expect((await as('scanner', 'POST', '/v1/scan', revision(1))).status).toBe(403);
  expect((await as('seeingScanner', 'POST', '/v1/scan', revision(1))).status).toBe(200);
  // The shared one from above.
  expect((await as('seeingScanner', 'POST', '/v1/scan', revision(3))).status).toBe(403);
});

it('an operation is told to its caller only', async () => {
  const body = { description: 'told', operation_id: '501' };
  expect((await as('filter-write', 'PATCH', '/v1/filters/1', body)).status).toBe(200);
  expect((await as('filter-write', 'GET', '/v1/operations/501')).status).toBe(200);
  expect((await as('everything', 'GET', '/v1/operations/501')).status).toBe(404);
  const other = await as('everything', 'PATCH', '/v1/filters/1', body);
  expect(JSON.parse(other.text)).toMatchObject({ code: 'conflict' });
});

it.each(['/v1/views', '/v1/views/eu'])('%s says what to configure if there is no Kafka proxy', async (path) => {
  const problem = JSON.parse((await as('everything', 'GET', path)).text) as object;
  expect(problem).toMatchObject({ code: 'unsupported', detail: expect.stringContaining('kafka.listen') });
});
