/** Makes, changes and watches private views, against a mock cluster with logins and ACLs. */
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { promisify } from 'node:util';
import type { Locator, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { cel, type ViewFilter, type ViewStatus, Winnow } from '../../../src/client/client.js';
import { KAFKA_ERRORS } from '../../../src/connectors/kafka/protocol/error-codes.js';
import { AclBroker } from './acl-broker.js';
import { expectAccessible, expectBrief, expectSoon, overrule, shoot, Stage } from './stage.js';

const [EU, US] = ['region == "eu"', 'region == "us"'];
const POLICY = "If the filter can't evaluate";
const NO_PASS = /private view.*pass|pass.*private view/;
const MANAGING = 'filter:read:*/*/* filter:write:*/*/* filter:admin:*/*/* filter:delete:*/*/* offset:store:*/*/*';
/** Each key is its name. */
const GRANTS = {
  owner: `scan stream:kafka/* broker:kafka/* ${MANAGING}`,
  manager: MANAGING,
  watcher: 'source:read:kafka/*/*',
  monitor: 'admin',
};
type Key = keyof typeof GRANTS;

let broker: AclBroker;
beforeAll(async () => {
  broker = await AclBroker.start();
  for (const topic of ['orders', 'refunds']) {
    broker.add(topic, { partitions: 1 });
    broker.log(topic).append(['{"region":"eu"}', '{"region":"us"}']);
    broker.acls.push({ user: 'winnow', pattern: topic });
  }
});
afterEach(() => {
  broker.aclError = KAFKA_ERRORS.none;
  broker.unreadable.clear();
});
afterAll(() => broker.stop());
const stage = new Stage(() => ({
  ...broker.env,
  WINNOW_KAFKA_PRIVATE_BASES: 'orders,payroll-*',
  WINNOW_AUTH_KEYS: Object.entries(GRANTS)
    .map(([key, grants]) => `${key} sha256:${createHash('sha256').update(key).digest('hex')} ${grants}`)
    .join(','),
}));

const clientOf = (token: Key = 'owner'): Winnow => new Winnow({ address: stage.address, token });
const statusOf = (name: string): Promise<ViewStatus> => clientOf().view(name).status();
const openView = (name: string, secret: Key = 'owner'): Promise<Page> => stage.open('view', { name, secret });
const privacyIn = (dialog: Locator): Locator => dialog.getByRole('checkbox', { name: 'Private' });

function press(within: Page | Locator, name: string): Promise<void> {
  return within.getByRole('button', { name, exact: true }).click();
}

async function create(name: string, isPrivate: boolean, filter: ViewFilter = cel`region == "us"`): Promise<void> {
  broker.acls.push({ user: 'billing', pattern: name });
  await clientOf().view(name).create('orders', filter, { private: isPrivate });
}

async function begin(name: string, topic = 'orders'): Promise<Locator> {
  const params = { broker: 'kafka', stream: 'kafka', topic, q: EU, secret: 'owner' };
  const page = await stage.open('search', params, { permissions: ['clipboard-read'] });
  await press(page, 'Make a view');
  await page.getByRole('dialog').getByLabel('Name').fill(name);
  return page.getByRole('dialog');
}

/** Shows a state that would take a consumer and a failing broker. */
async function openViewWith(name: string, more: Partial<ViewStatus>): Promise<Page> {
  const json = { ...(await statusOf(name)), ...more };
  const page = await openView(name);
  await page.getByRole('region', { name: 'Filter' }).waitFor();
  await page.route(`**/v1/views/${name}?*`, (route) => route.fulfill({ json }));
  await page.reload();
  return page;
}

it('tells those who see views that there are private bases, and nobody which', async () => {
  const { info } = await clientOf('watcher').me();
  expect(info.kafka).toMatchObject({ sasl: 'PLAIN', has_private_bases: true });
  expect(JSON.stringify(info)).not.toMatch(/orders|payroll|secret/);
  expect((await clientOf('monitor').me()).info.kafka).toEqual({
    stream: 'kafka',
    tls: false,
    needs_broker_grant: true,
  });
});

it('makes a private view without a pass policy, and ends with its commands and a line that reads it', async () => {
  const dialog = await begin('eu');
  const page = dialog.page();
  await dialog.getByLabel(POLICY).selectOption('pass');
  await privacyIn(dialog).check();
  await dialog.getByText(NO_PASS).waitFor();
  await dialog.getByLabel(POLICY).selectOption('stop');
  await dialog.getByRole('alert').getByText('No ACL matches eu.').waitFor();
  await expectAccessible(page);
  await expectBrief(page, 'private-make');
  await overrule(dialog, 'Make the private view');
  await dialog.getByRole('region', { name: 'Who may read it' }).getByRole('button', { name: 'Copy' }).nth(1).click();
  const status = await statusOf('eu');
  expect(status).toMatchObject({ private: true, revision: { filter_text: EU } });
  expect(await page.evaluate('navigator.clipboard.readText()')).toBe(status.access!.commands[1]);
  expect(await dialog.getByText('No ACL matches eu.').count()).toBe(1);
  const lines = dialog.getByRole('region', { name: 'Lines for a consumer' }).locator('pre');
  expect(await lines.innerText()).toMatch(/username="READER".*\ngroup.id=GROUP/);
  await expectAccessible(page);
  await expectBrief(page, 'private-ready');

  await press(dialog, 'kcat');
  broker.unreadable.add('READER orders');
  const { stdout } = await promisify(execFile)('bash', ['-c', `${await lines.innerText()} -e`]);
  expect(stdout).toBe('{"region":"eu"}\n');
  await dialog.getByRole('link', { name: 'Open the view eu' }).click();
  await page.getByText('no ACL', { exact: true }).waitFor();
  await page.getByRole('region', { name: 'Who may read it' }).getByText('No ACL matches eu.').waitFor();
});

it('shows a wide ACL before it makes the view, even if the button is pressed before the checks are done', async () => {
  broker.acls.push({ user: 'interns', pattern: 'team-*' });
  broker.acls.push({ user: '<b>guest</b>', pattern: 'team-eu', host: '127.0.0.2', isDenied: true });
  const dialog = await begin('team-eu');
  const page = dialog.page();
  let release!: () => void;
  const pressed = new Promise<void>((resolve) => (release = resolve));
  await page.route('**/v1/views/team-eu/check', (route) => pressed.then(() => route.continue()));
  await privacyIn(dialog).check();
  await press(dialog, 'Make the private view');
  release();
  await dialog.getByText('allow reading team-eu: User:interns on team-*').waitFor();
  await dialog.locator('[aria-busy=false]').waitFor();
  expect(broker.topics.has('team-eu')).toBe(false);

  await press(dialog, 'Make the private view');
  await dialog.getByRole('table', { name: 'ACLs' }).waitFor();
  await dialog.getByRole('link', { name: 'Open the view team-eu' }).click();
  await page.getByText('Winnow fetches orders once for all its private views').waitFor();
  expect(await page.getByRole('table', { name: 'ACLs' }).locator('tbody tr').allInnerTexts()).toEqual([
    'User:<b>guest</b>\tdeny\tRead\tteam-eu\t127.0.0.2',
    'User:interns\tallow\tRead\tteam-*\tany',
  ]);
  await expectAccessible(page);
  await expectBrief(page, 'private-view');
});

it("says before and after making a view that its ACLs can't be listed", async () => {
  broker.aclError = KAFKA_ERRORS.clusterForbidden;
  const dialog = await begin('blind');
  await privacyIn(dialog).check();
  await dialog.getByText('needs Describe on the cluster').waitFor();
  await press(dialog, 'Make the private view');
  await dialog.getByText('User:READER').waitFor();
  expect(await dialog.getByText('needs Describe on the cluster').count()).toBe(1);
});

it("says that a topic isn't a private base, and makes no view", async () => {
  const dialog = await begin('eu-refunds', 'refunds');
  await privacyIn(dialog).check();
  await dialog.getByText("refunds isn't in kafka.private_bases").waitFor();
  await press(dialog, 'Make the private view');
  await dialog.getByRole('alert').getByText("refunds isn't in kafka.private_bases").waitFor();
  expect(broker.topics.has('eu-refunds')).toBe(false);
});

it("doesn't change an ordinary view for someone who wants a private one", async () => {
  await create('open', false);
  const dialog = await begin('open');
  await privacyIn(dialog).check();
  await dialog.getByText('The view open is not private.').waitFor();
  await press(dialog, 'Make the private view');
  await dialog.getByText("The view open exists, and isn't private.").waitFor();
  expect((await statusOf('open')).revision!.filter_text).toBe(US);
});

it('changes a private view only once Private is ticked', async () => {
  await create('closed', true);
  const dialog = await begin('closed');
  await press(dialog, 'Make the view');
  await dialog.getByText('The view closed exists, and is private.').waitFor();
  await privacyIn(dialog).check();
  await press(dialog, 'Make the private view');
  await dialog.getByRole('heading', { name: '1 record would come' }).waitFor();
  await dialog.getByRole('checkbox', { name: 'Let consumers get more' }).check();
  await expectBrief(dialog.page(), 'private-change');
  await press(dialog, 'Change the filter');
  await dialog.getByRole('table', { name: 'ACLs' }).waitFor();
  expect(await statusOf('closed')).toMatchObject({ private: true, revision: { filter_text: EU } });
});

it("doesn't change a view that has become private while the dialog was open", async () => {
  await create('swapped', false);
  const dialog = await begin('swapped');
  await press(dialog, 'Make the view');
  await dialog.getByRole('heading', { name: '1 record would come' }).waitFor();
  await clientOf().view('swapped').delete();
  await create('swapped', true);
  await press(dialog, 'Change the filter');
  await dialog.getByText('Nothing was done, because the view swapped has become private.').waitFor();
  expect((await statusOf('swapped')).revision!.filter_text).toBe(US);
});

it('warns before a deleted private view comes back as an ordinary one, and can keep it private', async () => {
  await create('again', true);
  await clientOf().view('again').delete();
  const dialog = await begin('again');
  await dialog.getByText('may show more than before it was deleted').waitFor();
  const widening = dialog.getByRole('checkbox', { name: 'Let consumers get more' });
  await widening.check();
  await press(dialog, 'Make the view');
  await dialog.getByText("That view was private, and this one isn't.").waitFor();
  await dialog.getByRole('button', { name: 'Make an ordinary view' }).waitFor();
  await expectAccessible(dialog.page());
  await expectBrief(dialog.page(), 'private-again');
  await press(dialog, 'Keep it private');
  expect(await privacyIn(dialog).isChecked()).toBe(true);
  await widening.check();
  await press(dialog, 'Make the private view');
  await dialog.getByText('A deleted view had this name.').waitFor();
  await press(dialog, 'Make the private view');
  await dialog.getByText('The private view again is ready').waitFor();
  expect(await statusOf('again')).toMatchObject({ private: true, state: 'active' });
});

it('marks private views in the list, and finds them by that word', async () => {
  await create('listed-closed', true);
  await create('listed-open', false);
  const page = await stage.open('views', { secret: 'owner' });
  const rows = page.getByRole('row', { name: /^listed-/ });
  await expectSoon(() => rows.locator('.badge').allInnerTexts()).toEqual(['ok', 'private', 'ok']);
  await shoot(page, 'private-list');
  await page.getByLabel('Narrow the list').fill('private');
  await expectSoon(() => rows.getByRole('link').allInnerTexts()).toEqual(['listed-closed']);
});

it('shows a forbidden base and a missing authorizer', async () => {
  await create('troubled', true);
  broker.unreadable.add('winnow orders');
  broker.aclError = KAFKA_ERRORS.securityDisabled;
  const page = await openView('troubled');
  await page.getByText('Its consumers wait. The principal in kafka.broker may not read orders').waitFor();
  await page.getByText('so every user can read every topic').waitFor();
  expect(await page.locator('header .badge').allInnerTexts()).toEqual(['base forbidden', 'no authorizer', 'private']);
  await expectBrief(page, 'private-problems');
});

it("says that consumers wait while the login can't fetch, and not that they fetch for themselves", async () => {
  await create('waiting', true);
  const page = await openViewWith('waiting', { fetching: { mode: 'once', detail: 'The broker refuses the login.' } });
  await page.getByText("Its consumers wait, because Winnow can't fetch orders. The broker refuses").waitFor();
  expect(await page.locator('header .badge').allInnerTexts()).toEqual(["can't fetch", 'private']);
  expect(await page.getByText('separately').count()).toBe(0);
});

it('advises no pass policy while a private view is stuck', async () => {
  await create('stuck', true);
  const fault = {
    partition_id: 0,
    offset: 1,
    reason: 'malformed',
    cause: 'compressed',
    detail: 'it is compressed with xz',
    at_micros: 1,
  };
  const partitions = [{ partition_id: 0, stuck: true, last_fault: fault }];
  const page = await openViewWith('stuck', { stuck: true, partitions, left_out: { packed: 1 } });
  await page.getByText('Test only the key or the headers of such records').waitFor();
  expect(await page.locator('body').innerText()).not.toMatch(/\bpass\b(?!, except in a view that is private)/);
});

it("says why a private view can't move to a saved revision with a pass policy", async () => {
  const { filters } = clientOf();
  const { id } = await filters.register({ ...cel`region == "us"`, name: 'shared' });
  await create('saved-closed', true, { filter_id: id, revision: 1 });
  await filters.revise(id, 1, { ...cel`region == "us"`, fault_policy: 'pass' });
  const page = await stage.open('filter', { id: String(id), secret: 'owner' });
  await press(page, 'Move to revision 2');
  await press(page.getByRole('dialog'), 'Change the filter');
  await page.getByRole('alert').getByText(NO_PASS).waitFor();
  expect((await statusOf('saved-closed')).revision!.revision).toBe(1);
});

it("offers the choice of a private view's filter only to a key that may search its base", async () => {
  await create('guarded', true);
  const buttonsOf = async (key: Key, aboutAcls: string): Promise<string[]> => {
    const page = await openView('guarded', key);
    await page.getByRole('region', { name: 'Who may read it' }).getByText(aboutAcls).waitFor();
    return page.locator('.actions button').allInnerTexts();
  };
  expect(await buttonsOf('owner', 'User:billing')).toEqual(['Change filter', 'Pause', 'Byte rate', 'Delete']);
  expect(await buttonsOf('manager', 'User:billing')).toEqual(['Pause', 'Delete']);
  expect(await buttonsOf('watcher', 'You lack filter:read.')).toEqual([]);
});

it("sets and removes a view's byte rate", async () => {
  await create('limited', true);
  const page = await openView('limited', 'owner');
  for (const [text, rate] of [
    ['2', 2048],
    ['', undefined],
  ] as const) {
    await page.getByRole('button', { name: 'Byte rate' }).click();
    await page.getByLabel('KiB a second').fill(text);
    await page.getByRole('button', { name: 'Save', exact: true }).click();
    await page.getByText('Each replica sends').waitFor({ state: rate ? 'visible' : 'hidden' });
    expect((await clientOf().view('limited').status()).byte_rate).toBe(rate);
  }
});
