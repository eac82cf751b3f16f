/** What the console says and does about the base and the empty topic of a view, against a mock cluster. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { cel, type ViewFetching } from '../../../src/client/client.js';
import { AdminBroker } from '../../support/kafka/admin-broker.js';
import { expectAccessible, expectBrief, expectSoon, overrule, shoot, Stage } from './stage.js';

let broker: AdminBroker;
beforeAll(async () => {
  broker = await AdminBroker.start();
  broker.add('orders', { end: 100 });
});
afterAll(() => broker.stop());
const stage = new Stage(() => broker.env);

async function takeOver(name: string, offsets: number[]): Promise<void> {
  broker.add(name, { limit: '5000' });
  await stage.winnow.view(name).create('orders', cel`region == "eu"`, { overrule: ['topic_exists'] });
  broker.commits.set('billing', name);
  broker.offsets.set('billing', offsets);
}

it('keeps a topic that has offsets, says so, and gives it back when asked again', async () => {
  await takeOver('retry', [0, 0, 7]);
  const page = await stage.open('view', { name: 'retry' });
  const dialog = page.getByRole('dialog');
  await page.getByRole('button', { name: 'Delete' }).click();
  await dialog.getByText('The topic retry existed before the view.').waitFor();
  await dialog.getByRole('button', { name: 'Delete' }).click();
  await page.getByRole('status').getByText('it holds the offsets of the group billing').waitFor();
  await page.getByText('deleted', { exact: true }).waitFor();
  await expectBrief(page, 'view-topic-kept');
  expect(broker.topics.get('retry')).toMatchObject({ limit: '1' });

  await page.getByRole('button', { name: 'Delete' }).click();
  await dialog.getByText('Its groups are moved to offset 0').waitFor();
  await expectAccessible(page);
  await expectBrief(page, 'view-give-back');
  await dialog.getByRole('button', { name: 'Delete' }).click();
  await dialog.getByText('0:0, 1:0, 2:7').waitFor();
  await dialog.getByRole('button', { name: 'Close' }).click();
  await page.getByRole('heading', { name: 'Views', exact: true }).waitFor();
  expect([broker.topics.get('retry')!.limit, broker.offsets.get('billing')]).toEqual(['5000', [0, 0, 0]]);
});

it("deletes a group's offsets only once it has stopped, and shows them", async () => {
  await takeOver('busy', [0, 0, 9]);
  const page = await stage.open('view', { name: 'busy' });
  const dialog = page.getByRole('dialog');
  await page.getByRole('button', { name: 'Delete' }).click();
  await dialog.getByLabel('Also delete its empty topic').check();
  broker.running.add('billing');
  await dialog.getByRole('button', { name: 'Delete' }).click();
  await dialog.getByText('Nothing was deleted. Consumers of the group billing still run').waitFor();
  expect(broker.topics.has('busy')).toBe(true);
  broker.running.clear();
  await dialog.getByRole('button', { name: 'Delete' }).click();
  await dialog.getByText('0:0, 1:0, 2:9').waitFor();
  expect(broker.topics.has('busy')).toBe(false);
});

it('shows a group that fell to 0 with the command that restores it', async () => {
  await takeOver('eu', [0, 0, 50]);
  await stage.winnow.view('eu').status();
  broker.offsets.set('billing', [0, 0, 0]);
  const page = await stage.open('view', { name: 'eu' });
  await page.getByText('a group fell to 0').waitFor();
  expect(await page.getByRole('region', { name: 'Consumer groups' }).innerText()).toMatch(
    /from 50 in partition 2\.[^]*--topic eu:2 --to-offset 50 --execute/,
  );
  await expectBrief(page, 'view-fell-to-zero');
});

it("doesn't show a search of a paused view as one without matches", async () => {
  await takeOver('uk', []);
  await stage.winnow.view('uk').pause();
  const page = await stage.open('search', { broker: 'kafka', stream: 'kafka', topic: 'uk' });
  expect(await page.getByRole('alert').first().innerText()).toMatch(/paused.*press "Resume"/);
  await page.getByRole('link', { name: 'view', exact: true }).click();
  await page.getByRole('button', { name: 'Resume' }).waitFor();
});

it('says what a private view needs where the service has none', async () => {
  const page = await stage.open('search', { broker: 'kafka', stream: 'kafka', topic: 'orders', q: 'id == 1' });
  await page.getByRole('button', { name: 'Make a view' }).click();
  expect(await page.getByRole('checkbox', { name: 'Private' }).isDisabled()).toBe(true);
  await expectBrief(page, 'private-unavailable');
  await page.getByRole('dialog').getByText('Details').click();
  await page
    .getByText('start Winnow with orders in kafka.private_bases, and SASL credentials in kafka.broker.')
    .waitFor();
});

it('says how the base is fetched, what the broker was spared, and why a view has fallen back', async () => {
  await stage.winnow.view('us').create('orders', cel`region == "us"`);
  const page = await stage.open('view', { name: 'us' });
  const tile = () => page.getByRole('group', { name: 'Broker traffic saved' }).innerText();
  expect(await tile()).toMatch(/0 B\s+Winnow fetches orders once for all its views/);

  // The mock cluster has no records to fetch.
  const status = await stage.winnow.view('us').status();
  const answer = async (fetching: ViewFetching): Promise<void> => {
    await page.route('**/v1/views/us?*', (route) => route.fulfill({ json: { ...status, fetching } }));
    await page.reload();
  };
  await answer({ mode: 'once', bytes_fetched: 2e9, bytes_spared: 18e9 });
  await expectSoon(tile).toMatch(/18 GB\s+Winnow fetches/);
  await expectBrief(page, 'view-fetched-once');
  await page.getByText('About these figures').click();
  await page.getByText('has fetched 2 GB').waitFor();
  await answer({ mode: 'off' });
  await expectSoon(tile).toContain('Each consumer fetches orders for itself, because kafka.fetch_once is off.');
  await answer({ mode: 'fallback', detail: 'The principal in kafka.broker may not read orders.' });
  await page.getByText('to each consumer separately. The principal in kafka.broker may not read orders.').waitFor();
  await expectAccessible(page);
  await expectBrief(page, 'view-fallback');
  await page.getByText('About these figures').click();
  await page.getByText('You may not see the bytes of orders.').waitFor();
});

it("finds a view by the name of a consumer group, and says if it can't list the groups", async () => {
  await stage.winnow.view('asia').create('orders', cel`region == "asia"`);
  for (const group of ['audit', 'mail', 'Shipping-Labels']) broker.commits.set(group, 'asia');
  const page = await stage.open('views', { narrow: 'shipping-labels ' });
  await expectSoon(() => page.getByRole('rowheader').allInnerTexts()).toEqual([
    'asia\nview of orders\nread by Shipping-Labels and 2 more',
  ]);
  const view = { ...(await stage.winnow.view('asia').status()), groups: [], groups_problem: { detail: 'No reply.' } };
  await page.route('**/v1/views*', (route) => route.fulfill({ json: { views: [view] } }));
  await page.reload();
  await page.getByText("A group's name may not find its view. No reply.").waitFor();
});

it("suggests no name of another Winnow's view, lists that as one, and warns before its topic is deleted", async () => {
  broker.add('emea-orders', { limit: '1' });
  broker.commits.set('payroll', 'emea-orders');
  let page = await stage.open('topics', { q: 'emea' });
  await expectSoon(() => page.getByRole('rowheader').allInnerTexts()).toEqual(['emea-orders view of another Winnow']);
  expect(await page.locator('tbody').innerText()).not.toContain('unavailable');
  await shoot(page, 'topics-other-winnow');

  page = await stage.open('search', { broker: 'kafka', stream: 'kafka', topic: 'orders', q: 'region == "emea"' });
  await page.getByRole('button', { name: 'Make a view' }).click();
  const name = page.getByRole('dialog').getByLabel('Name');
  await expectSoon(() => name.inputValue()).toBe('emea-2-orders');
  await name.fill('emea-orders');
  await page.getByRole('alert').getByText('is the view of another Winnow').waitFor();
  await overrule(page.getByRole('dialog'), 'Make the view');
  await page.getByRole('link', { name: 'Open the view' }).click();

  await page.getByRole('button', { name: 'Delete' }).click();
  await page.getByLabel('Also delete its empty topic').check();
  await page.getByRole('dialog').getByRole('alert').getByText('the offsets of the group payroll').waitFor();
  await page.getByRole('button', { name: 'Delete anyway' }).waitFor();
  await expectBrief(page, 'view-delete-other-winnow');
});

it('lists the size, retention and compaction of topics', async () => {
  const settings = { 'retention.ms': '604800000', 'retention.bytes': '50000000000' };
  broker.add('kept-events', { partitions: 1, cleanup: 'delete', settings, bytes: 1_500_000 });
  broker.add('kept-states', { partitions: 1, cleanup: 'compact', settings, bytes: 0 });
  const page = await stage.open('topics', { q: 'kept-' });
  await expectSoon(() => page.locator('tbody tr').allInnerTexts()).toEqual([
    'kept-events\t1\t0\t1.5 MB\t7 days or 50 GB\t',
    'kept-states compacted\t1\t0\t0 B\tno limit\t',
  ]);
});

it("takes a search from a store to a broker, and names a topic that the broker doesn't have", async () => {
  broker.add('in-both', { partitions: 1 });
  for (const [topic, shown] of [
    ['in-both', 'There are no records here'],
    ['only-stored', 'kafka has no topic "only-stored"'],
  ] as const) {
    stage.write(topic, [{ value: '{}' }]);
    const page = await stage.search(topic);
    await page.getByRole('combobox', { name: 'Cluster' }).selectOption({ label: 'kafka' });
    await page.getByRole('heading', { name: shown }).waitFor();
  }
});
