/** A view's changes in the console, their undo, and a table of Kafka Connect's records, against a mock cluster. */
import type { Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { cel } from '../../../src/client/client.js';
import { connectInsert, connectKey } from '../../support/connect-records.js';
import { LogBroker } from '../../support/kafka/log-broker.js';
import { expectAccessible, expectBrief, expectSoon, expectTidy, retype, shoot, Stage } from './stage.js';

let broker: LogBroker;
beforeAll(async () => void (broker = await LogBroker.start(1)));
afterAll(() => broker.stop());
const stage = new Stage(() => broker.env);

beforeAll(async () => {
  broker.add('orders', { partitions: 1 });
  broker.log('orders').append(['{"total":30}', '{"total":80}']);
  broker.add('rows', { partitions: 1 });
  for (const [id, region] of ['eu', 'us', 'eu'].entries())
    broker.log('rows').append([connectInsert(id, region)], { each: { key: connectKey(id) } });
  const view = stage.winnow.view('large');
  await view.create('orders', cel`total > 50`);
  await view.setByteRate(2_000_000);
  await view.change(cel`total > 100`);
  for (const group of ['billing', 'shipping']) {
    broker.commits.set(group, 'large');
    broker.offsets.set(group, [2]);
  }
});

it("lists a view's changes and no revisions, and tries a change on records", async () => {
  const page = await stage.open('view', { name: 'large' });
  await page.getByText('History').click();
  await expectSoon(() => page.getByRole('region', { name: 'History' }).innerText()).toMatch(
    /Change 3.*> 100.*Change 2.*Byte rate: 2 MB a second.*Change 1/s,
  );
  expect(await page.getByText(/revision/i).count()).toBe(0);
  await expectAccessible(page);
  await page.getByRole('button', { name: 'Compare on records' }).click();
  await page.getByRole('heading', { name: '1 record would go' }).waitFor();
});

it('says once why several groups lack a record', async () => {
  const page = await stage.open('search', { broker: 'kafka', stream: 'kafka', topic: 'orders', record: '0:0' });
  await page.getByRole('button', { name: 'Who got it, and why?' }).click();
  const said = () => page.getByRole('dialog').innerText();
  await expectSoon(said).toMatch(
    /billing\s+rejected\s+shipping\s+rejected\s+Change 3 needs total > 100, but total is 30/,
  );
  expect((await said()).match(/Change \d/g)).toHaveLength(1);
});

const inRegion = (region: string) => cel`payload.payload.after.region == ${region}`;
const undoButton = (dialog: Locator): Locator => dialog.getByRole('button', { name: /^Undo/ });

async function beginUndo(name: string, number: number): Promise<[Page, Locator]> {
  const page = await stage.open('view', { name });
  await page.getByText('History').click();
  await page
    .getByRole('listitem', { name: `Change ${number}` })
    .getByRole('button', { name: 'Restore' })
    .click();
  return [page, page.getByRole('dialog')];
}

it('undoes a filter and a byte rate, and then rewinds the groups to get what they have missed', async () => {
  const view = stage.winnow.view('wrong');
  await view.create('orders', cel`total > 50`);
  await view.change(cel`total > 500`, { byteRate: 5000 });
  broker.commits.set('audit', 'wrong');
  broker.offsets.set('audit', [2]);
  const [page, dialog] = await beginUndo('wrong', 1);
  await dialog.getByText('what they have missed since change 2').waitFor();
  await expectBrief(page, 'undo');
  await expectTidy(page, 'undo');
  await undoButton(dialog).click();
  await page.getByText('The view has the definition of change 1 again.').waitFor();
  const { revision, byte_rate } = await view.status();
  expect([revision!.filter_text, byte_rate]).toEqual(['total > 50', undefined]);
  await dialog.getByRole('heading', { name: 'Rewind to change 2' }).waitFor();
  await dialog.getByRole('button', { name: 'Cancel' }).click();
  await page.getByRole('listitem', { name: 'Change 3' }).waitFor();
  await page.getByRole('listitem', { name: 'Change 2' }).getByRole('button', { name: 'Rewind' }).click();
  await dialog.getByText(/audit would get .*1 missed/).waitFor();
  expect(await dialog.innerText()).not.toMatch(/winnow |--/);
  await dialog.getByRole('button', { name: 'Rewind' }).click();
  await dialog.getByText('audit has gone back.').waitFor();
  expect(broker.offsets.get('audit')).toEqual([0]);
  await dialog.getByRole('button', { name: 'Close' }).click();
  await expectTidy(page, 'history');
});

it('undoes nothing if the view has changed since its history was shown', async () => {
  const view = stage.winnow.view('raced');
  await view.create('orders', cel`total > 50`);
  await view.setByteRate(5000);
  const [, dialog] = await beginUndo('raced', 1);
  await view.setByteRate(6000);
  await undoButton(dialog).click();
  await dialog.getByRole('alert').waitFor();
  expect((await view.status()).byte_rate).toBe(6000);
});

it('shows a hidden field again only after the user has agreed', async () => {
  const view = stage.winnow.view('masked');
  await view.create('orders', cel`total > 50`);
  await view.change({ ...cel`total > 50`, hide: ['total'] });
  const [, dialog] = await beginUndo('masked', 1);
  const consent = dialog.getByRole('checkbox', { name: 'Let consumers get more' });
  await consent.waitFor();
  await expectSoon(() => dialog.locator('.loading:visible').count()).toBe(0);
  expect(await undoButton(dialog).isDisabled()).toBe(true);
  await consent.check();
  await undoButton(dialog).click();
  await dialog.waitFor({ state: 'detached' });
  expect((await view.status()).revision!.beside).not.toHaveProperty('hide');
});

it('blames no setting for the unknown lag of a deleted view', async () => {
  const view = stage.winnow.view('gone');
  await view.create('orders', cel`total > 50`);
  broker.commits.set('late', 'gone');
  broker.offsets.set('late', [1]);
  await view.delete();
  const lag = (await stage.open('view', { name: 'gone' })).getByRole('group', { name: 'Highest lag' });
  await expectSoon(() => lag.innerText()).toMatch(/at most 1.*A deleted view has no filter\.$/s);
});

it('makes a view at the first click, and hides the path that is still in "Another path"', async () => {
  const page = await stage.open('search', { broker: 'kafka', stream: 'kafka', topic: 'orders', q: 'total > 50' });
  await page.getByRole('button', { name: 'Make a view' }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByLabel('Name', { exact: true }).fill('typed');
  await dialog.getByLabel('Hide fields').check();
  await dialog.getByLabel('Hide the ticked fields').check();
  await dialog.getByLabel('Another path').fill('**.total');
  await dialog.locator('.before-after').waitFor();
  expect(await dialog.getByLabel('Hide total').isChecked()).toBe(true);
  await shoot(page, 'another-path');
  await dialog.getByRole('button', { name: 'Make the view' }).click();
  await dialog.getByRole('heading', { name: 'The view typed is ready' }).waitFor();
  expect((await stage.winnow.view('typed').status()).revision!.beside).toMatchObject({ hide: ['**.total'] });
});

it('marks a table in the list, and tells only the notes that a change brings', async () => {
  await stage.winnow.view('copy').create('rows', { ...inRegion('eu'), as_table: 'debezium' });
  const page = await stage.open('views');
  await page.getByRole('row', { name: /^copy/ }).getByText('table', { exact: true }).waitFor();
  await expectTidy(page, 'table-list');
  await page.getByRole('link', { name: 'copy' }).click();
  await page.getByRole('button', { name: 'Change filter' }).click();
  const dialog = page.getByRole('dialog');
  await retype(dialog.getByRole('textbox', { name: 'New filter' }), String(inRegion('us').filter));
  await dialog.getByRole('checkbox', { name: 'Overrule the check' }).check();
  await expectSoon(() => dialog.getByRole('button', { name: 'Change the filter' }).isEnabled()).toBe(true);
  expect(await dialog.innerText()).toContain('{"schema":…,"payload":{"before":null');
  expect(await dialog.innerText()).not.toContain('whole old rows');
  await expectTidy(page, 'table-change');
});

it("shows the data of Kafka Connect's records, and their schema on request", async () => {
  const page = await stage.open('search', { broker: 'kafka', stream: 'kafka', topic: 'rows' });
  await page.getByRole('columnheader', { name: 'Payload (schema folded)' }).waitFor();
  await page.getByRole('gridcell', { name: '{"id":1}', exact: true }).waitFor();
  await page.getByText("Kafka Connect's schema is folded").waitFor();
  expect(await page.locator('main').innerText()).not.toContain('struct');
  await expectTidy(page, 'connect-records');
  await page.getByRole('gridcell', { name: '1', exact: true }).click();
  const tree = page.getByRole('list', { name: 'Fields of the record' });
  await tree.getByRole('button', { name: '"user1@example.com"' }).waitFor();
  await expectTidy(page, 'connect-record');
  const schema = tree.getByRole('button', { name: 'schema', exact: true, expanded: false });
  expect(await schema.count()).toBe(2);
  await schema.last().click();
  await tree.getByRole('button', { name: '"region"', exact: true }).first().waitFor();
});
