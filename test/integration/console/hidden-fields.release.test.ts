/** Makes, changes and reads views that hide fields, against a mock cluster with logins. */
import { createHash } from 'node:crypto';
import type { Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type FilterDefinition, laser, Winnow } from '../../../src/client/client.js';
import { ACTIONS } from '../../../src/core/access/permission.js';
import { AclBroker } from './acl-broker.js';
import { expectAccessible, expectBrief, expectSoon, retype, shoot, Stage } from './stage.js';

const EU = 'region == "eu"';
const EMAIL = 'ann@example.com';
const LISTS = { keep: ['id', 'region'], hash: ['user.email'] };
/** Each key is its name. */
const GRANTS = {
  owner: `scan stream:kafka/* broker:kafka/* ${ACTIONS.map((action) => `${action}:*/*/*`).join(' ')}`,
  analyst: 'scan stream:kafka/analytics broker:kafka/analytics',
};

let broker: AclBroker;
beforeAll(async () => {
  broker = await AclBroker.start();
  broker.add('orders', { partitions: 1 });
  const orders = ['eu', 'us', 'eu'].map((region, id) =>
    JSON.stringify({ id, region, user: { name: 'Ann', email: EMAIL }, items: [{ sku: 'a-1' }] }),
  );
  broker.log('orders').append(orders, { each: { key: EMAIL, headers: [['trace', 't-1']] } });
});
afterAll(() => broker.stop());
const stage = new Stage(() => ({
  ...broker.env,
  WINNOW_KAFKA_PRIVATE_BASES: 'orders',
  WINNOW_VIEWS_HASH_SECRET: 's'.repeat(32),
  WINNOW_AUTH_KEYS: Object.entries(GRANTS)
    .map(([key, grants]) => `${key} sha256:${createHash('sha256').update(key).digest('hex')} ${grants}`)
    .join(','),
}));

const owner = (): Winnow => new Winnow({ address: stage.address, token: 'owner' });
const savedOf = async (name: string): Promise<object> => (await owner().view(name).status()).revision!.beside;
const button = (within: Page | Locator, name: string): Locator => within.getByRole('button', { name, exact: true });
const tick = (dialog: Locator, name: string): Promise<void> =>
  dialog.getByRole('checkbox', { name, exact: true }).check();
const widen = (within: Page | Locator): Promise<void> =>
  within.getByRole('checkbox', { name: 'Let consumers get more' }).check();
const afterIn = (dialog: Locator): Locator => dialog.getByRole('region', { name: 'As consumers get it' });

async function begin(name: string, q: string): Promise<Locator> {
  const page = await stage.open('search', { broker: 'kafka', stream: 'kafka', topic: 'orders', q, secret: 'owner' });
  await button(page, 'Make a view').click();
  await page.getByRole('dialog').getByLabel('Name', { exact: true }).fill(name);
  return page.getByRole('dialog');
}

async function make(dialog: Locator): Promise<void> {
  await button(dialog, 'Make the view').click();
  await dialog.getByRole('heading', { name: 'is ready' }).waitFor();
}

it('offers keep first, and shows a record before and after with the findings', async () => {
  const dialog = await begin('kept', EU);
  await tick(dialog, 'Hide fields');
  expect(await dialog.getByRole('radio').first().isChecked()).toBe(true);
  expect(await dialog.getByRole('radiogroup').innerText()).toMatch(/^\s*Keep only .* adds later/);
  for (const name of ['Keep id', 'Keep items.sku', 'Keep headers.trace', 'Hash user.email']) await tick(dialog, name);
  await expectSoon(() => afterIn(dialog).innerText()).toMatch(/t-1[^]*"id": 0[^]*"email": "[\da-f-]{36}"[^]*a-1/);
  expect(await afterIn(dialog).innerText()).not.toMatch(/ann|region/i);
  expect(await dialog.getByRole('region', { name: 'As it is stored' }).innerText()).toContain(EMAIL);
  expect(await dialog.innerText()).toMatch(/random secret[^]*isn't private[^]*notes? for consumers/);
  await expectAccessible(dialog.page());
  await expectBrief(dialog.page(), 'hiding-ticks');
  await button(dialog, 'Another record').click();
  await expectSoon(() => afterIn(dialog).innerText()).toContain('"id": 2');
  await expectBrief(dialog.page(), 'hiding-before-after');
  await dialog.getByText(/notes? for consumers/).click();
  await dialog.getByText('lists nothing of the key').waitFor();
  await make(dialog);
  await expectBrief(dialog.page(), 'hiding-ready');
  expect(await savedOf('kept')).toMatchObject({
    keep: ['id', 'items.sku', 'headers.trace', 'user.email'],
    hash: ['user.email'],
  });
});

it('makes no view while nothing is ticked, and hides the rest if only a hash is', async () => {
  const dialog = await begin('hashed', '');
  await dialog.getByText('Tick at least one field.').waitFor();
  expect(await button(dialog, 'Make the view').isDisabled()).toBe(true);
  await tick(dialog, 'Hash record.key');
  await make(dialog);
  expect(await savedOf('hashed')).toMatchObject({ keep: ['record.key'], hash: ['record.key'] });
});

it('takes a typed path, and warns until nothing is misspelt or still visible', async () => {
  const dialog = await begin('typed', EU);
  await tick(dialog, 'Hide fields');
  await tick(dialog, 'Keep id');
  await dialog.getByRole('radio', { name: 'Hide the ticked fields' }).check();
  await dialog.getByLabel('Another path').fill('user.emial');
  await dialog.getByLabel('Another path').press('Enter');
  await dialog.getByRole('alert').getByText('Did you mean user.email?').waitFor();
  await dialog.getByLabel('Hide user.emial').uncheck();
  await tick(dialog, 'Hide user');
  await dialog.getByRole('alert').getByText('a string of user, in record.key').waitFor();
  await dialog.getByRole('checkbox', { name: 'Overrule the check' }).waitFor();
  await expectBrief(dialog.page(), 'hiding-leak');
  await tick(dialog, 'Hide record.key');
  await make(dialog);
  expect(await savedOf('typed')).toMatchObject({ hide: ['user', 'record.key'] });
});

it('warns in plain sight if the check for leaks read too little, even if it has records to show', async () => {
  const dialog = await begin('unchecked', EU);
  const finding = { pointer: '', level: 'unchecked', reason: 'records_not_checked', hint: 'The time ran out.' };
  await dialog.page().route('**/v1/filters/check', async (route) => {
    await route.fulfill({ json: { ...(await (await route.fetch()).json()), findings: [finding] } });
  });
  await tick(dialog, 'Hide fields');
  await tick(dialog, 'Keep id');
  await afterIn(dialog).waitFor();
  await dialog.getByText(finding.hint).waitFor();
});

it("shows a view's lists, and keeps them when its filter changes", async () => {
  await owner()
    .view('changed')
    .create('orders', { dialect: 'cel', filter: EU, ...LISTS });
  const page = await stage.open('view', { name: 'changed', secret: 'owner' });
  expect(await page.getByRole('region', { name: 'Hidden fields' }).innerText()).toMatch(
    /Keeps only id, region\s+Hashes user.email/,
  );
  await expectAccessible(page);
  await expectBrief(page, 'hiding-view');

  await button(page, 'Change filter').click();
  const dialog = page.getByRole('dialog');
  await retype(dialog.getByRole('textbox', { name: 'New filter' }), 'id == 1');
  await dialog.getByRole('heading', { name: '1 record would come' }).waitFor();
  await dialog.getByText('Open it to see the stored record.').first().waitFor();
  await expectBrief(page, 'hiding-change');
  await dialog.getByText('A record before and after hiding').click();
  await expectSoon(() => afterIn(dialog).innerText()).toContain('"us"');
  await widen(dialog);
  await button(dialog, 'Change the filter').click();
  await page.getByText('The filter has changed.').waitFor();
  expect((await owner().view('changed').status()).revision).toMatchObject({ filter_text: 'id == 1', beside: LISTS });

  const again = await begin('changed', EU);
  await button(again, 'Make the view').click();
  await widen(again);
  await button(again, 'Change the filter').click();
  await again.getByRole('heading', { name: 'is ready' }).waitFor();
  expect((await owner().view('changed').status()).revision).toMatchObject({ filter_text: EU, beside: LISTS });
});

async function beginChange(name: string, definition: FilterDefinition): Promise<Page> {
  await owner()
    .view(name)
    .create('orders', { ...definition, ...LISTS });
  const page = await stage.open('view', { name, secret: 'owner' });
  await button(page, 'Change filter').click();
  return page;
}

it("keeps a row's operator while its field is typed, the view's options, and what is hidden meanwhile", async () => {
  const options = { codec: 'json', fault_policy: 'drop', validate: 'all', hash_context: 'team' } as const;
  const page = await beginChange('rows', { dialect: 'cel', filter: `${EU} && region != "x"`, ...options });
  for (const name of ['net', 'cel', 'Conditions']) await button(page, name).click();
  const row = page.getByRole('group', { name: 'Condition 2' });
  await row.getByLabel('Pick field').waitFor();
  for (const path of ['id', 'items', 'user', 'user.name']) await row.getByLabel('Field', { exact: true }).fill(path);
  const change = page.getByRole('button', { name: 'Change the filter' });
  const meanwhile = { ...options, ...LISTS, keep: ['id'] };
  await owner()
    .view('rows')
    .change({ dialect: 'cel', filter: EU, ...meanwhile });
  await widen(page);
  await change.click();
  await page.getByText('Someone else has changed').waitFor();
  await page.locator('pre.del').getByText(EU, { exact: true }).waitFor();
  await change.click();
  await page.getByText('The filter has changed.').waitFor();
  expect((await owner().view('rows').status()).revision).toMatchObject({
    filter_text: `${EU} && user.name != "x"`,
    beside: meanwhile,
  });
});

it.each([
  ['cel', EU, 'net', '{"path":"id","value":1}', 'stop'],
  ['laser', laser.laserText({ codec: 'json', faultPolicy: 'drop', expr: laser.present('id') }), 'cel', EU, 'drop'],
])("keeps a %s view's options and lists in another language", async (dialect, filter, to, text, fault_policy) => {
  const page = await beginChange(dialect, { dialect, filter, validate: 'all' });
  for (const name of ['iii', 'laser', to]) await button(page, name).click();
  await retype(page.getByRole('textbox', { name: 'New filter' }), text);
  await widen(page);
  await button(page, 'Change the filter').click();
  await page.getByText('The filter has changed.').waitFor();
  expect(await savedOf(dialect)).toMatchObject({ ...LISTS, codec: 'json', validate: 'all', fault_policy });
});

it('opens a private view by its name for a key that has only its grants', async () => {
  await owner()
    .view('analytics')
    .create('orders', { dialect: 'cel', filter: EU, ...LISTS }, { private: true, overrule: ['no_acl', 'open_base'] });
  const page = await stage.open('topics', { secret: 'analyst' });
  await page.getByRole('link', { name: 'analytics' }).click();
  await page.getByText('as its consumers get it').waitFor();
  await retype(page.getByRole('textbox', { name: 'Filter' }), 'id == 2');
  await button(page, 'Search').click();
  await page.goto(`${page.url()}&record=0:2&explain=1`);
  await page.getByText('The filter selects it').waitFor();
  await page.getByText('of the sampled records').waitFor();
  await button(page, 'Previous record').click();
  await page.getByText('The filter rejects it').waitFor();
  const text = await page.locator('body').innerText();
  expect(text).toMatch(/Partition 0, offset 0[^]*[\da-f-]{36}/);
  expect(text).not.toMatch(/ann@|Ann|orders|"us"/);
  expect(await page.getByRole('alert').count()).toBe(0);
  expect(await page.getByRole('link', { name: 'view', exact: true }).count()).toBe(0);
  await shoot(page, 'hiding-by-name');
});

it('shows whose faults a view has, and its records, and offers no filter for it', async () => {
  await owner()
    .view('broken')
    .create('orders', { dialect: 'cel', filter: EU, hash: ['id'] }, { overrule: ['not_rewritable'] });
  await owner().view('dead').create('orders', { faults_of: 'broken' });
  const page = await stage.open('groups', { secret: 'owner' });
  await page.getByRole('row', { name: 'faults of broken' }).getByRole('link', { name: 'dead' }).click();
  await page.getByRole('region', { name: 'Filter' }).getByRole('link', { name: 'broken' }).waitFor();
  expect(await button(page, 'Change filter').count()).toBe(0);
  await expectBrief(page, 'view-of-faults');
  await page.getByRole('link', { name: 'Show its records' }).click();
  await page.getByText('winnow.fault"]').first().waitFor();
  await page.getByText('as its consumers get it').waitFor();
  expect(await button(page, 'Make a view').count()).toBe(0);
});
