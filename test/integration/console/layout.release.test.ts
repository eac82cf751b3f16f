/** Every screen and dialog, with long names and long texts. Each is reached on a phone, and checked at both sizes. */
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { cel } from '../../../src/client/client.js';
import { LogBroker } from '../../support/kafka/log-broker.js';
import { layoutFaults } from './layout-faults.js';
import { wordiness } from './wordiness.js';
import { expectBrief, expectSoon, expectTidy, PHONE, Stage } from './stage.js';

const LONG = 'production.eu_central_1.commerce.fulfilment_and_returns';
const [LOGS, ORDERS, VIEW, GROUP, SAVED] = ['logs', 'orders', 'failed', 'alerting', 'errors'].map(
  (end) => `${LONG}.${end}`,
);
const FIELD = 'customer.preferred_delivery_address.country_subdivision_code';
const ID = '7f3c9a52-1b6e-4d08-9c41-e25a80d7b3f6';
const FILTER = cel`level == "ERROR" && message.contains("timed out") && service != ${LONG}`;
const FRAME = '\n\tat com.example.payments.gateway.AuthorizationClient.awaitReply(AuthorizationClient.java:214)';
const START_MS = Date.UTC(2026, 0, 31, 8);

const logLine = (at: number): string =>
  JSON.stringify({
    level: at % 3 === 0 ? 'ERROR' : 'INFO',
    service: ['payment-gateway', 'checkout'][at % 2],
    message: `The authorization of order ${ID} timed out after ${at} attempts. ${'It is tried again later. '.repeat(6)}`,
    stack: `java.net.SocketTimeoutException: Read timed out${FRAME.repeat(5)}`,
    customer: { preferred_delivery_address: { country_subdivision_code: LONG } },
  });

let broker: LogBroker;
beforeAll(async () => {
  broker = await LogBroker.start();
  broker.add(LOGS);
  broker.add(ORDERS, { cleanup: 'compact' });
  broker.log(LOGS).append([0, 1, 2].map(logLine));
});
afterAll(() => broker.stop());
const stage = new Stage(() => broker.env);

beforeAll(async () => {
  const times = Array.from({ length: 60 }, (_, at) => START_MS + at * at * 7000);
  stage.write(
    LOGS,
    times.map((timestamp, at) => ({ timestamp, value: logLine(at) })),
  );
  const orders = [`{"note":"${LONG}","order":"${ID}"}`, logLine(0).slice(0, 300)];
  stage.write(
    ORDERS,
    orders.map((value) => ({ timestamp: times.at(-1)!, key: ID, value, headers: [[LONG, LONG]] })),
  );
  const { winnow } = stage;
  await winnow.view(VIEW).create(LOGS, FILTER);
  broker.commits.set(`${GROUP}_on_call`, VIEW);
  const { id } = await winnow.filters.register({ name: SAVED, ...FILTER });
  await winnow.filters.revise(id, 1, cel`level == "ERROR" && service == ${LONG}`);
  const group = winnow.stream('shop').topic(ORDERS, { store: 'shop' }).consumerGroup(GROUP);
  await group.filter().configureWith(id, 1, { create: true, overrule: ['no_record_fits'] });
  await using reader = await group.reader().partition(0).build();
  await expect(reader.nextRecord()).rejects.toThrow(/offset 1/);
});

const ON_PHONE = { viewport: PHONE, timezoneId: 'Asia/Kolkata' };
const press = (page: Page, name: string | RegExp): Promise<void> =>
  page.getByRole('button', { name, exact: true }).last().click();

/** Waits until `text` is there and nothing loads. */
async function check(page: Page, name: string, text: string | RegExp): Promise<void> {
  await page.getByText(text).filter({ visible: true }).first().waitFor();
  await expectSoon(() => page.locator('.loading').count()).toBe(0);
  await expectTidy(page, name);
  if ((await page.locator('dialog, .watched').count()) > 0) await expectBrief(page, name);
}

async function checkDialogs(page: Page, screen: string, buttons: readonly string[]): Promise<void> {
  for (const button of buttons) {
    await press(page, button);
    await check(page, `${screen}-${button.toLowerCase().replaceAll(' ', '-')}`, /^(Cancel|Close)$/);
    await press(page, /^(Cancel|Close)$/);
  }
}

it('notices each kind of fault', async () => {
  const page = await stage.tabs.open('about:blank', ON_PHONE);
  await page.setContent(`
    <div style="height: 0">above</div><div>below</div>
    <div style="width: 10px; overflow: hidden">clipped</div>
    <select style="width: 40px"><option>is at or before</option></select>
    <div style="width: 1px; overflow-wrap: anywhere">squeezed</div>
    <div style="margin-left: 400px">beyond</div>`);
  expect(await page.evaluate(layoutFaults)).toEqual([
    '<html class=""> scrolls sideways',
    '"clipped" is clipped',
    '"is at or before" is clipped',
    '"squeezed" has a few letters on each line',
    '"beyond" is off the screen',
    '"above" overlaps "below"',
  ]);
});

it('notices many words, a flag and a dialog that scrolls, but nothing that is folded or to be copied', async () => {
  const page = await stage.tabs.open('about:blank');
  const long = 'word '.repeat(101);
  const show = async (html: string): Promise<string[]> => {
    await page.setContent(`<dialog>${html}</dialog><script>document.querySelector('dialog').showModal()</script>`);
    return page.evaluate(wordiness);
  };
  expect(await show(`<details><summary>More</summary>${long}<p>--private</p></details><pre>a --b</pre>`)).toEqual([]);
  expect(await show(`<p style="height: 200vh">${long} --private</p><p class="note warn">${long}</p>`)).toEqual([
    expect.stringContaining('has 102 words'),
    'names the flag --private',
    expect.stringContaining('has 101 words'),
    expect.stringContaining('too high for the screen'),
  ]);
});

it('lays out the topics and the sign-in', async () => {
  const page = await stage.open('topics', { store: 'shop' }, ON_PHONE);
  await check(page, 'topics', /^60$/);
  const refusal = { status: 401, code: 'unauthenticated', title: 'Unauthenticated', detail: 'A key is needed.' };
  await page.route('**/v1/me', (route) => route.fulfill({ status: 401, json: refusal }));
  await page.reload();
  await check(page, 'sign-in', 'API key or token');
});

it('lays out a search and its panes', async () => {
  const page = await stage.search(LOGS, { q: FILTER.filter, split: FIELD }, ON_PHONE);
  await check(page, 'search', 'Counted all');
  const url = page.url();
  for (const pane of ['fields', 'conditions', 'explain']) {
    await page.goto(`${url}&${pane}=1`);
    await check(page, `search-${pane}`, 'Search');
  }
  await page.goto(`${url}&${new URLSearchParams({ columns: `${FIELD}\nlevel\nstack` })}`);
  await check(page, 'search-columns', 'SocketTimeoutException');
  await page.goto(`${url}&${new URLSearchParams({ q: `${FIELD} == "${SAVED}"` })}`);
  await check(page, 'search-no-match', 'None matches.');
  await checkDialogs(page, 'search', ['Compare with another filter']);
});

it('lays out a search of all topics', async () => {
  const page = await stage.open('search', { store: 'shop', stream: 'shop', q: ID }, ON_PHONE);
  await check(page, 'all-topics', '62 matches in all');
  // Most matches are lines of a log, but the orders have no message to show.
  expect(await page.getByRole('columnheader').last().innerText()).toBe('Payload');
  await page.getByRole('heading', { level: 1 }).getByRole('button').click();
  await check(page, 'all-topics-choice', 'Choose topics');
  await press(page, 'Cancel');
  await page.getByRole('gridcell', { name: ORDERS, exact: true }).last().click();
  await check(page, 'all-topics-record', 'The filter selects it');
});

it('lays out a record in each form', async () => {
  const page = await stage.search(LOGS, { q: 'timed out' }, ON_PHONE);
  await page.getByRole('gridcell').first().click();
  await check(page, 'record', 'The filter selects it');
  await press(page, `"${LONG}"`);
  await check(page, 'record-menu', 'Only this value');
  await page.keyboard.press('Escape');
  for (const form of ['JSON', 'Bytes']) {
    await press(page, form);
    await check(page, `record-${form.toLowerCase()}`, form);
  }
  await press(page, 'Close the record');
  await page.getByRole('grid').waitFor();
});

it('lays out the dialogs of a search', async () => {
  const page = await stage.open(
    'search',
    { broker: 'kafka', stream: 'kafka', topic: LOGS, q: FILTER.filter },
    ON_PHONE,
  );
  await press(page, 'More');
  await press(page, 'Advanced');
  await check(page, 'search-more', '1 match in all');
  await page.getByRole('combobox', { name: 'Time range' }).selectOption('exact');
  await check(page, 'search-time-range', 'Cancel');
  await press(page, 'Cancel');
  await checkDialogs(page, 'search', [
    'Partition and offset',
    'Saved filters',
    'Export',
    'Copy as command',
    'Save filter',
    'Give to a group',
  ]);
  await press(page, 'Make a view');
  await page.getByLabel('Name', { exact: true }).fill(`${VIEW}_too`);
  await page.getByRole('checkbox', { name: 'Hide fields' }).check();
  await page.getByRole('checkbox', { name: `Keep ${FIELD}` }).check();
  await check(page, 'search-make-a-view', 'As consumers get it');
  await press(page, 'Make the view');
  await check(page, 'search-view-is-ready', 'is ready');
});

it('lays out the views and groups, and a view with its dialogs', async () => {
  const page = await stage.open('groups', {}, ON_PHONE);
  await check(page, 'groups', 'stuck');
  await page.getByRole('link', { name: 'Views', exact: true }).click();
  await check(page, 'views', 'read by');
  await page.getByRole('link', { name: VIEW, exact: true }).click();
  await check(page, 'view', 'Consumer groups');
  await checkDialogs(page, 'view', ['Change filter', 'Pause', 'Byte rate', 'Delete', 'Reset']);
});

it("lines a link's label up with those of the buttons beside it on a touch screen", async () => {
  const page = await stage.open('view', { name: VIEW }, { ...ON_PHONE, hasTouch: true, isMobile: true });
  const topOf = (label: string): Promise<number> =>
    page.getByText(label, { exact: true }).evaluate((element) => {
      const range = document.createRange();
      range.selectNodeContents(element);
      return range.getBoundingClientRect().top;
    });
  expect(Math.abs((await topOf('Show its records')) - (await topOf('Change filter')))).toBeLessThan(1);
  await check(page, 'view-touch', 'Consumer groups');
});

it('lays out a stuck group with its record and its dialogs', async () => {
  const page = await stage.open('group', { stream: 'shop', topic: ORDERS, group: GROUP }, ON_PHONE);
  await check(page, 'group', "The filter can't evaluate it");
  await page.getByRole('list', { name: 'Fields of the record' }).scrollIntoViewIfNeeded();
  await expectTidy(page, 'group-record');
  await checkDialogs(page, 'group', ['Skip', 'Reset', 'Release']);
});

it('lays out the saved filters, and one with its dialogs', async () => {
  const page = await stage.open('filters', {}, ON_PHONE);
  await check(page, 'filters', SAVED);
  await page.getByRole('link', { name: SAVED }).click();
  await check(page, 'filter', 'Move to revision 2');
  await checkDialogs(page, 'filter', ['Add a revision', 'Move to revision 2', 'Archive', 'Delete', 'Pause']);
});
