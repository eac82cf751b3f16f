/** A view's history through the command and the client, against a mock cluster of two nodes. */
import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest';
import { cel, Winnow } from '../../../src/client/client.js';
import { LIST_GROUPS } from '../../../src/connectors/kafka/protocol/group-messages.js';
import { withinLimits } from '../../../src/views/positions/snapshots.js';
import { runHere } from '../../cli/run-here.js';
import { CatalogScene } from '../../support/catalog/catalog-scene.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import { serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { AdminBroker } from '../../support/kafka/admin-broker.js';
import { newFolder, removeFolders } from '../../support/scan/column-store.js';

const [EU, UK] = [cel`region == "eu"`, cel`region == "uk"`];

/** A key's name is also its secret. */
const KEYS = {
  owner: 'owner:*/*',
  reader: 'source:read:kafka/eu-*/*',
  'not-billing': 'filter:read:kafka/*/* deny:filter:read:kafka/*/billing',
  'one-group': 'filter:read:kafka/*/billing',
};

class HangingBroker extends AdminBroker {
  /** These nodes answer nothing from their next ListGroups until the test ends. */
  hang(nodes: readonly number[]): void {
    const ended = new Promise<void>((resolve) => onTestFinished(() => resolve()));
    this.on(LIST_GROUPS, async (_, node) => {
      if (nodes.includes(node)) await ended;
      return { groups: node === 0 ? Array.from(this.commits.keys(), (group) => ({ group })) : [] };
    });
  }
}

const { catalog, remove: removeCatalog } = await newCatalog();
let broker: HangingBroker;
let service: TestService;
let name: string;
let tests = 0;

const viewAs = (token: keyof typeof KEYS, view = name) =>
  new Winnow({ address: service.address, token, onWarning() {} }).view(view);
const run = (...words: string[]) => runHere([...words, '--address', service.address, '--token', 'owner']);
const lastAs = async (token: keyof typeof KEYS, view = name) => (await viewAs(token, view).history()).changes.at(-1)!;

beforeAll(async () => {
  broker = await HangingBroker.start(2);
  broker.add('orders', { end: 900 });
  const keys = Object.entries(KEYS).map(
    ([key, grants]) => `${key} sha256:${createHash('sha256').update(key).digest('hex')} ${grants}`,
  );
  service = await serviceWith({ ...broker.env, WINNOW_AUTH_KEYS: keys.join() }, { catalog });
});
afterAll(async () => {
  await stopServices();
  await removeCatalog();
  broker.stop();
  removeFolders();
});
beforeEach(async () => {
  name = `eu-${++tests}`;
  await viewAs('owner').create('orders', EU);
  broker.commits.set('billing', name).set('audit', name).set('other', 'orders');
  broker.offsets.set('billing', [0, -1, 137]).set('audit', [-1, -1, 5]);
  // A floor is no commit to go back to, so the history leaves this group out.
  broker.commits.set('floored', name);
  broker.offsets.set('floored', [-1, -1, 5]);
  broker.metadata.set('floored', 'winnow:40@5');
  broker.running.add('billing');
});

it('view show leads to each change with its author, its difference and the offsets of that moment', async () => {
  await viewAs('owner').change({ ...UK, fault_policy: 'drop' });
  broker.offsets.set('billing', [0, -1, 800]);
  await viewAs('owner').change(EU);
  const [, advised] = /^in use +since \S+ For all changes: winnow (.*)/m.exec((await run('view', 'show', name)).out)!;
  const { out } = await run(...advised!.split(' '));
  const [, wrong, undone] = out.replaceAll(/ +/g, ' ').split('\n\n');
  expect(wrong!.split('\n ')).toEqual([
    expect.stringMatching(/^Change 2: changed \S+Z by owner$/),
    '- filter region == "eu"',
    '+ filter region == "uk"',
    '- fault_policy stop',
    '+ fault_policy drop',
    'group audit, no members: 2:5',
    'group billing, running: 0:0 2:137',
    'log end 0:0 1:0 2:900',
  ]);
  expect(undone).toContain('billing, running: 0:0 2:800');
});

it('shows definitions, authors and groups only to those who may see them', async () => {
  await viewAs('owner').change(UK);
  expect(JSON.stringify(await viewAs('reader').history())).not.toMatch(/region|owner/);
  expect(await lastAs('not-billing')).toMatchObject({
    author: 'owner',
    snapshot: { groups: [{ group: 'audit' }], incomplete: expect.stringContaining('may not see all groups') },
  });
  await expect(lastAs('one-group')).rejects.toMatchObject({ code: 'forbidden' });
  const view = await catalog.view('kafka', name);
  await catalog.history.noteRewind(view, { author: 'owner', rewind: { group: 'billing', to_change: 2, offsets: [0] } });
  expect((await run('view', 'history', name)).out).toMatch(/moved +billing back to change 2: 0:0/);
  expect(JSON.stringify(await viewAs('not-billing').history())).not.toContain('billing');
  const definition = await catalog.revision(view.binding!.filter_id, 1);
  const closed = { ...view, name: 'eu-private', topic_id: 'a'.repeat(32), private: true } as const;
  await new CatalogScene(catalog).done({ kind: 'put_view', ...closed, use: { definition } });
  await expect(lastAs('reader', 'eu-private')).rejects.toMatchObject({ code: 'forbidden' });
});

it('a broker that hangs leaves the change made, and its offsets unknown', async () => {
  broker.hang([0, 1]);
  await viewAs('owner').change(UK);
  expect((await run('view', 'history', name)).out).toMatch(/"uk"\n +offsets +unknown\. .*didn't answer in time/);
});

it('keeps the groups of the brokers that answer', async () => {
  broker.hang([1]);
  await viewAs('owner').change(UK);
  expect((await lastAs('owner')).snapshot).toMatchObject({
    groups: [{ group: 'audit' }, { group: 'billing', offsets: [0, null, 137] }],
    incomplete: expect.stringContaining("didn't answer in time"),
  });
});

it('the changes of one apply share a reading, and each gets its own groups', async () => {
  const file = join(newFolder(), 'views.toml');
  const table = (view: string) => `[views."${view}"]\ntopic = "orders"\nfilter = "total > 5"\n`;
  writeFileSync(file, `${table(name)}${table('of-{tenant}')}tenant_field = "org"\ntenants = ["a", "b"]`);
  broker.roundTripMs = 30;
  const { code, error } = await run('apply', file, '--yes');
  expect(code, error).toBe(0);
  const entries = await Promise.all([name, 'of-a', 'of-b'].map((view) => lastAs('owner', view)));
  expect(entries.map(({ snapshot }) => snapshot!.groups.length)).toEqual([2, 0, 0]);
  expect(new Set(entries.map(({ snapshot }) => snapshot!.at_micros)).size).toBeLessThan(3);
});

it.each([
  [150, 1, 100],
  [10, 2000, 3],
])('a snapshot of %i groups on %i partitions keeps %i, with the running one', (count, length, kept) => {
  const offsets = Array.from({ length }, () => 123_456_789);
  const all = Array.from({ length: count }, (_, at) => ({ group: `g${at}`, has_members: at === count - 1, offsets }));
  const { groups, incomplete } = withinLimits({ at_micros: 1, end_offsets: offsets, groups: all });
  expect(groups).toEqual([...all.slice(0, kept - 1), all.at(-1)]);
  expect(incomplete).toBe(`The history has room for only ${kept} of the ${count} groups.`);
});
