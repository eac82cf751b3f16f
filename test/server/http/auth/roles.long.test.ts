/** What each role may do on each route, and that the advice of every refusal works (docs/operating/access-control.md). */
import { createHash } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { cel, Winnow } from '../../../../src/client/client.js';
import { type ApiKey, readApiKeys } from '../../../../src/config/grant.js';
import { Stage } from '../../../views/proxy/view-logs/stage.js';
import { ask, type Reply } from '../../../support/http-service.js';
import { newFolder, removeFolders } from '../../../support/scan/column-store.js';
import { allRoutes } from '../all-routes.js';

const FILTER = cel`region == "eu"`;
const ENTRY = { dialect: 'cel', filter_text: 'region == "eu"' };
const TOPICS = ['orders', 'payroll'] as const;
type Topic = (typeof TOPICS)[number];

const entryOf = (key: string, words: string): string =>
  `${key} sha256:${createHash('sha256').update(key).digest('hex')} ${words}`;
const ALL = entryOf('all', 'owner:*/* operator:*/*');

const stage = new Stage({
  kafka: { private_bases: TOPICS.join(',') },
  env: () => ({ WINNOW_AUTH_KEYS: ALL, WINNOW_STORES_DATA: newFolder(), WINNOW_POOL_WORKERS: '1' }),
});
const groupIds = new Map<Topic, string>();
const clientOf = (token: string): Winnow => new Winnow({ address: stage.service.address, token });

beforeAll(async () => {
  const winnow = clientOf('all');
  for (const topic of TOPICS) {
    stage.broker.add(topic, { partitions: 1 });
    stage.broker.log(topic).append(['{"region":"eu"}']);
    await winnow.stream('kafka').topic(topic).consumerGroup('billing').create({ filter: FILTER });
    const asked = {
      method: 'GET',
      path: `/v1/groups/kafka/${topic}/billing`,
      headers: { authorization: 'Bearer all' },
    };
    groupIds.set(topic, /"group_id":(\d+)/.exec((await ask(stage.service, asked)).text)![1]!);
  }
  for (const topic of TOPICS)
    await winnow.view(`${topic}-eu`).create(topic, FILTER, { private: true, overrule: ['no_acl'] });
  await winnow.view('shared').create('payroll', FILTER, { private: true, overrule: ['no_acl'] });
});
afterAll(removeFolders);

/** Gives the key `tested` these roles and grants, and no others. */
function give(words: string): void {
  stage.service.renewKeys(readApiKeys([ALL, entryOf('tested', words)]) as ApiKey[]);
}

interface Request {
  readonly id: string;
  readonly method: string;
  readonly path: string;
  readonly body?: object | undefined;
}

/** Returns a request for each route. Where a route can name a topic, it names this one, its group or its view. */
function requestsOn(topic: Topic): Request[] {
  const source = { stream: 'kafka', topic };
  const log = { source, broker: 'kafka' };
  const scan = { v: 1, source, partition_id: 0, filters: [{ id: 'a', ...ENTRY }] };
  const bodies: Record<string, object> = {
    scan: { ...scan, broker: 'kafka' },
    streamScan: { ...scan, broker: 'kafka' },
    search: { ...log, ...ENTRY },
    listFields: log,
    previewFilter: { ...log, ...ENTRY },
    diffFilters: { ...log, a: ENTRY, b: ENTRY },
    previewGroupFilter: { broker: 'kafka' },
    putView: { topic, private: true, ...ENTRY },
    checkView: { topic },
    checkFilter: { ...source, group: 'billing', ...ENTRY },
    buildIndex: { ...scan, segments: [{ store: 'data', path: `kafka/${topic}/0/0.ndjson`, sealed: true }] },
  };
  const names = { ...source, group: 'billing', name: `${topic}-eu`, id: String(TOPICS.indexOf(topic) + 1) };
  const queries: Record<string, string> = { listTopics: '?source=kafka', openChannel: `?stream=kafka&topic=${topic}` };
  return allRoutes(names).map(({ id, method, path, example }) => ({
    id,
    method,
    path: id === 'getGroupById' ? path.replace(/\d+$/, groupIds.get(topic)!) : path + (queries[id] ?? ''),
    body: bodies[id] ?? (example && { ...example, operation_id: undefined }),
  }));
}

/** No object has the position in `if-match`, so a change that is allowed is a conflict and changes nothing. */
function send({ method, path, body }: Omit<Request, 'id'>): Promise<Reply> {
  const headers = { authorization: 'Bearer tested', 'if-match': '"1000000"' };
  return ask(stage.service, { method, path, headers, ...(body && { body: JSON.stringify(body) }) });
}

async function allowedOn(topic: Topic): Promise<string[]> {
  const allowed = [];
  for (const request of requestsOn(topic)) {
    const { status, text } = await send(request);
    expect([400, 401, 500], `${request.id}: ${text}`).not.toContain(status);
    if (status !== 403) allowed.push(request.id);
  }
  return allowed.toSorted();
}

const ids = (...lines: string[]): string[] => [...new Set(lines.join(' ').split(' '))].toSorted();
const ANY_KEY = 'getCapabilities getMe getSignIn getOperation getLiveness getReadiness getOpenApi';
/** These name no topic. Lists leave out what the caller may not see. */
const TRIALS = 'validateFilter testFilter listViews getKafkaLoad';
const BROWSING = `${TRIALS} listSources listTopics listSchemas listGroups`;
const SEARCHING =
  'scan streamScan openChannel search listFields previewFilter diffFilters ' +
  'getGroup getGroupById getOffsets getView getViewHistory';
const WATCHING =
  'getGroup getGroupById getGroupFilter testGroupFilter getFilter listRevisions getView checkView checkFilter ' +
  'getViewHistory ' +
  'getOffsets resetOffset acknowledge heartbeat leaveGroup skipViewRecord copyViewOffsets rewindViewGroups';
const CHANGING =
  'createGroup deleteGroup configureGroup removeGroupFilter reviseGroupFilter previewGroupFilter skipRecord ' +
  'changeFilter dropFilter reviseFilter setRevisionState putView changeView deleteView acceptViewDrift acceptGroupDrift';

describe.each([
  { role: 'searcher', anywhere: BROWSING, inside: SEARCHING, withAll: '' },
  {
    role: 'owner',
    anywhere: `${BROWSING} listFilters`,
    inside: `${SEARCHING} ${WATCHING} ${CHANGING} explainViewRecord`,
    withAll: 'createFilter listGroupFilters getKafkaListener',
  },
  {
    role: 'operator',
    anywhere: `${TRIALS} listFilters`,
    inside: WATCHING,
    withAll: 'listGroupFilters getKafkaListener getMetrics getStats getIndex dropIndex',
  },
])('the role $role', ({ role, anywhere, inside, withAll }) => {
  it('opens its routes inside its pattern, and outside only those that name no topic', async () => {
    give(`${role}:kafka/ord*`);
    expect(await allowedOn('orders')).toEqual(ids(ANY_KEY, anywhere, inside));
    expect(await allowedOn('payroll')).toEqual(ids(ANY_KEY, anywhere));
  });

  it('opens what belongs to no topic only if it is for all topics', async () => {
    give(`${role}:*/*`);
    expect(await allowedOn('payroll')).toEqual(ids(ANY_KEY, anywhere, inside, withAll).filter(Boolean));
  });
});

it.each([
  ['role', 'broker:other/other/other', /Ask for the (?:role (\S+)|grants? (.+?) to do this)/],
  ['grants', 'owner:kafka/other', /Ask for .*?the grants? (.+?) to do this/],
])('every route opens once the %s that its refusals ask for is added to %s', async (_kind, start, advice) => {
  for (const request of requestsOn('payroll')) {
    let words = start;
    // A route can need several things: a permission on a view, one on its base, and to read that.
    for (let refusals = 0; ; refusals++) {
      give(words);
      const { status, text } = await send(request);
      if (status !== 403) break;
      const [, first, second] = advice.exec(text) ?? [];
      expect(first ?? second, `${request.id}: ${text}`).toBeDefined();
      expect(refusals, `${request.id} with ${words}: ${text}`).toBeLessThan(3);
      words += ` ${first ?? second}`;
    }
  }
});

it('a refusal names no group that the request did not name', async () => {
  give('owner:kafka/orders*');
  const source = { stream: 'kafka', topic: 'orders' };
  const revision = { filter_id: 2, revision: 1 };
  const requests = [
    ...requestsOn('payroll').filter(({ path }) => /^\/v1\/filters\/2|by-id/.test(path)),
    { method: 'POST', path: '/v1/search', body: { source, broker: 'kafka', revision } },
    {
      method: 'POST',
      path: '/v1/scan',
      body: { v: 1, source, broker: 'kafka', partition_id: 0, filters: [{ id: 'a', revision }] },
    },
  ];
  for (const request of requests) {
    const { status, text } = await send(request);
    expect([status, text]).toEqual([
      403,
      expect.not.stringMatching(/by-id/.test(request.path) ? /billing/ : /billing|payroll/),
    ]);
  }
});

it("a private view's searcher gets its records, and no route tells it the base", async () => {
  give('searcher:kafka/shared');
  const search = { source: { stream: 'kafka', topic: 'shared' }, broker: 'kafka', ...ENTRY };
  expect((await send({ method: 'POST', path: '/v1/search', body: search })).text).toContain('"offset":0');
  for (const request of requestsOn('orders')) {
    const renamed = JSON.parse(JSON.stringify(request).replaceAll(/orders(-eu)?/g, 'shared')) as Request;
    expect((await send(renamed)).text, request.id).not.toContain('payroll');
  }
});

it('an owner takes a private view through its whole life', async () => {
  give('owner:kafka/orders*');
  const view = clientOf('tested').view('orders-new');
  await view.create('orders', FILTER, { private: true, overrule: ['no_acl'] });
  await view.change(cel`region == "eu" && has(region)`);
  await view.pause();
  await view.resume();
  expect(await view.status()).toMatchObject({ topic: 'orders', private: true });
  await view.delete();
});

it('GET /v1/me shows the roles, and the client answers for each role by itself', async () => {
  give('owner:kafka/orders* searcher:shop/carts@iggy');
  const me = await clientOf('tested').me();
  expect(me.info.grants).toMatchObject({
    roles: ['owner:kafka/orders*', 'searcher:shop/carts@iggy'],
    scopes: ['scan'],
  });
  expect(me.onView('orders-eu', 'orders', { private: true }).change).toBe(true);
  expect(me.onView('payroll-eu', 'orders').change).toBe(false);
  expect(me.maySearch({ source: { stream: 'shop', topic: 'carts' }, broker: 'iggy' })).toBe(true);
  expect(me.maySearch({ source: { stream: 'kafka', topic: 'orders' }, broker: 'iggy' })).toBe(false);
});
