/** What `winnow.me()` says that a key may do is what the routes let it do. */
import { createHash } from 'node:crypto';
import { SignJWT } from 'jose';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { cel, type Me, type ServiceError, Winnow } from '../../../../src/client/client.js';
import { ACTIONS } from '../../../../src/core/access/permission.js';
import { newCatalog } from '../../../support/catalog/catalog.js';
import { fuzzSample } from '../../../support/fuzz-mode.js';
import { serviceWith, stopServices, type TestService } from '../../../support/http-service.js';
import { AdminBroker } from '../../../support/kafka/admin-broker.js';
import { newFolder, removeFolders } from '../../../support/scan/column-store.js';

const FILTER = cel`region == "eu"`;
const SECRET = 's'.repeat(32);
/** Its name has every character that a grant must escape. */
const GROUP = { stream: 'kafka', topic: 'orders', group: 'a/b *,%é' };
const GROUP_PATH = 'kafka/orders/a%2Fb%20%2A%2C%25é';
const SHARING = { ...GROUP, group: 'sharing' };
const source = { stream: 'kafka', topic: 'orders' };
/** No object has this position, so a change that is allowed is a conflict and changes nothing. */
const STALE = { ifChangedAt: 1_000_000 };

const on = (resource: string): string => ACTIONS.map((action) => `${action}:${resource}`).join(' ');
/** A key's name is also its secret. */
const KEYS: Readonly<Record<string, string>> = {
  all: `scan stream:*/* store:*/* broker:*/* ${on('*/*/*')}`,
  ...Object.fromEntries(ACTIONS.map((action) => [action.replace(':', '-'), `${action}:*/*/*`])),
  metrics: 'admin',
  store: 'scan stream:ka*/or*s store:data/kafka/orders/*',
  partition: 'scan stream:*/* store:data/kafka/orders/0/*',
  cluster: 'scan stream:*/* broker:kafka/orders',
  elsewhere: `scan stream:other/* store:*/* broker:*/* ${on('other/*/*')}`,
  group: on(GROUP_PATH),
  'group-and-cluster': `source:read:${GROUP_PATH} broker:kafka/*`,
  base: on('kafka/orders/*'),
  view: on('kafka/eu/*'),
  denied: `scan stream:*/* store:*/* ${on('*/*/*')} deny:source:read:kafka/orders/* deny:filter:admin:${GROUP_PATH}`,
};

const groupOf = (winnow: Winnow, { group } = GROUP) => winnow.stream('kafka').topic('orders').consumerGroup(group);
const first = (items: AsyncIterable<unknown>) => items[Symbol.asyncIterator]().next();
const ofGroup = (me: Me) => me.onGroup(GROUP);
const ofView = (me: Me) => me.onView('eu', 'orders');

type Task = readonly [answer: (me: Me) => boolean, attempt: (winnow: Winnow) => Promise<unknown>];

function readingTasks(name: string, place: object): Record<string, Task> {
  const log = { source, ...place };
  return {
    [`search ${name}`]: [(me) => me.maySearch(log), (winnow) => first(winnow.search({ ...log, filter: FILTER }))],
    [`search ${name} as the group`]: [
      (me) => me.maySearch(log, GROUP.group),
      (winnow) => first(winnow.search({ ...log, filter: { group: GROUP.group } })),
    ],
    ...(!('partitions' in place) && {
      [`preview ${name}`]: [(me) => me.maySearch(log), (winnow) => winnow.filters.preview(FILTER, log)],
      [`fields of ${name}`]: [(me) => me.maySearch(log), (winnow) => winnow.fields(log)],
    }),
  };
}

const TASKS: Readonly<Record<string, Task>> = {
  browse: [(me) => me.mayBrowse(), (winnow) => winnow.sources()],
  ...readingTasks('the store', { store: 'data' }),
  ...readingTasks('a partition', { store: 'data', partitions: [0] }),
  ...readingTasks('the broker', { broker: 'kafka' }),
  'see the group': [(me) => ofGroup(me).see, async (winnow) => found((await first(winnow.groups(GROUP))).value)],
  "read the group's filter": [(me) => ofGroup(me).readFilter, (winnow) => groupOf(winnow).filter().get()],
  'change the group': [(me) => ofGroup(me).change, (winnow) => groupOf(winnow).filter().configure(FILTER, STALE)],
  'release the group': [(me) => ofGroup(me).release, (winnow) => groupOf(winnow).filter().release(STALE)],
  'pause the group': [(me) => ofGroup(me).pause, (winnow) => groupOf(winnow).filter().setRevisionEnabled(1, true)],
  'pause a shared filter': [
    (me) => me.onGroup(SHARING, { isShared: true }).pause,
    (winnow) => groupOf(winnow, SHARING).filter().setRevisionEnabled(1, true),
  ],
  'skip in the group': [(me) => ofGroup(me).skip, (winnow) => groupOf(winnow).skip(0, 5)],
  'reset the group': [(me) => ofGroup(me).reset, (winnow) => groupOf(winnow).reset(0, 'earliest', STALE)],
  'see the view': [(me) => ofView(me).see, (winnow) => winnow.view('eu').status()],
  "read the view's filter": [
    (me) => ofView(me).readFilter,
    async (winnow) => found((await winnow.view('eu').status()).revision),
  ],
  'change the view': [(me) => ofView(me).change, (winnow) => winnow.view('eu').change(FILTER, STALE)],
  'pause the view': [(me) => ofView(me).pause, (winnow) => winnow.view('eu').pause(STALE)],
  'skip in the view': [(me) => ofView(me).skip, (winnow) => winnow.view('eu').skip(0, 5)],
  'delete the view': [(me) => ofView(me).delete, (winnow) => winnow.view('eu').delete(STALE)],
  'read a saved filter': [(me) => me.may('filter:read'), (winnow) => winnow.filters.one(1)],
  'save a filter': [(me) => me.may('filter:write'), (winnow) => winnow.filters.register({ name: 'eu', ...FILTER })],
};

/** Some routes leave out what the caller may not see. */
function found(value: unknown): void {
  if (value === undefined) throw Object.assign(new Error('left out'), { code: 'forbidden' });
}

let broker: AdminBroker;
let service: TestService;
let removeCatalog: () => Promise<void>;
const clientOf = (token: string): Winnow => new Winnow({ address: service.address, token });

beforeAll(async () => {
  broker = await AdminBroker.start();
  broker.add('orders');
  const { catalog, remove } = await newCatalog();
  removeCatalog = remove;
  const keys = Object.entries(KEYS).map(
    ([key, grants]) => `${key} sha256:${createHash('sha256').update(key).digest('hex')} ${grants}`,
  );
  const tokens = { ALGORITHM: 'HS256', KEY: SECRET, ISSUER: 'issuer', AUDIENCE: 'winnow', CLOCK_TOLERANCE: '5s' };
  const env = {
    ...broker.env,
    ...Object.fromEntries(Object.entries(tokens).map(([name, value]) => [`WINNOW_AUTH_JWT_${name}`, value])),
    WINNOW_AUTH_KEYS: keys.join(','),
    WINNOW_STORES_DATA: newFolder(),
    WINNOW_CONSOLE_EXPORT: 'false',
  };
  service = await serviceWith(env, { catalog });
  const winnow = clientOf('all');
  await winnow.filters.register({ name: 'eu', ...FILTER });
  await groupOf(winnow, SHARING).filter().configureWith(1, 1, { create: true });
  await groupOf(winnow).create({ filter: FILTER });
  await winnow.view('eu').create('orders', FILTER);
  // The mock has no records to fetch, so a read that is allowed fails at once for another reason.
  broker.topics.delete('orders');
});
afterAll(async () => {
  await stopServices();
  await removeCatalog();
  broker.stop();
  removeFolders();
});

it.each([...new Set(['all', 'group', 'denied', ...fuzzSample(Object.keys(KEYS))])])(
  'the answers for the key %s agree with the routes',
  async (key) => {
    const winnow = clientOf(key);
    const me = await winnow.me();
    const answers: Record<string, boolean> = {};
    const outcomes: Record<string, boolean> = {};
    for (const [name, [answer, attempt]] of Object.entries(TASKS)) {
      const code = await attempt(winnow).then(
        () => 'ok',
        (error: ServiceError) => error.code,
      );
      expect(['ok', 'forbidden', 'conflict', 'not_found'], name).toContain(code);
      answers[name] = answer(me);
      outcomes[name] = code !== 'forbidden';
    }
    expect(answers).toEqual(outcomes);
    if (key === 'all') expect(Object.values(answers)).not.toContain(false);
  },
);

it("tells a key its grants as they were written, and the proxy's address only if it may see groups", async () => {
  expect((await clientOf('store').me()).info).toEqual({
    name: 'store',
    grants: { scopes: ['scan'], streams: ['ka*/or*s'], stores: ['data/kafka/orders/*'], brokers: [], permissions: [] },
    has_catalog: true,
    kafka: { stream: 'kafka', address: service.kafkaAddress, tls: false, needs_broker_grant: true },
    may_export: false,
  });
  expect((await clientOf('group').me()).info.grants!.permissions.join(' ')).toBe(KEYS['group']);
  expect((await clientOf('metrics').me()).info.kafka).not.toHaveProperty('address');
  await expect(clientOf('unknown').me()).rejects.toMatchObject({ code: 'unauthenticated' });
});

it('tells a token when it stops working', async () => {
  const exp = Math.floor(Date.now() / 1000) + 600;
  const token = await new SignJWT({ iss: 'issuer', aud: 'winnow', sub: 'program', exp })
    .setProtectedHeader({ alg: 'HS256' })
    .sign(Buffer.from(SECRET));
  expect((await clientOf(token).me()).info).toMatchObject({ name: 'program', expires_at_ms: (exp + 5) * 1000 });
});

it('without keys it allows all that the service offers, and nothing else', async () => {
  const me = await new Winnow({ address: (await serviceWith({})).address }).me();
  expect(me.info).toEqual({ has_catalog: false, may_export: true });
  const allowed = Object.keys(TASKS).filter((name) => TASKS[name]![0](me));
  expect(allowed).toEqual(Object.keys(TASKS).filter((name) => !/group|the view|filter/.test(name)));
});
