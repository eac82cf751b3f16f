/** A producer changes its records, and the owner of a view or group recovers with the console's buttons alone. */
import type { Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { cel, type ViewFilter } from '../../../src/client/client.js';
import { Consumer } from '../../views/proxy/view-logs/consumer.js';
import { AclBroker } from './acl-broker.js';
import { expectAccessible, expectBrief, expectSoon, expectTidy, overrule, retype, Stage } from './stage.js';

let broker: AclBroker;
beforeAll(async () => {
  broker = await AclBroker.start();
  broker.findsTimes = true;
});
afterAll(() => broker.stop());
const stage = new Stage(() => ({
  ...broker.env,
  WINNOW_KAFKA_PRIVATE_BASES: 'people-*',
  WINNOW_KAFKA_FETCH_ONCE: 'true',
  WINNOW_KAFKA_DRIFT_INTERVAL: '200ms',
}));

const EU = cel`region == "eu"`;
const BOTH = '(has(region) ? region : area) == "eu"';
const TWO_DAYS_MS = 172_800_000;

/** Every tenth order is of the EU. `names` are those of its region and, if it has one, of its e-mail address. */
function write(topic: string, count: number, [region, email]: string[], agoMs = 1000): void {
  if (!broker.topics.has(topic)) broker.add(topic, { partitions: 1 });
  const first = broker.log(topic).end;
  const orders = Array.from({ length: count }, (_, at) => first + at).map((id) => {
    const personal = email && { [email]: `user${id % 20}@example.com` };
    return JSON.stringify({ id, total: 5, shop: 7, [region!]: id % 10 === 9 ? 'eu' : 'us', ...personal });
  });
  broker.log(topic).append(orders, { each: { timestamp: Date.now() - agoMs } });
}

const press = (within: Page | Locator, name: string): Promise<void> =>
  within.getByRole('button', { name, exact: true }).click();
const region = (page: Page, name: string): Locator => page.getByRole('region', { name });
const statusOf = (name: string) => stage.winnow.view(name).status();

async function openView(name: string, topic: string, filter: ViewFilter, isPrivate = false): Promise<Page> {
  broker.acls.push({ user: 'billing', pattern: name }, { user: 'winnow', pattern: topic });
  await stage.winnow.view(name).create(topic, filter, { private: isPrivate });
  return stage.open('view', { name });
}

/** Returns the offsets that a Kafka consumer gets before it reaches the log's end, or the view is stuck. */
async function readAll(name: string): Promise<number[]> {
  const { address, topic } = await statusOf(name);
  const consumer = await Consumer.open(address, { [name]: 0 }, { user: 'billing' });
  await expectSoon(async () => {
    await consumer.poll();
    return consumer.place.offset === broker.log(topic).end || (await statusOf(name)).stuck;
  }).toBe(true);
  return consumer.got;
}

async function changeFilter(page: Page): Promise<void> {
  await press(page.getByRole('dialog'), 'Change the filter');
  await page.getByText('The filter has changed.').waitFor();
}

it('fills the suggested filter in, then names the missed offsets, and rewinds the groups that the user chooses', async () => {
  write('sales', 100, ['region'], TWO_DAYS_MS);
  const page = await openView('sales-eu', 'sales', EU);
  write('sales', 100, ['area']);
  for (const group of ['billing', 'audit']) {
    broker.commits.set(group, 'sales-eu');
    broker.offsets.set(group, [200]);
  }
  await region(page, 'Schema drift').getByText(BOTH).waitFor();
  expect(await region(page, 'Schema drift').innerText()).not.toMatch(/winnow |--|accept_command/);
  await expectAccessible(page);
  await expectTidy(page, 'drift');
  await press(page, 'Use the suggested filter');
  await page.getByRole('heading', { name: '10 records would come' }).waitFor();
  await changeFilter(page);
  expect((await statusOf('sales-eu')).revision!.filter_text).toBe(BOTH);

  const past = region(page, 'Past drift');
  await expectSoon(() => past.innerText()).toMatch(/missed at offsets (99|100) to 199 of partition 0/);
  await expectTidy(page, 'past-drift');
  broker.running.add('audit');
  await press(past, 'Rewind');
  const dialog = page.getByRole('dialog');
  await dialog.getByText(/billing would get .*10 missed and 0 repeated/).waitFor();
  await expectAccessible(page);
  await expectBrief(page, 'rewind');
  await press(dialog, 'Rewind');
  await dialog.getByRole('alert').getByText('audit').waitFor();
  expect(broker.offsets.get('billing')).toEqual([200]);
  await dialog.getByRole('checkbox', { name: 'audit' }).uncheck();
  await press(dialog, 'Rewind');
  await dialog.getByText('billing has gone back.').waitFor();
  expect([broker.offsets.get('billing'), broker.offsets.get('audit')]).toEqual([[100], [200]]);
});

it('offers to leave out broken records, and dates a later rename by its own first record', async () => {
  write('torn', 94, ['region']);
  const page = await openView('torn-eu', 'torn', { ...EU, validate: 'all' });
  broker.log('torn').append(['{"region":']);
  await readAll('torn-eu');
  await press(region(page, 'Stuck at offset 94'), 'Leave out all such records');
  await changeFilter(page);
  expect((await statusOf('torn-eu')).revision!.beside).toMatchObject({ fault_policy: 'drop', validate: 'all' });
  write('torn', 28, ['region']);
  write('torn', 30, ['area']);
  await region(page, 'Schema drift').getByText('began near offset 123 of partition 0').waitFor();
});

it("repairs a group's filter, and fills in the time for its reset", async () => {
  write('refunds', 100, ['region'], TWO_DAYS_MS);
  const names = { stream: 'kafka', topic: 'refunds', group: 'payouts' };
  const group = stage.winnow.stream('kafka').topic('refunds', { broker: 'kafka' }).consumerGroup('payouts');
  await group.create({ filter: EU });
  write('refunds', 100, ['area']);
  const page = await stage.open('group', names, { timezoneId: 'Asia/Tokyo' });
  await press(page, 'Use the suggested filter');
  await changeFilter(page);
  await press(region(page, 'Past drift'), 'Rewind');
  const { past_drifts } = (await stage.winnow.groups(names).next()).value!;
  const minute = Math.floor(past_drifts![0]!.at_micros! / 60e6);
  const inTokyo = new Date((minute - 60 + 9 * 60) * 60_000).toISOString().slice(0, 16);
  expect(await page.getByLabel('Time', { exact: true }).inputValue()).toBe(inTokyo);
});

it('accepts that the producer no longer sends a hidden field', async () => {
  write('visits', 100, ['region', 'email']);
  const page = await openView('visits-eu', 'visits', { ...EU, hide: ['email'] });
  write('visits', 100, ['region'], 0);
  await press(region(page, 'Schema drift'), 'Accept the drift');
  await expectBrief(page, 'accept-drift');
  await press(page.getByRole('dialog'), 'Accept');
  await region(page, 'Past drift').getByText('with its acceptance').waitFor();
  expect((await statusOf('visits-eu')).schema_drift).toBeUndefined();
  // No match was missed.
  expect(await page.getByRole('button', { name: 'Rewind' }).count()).toBe(0);
});

async function openStopped(name: string, ...later: string[]): Promise<[Page, Locator]> {
  const topic = `people-${name}`;
  write(topic, 100, ['region', 'email']);
  const page = await openView(name, topic, { ...EU, keep: ['*'], hide: ['email'] }, true);
  // A field that vanished before the view was made is no drift, so these records aren't backdated.
  write(topic, 100, ['region', ...later], 0);
  const stop = region(page, 'Stopped, because a hidden field has moved');
  await stop.waitFor();
  return [page, stop];
}

it('shows that a private view has stopped, and hides the new name of the field', async () => {
  const [page, stop] = await openStopped('moved', 'contact');
  await expectTidy(page, 'stopped');
  await press(stop, 'Hide the new name');
  expect(await page.getByLabel('Paths to hide').inputValue()).toBe('email\ncontact');
  await expectTidy(page, 'hide-new-name');
  await changeFilter(page);
  await stop.waitFor({ state: 'detached' });
  expect((await statusOf('moved')).revision!.beside).toMatchObject({ keep: ['*'], hide: ['email', 'contact'] });
});

it('says that accepting delivers the field, and accepts no drift that has changed since it was shown', async () => {
  const [page, stop] = await openStopped('gone');
  await press(stop, 'Accept the drift');
  const dialog = page.getByRole('dialog');
  await dialog.getByText('also a hidden field under its new name').waitFor();
  write('people-gone', 100, ['region', 'contact']);
  await expectSoon(async () => (await statusOf('gone')).schema_drift!.detail).toContain('contact');
  await press(dialog, 'Accept');
  await dialog.getByText('Nothing was accepted').waitFor();
  expect((await statusOf('gone')).schema_drift).toMatchObject({ stops_delivery: true });
});

it('shows the row at which a table waits, and goes on once the filter is corrected', async () => {
  broker.add('rows', { partitions: 1 });
  const insert = (id: number, column: string): void => {
    const event = { op: 'c', before: null, after: { id, [column]: 'eu' }, source: { table: 'orders' } };
    broker.log('rows').append([JSON.stringify(event)], { each: { key: `{"id":${id}}`, timestamp: Date.now() + 1 } });
  };
  insert(0, 'region');
  const page = await openView('copy', 'rows', { ...cel`after.region == "eu"`, as_table: 'debezium' });
  insert(1, 'area');
  expect(await readAll('copy')).toEqual([0]);
  const stuck = region(page, 'Stuck at offset 1');
  await stuck.getByText('A column that the filter tests').waitFor();
  expect(await stuck.locator('.stack').first().innerText()).not.toMatch(/winnow |--/);
  await press(stuck, 'Correct the filter');
  await retype(page.getByRole('textbox', { name: 'New filter' }), 'after.region == "eu" || after.area == "eu"');
  // The service can't know that both filters select the same rows.
  await overrule(page.getByRole('dialog'), 'Change the filter');
  await page.getByText('The filter has changed.').waitFor();
  expect(await readAll('copy')).toEqual([0, 1]);
  await stuck.waitFor({ state: 'detached' });
});
