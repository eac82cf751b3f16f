/** The reconciler's rounds, one by one, against a mock cluster of two nodes. */
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { Mutation, OperationOutcome } from '../../../src/server/catalog/catalog.js';
import type { StoredView } from '../../../src/server/catalog/views/view.js';
import { type BrokerSettings, readBrokerUrl } from '../../../src/config/broker-url.js';
import { conditionsOf, healthStateOf } from '../../../src/api/view-health.js';
import { Cluster } from '../../../src/connectors/kafka/client/cluster.js';
import { checkDeletable, checkProvidable, hasOwnTopic, provideTopic } from '../../../src/views/topics/empty-topic.js';
import { PrivateProblems } from '../../../src/views/topics/private-problems.js';
import { TopicAdmin } from '../../../src/views/topics/topic-admin.js';
import { ViewReconciler } from '../../../src/views/topics/view-reconciler.js';
import { FakeCatalog } from '../../support/catalog/fake-catalog.js';
import { AdminBroker } from '../../support/kafka/admin-broker.js';

let broker: AdminBroker;
let admin: TopicAdmin;
let cluster: Cluster;
let reconciler: ViewReconciler;
let views: StoredView[];
let changes: [Mutation, unknown][];
let warnings: object[];

function adminAt(url: string): TopicAdmin {
  const settings = readBrokerUrl(url) as BrokerSettings;
  cluster = new Cluster('test', settings);
  return new TopicAdmin(cluster, settings, new AbortController().signal);
}

beforeEach(async () => {
  [views, changes, warnings] = [[], [], []];
  broker = await AdminBroker.start(2);
  broker.add('orders');
  admin = adminAt(`kafka://${broker.address}`);
  reconciler = new ViewReconciler({
    admin,
    privateProblems: new PrivateProblems(admin, []),
    filterProblems: { of: async () => [] },
    catalog: {
      topicNotes: new FakeCatalog().topicNotes,
      starts: new FakeCatalog().starts,
      apply: async ({ mutation, if_changed_at }) => {
        changes.push([mutation, if_changed_at]);
        return {} as OperationOutcome;
      },
    },
    views: async () => views,
    info: () => {},
    warn: (fields) => warnings.push(fields),
    onFault: (fault) => expect.unreachable(String(fault)),
  });
});
afterEach(async () => {
  await cluster.close();
  broker.stop();
});

function addView(name: string, state: StoredView['state'] = 'active'): void {
  broker.add(name, { limit: '0' });
  const [base_id, topic_id] = [broker.topics.get('orders')!.id, broker.topics.get(name)!.id];
  views.push({ stream: 'kafka', name, topic: 'orders', base_id, topic_id, state, policy_generation: 1, changed_at: 7 });
}

function broken(): string[] {
  const isBroken = ({ name }: StoredView) =>
    healthStateOf(conditionsOf({ problems: reconciler.problems.get(name) })) === 'broken';
  return views.filter(isBroken).map(({ name }) => name);
}

it('asks nothing without views, and one question for a thousand', async () => {
  await reconciler.round();
  expect(broker.asked).toEqual([]);
  for (let index = 0; index < 1000; index += 1) addView(`view-${index}`);
  await reconciler.round();
  expect([broker.asked, warnings]).toEqual([['ApiVersions', 'Metadata'], []]);
});

it('grows the topics of active and paused views in one request, but no topic of anyone else', async () => {
  for (const state of ['active', 'paused', 'deleted'] as const) addView(state, state);
  addView('replaced');
  broker.add('replaced');
  broker.alter('orders', { partitions: 5 });
  await reconciler.round();
  expect(views.map(({ name }) => broker.topics.get(name)!.partitions)).toEqual([5, 5, 3, 3]);
  expect(broker.asked.filter((request) => request === 'CreatePartitions')).toHaveLength(1);
});

it("doesn't grow a topic for a base that was created again", async () => {
  addView('eu');
  broker.add('orders', { partitions: 5 });
  await reconciler.round();
  expect([broker.topics.get('eu')!.partitions, warnings]).toMatchObject([3, [{ code: 'base_replaced' }]]);
});

it('notices a lock that was removed at the broker within 20 rounds, and its return in the next', async () => {
  for (const state of ['active', 'deleted'] as const) {
    addView(state, state);
    broker.alter(state, { limit: null });
  }
  for (let round = 0; round < 21; round += 1) await reconciler.round();
  expect([broken(), warnings]).toMatchObject([['active'], [{ code: 'topic_unlocked' }]]);
  broker.alter('active', { limit: '1' });
  await reconciler.round();
  expect(broken()).toEqual([]);
});

it('notices records in an empty topic within 20 rounds, and remembers them until the topic is another', async () => {
  addView('eu');
  broker.alter('eu', { end: 1 });
  for (let round = 0; round < 21; round += 1) await reconciler.round();
  expect([broken(), warnings]).toMatchObject([['eu'], [{ code: 'topic_has_records' }]]);
  views = [];
  addView('eu');
  await reconciler.round();
  expect(broken()).toEqual([]);
});

it('names the views that are broken, but none that it could not check', async () => {
  for (const name of ['sound', 'gone']) addView(name);
  broker.topics.delete('gone');
  await reconciler.round();
  expect(broken()).toEqual(['gone']);
  broker.denied.add('Metadata');
  await reconciler.round();
  expect(broken()).toEqual([]);
});

it('gets past a configured broker that is down, also with two questions at once', async () => {
  const down = await AdminBroker.start();
  down.stop();
  admin = adminAt(`kafka://${down.address},${broker.address}`);
  const answers = await Promise.all([admin.topics(['orders']), admin.topics(['orders'])]);
  expect(answers.flat().map(({ error }) => error)).toEqual([0, 0]);
});

it('finds no problem if another replica has grown the topic first', async () => {
  addView('eu');
  broker.alter('orders', { partitions: 5 });
  broker.onRequest = (request) => void (request === 'CreatePartitions' && broker.alter('eu', { partitions: 5 }));
  await reconciler.round();
  expect(warnings).toEqual([]);
});

it('logs a problem once, keeps trying, and logs it again if it comes back', async () => {
  addView('eu');
  for (const partitions of [4, 5]) {
    broker.denied.add('CreatePartitions');
    broker.alter('orders', { partitions });
    await reconciler.round();
    await reconciler.round();
    broker.denied.clear();
    await reconciler.round();
    expect(broker.topics.get('eu')).toMatchObject({ partitions });
  }
  expect(warnings).toMatchObject([{ code: 'topic_too_small' }, { code: 'topic_too_small' }]);
});

it('forgets only deleted views whose topic is gone or is another one', async () => {
  for (const name of ['kept', 'gone', 'replaced']) addView(name, 'deleted');
  addView('living');
  for (const name of ['gone', 'living']) broker.topics.delete(name);
  broker.add('replaced');
  await reconciler.round();
  expect(changes).toEqual(
    ['gone', 'replaced'].map((name) => [{ kind: 'delete_view', stream: 'kafka', name, forget: true }, [7]]),
  );
});

it("doesn't forget a view whose topic the login can't see", async () => {
  addView('eu', 'deleted');
  broker.denied.add('Metadata');
  await reconciler.round();
  expect(changes).toEqual([]);
});

it("doesn't forget a view while another broker still has its topic", async () => {
  addView('eu', 'deleted');
  broker.behind.set(0, new Map(broker.topics));
  broker.topics.delete('eu');
  const changesAtQuestion: number[] = [];
  broker.onRequest = (request, node) => {
    if (request === 'Metadata' && node === 0 && changesAtQuestion.push(changes.length) === 2) broker.behind.clear();
  };
  await reconciler.round();
  expect([changesAtQuestion, changes.length]).toEqual([[0, 0], 1]);
});

describe('a broker that is behind', () => {
  /** Makes the configured broker lack a topic, or have another of its name. The cluster doesn't wait for it. */
  function mislead(name: string, fate: 'lacks' | 'confuses'): void {
    const topics = new Map(broker.topics);
    if (fate === 'lacks') topics.delete(name);
    else topics.set(name, { ...topics.get(name)!, id: 'ab'.repeat(16) });
    broker.behind.set(1, topics);
    const settled = cluster.withRetries.bind(cluster);
    vi.spyOn(cluster, 'withRetries').mockImplementation((signal, attempt) => settled(signal, attempt, 0));
  }

  describe.each([
    ['lacks', 'eu'],
    ['confuses', 'eu'],
    ['lacks', 'orders'],
    ['confuses', 'orders'],
  ] as const)('and %s %s', (fate, name) => {
    it.each(['has it', 'is silent'])('causes no advice to delete, if the other %s', async (other) => {
      addView('eu');
      mislead(name, fate);
      if (other === 'is silent') broker.silent.add(0);
      await reconciler.round();
      const unknown = { code: 'unknown', detail: expect.stringContaining(`One broker lacks the topic ${name},`) };
      expect([warnings, broken()]).toEqual([[unknown], []]);
      await expect(checkProvidable(admin, 'eu', 'orders', views[0])).rejects.toMatchObject({ code: 'unavailable' });
    });
  });

  it('lets no deleted view be forgotten, and no topic be deleted unchecked, while the other is silent', async () => {
    addView('eu', 'deleted');
    mislead('eu', 'lacks');
    broker.silent.add(0);
    await reconciler.round();
    expect(changes).toEqual([]);
    for (const step of [hasOwnTopic, checkDeletable])
      await expect(step(admin, views[0]!)).rejects.toMatchObject({ code: 'unavailable' });
  });

  it('causes no problem at all if it catches up', async () => {
    broker.behind.set(1, new Map(broker.topics));
    addView('eu');
    broker.onRequest = (request, node) => void (request === 'Metadata' && node === 0 && broker.behind.clear());
    expect(await reconciler.problemsOf(views)).toEqual([[]]);
  });

  it('knows a new topic before its view is saved', async () => {
    broker.behind.set(1, new Map(broker.topics));
    broker.onRequest = (request, node) => void (request === 'Metadata' && node === 0 && broker.behind.clear());
    const unused = () => expect.unreachable();
    const saving = {
      before: undefined,
      save: async () => broker.behind.size,
      noteCreation: async () => {},
      noteTakeOver: unused,
      abandon: unused,
    };
    expect(await provideTopic(admin, 'eu', 'orders', saving)).toBe(0);
  });
});

it.each([
  ['kafka://[::1]:9092', "Run this: kafka-topics --bootstrap-server '[::1]:9092' --topic eu --delete"],
  [
    'kafka://me:secret@one,two?sasl=plain',
    "Run this, with an administrator's credentials in --command-config FILE: kafka-topics --bootstrap-server one:9092 --topic eu --delete",
  ],
])('advice for %s can be pasted, and has no password', (url, advice) => {
  expect(adminAt(url).advice('topics', 'eu', '--delete')).toBe(advice);
});

it.each([
  ['topics', '--delete', "'eu[.]x'"],
  ['topics', '--alter --partitions 2', "'eu[.]x'"],
  ['topics', '--create', 'eu.x'],
  ['configs', '--alter', 'eu.x'],
] as const)('advice for kafka-%s %s names no topic but eu.x', (tool, options, word) => {
  expect(adminAt('kafka://one').advice(tool, 'eu.x', options)).toContain(` --topic ${word} ${options}`);
});
