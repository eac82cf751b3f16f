/** The routes for views and the client's calls, against a mock cluster of two nodes. Each test has topics of its own. */
import { createHash } from 'node:crypto';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { Catalog } from '../../../src/server/catalog/catalog.js';
import { openCatalog } from '../../../src/server/catalog/open-catalog.js';
import { cel, type ServiceError, type View, Winnow } from '../../../src/client/client.js';
import { ACTIONS } from '../../../src/core/access/permission.js';
import { loadConfig } from '../../../src/config/load.js';
import { testDatabases } from '../../support/catalog/databases.js';
import { ask, serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { AdminBroker } from '../../support/kafka/admin-broker.js';
import { stickView } from '../../support/kafka/example-views.js';
import { ANY_MISTAKE } from '../../support/overrule.js';

const EU = cel`region == "eu"`;
const UK = cel`region == "uk"`;

const on = (resource: string): string => ACTIONS.map((action) => `${action}:${resource}`).join(' ');
const keyOf = (action: string): string => action.replace(':', '-');
/** A key's name is also its secret. */
const KEYS = {
  all: on('*/*/*'),
  ...Object.fromEntries(ACTIONS.map((action) => [keyOf(action), `${action}:kafka/guarded/* ${action}:kafka/base/*`])),
  'one-group': `${on('kafka/guarded/billing')} ${on('kafka/base/billing')}`,
  'view-only': on('kafka/guarded/*'),
  'base-only': on('kafka/base/*'),
  'other-stream': on('other/*/*'),
  denied: `${on('*/*/*')} deny:filter:read:kafka/guarded/*`,
};

const [[, databases]] = testDatabases();
let broker: AdminBroker;
let catalog: Catalog;
let service: TestService;
let winnow: Winnow;
let base: string;
let name: string;
let view: View;
let tests = 0;

function clientOf(token: string): Winnow {
  return new Winnow({ address: service.address, token });
}

beforeAll(async () => {
  broker = await AdminBroker.start(2);
  catalog = (await openCatalog({
    ...databases.createPlace(),
    outcomes_cached: 0,
    limits: loadConfig('', {}).catalog,
    warn: () => {},
  }))!;
  const keys = Object.entries(KEYS).map(
    ([key, grants]) => `${key} sha256:${createHash('sha256').update(key).digest('hex')} ${grants}`,
  );
  service = await serviceWith({ ...broker.env, WINNOW_AUTH_KEYS: keys.join(',') }, { catalog });
  winnow = clientOf('all');
});
afterAll(async () => {
  await stopServices();
  await catalog.close();
  broker.stop();
});
beforeEach(() => {
  tests += 1;
  [base, name] = [`orders-${tests}`, `eu-${tests}`];
  broker.add(base, { replicas: 2 });
  view = winnow.view(name);
});
afterEach(async () => {
  broker.denied.clear();
  broker.behind.clear();
  broker.onRequest = () => {};
  // Asking for the status makes the service grow a topic that is too small now, and not during a later test.
  await view.status().catch(({ code }: ServiceError) => expect(code).toBe('not_found'));
});

/** Returns the refusal of a call, and checks that neither the topics nor the views have changed. */
async function refusal(call: () => Promise<unknown>): Promise<{ code: string; message: string }> {
  const state = async () => [new Map(broker.topics), await catalog.views('kafka')];
  const before = await state();
  const { code, message } = await call().then(
    () => expect.unreachable('it was not refused'),
    (error: ServiceError) => error,
  );
  expect(await state()).toEqual(before);
  return { code, message };
}

const saying = (code: string, text: string) => ({ code, message: expect.stringContaining(text) });
const command = (tool: string, options: string): string =>
  `kafka-${tool} --bootstrap-server ${broker.address} --topic ${name} ${options}`;
const problems = async (): Promise<string[]> => (await view.status()).problems.map(({ code }) => code);

describe('creating a view', () => {
  it("makes a topic with the base's partitions and replicas that refuses writes", async () => {
    const { warnings: _, ...created } = await view.create(base, EU);
    const { id, ...topic } = broker.topics.get(name)!;
    expect(topic).toEqual({ partitions: 3, replicas: 2, limit: '1', end: 0 });
    expect(created).toMatchObject({
      name,
      topic: base,
      base_id: broker.topics.get(base)!.id,
      topic_id: id,
      state: 'active',
    });
    expect(await view.status()).toMatchObject({
      ...created,
      address: service.kafkaAddress,
      revision: { filter_text: 'region == "eu"' },
      problems: [],
    });
  });

  it('accepts the same definition again, but no other filter or base', async () => {
    const { warnings: _, ...created } = await view.create(base, EU);
    expect(await view.create(base, EU)).toEqual(created);
    broker.add(`${base}-b`);
    expect(await refusal(() => view.create(base, UK))).toMatchObject({ code: 'conflict' });
    expect(await refusal(() => view.create(`${base}-b`, EU))).toMatchObject({ code: 'conflict' });
  });

  it('returns only when every broker knows the topic', async () => {
    let questions = 0;
    broker.behind.set(0, new Map(broker.topics));
    broker.onRequest = (request, node) =>
      void (request === 'Metadata' && node === 0 && ++questions === 2 && broker.behind.clear());
    await view.create(base, EU);
    expect(broker.behind.size).toBe(0);
  });

  it('lets one of two requests with different filters win, and keeps the topic for it', async () => {
    const results = await Promise.allSettled([view.create(base, EU), view.create(base, UK)]);
    expect(results.map(({ status }) => status).toSorted()).toEqual(['fulfilled', 'rejected']);
    expect(await problems()).toEqual([]);
  });

  it('adopts a topic that another replica has made a moment earlier', async () => {
    broker.onRequest = (request) => void (request === 'CreateTopics' && broker.add(name, { limit: '0' }));
    expect(await view.create(base, EU)).toMatchObject({ topic_id: broker.topics.get(name)!.id });
  });

  it('names a saved filter, and returns the warnings about a filter', async () => {
    const { id } = await winnow.filters.register({ name, ...cel`level > 5 && level < 3` });
    expect(
      (await view.create(base, { filter_id: id, revision: 1 }, { overrule: ['never_true'] })).warnings,
    ).not.toHaveLength(0);
    expect(await view.status()).toMatchObject({ saved_filter: name });
  });

  it('answers a retry with the first outcome, even after the view is gone', async () => {
    const { warnings: _, ...created } = await view.create(base, EU, { operationId: '77' });
    await view.delete({ deleteTopic: true });
    expect(await view.create(base, EU, { operationId: '77' })).toEqual(created);
    expect(broker.topics.has(name)).toBe(false);
  });

  it.each<[string, string, string, () => Promise<unknown>]>([
    ['a filter with a mistake', 'invalid_request', '', () => view.create(base, { dialect: 'cel', filter: 'a ==' })],
    ['a saved filter that is missing', 'not_found', '', () => view.create(base, { filter_id: 9999, revision: 1 })],
    ['a missing base', 'not_found', 'has no topic typo', () => view.create('typo', EU)],
    ['the name of its base', 'invalid_request', 'name of its base', () => view.create(name, EU)],
    ['a name that Kafka refuses', 'invalid_request', 'Kafka topic name', () => winnow.view('a; b').create(base, EU)],
    ['such a base', 'invalid_request', 'Kafka topic name', () => view.create('a:b', EU)],
    ['an internal name', 'invalid_request', "Kafka's own", () => winnow.view('__transaction_state').create(base, EU)],
    ['an internal base', 'invalid_request', "Kafka's own", () => view.create('__consumer_offsets', EU)],
  ])('refuses %s before it asks for a topic', async (_, code, text, call) => {
    broker.asked.length = 0;
    expect(await refusal(call)).toEqual(saying(code, text));
    expect(broker.asked).not.toContain('CreateTopics');
  });

  it("refuses a view of a view, and a view in place of another's base", async () => {
    await view.create(base, EU);
    broker.add(`${base}-b`);
    broker.asked.length = 0;
    expect(await refusal(() => winnow.view(`${name}-b`).create(name, EU))).toEqual(saying('conflict', 'is a view of'));
    expect(await refusal(() => winnow.view(base).create(`${base}-b`, EU))).toEqual(saying('conflict', 'is a view of'));
    expect(broker.asked.filter((request) => /Create|Alter/.test(request))).toEqual([]);
  });

  it('passes on that Kafka takes two names for one', async () => {
    broker.add(`${name}.x`);
    expect(await refusal(() => winnow.view(`${name}_x`).create(base, EU))).toEqual(
      saying('conflict', `${name}.x". Choose another name`),
    );
  });

  it.each([
    ['removes the topic that it made', undefined],
    ['opens the topic that it closed', { partitions: 1 }],
    ["restores that topic's own limit", { limit: '5000' }],
    ['leaves a closed topic that it found', { limit: '0' }],
  ])('%s if the catalog refuses', async (_, found) => {
    if (found !== undefined) broker.add(name, found);
    const { id } = await winnow.filters.register({ name, ...EU });
    await winnow.filters.archive(id);
    expect(await refusal(() => view.create(base, { filter_id: id, revision: 1 }, ANY_MISTAKE))).toEqual(
      saying('conflict', 'archived'),
    );
  });

  it("logs it if that topic can't be removed", async () => {
    const { id } = await winnow.filters.register({ name, ...EU });
    await winnow.filters.archive(id);
    broker.denied.add('DeleteTopics');
    await expect(view.create(base, { filter_id: id, revision: 1 })).rejects.toThrow('archived');
    expect(service.lines).toContainEqual(
      expect.objectContaining({ view: name, message: 'a view was not created, but its empty topic stays' }),
    );
  });
});

it('refuses a view, and deletes its new topic, if the broker ignores the lock', async () => {
  broker.unlockable.add(name);
  await expect(view.create(base, EU)).rejects.toThrow("but doesn't show that setting");
  expect(broker.topics.has(name)).toBe(false);
});

describe('a topic that has the name already', () => {
  it('is closed and grown, with a warning, if a consumer has created it', async () => {
    broker.add(name, { partitions: 1 });
    const { warnings } = await view.create(base, cel`level > 5 && level < 3`, ANY_MISTAKE);
    expect(broker.topics.get(name)).toMatchObject({ partitions: 3, limit: '1' });
    expect(warnings!.map(({ reason }) => reason)).toEqual([
      'topic_closed',
      'topic_exists',
      'never_true',
      'records_not_checked',
    ]);
  });

  it.each([
    [null, true],
    ['61', true],
    ['60', false],
    ['1', false],
    ['0', false],
  ])('with the limit %s is taken over: %s, and a check says so first', async (limit, isTakenOver) => {
    broker.add(name, { limit });
    const warning = { pointer: '', reason: 'topic_exists', hint: expect.stringContaining(`A topic ${name} exists`) };
    const warnings = [isTakenOver ? warning : expect.objectContaining({ reason: 'other_winnow' })];
    expect(await view.check(base)).toEqual({ stream: 'kafka', warnings });
    expect(broker.topics.get(name)).toMatchObject({ limit });
    await view.create(base, EU, ANY_MISTAKE);
    expect(broker.topics.get(name)).toMatchObject({ limit: isTakenOver ? '1' : limit });
  });

  it("is no reason for a check to warn if it is missing or the view's own", async () => {
    expect(await view.check(base)).toEqual({ stream: 'kafka' });
    await view.create(base, EU, ANY_MISTAKE);
    broker.denied.add('DescribeConfigs');
    expect(await view.check(base)).toEqual({ stream: 'kafka' });
  });

  it('is left alone if it has held a record', async () => {
    broker.add(name, { end: 1 });
    broker.asked.length = 0;
    expect(await refusal(() => view.create(base, EU, ANY_MISTAKE))).toEqual(saying('conflict', 'has held records'));
    expect(broker.asked).not.toContain('IncrementalAlterConfigs');
  });

  it('is opened again if a record arrives just before it is closed', async () => {
    broker.add(name);
    broker.onRequest = (request) => void (request === 'IncrementalAlterConfigs' && broker.alter(name, { end: 1 }));
    await expect(view.create(base, EU, ANY_MISTAKE)).rejects.toThrow('has held records');
    expect(broker.topics.get(name)).toMatchObject({ limit: null });
  });

  it('is refused if it has more partitions than the base', async () => {
    broker.add(name, { partitions: 4 });
    for (const call of [() => view.check(base), () => view.create(base, EU, ANY_MISTAKE)])
      expect(await refusal(call)).toEqual(saying('conflict', command('topics', '--delete')));
  });

  it.each([
    ['IncrementalAlterConfigs', {}, () => command('configs', '--alter --add-config max.message.bytes=1')],
    ['CreatePartitions', { partitions: 1 }, () => command('topics', '--alter --partitions 3')],
    ['DescribeConfigs', { limit: '0' }, () => 'operation DescribeConfigs'],
    ['Metadata', {}, () => 'operation Describe on'],
  ] as const)('is refused with advice if the login is denied %s', async (request, found, advice) => {
    broker.add(name, found);
    broker.denied.add(request);
    expect(await refusal(() => view.create(base, EU, ANY_MISTAKE))).toEqual(saying('conflict', advice()));
  });
});

describe('changing a view', () => {
  beforeEach(async () => void (await view.create(base, EU)));

  it('swaps the filter, and keeps a pause until it is resumed', async () => {
    expect(await view.pause()).toMatchObject({ state: 'paused' });
    expect(await view.change(UK)).toMatchObject({ state: 'paused', topic: base });
    await view.resume();
    expect(await view.status()).toMatchObject({ state: 'active', revision: { filter_text: 'region == "uk"' } });
  });

  it('fails if the view has changed since it was read', async () => {
    const { changed_at: ifChangedAt } = await view.status();
    await view.change(UK, { ifChangedAt });
    expect(await refusal(() => view.change(EU, { ifChangedAt }))).toMatchObject({ code: 'conflict' });
  });

  it('never creates one', async () => {
    await view.delete();
    for (const one of [view, winnow.view('typo')])
      for (const call of [() => one.change(UK), () => one.pause(), () => one.skip(0, 1)])
        expect(await refusal(call)).toMatchObject({ code: 'not_found' });
  });

  it("doesn't move it to a base that was created again", async () => {
    broker.add(base);
    await view.change(UK);
    expect(await problems()).toEqual(['base_replaced']);
  });

  it('skips only the record at which it is stuck', async () => {
    await stickView(catalog, name);
    expect(await view.status()).toMatchObject({ stuck: true, last_fault: { offset: 1 } });
    expect(await refusal(() => view.skip(0, 2))).toMatchObject({ code: 'conflict' });
    await view.skip(0, 1);
    expect(await view.status()).toMatchObject({ stuck: false });
    expect(service.lines).toContainEqual(
      expect.objectContaining({ message: 'record skipped', caller: 'all', view: name, offset: 1 }),
    );
  });
});

describe('deleting a view', () => {
  beforeEach(async () => void (await view.create(base, EU)));

  it('keeps its topic, which a new view of the same base takes over', async () => {
    const { topic_id } = await view.delete();
    expect(await view.status()).toMatchObject({ state: 'deleted', problems: [] });
    expect(await view.create(base, UK)).toMatchObject({ state: 'active', topic_id });
  });

  it("doesn't let a view of another log inherit the groups' offsets", async () => {
    await view.delete();
    broker.add(base);
    expect(await refusal(() => view.create(base, EU))).toEqual(
      saying('conflict', `view delete ${name} --delete-topic`),
    );
  });

  it.each([false, true])('removes view and topic with deleteTopic (deleted before: %s)', async (isDeleted) => {
    if (isDeleted) await view.delete();
    await view.delete({ deleteTopic: true });
    expect(broker.topics.has(name)).toBe(false);
    await expect(view.status()).rejects.toMatchObject({ code: 'not_found' });
  });

  it('leaves a later topic of the same name', async () => {
    broker.add(name, { end: 5 });
    await view.delete({ deleteTopic: true });
    expect(broker.topics.get(name)).toMatchObject({ end: 5 });
  });

  it('leaves a view that was created again when the deletion is retried', async () => {
    await view.delete({ deleteTopic: true, operationId: '78' });
    await view.create(base, EU);
    await view.delete({ deleteTopic: true, operationId: '78' });
    expect(await view.status()).toMatchObject({ state: 'active', problems: [] });
  });

  it('changes nothing if the topic has records', async () => {
    broker.alter(name, { end: 1 });
    expect(await refusal(() => view.delete({ deleteTopic: true }))).toEqual(saying('conflict', 'has held records'));
  });

  it('changes nothing if the login may not delete the topic', async () => {
    broker.denied.add('DeleteTopics');
    expect(await refusal(() => view.delete({ deleteTopic: true }))).toEqual(
      saying('conflict', command('topics', '--delete')),
    );
  });
});

describe("a view's problems", () => {
  beforeEach(async () => void (await view.create(base, EU)));

  it.each([
    ['base_missing', true, () => broker.topics.delete(base)],
    ['base_replaced', true, () => broker.add(base)],
    ['topic_missing', false, () => broker.topics.delete(name)],
    ['topic_replaced', false, () => broker.add(name, { partitions: 1 })],
  ])(
    '%s is not hidden by creating the view again, and ends when its advice is followed',
    async (code, deleteTopic, harm) => {
      harm();
      const advice = `\`winnow view delete ${name}${deleteTopic ? ' --delete-topic' : ''}\`, and create the view again`;
      expect((await view.status()).problems).toEqual([
        {
          code,
          detail: expect.stringContaining(advice),
          remedy: { cli: expect.stringContaining(advice), console: expect.stringContaining(`Press "Delete"`) },
        },
      ]);
      expect(await refusal(() => view.create(base, EU))).toEqual(saying('conflict', advice));
      await view.delete({ deleteTopic });
      if (!broker.topics.has(base)) broker.add(base);
      await view.create(base, EU, { overrule: ['topic_exists'] });
      expect(await problems()).toEqual([]);
    },
  );

  it.each([
    ['topic_has_records', () => broker.alter(name, { end: 1 }), () => command('topics', '--delete')],
    ['topic_too_large', () => broker.alter(name, { partitions: 5 }), () => `--topic ${base} --alter --partitions 5`],
    ['topic_too_small', () => broker.alter(base, { partitions: 5 }), () => command('topics', '--alter --partitions 5')],
  ])('%s ends in a command', async (code, harm, ending) => {
    broker.denied.add('CreatePartitions');
    harm();
    expect((await view.status()).problems).toEqual([{ code, detail: expect.stringMatching(`${ending()}$`) }]);
  });

  it('have advice that keeps a name from being taken for an option', async () => {
    view = winnow.view('-x');
    await view.create(base, EU);
    expect(await refusal(() => view.create(base, UK))).toEqual(saying('conflict', '`winnow view change -- -x`'));
    broker.add(base);
    const advice = saying('conflict', '`winnow view delete --delete-topic -- -x`');
    expect(await refusal(() => view.create(base, EU))).toEqual(advice);
    await view.delete();
    expect(await refusal(() => view.create(base, EU))).toEqual(advice);
  });

  it("are unknown if the login can't see the topics", async () => {
    broker.denied.add('Metadata');
    expect(await problems()).toEqual(['unknown', 'unknown']);
  });
});

it('lists views by name, in pages that cost the broker no question for each view', async () => {
  // A page has far more views than the questions of a status and of the checks in the background together.
  const names = Array.from({ length: 21 }, (_, index) => `z-${index}`).toSorted();
  await Promise.all(names.map((one) => winnow.view(one).create(base, EU)));
  const page = async (query: string) => {
    const reply = await ask(service, {
      method: 'GET',
      path: `/v1/views?${query}`,
      headers: { authorization: 'Bearer all' },
    });
    const { views, next_after } = JSON.parse(reply.text) as { views: { name: string }[]; next_after?: string };
    return [views.map((one) => one.name), next_after];
  };
  broker.asked.length = 0;
  expect(await page('after=z&page_size=20')).toEqual([names.slice(0, 20), names[19]]);
  expect(broker.asked.length).toBeLessThan(20);
  expect(await page(`after=${names[19]}&page_size=1`)).toEqual([[names[20]], undefined]);
  await Promise.all(names.map((one) => winnow.view(one).delete({ deleteTopic: true })));
});

describe('permissions', () => {
  const guarded = (key: string): View => clientOf(key).view('guarded');
  const isForbidden = (call: Promise<unknown>): Promise<boolean> =>
    call.then(
      () => false,
      ({ code }: ServiceError) => code === 'forbidden',
    );
  beforeAll(() => broker.add('base'));
  beforeEach(async () => void (await guarded('all').create('base', EU)));

  it.each<[string, string[], (one: View) => Promise<unknown>]>([
    ['see', ['source-read', 'filter-read', 'filter-admin', 'view-only'], (one) => one.status()],
    ['create', ['filter-admin'], (one) => one.create('base', EU)],
    ['change', ['filter-admin'], (one) => one.change(EU)],
    ['pause', ['filter-admin', 'view-only'], (one) => one.pause()],
    ['skip in', ['offset-store', 'view-only'], (one) => one.skip(0, 1)],
    ['delete', ['filter-delete', 'view-only'], (one) => one.delete()],
  ])('to %s a view, only %j will do', async (_, allowed, call) => {
    const passed: string[] = [];
    for (const key of Object.keys(KEYS).filter((one) => one !== 'all' && one !== 'denied'))
      if (!(await isForbidden(call(guarded(key))))) passed.push(key);
    expect(passed).toEqual(allowed);
  });

  it('a refusal names the grant that is missing', async () => {
    await expect(guarded('view-only').change(UK)).rejects.toThrow('filter:admin on kafka/base/*');
  });

  it('the bytes of the base need a permission on the base', async () => {
    const fetchingFor = async (key: string) => (await guarded(key).status()).fetching;
    expect(await fetchingFor('view-only')).toEqual({ mode: 'once' });
    expect(await fetchingFor('source-read')).toEqual({ mode: 'once', bytes_fetched: 0, bytes_spared: 0 });
  });

  it('a list has only the views that the caller may see', async () => {
    const seenBy = async (key: string): Promise<string[]> => {
      const names: string[] = [];
      for await (const one of clientOf(key).views()) names.push(one.name);
      return names;
    };
    expect([await seenBy('source-read'), await seenBy('one-group')]).toEqual([['guarded'], []]);
  });

  it("the filter's text needs filter:read on the view, on every route", async () => {
    const { filter_id } = (await guarded('filter-read').status()).revision!;
    for (const key of ['source-read', 'filter-admin', 'denied'])
      expect(await guarded(key).status()).not.toHaveProperty('revision');
    expect(await clientOf('filter-read').filters.revisions(filter_id)).not.toHaveLength(0);
    expect(await isForbidden(clientOf('denied').filters.revisions(filter_id))).toBe(true);
    expect((await clientOf('denied').filters.list()).map(({ id }) => id)).not.toContain(filter_id);
  });
});
