/** The console asks what a change shows more, and offers no change that `views.strict` would refuse. */
import type { Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Winnow } from '../../../src/client/client.js';
import { TENANT_HEADER } from '../../../src/api/tenant-sample.js';
import { AclBroker } from './acl-broker.js';
import { expectAccessible, expectBrief, expectSoon, retype, Stage } from './stage.js';

const EU = 'region == "eu"';
const HIDING = { keep: ['id'], hash: ['email'], hash_context: 'analytics' };

let broker: AclBroker;
beforeAll(async () => {
  broker = await AclBroker.start();
  broker.add('orders', { partitions: 1 });
  broker.log('orders').append(['eu', 'us'].map((region, id) => JSON.stringify({ id, region, email: 'a@example.com' })));
});
afterAll(() => broker.stop());
const stage = new Stage(() => ({
  ...broker.env,
  WINNOW_VIEWS_HASH_SECRET: 's'.repeat(32),
  WINNOW_VIEWS_STRICT: 'true',
}));

const viewOf = (name: string) => new Winnow({ address: stage.address }).view(name);
const make = (name: string) => viewOf(name).create('orders', { dialect: 'cel', filter: EU, ...HIDING });
const button = (within: Page | Locator, name: string): Locator => within.getByRole('button', { name, exact: true });
const widenBox = (dialog: Locator): Locator => dialog.getByRole('checkbox', { name: 'Let consumers get more' });

async function beginToMake(name: string): Promise<Locator> {
  const page = await stage.open('search', { broker: 'kafka', stream: 'kafka', topic: 'orders', q: EU });
  await button(page, 'Make a view').click();
  await page.getByRole('dialog').getByLabel('Name', { exact: true }).fill(name);
  return page.getByRole('dialog');
}

it('widens a filter only after a tick, which the next edit takes back', async () => {
  await make('wider');
  const page = await stage.open('view', { name: 'wider' });
  await page.getByText('views of the context analytics').waitFor();
  await button(page, 'Change filter').click();
  const dialog = page.getByRole('dialog');
  const filter = dialog.getByRole('textbox', { name: 'New filter' });
  await retype(filter, 'region in ["eu", "us"]');
  await widenBox(dialog).waitFor();
  expect(await button(dialog, 'Change the filter').isDisabled()).toBe(true);
  await expectAccessible(page);
  await expectBrief(page, 'strict-shows-more');
  await widenBox(dialog).check();
  await retype(filter, 'id >= 0');
  await dialog.locator('ins').getByText('id >= 0').waitFor();
  await widenBox(dialog).waitFor();
  expect(await widenBox(dialog).isChecked()).toBe(false);
  await widenBox(dialog).check();
  await button(dialog, 'Change the filter').click();
  await page.getByText('The filter has changed.').waitFor();
  expect((await viewOf('wider').status()).revision).toMatchObject({ filter_text: 'id >= 0', beside: HIDING });
});

it('narrows a filter without a tick, also from a search that names no list', async () => {
  await viewOf('narrower').create('orders', HIDING);
  const dialog = await beginToMake('narrower');
  await button(dialog, 'Make the view').click();
  await button(dialog, 'Change the filter').click();
  await dialog.getByRole('heading', { name: 'is ready' }).waitFor();
  expect((await viewOf('narrower').status()).revision).toMatchObject({ filter_text: EU, beside: HIDING });
});

it('makes a deleted view again without its lists only after a tick', async () => {
  await make('again');
  await viewOf('again').delete();
  const dialog = await beginToMake('again');
  await widenBox(dialog).waitFor();
  expect(await button(dialog, 'Make the view').isDisabled()).toBe(true);
  await widenBox(dialog).check();
  await button(dialog, 'Make the view').click();
  await dialog.getByRole('heading', { name: 'Make again again?' }).waitFor();
  await button(dialog, 'Make the view').click();
  await dialog.getByRole('heading', { name: 'is ready' }).waitFor();
});

it('has no way past a misspelt path', async () => {
  const dialog = await beginToMake('misspelt');
  await dialog.getByRole('checkbox', { name: 'Hide fields' }).check();
  await dialog.getByRole('radio', { name: 'Hide the ticked fields' }).check();
  await dialog.getByLabel('Another path').fill('emial');
  await dialog.getByLabel('Another path').press('Enter');
  await expectSoon(() => dialog.innerText()).toMatch(
    /Did you mean email\?[^]*views.strict, so no check can be overruled/,
  );
  expect(await button(dialog, 'Make the view').isDisabled()).toBe(true);
  expect(await dialog.getByRole('checkbox', { name: /Overrule|Let consumers/ }).count()).toBe(0);
});

it("names a view's tenant, and offers no way to leave it", async () => {
  const headers = { 'content-type': 'application/json', [TENANT_HEADER]: 'true' };
  const body = JSON.stringify({ topic: 'orders', dialect: 'cel', filter_text: EU });
  await fetch(`${stage.address}/v1/views/of-eu`, { method: 'PUT', headers, body });
  const page = await stage.open('view', { name: 'of-eu' });
  await page.getByText('belongs to the tenant eu').waitFor();
  await button(page, 'Change filter').click();
  const dialog = page.getByRole('dialog');
  await retype(dialog.getByRole('textbox', { name: 'New filter' }), `${EU} || id == 1`);
  await dialog.getByText('must have the form').waitFor();
  expect(await button(dialog, 'Change the filter').isDisabled()).toBe(true);
  await expectBrief(page, 'leaves-tenant');
});

it('offers as_table for a change feed', async () => {
  const event = { op: 'c', before: null, after: { id: 1, region: 'eu' }, source: { table: 'orders' } };
  broker.add('feed', { partitions: 1 });
  broker.log('feed').append([JSON.stringify(event)], { each: { key: '1' } });
  const page = await stage.open('search', { broker: 'kafka', stream: 'kafka', topic: 'feed', q: `after.${EU}` });
  await button(page, 'Make a view').click();
  const dialog = page.getByRole('dialog');
  await dialog.getByLabel('Name', { exact: true }).fill('rows');
  await dialog.getByLabel('A row that stops matching').selectOption('debezium');
  await expectBrief(page, 'table-choice');
  await button(dialog, 'Make the view').click();
  await dialog.getByRole('heading', { name: 'is ready' }).waitFor();
  expect((await viewOf('rows').status()).revision?.beside).toMatchObject({ as_table: 'debezium' });
});
