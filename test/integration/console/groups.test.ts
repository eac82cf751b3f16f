/** The console's list of groups and the screen of one, with Winnow's own groups on a store. */
import { createHash } from 'node:crypto';
import type { Locator, Page, Route } from 'playwright-core';
import { expect, it } from 'vitest';
import { cel, type ConsumerGroup, Winnow } from '../../../src/client/client.js';
import { releaseTest } from '../../support/release-test.js';
import { expectAccessible, expectBrief, expectSoon, shoot, Stage } from './stage.js';

const ALL = ['source:read', 'offset:store', 'filter:read', 'filter:write', 'filter:admin'];
const GRANTS = {
  owner: `scan stream:*/* store:shop/* ${ALL.map((action) => `${action}:*/*/*`).join(' ')}`,
  watcher: 'source:read:shop/secret/*',
  keeper: 'filter:admin:shop/secret/*',
  auditor: 'source:read:*/*/* filter:read:*/*/*',
  team: 'source:read:shop/audited/* filter:read:shop/audited/*',
};
const stage = new Stage(() => ({
  WINNOW_AUTH_KEYS: Object.entries(GRANTS)
    .map(([key, grants]) => `${key} sha256:${createHash('sha256').update(key).digest('hex')} ${grants}`)
    .join(),
}));

const EU = cel`region == "eu"`;
const ORDERS = ['{"region":"eu"}', '{"region":"us"}', '{"region":"eu","note":"<b>cut', '{"region":"eu"}'];

const owner = (): Winnow => new Winnow({ address: stage.address, token: 'owner' });

function groupOn(topic: string, name: string): ConsumerGroup {
  return owner().stream('shop').topic(topic, { store: 'shop' }).consumerGroup(name);
}

async function made(topic: string, name: string, values: readonly string[] = []): Promise<ConsumerGroup> {
  if (values.length > 0)
    stage.write(
      topic,
      values.map((value) => ({ value })),
    );
  // Some of these topics don't exist, or have records without a region.
  await groupOn(topic, name).create({ filter: EU, overrule: ['topic_missing', 'no_record_fits'] });
  return groupOn(topic, name);
}

/** Reads partition 0 up to its broken record. */
async function getStuck(group: ConsumerGroup): Promise<void> {
  await using reader = await group.reader().partition(0).build();
  await expect(async () => {
    for (;;) await reader.ack((await reader.nextRecord())!);
  }).rejects.toThrow(/offset 2/);
}

function open(screen: string, params: Record<string, string>, key = 'owner'): Promise<Page> {
  return stage.open(screen, params, { extraHTTPHeaders: { authorization: `Bearer ${key}` } });
}

const openGroup = (topic: string, group: string, key?: string): Promise<Page> =>
  open('group', { stream: 'shop', topic, group }, key);
const button = (within: Page | Locator, name: string): Locator => within.getByRole('button', { name, exact: true });
const lagOn = (page: Page): Promise<string> => page.getByRole('group', { name: 'Lag' }).locator('strong').innerText();

async function confirm(page: Page, action: string, effect: string): Promise<void> {
  const dialog = page.getByRole('dialog');
  await dialog.getByText(effect).waitFor();
  await button(dialog, action).click();
  await dialog.waitFor({ state: 'detached' });
}

it('lists stuck groups first, keeps names as text, and holds the order under the pointer', async () => {
  const page = await open('groups', {});
  await page.getByText('No groups or views that you may see').waitFor();
  const hostile = '<img src=x onerror=alert(1)> & ?#';
  await getStuck(await made('listed', hostile, ORDERS));
  const behind = await made('listed', 'behind');
  await groupOn('listed', 'unfiltered').create();
  await groupOn('listed', 'unfiltered').reset(0, 3);
  await made('missing', 'lost');
  await page.reload();
  const rows = (): Promise<string[]> => page.locator('tbody tr').allInnerTexts();
  const names = (): Promise<string[]> => page.getByRole('table').getByRole('link').allInnerTexts();
  await expectSoon(names).toEqual([hostile, 'lost', 'behind', 'unfiltered']);
  expect((await rows()).slice(1).map((row) => row.replace(/\s+/g, ' '))).toEqual([
    'lost group on shop/missing not measured region == "eu" unavailable 0',
    'behind group on shop/listed ok region == "eu" 4 0',
    'unfiltered group on shop/listed ok no filter 1 0',
  ]);
  await shoot(page, 'groups');

  await page.getByRole('link', { name: 'behind' }).hover();
  await behind.reset(0, 'latest');
  await expectAccessible(page);
  await expectSoon(async () => (await rows())[2]).toMatch(/^behind.*\s0\s+0$/s);
  await page.mouse.move(0, 0);
  await expectSoon(names).toEqual([hostile, 'lost', 'unfiltered', 'behind']);

  await page.getByRole('searchbox').fill('STUCK');
  await expectSoon(names).toEqual([hostile]);
  await page.getByRole('link', { name: hostile }).click();
  await page.getByRole('heading', { name: hostile }).waitFor();
  await page.getByRole('region', { name: 'Stuck at offset 2' }).waitFor();
});

it('shows the blocking record, and skips it', async () => {
  const group = await made('broken', 'billing', ORDERS);
  await getStuck(group);
  const page = await openGroup('broken', 'billing');
  const stuck = page.getByRole('region', { name: 'Stuck at offset 2 of partition 0' });
  await expectSoon(() => stuck.innerText()).toMatch(/malformed.*<b>cut/s);
  await expectAccessible(page);
  await expectBrief(page, 'group-stuck');
  await button(stuck, 'Skip').click();
  await expectBrief(page, 'group-skip');
  await confirm(page, 'Skip', "won't receive this record");
  await stuck.waitFor({ state: 'detached' });
  await page.getByRole('status').getByText('Skipped offset 2 of partition 0.').waitFor();
  expect([await group.offsets(), await lagOn(page)]).toEqual([new Map([[0, 2]]), '1']);
});

it('resets all partitions, or one', async () => {
  stage.write('moved', [{ value: '{}' }], 1);
  const group = await made('moved', 'audit', ['{}', '{}', '{}']);
  const page = await openGroup('moved', 'audit');
  await button(page, 'Reset').click();
  await page.getByLabel('Go on at').selectOption('The end');
  await confirm(page, 'Reset', 'never receives the records');
  await expectSoon(() => lagOn(page)).toBe('0');
  await button(page, 'Reset').click();
  await page.getByRole('combobox', { name: 'Partition' }).selectOption('Partition 0');
  await page.getByLabel('Go on at').selectOption('An offset');
  expect(await button(page.getByRole('dialog'), 'Reset').isDisabled()).toBe(true);
  await page.getByRole('spinbutton').fill('2');
  await expectAccessible(page);
  await expectBrief(page, 'group-reset');
  await confirm(page, 'Reset', 'reads that offset next');
  expect(Object.fromEntries(await group.offsets())).toEqual({ 0: 1, 1: 0 });
});

it('names the groups that a pause also stops, then resumes and releases', async () => {
  stage.write('shared', [{ value: '{"region":"us"}' }]);
  const { id } = await owner().filters.register({ name: 'europe', ...EU });
  await owner().filters.revise(id, 1, cel`region == "uk"`);
  for (const [name, revision] of Object.entries({ first: 1, second: 1, later: 2 }))
    await groupOn('shared', name)
      .filter()
      .configureWith(id, revision, { create: true, overrule: ['no_record_fits'] });
  const group = groupOn('shared', 'first');
  const page = await openGroup('shared', 'first');
  await button(page, 'Pause').click();
  await confirm(page, 'Pause', 'also pauses all that run revision 1 of europe: group second on shop/shared.');
  expect((await group.filter().get()).revision.enabled).toBe(false);
  await button(page, 'Resume').click();
  await confirm(page, 'Resume', 'also resumes');
  expect((await group.filter().get()).revision.enabled).toBe(true);
  await button(page, 'Release').click();
  await expectBrief(page, 'group-release');
  await confirm(page, 'Release', 'receives every record from now on');
  await page.getByText('No filter: the group receives every record.').waitFor();
  expect((await group.info()).binding).toBeUndefined();
});

it('does not release a filter that the confirmation has not shown', async () => {
  const group = await made('raced', 'mail', ['{}']);
  const page = await openGroup('raced', 'mail');
  await button(page, 'Release').click();
  await group.filter().configure(cel`region == "asia"`, { replace: true, overrule: ['no_record_fits'] });
  await page.getByText('region == "asia"').first().waitFor();
  await button(page.getByRole('dialog'), 'Release').click();
  await page.getByRole('alert').getByText('Nothing was done').waitFor();
  expect((await group.info()).binding).toMatchObject({ revision: 2 });
});

releaseTest('offers no Cancel once an action has begun', async () => {
  const group = await made('slow', 'post', ['{}']);
  const page = await openGroup('slow', 'post');
  const dialog = page.getByRole('dialog');
  await button(page, 'Release').click();
  const held: Route[] = [];
  await page.route(/\/post\b/, (route) => held.push(route), { times: 1 });
  await button(dialog, 'Release').click();
  await expectSoon(() => held.length).toBe(1);
  await expectSoon(() => button(dialog, 'Cancel').isDisabled()).toBe(true);
  await page.keyboard.press('Escape');
  expect(await dialog.isVisible()).toBe(true);
  await held[0]!.continue();
  await page.getByText('Released.').waitFor();
  expect((await group.info()).binding).toBeUndefined();
});

releaseTest("resets to a time in the browser's zone", async () => {
  stage.write(
    'timed',
    [10, 11, 12].map((hour) => ({ value: '{}', timestamp: Date.UTC(2020, 0, 31, hour) })),
  );
  const group = await made('timed', 'replay');
  const options = { timezoneId: 'Europe/Paris', extraHTTPHeaders: { authorization: 'Bearer owner' } };
  const page = await stage.open('group', { stream: 'shop', topic: 'timed', group: 'replay' }, options);
  await button(page, 'Reset').click();
  await page.getByLabel('Go on at').selectOption('A time');
  await page.getByLabel('Time', { exact: true }).fill('2020-01-31T12:00');
  await confirm(page, 'Reset', 'at or after that time');
  expect(Object.fromEntries(await group.offsets())).toEqual({ 0: 0 });
});

it('offers no search to a key that may not search, and no saved filters to one that may not see them', async () => {
  stage.write('audited', [{ value: '{"region":"eu"}' }]);
  const { id } = await owner().filters.register({ name: 'audited', ...EU });
  await owner().filters.revise(id, 1, cel`region == "uk"`);
  const page = await open('filter', { id: String(id), store: 'shop', stream: 'shop', topic: 'audited' }, 'auditor');
  await page.getByRole('listitem', { name: 'Revision 2' }).waitFor();
  expect(await page.getByText(/Compare on records|Search with it/).count()).toBe(0);
  await groupOn('audited', 'own').filter().configureWith(id, 1, { create: true });
  const teams = await openGroup('audited', 'own', 'team');
  await teams.getByText('audited, revision 1').waitFor();
  expect(await teams.getByRole('link', { name: 'audited' }).count()).toBe(0);
  expect(await teams.getByRole('region', { name: 'Revisions' }).count()).toBe(0);
  await teams.goto(`${stage.address}/console/#/filters`);
  await teams.getByText('You may not see saved filters').waitFor();
  expect(await teams.getByRole('link', { name: 'Saved filters' }).count()).toBe(0);
});

it('offers a key only what it may do, and calls the rest unavailable', async () => {
  await made('secret', 'payroll', ['{}']);
  const actions = (page: Page): Promise<string[]> => page.locator('.actions button').allInnerTexts();
  const watched = await openGroup('secret', 'payroll', 'watcher');
  await watched.getByText('The filter is unavailable. You lack filter:read.').waitFor();
  expect(await actions(watched)).toEqual([]);
  await expectBrief(watched, 'group-few-grants');
  await watched.getByRole('main').getByRole('link', { name: 'Groups' }).click();
  await expectSoon(() => watched.locator('tbody tr').allInnerTexts()).toEqual([
    expect.stringMatching(/^payroll.*not (stuck|measured)\s+unavailable/s),
  ]);
  const kept = await openGroup('secret', 'payroll', 'keeper');
  await expectSoon(() => kept.getByRole('main').innerText()).toMatch(/payroll\s+unavailable.*source:read/s);
});

releaseTest('shows no old figures after a refresh has failed', async () => {
  const group = await made('gone', 'brief', ['{}']);
  const page = await openGroup('gone', 'brief');
  expect(await lagOn(page)).toBe('1');
  await group.delete();
  await expectSoon(() => page.getByRole('main').innerText()).toMatch(/brief\s+unavailable\s+There is no group/);
  expect(await page.getByRole('group', { name: 'Lag' }).count()).toBe(0);
});

releaseTest('shows a hundred of thousands of groups, and why the views are missing', async () => {
  await made('many', 'model', ['{}']);
  const { value: model } = await owner().groups({ topic: 'many' }).next();
  const groups = Array.from({ length: 5_000 }, (_, lag) => ({ ...model, group: `reader-${lag}`, lag }));
  const { info } = await owner().me();
  const page = await open('topics', {});
  await page.route('**/v1/groups?*', (route) => route.fulfill({ json: { groups } }));
  // The service has no proxy, so it refuses the list that this makes the page ask for.
  await page.route('**/v1/me', (route) => route.fulfill({ json: { ...info, kafka: { stream: 'kafka' } } }));
  await page.getByRole('link', { name: 'Advanced' }).click();
  await page.reload();
  await page.getByText('The views are unavailable. Views need the Kafka listener.').waitFor();
  const names = (): Promise<string[]> => page.locator('tbody a').allInnerTexts();
  await expectSoon(names).toHaveLength(100);
  expect((await names())[0]).toBe('reader-4999');
  await button(page, 'Show more').click();
  await expectSoon(names).toHaveLength(200);
  await page.getByRole('searchbox').fill('reader-1234');
  await expectSoon(names).toEqual(['reader-1234']);
});
