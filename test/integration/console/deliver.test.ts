/** From a search to a group's filter or a saved filter, and the screens of saved filters. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Locator, Page, Route } from 'playwright-core';
import { beforeAll, expect, it } from 'vitest';
import { cel, type ConsumerGroup } from '../../../src/client/client.js';
import { releaseTest } from '../../support/release-test.js';
import { expectAccessible, expectBrief, expectSoon, overrule, pressAdvanced, retype, shoot, Stage } from './stage.js';

const stage = new Stage();
const EU = 'region == "eu"';
const UK = 'region == "uk"';

beforeAll(() => {
  const values = [
    '{"id":2252587866922698251,"region":"eu"}',
    '{"id":2,"region":"us"}',
    `{"id":3,"region":"uk","note":"<b>gift</b>","more":"${'x'.repeat(1000)}"}`,
    '{"id":4,"region":"eu"}',
  ];
  stage.write(
    'orders',
    values.map((value) => ({ value })),
  );
  stage.write(
    'torn',
    [values[0]!, '{"region":"eu', ...values.slice(1)].map((value) => ({ value })),
  );
});

function group(name: string, topic = 'orders'): ConsumerGroup {
  return stage.winnow.stream('shop').topic(topic, { store: 'shop' }).consumerGroup(name);
}

function press(within: Page | Locator, name: string): Promise<void> {
  return within.getByRole('button', { name, exact: true }).click();
}

async function begin(button: string, name: string, q: string, topic = 'orders'): Promise<Locator> {
  const page = await stage.search(topic, { q });
  await pressAdvanced(page, button);
  await page.getByRole('dialog').getByLabel('Name').fill(name);
  return page.getByRole('dialog');
}

async function filterOf(name: string, topic?: string): Promise<object> {
  const { filter_text, beside } = (await group(name, topic).filter().get()).revision;
  return { filter_text, ...beside };
}

it('gives the filter to a new group, and ends with lines that run', async () => {
  const name = `it's "new" \\ <i>`;
  const dialog = await begin('Give to a group', name, EU, 'torn');
  await dialog.getByText('It delivers 40% of the sample: 2 of all 5 records.').waitFor();
  await dialog.getByText('(1 malformed): 1 would stop a partition').waitFor();
  await expectAccessible(dialog.page());
  await expectBrief(dialog.page(), 'deliver-group');
  await dialog.getByLabel("If the filter can't evaluate").selectOption('drop');
  await dialog.getByText('1 would be left out').waitFor();
  await press(dialog, 'Give the filter');
  const lines = await dialog.getByRole('region', { name: 'Lines for a consumer' }).locator('pre').innerText();
  await expectBrief(dialog.page(), 'deliver-lines');
  expect(await filterOf(name, 'torn')).toMatchObject({ filter_text: EU, fault_policy: 'drop' });

  const consumer = spawn(process.execPath, ['--input-type=module', '--eval', lines]);
  let output = '';
  consumer.stdout.on('data', (text) => (output += text));
  try {
    await expectSoon(() => output).toBe('0 {"id":2252587866922698251,"region":"eu"}\n4 {"id":4,"region":"eu"}\n');
  } finally {
    consumer.kill();
    await once(consumer, 'close');
  }
});

it('shows what would come and go before it replaces a filter, and keeps its options', async () => {
  const options = { fault_policy: 'drop', validate: 'candidates' } as const;
  await group('billing').create({ filter: { ...cel`region == "eu"`, ...options } });
  const dialog = await begin('Give to a group', 'billing', UK);
  await press(dialog, 'Give the filter');
  await dialog.getByRole('heading', { name: '1 record would come' }).waitFor();
  await dialog.getByRole('heading', { name: '2 records would go' }).waitFor();
  await dialog.getByText('"note":"<b>gift</b>"').waitFor();
  await dialog.getByRole('textbox', { name: 'New filter' }).and(dialog.locator(':focus')).waitFor();
  await dialog.getByText('{"id":2252587866922698251').waitFor();
  expect(await dialog.getByRole('link', { name: '0:2' }).getAttribute('href')).toContain('record=0%3A2');
  await expectAccessible(dialog.page());
  await expectBrief(dialog.page(), 'deliver-change');
  expect(await filterOf('billing')).toMatchObject({ filter_text: EU, ...options });

  await retype(dialog.getByRole('textbox', { name: 'New filter' }), 'region ==');
  await dialog.getByRole('alert').waitFor();
  expect(await dialog.getByRole('button', { name: 'Change the filter' }).isDisabled()).toBe(true);
  await retype(dialog.getByRole('textbox', { name: 'New filter' }), 'id > 2');
  await press(dialog, 'Change the filter');
  await dialog.getByRole('link', { name: 'Open the group billing' }).waitFor();
  expect(await filterOf('billing')).toMatchObject({ filter_text: 'id > 2', ...options });
});

it.each([
  ['keeps cel_version 1 if only a policy changes', 'same', EU, 1],
  ['gives another text the current cel_version', 'other', UK, undefined],
])('%s', async (_, name, text, version) => {
  await group(name, 'torn').create({ filter: { ...cel`region == "eu"`, cel_version: 1 } });
  const dialog = await begin('Give to a group', name, UK, 'torn');
  await press(dialog, 'Give the filter');
  await retype(dialog.getByRole('textbox', { name: 'New filter' }), `${text} `);
  await dialog.getByLabel("If the filter can't evaluate").selectOption('drop');
  await press(dialog, 'Change the filter');
  await dialog.getByRole('link', { name: `Open the group ${name}` }).waitFor();
  const { filter_text, beside, cel_version } = (await group(name, 'torn').filter().get()).revision;
  expect([filter_text, beside['fault_policy'], cel_version]).toEqual([text, 'drop', version]);
});

it("doesn't overwrite a change that someone else has made meanwhile", async () => {
  await group('audit').create();
  const dialog = await begin('Give to a group', 'audit', UK);
  await press(dialog, 'Give the filter');
  await dialog.getByRole('heading', { name: '3 records would go' }).waitFor();
  await group('audit')
    .filter()
    .configure(cel`region == "eu"`);
  await press(dialog, 'Change the filter');
  await dialog.getByText('Someone else has changed the group audit').waitFor();
  await dialog.getByRole('heading', { name: '2 records would go' }).waitFor();
  expect(await filterOf('audit')).toMatchObject({ filter_text: EU });
});

it("warns that a search's range is no part of its filter, and only if it has one", async () => {
  const whole = await begin('Give to a group', 'ranged', EU);
  expect(await whole.getByText('Only the filter applies').count()).toBe(0);
  const page = await stage.search('orders', { q: EU, from: '2' });
  await pressAdvanced(page, 'Give to a group');
  await page.getByRole('dialog').getByText('Only the filter applies').waitFor();
});

it.each([
  { times: 1, shown: 'It delivers 50% of the sample: 2 of all 4 records.' },
  { times: 2, shown: 'its time ran out. It may lack the newest records.' },
])('takes a sample once more if its time ran out, which happens $times times', async ({ times, shown }) => {
  const page = await stage.search('orders', { q: EU });
  const cut = { stop: 'deadline', examined: 1, matched: 0 };
  const answer = async (route: Route): Promise<void> =>
    route.fulfill({ json: { ...(await (await route.fetch()).json()), ...cut } });
  await page.route('**/v1/filters/preview', answer, { times });
  await pressAdvanced(page, 'Give to a group');
  await page.getByRole('dialog').getByText(shown).waitFor();
});

it('keeps groups and saved filters under Advanced', async () => {
  const page = await stage.search('orders', { q: EU });
  await page.getByRole('button', { name: 'Advanced' }).waitFor();
  const sections = page.getByRole('navigation', { name: 'Sections' }).getByRole('link');
  expect(await sections.allInnerTexts()).toEqual(['Search', 'Views', 'Advanced']);
  expect(await page.getByText(/group|save/i).count()).toBe(0);
  await press(page, 'Advanced');
  await shoot(page, 'search-advanced');
  await sections.getByText('Views').click();
  await page.getByRole('heading', { name: 'Views need a Kafka broker' }).waitFor();
  await shoot(page, 'views-without-broker');
  await sections.getByText('Advanced').click();
  await page.getByRole('heading', { name: 'Groups and views' }).waitFor();
  await page.getByRole('link', { name: 'Saved filters' }).click();
  await page.getByRole('heading', { name: 'Saved filters', exact: true }).waitFor();
});

it('draws no histogram for one match', async () => {
  stage.write(
    'timed',
    [1, 2].map((id) => ({ value: `{"id":${id}}`, timestamp: Date.UTC(2026, 0, id) })),
  );
  const page = await stage.search('timed', { q: 'id > 0' });
  const histogram = page.getByRole('region', { name: 'Histogram' });
  await histogram.getByText('Counted all 2 matches').waitFor();
  await page.goto(page.url().replace(/0$/, '1'));
  await page.getByText('1 match in all 2 records.').waitFor();
  expect(await histogram.count()).toBe(0);
  await shoot(page, 'search-one-match');
});

it('says what a view needs', async () => {
  const page = await stage.search('orders', { q: EU });
  await press(page, 'Make a view');
  await page.getByRole('dialog').getByText('winnow serve --kafka').waitFor();
  await expectBrief(page, 'view-unavailable');
});

releaseTest('saves a filter, adds a revision, moves a group to it, pauses, archives and deletes it', async () => {
  const dialog = await begin('Save filter', 'europe', EU);
  const page = dialog.page();
  await press(dialog, 'Save');
  const link = dialog.getByRole('link', { name: 'Open the saved filter europe' });
  await link.waitFor();
  const id = (await stage.winnow.filters.list({ name_contains: 'europe' }))[0]!.id;
  await group('shipping').filter().configureWith(id, 1, { create: true });
  await link.click();
  await press(page, 'Add a revision');
  await retype(dialog.getByRole('textbox', { name: 'New filter' }), 'region != "us"');
  await press(dialog, 'Add the revision');
  await page.getByRole('listitem', { name: 'Revision 2' }).locator('ins').getByText('!= "us"').waitFor();
  await page.getByText('runs revision 1').waitFor();
  await expectAccessible(page);
  await shoot(page, 'saved-filter');

  await press(page, 'Move to revision 2');
  await dialog.getByRole('heading', { name: '1 record would come' }).waitFor();
  await press(dialog, 'Change the filter');
  await page.getByText('runs revision 2').waitFor();
  await press(page.getByRole('listitem', { name: 'Revision 2' }), 'Pause');
  await press(dialog, 'Pause');
  await page.getByText('paused', { exact: true }).waitFor();
  await press(page, 'Archive');
  await press(dialog, 'Archive');
  await page.getByRole('heading', { name: 'europe archived' }).waitFor();
  await press(page, 'Delete');
  await dialog.getByText('1 group will lose this filter and receive every record').waitFor();
  await press(dialog, 'Delete');
  await page.getByText('This filter was deleted').waitFor();
  expect((await group('shipping').info()).binding).toBeUndefined();
});

it('says so if it has no sample, and edits a filter in another language', async () => {
  const filter = { dialect: 'net', filter: { path: 'region', value: 'eu' } };
  const { id } = await stage.winnow.filters.register({ name: 'from-net', ...filter });
  const page = await stage.open('filter', { id: String(id) });
  await press(page, 'Add a revision');
  await retype(page.getByRole('textbox', { name: 'New filter' }), '{"path":"region","value":"uk"}');
  await page.getByText('It is unknown which records would come and go.').waitFor();
  await press(page, 'Add the revision without a sample');
  await page.getByLabel('Search and compare on').selectOption({ label: 'shop / orders' });
  await press(page, 'Compare on records');
  await page.getByRole('heading', { name: '2 records would go' }).waitFor();
  await expectBrief(page, 'revision-compared');
});

releaseTest('lists saved filters in pages, finds them by name, and searches with one', async () => {
  for (let n = 0; n < 22; n++) await stage.winnow.filters.register({ name: `over-${n}`, ...cel`id > ${n}` });
  const page = await stage.open('filters');
  await page.getByRole('link', { name: 'over-21' }).waitFor();
  await expectAccessible(page);
  await shoot(page, 'saved-filters');
  await page.getByLabel('Find by name').fill('over');
  await press(page, 'Older');
  await expectSoon(() => page.getByRole('rowheader').allInnerTexts()).toEqual(['over-1', 'over-0']);
  await page.getByRole('link', { name: 'over-1' }).click();
  await page.getByLabel('Search and compare on').selectOption({ label: 'shop / orders' });
  await page.getByRole('link', { name: 'Search with it' }).click();
  await press(page, 'Advanced');
  await page.getByRole('button', { name: 'Save filter', exact: true }).waitFor();
  expect(new URLSearchParams(new URL(page.url()).hash).get('q')).toBe('id > 1');

  await press(page, 'Saved filters');
  await press(page.getByRole('dialog'), 'over-20');
  await expectSoon(() => new URLSearchParams(new URL(page.url()).hash).get('q')).toBe('id > 20');
});

it('shows a misspelt field before a group gets the filter, even if Enter comes first', async () => {
  const dialog = await begin('Give to a group', 'hasty', 'regoin == "eu"');
  await dialog.getByLabel('Name').press('Enter');
  await dialog.getByRole('alert').getByText('did you mean').waitFor();
  expect(await dialog.getByText('did you mean').count()).toBe(1);
  await expect(group('hasty').info()).rejects.toMatchObject({ code: 'not_found' });
  await expectAccessible(dialog.page());
  await expectBrief(dialog.page(), 'deliver-mistake');
  await overrule(dialog, 'Give the filter');
  await dialog.getByText('The group hasty is ready').waitFor();
});
