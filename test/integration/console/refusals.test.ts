/** Each way in which the console changes a view or a group's filter meets the service's refusal, and can answer it. */
import { join } from 'node:path';
import type { Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { cel, Winnow } from '../../../src/client/client.js';
import { winnow } from '../../support/command.js';
import { startService } from '../../support/service-process.js';
import { TEST_SETTINGS } from '../../support/test-settings.js';
import { AclBroker } from './acl-broker.js';
import { expectAccessible, expectBrief, expectSoon, MAIN, pressAdvanced, retype, Stage } from './stage.js';

const [EU, MISSPELT] = ['region == "eu"', 'regoin == "eu"'];
const REFUSED = 'The service has refused this, and changed nothing.';

let broker: AclBroker;
beforeAll(async () => {
  broker = await AclBroker.start();
  const order = (id: number): string =>
    JSON.stringify({ id, region: id % 2 ? 'us' : 'eu', email: 'a@example.com', buyer: { name: 'A', card: '4111' } });
  for (const topic of ['orders', 'latest']) {
    broker.add(topic, { partitions: 1, ...(topic === 'latest' && { cleanup: 'compact' }) });
    for (let id = 0; id < 20; id++) broker.log(topic).append([order(id)], { each: { key: `k${id}` } });
    broker.acls.push({ user: 'winnow', pattern: topic });
  }
});
afterAll(() => broker.stop());
const stage = new Stage(() => ({ ...broker.env, WINNOW_KAFKA_PRIVATE_BASES: 'orders' }));

const button = (within: Page | Locator, name: string): Locator => within.getByRole('button', { name, exact: true });
const box = (dialog: Locator, name: string): Locator => dialog.getByRole('checkbox', { name });
const view = (name: string) => stage.winnow.view(name);
const group = (name: string) => stage.winnow.stream('kafka').topic('orders', { broker: 'kafka' }).consumerGroup(name);
const viewFilter = (name: string) => async () => (await view(name).status()).revision!.filter_text;
const groupFilter = (name: string) => async () => (await group(name).filter().get()).revision.filter_text;
const besideOf = async (name: string) => (await view(name).status()).revision!.beside;

/** With `isBlind`, the dialog's own check finds nothing, as if the records had changed since. */
async function open(screen: string, params: Record<string, string>, isBlind = false): Promise<Page> {
  const page = await stage.open(screen, params);
  if (isBlind) await page.route('**/v1/filters/check', (route) => route.fulfill({ json: { findings: [] } }));
  return page;
}

async function beginView(name: string, q: string, { topic = 'orders', isBlind = false } = {}): Promise<Locator> {
  broker.acls.push({ user: 'billing', pattern: name });
  const page = await open('search', { broker: 'kafka', stream: 'kafka', topic, q }, isBlind);
  await button(page, 'Make a view').click();
  await page.getByRole('dialog').getByLabel('Name', { exact: true }).fill(name);
  return page.getByRole('dialog');
}

async function beginChange(page: Page, text: string): Promise<Locator> {
  await button(page, 'Change filter').click();
  await retype(page.getByRole('textbox', { name: 'New filter' }), text);
  return page.getByRole('dialog');
}

async function beginUndo(name: string, isBlind = false): Promise<Locator> {
  const page = await open('view', { name }, isBlind);
  await page.getByText('History').click();
  await button(page.getByRole('listitem', { name: 'Change 1' }), 'Restore').click();
  return page.getByRole('dialog');
}

/** Each opens a dialog whose button would set a misspelt filter. */
const WAYS: Record<string, () => Promise<[dialog: Locator, label: string, read: () => Promise<string>]>> = {
  'a new view': async () => [await beginView('new', MISSPELT, { isBlind: true }), 'Make the view', viewFilter('new')],
  'a view that is made again': async () => {
    await view('again').create('orders', cel`region == "eu"`);
    await view('again').delete();
    const dialog = await beginView('again', MISSPELT, { isBlind: true });
    // Answers the question that comes between the button and the service.
    await dialog
      .page()
      .addLocatorHandler(dialog.getByRole('heading', { name: 'Make again again?' }), () =>
        button(dialog, 'Make the view').click(),
      );
    return [dialog, 'Make the view', viewFilter('again')];
  },
  "a view's new filter": async () => {
    await view('changed').create('orders', cel`region == "eu"`);
    const page = await open('view', { name: 'changed' }, true);
    return [await beginChange(page, MISSPELT), 'Change the filter', viewFilter('changed')];
  },
  'an undo': async () => {
    await view('undone').create('orders', cel`regoin == "eu"`, { overrule: ['no_record_fits'] });
    await view('undone').change(cel`region == "eu"`);
    return [await beginUndo('undone', true), 'Undo', viewFilter('undone')];
  },
  'a new group': async () => {
    const page = await open('search', { broker: 'kafka', stream: 'kafka', topic: 'orders', q: MISSPELT }, true);
    await pressAdvanced(page, 'Give to a group');
    await page.getByRole('dialog').getByLabel('Name').fill('new');
    return [page.getByRole('dialog'), 'Give the filter', groupFilter('new')];
  },
  "a group's new filter": async () => {
    await group('changed').create({ filter: cel`region == "eu"` });
    const page = await open('group', { stream: 'kafka', topic: 'orders', group: 'changed' }, true);
    return [await beginChange(page, MISSPELT), 'Change the filter', groupFilter('changed')];
  },
  "a saved filter's revision": async () => {
    const { id } = await stage.winnow.filters.register({ name: 'europe', ...cel`region == "eu"` });
    await view('moved').create('orders', { filter_id: id, revision: 1 });
    await stage.winnow.filters.revise(id, 1, cel`regoin == "eu"`);
    const page = await open('filter', { id: String(id) }, true);
    await button(page, 'Move to revision 2').click();
    return [page.getByRole('dialog'), 'Change the filter', viewFilter('moved')];
  },
};

it.each(Object.keys(WAYS))('shows why the service refuses %s, and overrules that only after a tick', async (way) => {
  const [dialog, label, read] = await WAYS[way]!();
  await button(dialog, label).click();
  await dialog.getByText(REFUSED).waitFor();
  await dialog.getByRole('alert').getByText('did you mean').waitFor();
  expect(await button(dialog, label).isDisabled()).toBe(true);
  expect(await read().catch(() => undefined)).not.toBe(MISSPELT);
  await box(dialog, 'Overrule the check').check();
  await button(dialog, `${label} anyway`).click();
  await dialog.getByText('Overrule the check').waitFor({ state: 'detached' });
  await expectSoon(async () => (await dialog.page().getByRole('main').waitFor(), read())).toBe(MISSPELT);
});

it('overrules no finding that came after the tick, and none after an edit', async () => {
  await view('raced').create('orders', cel`region == "eu"`);
  const page = await open('view', { name: 'raced' });
  const seen = { level: 'mistake', reason: 'never_matches', hint: 'It selects no record.' };
  await page.route('**/v1/filters/check', (route) => route.fulfill({ json: { findings: [seen] } }));
  const dialog = await beginChange(page, MISSPELT);
  const overrule = box(dialog, 'Overrule the check');
  await overrule.check();
  await button(dialog, 'Change the filter anyway').click();
  await dialog.getByRole('alert').getByText('did you mean').waitFor();
  expect(await overrule.isChecked()).toBe(false);
  await expectAccessible(page);
  await expectBrief(page, 'refused');
  await overrule.check();
  await retype(dialog.getByRole('textbox', { name: 'New filter' }), 'regoin == "us"');
  await dialog.getByText(seen.hint).waitFor();
  expect(await overrule.isChecked()).toBe(false);
  expect(await viewFilter('raced')()).toBe(EU);
});

it.each([false, true])(
  'shows a hidden field only after its own tick (found only by the refusal: %s)',
  async (isBlind) => {
    const name = `masked-${isBlind}`;
    await view(name).create('orders', { ...cel`region == "eu"`, hide: ['email'] });
    const page = await open('view', { name }, isBlind);
    await button(page, 'Change filter').click();
    const dialog = page.getByRole('dialog');
    await dialog.getByText('Hidden fields').click();
    await dialog.getByLabel('Paths to hide').fill('emial\n');
    if (isBlind) await button(dialog, 'Change the filter').click();
    await box(dialog, 'Overrule the check').check();
    expect(await button(dialog, 'Change the filter anyway').isDisabled()).toBe(true);
    expect(await besideOf(name)).toMatchObject({ hide: ['email'] });
    await box(dialog, 'Let consumers get more').check();
    await button(dialog, 'Change the filter anyway').click();
    await page.getByText('The filter has changed.').waitFor();
    expect(await besideOf(name)).toMatchObject({ hide: ['emial'] });
  },
);

it('undoes the narrowing of a private view only after a tick', async () => {
  broker.acls.push({ user: 'billing', pattern: 'narrowed' });
  await view('narrowed').create('orders', cel`region == "eu"`, { private: true });
  await view('narrowed').change(cel`region == "eu" && id > 4`);
  const dialog = await beginUndo('narrowed', true);
  await button(dialog, 'Undo').click();
  await dialog.getByText(REFUSED).waitFor();
  expect(await box(dialog, 'Overrule').count()).toBe(0);
  await box(dialog, 'Let consumers get more').check();
  await button(dialog, 'Undo').click();
  await expectSoon(viewFilter('narrowed')).toBe(EU);
});

it('resumes a view that a restore has paused only after a tick', async () => {
  await view('restored').create('orders', { ...cel`region == "eu"`, keep: ['id', 'email'] });
  const [old, backup, restored] = ['catalog.db', 'backup.jsonl', 'restored.db'].map((name) => join(stage.folder, name));
  expect(await winnow(['catalog', 'backup', backup!, '--catalog', old!])).toMatchObject({ code: 0 });
  await view('restored').change({ ...cel`region == "eu"`, keep: ['id'] });
  const restore = await winnow(['catalog', 'restore', backup!, '--catalog', restored!, '--replaces', old!]);
  expect(restore).toMatchObject({ code: 0 });
  const service = await startService({ ...TEST_SETTINGS, ...broker.env, WINNOW_CATALOG_FILE: restored! }, [], MAIN);
  onTestFinished(async () => void (await service.stop()));
  const page = await stage.tabs.open(`${service.address}/console/#/view?name=restored`);
  await button(page, 'Resume').click();
  const dialog = page.getByRole('dialog');
  await button(dialog, 'Resume').click();
  await dialog.getByRole('alert').getByText('A restore paused the view').waitFor();
  expect(await button(dialog, 'Resume').isDisabled()).toBe(true);
  await expectBrief(page, 'resume-restored');
  await box(dialog, 'Let consumers get more').check();
  await button(dialog, 'Resume').click();
  await page.getByText('Resumed.').waitFor();
  expect((await new Winnow({ address: service.address }).view('restored').status()).state).toBe('active');
});

it.each([
  ['today', "Keep only today's fields", ['id', 'region', 'buyer.name', 'record.key']],
  ['future', 'Deliver every future field too', ['*', 'record.key']],
])('makes a private view that hides fields only with a keep list: %s', async (name, choice, keep) => {
  const dialog = await beginView(name, `id > ${name.length}`);
  await box(dialog, 'Private').check();
  await box(dialog, 'Hide fields').check();
  await dialog.getByRole('radio', { name: 'Hide the ticked fields' }).check();
  await box(dialog, 'Hide email').check();
  await box(dialog, 'Hide buyer.card').check();
  await button(dialog, choice).waitFor();
  expect(await button(dialog, 'Make the private view').isDisabled()).toBe(true);
  expect(await box(dialog, 'Overrule').count()).toBe(0);
  await expectBrief(dialog.page(), 'keep-missing');
  await button(dialog, choice).click();
  await button(dialog, 'Make the private view').click();
  await dialog.getByRole('heading', { name: 'is ready' }).waitFor();
  expect(await besideOf(name)).toMatchObject({ keep, hide: ['email', 'buyer.card'] });
});

it('offers the fields of an object that a private view would keep whole', async () => {
  broker.acls.push({ user: 'billing', pattern: 'whole' });
  await view('whole').create('orders', { ...cel`region == "eu"`, keep: ['id', 'buyer'] }, { private: true });
  const page = await open('view', { name: 'whole' });
  await button(page, 'Change filter').click();
  await page.getByRole('dialog').getByText('Hidden fields').click();
  await page.getByLabel('Paths to hide').fill('buyer.card');
  await button(page, "Keep only today's fields").click();
  await button(page, 'Change the filter').click();
  await page.getByText('The filter has changed.').waitFor();
  expect(await besideOf('whole')).toMatchObject({ keep: ['id', 'buyer.name'], hide: ['buyer.card'] });
});

it.each([
  ['none', undefined],
  ['upsert', 'upsert'],
])('makes a view of a compacted topic only once the user has chosen how it treats rows: %s', async (form, stored) => {
  const dialog = await beginView(`rows-${form}`, EU, { topic: 'latest' });
  const choice = dialog.getByLabel('A row that stops matching');
  expect(await choice.inputValue()).toBe('');
  expect(await button(dialog, 'Make the view').isDisabled()).toBe(true);
  expect(await box(dialog, 'Overrule').count()).toBe(0);
  await expectBrief(dialog.page(), 'table-unstated');
  await choice.selectOption(form);
  await button(dialog, 'Make the view').click();
  await dialog.getByRole('heading', { name: 'is ready' }).waitFor();
  expect((await besideOf(`rows-${form}`))['as_table']).toBe(stored);
});
